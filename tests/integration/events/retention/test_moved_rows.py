"""Windows and marks of a time move together with their counts, also those of folded days."""

import random

import pytest
from testlib.day_of_windows import random_windows, write_windows
from testlib.sample_windows import GATE, S
from tests.integration.events.store.test_window_folding import ALL, FROM, fold, rows

from kilocam.core import HOUR_US, MINUTE_US, Span
from kilocam.events.retention.moved_rows.events import move_batch, move_ranges, plan_batches
from kilocam.events.retention.moved_rows.shift import RowShift

pytestmark = pytest.mark.asyncio
SPAN = Span(start_us=FROM, end_us=FROM + HOUR_US + 2 * MINUTE_US)
SUMS = """select (select sum(windows) from window_count),
  (select sum(cost_us) from stage_count) as cost,
  (select count(*) from camera_windows('default', 'gate', '-infinity', 'infinity'))"""


async def move(env, by_us, span):
    shift = RowShift(GATE, GATE, by_us)
    async with env.database.for_tenant("default") as transaction:
        for batch in plan_batches(shift, [span]):
            await move_batch(transaction, shift, batch)
        await move_ranges(transaction, shift, [span])
    return shift.span(span)


async def test_folded_windows_move_once_and_stay_counted(env):
    await write_windows(env.windows, random_windows(random.Random(1), GATE, FROM, SPAN.end_us, 0.3))
    before, sums = await rows(env, "default", ALL, *GATE), await rows(env, "default", SUMS)
    span = SPAN
    for step_us in (20 * S, -20 * S, -7 * S):
        await fold(env)
        span = await move(env, step_us, span)
        by_us = span.start_us - FROM
        moved = [{**e, "start": e["start"] + by_us, "ends": e["ends"] + by_us} for e in before]
        assert [dict(each) for each in await rows(env, "default", ALL, *GATE)] == moved
        assert await rows(env, "default", SUMS) == sums


async def test_seen_mark_follows_its_events_and_covers_no_others(env):
    mark = """insert into seen_mark (tenant, id, camera, start, ends, as_of, seen, whole, actor)
      values ('default', gen_random_uuid(), 'gate', $1, $2, 1, true, false, '')"""
    await rows(env, "default", mark, FROM - 5 * S, FROM + 30 * S)
    await move(env, 20 * S, SPAN)
    found = await rows(env, "default", "select start, ends from seen_mark order by start")
    seconds = [((each["start"] - FROM) / S, (each["ends"] - FROM) / S) for each in found]
    assert seconds == [(-5, 0), (20, 50)]
