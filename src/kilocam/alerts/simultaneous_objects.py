"""The check for `min_count` and `with_classes`: what else the camera sees at the same time."""

import asyncio
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from functools import partial

from kilocam.alerts.checks import passes_filters
from kilocam.alerts.condition import Condition
from kilocam.alerts.match import Check, Match, MatchScope
from kilocam.core import SECOND_US, Span, group_values, merge_spans
from kilocam.events import Event, stored_labels
from kilocam.events.columns import load_event_queries
from kilocam.events.rules.stays import ZoneVisits, find_stays, load_zone_visits
from kilocam.events.types import event_from_row

_SQL = load_event_queries("kilocam.alerts", "surroundings.sql")

STILL_US = 35 * SECOND_US
"""A still object is reported only every 30 s, so it counts as present for this time after its
event's end."""


async def _keep_with_neighbours(scope: MatchScope, matches: Sequence[Match]) -> list[Match]:
    neighbours = await _load_neighbours(scope, matches)
    counted = {each.event.camera for each in matches if each.condition.zones}
    starts = {e.id: e.start_us for camera in counted for e in neighbours[camera]}
    visits = await load_zone_visits(scope.transaction, scope.tenant, starts)
    kept = []
    for match in matches:
        times = find_times_together(
            match.condition,
            match.event,
            neighbours[match.event.camera],
            visits,
            is_counted=partial(passes_filters, match.watch),
        )
        # The moment nearest to the match; a hit keeps its own.
        moments = [min(max(match.at_us, each.start_us), each.end_us - 1) for each in times]
        at_us = min(moments, key=lambda each: abs(each - match.at_us), default=None)
        if at_us is not None and (at_us == match.at_us or not match.condition.rules):
            kept.append(replace(match, at_us=at_us, times=times))
        await asyncio.sleep(0)  # a busy camera gives each match thousands of neighbours
    return kept


async def _load_neighbours(scope: MatchScope, matches: Sequence[Match]) -> dict[str, list[Event]]:
    times = {
        (e.camera, min(max(e.start_us, scope.from_us), e.end_us) - STILL_US, e.end_us)
        for e in (each.event for each in matches)
    }
    rows = await scope.transaction.fetch(
        _SQL["events_between"], scope.tenant, *zip(*times, strict=True)
    )
    return group_values((row["camera"], event_from_row(row)) for row in rows)


def find_times_together(
    condition: Condition,
    own: Event,
    neighbours: Iterable[Event],
    visits: ZoneVisits,
    *,
    is_counted: Callable[[Event], bool],
) -> list[Span]:
    """The times in which an object was in view with the others that a condition demands.

    Each of them lasts at least the condition's `min_seconds`.
    """
    others = [
        each
        for each in neighbours
        if each.id != own.id
        and each.start_us <= own.end_us
        and each.end_us + STILL_US >= own.start_us
    ]
    needs = [_stays(own, condition.zones, visits, may_remain=False)]
    if condition.min_count > 1:
        # A person who is gone must not be counted. One who stands still matches in turn.
        stays = (
            stay
            for each in others
            if is_counted(each)
            for stay in _stays(each, condition.zones, visits, may_remain=each.label != "person")
        )
        needs.append(_overlaps(stays, condition.min_count - 1))
    for name in condition.with_classes:
        labels = stored_labels([name])
        companions = (each for each in others if each.label in labels)
        needs.append(merge_spans(s for e in companions for s in _stays(e, (), {}, may_remain=True)))
    times = _overlaps((each for need in needs for each in need), len(needs))
    return [e for e in times if e.end_us - e.start_us > condition.min_seconds * SECOND_US]


def _stays(
    event: Event, zones: Sequence[str], visits: ZoneVisits, *, may_remain: bool
) -> list[Span]:
    """When an object was in view, or in one of some zones."""
    stays = find_stays(event.id, (event.start_us, event.end_us), zones, visits)
    more_us = STILL_US if may_remain and event.still else 0
    return merge_spans(
        Span(start_us=first_us, end_us=last_us + 1 + (more_us if last_us >= event.end_us else 0))
        for first_us, last_us in stays
    )


def _overlaps(spans: Iterable[Span], count: int) -> list[Span]:
    """The times that lie in at least `count` of the spans."""
    found, depth, from_us = [], 0, 0
    for at_us, step in sorted(e for s in spans for e in ((s.start_us, 1), (s.end_us, -1))):
        depth += step
        if step > 0 and depth == count:
            from_us = at_us
        elif step < 0 and depth == count - 1:
            found.append(Span(start_us=from_us, end_us=at_us))
    return merge_spans(found)


SIMULTANEOUS_OBJECTS = Check(
    lambda each: each.min_count > 1 or each.with_classes, _keep_with_neighbours
)
