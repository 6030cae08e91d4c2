"""Incidents, for search and Review: events of one camera less than a minute apart.

Only moving objects are grouped. A thing that was always parked is an incident of its own, and one
that also moved counts only for the time of its move.
"""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from itertools import groupby

from kilocam.events.moves import has_only_stood
from kilocam.events.types import Event, SearchMatch

QUIET_US = 60_000_000
STEP_US = 600_000_000
"""The length of a step. Activity that has lasted this long is cut into a new incident at each full
ten minutes of the clock. So the bounds of an incident depend only on the events nearby. An event
that lasts longer, such as a guard who sits, counts only at one moment."""
CONTEXT_US = 2 * STEP_US + QUIET_US
"""Events within this time around the start of a step decide the incidents that end in the step."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Incident:
    """Events of one camera, in order of time."""

    events: tuple[Event, ...]
    best: Event
    """The event that matches the question best."""

    @property
    def start_us(self) -> int:
        """Start of the first event."""
        return min(map(_span, self.events))[0]

    @property
    def end_us(self) -> int:
        """End of the last event."""
        return max(_span(each)[1] for each in self.events)


def group_incidents(found: Sequence[SearchMatch]) -> tuple[Incident, ...]:
    """Group search results; incidents are in the order of their first result.

    The best event of an incident has the highest score; if scores are equal, it is the first.
    """
    rank = {each.event.id: n for n, each in enumerate(found)}
    score = {each.event.id: each.score for each in found}
    events = sorted((each.event for each in found), key=lambda each: (each.camera, _span(each)))
    moving = (each for each in events if not has_only_stood(each))
    groups = [[each] for each in events if has_only_stood(each)]
    for _, camera_events in groupby(moving, key=lambda each: each.camera):
        groups += split_incidents(camera_events, _span)
    incidents = [
        Incident(
            events=tuple(group), best=min(group, key=lambda each: (-score[each.id], rank[each.id]))
        )
        for group in groups
    ]
    return tuple(sorted(incidents, key=lambda each: min(rank[event.id] for event in each.events)))


def split_incidents[Item](
    items: Iterable[Item], span_of: Callable[[Item], tuple[int, int]]
) -> list[list[Item]]:
    """Split what one camera saw, in order of time, where a minute passes without anything."""
    groups: list[list[Item]] = []
    begun_us = quiet_us = last_us = 0
    for item in items:
        start_us, end_us = span_of(item)
        step_us = start_us // STEP_US * STEP_US
        if not groups or start_us > quiet_us + QUIET_US:
            groups.append([])
            begun_us = start_us
        elif last_us < step_us and begun_us <= step_us - STEP_US:
            groups.append([])
        groups[-1].append(item)
        quiet_us, last_us = max(quiet_us, end_us), start_us
    return groups


def _span(event: Event) -> tuple[int, int]:
    if event.state_box:  # only its change is activity
        return event.start_us, event.start_us
    if event.moves:
        move = event if event.whole else event.moves[0]
        return (
            move.start_us,
            move.start_us if move.end_us - move.start_us > STEP_US else move.end_us,
        )
    if event.end_us - event.start_us > STEP_US:
        return event.best_us, event.best_us
    return event.start_us, event.end_us
