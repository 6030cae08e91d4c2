"""Finds the newest incidents of a selection, and reads only the events near them.

The scan goes back in time in rounds. Each round takes the cameras and times of the next newest
events, reads the events around these, and groups them. All incidents after the oldest of these
times, the round's horizon, are then known.
"""

from collections.abc import Iterable, Sequence
from itertools import groupby
from operator import itemgetter

from kilocam.core import Span, merge_spans
from kilocam.core.database import Row, Transaction
from kilocam.events.reports.review.neighbours import join_neighbours
from kilocam.events.reports.review.ranges import SQL, fetch_in_ranges
from kilocam.events.reports.review.types import CameraRange, IncidentPart, Position, Selection
from kilocam.events.reports.review.unseen_regions import EarlierScan, find_unseen_regions
from kilocam.events.search.incidents import CONTEXT_US, STEP_US, split_incidents

_EVENTS_PER_STEP = 10
_MAX_EVENTS = 20_000
_MAX_STEPS = 1000
"""One round of the scan reads at most `_MAX_EVENTS` events and this number of ten-minute steps."""


async def scan_incidents(
    transaction: Transaction,
    selection: Selection,
    limit: int,
    before: Position | None = None,
    earlier: EarlierScan | None = None,
) -> tuple[list[list[IncidentPart]], Position | None]:
    """The newest incidents before a position, and the position to go on from if there are more."""
    regions, reopened = [selection], []
    if selection.only_unseen:
        regions = await find_unseen_regions(transaction, selection)
        reopened = await _marked_as_unseen(transaction, selection)
    if earlier:
        regions = [part for region in regions for part in earlier.narrow(region)]
        reopened += earlier.unseen
    before, end = before or (selection.to_us, ""), (selection.from_us, "")
    step_count = limit + limit // 2 + 2
    event_count = step_count * _EVENTS_PER_STEP
    parts: list[IncidentPart] = []
    while True:
        steps, horizon = await _newest_steps(transaction, regions, before, end, event_count)
        if len(steps) > step_count:
            steps, horizon = steps[:step_count], steps[step_count - 1]
            step_count = min(_MAX_STEPS, 2 * step_count)
        ranges = [CameraRange(camera, at_us, at_us) for at_us, camera in steps]
        ranges += [e for e in reopened if e.to_us >= horizon[0] and e.from_us <= before[0]]
        found = await load_parts(transaction, selection, ranges)
        parts += [each for each in found if horizon <= each.position < before]
        incidents, used = join_neighbours(parts, selection.neighbours, limit)
        if used < len(parts):
            return incidents, parts[used - 1].position
        if horizon == end:
            return incidents, None
        before, event_count = horizon, min(_MAX_EVENTS, 4 * event_count)


async def has_events(transaction: Transaction, selection: Selection) -> bool:
    """Whether a selection has any event, seen or not."""
    return bool(await _fetch_steps(transaction, selection, (selection.to_us, ""), 1))


async def load_parts(
    transaction: Transaction, selection: Selection, ranges: Iterable[CameraRange]
) -> list[IncidentPart]:
    """Load the incidents of single cameras around some time ranges, newest first.

    Those that end within a range are complete.
    """
    around = [
        CameraRange(camera, span.start_us, span.end_us)
        for camera, of_camera in groupby(sorted(ranges), key=itemgetter(0))
        for span in merge_spans(map(_context, of_camera))
    ]
    rows = await fetch_in_ranges(transaction, "minutes", selection, around, selection.only_unseen)
    parts = [
        IncidentPart(
            camera=camera,
            is_seen=is_seen,
            start_us=group[0]["start_us"],
            last_us=group[-1]["last_us"],
            end_us=max(row["end_us"] for row in group),
            labels=frozenset(label for row in group for label in row["labels"]),
        )
        for (camera, is_seen), minutes in groupby(rows, key=itemgetter("camera", "is_seen"))
        for group in split_incidents(minutes, lambda row: (row["start_us"], row["end_us"]))
    ]
    return sorted(parts, key=lambda each: each.position, reverse=True)


def _context(wanted: CameraRange) -> Span:
    return Span(
        start_us=wanted.from_us // STEP_US * STEP_US - CONTEXT_US,
        end_us=wanted.to_us // STEP_US * STEP_US + CONTEXT_US,
    )


async def _marked_as_unseen(transaction: Transaction, selection: Selection) -> list[CameraRange]:
    span = selection.tenant, selection.from_us, selection.to_us
    rows = await transaction.fetch(SQL["unseen_marks"], *span, list(selection.cameras))
    return [CameraRange(row["camera"], row["start_us"], row["end_us"]) for row in rows]


async def _newest_steps(
    transaction: Transaction,
    regions: Sequence[Selection],
    before: Position,
    horizon: Position,
    event_count: int,
) -> tuple[list[Position], Position]:
    """The last event of each camera and ten-minute step, newest first, and the horizon.

    The horizon is the position down to which this list is complete.
    """
    steps: list[Position] = []
    for region in regions:
        if region.to_us <= horizon[0] or region.from_us > before[0]:
            continue
        rows = await _fetch_steps(transaction, region, before, event_count)
        steps += [(row["last_us"], row["camera"]) for row in rows]
        if sum(row["events"] for row in rows) == event_count:
            horizon = max(horizon, min((row["first_us"], row["camera"]) for row in rows))
    return sorted((each for each in steps if each >= horizon), reverse=True), horizon


async def _fetch_steps(
    transaction: Transaction, region: Selection, before: Position, event_count: int
) -> list[Row]:
    return await transaction.fetch(
        SQL["newest_steps"],
        *region.parameters,
        list(region.cameras),
        *before,
        event_count,
        STEP_US,
        max(region.since, region.changed_since),
    )
