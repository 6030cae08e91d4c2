"""Times for which no window is stored."""

import pytest
from testlib.sample_windows import NOW_US, T0, S, make_skipped_window
from tests.integration.events.conftest import EventsFixture

from kilocam.core import HOUR_US, CameraKey, Span
from kilocam.events import BackfillRequestStore

pytestmark = pytest.mark.asyncio


async def _missing(env: EventsFixture, numbers: list[int]) -> list[tuple[int, int]]:
    await env.windows.skip([make_skipped_window(number) for number in numbers])
    store = BackfillRequestStore(env.database, 0.5)
    found = await store.missing_windows("default", ["gate"], T0 + 2 * S * numbers[0], NOW_US)
    return [((e.start_us - T0) // S, (e.end_us - T0) // S) for e in found.get("gate", ())]


async def test_rare_windows_of_a_slow_camera_leave_nothing_missing(env: EventsFixture) -> None:
    assert await _missing(env, [*range(0, 100, 10), *range(150, 200, 10)]) == [(200, 300)]


async def test_timeline_shows_an_outage_within_an_earlier_hour(env: EventsFixture) -> None:
    first = ((T0 // HOUR_US - 9) * HOUR_US - T0) // (2 * S) + 10
    numbers = [*range(first, first + 20), *range(first + 80, first + 100)]
    await env.windows.skip([make_skipped_window(number) for number in numbers])
    day = Span(start_us=NOW_US - 24 * HOUR_US, end_us=NOW_US)
    store = BackfillRequestStore(env.database, 0.5)
    found = await store.unanalysed_times(CameraKey("default", "gate"), day, S, NOW_US)
    outage = T0 + 2 * S * (first + 20), T0 + 2 * S * (first + 80)
    assert outage in [(each.start_us, each.end_us) for each in found]


async def test_hours_without_windows_are_missing(env: EventsFixture) -> None:
    missing = await _missing(env, [-9000, 0])
    assert (missing[0][0], missing[-1][1]) == (-18_000, 0)
    assert sum(end - start for start, end in missing) > 14_000
