"""The hours of notification rules."""

from zoneinfo import ZoneInfo

import pytest

from kilocam.core import parse_time
from kilocam.core.types.active_hours import ActiveHours

SATURDAY_NIGHT = ActiveHours(start="22:00", end="06:00", days=(5,))
OFFICE = ActiveHours(start="09:00", end="17:00", days=(0,))


@pytest.mark.parametrize(
    ("hours", "moment", "included"),
    [
        (SATURDAY_NIGHT, "2026-10-24T05:00:00+02:00", False),
        (SATURDAY_NIGHT, "2026-10-24T21:59:59+02:00", False),
        (SATURDAY_NIGHT, "2026-10-24T22:00:00+02:00", True),
        (SATURDAY_NIGHT, "2026-10-25T05:59:59+01:00", True),  # this night has nine hours
        (SATURDAY_NIGHT, "2026-10-25T06:00:00+01:00", False),
        (SATURDAY_NIGHT, "2026-10-25T23:00:00+01:00", False),
        (OFFICE, "2026-10-26T09:00:00+01:00", True),
        (OFFICE, "2026-10-26T17:00:00+01:00", False),
        (OFFICE, "2026-10-27T08:00:00+01:00", False),
        (ActiveHours(), "2026-10-27T00:00:00+01:00", True),
    ],
)
def test_hours_follow_the_clock_of_the_site(hours, moment, included):
    assert hours.include(parse_time(moment), ZoneInfo("Europe/Berlin")) is included
