"""Fetches footage from a site: an operation follows the order with its id, which the site gets."""

from typing import Annotated
from uuid import UUID

from pydantic import Field

from kilocam.core import format_time, now_us
from kilocam.core.operations import (
    Finished,
    NewOperation,
    NextStep,
    OperationFailed,
    OperationKind,
    OperationRun,
)
from kilocam.core.types.api_model import ApiModel, RangeIn
from kilocam.fleet import FootageRequest, Role, SiteCameras
from kilocam.fleet.access import Caller, Problem
from kilocam.fleet.access.long_calls import LongCalls
from kilocam.sites.calls.region_calls import Regions


class FetchOut(ApiModel):
    """Footage that is fetched from a site."""

    id: str
    camera: str
    start: str
    end: str
    state: Annotated[str, Field(description="`waiting`, `coming`, `here` or `failed`.")]
    come: Annotated[int, Field(description="Bytes that have arrived.")]
    size: Annotated[int, Field(description="Bytes of the whole footage. 0: not known yet.")]
    problem: str


class FootageFetches:
    """Orders footage, and tells how much of it has come."""

    def __init__(self, long: LongCalls, sites: SiteCameras, regions: Regions) -> None:
        self._long, self._sites, self._regions = long, sites, regions
        self.begin = long.starter(self._prepare)
        long.add(OperationKind("fetch_footage", self._step, self._undo))

    async def fetch(self, caller: Caller, given: RangeIn) -> FetchOut:
        """Order footage; without a key, an equal order that is still open is returned again."""
        footage = caller.tenant, given.id, given.start, given.end
        if not caller.key and (id_ := await self._sites.find_request(*footage)):
            return _fetch_out(await self._sites.request(caller.tenant, id_))
        begun = await self.begin(caller, given)
        await self._sites.request_footage(*footage, actor=caller.actor, id_=begun.id)
        if not begun.cancellable:  # the key's operation has ended, maybe before its first step
            await self._sites.cancel_request(caller.tenant, begun.id)
        return _fetch_out(await self._sites.request(caller.tenant, begun.id))

    async def progress(self, caller: Caller, id_: UUID) -> FetchOut:
        """The progress of a fetch."""
        request = await self._sites.request(caller.tenant, str(id_))
        if not caller.principal.sees(request.camera):
            raise Problem(404, "not-found", f"fetch {id_} does not exist")
        return _fetch_out(request)

    async def _prepare(self, caller: Caller, given: RangeIn) -> NewOperation:
        if region := await self._regions.of_camera(caller, given.id):
            detail = f"footage of region {region.name} stays there: play it, or keep it in a case"
            raise Problem(409, "conflict", detail)
        await self._sites.site_of(caller.tenant, given.id, given.start, given.end)
        order = {"camera": given.id, "from_us": given.start, "to_us": given.end}
        return NewOperation("fetch_footage", order, cameras=[given.id], role=Role.VIEWER)

    async def _step(self, run: OperationRun) -> NextStep | Finished:
        actor = (await self._long.caller(run)).actor
        order = await self._sites.request_footage(run.tenant, actor=actor, id_=run.id, **run.input)
        if not order.ended:
            age_s = (now_us() - run.record.created_us) / 1e6  # a site may be away for days
            return NextStep({}, order.progress, delay_s=min(30.0, max(0.5, age_s / 30)))
        if order.problem:
            raise OperationFailed(f"camera {order.camera!r}: {order.problem}")
        return Finished(_fetch_out(order).model_dump())

    async def _undo(self, run: OperationRun) -> None:
        await self._sites.cancel_request(run.tenant, run.id)


def _fetch_out(order: FootageRequest) -> FetchOut:
    state = "coming" if order.come else "waiting"
    if order.ended:
        state = "failed" if order.problem else "here"
    return FetchOut(
        id=order.id,
        camera=order.camera,
        start=format_time(order.start_us),
        end=format_time(order.end_us),
        state=state,
        come=order.come,
        size=order.size,
        problem=order.problem,
    )
