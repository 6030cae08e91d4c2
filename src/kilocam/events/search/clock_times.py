"""Reads times of day: "at 5 pm", "between 2 and 4", "in the evening".

Minutes are counted from the midnight at which a day begins; its night ends in the next day.
"""

import re
from bisect import bisect_left
from dataclasses import dataclass
from datetime import date, datetime, time, timedelta, tzinfo
from typing import Literal

_HOUR = 60
_HALF_DAY = 12 * _HOUR
DAY_MINUTES = 24 * _HOUR
_TOLERANCE_MINUTES = 15
"""A time such as "at five" covers this number of minutes before and after it."""
_AROUND_MINUTES = 30
"""A time such as "around five" covers this number of minutes before and after it."""
_PARTS = {
    "": (0, DAY_MINUTES),
    "morning": (6 * _HOUR, _HALF_DAY),
    "afternoon": (_HALF_DAY, 18 * _HOUR),
    "evening": (17 * _HOUR, DAY_MINUTES),
    "night": (18 * _HOUR, 30 * _HOUR),
}
PARTS_OF_DAY = tuple(filter(None, _PARTS))
CLOCK_PATTERN = (
    r"(?:\d{1,2}(?::\d\d){1,2}(?: ?[ap]\.?m\b\.?)?|\d{1,2}(?: ?[ap]\.?m\b\.?| ?o'?clock)"
    r"|noon|midday|midnight)"
)
"""Text that can only be a time; a number alone may be something else."""
_CLOCK_PARTS = re.compile(r"(\d{1,2})(?::(\d\d))?(?::\d\d)?(?: ?([ap])\.?m\.?| ?o'?clock)?")
_NAMED_TIMES = {"noon": _HALF_DAY, "midday": _HALF_DAY, "midnight": 0}
Minutes = tuple[int, int]


@dataclass(frozen=True, slots=True)
class _Clock:
    minute: int
    hours: Literal["12", "24", "either"]
    """The clock in which the time was written. With `either`, 8:30 may be morning or evening."""


def part_of_day_minutes(part: str) -> Minutes:
    """Return the first and the last minute of a part of the day; of `""`, those of the day."""
    return _PARTS[part]


def parse_clock_time(preposition: str, text: str, part: str) -> Minutes:
    """Return the minutes of "at 5 pm", "after 17:30" or "before 8"; `part` is a part of the day.

    Raises:
        ValueError: there is no such time.
    """
    clock = _parse_clock(text)
    at = _first_in_part(
        part, clock.minute, _HALF_DAY if part and clock.hours == "either" else DAY_MINUTES
    )
    begin, end = _part_range(part)
    match preposition:
        case "after" | "from" | "since":
            return at, end
        case "before" | "by" | "until" | "till":
            return begin, at or DAY_MINUTES
        case "around" | "about":
            return at - _AROUND_MINUTES, at + _AROUND_MINUTES
        case _:
            return at - _TOLERANCE_MINUTES, at + _TOLERANCE_MINUTES


def parse_clock_range(first: str, second: str, part: str) -> Minutes:
    """Return the minutes of "between 2 and 4 am": the second time is the next one after the first.

    Raises:
        ValueError: there is no such time.
    """
    one, other = _parse_clock(first), _parse_clock(second)
    styles = {one.hours, other.hours}
    step = _HALF_DAY if "either" in styles and "24" not in styles else DAY_MINUTES
    lasting = (other.minute - one.minute) % step or step
    begin = one.minute
    if one.hours == "either" and other.hours == "12":
        begin = (other.minute - lasting) % DAY_MINUTES
    begin = _first_in_part(part, begin, _HALF_DAY if part and styles == {"either"} else DAY_MINUTES)
    return begin, begin + lasting


def local_time_us(day: date, minute: int, zone: tzinfo, *, ends: bool = False) -> int:
    """Return when clocks in the zone show a time of a day, in microseconds since 1970.

    When clocks are put back, a time comes twice. A range begins with the first one; it ends
    (`ends`) with the second. A time that is skipped is the moment of the change.
    """
    shown = datetime.combine(day, time()) + timedelta(minutes=minute - ends)
    first, second = (int(shown.replace(tzinfo=zone, fold=fold).timestamp()) for fold in (0, 1))
    if first > second:
        skipped = range(second, first, 60)
        return (
            second + 60 * bisect_left(skipped, shown, key=lambda s: _local_datetime(s, zone))
        ) * 1_000_000
    return (second + 60 if ends else first) * 1_000_000


def _local_datetime(at_s: int, zone: tzinfo) -> datetime:
    return datetime.fromtimestamp(at_s, zone).replace(tzinfo=None)


def _parse_clock(text: str) -> _Clock:
    if text in _NAMED_TIMES:
        return _Clock(_NAMED_TIMES[text], "12")
    match = _CLOCK_PARTS.fullmatch(text)
    if match is None:
        raise ValueError(text)
    written, minute, half = match[1], int(match[2] or 0), match[3]
    hour = int(written)
    if hour > (12 if half else 24) or (half and not hour) or minute > 59:
        raise ValueError(text)
    if half:
        return _Clock((hour % 12 + 12 * (half == "p")) * _HOUR + minute, "12")
    plain = hour > 12 or written.startswith("0")
    return _Clock((hour * _HOUR + minute) % DAY_MINUTES, "24" if plain else "either")


def _first_in_part(part: str, minute: int, every: int) -> int:
    """Return the first minute within a part of the day at which a clock shows this time."""
    begin, end = _part_range(part)
    at = begin + (minute - begin) % every
    if at > end:
        raise ValueError(part)
    return at


def _part_range(part: str) -> Minutes:
    """Return the range in which times are understood: "3 in the morning" is before 6."""
    begin, end = _PARTS[part]
    return (0 if part == "morning" else begin), end
