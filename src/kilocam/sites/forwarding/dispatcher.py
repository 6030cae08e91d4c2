"""Sends each call of an endpoint to the server that its `runs` names.

Only the functions of an endpoint are replaced. So REST, MCP and questions authorise and audit here
as for any camera, and the site does both again.
"""

import asyncio
from collections.abc import AsyncGenerator, Awaitable, Callable
from contextlib import aclosing
from functools import partial
from typing import Any, Literal

from pydantic import BaseModel

from kilocam.fleet import InvalidField
from kilocam.fleet.access import BinaryAnswer, Caller, Problem
from kilocam.fleet.access.long_calls import OperationStatus
from kilocam.fleet.access.rate_limit import ConcurrencyLimit
from kilocam.sites.calls.links import LinkedSite
from kilocam.sites.calls.region_calls import Regions, central_id, locate
from kilocam.sites.forwarding.site_calls import AnyEndpoint, SiteCalls

Runs = Literal[
    "here",
    "at_site",  # of the camera in its path
    "at_region",  # the same, if that site keeps its events
    "at_analysis",  # the same, also at a site that allows more than watching
    "operation",  # at the region in the id of an operation
    # Special ways, in which both servers have a part:
    "media",
    "footage_ranges",
    "streams",
    "analysis_details",
    "rule",
    "rule_list",
    "camera",
    "camera_list",
    "camera_search",
    "camera_addition",
    "camera_change",
    "camera_removal",
    "camera_restoration",
    "case",
    "case_list",
    "operation_list",
]
type Functions = dict[str, Any]
"""Those of `call`, `begin` and `stream` that take the place of an endpoint's own; `Any`: each
has its own signature."""
type Way = Callable[[AnyEndpoint], Functions]
type _Handler = Callable[[AnyEndpoint, Caller, LinkedSite, Any], Awaitable[object]]
"""Answers for the camera of a site. `Any`, here and below: the endpoint's input."""
_FOLLOW_S = 1.0
_MAX_FOLLOWERS = 50


class Dispatcher:
    """Knows the general ways; the API adds those that need its schemas to `ways`."""

    def __init__(self, calls: SiteCalls, regions: Regions) -> None:
        self._calls = calls
        self._regions = regions
        busy = f"{_MAX_FOLLOWERS} clients follow operations of regions; try again later"
        self._followers = ConcurrencyLimit(_MAX_FOLLOWERS, partial(Problem, 503, "busy", busy))
        self.own: dict[str, AnyEndpoint] = {}
        """The endpoints by name, as this server answers them."""
        self.ways: dict[Runs, Way] = {
            "here": lambda _own: {},
            "at_site": self._there_if(lambda _site: True),
            "at_region": self._there_if(lambda site: site.events == "stay"),
            # A site that only lets users watch keeps its event; then the copy here is corrected.
            "at_analysis": self._there_if(lambda e: e.events == "stay" or e.allow != "view"),
            "operation": lambda own: {
                "call": partial(self._call_operation, own),
                "stream": own.stream and partial(self._follow_operation, own),
            },
        }

    def route(self, own: AnyEndpoint, runs: Runs) -> Functions:
        """The functions with which an endpoint runs where it has declared."""
        self.own[own.name] = own
        return self.ways[runs](own)

    def by_camera(self, handler: _Handler) -> Way:
        """The way for an input that names a camera or a site. Only a region runs operations."""
        return lambda own: {
            "call": partial(self._call, handler, own),
            "begin": own.begin and partial(self._begin, own),
        }

    async def begin(
        self, own: AnyEndpoint, caller: Caller, site: LinkedSite | None, given: BaseModel
    ) -> BaseModel:
        """Begin an operation at a region, or without one here. Only that server stores it."""
        if site is None:
            assert own.begin is not None
            return await own.begin(caller, given)
        headers = {"Prefer": "respond-async", **key_header(caller)}
        begun = await self._calls.call(
            caller, site, own, given, headers=headers, gives=OperationStatus
        )
        return central_status(site, begun)

    def _there_if(self, is_there: Callable[[LinkedSite], bool]) -> Way:
        async def answer(own: AnyEndpoint, caller: Caller, site: LinkedSite, given: Any) -> object:
            if is_there(site):
                return await self._calls.call(caller, site, own, given)
            return await own.call(caller, given)

        return self.by_camera(answer)

    async def _call(
        self, handler: _Handler, own: AnyEndpoint, caller: Caller, given: Any
    ) -> object:
        if name := getattr(given, "site", ""):
            return await handler(own, caller, await self._named_site(caller, name), given)
        if "{id}" in own.path and (site := await self._calls.site_of(caller, given.id)):
            return await handler(own, caller, site, given)
        return await own.call(caller, given)

    async def _begin(self, own: AnyEndpoint, caller: Caller, given: Any) -> BaseModel:
        return await self.begin(own, caller, await self._regions.of_camera(caller, given.id), given)

    async def _call_operation(self, own: AnyEndpoint, caller: Caller, given: Any) -> Any:
        site, given = await locate(self._regions, caller, given)
        if site is None:
            return await own.call(caller, given)
        if own.gives is BinaryAnswer:
            return await self._calls.call(caller, site, own, given)
        status = await self._calls.call(caller, site, own, given, gives=OperationStatus)
        return central_status(site, status)

    async def _follow_operation(
        self, own: AnyEndpoint, caller: Caller, given: Any
    ) -> AsyncGenerator[tuple[str, str]]:
        if (await locate(self._regions, caller, given))[0] is None:
            assert own.stream is not None
            async with aclosing(own.stream(caller, given)) as states:
                async for state in states:
                    yield state
            return
        with self._followers.hold():
            while True:
                status: OperationStatus = await self._call_operation(own, caller, given)
                yield "operation", status.model_dump_json(by_alias=True)
                if status.state not in ("queued", "running"):
                    return
                await asyncio.sleep(_FOLLOW_S)

    async def _named_site(self, caller: Caller, name: str) -> LinkedSite:
        """The site in the field `site`; raises unless it allows set-up."""
        sites = (
            () if caller.is_forwarded else await self._calls.links.directory.sites(caller.tenant)
        )
        for site in sites:
            if site.name == name:
                need_admin(site)
                return site
        text = f"site {name!r} has never connected: check its name, and `edge.allow` at the site"
        raise InvalidField("site", text)


def need_admin(site: LinkedSite) -> None:
    """Raise 403 unless the site allows set-up."""
    if site.allow != "admin":
        raise Problem(
            403,
            "forbidden",
            f'site {site.name} allows no set-up from here: set edge.allow = "admin" at the site',
        )


def key_header(caller: Caller) -> dict[str, str]:
    """With it, the region recognises a repeated request."""
    return {"Idempotency-Key": caller.key} if caller.key else {}


def central_status(site: LinkedSite, status: OperationStatus) -> OperationStatus:
    """The page follows the links of a result, so they are made here."""
    id_, result = central_id(site.name, status.id), dict(status.result)
    if "url" in result:
        result["url"] = f"/v1/operations/{id_}/file?tenant={site.tenant}"
    if "link" in result:
        result["id"] = central_id(site.name, result.get("id"))
        result["link"] = f"#/saved/{result['id']}"
    if result.get("case"):
        result["case"] = central_id(site.name, result["case"])
    return status.model_copy(update={"id": id_, "result": result})
