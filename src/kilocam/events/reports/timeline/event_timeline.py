"""Reads events for the player's timeline: as marks, next or previous, by area, and as tracks."""

from bisect import bisect_left
from collections.abc import Sequence
from dataclasses import dataclass

from kilocam.core import SECOND_US, CameraKey, Span
from kilocam.core.database import Row, TenantDatabase
from kilocam.core.types.geometry import Box
from kilocam.events.columns import load_event_queries
from kilocam.events.kinds.analysis_results import TimedBox
from kilocam.events.partitions import earliest_row_us
from kilocam.events.search.lexicon import TEXT_AND_AUDIO_CLASSES
from kilocam.events.search.query_parser import earliest_event_start, filter_parameters
from kilocam.events.transactions import custom_plan_transaction, fetch_planned_rows
from kilocam.events.types import Event, EventFilter, event_from_row
from kilocam.events.window_pictures import StoredWindow, load_stored_windows

_SQL = load_event_queries("kilocam.events.reports.timeline")
MAX_CONTRIBUTIONS = 100_000
"""Maximum number of contributions that one search of an area reads: 55 hours of one object."""
_AROUND_US = 45 * SECOND_US
"""An object that stands still has a position in this time before and after any moment."""
_MAX_TRACK_ROWS = 10_000
"""Maximum number of contributions read for one answer of tracks: a hundred objects that move all
the time."""


@dataclass(frozen=True, slots=True, kw_only=True)
class TimelineMark:
    """Events of one camera and class that begin at nearly the same time."""

    camera: str
    label: str
    start_us: int
    end_us: int
    event_count: int


@dataclass(frozen=True, slots=True, kw_only=True)
class AreaPassages:
    """Events whose objects touched an area, newest first, each with the time when it first did."""

    found: Sequence[tuple[Event, int]]
    since_us: int
    """Passages before this time may be missing."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ObjectTrack:
    """Positions of an event's object, in order of time."""

    event_id: str
    label: str
    sights: Sequence[TimedBox]


class EventTimeline:
    """Reads events for the timeline; raises `EventsUnavailable` without the database.

    The argument `masked` names cameras whose OCR text is left out, as a mask may hide it.
    """

    def __init__(self, database: TenantDatabase) -> None:
        self._database = database

    async def marks(
        self, tenant: str, wanted: EventFilter, step_s: float, masked: Sequence[str]
    ) -> list[TimelineMark]:
        """Return at most one mark for each camera, class and step, in order of time."""
        rows = await fetch_planned_rows(
            self._database,
            _SQL["timeline_marks"],
            tenant,
            *filter_parameters(wanted),
            earliest_event_start(wanted),
            step_s,
            list(masked),
        )
        return [TimelineMark(**dict(row)) for row in rows]

    async def adjacent_event(
        self, tenant: str, wanted: EventFilter, at_us: int, masked: Sequence[str], *, is_next: bool
    ) -> Event | None:
        """Return the first event that begins from a moment on, or the last one before it."""
        cameras, labels, _, _ = filter_parameters(wanted)
        query = _SQL["next_event"] if is_next else _SQL["previous_event"]
        async with custom_plan_transaction(self._database, tenant) as transaction:
            row = await transaction.fetchrow(query, tenant, cameras, labels, at_us, list(masked))
        return None if row is None else event_from_row(row)

    async def passages(self, key: CameraKey, span: Span, area: Box, limit: int) -> AreaPassages:
        """Return the newest events whose stored tracks touch an area."""
        x, y, width, height = area
        async with custom_plan_transaction(self._database, key.tenant) as transaction:
            earliest_us = await transaction.fetchval(
                _SQL["earliest_searched"], *key, span.start_us, span.end_us, MAX_CONTRIBUTIONS
            )
            since_us = earliest_us or span.start_us
            rows = await transaction.fetch(
                _SQL["area_passages"],
                *key,
                since_us,
                span.end_us,
                x,
                y,
                x + width,
                y + height,
                list(TEXT_AND_AUDIO_CLASSES),
                limit + 1,
            )
        return AreaPassages(
            found=[(event_from_row(row), row["at_us"]) for row in rows[:limit]],
            since_us=rows[limit - 1]["at_us"] if len(rows) > limit else since_us,
        )

    async def tracks(self, key: CameraKey, span: Span) -> list[ObjectTrack]:
        """Return the positions of objects in a range, and their nearest one on each side of it."""
        rows = await fetch_planned_rows(
            self._database,
            _SQL["tracks"],
            *key,
            span.start_us - _AROUND_US,
            span.end_us + _AROUND_US,
            list(TEXT_AND_AUDIO_CLASSES),
            _MAX_TRACK_ROWS,
        )
        return [
            ObjectTrack(event_id=row["id"], label=row["label"], sights=sights)
            for row in rows
            if (sights := _sights_around(row, span))
        ]

    async def windows(self, key: CameraKey, span: Span) -> list[StoredWindow]:
        """Return the analysed and the skipped windows of a range, in order of time."""
        async with custom_plan_transaction(self._database, key.tenant) as transaction:
            return await load_stored_windows(transaction, key, span)

    async def find_removed(self, tenant: str, events: set[str]) -> set[str]:
        """Return those of some event ids that no longer exist."""
        if not events:
            return events
        rows = await fetch_planned_rows(
            self._database, _SQL["existing_events"], tenant, list(events), earliest_row_us(events)
        )
        return events - {row["id"] for row in rows}


def _sights_around(track: Row, span: Span) -> list[TimedBox]:
    """A track's positions in a range, and the nearest on each side; empty if it lies outside."""
    # A camera's own detections and its faults have the whole picture as their box.
    sights = sorted(each for window in track["windows"] for each in window if min(each[2][2:]) < 1)
    times = [at_us for at_us, _, _ in sights]
    first, last = bisect_left(times, span.start_us), bisect_left(times, span.end_us + 1)
    if first == len(times) or last == 0:
        return []
    return [
        TimedBox(at_us=at_us, score=score, box=tuple(box))
        for at_us, score, box in sights[max(0, first - 1) : last + 1]
    ]
