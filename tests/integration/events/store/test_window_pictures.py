"""The pictures of windows are stored only where they tell something, and only for a week."""

import random
from dataclasses import replace

import pytest
from testlib.sample_windows import GATE, NOW_US, T0, S, make_result, make_skipped_window
from tests.integration.events.conftest import EventsFixture

from kilocam.analysis import SkipReason, StageCount
from kilocam.core import CameraKey, Span
from kilocam.core.types.retention_rule import RetentionRule
from kilocam.core.units import DAY_US
from kilocam.events import PartitionMaintenance, create_partitions
from kilocam.events.kinds.analysed_pictures import AnalysedPicture, JudgedBox, Verdict
from kilocam.events.partitions import drop_old_pictures
from kilocam.events.reports.timeline.event_timeline import EventTimeline
from kilocam.events.store.expired_enrichments import EnrichmentExpiry
from kilocam.events.window_pictures import MAX_BOXES
from kilocam.fleet.erasure import TenantErasure

pytestmark = pytest.mark.asyncio
BOX = (0.1, 0.2, 0.25, 0.5)
DOG = JudgedBox("dog", 0.31, BOX, Verdict.LOW_SCORE)


def busy(number, key=GATE, boxes=(DOG,)):
    result = make_result(number, key=key)
    return replace(result, pictures=(AnalysedPicture(result.window.start_us, (BOX,), True, boxes),))


def quiet(number, *, has_run=False):
    result = make_result(number, stages={"detector" if has_run else "decode": StageCount(seen=1)})
    picture = AnalysedPicture(result.window.start_us, has_detector_run=has_run)
    return replace(result, changed=None, pictures=(picture,))


async def stored(env, key=GATE):
    span = Span(start_us=T0 - 30 * DAY_US, end_us=NOW_US)
    windows = await EventTimeline(env.database).windows(key, span)
    return [each.pictures and tuple(each.pictures) for each in windows]


async def row_count(env):
    async with env.control.all_tenants() as transaction:
        return await transaction.fetchval("select count(*) from window_pictures")


async def test_random_pictures_come_back_as_written(env: EventsFixture):
    chance = random.Random(1)

    def box():
        return tuple(chance.randint(0, 1000) / 1000 for _ in range(4))

    def picture(at_us):
        scores = sorted(chance.sample(range(1001), chance.randint(0, 5)), reverse=True)
        boxes = [
            JudgedBox(
                chance.choice(["car", 'Größe "x"']),
                score / 1000,
                box(),
                chance.choice(list(Verdict)),
                chance.choice(["", "an-id"]),
            )
            for score in scores
        ]
        motion = tuple(box() for _ in range(chance.randint(0, 3)))
        return AnalysedPicture(at_us, motion, chance.random() < 0.5, tuple(boxes), motion[1:])

    results = [
        replace(
            each,
            pictures=tuple(
                picture(each.window.start_us + n * S // 5) for n in range(chance.randint(1, 10))
            ),
        )
        for each in map(make_result, range(60))
    ]
    assert await env.windows.write_many(results[:30]) == ([], [])
    await env.windows.write_all(results[30:-1])
    await env.windows.write(results[-1])
    assert await stored(env) == [each.pictures for each in results]


async def test_quiet_windows_have_their_picture_without_a_row(env: EventsFixture):
    results = [quiet(0), quiet(1, has_run=True)]
    await env.windows.write_many(results)
    await env.windows.skip([make_skipped_window(2, SkipReason.OVERLOAD)])
    await env.windows.write(make_result(3))  # with motion, by a release that stored no pictures
    assert await row_count(env) == 0
    assert await stored(env) == [*(each.pictures for each in results), (), None]


async def test_window_that_is_written_again_replaces_its_pictures(env: EventsFixture):
    await env.windows.skip([make_skipped_window(0, SkipReason.OVERLOAD)])
    for write in (env.windows.write, lambda result: env.windows.write_all([result])):
        for result in (busy(0), busy(0, boxes=()), quiet(0)):
            await write(result)
            assert await stored(env) == [result.pictures]
    assert await row_count(env) == 0


async def test_pictures_that_came_with_the_next_window_are_shown_in_their_own(env: EventsFixture):
    first, second = busy(0), quiet(1)
    late = first.pictures[0]._replace(at_us=T0 + S)
    await env.windows.write_many([first, replace(second, pictures=(late, *second.pictures))])
    assert await stored(env) == [(*first.pictures, late), second.pictures]
    span = Span(start_us=T0, end_us=T0 + 3 * S // 2)
    (window,) = await EventTimeline(env.database).windows(GATE, span)
    assert window.pictures[-1] == late


async def test_crowd_keeps_its_surest_boxes(env: EventsFixture):
    crowd = [DOG._replace(score=n / 100) for n in range(100)]
    await env.windows.write(busy(0, boxes=crowd))
    ((picture,),) = await stored(env)
    assert list(picture.boxes) == crowd[::-1][:MAX_BOXES]


async def test_pictures_outlast_folding_and_go_after_a_week(env: EventsFixture):
    await env.windows.write_all([busy(0), quiet(1)])
    await PartitionMaintenance(env.control, pausing=False).run(T0 + 2 * DAY_US, T0)
    await drop_old_pictures(env.control, T0 + 7 * DAY_US)
    assert await stored(env) == [busy(0).pictures, quiet(1).pictures]
    await drop_old_pictures(env.control, T0 + 9 * DAY_US)
    assert await stored(env) == [None, quiet(1).pictures]


async def test_late_analysis_needs_no_partition_of_dropped_pictures(env: EventsFixture):
    await create_partitions(env.control, T0 - 10 * DAY_US)
    await drop_old_pictures(env.control, NOW_US)
    await env.windows.write(busy(-10 * DAY_US // (2 * S)))
    assert await stored(env) == [None]


async def test_pictures_go_with_their_cameras_retention_and_their_tenant(env: EventsFixture):
    yard, other = CameraKey("default", "yard"), CameraKey("other", "gate")
    await env.windows.write_many([busy(0, key) for key in (GATE, yard, other)])
    rules = {GATE: RetentionRule(keep_us=60 * S)}
    await EnrichmentExpiry(env.control).run_once(rules, 7 * DAY_US, NOW_US)
    assert (await stored(env), await row_count(env)) == ([None], 2)
    await TenantErasure(env.control).delete_rows("other")
    assert (await stored(env, yard), await row_count(env)) == ([busy(0).pictures], 1)


async def test_one_write_leaves_out_just_the_pictures_near_erased_times(env: EventsFixture):
    async with env.database.for_tenant(GATE.tenant) as transaction:
        for start_us in (T0 + 20 * S, T0 + 60 * S):
            await transaction.execute(
                "insert into erasure (tenant, camera, id, start, ends) values ($1, $2, $3, $4, $5)",
                *GATE,
                str(start_us),
                start_us,
                start_us + 2 * S,
            )
    await env.windows.write_many([busy(number) for number in range(40)])
    kept = [n for n, pictures in enumerate(await stored(env)) if pictures == busy(n).pictures]
    assert kept == [*range(5), *range(16, 25), *range(36, 40)]
