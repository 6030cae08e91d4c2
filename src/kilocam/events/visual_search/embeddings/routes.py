"""Chooses the sightings of a route from the events that look like one event. Does no I/O."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Literal

from kilocam.core.types.plates import match_plate
from kilocam.events.types import Event, SimilarEvent

Reason = Literal["start", "plate", "appearance"]


@dataclass(frozen=True, slots=True, kw_only=True)
class Sighting:
    """An event that probably shows the wanted person or vehicle."""

    event: Event
    reason: Reason
    likeness: float | None = None
    """None if the pictures were not compared."""


def choose_sightings(
    start: Event, similar: Sequence[SimilarEvent], likely: float, same_plate: Sequence[Event] = ()
) -> list[Sighting]:
    """Return the route in order of time, with the event that it starts from.

    Args:
        start: the event that the user has chosen.
        similar: the most similar first.
        likely: the smallest similarity of a sighting.
        same_plate: events with the plate of `start`.
    """
    likeness = {each.event.id: each.likeness for each in similar}
    route = {start.id: Sighting(event=start, reason="start")}
    for event in same_plate:
        sighting = Sighting(event=event, reason="plate", likeness=likeness.get(event.id))
        route.setdefault(event.id, sighting)
    for each in similar:
        event = each.event
        if each.likeness < likely or event.id in route or _has_other_plate(start, event):
            continue
        if not any(_are_side_by_side(event, known.event) for known in route.values()):
            route[event.id] = Sighting(event=event, reason="appearance", likeness=each.likeness)
    return sorted(route.values(), key=lambda each: (each.event.start_us, each.event.id))


def _has_other_plate(one: Event, other: Event) -> bool:
    return bool(one.plate and other.plate) and match_plate(one.plate, other.plate) is None


def _are_side_by_side(one: Event, other: Event) -> bool:
    """Whether one camera saw both at the same time; then they are two objects."""
    return one.camera == other.camera and max(one.start_us, other.start_us) < min(
        one.end_us, other.end_us
    )
