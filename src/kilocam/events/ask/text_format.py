"""Formats numbers, times, cameras and lists for answers, in the time zone of the question."""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from datetime import UTC, datetime, time, timedelta, tzinfo

from kilocam.core.names import NamedCamera
from kilocam.core.units import DAY_US, SECOND_US

_WITHOUT_SECONDS = timedelta(minutes=2)
"""Longer times are shown without seconds."""
_zone: ContextVar[tzinfo] = ContextVar("zone", default=UTC)
_now_us: ContextVar[int | None] = ContextVar("now_us", default=None)
_names: ContextVar[Mapping[str, str]] = ContextVar("names")


@contextmanager
def use_timezone(zone: tzinfo, now_us: int | None = None) -> Iterator[None]:
    """Format times in this zone, in this task and in tasks that it starts.

    Args:
        zone: the time zone.
        now_us: the time now; times of today and yesterday are then shown without a date.
    """
    before = _zone.set(zone), _now_us.set(now_us)
    try:
        yield
    finally:
        _zone.reset(before[0])
        _now_us.reset(before[1])


@contextmanager
def use_camera_names(cameras: Sequence[NamedCamera]) -> Iterator[None]:
    """Show these cameras by name, in this task and in tasks that it starts."""
    counts = Counter((each.name or each.id).casefold() for each in cameras)
    before = _names.set({
        each.id: each.name if counts[each.name.casefold()] == 1 else f"{each.name} ({each.id})"
        for each in cameras
        if each.name
    })  # fmt: skip
    try:
        yield
    finally:
        _names.reset(before)


def format_camera(camera: str) -> str:
    """Return the name for a camera's id; the id is added if another camera has the same name."""
    return _names.get({}).get(camera, camera)


def format_clock(at: int, *, seconds: bool = True) -> str:
    """Format a time: `22:00:05`, `yesterday 22:00:05`, `2026-11-28 22:00:05`.

    In the hour that comes twice when clocks are put back, the name of the zone is added.
    """
    local = _local(at)
    shown = f"{local:%H:%M:%S}" if seconds else f"{local:%H:%M}"
    is_ambiguous = local.utcoffset() != local.replace(fold=1 - local.fold).utcoffset()
    return f"{_date_prefix(local)}{shown}{f' {local:%Z}' if is_ambiguous else ''}"


def format_day_and_time(at: int) -> str:
    """Format a day and a time: `today at 15:31`, `yesterday at 15:31`, `2026-11-28 at 15:31`."""
    day = _date_prefix(_local(at))
    return f"{day.strip() or 'today'} at {format_clock(at, seconds=False).removeprefix(day)}"


def format_clock_with_zone(at: int) -> str:
    """Format a time with its zone: `22:00:05 CET`."""
    return f"{format_clock(at)} {_local(at):%Z}"


def format_range(start: int, end: int) -> str:
    """Format a range: `22:00:05 to 22:01:00`.

    It has a date if it is not today, and two dates if it covers two days.
    """
    without_seconds = _local(end) - _local(start) >= _WITHOUT_SECONDS
    first, last = (
        format_clock(start, seconds=not without_seconds),
        format_clock(end, seconds=not without_seconds),
    )
    one_day = _local(start).date() == _local(end).date()
    return f"{first} to {last.removeprefix(_date_prefix(_local(end))) if one_day else last}"


def format_range_with_zone(start: int, end: int) -> str:
    """Format a range with its zone: `22:00:05 to 22:01:00 CET`."""
    return f"{format_range(start, end)} {_local(end):%Z}"


def _date_prefix(local: datetime) -> str:
    """Return the text before a time of that day."""
    now_us = _now_us.get()
    days = (_local(now_us).date() - local.date()).days if now_us is not None else None
    return {0: "", 1: "yesterday "}.get(days if days is not None else -1, f"{local:%Y-%m-%d} ")


def _local(at: int) -> datetime:
    return datetime.fromtimestamp(at // SECOND_US, _zone.get())


def format_period(from_us: int | None, to_us: int, now_us: int) -> str:
    """Format the time of a question: `today`, `since 15:30`, `between 15:30 and 15:40`."""
    if from_us is None:
        return "so far"
    ends_now = to_us >= now_us - SECOND_US
    if ends_now and abs(now_us - from_us - DAY_US) < SECOND_US:
        return "in the last 24 hours"
    begins, ends = _local(from_us), _local(to_us)
    if begins.time() == time():
        is_whole_day = begins.date() + timedelta(days=1) == ends.date() and ends.time() == time()
        named = _date_prefix(begins).strip() or "today"
        if is_whole_day or (ends_now and named == "today"):
            return named if named in ("today", "yesterday") else f"on {named}"
    if ends_now:
        return f"since {format_clock(from_us, seconds=bool(begins.second))}"
    last = format_clock(to_us, seconds=bool(ends.second))
    return f"between {format_clock(from_us, seconds=bool(begins.second))} and {last}"


def format_length(duration_us: int) -> str:
    """Format a duration: `2 h 3 min`, `4 min 10 s`, `8 s`."""
    seconds = round(duration_us / SECOND_US)
    hours, rest = divmod(seconds, 3600)
    minutes, seconds = divmod(rest, 60)
    if hours:
        return f"{hours} h {minutes} min"
    if minutes:
        return f"{minutes} min {seconds} s"
    return f"{seconds} s" if seconds else "less than 1 s"


def format_count(many: int, of: str) -> str:
    """Format a count: `1 event`, `2 events`."""
    return f"{many} {of}" if many == 1 else f"{many} {of}s"


def format_share(part: float) -> str:
    """Format a share: `98.6 %`. Less than the whole is never 100 %."""
    text = f"{part:.1%}"
    return "over 99.9 %" if text == "100.0%" and part < 1 else text.replace("%", " %")


def join_words(parts: Sequence[str], last: str = "and") -> str:
    """Join words: `a, b and c`."""
    return f" {last} ".join(filter(None, [", ".join(parts[:-1]), *parts[-1:]]))
