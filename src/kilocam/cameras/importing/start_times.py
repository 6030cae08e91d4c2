"""Finds the moment at which a video begins: in its path, its metadata, or a typed text.

All readings of a date are kept, so that the user can be asked. Libraries for dates choose one.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta, timezone, tzinfo
from typing import Literal

from kilocam.cameras.importing.folders import FRIGATE_PATH
from kilocam.cameras.importing.time_patterns import (
    DAY_FOLDERS,
    MOMENTS,
    MONTHS,
    OFTEN_UTC,
    SHORT_MOMENTS,
    UNIX_TIME,
    ZONE_ANYWHERE,
    ZONE_HOURS,
    ZONES_AFTER_CLOCK,
)
from kilocam.core import HOUR_US, MINUTE_US, SECOND_US, ConfigError, parse_time
from kilocam.core.types.footage import DEVICE_TAG

Origin = Literal["name", "metadata", "frigate", "file"]
_Parts = Mapping[str, str | None]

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
    """Its digits may be a counter, or its zone is not known."""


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
    found = next(filter(None, (each.match(text) for each in MOMENTS)), None)
    last = found and (_zone_after(found) or found)
    is_whole = last and last.end() == len(text) and "unknown" not in last.groupdict()
    match _in_zones(found, zone, "name", found.end()) if found and is_whole else []:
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


def text_around_time(stem: str) -> tuple[str, str] | None:
    """What a file's name has before and after its times and their zones; None without a time."""
    for pattern in (*MOMENTS, *SHORT_MOMENTS, UNIX_TIME):
        if found := list(pattern.finditer(stem)):
            zone = _zone_after(found[-1])
            return stem[: found[0].start()], stem[(zone or found[-1]).end() :]
    return None


def _read_path(path: str, zone: tzinfo) -> list[StartCandidate]:
    if found := FRIGATE_PATH.search(path):
        own_zone = UTC if found["layout"] == "-" else zone
        return list(_readings(found.groupdict(), own_zone, "frigate"))
    stem = path.rpartition("/")[2].rsplit(".", 1)[0]
    name_zone = UTC if stem.startswith("PXL_") else zone  # Google's phones
    if starts := _search(MOMENTS, stem, name_zone, "name"):
        return starts
    if found := UNIX_TIME.search(stem):
        start_us = int(found[1]) * SECOND_US + _microseconds(found[2] or found[3])
        return [StartCandidate(start_us, "name")]
    in_name = _search(SHORT_MOMENTS, stem, zone, "name")
    in_folders = next(filter(None, (_read_folders(each, path, zone) for each in DAY_FOLDERS)), [])
    days = {format_start(each.start_us, zone)[:10] for each in in_folders}
    on_that_day = [each for each in in_name if format_start(each.start_us, zone)[:10] in days]
    return on_that_day or in_folders or in_name


def _read_folders(
    patterns: Sequence[re.Pattern[str]], path: str, zone: tzinfo
) -> list[StartCandidate]:
    """A day's folder with a time below it; `13/05.22.mp4` may be 13:05 or 05:22."""
    starts: list[StartCandidate] = []
    for found in filter(None, (each.search(path) for each in patterns)):
        parts = found.groupdict()
        label = "hour in the folder" if "mark" not in parts and starts else ""
        own = _in_zones(found, zone, "name", found.start("rest"))
        if OFTEN_UTC.search(path):
            own += [_labelled(each, "UTC") for each in _readings(parts, UTC, "name")]
        starts += [_labelled(each, label) for each in own]
    return _distinct(starts)


def _read_tags(metadata: Mapping[str, str], zone: tzinfo, duration_us: int) -> list[StartCandidate]:
    tags = {key.lower(): value[:_MAX_TEXT_LENGTH] for key, value in metadata.items()}
    for tag in _TAGS:
        if starts := _search(MOMENTS, text := tags.get(tag, ""), zone, "metadata"):
            if tag == "creation_time" and DEVICE_TAG in tags:  # FFmpeg has added the `Z`
                local = _search(MOMENTS, text.removesuffix("Z"), zone, "metadata")
                starts = _distinct([*local, *(_labelled(each, "UTC") for each in starts)])
            is_end = tag == "creation_time" and any(key.startswith("com.android.") for key in tags)
            before_us = duration_us if is_end else 0
            return [replace(each, start_us=each.start_us - before_us) for each in starts]
    return []


def _search(
    patterns: Sequence[re.Pattern[str]], text: str, zone: tzinfo, origin: Origin
) -> list[StartCandidate]:
    """The readings of the first moment in a text; a second one is usually the video's end."""
    matches = (found for pattern in patterns for found in pattern.finditer(text))
    return next(filter(None, (_in_zones(each, zone, origin, each.end()) for each in matches)), [])


def _zone_after(moment: re.Match[str], end: int | None = None) -> re.Match[str] | None:
    matches = (each.match(moment.string, end or moment.end()) for each in ZONES_AFTER_CLOCK)
    return next(filter(None, matches), None)


def _in_zones(
    moment: re.Match[str], zone: tzinfo, origin: Origin, end: int
) -> list[StartCandidate]:
    """The readings in each zone that the text may name; the time of day reaches up to `end`."""
    text, parts = moment.string, moment.groupdict()
    local = list(_readings(parts, zone, origin))
    if not (found := _zone_after(moment, end) or ZONE_ANYWHERE.search(text, text.rfind("/") + 1)):
        return local
    written = found.groupdict()
    if "unknown" in written:
        return [replace(each, is_doubtful=True) for each in local]
    if written.get("sign"):
        size = int(written["hours"]) + int(written["minutes"] or 0) / 60
        offsets = [size if written["sign"] == "+" else -size]
    else:
        offsets = ZONE_HOURS.get(written["name"].upper(), [0])
    zones = [timezone(timedelta(hours=each)) for each in offsets]
    are_several = len(zones) > 1 or "unsure" in written
    named = [
        _labelled(each, str(own) if are_several else "")
        for own in zones
        for each in _readings(parts, own, origin)
    ]
    if len(zones) > 1:  # `CST` is that of the cameras if they call their time so
        names = {e: datetime.fromtimestamp(e.start_us // SECOND_US, zone).tzname() for e in local}
        return [each for each in local if names[each] == written["name"].upper()] or named
    if "unsure" not in written:
        return named
    return [e for e in local if any(e.start_us == n.start_us for n in named)] or [*named, *local]


def _labelled(start: StartCandidate, label: str) -> StartCandidate:
    return replace(start, reading=f"{start.reading} {label}".strip())


def _distinct(starts: Sequence[StartCandidate]) -> list[StartCandidate]:
    """Of equal times, the first."""
    by_time: dict[int, StartCandidate] = {}
    return [each for each in starts if by_time.setdefault(each.start_us, each) is each]


def _days(parts: _Parts) -> dict[tuple[int, int, int], str]:
    """Year, month and day in each order that the text allows."""
    year, first, other = (_number(parts, name) for name in ("year", "first", "other"))
    if not parts.get("first"):
        name = parts.get("month_name")
        month = MONTHS.index(name.lower()) + 1 if name else _number(parts, "month")
        return {(year or 2000 + _number(parts, "short_year"), month, _number(parts, "day")): ""}
    days = {} if year else {(2000 + first, other, _number(parts, "last")): "year first"}
    year = year or 2000 + _number(parts, "last")
    days.setdefault((year, other, first), "day first")
    days.setdefault((year, first, other), "month first")
    return days


def _readings(parts: _Parts, zone: tzinfo, origin: Origin) -> Iterator[StartCandidate]:
    """One for each order of day and month, and two in the hour in which clocks are changed."""
    hour, minute, second = (_number(parts, name) for name in ("hour", "minute", "second"))
    if (half := parts.get("half")) and hour <= 12:
        hour = hour % 12 + (12 if half.lower() == "p" else 0)
    fraction_us = _microseconds(parts.get("fraction") or parts.get("milli"))
    is_number = parts.get("mark") == "" and not parts.get("second")
    is_doubtful = is_number or parts.get("counter") is not None
    for day, order in _days(parts).items():
        try:
            moment = datetime(*day, hour, minute, second, tzinfo=zone)
        except ValueError:
            continue
        folds = {int(each.timestamp()): each for each in (moment, moment.replace(fold=1))}
        for seconds, each in folds.items():
            reading = f"{order} {each.tzname()}".strip() if len(folds) > 1 else order
            yield StartCandidate(seconds * SECOND_US + fraction_us, origin, reading, is_doubtful)


def _number(parts: _Parts, name: str) -> int:
    return int(parts.get(name) or 0)


def _microseconds(fraction: str | None) -> int:
    return int((fraction or "").ljust(6, "0")[:6])


def _differ_by_zone(named: Sequence[StartCandidate], tagged: Sequence[StartCandidate]) -> bool:
    """Either the name is of another time zone, or the device wrote its local time as UTC."""
    distances_us = (abs(a.start_us - b.start_us) + _TOLERANCE_US for a in named for b in tagged)
    return any(
        each % _ZONE_STEP_US <= 2 * _TOLERANCE_US and each < _MAX_OFFSET_US + _ZONE_STEP_US
        for each in distances_us
    )
