"""Times, durations and sizes as text: RFC 3339 in UTC, `10s`, `36h`, `500MB`."""

import difflib
import re
from datetime import UTC, datetime, timedelta, tzinfo
from email.utils import parsedate_to_datetime
from zoneinfo import ZoneInfo, available_timezones

from kilocam.core.errors import ConfigError
from kilocam.core.machine_timezone import machine_timezone

SECOND_US = 1_000_000
MINUTE_US = 60 * SECOND_US
HOUR_US = 60 * MINUTE_US
DAY_US = 24 * HOUR_US
DAY_S = 86_400

_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_FIRST, _LAST = datetime(1900, 1, 1, tzinfo=UTC), datetime(9999, 12, 31, tzinfo=UTC)
"""Narrower than `datetime`, so that adding an offset or a duration cannot overflow."""
_US = timedelta(microseconds=1)
_SPACED_OFFSET = re.compile(r"([T ]\d\d:?\d\d\S*) (\d\d(?::?\d\d)?)$", re.ASCII)
_DURATION = re.compile(r"(\d{1,18}(?:\.\d{1,18})?)(ms|s|m|h|d|w)", re.ASCII)
_DURATION_US = {
    "ms": 1_000,
    "s": SECOND_US,
    "m": MINUTE_US,
    "h": HOUR_US,
    "d": DAY_US,
    "w": 7 * DAY_US,
}
_MAX_RETRY_AFTER_US = HOUR_US
_SIZE = re.compile(r"(\d{1,18}(?:\.\d{1,18})?)\s*([KMGTP]i?B|B)", re.ASCII)


def format_time(wall_us: int) -> str:
    """RFC 3339 in UTC with microseconds: `2026-11-23T21:40:14.000001Z`."""
    return (_EPOCH + wall_us * _US).isoformat("T", "microseconds").removesuffix("+00:00") + "Z"


def parse_time(text: str) -> int:
    """Microseconds since 1970 UTC of an RFC 3339 time, which must have a time zone.

    Accepts lower case (RFC 3339 section 5.6), offsets as `date` prints them (`+0200`), and a space
    in place of the `+`, which URLs turn into a space.
    """
    try:
        moment = datetime.fromisoformat(_SPACED_OFFSET.sub(r"\1+\2", text.upper()))
    except ValueError:
        moment = None
    if moment is None or moment.tzinfo is None:
        raise ConfigError(
            f"time {text!r} is not valid: write it as 2026-11-23T21:40:14Z or with an offset "
            "such as +01:00"
        )
    if not _FIRST <= moment < _LAST:
        raise ConfigError(f"time {text!r} is out of range: give a year from 1900 to 9998")
    return (moment - _EPOCH) // _US


def find_timezone(name: str = "") -> tzinfo:
    """The time zone of an IANA name; by default that of the machine, else UTC."""
    try:
        return ZoneInfo(name or machine_timezone())
    except KeyError, ValueError, OSError:  # KeyError: not found
        if not name:
            return UTC
    known = available_timezones()
    if not known:
        raise ConfigError("this machine has no time zone database: install the package tzdata")
    near = next(iter(difflib.get_close_matches(name, known, n=1)), "Europe/Berlin")
    raise ConfigError(f"time zone {name!r} does not exist: write an IANA name such as {near}")


def parse_duration(text: str) -> int:
    """Microseconds of `10s`, `5m`, `36h`, `7d` or a combination such as `1h30m`."""
    parts = _DURATION.findall(text)
    if not parts or "".join(n + u for n, u in parts) != text:
        raise ConfigError(f"duration {text!r} is not valid: write it as 10s, 5m, 36h or 7d")
    return sum(round(float(n) * _DURATION_US[u]) for n, u in parts)


def format_duration(duration_us: int) -> str:
    """`30d`, `36h`, `90s`, `1500ms`: a whole number of the largest possible unit up to days."""
    unit = next((u for u in "dhms" if duration_us % _DURATION_US[u] == 0), "ms")
    return f"{duration_us // _DURATION_US[unit]}{unit}"


def parse_size(text: str) -> int:
    """Bytes of `500MB` (powers of 1000) or `2TiB` (powers of 1024)."""
    match = _SIZE.fullmatch(text)
    if match is None:
        raise ConfigError(f"size {text!r} is not valid: write it as 500MB or 2TiB")
    number, unit = match.groups()
    base = 1024 if "i" in unit else 1000
    return round(float(number) * float(base) ** "BKMGTP".index(unit[0]))


def format_size(size: int) -> str:
    """A size for people, such as `3.2 GB`."""
    units = (("TB", 1e12), ("GB", 1e9))
    unit, factor = next((each for each in units if size >= each[1]), ("MB", 1e6))
    return f"{size / factor:.1f} {unit}"


def parse_retry_after(text: str, now_us: int) -> int:
    """Microseconds of a `Retry-After` header (RFC 9110 section 10.2.3), at most an hour.

    The header has seconds or a date; the result is 0 for any other text.
    """
    if text.isascii() and text.isdigit() and len(text) < 10:
        return min(int(text) * SECOND_US, _MAX_RETRY_AFTER_US)
    try:
        date = parsedate_to_datetime(text)
        until_us = int((date if date.tzinfo else date.replace(tzinfo=UTC)).timestamp() * 1e6)
    except ValueError, OverflowError:
        return 0
    return max(0, min(until_us - now_us, _MAX_RETRY_AFTER_US))
