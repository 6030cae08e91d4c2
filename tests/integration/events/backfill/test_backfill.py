"""Backfill of disabled classes."""

from dataclasses import dataclass, replace
from itertools import takewhile
from uuid import uuid4

import pytest
import pytest_asyncio
from testlib.clock import FakeClock
from testlib.postgres import Installation
from testlib.sample_windows import (
    GATE,
    NOW_US,
    T0,
    S,
    make_contribution,
    make_result,
    window_at,
)
from tests.integration.events.conftest import EventsFixture

from kilocam.analysis import StageCount
from kilocam.core import CameraKey
from kilocam.core.database import MigrationPackage
from kilocam.core.operations import OperationNotFound, OperationState, OperationStore
from kilocam.events import (
    BackfillQueue,
    BackfillRequestStore,
    BackfillScope,
    DisabledClassLog,
    EventFilter,
    EventsNotFound,
    InvalidEventRequest,
)
from kilocam.events.backfill.disabled_classes import SPAN_US
from kilocam.events.backfill.requests import DisabledClassSpan
from kilocam.events.kinds.analysis_results import BackfillRange
from kilocam.events.kinds.analysis_results import BackfillResult as Found
from kilocam.run.installation.installation import EVENTS_MIGRATIONS, FLEET_MIGRATIONS

pytestmark = pytest.mark.asyncio
YARD, VAULT = CameraKey("default", "yard"), CameraKey("other", "vault")
EVERY = range(64)
DOGS = BackfillScope(labels=("dog",), from_us=T0, to_us=NOW_US)
FULL_US = -(-T0 // SPAN_US) * SPAN_US
ONE = BackfillScope(labels=("dog",), from_us=FULL_US, to_us=FULL_US + S, cameras=("gate",))
"""A range that has windows from its beginning on."""
QUIET = {"difference": StageCount(seen=1, passed=0, cost_us=1000)}


@dataclass(frozen=True)
class BackfillFixture:
    requests: BackfillRequestStore
    queue: BackfillQueue


@pytest_asyncio.fixture
async def backfill(env: EventsFixture) -> BackfillFixture:
    """Ten minutes of two cameras without analysis of dogs and cats."""
    unsought = DisabledClassLog(env.database, lambda _: {"dog", "cat"})
    for key in (GATE, YARD, VAULT):
        windows = [
            make_result(number, key=key, stages=QUIET if number % 3 else None)
            for number in range(0, 240, 4)
        ]
        await unsought.save([each.window for each in windows])
        await env.windows.write_many(windows)
    clock = FakeClock(NOW_US + 600 * S)
    return BackfillFixture(
        BackfillRequestStore(env.database, share=0.5), BackfillQueue(env.database, clock)
    )


def found(due_range: BackfillRange, *numbers: int, label: str = "dog") -> Found:
    """One object per window."""
    objects = tuple(
        (
            window_at(n, due_range.key),
            make_contribution(n, n, key=due_range.key, label=label, ordinal=90 + n),
        )
        for n in numbers
    )
    return Found(objects=objects, looked=len(due_range.windows), unreadable=0, cost_us=1_000_000)


def first_in(due_range: BackfillRange) -> int:
    """The number of its first window."""
    return (due_range.windows[0].start_us - T0) // (2 * S)


async def test_backfill_finds_disabled_classes_once(
    env: EventsFixture, backfill: BackfillFixture
) -> None:
    plan = await backfill.requests.estimate("default", DOGS)
    assert (plan.windows, plan.looks) == (120, 40)  # of both cameras; a third had changed
    assert plan.core_s > 0
    assert plan.wall_s == pytest.approx(plan.core_s / 0.5, abs=0.2)
    begun = await backfill.requests.create("default", DOGS)
    assert (begun.state, begun.plan, begun.progress) == (OperationState.QUEUED, plan, 0.0)
    stretches, looks, opened = 0, 0, 0
    while due_range := await backfill.queue.next(EVERY):
        assert due_range.labels == {"dog"}
        again = await backfill.queue.next(EVERY)
        assert again == due_range  # it stays in the queue until it is stored
        stretches, looks = stretches + 1, looks + len(due_range.windows)
        opened += bool(due_range.windows)
        of = found(due_range, first_in(due_range)) if due_range.windows else found(due_range)
        assert await backfill.queue.save_result(due_range, of) == list(of.objects)
        assert (
            await backfill.queue.save_result(due_range, of) is None
        )  # a second one comes too late
    assert (stretches, looks) == (plan.stretches, plan.looks)
    done = await backfill.requests.get("default", begun.id)
    assert (done.state, done.looked, done.events) == (OperationState.SUCCEEDED, looks, opened)
    events = await env.queries.events("default", EventFilter(labels=("dog",)))
    assert len(events.items) == opened
    assert (await backfill.requests.estimate("default", DOGS)).stretches == 0
    assert (await backfill.requests.create("default", DOGS)).state is OperationState.SUCCEEDED
    # Cats are still owed, and nothing of another tenant was touched.
    assert {each.label for each in await _unsought(backfill, "default")} == {"cat"}
    assert {each.label for each in await _unsought(backfill, "other")} == {"cat", "dog"}


async def _unsought(backfill: BackfillFixture, tenant: str) -> tuple[DisabledClassSpan, ...]:
    cameras = ["gate", "yard", "vault"]
    return await backfill.requests.disabled_classes(tenant, cameras, T0, NOW_US)


async def test_repeated_backfill_replaces_earlier_results(
    env: EventsFixture, backfill: BackfillFixture
) -> None:
    await backfill.requests.create("default", ONE)
    due_range = await backfill.queue.next(EVERY)
    assert due_range is not None
    first = first_in(due_range)
    await backfill.queue.save_result(due_range, found(due_range, first, first + 3))
    # A late window, from an analyst that does not know of the backfill.
    await DisabledClassLog(env.database, lambda _: {"dog"}).save([due_range.windows[0]])
    again = await backfill.queue.next(EVERY)
    assert again == due_range
    await backfill.queue.save_result(again, found(again, first))
    events = await env.queries.events("default", EventFilter(labels=("dog",)))
    assert [event.start_us for event in events.items] == [window_at(first).start_us]


async def test_backfill_ignores_objects_known_under_a_similar_class(
    env: EventsFixture, backfill: BackfillFixture
) -> None:
    await backfill.requests.create("default", ONE)
    due_range = await backfill.queue.next(EVERY)
    assert due_range is not None
    first = first_in(due_range)
    await env.windows.write(make_result(first, make_contribution(first, first, label="sheep")))
    await env.windows.write(
        make_result(first + 3, make_contribution(first + 3, first + 3, label="person"))
    )
    await backfill.queue.save_result(due_range, found(due_range, first, first + 3))
    events = await env.queries.events("default", EventFilter(labels=("dog", "sheep")))
    assert sorted((each.label, each.start_us) for each in events.items) == [
        ("dog", window_at(first + 3).start_us),
        ("sheep", window_at(first).start_us),
    ]


async def test_backfill_request_is_idempotent_cancellable_and_private(
    env: EventsFixture, backfill: BackfillFixture
) -> None:
    operations = OperationStore(env.database)
    one = await backfill.requests.create("default", DOGS, key="mine")
    assert await backfill.requests.create("default", DOGS, key="mine") == one
    with pytest.raises(InvalidEventRequest, match="another request"):
        await backfill.requests.create("default", replace(DOGS, labels=("cat",)), key="mine")
    with pytest.raises(EventsNotFound):
        await backfill.requests.get("other", one.id)
    with pytest.raises(OperationNotFound):
        await operations.cancel("other", one.id)
    assert (await operations.cancel("default", one.id)).state is OperationState.CANCELLED
    assert await backfill.queue.next(EVERY) is None
    assert (await operations.cancel("default", one.id)).state is OperationState.CANCELLED


async def test_backfill_takes_only_ranges_of_own_partitions(
    env: EventsFixture, backfill: BackfillFixture
) -> None:
    await backfill.requests.create("default", DOGS)
    others = set(EVERY) - {GATE.partition, YARD.partition}
    assert await backfill.queue.next(others) is None
    [waits] = await OperationStore(env.database).newest("default")
    assert waits.state is OperationState.QUEUED


async def test_newest_range_is_analysed_at_once_and_again_at_its_end(
    env: EventsFixture, backfill: BackfillFixture
) -> None:
    begun = await backfill.requests.create("default", ONE)
    queue = BackfillQueue(env.database, clock := FakeClock(FULL_US + 100 * S))

    async def dog_count() -> int:
        return len((await env.queries.events("default", EventFilter(labels=("dog",)))).items)

    early = await queue.next(EVERY)
    assert early is not None
    first = first_in(early)
    await queue.save_result(early, found(early, first))
    assert (await dog_count(), await queue.next(EVERY)) == (1, None)
    clock.advance(SPAN_US)
    whole = await queue.next(EVERY)
    assert whole == replace(early, is_unfinished=False)
    await queue.save_result(whole, found(whole, first, first + 3))
    assert await queue.save_result(early, found(early, first)) is None
    assert (await dog_count(), await queue.next(EVERY)) == (2, None)
    done = await backfill.requests.get("default", begun.id)
    assert (done.state, done.stretches, done.events) == (OperationState.SUCCEEDED, 1, 2)


async def test_backfill_without_a_readable_window_fails(env, backfill) -> None:
    begun = await backfill.requests.create("default", DOGS)
    operations, shares = OperationStore(env.database), []
    while due_range := await backfill.queue.next(EVERY):
        gone = Found(objects=(), looked=0, unreadable=len(due_range.windows), cost_us=0)
        await backfill.queue.save_result(due_range, gone)
        shares.append((await operations.get("default", begun.id)).progress)
    assert shares == [(n + 1) / len(shares) for n in range(begun.plan.stretches)]
    done = await backfill.requests.get("default", begun.id)
    assert done.state is OperationState.FAILED
    assert "40 windows" in done.error


class EarlierMigrations(MigrationPackage):
    def migrations(self):
        return list(takewhile(lambda m: m.name != "backfill_operations", super().migrations()))


async def test_stored_backfills_become_operations_and_go_on(postgres) -> None:
    installation = Installation(
        postgres, (FLEET_MIGRATIONS, EarlierMigrations("events", "insight"))
    )
    await installation.migrate()
    plan = {"stretches": 4, "windows": 9, "looks": 3, "core_s": 1, "wall_s": 2, "basis": ""}
    ids = {state: str(uuid4()) for state in ("running", "cancelled")}
    installation.migrations = (FLEET_MIGRATIONS, EVENTS_MIGRATIONS)
    async with installation.database() as database, installation.control() as control:
        for state, id_ in ids.items():
            async with database.for_tenant("default") as transaction:
                await transaction.execute(
                    "insert into backfill values "
                    "('default', $1::text::uuid, $2, $2, '{}', '{dog}', $3, $4, $5, 1)",
                    id_,
                    state,
                    DOGS.from_us,
                    DOGS.to_us,
                    plan,
                )
        await control.migrate()
        requests = BackfillRequestStore(database, 1)
        for state, id_ in ids.items():
            same = await requests.create("default", DOGS, key=state)
            assert (same.id, same.state, same.progress) == (id_, state, 0.25)
        assert await BackfillQueue(database, FakeClock(NOW_US)).next(EVERY) is None
        states = {each.id: each.state for each in await OperationStore(database).newest("default")}
        assert states == {ids["running"]: "succeeded", ids["cancelled"]: "cancelled"}
