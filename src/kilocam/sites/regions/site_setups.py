"""Asks regions and sites how their cameras are set up, and keeps a silent site from delaying that.

A site that sends its events is otherwise not needed for a question.
"""

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import replace

from kilocam.core import KilocamError
from kilocam.core.cache import Cache
from kilocam.core.types.api_model import Nothing
from kilocam.fleet.access import Caller
from kilocam.sites.calls.links import LinkedSite
from kilocam.sites.calls.region_calls import RegionCall
from kilocam.sites.regions.camera_split import OfCamera

_SITE_WAIT_S = 0.5
_MAX_SITES = 1000


class SiteSetups[Item: OfCamera]:
    """One call that lists something of each camera, with the last answers of sites.

    These are kept in memory, or else by `save`.
    """

    def __init__(
        self,
        call: RegionCall[Nothing, list[Item]],
        save: Callable[[Caller, LinkedSite, list[Item]], Awaitable[None]] | None = None,
    ) -> None:
        self._call = call
        self._save = save or self._remember
        self._last_known = Cache[tuple[str, str], list[Item]](_MAX_SITES)
        self._late: dict[tuple[str, str], asyncio.Task[list[Item] | None]] = {}
        """A call to each site that was late; the deadline of the call ends it."""

    async def ask(self, caller: Caller, site: LinkedSite) -> list[Item] | None:
        """The answer, or None; `caller` notes a silent site."""
        if site.allow == "none":
            return None
        try:
            found = await self._call.at(copy_caller(caller), site, Nothing())
        except KilocamError:
            caller.silent_regions.add(site.name)
            return None
        found = [each for each in found if each.camera in site.cameras]
        if site.events == "send":
            await self._save(caller, site, found)
        return found

    async def _remember(self, caller: Caller, site: LinkedSite, found: list[Item]) -> None:
        known = self._last_known.get((site.tenant, site.name)) or []
        others = [each for each in known if not caller.principal.sees(each.camera)]
        self._last_known.put((site.tenant, site.name), found + others)

    async def ask_quickly(self, caller: Caller, site: LinkedSite) -> list[Item] | None:
        """The same. A site that is no region and was late is not awaited until it has answered."""
        if site.events == "stay":
            return await self.ask(caller, site)
        key = site.tenant, site.name
        if (last := self._late.get(key)) and not last.done():
            return None
        self._late.pop(key, None)
        was_silent = last is not None and last.result() is None
        task = asyncio.create_task(self.ask(copy_caller(caller), site))
        try:
            await asyncio.wait([task], timeout=0 if was_silent else _SITE_WAIT_S)
        finally:
            if not task.done() and self._late.setdefault(key, task) is not task:
                task.cancel()
        return task.result() if task.done() else None

    def last_known(self, caller: Caller, site: LinkedSite) -> Sequence[Item]:
        """What a site that sends its events has last told of the caller's cameras."""
        known = self._last_known.get((site.tenant, site.name)) or []
        return [e for e in known if e.camera in site.cameras and caller.principal.sees(e.camera)]


def copy_caller(caller: Caller) -> Caller:
    """For a call whose failure must not make a site count as silent for other calls."""
    return replace(caller, asked_regions=set(), silent_regions=set(caller.silent_regions))
