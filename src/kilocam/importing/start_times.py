"""Finds the moment at which a video begins: in its path, its metadata, or a typed text.

All readings of a date are kept, so that the user can be asked. Libraries for dates choose one.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta, timezone, tzinfo
from typing import Literal

from kilocam.core import ConfigError, parse_time
from kilocam.core.units import HOUR_US, MINUTE_US, SECOND_US
from kilocam.importing.folders import FRIGATE_PATH

Origin = Literal["name", "metadata", "frigate"]
_Parts = Mapping[str, str | None]

_YEAR = r"(?P<year>(?:19|20)\d\d)"
_DATES = (
    rf"{_YEAR}[-_.:/ ](?P<month>\d\d?)[-_.:/ ](?P<day>\d\d?)(?!\d)",
    rf"{_YEAR}(?P<month>[01]\d)(?P<day>[0-3]\d)",
    rf"(?P<first>\d\d?)[-_./](?P<other>\d\d?)[-_./]{_YEAR}",
)
_CLOCK = (
    r"(?P<hour>\d\d|\d(?=[-_.:h]))(?P<mark>[-_.:h]?)(?P<minute>[0-5]\d)"
    r"(?:(?:(?P=mark)|m)(?P<second>[0-5]\d)(?:[.,](?P<fraction>\d{1,9})|(?P<milli>\d{3}))?s?)?"
    r"(?!\d)(?:[ _\u202f]?(?P<half>[ap])\.?m\b\.?)?(?:[ _]?(?P<utc>z|utc|gmt)(?![a-z]))?"
    # `-0530` in a name is more often a number or the end of the video than an offset.
    r"(?: ?(?P<sign>\+|(?<=[a-z])-|(?<=:\d\d)-|-(?=\d\d:))"
    r"(?P<hours>[01]?\d)(?::?(?P<minutes>00|30|45))?(?!\d))?"
)
_FLAGS = re.ASCII | re.IGNORECASE
_BETWEEN = r"(?:[-_.,t ]{0,3}| (?:at|um|a las) )"
_MOMENTS = tuple(re.compile(rf"(?<!\d){date}{_BETWEEN}{_CLOCK}", _FLAGS) for date in _DATES)
_DAY_FOLDERS = tuple(
    re.compile(rf"(?:^|/){date}/(?:[^/]*/){{0,4}}(?=\d\d[-_.:]\d\d){_CLOCK}[^/]*$", _FLAGS)
    for date in _DATES
)
"""As on Dahua's SD cards: `2024-05-01/001/dav/13/13.05.00-13.10.00[M][0@0][0].dav`."""
_UNIX_TIME = re.compile(r"(?<![a-z\d])(1[2-9]\d{8})(?:(\d{3})|\.(\d{1,6}))?(?![a-z\d])", _FLAGS)
_TAGS = ("com.apple.quicktime.creationdate", "creation_time", "date")
"""The best one first: an iPhone changes `creation_time` when it shares a video."""
_MAX_TEXT_LENGTH = 500
_FIRST_US = 946_857_600 * SECOND_US
"""3 January 2000. Clocks that were never set begin in 1904, 1970 or 2000."""
_TOLERANCE_US = 10 * SECOND_US
_ZONE_STEP_US = 15 * MINUTE_US
_MAX_OFFSET_US = 14 * HOUR_US


@dataclass(frozen=True, slots=True)
class StartCandidate:
    """A possible start; `reading` tells those of one origin apart, such as `day first`."""

    start_us: int
    origin: Origin
    reading: str = ""
    is_doubtful: bool = False
    """Four digits after a date may be a counter."""


@dataclass(frozen=True, slots=True)
class StartTimes:
    """The possible starts of a video; `start_us` is None if the user must be asked."""

    candidates: tuple[StartCandidate, ...]
    start_us: int | None


def find_start(
    name: str, metadata: Mapping[str, str], zone: tzinfo, now_us: int, *, duration_us: int = 0
) -> StartTimes:
    """The start by the file's path, or else by its tags; times without an offset are in `zone`.

    The path counts first, because the tags often have the time of an export.
    """
    path = name[-_MAX_TEXT_LENGTH:].replace("\\", "/")
    named, tagged = (
        [each for each in found if _FIRST_US <= each.start_us <= now_us + _MAX_OFFSET_US]
        for found in (_read_path(path, zone), _read_tags(metadata, zone, duration_us))
    )
    confirmed = [
        each
        for each in named
        if any(abs(each.start_us - tag.start_us) <= _TOLERANCE_US for tag in tagged)
    ]
    if named and named[0].origin == "frigate":
        confirmed = confirmed or named
    best = confirmed or [each for each in named if not each.is_doubtful] or tagged
    is_clear = len(best) == 1 and (confirmed or not _differ_by_zone(named, tagged))
    start_us = best[0].start_us if is_clear and best[0].start_us <= now_us else None
    return StartTimes(tuple(confirmed or named + tagged), start_us)


def parse_start(text: str, zone: tzinfo) -> int:
    """A typed date with a time of day, which is in `zone` unless it has an offset.

    Raises:
        ConfigError: it is no time, or can be read in two ways.
    """
    text = " ".join(text.lstrip("\ufeff").split())
    with suppress(ConfigError):
        return parse_time(text)
    found = next(filter(None, (each.fullmatch(text) for each in _MOMENTS)), None)
    match list(_readings(found.groupdict(), zone, "name")) if found else []:
        case [only]:
            return only.start_us
        case []:
            raise ConfigError(f"time {text[:80]!r} is not valid: write it as 2026-11-23 21:40:14")
        case several:
            ways = " or ".join(format_start(each.start_us, zone) for each in several)
            raise ConfigError(f"time {text!r} is ambiguous: write {ways}")


def format_start(start_us: int, zone: tzinfo) -> str:
    """The local time with its offset, in whole seconds; `parse_start` reads it."""
    return datetime.fromtimestamp(start_us // SECOND_US, zone).isoformat(" ")


def _read_path(path: str, zone: tzinfo) -> list[StartCandidate]:
    if found := FRIGATE_PATH.search(path):
        own_zone = UTC if found["layout"] == "-" else zone
        return list(_readings(found.groupdict(), own_zone, "frigate"))
    stem = path.rpartition("/")[2].rsplit(".", 1)[0]
    name_zone = UTC if stem.startswith("PXL_") else zone  # Google's phones
    if starts := _search(_MOMENTS, stem, name_zone, "name"):
        return starts
    if found := _UNIX_TIME.search(stem):
        start_us = int(found[1]) * SECOND_US + _microseconds(found[2] or found[3])
        return [StartCandidate(start_us, "name")]
    return _search(_DAY_FOLDERS, path, zone, "name")


def _read_tags(metadata: Mapping[str, str], zone: tzinfo, duration_us: int) -> list[StartCandidate]:
    tags = {key.lower(): value[:_MAX_TEXT_LENGTH] for key, value in metadata.items()}
    for tag in _TAGS:
        if starts := _search(_MOMENTS, tags.get(tag, ""), zone, "metadata"):
            is_end = tag == "creation_time" and any(key.startswith("com.android.") for key in tags)
            before_us = duration_us if is_end else 0
            return [replace(each, start_us=each.start_us - before_us) for each in starts]
    return []


def _search(
    patterns: Sequence[re.Pattern[str]], text: str, zone: tzinfo, origin: Origin
) -> list[StartCandidate]:
    """The readings of the first moment in a text; a second one is usually the video's end."""
    matches = (found for pattern in patterns for found in pattern.finditer(text))
    readings = (list(_readings(found.groupdict(), zone, origin)) for found in matches)
    return next(filter(None, readings), [])


def _readings(parts: _Parts, zone: tzinfo, origin: Origin) -> Iterator[StartCandidate]:
    """One for each order of day and month, and two in the hour in which clocks are changed."""

    def number(name: str) -> int:
        return int(parts.get(name) or 0)

    days = {(number("month"), number("day")): ""}
    if parts.get("first"):
        first, other = number("first"), number("other")
        days = {(other, first): "day first", (first, other): "month first"}
    if parts.get("utc") or parts.get("sign"):
        offset = timedelta(hours=number("hours"), minutes=number("minutes"))
        zone = timezone(-offset if parts.get("sign") == "-" else offset)
    hour = number("hour")
    if (half := parts.get("half")) and hour <= 12:
        hour = hour % 12 + (12 if half.lower() == "p" else 0)
    fraction_us = _microseconds(parts.get("fraction") or parts.get("milli"))
    is_doubtful = not (parts.get("second") or parts.get("mark"))
    for (month, day), order in days.items():
        try:
            moment = datetime(
                number("year"), month, day, hour, number("minute"), number("second"), tzinfo=zone
            )
        except ValueError:
            continue
        folds = {int(each.timestamp()): each for each in (moment, moment.replace(fold=1))}
        for seconds, each in folds.items():
            reading = f"{order} {each.tzname()}".strip() if len(folds) > 1 else order
            yield StartCandidate(seconds * SECOND_US + fraction_us, origin, reading, is_doubtful)


def _microseconds(fraction: str | None) -> int:
    return int((fraction or "").ljust(6, "0")[:6])


def _differ_by_zone(named: Sequence[StartCandidate], tagged: Sequence[StartCandidate]) -> bool:
    """Either the name is of another time zone, or the device wrote its local time as UTC."""
    distances_us = (abs(a.start_us - b.start_us) + _TOLERANCE_US for a in named for b in tagged)
    return any(
        each % _ZONE_STEP_US <= 2 * _TOLERANCE_US and each < _MAX_OFFSET_US + _ZONE_STEP_US
        for each in distances_us
    )
