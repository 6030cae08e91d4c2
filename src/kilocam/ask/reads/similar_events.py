"""Events that look like one event, and the route of its person or vehicle."""

from collections.abc import Sequence
from dataclasses import dataclass, replace

from kilocam.ask.reads.local_reads import LocalReads
from kilocam.core.types.plates import PlateFilter
from kilocam.core.units import HOUR_US
from kilocam.events import (
    Event,
    EventFilter,
    NoEmbedding,
)
from kilocam.events.errors import NoVectorSupport
from kilocam.events.visibility.camera_lookup import permitted_cameras
from kilocam.events.visual_search.embeddings.routes import Sighting, choose_sightings
from kilocam.events.visual_search.embeddings.same_object import SameObjects
from kilocam.fleet.access import check_time_order

DEFAULT_WAIT_S = 3.0
"""For embeddings that are missing."""
ROUTE_RANGE_US = 2 * HOUR_US
"""A route covers this time before and after an event, unless the request names a time."""
MAX_SIGHTINGS = 100


@dataclass(frozen=True, slots=True)
class Route:
    """Likely sightings in order of time, and the comparison that has found them."""

    sightings: Sequence[Sighting]
    from_us: int
    to_us: int
    compared: SameObjects


async def find_similar(
    reads: LocalReads, id_: str, wanted: EventFilter, limit: int, wait_s: float = DEFAULT_WAIT_S
) -> SameObjects:
    """The events within `wanted` that look most like one event."""
    event, wanted = await _event_and_filter(reads, id_, wanted)
    return await reads.find_same(event, wanted, limit, wait_s)


async def find_route(
    reads: LocalReads, id_: str, wanted: EventFilter, wait_s: float = DEFAULT_WAIT_S
) -> Route:
    """The route of an event's object within `wanted`; the audit log notes it."""
    event, wanted = await _event_and_filter(reads, id_, wanted)
    to_us = wanted.to_us or max(event.end_us, wanted.from_us or 0) + ROUTE_RANGE_US
    from_us = wanted.from_us or min(event.start_us, to_us) - ROUTE_RANGE_US
    wanted = replace(wanted, from_us=from_us, to_us=to_us)
    same_plate = []
    if event.plate:
        plates = PlateFilter.of_plate(event.plate).restrict("exact")
        page = await reads.list_events(replace(wanted, plates=plates), MAX_SIGHTINGS)
        same_plate = [each for each in page.items if each.plate]
    try:
        same = await reads.find_same(event, wanted, MAX_SIGHTINGS, wait_s, only_likely=True)
    except (NoEmbedding, NoVectorSupport) as error:
        if not event.plate:
            raise
        same = SameObjects(found=(), likely=1.0, problem=str(error))
    reads.caller.audit("get_route", event.camera, f"id={event.id}", repeats=True)
    return Route(choose_sightings(event, same.found, same.likely, same_plate), from_us, to_us, same)


async def _event_and_filter(
    reads: LocalReads, id_: str, wanted: EventFilter
) -> tuple[Event, EventFilter]:
    check_time_order(wanted.from_us, wanted.to_us)
    await reads.sources.similarity.check_switch(reads.caller)
    cameras = await permitted_cameras(reads.sources.cameras, reads.caller, wanted.cameras)
    return await reads.event(id_), replace(wanted, cameras=cameras)
