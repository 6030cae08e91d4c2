"""Reads the numbers of charts from events, rule hits and window counts. Stores nothing."""

import asyncio
import math
from collections import Counter
from collections.abc import Hashable, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, date, timedelta, tzinfo

import numpy as np

from kilocam.core import HOUR_US, MINUTE_US, Clock
from kilocam.core.cache import Cache
from kilocam.core.database import TenantDatabase
from kilocam.core.database.named_queries import load_queries
from kilocam.core.types.camera_rules import Redactions
from kilocam.core.types.geometry import overlaps
from kilocam.core.types.object_classes import CAMERA_GROUPS, SEEN_LABELS
from kilocam.core.types.rotation import masks_at
from kilocam.core.types.turned_away import drawn_masks
from kilocam.events import EventQueries, stored_labels
from kilocam.events.backfill.disabled_classes import SPAN_US
from kilocam.events.erased_times import load_erasure_version
from kilocam.events.kinds.analysis_results import SkipReason
from kilocam.events.reports.charts.hours import (
    ChartHour,
    CountedDay,
    Numbers,
    chart_hours,
    hour_bounds,
    utc_hours,
    window_shares,
)
from kilocam.events.reports.digest.daily_digest import DAYS_BEFORE, DigestService, EventCounts
from kilocam.events.rules.uncounted import UNCOUNTED
from kilocam.events.transactions import fetch_planned_rows
from kilocam.events.types import ANALYSED, EventFilter
from kilocam.events.visibility.audience import masks_key

_SQL = load_queries("kilocam.events.reports.charts")

MAX_TRACKS = 1000
MAX_TRACK_POINTS = 120
_COVERED = [ANALYSED, SkipReason.QUIET, SkipReason.CAMERA]
"""Outcomes of windows in which no event is lost."""
_MIN_CACHED_ROWS = 5000
"""A day with fewer events and hours of cameras is read each time, so it is never out of date."""
_MAX_CACHED_CAMERA_DAYS = 40_000
"""About 25 MB."""
_RECENT_CACHE_US, _PAST_CACHE_US = MINUTE_US, 15 * MINUTE_US
COLUMNS, ROWS = 64, 36
_STEPS_A_CELL = 2


@dataclass(frozen=True, slots=True, kw_only=True)
class ChartScope:
    """What a chart counts."""

    tenant: str
    cameras: tuple[str, ...]
    is_whole_tenant: bool = False
    """Then the events of removed cameras count too."""
    labels: tuple[str, ...] = ()
    zone: str = ""
    line: str = ""

    @property
    def camera_filter(self) -> list[str] | None:
        """The parameter for queries."""
        return None if self.is_whole_tenant else list(self.cameras)


@dataclass(frozen=True, slots=True, kw_only=True)
class HeatMap:
    """Where the objects of a camera went on one day."""

    cells: list[list[int]]
    tracks: int
    drawn: int
    picture_us: int | None
    """The time of the middle event, at which the camera had footage."""


class ChartService:
    """Its methods raise `EventsUnavailable` if the database cannot be reached."""

    def __init__(self, database: TenantDatabase, clock: Clock) -> None:
        self._database = database
        self._clock = clock
        self._digests = DigestService(database, UTC, clock)
        self._days = Cache[tuple[ChartScope, int, int, str, Hashable], CountedDay](
            _MAX_CACHED_CAMERA_DAYS, clock
        )
        self._reading = asyncio.Lock()
        """One day at a time, so that charts leave the database to analysis."""

    async def hours(
        self,
        scope: ChartScope,
        day: date,
        zone: tzinfo,
        *,
        expected: Mapping[str, int],
        rule_changed_us: int | None = None,
        with_usual: bool = True,
    ) -> list[ChartHour]:
        """The hours of a day.

        Args:
            scope: what to count.
            day: by the calendar of `zone`.
            zone: the time zone.
            expected: cameras that should be recorded, and since when.
            rule_changed_us: the zone or line has existed since then, or since its first hit.
            with_usual: whether to read the days before.
        """
        counted, *earlier = [
            await self._day(scope, hour_bounds(day - timedelta(days=back), zone))
            for back in range(DAYS_BEFORE + 1 if with_usual else 1)
        ]
        return chart_hours(
            counted,
            earlier,
            zone=zone,
            now_us=self._clock.wall_us(),
            recorded_since=_times_of(scope.cameras, expected),
            counted_since=await self._counted_since(scope, rule_changed_us),
        )

    async def offered_cameras(self, tenant: str) -> list[str]:
        """The cameras that may have events, also removed ones."""
        return await EventQueries(self._database).cameras(tenant)

    async def heat_map(
        self, scope: ChartScope, day: date, zone: tzinfo, hidden: Redactions
    ) -> HeatMap:
        """The heat map of the one camera of `scope`, without the areas that are `hidden`."""
        bounds = hour_bounds(day, zone)
        labels = stored_labels(scope.labels) or SEEN_LABELS
        async with self._reading:
            rows = await fetch_planned_rows(
                self._database,
                _SQL["tracks"],
                scope.tenant,
                scope.cameras[0],
                bounds[0],
                bounds[-1],
                sorted({*SEEN_LABELS} & {*labels}),
                scope.zone,
                scope.line,
                MAX_TRACKS,
                MAX_TRACK_POINTS,
            )
        hidden = masks_at(hidden, bounds[0])
        return HeatMap(
            cells=await asyncio.to_thread(_count_tracks, [row["feet"] for row in rows], hidden),
            tracks=rows[0]["total"] if rows else 0,
            drawn=len(rows),
            picture_us=rows[len(rows) // 2]["best_us"] if rows else None,
        )

    async def _counted_since(self, scope: ChartScope, changed_us: int | None) -> Numbers:
        if not (rule := scope.zone or scope.line):
            return np.zeros(len(scope.cameras))
        rows = await fetch_planned_rows(
            self._database, _SQL["first_hits"], scope.tenant, list(scope.cameras), rule
        )
        first_hits = _times_of(scope.cameras, {row["camera"]: row["at_us"] for row in rows})
        return np.clip(first_hits, 0, changed_us)

    async def _day(self, scope: ChartScope, bounds: Sequence[int]) -> CountedDay:
        async with self._reading:
            version = await load_erasure_version(self._database, scope.tenant)
            key = (scope, bounds[0], bounds[-1], version, await masks_key(self._database))
            if (day := self._days.get(key)) is not None:
                return day
            counts = await self._counts(scope, bounds)
            offered, covered = await self._windows(scope, utc_hours(bounds))
            now_us = self._clock.wall_us()
            recorded, analysed = window_shares(offered, covered, bounds, now_us)
            events, parts = await asyncio.to_thread(_add_up, counts, scope.cameras, len(bounds) - 1)
            day = CountedDay(
                bounds=bounds, events=events, recorded=recorded, analysed=analysed, parts=parts
            )
            if events.sum() + np.count_nonzero(offered) >= _MIN_CACHED_ROWS:
                lifetime_us = _PAST_CACHE_US if bounds[-1] + HOUR_US < now_us else _RECENT_CACHE_US
                self._days.put(key, day, size=len(scope.cameras) + 20, lifetime_us=lifetime_us)
            return day

    async def _counts(self, scope: ChartScope, bounds: Sequence[int]) -> list[EventCounts]:
        """For a line, the label of each count is a direction."""
        if scope.line:
            rows = await fetch_planned_rows(
                self._database,
                _SQL["crossings"],
                scope.tenant,
                list(scope.cameras),
                bounds[0],
                bounds[-1],
                scope.line,
                bounds,
                stored_labels(scope.labels) or None,
            )
            return [
                EventCounts(
                    camera=r["camera"], label=r["direction"], by_part={r["hour"]: r["crossings"]}
                )
                for r in rows
            ]
        wanted = EventFilter(labels=scope.labels, zones=(scope.zone,) if scope.zone else ())
        if not scope.is_whole_tenant:
            if not scope.cameras:  # an empty filter would mean all
                return []
            wanted = replace(wanted, cameras=scope.cameras)
        return await self._digests.count_events(scope.tenant, wanted, bounds)

    async def _windows(self, scope: ChartScope, hours: range) -> tuple[Numbers, Numbers]:
        """By camera and UTC hour: all windows, and those in which no wanted event was lost."""
        numbers = {camera: number for number, camera in enumerate(scope.cameras)}
        offered, covered = np.zeros((2, len(numbers), len(hours)))
        span = scope.tenant, scope.camera_filter, hours.start, hours.start + len(hours) * HOUR_US
        for row in await fetch_planned_rows(self._database, _SQL["windows"], *span, _COVERED):
            if (number := numbers.get(row["camera"])) is not None:
                offered[number, row["hours"]] = row["offered"]
                covered[number, row["hours"]] = row["covered"]
        if labels := [each for each in stored_labels(scope.labels) if each not in CAMERA_GROUPS]:
            for row in await fetch_planned_rows(
                self._database, _SQL["disabled_spans"], *span, labels
            ):
                if (number := numbers.get(row["camera"])) is not None:
                    lost = row["spans"] * SPAN_US / HOUR_US * offered[number].max()
                    covered[number, row["hour"]] = max(0, covered[number, row["hour"]] - lost)
        return offered, covered


def _times_of(cameras: Sequence[str], times: Mapping[str, int]) -> Numbers:
    return np.array([times.get(camera, math.inf) for camera in cameras], np.float64)


def _add_up(
    counts: Sequence[EventCounts], cameras: Sequence[str], hours: int
) -> tuple[Numbers, list[Counter[str]]]:
    """Counts by camera and hour, and by hour and label."""
    events = {camera: [0] * hours for camera in cameras}
    parts = [Counter[str]() for _ in range(hours)]
    for each in counts:
        for hour, count in each.by_part.items():
            parts[hour][each.label] += count
            if each.camera in events and each.label != UNCOUNTED:
                events[each.camera][hour] += count
    return np.array(list(events.values()), np.float64).reshape(len(cameras), hours), parts


def _count_tracks(
    tracks: Iterable[Sequence[Sequence[float]]], hidden: Redactions = ()
) -> list[list[int]]:
    """The grid, row by row. A track counts once in a cell, so a parked car hides no path.

    Args:
        tracks: the points of each, as fractions of the picture. Straight lines join them.
        hidden: cells that touch one of its masks stay empty.
    """
    cells = np.zeros((ROWS, COLUMNS), np.int64)
    for track in filter(None, tracks):
        x, y = (np.clip(np.array(track), 0, 0.9999) * (COLUMNS, ROWS)).T
        walked = np.append([0.0], np.cumsum(np.hypot(np.diff(x), np.diff(y))))
        steps = np.linspace(0, walked[-1], int(walked[-1] * _STEPS_A_CELL) + 2)
        # An index that occurs several times is raised once.
        cells[np.interp(steps, walked, y).astype(int), np.interp(steps, walked, x).astype(int)] += 1
    masks = [each for each in drawn_masks(hidden) if not isinstance(each, str)]
    for row, column in np.argwhere(cells).tolist():
        box = (column / COLUMNS, row / ROWS, 1 / COLUMNS, 1 / ROWS)
        if any(overlaps(mask, box) for mask in masks):
            cells[row, column] = 0
    return [row.tolist() for row in cells]
