"""Several ranges of hours in a week, which may begin and end with the sun."""

from collections.abc import Iterator, Sequence
from datetime import date, datetime, time, timedelta, tzinfo
from typing import Annotated

from pydantic import BaseModel, ConfigDict, Field

from kilocam.core.languages import translate
from kilocam.core.schedules.sun import locate_zone, sun_times_s
from kilocam.core.types.active_hours import ActiveHours, Weekdays
from kilocam.core.types.footage import Span
from kilocam.core.units import SECOND_US

SUNRISE, SUNSET = SUN_TIMES = "sunrise", "sunset"
MAX_RANGES = 50
_DayTime = Annotated[str, Field(pattern="^(([01][0-9]|2[0-3]):[0-5][0-9]|sunrise|sunset)$")]


class WeeklyRange(BaseModel):
    """Each end is a time by the clock, `sunrise` or `sunset`. A night ends on the next day."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    start: _DayTime = "00:00"
    end: _DayTime = "00:00"
    days: Weekdays = tuple(range(7))


class Location(BaseModel):
    """A place on earth, in degrees north and east."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    latitude: Annotated[float, Field(ge=-90, le=90)]
    longitude: Annotated[float, Field(ge=-180, le=180)]


class WeeklySchedule(BaseModel):
    """A moment must lie in one of the ranges."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    ranges: Annotated[tuple[WeeklyRange, ...], Field(min_length=1, max_length=MAX_RANGES)]
    location: Annotated[
        Location | None, Field(description="For the sun. Default: the city of the time zone.")
    ] = None

    @property
    def days(self) -> tuple[int, ...]:
        """Those on which a range begins."""
        return tuple(sorted({day for each in self.ranges for day in each.days}))

    def include(self, at_us: int, zone: tzinfo) -> bool:
        """Whether a moment lies within it."""
        periods = daily_periods(self, Span(start_us=at_us, end_us=at_us), zone)
        return any(each.start_us <= at_us < each.end_us for each in periods)

    def describe_location(self, zone: tzinfo) -> str:
        """A note if it follows the sun of a place that nobody has named."""
        if self.location or not any(map(follows_sun, self.ranges)):
            return ""
        if city := locate_zone(str(zone)):
            return translate(
                "Sunrise and sunset are those of {city}. You can enter another location.",
                city=city[0],
            )
        return translate(
            "The time zone names no place, so sunrise is at 06:00 and sunset at 18:00. Enter the "
            "location in the alert."
        )


ActiveTimes = ActiveHours | WeeklySchedule


def ranges_of(times: ActiveTimes) -> Sequence[WeeklyRange]:
    """The one range, or all of a schedule."""
    return times.ranges if isinstance(times, WeeklySchedule) else (WeeklyRange(**dict(times)),)


def split_times(times: ActiveTimes | None) -> tuple[ActiveHours | None, WeeklySchedule | None]:
    """The values of the fields `hours` and `schedule`."""
    return (None, times) if isinstance(times, WeeklySchedule) else (times, None)


def follows_sun(hours: WeeklyRange) -> bool:
    """Whether one of its ends does."""
    return hours.start in SUN_TIMES or hours.end in SUN_TIMES


def daily_periods(times: ActiveTimes, span: Span, zone: tzinfo) -> Iterator[Span]:
    """The whole period of each range on each day of a time, and on the day before."""
    first, last = (
        datetime.fromtimestamp(each // SECOND_US, zone).date()
        for each in (span.start_us, span.end_us)
    )
    ranges = ranges_of(times)
    location = times.location if isinstance(times, WeeklySchedule) else None
    for number in range(-1, (last - first).days + 1):
        day = first + timedelta(days=number)
        for hours in (each for each in ranges if day.weekday() in each.days):
            end_day = day + timedelta(days=_ends_next_day(hours.start, hours.end))
            start_us = _moment_s(day, hours.start, zone, location) * SECOND_US
            end_us = _moment_s(end_day, hours.end, zone, location) * SECOND_US
            if start_us < end_us:  # summer time, or a late sunset, can skip a period
                yield Span(start_us=start_us, end_us=end_us)


def _ends_next_day(start: str, end: str) -> bool:
    """The season does not decide it: from sunset to 20:00 is nothing in June, not 23 hours."""
    if start in SUN_TIMES and end in SUN_TIMES:
        return (start, end) != SUN_TIMES
    if start in SUN_TIMES:
        return end < ("12:00" if start == SUNSET else "03:00")
    return (end == SUNRISE and start >= "12:00") if end in SUN_TIMES else end <= start


def _moment_s(day: date, clock: str, zone: tzinfo, location: Location | None) -> int:
    if clock in SUN_TIMES:
        place = ("", location.latitude, location.longitude) if location else locate_zone(str(zone))
        if place:
            return sun_times_s(day, zone, *place[1:])[clock == SUNSET]
        clock = "18:00" if clock == SUNSET else "06:00"
    return round(datetime.combine(day, time.fromisoformat(clock), zone).timestamp())
