"""Endpoints that erase footage, or shift it and erase its old time."""

from dataclasses import dataclass

from kilocam.api.catalogue import EndpointSet, endpoint
from kilocam.cameras.importing.operations.import_footage import FootageImport
from kilocam.cameras.importing.operations.shift_footage import FootageShifter, ShiftFootage
from kilocam.core import now_us
from kilocam.core.operations import NewOperation
from kilocam.core.types.api_model import ApiModel, RangeIn
from kilocam.events.retention.erasure_orders import ErasureOrder, refuse_if_held
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.fleet import InvalidField, Role
from kilocam.fleet.access import Caller, Reach
from kilocam.fleet.access.long_calls import LongCalls
from kilocam.sites.erasure.preview import ErasurePreview
from kilocam.sites.erasure.site_erasures import Reason, SiteErasures
from kilocam.sites.erasure.steps import ErasureResult
from kilocam.sites.erasure_deliveries import ErasureReceipt, PassedErasure
from kilocam.sites.regions.event_lookup import EventLookup
from kilocam.sites.uplink_messages import SiteMessage


class EventToErase(ApiModel):
    """An event. Its camera's time is erased from its start to its end."""

    id: str


class EraseEvent(EventToErase):
    """An event, and the reason for its erasure."""

    reason: Reason


class EraseFootage(RangeIn):
    """A time of a camera, and the reason for its erasure. It ends now at the latest."""

    reason: Reason


class SiteErasure(SiteMessage):
    """A time that a site has erased."""

    erasure: PassedErasure


@dataclass(eq=False, repr=False)
class ErasureEndpoints(EndpointSet):
    """None of them is a tool for language models."""

    long: LongCalls
    sites: SiteErasures
    cameras: CameraLookup
    events: EventLookup

    @endpoint(
        name="preview_event_erasure",
        summary="Show what the erasure of an event would delete.",
        method="GET",
        path="/v1/events/{id}/erasure",
        needs=Role.ADMIN,
        takes=EventToErase,
    )
    @endpoint(
        name="preview_footage_erasure",
        summary="Show what the erasure of a time would delete.",
        method="GET",
        path="/v1/cameras/{id}/erasure",
        needs=Role.ADMIN,
        reach=Reach.CAMERA,
        takes=RangeIn,
    )
    async def preview(self, caller: Caller, given: EventToErase | RangeIn) -> ErasurePreview:
        """It changes nothing."""
        return await self.sites.preview(caller, await self._find_time(caller, given))

    @endpoint(
        name="erase_event",
        summary="Erase the time of an event for good, with all else in it.",
        method="DELETE",
        path="/v1/events/{id}",
        needs=Role.ADMIN,
        takes=EraseEvent,
        begin=lambda self: self.long.starter(self._prepare),
        audits_itself=True,
    )
    @endpoint(
        name="erase_footage",
        summary="Erase a time of a camera for good, with its events.",
        method="DELETE",
        path="/v1/cameras/{id}/footage",
        needs=Role.ADMIN,
        reach=Reach.CAMERA,
        takes=EraseFootage,
        begin=lambda self: self.long.starter(self._prepare),
        audits_itself=True,
    )
    async def erase(self, caller: Caller, given: EraseEvent | EraseFootage) -> ErasureResult:
        """Answer when all that can be reached now is erased."""
        record = await self.long.run(caller, given, self._prepare)
        return ErasureResult.model_validate(record.result)

    async def _prepare(self, caller: Caller, given: EraseEvent | EraseFootage) -> NewOperation:
        order = await self._find_time(caller, given)
        refuse_if_held(order.camera, (await self.sites.preview(caller, order)).cases)
        return order.model_copy(update={"reason": given.reason}).new_operation()

    async def _find_time(self, caller: Caller, given: EventToErase | RangeIn) -> ErasureOrder:
        if isinstance(given, EventToErase):
            event = (await self.events.find(caller, given.id)).event
            return ErasureOrder(
                camera=event.camera,
                start_us=event.start_us,
                end_us=event.end_us + 1,
                event_id=event.id,
            )
        if not await self.sites.site_of(caller.tenant, given.id):
            await self.cameras.key(caller.tenant, given.id)
        if given.end <= (start_us := max(0, given.start)):
            raise InvalidField("to", "the time must end after its start, and after 1970")
        if (end_us := min(given.end, now_us())) <= start_us:
            raise InvalidField("from", "this time has not begun: choose one in the past")
        return ErasureOrder(camera=given.id, start_us=start_us, end_us=end_us)


@dataclass(eq=False, repr=False)
class ShiftEndpoints(EndpointSet):
    """The endpoint that corrects the time of imported footage."""

    shifter: FootageShifter

    @endpoint(
        name="shift_imported_footage",
        summary="Move imported footage with its events to another time, and erase the old time.",
        method="POST",
        path="/v1/cameras/{id}/imports/shift",
        needs=Role.ADMIN,
        reach=Reach.CAMERA,
        begin=lambda self: self.shifter.long.starter(self.shifter.prepare),
    )
    async def shift(self, caller: Caller, given: ShiftFootage) -> FootageImport:
        """Answers when the footage can be searched again; `camera` may be a new one."""
        record = await self.shifter.long.run(caller, given, self.shifter.prepare)
        return FootageImport.model_validate(record.result)


@dataclass(eq=False, repr=False)
class SiteErasureEndpoints(EndpointSet):
    """The endpoint for sites."""

    sites: SiteErasures

    @endpoint(
        name="tell_erasure",
        summary="For sites: have the copies of an erased time erased.",
        method="POST",
        path="/v1/site/erasures",
        needs=Role.SITE,
    )
    async def receive(self, caller: Caller, given: SiteErasure) -> ErasureReceipt:
        """A site repeats this until it is done."""
        return await self.sites.receive(caller, given.erasure)
