"""Adds and subtracts ranges of hours in a week."""

import re
from collections import defaultdict
from collections.abc import Iterable, Sequence
from itertools import pairwise

from kilocam.core.schedules.weekly import (
    ActiveTimes,
    WeeklyRange,
    WeeklySchedule,
    follows_sun,
    ranges_of,
)
from kilocam.core.types.active_hours import ActiveHours
from kilocam.events.search.clock_times import DAY_MINUTES

ALL_DAYS = tuple(range(7))
_WEEK_MINUTES = 7 * DAY_MINUTES


def make_range(days: Sequence[int], start: int, end: int) -> WeeklyRange:
    """The range between two minutes, counted from the midnight before each of the days."""
    first, last = (f"{each // 60 % 24:02}:{each % 60:02}" for each in (start, end))
    later = sorted((day + start // DAY_MINUTES) % 7 for day in days)
    return WeeklyRange(start=first, end=last, days=tuple(later))


def cut_span(start: int, end: int) -> list[WeeklyRange]:
    """The ranges between two minutes of the week; more than a day is cut at its midnights."""
    midnights = range(start - start % DAY_MINUTES + DAY_MINUTES, end, DAY_MINUTES)
    cuts = (start, *(midnights if end - start > DAY_MINUTES else ()), end)
    return [make_range((0,), *each) for each in pairwise(cuts)]


def subtract_ranges(
    wanted: Sequence[WeeklyRange], excepted: Sequence[WeeklyRange]
) -> Sequence[WeeklyRange]:
    """Raises `ValueError` if nothing is left, or if the sun decides what is."""
    # A night belongs to the day on which it begins, so "except Saturday" keeps Friday night whole.
    days = {day for each in excepted if _is_all_day(each) for day in each.days}
    left = [_on_days(each, {*each.days} - days) for each in wanted if {*each.days} - days]
    hours = [each for each in excepted if not _is_all_day(each)]
    if any(map(follows_sun, (*left, *hours))) and hours:
        raise ValueError("sun")
    if hours:
        left = _join_minutes(_list_minutes(left) - _list_minutes(hours))
    if not left:
        raise ValueError("never")
    return left


def join_ranges(ranges: Sequence[WeeklyRange]) -> ActiveTimes | None:
    """The same times in few ranges, as `ActiveHours` if one is enough; None: always."""
    ranges = _join_days(ranges)
    if any(map(follows_sun, ranges)):
        return WeeklySchedule(ranges=tuple(ranges))
    ranges = min(ranges, _join_minutes(_list_minutes(ranges)), key=len)
    if ranges[1:]:
        return WeeklySchedule(ranges=tuple(ranges))
    return None if ranges[0] == WeeklyRange() else ActiveHours(**dict(ranges[0]))


def change_times(before: ActiveTimes, change: ActiveTimes) -> ActiveTimes | None:
    """Apply "only on weekends" or "only at night": days and times of day are two parts."""
    old, new = ranges_of(before), ranges_of(change)
    if all(map(_is_all_day, new)):
        kept = [_on_days(e, days) for e in old if (days := {*e.days} & {*change.days})]
        is_narrower = {*change.days} <= {*before.days}
        return join_ranges(kept if is_narrower else [_on_days(e, change.days) for e in old])
    if all(each.days == ALL_DAYS for each in new):
        return join_ranges([_on_days(each, before.days) for each in new])
    return change


def _is_all_day(hours: WeeklyRange) -> bool:
    return hours.start == hours.end == "00:00"


def _on_days(hours: WeeklyRange, days: Iterable[int]) -> WeeklyRange:
    return hours.model_copy(update={"days": tuple(sorted(days))})


def _join_days(ranges: Iterable[WeeklyRange]) -> list[WeeklyRange]:
    days = defaultdict[WeeklyRange, set[int]](set)
    for each in ranges:
        days[_on_days(each, ())].update(each.days)
    return [_on_days(*each) for each in days.items()]


def _list_minutes(ranges: Iterable[WeeklyRange]) -> set[int]:
    minutes: set[int] = set()
    for each in ranges:
        start, end = (60 * int(clock[:2]) + int(clock[3:]) for clock in (each.start, each.end))
        end += DAY_MINUTES * (end <= start)
        for day in each.days:
            first, last = day * DAY_MINUTES + start, day * DAY_MINUTES + end
            minutes.update(range(first, min(last, _WEEK_MINUTES)), range(last - _WEEK_MINUTES))
    return minutes


def _join_minutes(minutes: set[int]) -> list[WeeklyRange]:
    marks = bytearray(_WEEK_MINUTES)
    for at in minutes:
        marks[at] = 1
    first = max(0, marks.find(0))
    runs = re.finditer(b"\x01+", marks[first:] + marks[:first])
    return _join_days([e for run in runs for e in cut_span(first + run.start(), first + run.end())])
