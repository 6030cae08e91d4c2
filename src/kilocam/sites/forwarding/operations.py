"""Long operations on the cameras of a region run there. This server stores nothing of them."""

import asyncio
from collections.abc import AsyncGenerator
from contextlib import aclosing
from functools import partial
from typing import Any

from pydantic import BaseModel

from kilocam.fleet.access.binary_answer import BinaryAnswer
from kilocam.fleet.access.caller import Caller
from kilocam.fleet.access.long_calls import OperationStatus
from kilocam.fleet.access.problem import Problem
from kilocam.fleet.access.rate_limit import ConcurrencyLimit
from kilocam.sites.calls.links import LinkedSite
from kilocam.sites.calls.region_calls import Regions, central_id, locate
from kilocam.sites.forwarding.site_calls import AnyEndpoint, SiteCalls

_FOLLOW_S = 1.0
_MAX_FOLLOWERS = 50


class RegionOperations:
    """The way of the endpoints on one operation; `Any`: their inputs."""

    def __init__(self, calls: SiteCalls, regions: Regions) -> None:
        self._calls, self._regions = calls, regions
        busy = f"{_MAX_FOLLOWERS} clients follow operations of regions; try again later"
        self._followers = ConcurrencyLimit(_MAX_FOLLOWERS, partial(Problem, 503, "busy", busy))

    def way(self, own: AnyEndpoint) -> dict[str, Any]:
        """The region is in the operation's id."""
        return {
            "call": partial(self._one, own),
            "stream": own.stream and partial(self._follow, own),
        }

    async def _one(self, own: AnyEndpoint, caller: Caller, given: Any) -> Any:
        site, given = await locate(self._regions, caller, given)
        if site is None:
            return await own.call(caller, given)
        if own.gives is BinaryAnswer:
            return await self._calls.call(caller, site, own, given)
        status = await self._calls.call(caller, site, own, given, gives=OperationStatus)
        return central_status(site, status)

    async def _follow(
        self, own: AnyEndpoint, caller: Caller, given: Any
    ) -> AsyncGenerator[tuple[str, str], None]:
        if (await locate(self._regions, caller, given))[0] is None:
            assert own.stream is not None
            async with aclosing(own.stream(caller, given)) as states:
                async for state in states:
                    yield state
            return
        with self._followers.hold():
            while True:
                status: OperationStatus = await self._one(own, caller, given)
                yield "operation", status.model_dump_json(by_alias=True)
                if status.state not in ("queued", "running"):
                    return
                await asyncio.sleep(_FOLLOW_S)


async def begin_operation(
    calls: SiteCalls, own: AnyEndpoint, caller: Caller, site: LinkedSite | None, given: BaseModel
) -> BaseModel:
    """Begin an operation at a region, or without one here."""
    if site is None:
        assert own.begin is not None
        return await own.begin(caller, given)
    headers = {"Prefer": "respond-async", **key_header(caller)}
    begun = await calls.call(caller, site, own, given, headers=headers, gives=OperationStatus)
    return central_status(site, begun)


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
