"""Finds the incidents of a day that matter most; only a few likely ones are judged."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import date, timedelta, tzinfo

from kilocam.core.database import Transaction
from kilocam.core.types.object_classes import TEXT, UNKNOWN
from kilocam.events.columns import load_event_queries
from kilocam.events.kinds.reported_events import FAULT_LABELS
from kilocam.events.kinds.sounds import ALARMING_SOUNDS
from kilocam.events.moves import split_moves
from kilocam.events.reports.story.facts import NO_PATH, EventWithPath, cut_path, load_paths
from kilocam.events.reports.story.importance import NIGHT_HOURS, rank_event
from kilocam.events.search.clock_times import local_time_us
from kilocam.events.search.incidents import group_incidents
from kilocam.events.types import SearchMatch, event_from_row

_SQL = load_event_queries("kilocam.events.reports.digest")

_LEFT_OUT = *FAULT_LABELS, TEXT, UNKNOWN
_MAX_TOP = 20
_MAX_READ, _MIN_OF_CAMERA, _MAX_JUDGED = 1000, 3, 100


async def load_top_incidents(
    transaction: Transaction,
    tenant: str,
    day: date,
    zone: tzinfo,
    cameras: Mapping[str, int],
    *,
    only: Sequence[str],
) -> tuple[EventWithPath, ...]:
    """One event of each, the most important first.

    `cameras` has the numbers of events that began on the day. `only` limits all cameras, unless it
    is empty.
    """
    dusk, dawn = (local_time_us(day, hour * 60, zone) for hour in NIGHT_HOURS)
    from_us, to_us = (local_time_us(each, 0, zone) for each in (day, day + timedelta(days=1)))
    limit = max(_MIN_OF_CAMERA, _MAX_READ // max(1, len(cameras)))
    wanted = [*cameras], from_us, to_us, limit, _LEFT_OUT, dawn, dusk, sorted(ALARMING_SOUNDS)
    rows = await transaction.fetch(_SQL["may_matter"], tenant, *wanted, [*only] or None)
    signs = {row["id"]: row["signs"] for row in rows}
    events = [each for row in rows for each in split_moves(event_from_row(row))]
    events = [each for each in events if from_us <= each.start_us < to_us]
    events.sort(key=lambda each: rank_event(each, NO_PATH, zone)[:-1])
    matches = [SearchMatch(event=e, score=signs[e.id], matched=frozenset()) for e in events]
    incidents = sorted(
        group_incidents(matches), key=lambda e: (-signs[e.best.id], cameras.get(e.best.camera, 0))
    )[:_MAX_JUDGED]
    paths = await load_paths(transaction, tenant, [each.best for each in incidents])
    found = []
    for each in incidents:
        best = each.best
        read = next((e for e in each.events if e.description and e.label == best.label), best)
        best = replace(best, description=read.description, described_by=read.described_by)
        found.append(EventWithPath(best, cut_path(paths[best.id], best)))
    return tuple(sorted(found, key=lambda e: rank_event(e.event, e.path, zone))[:_MAX_TOP])
