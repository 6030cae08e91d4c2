"""Windows are written in one transaction, and repeated writes give the same state."""

import asyncio
import random
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from dataclasses import replace
from datetime import UTC, datetime
from typing import cast

import pytest
from testlib.clock import FakeClock
from testlib.postgres import SECRETS
from testlib.sample_windows import (
    GATE,
    NOW_US,
    T0,
    VERSION,
    S,
    make_contribution,
    make_result,
    make_skipped_window,
)
from tests.integration.events.conftest import EventsFixture

from kilocam.analysis import SkippedWindow, SkipReason
from kilocam.core import CameraKey, Window
from kilocam.core.bus import StreamPosition
from kilocam.core.database import DatabaseUnavailable, OutboxMessage, TenantDatabase, Transaction
from kilocam.core.units import DAY_US
from kilocam.events import (
    EventFilter,
    WindowWriter,
    create_partitions,
    create_requested_partitions,
    drop_partitions,
    estimate_miss_rate,
)
from kilocam.events.kinds.analysis_results import (
    ResultDeferred,
    ResultRejected,
    StageCount,
    WindowResult,
)
from kilocam.events.partitions import PARTITIONED_TABLES
from kilocam.events.store.stage_stats import MissRate
from kilocam.events.store.window_rows import replace_windows, save_new_windows

pytestmark = pytest.mark.asyncio
ALL = EventFilter()


def moved[WindowT: (SkippedWindow, WindowResult)](
    window: WindowT, start_us: int, camera: str = "gate"
) -> WindowT:
    of = replace(window.window, camera=camera, start_us=start_us, end_us=start_us + 2 * S)
    return replace(window, window=of)


async def state(env: EventsFixture, tenant: str = "default") -> tuple[object, ...]:
    """All stored data of a tenant except ids and the order of changes."""
    page = await env.queries.events(tenant, ALL)
    events = [
        (e.camera, e.label, e.score, e.start_us, e.end_us, e.best_us, e.box, e.still)
        for e in page.items
    ]
    sights = [await env.queries.object_positions(tenant, e.id) for e in page.items]
    return events, sights, await env.queries.window_counts(tenant, since_us=T0)


async def test_event_is_built_from_its_contributions(env: EventsFixture) -> None:
    await env.windows.write(make_result(0, make_contribution(0, 0, label="car", score=0.5)))
    await env.windows.write(make_result(1, make_contribution(0, 1, label="truck", score=0.9)))
    await env.windows.write(
        make_result(2, make_contribution(0, 2, label="truck", score=0.7), make_contribution(2, 2))
    )
    page = await env.queries.events("default", ALL)
    second, first = page.items
    assert (first.label, first.score, first.camera) == ("truck", 0.9, "gate")
    assert (first.start_us, first.end_us) == (T0, T0 + 5 * S)
    assert (first.best_us, first.box) == (T0 + 2 * S, (0.1, 0.2, 0.25, 0.5))
    assert (second.label, second.start_us) == ("person", T0 + 4 * S)
    assert len(await env.queries.object_positions("default", first.id)) == 6


async def test_repeated_write_changes_and_publishes_nothing(env: EventsFixture) -> None:
    results = [
        make_result(0, make_contribution(0, 0)),
        make_result(1, make_contribution(0, 1), make_contribution(1, 1)),
        make_result(2),
    ]
    for result in results:
        await env.windows.write(result)
    before, messages = await state(env), await outbox(env)
    for result in results:
        await env.windows.write(result)
    assert await state(env) == before
    assert await outbox(env) == messages


async def test_redelivery_in_any_order_gives_the_same_rows(env: EventsFixture) -> None:
    results = [
        make_result(0, make_contribution(0, 0)),
        make_result(1, make_contribution(0, 1), make_contribution(1, 1, label="car")),
        make_result(2, make_contribution(1, 2, label="car", score=0.9)),
        make_result(3, make_contribution(0, 3, score=0.4), make_contribution(3, 3, ordinal=1)),
    ]
    quiet = [make_skipped_window(n) for n in (4, 5, 6)]
    for result in results:
        await env.windows.write(result)
    await env.windows.skip(quiet)
    expected = await state(env)
    shuffled = random.Random(7)
    key = CameraKey("other", "gate")
    moved = [for_camera(result, key) for result in (*results, *results)]
    shuffled.shuffle(moved)
    for result in moved:
        await env.windows.write(result)
    await env.windows.skip([make_skipped_window(n, key=key) for n in (6, 4, 5, 4, 0)])
    assert await state(env, "other") == expected


def for_camera(result: WindowResult, key: CameraKey) -> WindowResult:
    number = (result.window.start_us - T0) // (2 * S)
    objects = []
    for each in result.objects:
        opened, ordinal = next(
            (opened, ordinal)
            for opened in range(number + 1)
            for ordinal in (0, 1)
            if make_contribution(opened, number, ordinal=ordinal).event_id == each.event_id
        )
        objects.append(
            make_contribution(
                opened, number, key=key, ordinal=ordinal, label=each.label, score=each.best.score
            )
        )
    return make_result(number, *objects, key=key)


async def test_repeated_analysis_withdraws_missing_events(env: EventsFixture) -> None:
    await env.windows.write(make_result(0, make_contribution(0, 0)))
    await env.windows.write(make_result(1, make_contribution(0, 1), make_contribution(1, 1)))
    await env.windows.write(make_result(1, make_contribution(0, 1)))
    page = await env.queries.events("default", ALL)
    assert [event.end_us for event in page.items] == [T0 + 3 * S]
    messages: dict[object, list[object]] = {}
    for body in await outbox(env):  # between events of one window no order is promised
        messages.setdefault(body["event_id"], []).append(body["kind"])
    assert sorted(messages.values()) == [["opened", "extended"], ["opened", "withdrawn"]]


async def test_every_offered_window_is_counted_once(env: EventsFixture) -> None:
    await env.windows.skip([make_skipped_window(n) for n in range(10)])
    await env.windows.skip([make_skipped_window(n, SkipReason.OVERLOAD) for n in range(5, 12)])
    await env.windows.write(make_result(3))
    await env.windows.write(make_result(12))
    await env.windows.write(make_result(12))
    await env.windows.skip([make_skipped_window(12), make_skipped_window(3)])
    counts = await env.queries.window_counts("default", since_us=T0)
    [gate] = counts
    assert (gate.looked, gate.skipped, gate.offered) == (2, {"quiet": 9, "overload": 2}, 13)
    assert gate.last_look_us == T0 + 24 * S
    async with env.database.for_tenant("default") as transaction:
        rows = await transaction.fetch(
            "select outcome, count(*) as n from window_state group by outcome"
        )
    assert {row["outcome"]: row["n"] for row in rows} == {"looked": 2, "quiet": 9, "overload": 2}


_AGAIN = """
    select camera, stage.key as stage, sum((stage.value->>0)::bigint)::bigint as seen,
      sum((stage.value->>1)::bigint)::bigint as passed,
      sum((stage.value->>2)::bigint)::bigint as cost_us
    from window_state, jsonb_each(stages) stage group by camera, stage.key"""


async def test_stage_totals_do_not_depend_on_repeated_writes(
    env: EventsFixture,
) -> None:
    key_frame = {"detector": StageCount(seen=1, passed=1, cost_us=20_000)}
    whole = {**key_frame, "whole": StageCount(seen=3, passed=2, cost_us=60_000)}
    audit = {"audit": StageCount(seen=1, passed=1), "whole": StageCount(seen=3, cost_us=9)}
    yard = CameraKey("default", "yard")
    await env.windows.skip([make_skipped_window(n) for n in range(4)])
    await env.windows.write_many(
        [replace(make_result(n, stages=key_frame), objects=()) for n in (2, 5, 6)]
    )
    await env.windows.write(make_result(5, make_contribution(5, 5), stages=whole))
    await env.windows.write(make_result(5, make_contribution(5, 5), stages=whole))
    await env.windows.write(make_result(3, stages=audit))
    await env.windows.write(make_result(7, key=yard, stages=whole))
    await env.windows.write(make_result(7, key=yard, stages=audit))  # a re-run that saw less
    await env.windows.write(make_result(5, key=CameraKey("other", "gate"), stages=whole))
    gate, other = await env.queries.window_counts("default", since_us=T0)
    assert gate.stages == {
        "audit": StageCount(seen=1, passed=1),
        "detector": StageCount(seen=2, passed=2, cost_us=40_000),
        "whole": StageCount(seen=6, passed=2, cost_us=60_009),
    }
    assert other.stages["audit"] == StageCount(seen=1, passed=1)
    assert estimate_miss_rate([gate, other]) == MissRate(audited=2, moving=2)
    async with env.database.for_tenant("default") as transaction:
        rows = await transaction.fetch(_AGAIN)
    expected = {
        (row["camera"], row["stage"]): (row["seen"], row["passed"], row["cost_us"]) for row in rows
    }
    kept = {
        (each.camera, stage): (count.seen, count.passed, count.cost_us)
        for each in (gate, other)
        for stage, count in each.stages.items()
        if count != StageCount()  # the second analysis subtracts the counts of the first
    }
    assert kept == expected


class FailingDatabase(TenantDatabase):
    """Simulates a crash at the n-th statement from now."""

    left = 0

    @asynccontextmanager
    async def for_tenant(self, tenant: str) -> AsyncIterator[Transaction]:
        async with super().for_tenant(tenant) as transaction:
            yield cast("Transaction", _FailingTransaction(transaction, self))


class _FailingTransaction:
    def __init__(self, transaction: Transaction, database: FailingDatabase) -> None:
        self._transaction, self._database = transaction, database

    def __getattr__(self, name: str) -> object:
        self._database.left -= 1
        if self._database.left < 0:
            raise ConnectionError("killed")
        return getattr(self._transaction, name)


@pytest.mark.parametrize("statement", range(12))
async def test_crash_leaves_a_window_complete_or_unwritten(
    env: EventsFixture, statement: int
) -> None:
    await env.windows.skip([make_skipped_window(1)])
    await env.windows.write(make_result(0, make_contribution(0, 0)))
    before = await state(env)
    again = make_result(1, make_contribution(0, 1), make_contribution(1, 1))
    async with FailingDatabase(env.installation.shards, SECRETS) as database:
        database.left = statement
        try:
            await WindowWriter(database, VERSION).write(again)
        except ConnectionError:
            assert await state(env) == before
    await env.windows.write(again)
    [gate] = await env.queries.window_counts("default", since_us=T0)
    assert (gate.looked, gate.skipped) == (2, {})
    assert len((await env.queries.events("default", ALL)).items) == 2


async def outbox(env: EventsFixture) -> list[dict[str, object]]:
    async with env.control.all_tenants() as transaction:
        rows = await transaction.fetch(
            "select body from outbox where topic like 'insights.%' order by id"
        )
    return [row["body"] for row in rows]


async def test_visit_across_midnight_is_one_event(env: EventsFixture) -> None:
    midnight_us = T0 // DAY_US * DAY_US
    first = (midnight_us - T0) // (2 * S) - 1
    visit = [make_contribution(first, first + n) for n in range(4)]
    results = [make_result(first + n, each) for n, each in enumerate(visit)]
    assert await env.windows.write_many(results) == ([], [])
    [event] = (await env.queries.events("default", ALL)).items
    assert event.start_us < midnight_us < event.end_us
    positions = await env.queries.object_positions("default", event.id)
    assert [each.at_us for each in positions] == [b.at_us for each in visit for b in each.boxes]


async def test_new_owner_continues_from_the_checkpoint(env: EventsFixture) -> None:
    other = next(
        key
        for n in range(10_000)
        if (key := CameraKey("other", f"cam-{n}")).partition == GATE.partition
    )
    nothing = await env.windows.load_checkpoint(GATE.partition)
    assert (nothing.position, nothing.windows) == (None, frozenset())
    await env.windows.write(make_result(0))
    await env.windows.write(make_result(2))
    await env.windows.skip([make_skipped_window(1, key=other), make_skipped_window(3, key=other)])
    await env.windows.save_checkpoints({GATE.partition: StreamPosition(7, 101)})
    taken_over = WindowWriter(env.database, VERSION, FakeClock(NOW_US))
    found = await taken_over.load_checkpoint(GATE.partition)
    assert found.position == StreamPosition(7, 101)
    assert found.windows == {(GATE, T0 + 4 * S), (other, T0 + 6 * S)}
    assert (await WindowWriter(env.database, "2").load_checkpoint(GATE.partition)).position is None


async def test_windows_of_a_deleted_tenant_are_dropped_after_a_minute(
    env: EventsFixture,
) -> None:
    clock = FakeClock(T0 + 3600 * S)
    windows = WindowWriter(env.database, VERSION, clock)
    gone = CameraKey("gone", "gate")
    with pytest.raises(ResultDeferred):
        await windows.write(make_result(0, key=gone))
    later = await windows.skip([make_skipped_window(1, key=gone), make_skipped_window(2, key=GATE)])
    assert later == [make_skipped_window(1, key=gone)]
    clock.advance(60 * S)
    await windows.write(make_result(0, key=gone))
    assert await windows.skip(later) == []
    assert windows.missing_tenant_count == 2
    [gate] = await env.queries.window_counts("default", since_us=T0)
    assert gate.offered == 1


async def test_unknown_tenant_does_not_delay_others(
    env: EventsFixture,
) -> None:
    clock = FakeClock(NOW_US)
    windows = WindowWriter(env.database, VERSION, clock)
    ghost = CameraKey("a-ghost", "gate")  # comes before the others
    for round_ in range(3):
        young = moved(make_skipped_window(0), clock.now)
        young = replace(young, window=replace(young.window, tenant=ghost.tenant))
        assert await windows.skip([young, make_skipped_window(round_)]) == [young]
        with pytest.raises(ResultDeferred, match="'a-ghost'"):
            await windows.write(replace(make_result(0), window=young.window))
        clock.advance(20 * S)
    young = replace(young, window=replace(young.window, start_us=clock.now))
    assert await windows.skip([young, make_skipped_window(3)]) == []
    await windows.write(replace(make_result(0), window=young.window))
    assert windows.missing_tenant_count == 2
    [gate] = await env.queries.window_counts("default", since_us=T0)
    assert gate.offered == 4


async def test_tenant_created_late_loses_no_windows(env: EventsFixture) -> None:
    windows = WindowWriter(env.database, VERSION, FakeClock(T0))
    key = CameraKey("late", "gate")
    with pytest.raises(ResultDeferred):
        await windows.write(make_result(0, key=key))
    assert await windows.skip([make_skipped_window(1, key=key)]) == [
        make_skipped_window(1, key=key)
    ]
    await env.database.place_tenant("late")
    await windows.write(make_result(0, key=key))
    assert await windows.skip([make_skipped_window(1, key=key)]) == []
    [gate] = await env.queries.window_counts("late", since_us=T0)
    assert (gate.looked, gate.offered, windows.missing_tenant_count) == (1, 2, 0)


async def test_missing_partition_is_created_on_request(env: EventsFixture) -> None:
    long_ago = int(datetime(2020, 2, 29, 23, 59, 59, tzinfo=UTC).timestamp()) * S
    ahead = NOW_US + 40 * 86_400 * S
    odd = [moved(make_skipped_window(0), long_ago), moved(make_skipped_window(0), ahead)]
    far = replace(make_result(0), window=moved(make_skipped_window(0), long_ago, "yard").window)
    assert await env.windows.skip([*odd, make_skipped_window(1)]) == odd
    with pytest.raises(ResultDeferred, match="2020-02-29"):
        await env.windows.write(far)

    await create_requested_days(env)
    assert await env.windows.skip(odd) == []
    await env.windows.write(far)
    await env.control.check_isolation()
    counts = await env.queries.window_counts("default", since_us=0)
    assert [(c.camera, c.looked, c.offered) for c in counts] == [("gate", 0, 3), ("yard", 1, 1)]


async def create_requested_days(env: EventsFixture) -> None:
    """Create requested partitions like the control process."""
    made = []

    async def publish(message: OutboxMessage) -> None:
        made.append(
            await create_requested_partitions(
                env.control, message.tenant, message.topic, message.body
            )
        )

    while await env.control.outboxes()[0].drain(publish):
        pass
    assert any(made)


async def test_tenant_message_cannot_create_partitions(env: EventsFixture) -> None:
    body = {"day": "2020-02-29"}
    assert not await create_requested_partitions(env.control, "default", "insight-day", body)
    assert not await create_requested_partitions(env.control, "_system", "insights.gate", body)


async def test_window_without_partition_is_refused_after_a_minute(
    env: EventsFixture,
) -> None:
    clock = FakeClock(NOW_US)
    windows = WindowWriter(env.database, VERSION, clock)
    odd = moved(make_skipped_window(0), NOW_US + 40 * 86_400 * S)
    assert await windows.skip([odd]) == [odd]
    clock.advance(60 * S)
    with pytest.raises(ResultRejected, match="no partition for"):
        await windows.write(replace(make_result(0), window=odd.window))
    assert await windows.skip([odd, make_skipped_window(1)]) == []
    assert windows.refused_count == 1
    for start_us in (10**18, -(10**18)):
        never = moved(make_skipped_window(0), start_us)
        with pytest.raises(ResultRejected, match="date"):
            await windows.write(replace(make_result(0), window=never.window))
        assert await windows.skip([never]) == []
    assert windows.refused_count == 3


async def test_invalid_window_is_refused_and_others_are_stored(env: EventsFixture) -> None:
    broken = moved(make_skipped_window(0), T0, camera="ga\0te")
    good = [make_skipped_window(n) for n in range(9)]
    assert await env.windows.skip([*good[:4], broken, *good[4:]]) == []
    with pytest.raises(ResultRejected, match="does not take"):
        await env.windows.write(replace(make_result(0), window=broken.window))
    stranger = replace(broken.window, tenant="No Such Id")
    with pytest.raises(ResultRejected, match="'No Such Id'"):
        await env.windows.write(replace(make_result(0), window=stranger))
    assert env.windows.refused_count == 1
    [gate] = await env.queries.window_counts("default", since_us=T0)
    assert gate.offered == 9


async def test_window_with_unexpected_error_is_refused_after_a_minute(env: EventsFixture) -> None:
    clock = FakeClock(NOW_US)
    windows = WindowWriter(env.database, VERSION, clock)
    twice = make_result(
        0, make_contribution(0, 0), make_contribution(0, 0)
    )  # one event twice in one window
    for _ in range(3):
        with pytest.raises(ResultDeferred, match="first"):
            await windows.write(twice)
        clock.advance(20 * S)
    with pytest.raises(ResultRejected):
        await windows.write(twice)
    await windows.write(make_result(0, make_contribution(0, 0)))
    assert len((await env.queries.events("default", ALL)).items) == 1


async def test_write_many_stores_the_same_rows_as_write(
    env: EventsFixture,
) -> None:
    yard = CameraKey("default", "yard")
    boxes = (None, (0.0, 0.0, 0.5, 0.5))
    results = [replace(make_result(n), changed=boxes[n % 2]) for n in range(5)]
    assert await env.windows.write_many(results) == ([], [])
    for n in range(5):
        await env.windows.write(replace(make_result(n, key=yard), changed=boxes[n % 2]))
    gate, other = await env.queries.window_counts("default", since_us=T0)
    assert gate.looked == gate.offered == 5
    assert replace(gate, camera=other.camera) == other
    async with env.database.for_tenant("default") as transaction:
        rows = await transaction.fetch("select * from window_state order by camera, start")
    kept = [{name: row[name] for name in row.keys() - {"camera", "partition"}} for row in rows]
    assert kept[:5] == kept[5:]


async def test_concurrent_calls_store_the_same_as_single_writes(env: EventsFixture) -> None:
    def analyses(tenant: str, camera: str, first: int) -> list[list[WindowResult]]:
        """Each rewrites the window before it; the last one withdraws an event."""
        key = CameraKey(tenant, camera)
        stays = [make_contribution(first, n, score=0.5 + n / 10) for n in range(3)]
        return [
            [make_result(0, stays[0], key=key)],
            [
                make_result(0, replace(stays[0], label="car"), key=key),
                make_result(1, stays[1], make_contribution(first + 1, 1), key=key),
            ],
            [make_result(1, stays[1], key=key), make_result(2, stays[2], key=key)],
        ]

    for gate, yard in zip(
        analyses("default", "gate", -4), analyses("default", "yard", -2), strict=True
    ):
        await asyncio.gather(env.windows.write_all(gate), env.windows.write_all(yard))
    for gate, yard in zip(
        analyses("other", "gate", -4), analyses("other", "yard", -2), strict=True
    ):
        for each in (*gate, *yard):
            await env.windows.write(each)
    assert len((await env.queries.events("default", ALL)).items) == 2
    assert await state(env) == await state(env, "other")


async def test_rewriting_a_window_reads_only_its_own_counts(env: EventsFixture) -> None:
    stages = {"decode": StageCount(seen=1, passed=1, cost_us=5)}
    results = [replace(moved(make_result(0), T0, f"cam{n}"), stages=stages) for n in range(100)]
    await env.windows.write_many(results)
    rows_read = """select sum(seq_tup_read + idx_tup_fetch) from pg_stat_xact_user_tables
        where relname like 'stage_count_%'"""
    async with env.database.for_tenant("default") as transaction:
        before = await transaction.fetchval(rows_read)
        await replace_windows(transaction, results[:1])
        assert await transaction.fetchval(rows_read) - before < 10


async def test_invalid_window_fails_only_its_own_call(env: EventsFixture) -> None:
    invalid = moved(make_result(0), T0, camera="ga\0te")
    calls = [[make_result(0, make_contribution(0, 0))], [invalid]]
    outcomes = await asyncio.gather(*map(env.windows.write_all, calls), return_exceptions=True)
    assert [type(each) for each in outcomes] == [type(None), ResultRejected]
    assert len((await env.queries.events("default", ALL)).items) == 1


async def test_write_many_returns_known_windows(env: EventsFixture) -> None:
    await env.windows.skip([make_skipped_window(0)])
    await env.windows.write(make_result(1, make_contribution(1, 1)))
    before = await state(env)
    known = [make_result(0), make_result(1)]
    assert await env.windows.write_many([*known, make_result(2)]) == (known, [])
    [gate] = await env.queries.window_counts("default", since_us=T0)
    assert (gate.looked, gate.skipped) == (2, {"quiet": 1})
    assert (await state(env))[0] == before[0]


@pytest.mark.parametrize(
    ("stranger", "together"),
    [
        (make_result(0, key=CameraKey("nobody", "gate")), True),
        (make_result(400_000), True),  # a day without a partition
        (moved(make_result(0), 1 << 62), True),
        (moved(make_result(0), T0, camera="ga\0te"), False),
    ],
)
async def test_write_many_failure_does_not_affect_other_groups(
    env: EventsFixture, stranger: WindowResult, together: bool
) -> None:
    alone, later = await env.windows.write_many([make_result(4), stranger])
    assert later == []
    assert stranger in alone
    assert (make_result(4) not in alone) == together


async def test_unavailable_shard_does_not_affect_other_tenants(env: EventsFixture) -> None:
    class Half(WindowWriter):
        async def _save_new(self, tenant: str, group: Sequence[WindowResult]) -> set[Window]:
            if tenant == "other":
                raise DatabaseUnavailable("it is away")
            return await super()._save_new(tenant, group)

    windows, away = Half(env.database, VERSION), make_result(0, key=CameraKey("other", "gate"))
    assert await windows.write_many([make_result(0), away]) == ([], [away])
    with pytest.raises(DatabaseUnavailable):
        await windows.write_many([away])


async def test_old_partitions_are_dropped_and_new_ones_created(env: EventsFixture) -> None:
    await env.windows.write(make_result(0, make_contribution(0, 0)))
    day = 86_400 * S
    assert await env.windows.is_database_ready()
    assert await drop_partitions(env.control, NOW_US - 2 * day) == []
    gone = await drop_partitions(env.control, NOW_US + 2 * day)
    assert len(gone) == len(PARTITIONED_TABLES) * 3  # yesterday, today, tomorrow
    assert (await env.queries.events("default", ALL)).items == ()
    assert not await env.windows.is_database_ready()
    await create_partitions(env.control, NOW_US)
    await env.control.check_isolation()


async def test_counts_are_updated_without_writing_indexes(env: EventsFixture) -> None:
    results = [moved(make_result(0), T0, f"cam{n}") for n in range(300)]
    await env.windows.write_many(results)
    moved_rows = """select sum(n_tup_upd - n_tup_hot_upd) from pg_stat_xact_user_tables
        where relname like '%_count_%'"""
    async with env.database.for_tenant("default") as transaction:
        before = await transaction.fetchval(moved_rows)
        await save_new_windows(transaction, [moved(r, T0 + 1, r.window.camera) for r in results])
        assert await transaction.fetchval(moved_rows) == before


async def test_event_that_earlier_windows_continue_stays_one(env: EventsFixture) -> None:
    live = make_contribution(1800, 1800)
    for number in (1800, 0, 1801):
        await env.windows.write(make_result(number, make_contribution(1800, number)))
    event = await env.queries.event("default", live.event_id)
    assert (event.start_us, event.end_us) == (T0, T0 + 3603 * S)
    assert (await env.queries.events("default", EventFilter())).items == (event,)
