"""Steps, leases, retries, delays, cancelling and undoing, over a real database."""

import asyncio
from dataclasses import dataclass

import pytest
import pytest_asyncio
from testlib.postgres import Installation

from kilocam.core.background import in_background
from kilocam.core.database import DatabaseUnavailable
from kilocam.core.operations import (
    Finished,
    NewOperation,
    NextStep,
    OperationConflict,
    OperationFailed,
    OperationInterrupted,
    OperationKind,
    OperationNotFound,
    OperationRefused,
    OperationStore,
    OperationWorker,
    insert_operation,
)
from kilocam.core.operations.store import MAX_OPEN
from kilocam.core.operations.worker import MAX_CRASHES, MAX_RUNNING_ALIKE

pytestmark = pytest.mark.asyncio


@dataclass
class Tenant:
    store: OperationStore

    def worker(self, step, undo=None, name=""):
        worker = OperationWorker(self.store, name)
        worker.add(OperationKind("count", step, undo))
        return worker

    async def order(self, **given):
        return (await self.store.create("acme", NewOperation("count", **given))).id

    async def end(self, id_, tenant="acme"):
        async with asyncio.timeout(60):
            return [each async for each in self.store.follow(tenant, id_)][-1]

    async def sql(self, text):
        async with self.store.transaction("acme") as transaction:
            return await transaction.fetchval(text)


@pytest_asyncio.fixture
async def acme(postgres, monkeypatch):
    for module in ("store", "run", "worker"):
        monkeypatch.setattr(f"kilocam.core.operations.{module}.POLL_S", 0.02)
    monkeypatch.setattr("kilocam.core.operations.run._FIRST_RETRY_S", 0.02)
    installation = Installation(postgres)
    await installation.prepare()
    async with installation.database() as database:
        for name in ("acme", "other"):
            await database.place_tenant(name)
        yield Tenant(OperationStore(database))


class Waiting:
    """A step that stores a checkpoint and never ends."""

    def __init__(self, **given):
        self.runs, self.undone, self._given = asyncio.Queue(), [], given

    async def step(self, run):
        await run.save(NextStep({"file": "a"}, 0.5, **self._given))
        self.runs.put_nowait(run)
        await asyncio.Event().wait()

    async def undo(self, run):
        self.undone.append(run.checkpoint)


async def echo(run):
    return Finished({**run.input, **run.checkpoint})


async def test_restarted_worker_continues_from_the_checkpoint(acme):
    id_, waiting = await acme.order(input={"secret": 1}), Waiting()
    async with in_background(acme.worker(waiting.step, name="m/api-0").run()):
        await waiting.runs.get()
    await acme.sql("update operation set due = now() + interval '14 s'")
    async with in_background(acme.worker(echo, name="m/api-0").run()):
        end = await acme.end(id_)
    assert (end.state, end.progress, end.result) == ("succeeded", 1, {"secret": 1, "file": "a"})
    assert await acme.sql("select input || checkpoint from operation") == {}


async def test_replaced_worker_changes_nothing(acme):
    id_, first, second = await acme.order(), Waiting(), Waiting()
    async with in_background(acme.worker(first.step).run()):
        frozen = await first.runs.get()
    await acme.sql("update operation set due = now()")
    async with in_background(acme.worker(second.step).run()):
        await second.runs.get()
        with pytest.raises(OperationInterrupted):
            await frozen.end_step(Finished())
        with pytest.raises(OperationInterrupted):
            await frozen.keep_lease()
        await frozen.fail({"status": 409, "detail": "late"}, is_permanent=True)
        found = await acme.store.get("acme", id_)
    assert (found.state, found.ending, found.error) == ("running", None, None)


async def test_cancel_stops_the_step_and_undoes_it(acme):
    id_, waiting = await acme.order(), Waiting()
    delayed = await acme.order(delay_s=3600)
    async with in_background(acme.worker(waiting.step, waiting.undo).run()):
        await waiting.runs.get()
        await acme.store.cancel("acme", id_)
        assert (await acme.end(id_)).state == "cancelled"
        assert (await acme.store.cancel("acme", delayed)).state == "cancelled"
    assert waiting.undone == [{"file": "a"}]


async def test_final_operation_is_neither_cancelled_nor_given_up(acme):
    async def step(run):
        await run.save(NextStep({}, is_final=True))
        with pytest.raises(OperationConflict, match="no longer"):
            await acme.store.cancel("acme", run.id)
        if run.attempt < 3:
            raise OperationFailed("not yet")
        return Finished()

    end = await acme.worker(step).finish("acme", await acme.order(max_failures=1))
    assert (end.state, end.error) == ("succeeded", None)


async def test_failures_are_tried_again_and_the_last_one_is_undone(acme):
    attempts, undone = [], []

    async def step(run):
        await run.save(NextStep({"file": "a"}))
        attempts.append(run.id)
        raise OperationFailed("no footage") if run.input else ValueError("a password")

    async def undo(run):
        undone.append(run.id)
        if undone.count(run.id) == 1:
            raise OSError("the disk is away")

    passing, lasting = await acme.order(max_failures=3), await acme.order(input={"lasts": True})
    async with in_background(acme.worker(step, undo).run()):
        ends = [await acme.end(each) for each in (passing, lasting)]
    assert [(e.state, attempts.count(e.id), undone.count(e.id)) for e in ends] == [
        ("failed", 3, 2),
        ("failed", 1, 2),
    ]
    assert "password" not in ends[0].error["detail"]
    assert ends[1].error["detail"] == "no footage"


async def test_tenant_does_not_learn_the_address_of_a_database(acme):
    async def step(run):
        raise DatabaseUnavailable("db.example:5432 does not answer")

    end = await acme.worker(step).finish("acme", await acme.order(max_failures=1))
    assert end.error["status"] == 503
    assert "db.example" not in end.error["detail"]


async def test_operation_that_keeps_ending_its_worker_fails(acme):
    id_ = await acme.order()
    await acme.sql(f"update operation set worker = 'dead', crashes = {MAX_CRASHES - 1}")
    assert (await acme.worker(echo).finish("acme", id_)).state == "failed"


async def test_delay_gives_up_the_lease_and_a_result_expires(acme):
    expired = asyncio.Queue()

    async def step(run):
        if not run.checkpoint:
            return NextStep({"file": "a"}, delay_s=0.05)
        return Finished({"url": "a"}, undo_after_s=0.05)

    await acme.order()
    async with in_background(acme.worker(step, expired.put).run()):
        run = await expired.get()
    assert (run.attempt, run.checkpoint, run.record.state) == (3, {"file": "a"}, "succeeded")


async def test_one_key_makes_one_operation(acme):
    ids = await asyncio.gather(*(acme.order(key="k", fingerprint="a") for _ in range(10)))
    assert len(set(ids)) == 1
    with pytest.raises(OperationRefused, match="Idempotency-Key"):
        await acme.order(key="k", fingerprint="b")


async def test_busy_tenant_neither_holds_up_nor_shows_to_another(acme):
    waiting = Waiting()
    async with acme.store.transaction("acme") as transaction:
        for _ in range(MAX_OPEN):
            await insert_operation(transaction, "acme", NewOperation("count"))
    with pytest.raises(OperationConflict, match="open operations"):
        await acme.order()
    other = await acme.store.create("other", NewOperation("count"))
    assert await acme.sql("select count(*) from due_operations('{count}', '1 h')") == 0
    with pytest.raises(OperationNotFound):
        await acme.store.cancel("acme", other.id)
    worker = acme.worker(lambda run: echo(run) if run.tenant == "other" else waiting.step(run))
    async with in_background(worker.run()):
        assert (await acme.end(other.id, "other")).state == "succeeded"
    assert waiting.runs.qsize() <= MAX_RUNNING_ALIKE


async def test_restart_begins_no_further_operations(acme):
    inherited, waiting = {await acme.order() for _ in range(MAX_RUNNING_ALIKE)}, Waiting()
    await acme.sql("update operation set worker = 'm/api-0', due = now() + interval '14 s'")
    later = await acme.order()
    async with in_background(acme.worker(waiting.step, name="m/api-0").run()):
        assert {(await waiting.runs.get()).id for _ in inherited} == inherited
        assert (await acme.store.get("acme", later)).state == "queued"
