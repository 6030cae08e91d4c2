"""Weekly schedules: their ranges, the sun, and regions that do not know them."""

from datetime import date
from zoneinfo import ZoneInfo

import pytest

from kilocam.alerts.absence.quiet_times import Timetable
from kilocam.alerts.condition import Condition, check_condition
from kilocam.alerts.notifications import NotificationRule
from kilocam.alerts.watch_cache import known_fields
from kilocam.core import ConfigError, Span, parse_time
from kilocam.core.schedules.sun import locate_zone, sun_times_s
from kilocam.fleet import InvalidField
from kilocam.sites.regions.alerts.condition_plans import RegionView, Vocabulary, make_plan

BERLIN = ZoneInfo("Europe/Berlin")
DARK = {"ranges": [{"start": "sunset", "end": "sunrise"}]}
EVENING = {"ranges": [{"start": "sunset", "end": "20:00"}]}
SHOP = {"ranges": [{"start": "19:00", "end": "07:00", "days": [4]}, {"days": [6]}]}
POLAR = DARK | {"location": {"latitude": 78.2, "longitude": 15.6}}


@pytest.mark.parametrize(
    ("zone", "day", "sunrise", "sunset"),
    [
        ("Europe/Berlin", "2026-06-21", "04:43+02:00", "21:33+02:00"),
        ("America/New_York", "2026-12-21", "07:17-05:00", "16:32-05:00"),
        ("Pacific/Auckland", "2026-12-21", "05:58+13:00", "20:40+13:00"),
    ],
)
def test_sun_is_within_minutes_of_the_almanac(zone, day, sunrise, sunset):
    found = sun_times_s(date.fromisoformat(day), ZoneInfo(zone), *locate_zone(zone)[1:])
    wanted = [parse_time(f"{day}T{each[:5]}:00{each[5:]}") / 1e6 for each in (sunrise, sunset)]
    assert list(found) == pytest.approx(wanted, abs=180)


@pytest.mark.parametrize(
    ("schedule", "moment", "included"),
    [
        (SHOP, "10-24T06:59:00+02:00", True),
        (SHOP, "10-24T07:00:00+02:00", False),
        (SHOP, "10-25T23:59:00+01:00", True),  # this Sunday has 25 hours
        (SHOP, "10-26T00:00:00+01:00", False),
        (DARK, "12-21T16:30:00+01:00", True),
        (DARK, "12-21T07:30:00+01:00", True),
        (DARK, "06-21T21:00:00+02:00", False),
        (DARK, "06-21T05:00:00+02:00", False),
        (EVENING, "12-21T17:00:00+01:00", True),
        (EVENING, "06-21T23:00:00+02:00", False),
        (POLAR, "12-21T11:00:00+01:00", True),
        (POLAR, "06-21T23:00:00+02:00", False),
    ],
)
def test_moment_lies_in_one_of_the_ranges(schedule, moment, included):
    assert (
        Condition(schedule=schedule).is_in_hours(parse_time(f"2026-{moment}"), BERLIN) is included
    )


def test_note_names_the_place_that_was_assumed():
    schedule = Condition(schedule=DARK).schedule
    for zone, word in {"Europe/Oslo": "Oslo", "Asia/Calcutta": "Kolkata", "UTC": "18:00"}.items():
        assert word in schedule.describe_location(zone)
    assert not Condition(schedule=POLAR).schedule.describe_location(BERLIN)


def test_pause_counts_within_each_range():
    timetable = Timetable(Condition(schedule=SHOP, absence={"for_s": 3600}), BERLIN)
    start, end = (parse_time(f"2026-11-{day}T00:00:00+01:00") for day in (16, 23))
    periods = timetable.periods(Span(start_us=start, end_us=end))
    assert [(each.end_us - each.start_us) / 3.6e9 for each in periods] == [12, 24]


def test_hours_beside_a_schedule_are_refused():
    with pytest.raises(InvalidField, match="replaces"):
        check_condition(Condition(schedule=SHOP, hours={"days": [1]}))


def test_region_checks_all_of_a_schedule_or_nothing():
    old = frozenset(Condition.model_fields) - {"schedule"}
    rules = [
        NotificationRule(id=name, name=name, owner="user/1", **times)
        for name, times in {"one": {"hours": {"days": [1]}}, "shop": {"schedule": SHOP}}.items()
    ]
    view = RegionView(groups={}, timezone="Europe/Berlin")
    plan = make_plan(Vocabulary(version=1, fields=old), view, rules, [])
    assert [plan.lacks(each) for each in rules] == [False, True]
    assert view.resolve(rules[1]).timezone == "Europe/Berlin"
    known_fields(rules[0].plain_condition().model_dump(), old)
    with pytest.raises(ConfigError, match="schedule"):
        known_fields(rules[1].plain_condition().model_dump(), old)
