"""Moves events and windows with all that belongs to them, an hour in each transaction.

Nothing is analysed again, so corrections, names and descriptions stay as they are.
"""

from collections.abc import Sequence

from kilocam.core import HOUR_US, SECOND_US, EventSource, Span, source_of_event
from kilocam.core.database import Transaction
from kilocam.events.backfill.disabled_classes import SPAN_US
from kilocam.events.columns import load_event_queries
from kilocam.events.contributions import rename_events
from kilocam.events.partitions import earliest_row_us
from kilocam.events.retention.moved_rows.shift import RowShift
from kilocam.events.transactions import use_custom_plans
from kilocam.events.window_pictures import rename_pictured_events
from kilocam.fleet.people.types import SealedFacePhoto

_EVENT_SQL = load_event_queries()
_OF_EVENTS = (
    "contribution", "dismissed_contribution", "correction", "rule_hit", "likeness",
    "picture_check", "event_marks",
)  # fmt: skip
_STAYING = (EventSource.CAMERA, EventSource.HEALTH)
"""They are about the camera at the true time, and not about the video in its gap."""


def plan_batches(shift: RowShift, spans: Sequence[Span]) -> list[Span]:
    """The parts of some times in an order in which no row arrives in a part that is still to do."""
    parts = [
        Span(start_us=at_us, end_us=min(at_us + HOUR_US, each.end_us))
        for each in spans
        for at_us in range(each.start_us, each.end_us, HOUR_US)
    ]
    return parts[::-1] if shift.by_us > 0 else parts


async def has_rows(transaction: Transaction, shift: RowShift, span: Span) -> bool:
    """Whether `move_batch` needs the tables of the new days."""
    [row] = await shift.run(transaction, "has_rows", span.start_us, span.end_us)
    return any(row.values())


async def count_events(transaction: Transaction, shift: RowShift, span: Span) -> int:
    """How many events `move_batch` would move."""
    return len(await _find_events(transaction, shift, span))


async def move_batch(transaction: Transaction, shift: RowShift, span: Span) -> None:
    """Move what begins in a time. It must not be repeated."""
    tenant, times = shift.source.tenant, (span.start_us, span.end_us)
    partitions = sorted({shift.source.partition, shift.target.partition})
    await transaction.execute(_EVENT_SQL["hold"], tenant, partitions)
    await use_custom_plans(transaction)
    await shift.run(transaction, "windows", *times, shift.target.partition)
    await shift.run(transaction, "count_windows", *times)
    there, new = RowShift(shift.target, shift.target, 0), shift.span(span)
    await there.run(transaction, "count_windows", new.start_us, new.end_us)
    rows = await shift.run(transaction, "take_window_pictures", *times)
    pictures = [rename_pictured_events(row["pictures"], shift.event_id) for row in rows]
    await shift.run(transaction, "put_window_pictures", [e["start_us"] for e in rows], pictures)
    await shift.run(transaction, "states", *times)
    if ids := await _find_events(transaction, shift, span):
        await _move_events(transaction, shift, ids)


async def _find_events(transaction: Transaction, shift: RowShift, span: Span) -> list[str]:
    rows = await shift.run(transaction, "events", span.start_us, span.end_us)
    return [row["id"] for row in rows if source_of_event(row["id"]) not in _STAYING]


async def _move_events(transaction: Transaction, shift: RowShift, ids: Sequence[str]) -> None:
    since_us = earliest_row_us(ids)
    named = [row["id"] for row in await shift.run(transaction, "named_events", ids, since_us)]
    new_ids = {each: shift.event_id(each) for each in (*ids, *named)}
    for query in _OF_EVENTS:
        await shift.run(transaction, query, ids, since_us, new_ids)
    await rename_events(transaction, shift.source.tenant, {e: new_ids[e] for e in ids}, shift.by_us)


async def move_ranges(transaction: Transaction, shift: RowShift, spans: Sequence[Span]) -> None:
    """Move the rows that are about times, and not about events. It must not be repeated."""
    times = [each.start_us for each in spans], [each.end_us for each in spans]
    await shift.run(transaction, "range_marks", *times)
    await shift.run(transaction, "unsought", *times, shift.target.partition, SPAN_US / SECOND_US)
    await shift.run(transaction, "sounds", spans[0].start_us, spans[-1].end_us)
    await shift.run(transaction, "photo_origins", *times, SealedFacePhoto.KIND)
