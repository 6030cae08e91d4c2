"""The later analysis of skipped windows, with real footage, the detector and the database."""

import asyncio

import pytest
from testlib.clock import FakeClock
from tests.fakes.encoded_footage import T0
from tests.integration.analysis.analyst.test_backfill import Dying, S, env

from kilocam.analysis import PIPELINE_VERSION, BackfillService
from kilocam.analysis.analyst.skipped_windows import SkippedWindowAnalysis
from kilocam.analysis.backfill.service import BackfillOptions
from kilocam.core import CameraKey, Span, Window
from kilocam.core.bus import StreamPosition
from kilocam.core.operations import NewOperation, OperationKind, OperationStore, OperationWorker
from kilocam.core.units import DAY_US
from kilocam.events import (
    OBJECT_LABELS,
    BackfillRequestStore,
    EventFilter,
    EventQueries,
    WindowWriter,
    window_pictures,
)
from kilocam.events.kinds.analysis_results import SkippedWindow, SkipReason
from kilocam.events.reports.timeline.event_timeline import EventTimeline
from kilocam.events.store.partition_maintenance import PartitionMaintenance
from kilocam.recording.log import Archive

__all__ = ["env"]
pytestmark = pytest.mark.asyncio
LATER = T0 + 2 * DAY_US


def analyst(env, log, workers=None, now_us=LATER, classes=()):
    backfill = BackfillService(
        workers or env.pool,
        None,
        tuple,
        clock=FakeClock(now_us),
        options=BackfillOptions(core_share=1),
    )
    late = SkippedWindowAnalysis(env.database, Archive([log]), backfill, classes)
    worker = OperationWorker(OperationStore(env.database), "analyst-0")
    worker.add(OperationKind("analyse_windows", late.step))
    return worker


async def order(env, from_us=T0, to_us=T0 + 16 * S):
    given = {"cameras": ["street"], "from_us": from_us, "to_us": to_us}
    new = NewOperation("analyse_windows", given, max_failures=1)
    return (await OperationStore(env.database).create("default", new)).id


async def skip(env, reason, *starts_us):
    await WindowWriter(env.database, PIPELINE_VERSION).skip(
        [
            SkippedWindow(
                window=Window(tenant="default", camera="street", start_us=at, end_us=at + 2 * S),
                version=PIPELINE_VERSION,
                partition=env.street.key.partition,
                position=StreamPosition(1, 1),
                reason=reason,
            )
            for at in starts_us
        ]
    )


async def windows(env):
    [counts] = await EventQueries(env.database).window_counts("default", since_us=T0 - DAY_US)
    return counts.offered, counts.looked, dict(counts.skipped)


async def events(env):
    return (await EventQueries(env.database).events("default", EventFilter())).items


async def test_folded_and_missing_windows_are_analysed_once_despite_a_crash(
    env, tmp_path, monkeypatch
):
    monkeypatch.setattr(window_pictures, "KEEP_PICTURES_US", 20_000 * DAY_US)  # the footage is old
    keys, store = env.street.keys_us, OperationStore(env.database)
    await skip(env, SkipReason.OVERLOAD, T0 - 296 * S, keys[0], keys[1])  # the first has no footage
    await skip(env, SkipReason.AWAY, keys[2])  # five windows without a row follow
    await env.look_live(OBJECT_LABELS, first=8)
    live = await events(env)
    await PartitionMaintenance(env.control, pausing=False).run(LATER, LATER)
    async with env.database.for_tenant("default") as transaction:
        assert not await transaction.fetch("select from window_state")
    missing = BackfillRequestStore(env.database, 1).missing_windows
    assert await missing("default", ["street"], keys[1], T0 + 60 * S)

    id_, dying = await order(env, T0 - 296 * S), Dying(env.pool, 5)
    killed = asyncio.create_task(analyst(env, tmp_path, dying).run())
    await asyncio.wait_for(dying.dead.wait(), 120)
    killed.cancel()
    await asyncio.wait([killed])
    assert await windows(env) == (5, 3, {"overload": 1, "away": 1})  # the first step is stored
    assert 0 < (await store.get("default", id_)).progress < 1
    restarted = asyncio.create_task(analyst(env, tmp_path).run())
    *_, done = [each async for each in store.follow("default", id_)]
    restarted.cancel()
    await asyncio.wait([restarted])

    found = await events(env)
    assert done.result == {
        "analysed": 8,
        "events": len(found) - len(live),
        "unreadable": 1,
        "no_footage": 147,
        "away": 0,
        "waiting": 0,
    }
    assert await windows(env) == (10, 9, {"overload": 1})
    assert not await missing("default", ["street"], keys[1], T0 + 60 * S)
    late = Span(start_us=keys[1], end_us=keys[7])
    details = await EventTimeline(env.database).windows(CameraKey("default", "street"), late)
    marked = {b.event_id for each in details for p in each.pictures for b in p.boxes if b.event_id}
    assert marked
    assert marked <= {each.id for each in found}
    continued = [each for each in found if each.id in {event.id for event in live}]
    assert sum(each.label == "person" and each.start_us < keys[6] for each in continued) >= 2
    again = await analyst(env, tmp_path).finish("default", await order(env))
    assert (again.result["analysed"], await events(env)) == (0, found)
    await env.look_live(OBJECT_LABELS)  # replaces all results by those without an outage
    assert abs(len(found) - len(await events(env))) <= 1


async def test_two_operations_take_a_window_once_and_leave_the_rest_to_live_analysis(env, tmp_path):
    keys = env.street.keys_us
    await skip(env, SkipReason.QUIET, keys[0])
    await skip(env, SkipReason.OVERLOAD, keys[1], keys[2])
    worker = analyst(env, tmp_path, now_us=T0 + 60 * S, classes=["person"])
    both = await asyncio.gather(*[worker.finish("default", await order(env)) for _ in range(2)])
    assert sorted(each.result["analysed"] for each in both) == [0, 2]
    assert [each.result["waiting"] for each in both] == [5, 5]
    assert await windows(env) == (3, 2, {"quiet": 1})
    assert {each.label for each in await events(env)} == {"person"}
    owed = await BackfillRequestStore(env.database, 1).disabled_classes(
        "default", ["street"], T0, LATER
    )
    assert "car" in {each.label for each in owed}
    resumed = await WindowWriter(env.database, PIPELINE_VERSION, FakeClock(T0)).load_checkpoint(
        env.street.key.partition
    )
    assert (env.street.key, keys[1]) in resumed.windows
