"""A time that was written into a name is found again, or asked for; it is never read wrongly."""

from datetime import datetime
from zoneinfo import ZoneInfo

from hypothesis import given
from hypothesis import strategies as st

from kilocam.cameras.importing.start_times import find_start, format_start, parse_start

SECONDS = st.integers(1_000_000_000, 1_900_000_000)
ZONES = st.sampled_from(["UTC", "Europe/Berlin", "America/St_Johns", "Asia/Kathmandu"]).map(
    ZoneInfo
)
FORMS = st.sampled_from([
    "VID_%Y%m%d_%H%M%S", "ch01_%Y%m%d%H%M%S", "%Y-%m-%d %H.%M.%S", "%d.%m.%Y %H-%M-%S",
    "%m-%d-%Y, %I.%M.%S %p", "%Y-%m-%dT%H:%M:%S%z", "%d-%m-%Y_%H-%M-%S", "%m_%d_%Y_%H_%M_%S",
    "%Y_%m%d_%H%M%S_F", "%y%m%d_%H%M%S", "%d.%m.%y %H-%M-%S", "%YY%mM%dD%HH/%MM%SS60",
    "%Y%m%d/%H/%M.%S", "%b %d, %Y %I.%M.%S %p", "%Y-%m-%d %H.%M.%S%z", "%d%m%Y_%H%M%S",
])  # fmt: skip


@given(SECONDS, ZONES, FORMS)
def test_written_time_is_a_candidate(seconds, zone, form):
    name = datetime.fromtimestamp(seconds, zone).strftime(form) + ".mp4"
    found = find_start(name, {}, zone, 2 * 10**15)
    assert seconds * 10**6 in [each.start_us for each in found.candidates]
    assert found.start_us == (seconds * 10**6 if len(found.candidates) == 1 else None)


@given(SECONDS, ZONES)
def test_shown_start_can_be_typed(seconds, zone):
    assert parse_start(format_start(seconds * 10**6, zone), zone) == seconds * 10**6
