"""Review names gaps that are shorter than an hour."""

import pytest
from testlib.sample_windows import NOW_US, VERSION
from tests.integration.events.conftest import EventsFixture

from kilocam.core.units import HOUR_US, MINUTE_US
from kilocam.events.reports.review.notes import find_blind_times
from kilocam.events.reports.review.service import ReviewService
from kilocam.events.reports.review.types import CameraRange, Selection

START_US = (NOW_US // HOUR_US - 4) * HOUR_US
RECORDED = {"gate": [(0, 50), (70, 130), (133, 180)], "yard": [(20, 180)], "site": [(0, 160)]}
"""Minutes; `yard` was added late."""


def at(minute: int) -> int:
    return START_US + minute * MINUTE_US


@pytest.mark.asyncio
async def test_short_gaps_are_named_unless_a_fault_explains_them(env: EventsFixture) -> None:
    async with env.control.all_tenants() as transaction:
        for camera, from_minute, to_minute in ((c, *e) for c in RECORDED for e in RECORDED[c]):
            await transaction.execute(
                "insert into window_state (tenant, camera, start, version, ends, outcome,"
                " partition, queue_epoch, queue_sequence)"
                " select 'default', $1, start, $2, start + '2 s', 'quiet', 0, 0, 0"
                " from generate_series($3::timestamptz, $4::timestamptz, '2 s') start",
                *(camera, VERSION, at(from_minute), at(to_minute) - 1),
            )
        await transaction.execute(
            "insert into window_count (tenant, camera, hour, version, outcome, partition, windows,"
            " last) select tenant, camera, date_trunc('hour', start, 'UTC'), version, outcome, 0,"
            " count(*), max(start) from window_state group by 1, 2, 3, 4, 5"
        )
        await transaction.execute("delete from window_state where camera = 'site'")
    cameras = frozenset(RECORDED)
    selection = Selection(tenant="default", cameras=cameras, from_us=at(0), to_us=at(181), as_of=1)
    added_us = {"gate": 0, "yard": at(20), "site": 0}
    gaps = await ReviewService(env.database).short_gaps(selection, added_us)

    def name(*faults: CameraRange) -> set[tuple[object, ...]]:
        found = find_blind_times([], [("offline", each) for each in faults], gaps, cameras)
        return {
            (e.camera, e.from_us, e.to_us, round(e.share, 2)) for e in found if e.cause != "offline"
        }

    brief = ("gate", at(130), at(133), 1)
    assert name() == {("gate", at(50), at(70), 1), brief, ("site", at(120), at(180), 0.33)}
    faults = CameraRange("gate", at(50) + 9**7, at(70)), CameraRange("site", at(160), at(180))
    assert name(*faults) == {brief}
