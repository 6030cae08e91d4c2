"""Events from outside: a doorbell, a door contact or a till marks the footage of a camera."""

import asyncio
import re
from dataclasses import dataclass
from typing import Annotated

from pydantic import Field

from kilocam.api.catalogue import EndpointSet, endpoint
from kilocam.core import DAY_US, HOUR_US, SECOND_US, CameraKey, check_id, format_time, now_us
from kilocam.core.types.api_model import ApiModel, Ids, Micro, Moment
from kilocam.events import (
    TEXT_AND_AUDIO_CLASSES,
    Event,
    EventQueries,
    ReportedEventStore,
    stored_labels,
)
from kilocam.events.kinds.analysis_results import ResultDeferred
from kilocam.events.kinds.reported_events import (
    EXTERNAL_LABEL,
    FAULT_LABELS,
    SIGNAL_LABELS,
    EventSource,
    ReportedEvent,
)
from kilocam.events.public_event import EventOut, event_out
from kilocam.events.search.lexicon import class_of
from kilocam.events.store.reported_events import MAX_TEXT_LENGTH
from kilocam.events.transactions import map_event_errors
from kilocam.fleet import Fleet, InvalidField, Role
from kilocam.fleet.access import Caller, Reach
from kilocam.sites.calls.region_calls import Regions

_NAME = "add_event"
_MAX_AGE_US = 7 * DAY_US
_MAX_AHEAD_US = 60 * SECOND_US
_PARTITION_WAITS_S = (0.5, 1, 1.5, 2)
_RESERVED = TEXT_AND_AUDIO_CLASSES.union(FAULT_LABELS)
"""Masks, retention and health checks give these classes a meaning of their own."""


class AddEvent(ApiModel):
    """The same camera, class, start and text are one event; a later end extends it."""

    camera: Ids
    label: Annotated[
        str, Field(alias="class", description="A word of your choice, such as `doorbell`.")
    ]
    start_us: Annotated[
        Moment | None,
        Field(
            alias="start",
            description="Within the last 7 days. Default: now, so each request is a new event.",
        ),
    ] = None
    end_us: Annotated[
        Moment | None, Field(alias="end", description="Cut to an hour after `start`, the default.")
    ] = None
    text: Annotated[
        str | None, Field(max_length=MAX_TEXT_LENGTH, description="Words for search.")
    ] = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class _NewEvent:
    camera: Ids
    label: str
    start_us: Micro
    end_us: Micro
    text: Annotated[str, Field(max_length=MAX_TEXT_LENGTH)]


class ExternalEventEndpoints(EndpointSet):
    """Stores an event where its camera is recorded, so that retention there keeps the footage."""

    def __init__(
        self, store: ReportedEventStore, events: EventQueries, fleet: Fleet, regions: Regions
    ) -> None:
        self._store = store
        self._events = events
        self._fleet = fleet
        self._regions = regions
        self._at_site = regions.share(_NAME, _NewEvent, Event, self._save, needs=Role.OPERATOR)

    @endpoint(
        name=_NAME,
        summary="Add an event of another system, such as a doorbell or a till.",
        method="POST",
        path="/v1/events",
        needs=Role.OPERATOR,
        reach=Reach.PERMITTED,
        status=201,
        repeats=True,
        location=lambda event: f"/v1/events/{event.id}",
    )
    async def add(self, caller: Caller, given: AddEvent) -> EventOut:
        """The event as it is stored. A site that sends its events also sends this one."""
        if given.start_us is None and given.end_us is not None:
            raise InvalidField("start", "an event with an end needs its start, too")
        start_us = now_us() if given.start_us is None else given.start_us
        event = _NewEvent(
            camera=given.camera,
            label=normalise_label(given.label),
            start_us=start_us,
            end_us=start_us if given.end_us is None else given.end_us,
            text=" ".join((given.text or "").split()),
        )
        _check(caller, event)
        site = await self._regions.links.directory.site_of(caller.tenant, event.camera)
        if site is not None and (site.events == "stay" or site.allow in ("operate", "admin")):
            return event_out(await self._at_site.at(caller, site, event))
        return event_out(await self._save(caller, event))

    async def _save(self, caller: Caller, given: _NewEvent) -> Event:
        _check(caller, given)  # a site does not rely on the central server
        await self._fleet.camera(caller.tenant, given.camera)
        event = ReportedEvent(
            key=CameraKey(caller.tenant, given.camera),
            source=EventSource.EXTERNAL,
            label=given.label,
            start_us=given.start_us,
            text=given.text,
            channel=given.text,
            end_us=min(given.end_us, given.start_us + HOUR_US),
        )
        with map_event_errors():
            await self._store_in_its_day(event)
        if caller.is_forwarded:
            caller.audit(_NAME, given.camera, repeats=True)
        return await self._events.event(caller.tenant, event.id)

    async def _store_in_its_day(self, event: ReportedEvent) -> None:
        """The first attempt orders the partition of a past day, and few senders repeat."""
        for wait_s in _PARTITION_WAITS_S:
            try:
                return await self._store.save([event])
            except ResultDeferred:
                await asyncio.sleep(wait_s)
        return await self._store.save([event])


def normalise_label(typed: str) -> str:
    """The class for words such as `Door contact`."""
    return re.sub("[ -]", "_", typed.strip().lower())


def check_label(label: str) -> None:
    """Raise unless other systems may use this class."""
    if not EXTERNAL_LABEL.fullmatch(label):
        raise InvalidField("class", "write 2 to 40 of a-z, 0-9 and _, such as door_contact")
    is_synonym = label not in SIGNAL_LABELS and class_of(label) not in (None, label)
    if is_synonym or label in _RESERVED or label not in stored_labels([label]):
        raise InvalidField("class", f"{label!r} has another meaning here: try {label}_signal")


def _check(caller: Caller, event: _NewEvent) -> None:
    camera, label, now = check_id("camera", event.camera), event.label, now_us()
    caller.for_camera(camera).need(Role.OPERATOR, _NAME, reach=Reach.CAMERA)
    check_label(label)
    clock = f"the server's clock shows {format_time(now)}: check the sender's clock and time zone"
    if event.start_us < now - _MAX_AGE_US:
        raise InvalidField("start", f"it is over 7 days ago; {clock}")
    for field, at_us in (("start", event.start_us), ("end", event.end_us)):
        if at_us > now + _MAX_AHEAD_US:
            raise InvalidField(field, f"it is in the future; {clock}")
    if event.end_us < event.start_us:
        raise InvalidField("end", "it is before the start: swap or correct them")
