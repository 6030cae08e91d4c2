"""When an absence is due, by the clock at the cameras."""

from datetime import datetime
from zoneinfo import ZoneInfo

from kilocam.alerts.absence.quiet_times import Timetable
from kilocam.alerts.condition import Condition
from kilocam.core import Span

BERLIN = ZoneInfo("Europe/Berlin")
WEEKDAYS = [0, 1, 2, 3, 4]


def span(*times):
    """Between two times of March 2026, such as "27 09:00". The 29th, a Sunday, has 23 hours."""
    moments = (datetime.fromisoformat(f"2026-03-{each}").replace(tzinfo=BERLIN) for each in times)
    start_us, end_us = (int(each.timestamp()) * 1_000_000 for each in moments)
    return Span(start_us=start_us, end_us=end_us)


def timetable(absence, **hours):
    return Timetable(Condition.model_validate({"absence": absence, "hours": hours}), BERLIN)


def test_deadline_keeps_its_hour_when_summer_time_begins():
    found = timetable({"by": "09:00"}).quiet_times(
        [span("28 08:59", "28 09:30"), span("29 09:00", "29 09:01")], span("28 00:00", "30 08:00")
    )
    assert found == [span("29 00:00", "29 09:00")]


def test_days_are_those_of_the_deadline():
    night = timetable({"since": "22:00", "by": "06:00"}, days=WEEKDAYS)
    assert night.quiet_times([], span("27 00:00", "30 12:00")) == [
        span("26 22:00", "27 06:00"),
        span("29 22:00", "30 06:00"),
    ]


def test_pause_counts_only_within_the_hours():
    desk = timetable({"for_s": 1200}, start="09:00", end="17:00", days=WEEKDAYS)
    busy = [span("27 09:10", "27 12:00"), span("27 12:19", "27 16:45")]
    assert desk.quiet_times(busy, span("27 00:00", "30 12:00")) == [span("30 09:00", "30 09:20")]


def test_pause_goes_on_over_midnight_and_is_told_once():
    found = timetable({"for_s": 7200}).quiet_times(
        [span("26 20:00", "26 23:00")], span("26 20:00", "28 12:00")
    )
    assert found == [span("26 23:00", "27 01:00")]


def test_next_check_is_when_the_present_pause_would_be_complete():
    desk = timetable({"for_s": 1200}, start="09:00", end="17:00")
    assert desk.next_due_us([], span("27 00:00", "27 09:05")) == span("27 00:00", "27 09:20").end_us
