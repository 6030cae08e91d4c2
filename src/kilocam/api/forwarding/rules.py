"""Rules of a site's camera. They are where its events are: here, or at the region.

Masks can be at both places. This server has its own ones, and copies of the site's. A parcel
area is at both, because only the site has the pictures.
"""

from collections.abc import Mapping, Sequence
from zlib import crc32

from kilocam.api.endpoints.cameras.cameras import OneCamera
from kilocam.api.endpoints.events.rules import (
    Definition,
    OneRule,
    PutRule,
    RuleList,
    RuleOut,
)
from kilocam.core.types.object_classes import PACKAGE
from kilocam.fleet.access import Caller, Problem
from kilocam.fleet.rules import RuleTitle
from kilocam.fleet.views.store import SITE_MASK_NAME
from kilocam.sites.calls.links import LinkedSite
from kilocam.sites.forwarding.dispatcher import need_admin
from kilocam.sites.forwarding.site_calls import AnyEndpoint, SiteCalls

_HIDING = frozenset({"mask", "blur"})
type _NamedRule = OneRule | PutRule


class SiteRules:
    """Methods get this server's endpoint; `own` has all of those."""

    def __init__(self, calls: SiteCalls, own: Mapping[str, AnyEndpoint]) -> None:
        self._calls = calls
        self._own = own

    async def list(
        self, endpoint: AnyEndpoint, caller: Caller, site: LinkedSite, given: OneCamera
    ) -> RuleList:
        """The rules of a region, and this server's own masks."""
        if site.events == "send":
            here: RuleList = await self._own["list_rules"].call(caller, given)
            return here
        there: RuleList = await self._calls.call(caller, site, endpoint, given)
        rules = {rule.name: rule for rule in there.items} | await self._own_masks(caller, given.id)
        return RuleList(items=[rules[name] for name in sorted(rules)], rotated=there.rotated)

    async def one(
        self, endpoint: AnyEndpoint, caller: Caller, site: LinkedSite, given: _NamedRule
    ) -> object:
        """Get, put or remove a rule."""
        answer = await self._one(endpoint, caller, site, given)
        if endpoint.method != "GET":  # the directory has the times of this server's masks
            await self._calls.links.directory.reload(caller.tenant)
        return answer

    async def _one(
        self, endpoint: AnyEndpoint, caller: Caller, site: LinkedSite, given: _NamedRule
    ) -> object:
        changes_copy = SITE_MASK_NAME.fullmatch(given.name) and endpoint.method != "GET"
        if changes_copy:
            need_admin(site)
        if site.events == "send":
            if changes_copy:
                await self._change_original(endpoint, caller, site, given)
            elif endpoint.method != "GET" and site.allow == "admin":
                await self._copy_package_zone(endpoint, caller, site, given)
            return await endpoint.call(caller, given)
        is_mask = isinstance(given, PutRule) and given.kind in _HIDING
        is_here = given.name in await self._own_masks(caller, given.id)
        if is_here or (is_mask and site.allow != "admin"):
            return await endpoint.call(caller, given)
        answer = await self._calls.call(caller, site, endpoint, given)
        if endpoint.gives is RuleTitle:  # for the audit log; the answer has no body
            return RuleTitle(id=f"{given.id}/{given.name}", title=given.name)
        return answer

    async def _change_original(
        self, endpoint: AnyEndpoint, caller: Caller, site: LinkedSite, given: _NamedRule
    ) -> None:
        """The rule is the copy of a site's mask: do the same to that mask."""
        copies = [_shape(e) for e in await self._here(caller, given.id) if e.name == given.name]
        there = await self._calls.call(
            caller, site, self._own["list_rules"], OneCamera(id=given.id)
        )
        for rule in there.items:
            if _shape(rule) in copies:
                names = {"name": rule.name} | ({"title": ""} if isinstance(given, PutRule) else {})
                await self._calls.call(caller, site, endpoint, given.model_copy(update=names))

    async def _copy_package_zone(
        self, endpoint: AnyEndpoint, caller: Caller, site: LinkedSite, given: _NamedRule
    ) -> None:
        """The copy has another name, so that it replaces none of the site's own rules."""
        name = f"central-{crc32(given.name.encode()):08x}"
        if isinstance(given, PutRule) and _is_package_zone(given):
            copy = given.model_copy(update={"name": name, "title": ""})
            await self._calls.call(caller, site, endpoint, copy)
        elif any(
            e.name == given.name and _is_package_zone(e) for e in await self._here(caller, given.id)
        ):
            try:
                await self._calls.call(
                    caller, site, self._own["remove_rule"], OneRule(id=given.id, name=name)
                )
            except Problem as problem:
                if problem.status != 404:
                    raise

    async def _here(self, caller: Caller, camera: str) -> Sequence[RuleOut]:
        found: RuleList = await self._own["list_rules"].call(caller, OneCamera(id=camera))
        return found.items

    async def _own_masks(self, caller: Caller, camera: str) -> dict[str, RuleOut]:
        return {
            rule.name: rule
            for rule in await self._here(caller, camera)
            if rule.kind in _HIDING and not SITE_MASK_NAME.fullmatch(rule.name)
        }


def _shape(rule: RuleOut) -> dict[str, object]:
    return rule.model_dump(include=set(Definition.model_fields))


def _is_package_zone(rule: Definition) -> bool:
    return rule.kind == "zone" and PACKAGE in rule.classes
