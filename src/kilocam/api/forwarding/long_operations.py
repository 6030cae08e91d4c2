"""Long operations on the cameras of a region run there. This server stores nothing of them."""

import asyncio
from collections.abc import AsyncGenerator
from contextlib import aclosing
from dataclasses import replace
from functools import partial
from typing import Any

from pydantic import BaseModel

from kilocam.api.catalogue import Catalogue
from kilocam.api.endpoints.system.operation_states import ListOperations, OperationStatusList
from kilocam.api.forwarding.site_calls import AnyEndpoint, SiteCalls
from kilocam.api.sse import ListenerLimit
from kilocam.fleet.access.binary_answer import BinaryAnswer
from kilocam.fleet.access.caller import Caller
from kilocam.fleet.access.long_calls import OperationStatus
from kilocam.sites.calls.links import LinkedSite
from kilocam.sites.calls.region_calls import CENTRAL, Regions
from kilocam.sites.calls.region_ids import central_id, locate

_KINDS = frozenset({"keep_footage", "export", "apply_rule"})
_FOLLOW_S = 1.0
_MAX_FOLLOWERS = 50


class RegionOperations:
    """Methods get this server's `own` operation. `Any`: the inputs of several operations."""

    def __init__(self, catalogue: Catalogue, calls: SiteCalls, regions: Regions) -> None:
        self._catalogue = catalogue
        self._calls = calls
        self._regions = regions
        self._followers = ListenerLimit("operations of regions", _MAX_FOLLOWERS)
        listing: AnyEndpoint = catalogue["list_operations"]
        self._listing = regions.share(
            listing.name, ListOperations, OperationStatusList, listing.call
        )

    def install(self) -> None:
        """Change the operations of the complete catalogue."""
        catalogue = self._catalogue
        for own in (catalogue[name] for name in ("get_clip", "get_timelapse", "evaluate_rule")):
            catalogue.replace(replace(own, begin=partial(self._begin_for_camera, own)))
        for name in ("get_operation", "cancel_operation", "follow_operation", "get_export"):
            own = catalogue[name]
            stream = partial(self._follow, own) if own.stream else None
            catalogue.replace(replace(own, call=partial(self._one, own), stream=stream))
        listing: AnyEndpoint = catalogue["list_operations"]
        catalogue.replace(replace(listing, call=self._list))

    async def begin(
        self, own: AnyEndpoint, caller: Caller, site: LinkedSite | None, given: BaseModel
    ) -> BaseModel:
        """Begin an operation at a region, or without one here."""
        if site is None:
            assert own.begin is not None
            return await own.begin(caller, given)
        headers = {"Prefer": "respond-async", **key_header(caller)}
        begun = await self._calls.call(
            caller, site, own, given, headers=headers, gives=OperationStatus
        )
        return _central_status(caller, site.name, begun)

    async def _begin_for_camera(self, own: AnyEndpoint, caller: Caller, given: Any) -> BaseModel:
        return await self.begin(own, caller, await self._regions.of_camera(caller, given.id), given)

    async def _one(self, own: AnyEndpoint, caller: Caller, given: Any) -> Any:
        site, given = await locate(self._regions, caller, given)
        if site is None:
            return await own.call(caller, given)
        if own.gives is BinaryAnswer:
            return await self._calls.call(caller, site, own, given)
        status = await self._calls.call(caller, site, own, given, gives=OperationStatus)
        return _central_status(caller, site.name, status)

    async def _follow(
        self, own: AnyEndpoint, caller: Caller, given: Any
    ) -> AsyncGenerator[tuple[str, str], None]:
        if (await locate(self._regions, caller, given))[0] is None:
            assert own.stream is not None
            async with aclosing(own.stream(caller, given)) as states:
                async for state in states:
                    yield state
            return
        with self._followers.count():
            while True:
                status: OperationStatus = await self._one(own, caller, given)
                yield "operation", status.model_dump_json(by_alias=True)
                if status.state not in ("queued", "running"):
                    return
                await asyncio.sleep(_FOLLOW_S)

    async def _list(self, caller: Caller, given: ListOperations) -> BaseModel:
        if given.kind not in ("all", *_KINDS):
            return await self._listing.function(caller, given)
        answers = await self._listing.gather(caller, given)
        items = answers.pop(CENTRAL).items + [
            _central_status(caller, region, each)
            for region, answer in answers.items()
            for each in answer.items
            if each.kind in _KINDS
        ]
        return OperationStatusList(items=sorted(items, key=lambda e: e.created, reverse=True))


def key_header(caller: Caller) -> dict[str, str]:
    """With it, the region recognises a repeated request."""
    return {"Idempotency-Key": caller.key} if caller.key else {}


def _central_status(caller: Caller, region: str, status: OperationStatus) -> OperationStatus:
    """The page follows the links of a result, so they are made here."""
    id_, result = central_id(region, status.id), dict(status.result)
    if "url" in result:
        result["url"] = f"/v1/operations/{id_}/file?tenant={caller.tenant}"
    if "link" in result:
        result["id"] = central_id(region, result.get("id"))
        result["link"] = f"#/saved/{result['id']}"
    if result.get("case"):
        result["case"] = central_id(region, result["case"])
    return status.model_copy(update={"id": id_, "result": result})
