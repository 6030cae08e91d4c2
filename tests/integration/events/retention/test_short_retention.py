"""If no camera keeps a whole day, events and windows go with the oldest footage."""

from dataclasses import replace

import pytest
from testlib.clock import FakeClock
from testlib.sample_windows import GATE, NOW_US, T0, S, make_contribution, make_result

from kilocam.core import DAY_US, HOUR_US
from kilocam.core.types.retention_rule import RetentionRule
from kilocam.events.retention.event_expiry import EventRetention
from kilocam.recording.log.file_names import FileName

pytestmark = pytest.mark.asyncio
TABLES = ("event", "contribution", "window_state", "window_count", "stage_count")


async def row_counts(env):
    async with env.control.all_tenants() as transaction:
        return [await transaction.fetchval(f"select count(*) from {each}") for each in TABLES]


async def write_short_and_lasting_visit(env):
    first = make_result(0, make_contribution(0, 0), make_contribution(0, 0, ordinal=1))
    await env.windows.write_all([first, make_result(290, make_contribution(0, 290))])


def retention(env, folder, keep_us, clock):
    rules = {GATE: RetentionRule(keep_us=60 * S)}
    return EventRetention(env.control, [folder], lambda: keep_us, clock, rules=lambda: rules)


async def test_rows_wait_for_their_footage_and_a_lasting_event_stays_whole(env, tmp_path):
    await write_short_and_lasting_visit(env)
    name = FileName(created_us=T0, recorder="r0", keep_s=60).after_sealing(T0, T0 + 100 * S)
    (file := tmp_path / str(name)).touch()
    clock = FakeClock(NOW_US)
    events = retention(env, tmp_path, 60 * S, clock)
    await events.run_once()
    assert (await row_counts(env))[:3] == [2, 3, 2]
    file.unlink()
    await events.run_once()
    assert (await row_counts(env))[:3] == [1, 2, 1]
    for _ in range(4):
        clock.advance(HOUR_US // 2)
        await events.run_once()
    assert await row_counts(env) == [0] * len(TABLES)


async def test_parked_thing_keeps_its_time_but_not_its_expired_repeats(env, tmp_path):
    for window in (0, 15, 30, 45, 280, 290):
        seen = replace(make_contribution(0, window), still=window != 30)
        await env.windows.write_all([make_result(window, seen)])
    await retention(env, tmp_path, 60 * S, FakeClock(NOW_US)).run_once()
    await env.windows.write_all([make_result(295, make_contribution(0, 295))])
    async with env.control.all_tenants() as transaction:
        left = await transaction.fetch("select start from contribution order by start")
        assert await transaction.fetchval("select start from event") == T0
    assert [(row["start"] - T0) // S for row in left] == [0, 60, 560, 580, 590]


async def test_events_stay_if_another_camera_keeps_a_day(env, tmp_path):
    await write_short_and_lasting_visit(env)
    await retention(env, tmp_path, DAY_US, FakeClock(NOW_US)).run_once()
    assert (await row_counts(env))[:3] == [2, 3, 2]
