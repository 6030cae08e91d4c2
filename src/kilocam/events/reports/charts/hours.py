"""Turns the counts of cameras into the hours of a chart, with those of a usual day. Does no I/O.

Arrays have a row for each camera and a column for each hour.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import date, datetime, timedelta, tzinfo
from itertools import pairwise
from typing import Literal

import numpy as np
from numpy.typing import NDArray

from kilocam.core.units import HOUR_US
from kilocam.events.reports.digest.anomalies import MIN_DAYS
from kilocam.events.rules.uncounted import UNCOUNTED, is_uncountable
from kilocam.events.search.clock_times import local_time_us

Numbers = NDArray[np.float64]
HourState = Literal[
    "complete", "partial", "running", "not_analysed", "no_data", "no_rule", "future"
]

_COMPLETE_SHARE = 0.9
"""Of the cameras' time for a complete hour, and of the cameras for a usual count."""
_COMPARABLE_SHARE = 0.5
"""A camera's hour with less analysis is no part of a usual day."""
_WINDOWS_AN_HOUR = 1800


@dataclass(frozen=True, slots=True, kw_only=True)
class CountedDay:
    """The counts of some cameras on one day."""

    bounds: Sequence[int]
    """The start of each hour, and the end of the day."""
    events: Numbers
    recorded: Numbers
    """Share of the hour with footage that was offered for analysis."""
    analysed: Numbers
    """Share of the hour in which an event would have been found."""
    parts: Sequence[Mapping[str, int]]
    """For each hour the counts by class, or by direction and with the marks of the line."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ChartHour:
    """One hour of a chart."""

    start_us: int
    end_us: int
    state: HourState
    count: int | None
    """None if nothing could have been counted."""
    parts: Mapping[str, int]
    analysed: float
    usual: float | None
    camera_count: int
    """The cameras of whose time `analysed` is a share."""
    is_uncountable: bool = False
    """Much has moved across the line that the detector did not find."""


def hour_bounds(day: date, zone: tzinfo) -> list[int]:
    """The start of each of the 23 to 25 hours of a day, and its end."""
    start_us, end_us = (local_time_us(day + timedelta(days=n), 0, zone) for n in (0, 1))
    return [*range(start_us, end_us, HOUR_US), end_us]


def utc_hours(bounds: Sequence[int]) -> range:
    """The starts of the UTC hours that overlap a day."""
    return range(bounds[0] // HOUR_US * HOUR_US, bounds[-1], HOUR_US)


def window_shares(
    offered: Numbers, covered: Numbers, bounds: Sequence[int], now_us: int
) -> tuple[Numbers, Numbers]:
    """The recorded and the analysed share of each local hour, from windows of 2 s by UTC hour."""
    starts, edges = np.array(utc_hours(bounds)), np.array(bounds)
    ends = np.minimum(starts + HOUR_US, now_us)
    rates = offered * HOUR_US / np.maximum(ends - starts, 1)
    recorded = np.minimum(rates / _WINDOWS_AN_HOUR, 1)
    # In a zone with half hours, a local hour has parts of two.
    overlaps = (np.minimum.outer(ends, edges[1:]) - np.maximum.outer(starts, edges[:-1])).clip(0)
    weights = overlaps / np.maximum(overlaps.sum(axis=0), 1)
    return recorded @ weights, (recorded * covered / np.maximum(offered, 1)) @ weights


def chart_hours(
    day: CountedDay,
    earlier: Sequence[CountedDay],
    *,
    recorded_since: Numbers,
    counted_since: Numbers,
    zone: tzinfo,
    now_us: int,
) -> list[ChartHour]:
    """The hours of a day.

    Args:
        day: its counts.
        earlier: those of the days that make a usual day.
        recorded_since: for each camera, since when it should be recorded; infinite for never.
        counted_since: for each camera, since when it has the zone or line that is counted.
        zone: hours are compared by its clock.
        now_us: the present.
    """
    usual = _usual_counts(earlier, counted_since, zone)
    hours = []
    for n, (start_us, end_us) in enumerate(pairwise(day.bounds)):
        has_rule = counted_since < end_us
        expected = has_rule & ((recorded_since < end_us) | (day.recorded[:, n] > 0))
        shares = day.analysed[:, n] * _share_after(counted_since, start_us, min(end_us, now_us))
        analysed = float(shares.sum()) / max(float(expected.sum()), 1)
        parts = {name: many for name, many in day.parts[n].items() if name != UNCOUNTED}
        count = sum(parts.values())
        state: HourState = "complete" if analysed >= _COMPLETE_SHARE else "partial"
        if count or analysed:
            state = "running" if end_us > now_us else state
        elif start_us >= now_us:
            state = "future"
        elif has_rule.size and not has_rule.any():
            state = "no_rule"
        else:
            state = "not_analysed" if day.recorded[:, n].any() else "no_data"
        compared = usual[shares > 0 if analysed else expected, _clock_hour(start_us, zone)]
        hours.append(
            ChartHour(
                start_us=start_us,
                end_us=end_us,
                state=state,
                parts=parts,
                analysed=analysed,
                count=count if count or analysed else None,
                usual=_sum_known(compared),
                camera_count=int(expected.sum()),
                is_uncountable=is_uncountable([day.parts[n].get(UNCOUNTED, 0)], count),
            )
        )
    return hours


def add_hours(hours: Sequence[ChartHour], unknown_cameras: int) -> ChartHour:
    """The sum of one hour in several regions. With cameras of silent ones it is never complete."""
    camera_count = sum(each.camera_count for each in hours) + unknown_cameras
    analysed = sum(each.analysed * each.camera_count for each in hours) / max(camera_count, 1)
    counts = [each.count for each in hours if each.count is not None]
    states = {each.state for each in hours}
    is_complete = analysed >= _COMPLETE_SHARE and not unknown_cameras
    state: HourState = "complete" if is_complete else "partial"
    if counts:
        state = "running" if "running" in states else state
    elif "future" in states:
        state = "future"
    elif "no_rule" in states and not camera_count:
        state = "no_rule"
    else:
        state = "not_analysed" if "not_analysed" in states else "no_data"
    means = [each.usual for each in hours if (each.analysed if analysed else each.camera_count)]
    return replace(
        hours[0],
        state=state,
        analysed=analysed,
        camera_count=camera_count,
        is_uncountable=any(each.is_uncountable for each in hours),
        count=sum(counts) if counts else None,
        parts=sum((Counter(each.parts) for each in hours), Counter[str]()),
        usual=sum(each or 0.0 for each in means) if means and None not in means else None,
    )


def _usual_counts(days: Sequence[CountedDay], counted_since: Numbers, zone: tzinfo) -> Numbers:
    """Means by camera and hour of the clock; NaN where too few days were analysed."""
    sums, samples = np.zeros((2, len(counted_since), 24))
    for day in days:
        for n, start_us in enumerate(day.bounds[:-1]):
            is_comparable = (day.analysed[:, n] >= _COMPARABLE_SHARE) & (counted_since <= start_us)
            hour = _clock_hour(start_us, zone)
            sums[:, hour] += day.events[:, n] * is_comparable
            samples[:, hour] += is_comparable
    return np.where(samples >= MIN_DAYS, sums / np.maximum(samples, 1), np.nan)


def _sum_known(means: Numbers) -> float | None:
    known = means[~np.isnan(means)]
    return float(known.sum()) if known.size >= max(1, _COMPLETE_SHARE * means.size) else None


def _share_after(since: Numbers, start_us: int, end_us: int) -> Numbers:
    return np.clip((end_us - since) / max(end_us - start_us, 1), 0, 1)


def _clock_hour(at_us: int, zone: tzinfo) -> int:
    return datetime.fromtimestamp(at_us / 1e6, zone).hour
