"""Days in local time."""

from datetime import date, timedelta
from itertools import pairwise
from zoneinfo import ZoneInfo

import pytest

from kilocam.core import parse_time
from kilocam.events.reports.digest.daily_digest import DAYS_BEFORE, part_of_day_bounds

HOUR = 3_600_000_000


@pytest.mark.parametrize(
    ("zone", "day", "begins", "hours"),
    [
        ("Europe/Berlin", date(2026, 12, 18), "2026-12-17T23:00:00Z", [6, 6, 6, 6]),
        ("Europe/Berlin", date(2026, 10, 25), "2026-10-24T22:00:00Z", [7, 6, 6, 6]),
        ("Europe/Berlin", date(2027, 3, 28), "2027-03-27T23:00:00Z", [5, 6, 6, 6]),
        ("Asia/Kolkata", date(2026, 12, 18), "2026-12-17T18:30:00Z", [6, 6, 6, 6]),
        # Midnight is skipped there: the day begins at one.
        ("Africa/Cairo", date(2026, 4, 24), "2026-04-23T22:00:00Z", [5, 6, 6, 6]),
    ],
)
def test_day_length_follows_the_time_zone(
    zone: str, day: date, begins: str, hours: list[int]
) -> None:
    bounds = part_of_day_bounds(day, ZoneInfo(zone))
    assert bounds[4 * DAYS_BEFORE] == parse_time(begins)
    assert [(b - a) / HOUR for a, b in pairwise(bounds[-5:])] == hours
    assert bounds[:-4] == part_of_day_bounds(day - timedelta(days=1), ZoneInfo(zone))[4:]
