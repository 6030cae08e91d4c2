"""Formats numbers, times, cameras and lists for answers, in the time zone of the question."""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from datetime import UTC, datetime, time, timedelta, tzinfo
from typing import Literal

from kilocam.core.languages import NounPhrase, join_all, translatable, translate
from kilocam.core.languages.formats import format_length as format_length  # noqa: PLC0414
from kilocam.core.names import NamedCamera
from kilocam.core.schedules.weekly import SUNRISE, SUNSET, ActiveTimes, WeeklyRange, ranges_of
from kilocam.core.units import DAY_US, SECOND_US
from kilocam.fleet.names.zone_name import ZoneName

_WITHOUT_SECONDS = timedelta(minutes=2)
"""Longer times are shown without seconds."""
_WEEKDAYS = (
    translatable("Monday"), translatable("Tuesday"), translatable("Wednesday"),
    translatable("Thursday"), translatable("Friday"), translatable("Saturday"),
    translatable("Sunday"),
)  # fmt: skip
_zone: ContextVar[tzinfo] = ContextVar("zone", default=UTC)
_now_us: ContextVar[int | None] = ContextVar("now_us", default=None)
_names: ContextVar[Mapping[str, str]] = ContextVar("names")
_zone_titles: ContextVar[Mapping[str, str]] = ContextVar("zone_titles")


@contextmanager
def use_timezone(zone: tzinfo, now_us: int | None = None) -> Iterator[None]:
    """Format times in this zone, in this task and in tasks that it starts.

    Args:
        zone: the time zone.
        now_us: the time now; times of today and yesterday are then shown without a date.
    """
    with _zone.set(zone), _now_us.set(now_us):
        yield


@contextmanager
def use_camera_names(cameras: Sequence[NamedCamera]) -> Iterator[None]:
    """Show these cameras by name, in this task and in tasks that it starts."""
    counts = Counter((each.name or each.id).casefold() for each in cameras)
    names = {
        each.id: each.name if counts[each.name.casefold()] == 1 else f"{each.name} ({each.id})"
        for each in cameras
        if each.name
    }
    with _names.set(names):
        yield


@contextmanager
def use_zone_titles(zones: Sequence[str]) -> Iterator[None]:
    """Show these zones by their titles, in this task and in tasks that it starts."""
    with_one_title = (name for name, count in Counter(zones).items() if count == 1)
    with _zone_titles.set({str(e): e.shown for e in with_one_title if isinstance(e, ZoneName)}):
        yield


def format_zones(zones: Iterable[str]) -> list[str]:
    """Return the title of each zone, or else its name."""
    titles = _zone_titles.get({})
    return [(isinstance(e, ZoneName) and e.shown) or titles.get(e) or e for e in zones]


def format_camera(camera: str) -> str:
    """Return the name for a camera's id; the id is added if another camera has the same name."""
    return _names.get({}).get(camera, camera)


def shown_camera_names() -> Iterable[str]:
    """The names that `format_camera` gives in place of ids."""
    return _names.get({}).values()


def format_clock(at: int, *, seconds: bool = True) -> NounPhrase:
    """Format a time: `22:00:05`, `yesterday 22:00:05`, `2026-11-28 22:00:05`.

    In the hour that comes twice when clocks are put back, the name of the zone is added.
    Translations choose its article by the form `time`, `day` or `date`.
    """
    local = _local(at)
    shown = _time_of_day(local, seconds=seconds)
    if (days := _days_ago(local)) == 0:
        return NounPhrase(shown, "time")
    return NounPhrase(f"{_name_day(local)} {shown}", "day" if days == 1 else "date")


def _time_of_day(local: datetime, *, seconds: bool) -> str:
    shown = f"{local:%H:%M:%S}" if seconds else f"{local:%H:%M}"
    is_ambiguous = local.utcoffset() != local.replace(fold=1 - local.fold).utcoffset()
    return f"{shown} {local:%Z}" if is_ambiguous else shown


def format_day_and_time(at: int) -> str:
    """Format a day and a time: `today at 15:31`, `yesterday at 15:31`, `2026-11-28 at 15:31`."""
    local = _local(at)
    day, shown = _name_day(local), _time_of_day(local, seconds=False)
    if _days_ago(local) in (0, 1):
        return translate("{day} at {time}", day=day, time=shown)
    return translate("{date} at {time}", date=day, time=shown)


def format_clock_with_zone(at: int) -> str:
    """Format a time with its zone: `22:00:05 CET`."""
    clock = format_clock(at)
    return NounPhrase(f"{clock} {_local(at):%Z}", clock.form)


def format_range(start: int, end: int) -> str:
    """Format a range: `22:00:05 to 22:01:00`.

    It has a date if it is not today, and two dates if it covers two days.
    """
    seconds = _local(end) - _local(start) < _WITHOUT_SECONDS
    last: str = _format_end(start, end, seconds=seconds)
    if _local(start).date() == _local(end).date():
        last = _time_of_day(_local(end), seconds=seconds)
    return translate("{start} to {end}", start=format_clock(start, seconds=seconds), end=last)


def _format_end(start: int, end: int, *, seconds: bool) -> NounPhrase:
    """After a date, a time alone would seem to be of that day."""
    clock = format_clock(end, seconds=seconds)
    if clock.form == "time" and format_clock(start).form == "date":
        return NounPhrase(f"{translate('today')} {clock}", "day")
    return clock


def format_range_with_zone(start: int, end: int) -> str:
    """Format a range with its zone: `22:00:05 to 22:01:00 CET`."""
    return f"{format_range(start, end)} {_local(end):%Z}"


def _days_ago(local: datetime) -> int | None:
    now_us = _now_us.get()
    return None if now_us is None else (_local(now_us).date() - local.date()).days


def _name_day(local: datetime) -> str:
    if (days := _days_ago(local)) in (0, 1):
        return translate("yesterday") if days else translate("today")
    return translate(
        "{year}-{month}-{day}", year=local.year, month=f"{local:%m}", day=f"{local:%d}"
    )


def _local(at: int) -> datetime:
    return datetime.fromtimestamp(at // SECOND_US, _zone.get())


def format_period(from_us: int | None, to_us: int, now_us: int) -> str:
    """Format the time of a question: `today`, `since 15:30`, `between 15:30 and 15:40`."""
    ends_now = to_us >= now_us - SECOND_US
    if from_us is None and ends_now:
        return translate("so far")
    if from_us is None:
        return translate("until {time}", time=format_clock(to_us))
    if ends_now and abs(now_us - from_us - DAY_US) < SECOND_US:
        return translate("in the last 24 hours")
    begins, ends = _local(from_us), _local(to_us)
    if begins.time() == time():
        is_whole_day = begins.date() + timedelta(days=1) == ends.date() and ends.time() == time()
        day, days = _name_day(begins), _days_ago(begins)
        if is_whole_day or (ends_now and days == 0):
            return day if days in (0, 1) else translate("on {date}", date=day)
    first = format_clock(from_us, seconds=bool(begins.second))
    if ends_now:
        return translate("since {time}", time=first)
    last = _format_end(from_us, to_us, seconds=bool(ends.second))
    return translate("between {start} and {end}", start=first, end=last)


def describe_hours(times: ActiveTimes) -> str:
    """Describe times of day: `from 22:00 to 06:00`, `on Saturday and Sunday`, `at any time`."""
    return "; ".join(map(_describe_range, ranges_of(times)))


def format_weekday(day: int) -> str:
    """Name a day of the week; 0 is Monday."""
    return translate(_WEEKDAYS[day])


def _describe_range(hours: WeeklyRange) -> str:
    days, parts = sorted(set(hours.days)), []
    names = list(map(format_weekday, days))
    if len(days) < len(_WEEKDAYS):
        is_run = len(days) > 2 and days[-1] - days[0] == len(days) - 1
        parts.append(
            translate("{first_day} to {last_day}", first_day=names[0], last_day=names[-1])
            if is_run
            else translate("on {weekdays}", weekdays=join_words(names))
        )
    if hours.start != hours.end or (parts and hours.start != "00:00"):
        sun = {SUNRISE: translate("sunrise"), SUNSET: translate("sunset")}
        start = sun.get(hours.start, hours.start)
        end = "24:00" if hours.end == "00:00" else sun.get(hours.end, hours.end)
        parts.append(translate("from {start} to {end}", start=start, end=end))
    return " ".join(parts) or translate("at any time")


def format_share(part: float) -> str:
    """Format a share: `98.6 %`. Less than the whole is never 100 %."""
    whole, tenths = f"{100 * part:.1f}".split(".")
    if whole == "100" and part < 1:
        return translate("over 99.9 %")
    return translate("{whole}.{tenths} %", whole=whole, tenths=tenths)


def join_words(parts: Sequence[str], last: Literal["and", "or"] = "and") -> str:
    """Join words: `a, b and c`."""
    return join_all([*filter(None, [", ".join(parts[:-1]), *parts[-1:]])], either=last == "or")


def join_first(parts: Sequence[str], limit: int) -> str:
    """Join at most `limit` words: `a, b and 3 more`."""
    more = [translate("{count} more", count=len(parts) - limit)] if parts[limit:] else []
    return join_words([*parts[:limit], *more])


def join_parts(*parts: str) -> str:
    """Join sentences, or parts of one, of which some may be empty."""
    return " ".join(filter(None, parts))
