"""Finds due operations in each shard, and runs their steps or their undo under a lease."""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Coroutine
from contextlib import nullcontext
from dataclasses import dataclass

from kilocam.core import ConfigError, KilocamError, RetryDelay
from kilocam.core.background import cancel_tasks, run_together, wait_for_event
from kilocam.core.database import SYSTEM, Row
from kilocam.core.operations.errors import OperationFailed, OperationInterrupted, OperationNotFound
from kilocam.core.operations.run import OperationRun
from kilocam.core.operations.store import POLL_S, SQL, OperationStore, map_operation_errors
from kilocam.core.operations.types import LEASE_S, Finished, NextStep, OperationRecord, Values
from kilocam.core.tracing import continued_span

IDLE_S = LEASE_S
"""Between searches while nothing is due. A process begins its own orders at once."""
MAX_RUNNING = 16
MAX_RUNNING_ALIKE = 2
"""Of one tenant and kind, so that neither a tenant nor its exports take all places."""
MAX_CRASHES = 100
"""An operation that ends its worker each time must not do so for ever."""
_log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class OperationKind:
    """The work of one kind. Both functions may be cancelled at any moment, and are repeated."""

    name: str
    step: Callable[[OperationRun], Awaitable[NextStep | Finished]]
    undo: Callable[[OperationRun], Awaitable[None]] | None = None


def _describe_error(error: Exception) -> Values:
    if not isinstance(error, KilocamError):
        _log.error("unhandled %s", type(error).__name__, exc_info=error)
        return {"status": 500, "detail": "internal error; see the server's log"}
    is_permanent = isinstance(error, OperationFailed | ConfigError)
    return {"status": 409 if is_permanent else 503, "detail": str(error)}


class OperationWorker:
    """Runs the operations of some kinds; any number of processes may have one.

    Args:
        store: the operations.
        name: machine and process. After a restart, the worker takes that name's leases at once.
        describe: the problem details of an error; one with a status below 500 is not tried again.
    """

    def __init__(
        self,
        store: OperationStore,
        name: str = "",
        describe: Callable[[Exception], Values] = _describe_error,
    ) -> None:
        self._store, self._name, self._describe = store, name, describe
        self._kinds: dict[str, OperationKind] = {}
        self._tasks: dict[tuple[str, str, str], asyncio.Task[None]] = {}
        """By tenant, kind and id."""
        self._wakes = {shard: asyncio.Event() for shard in store.database.shard_names}

    def add(self, kind: OperationKind) -> None:
        """Also run this kind."""
        self._kinds[kind.name] = kind

    def wake(self) -> None:
        """Look for due operations now."""
        for each in self._wakes.values():
            each.set()

    async def run(self) -> None:
        """Work until cancelled; a dead shard holds up no other."""
        try:
            await run_together(*map(self._watch, self._wakes))
        finally:
            await cancel_tasks(list(self._tasks.values()))

    async def finish(self, tenant: str, id_: str, *, failures: int = 0) -> OperationRecord:
        """Wait for an operation's end, and work on it whenever it is due, without a queue.

        It also returns if the undo has failed once, which may go on for long. With `failures`, it
        also returns when a final operation has failed that number of times in a row.
        """
        record = await self._store.get(tenant, id_)
        while record.is_open and not (record.ending and record.failures):
            if record.is_final and 0 < failures <= record.failures:
                break
            if record.kind in self._kinds:
                await asyncio.wait([self._start(tenant, record.kind, id_)])
            if (record := await self._store.get(tenant, id_)).is_open:
                await asyncio.sleep(POLL_S)
        return record

    async def _watch(self, shard: str) -> None:
        delay = RetryDelay(
            _log, f"finding operations in shard {shard}", first_s=1, longest_s=IDLE_S
        )
        wake, inherits = self._wakes[shard], bool(self._name)
        while True:
            wake.clear()
            try:
                rows = await self._store.due(shard, list(self._kinds))
            except Exception as error:  # noqa: BLE001 - the edge of a task; `wait` logs it
                await delay.wait(error)
                continue
            delay.succeeded()
            # Inherited ones take their places first, or each crash would add to the load.
            for row in sorted(rows, key=lambda each: each["worker"] != self._name):
                is_inherited = inherits and row["worker"] == self._name
                if is_inherited or (row["due_s"] <= 0 and self._has_place(row)):
                    self._start(row["tenant"], row["kind"], row["id"], is_inherited=is_inherited)
            inherits = False
            waits_s = [row["due_s"] if row["due_s"] > 0 else 1.0 for row in rows]
            await wait_for_event(wake, min([IDLE_S, *waits_s]))

    def _has_place(self, row: Row) -> bool:
        alike = sum(key[:2] == (row["tenant"], row["kind"]) for key in self._tasks)
        return row["is_ending"] or (alike < MAX_RUNNING_ALIKE and len(self._tasks) < MAX_RUNNING)

    def _start(
        self, tenant: str, kind: str, id_: str, *, is_inherited: bool = False
    ) -> asyncio.Task[None]:
        if (key := (tenant, kind, id_)) not in self._tasks:
            self._tasks[key] = asyncio.create_task(self._work(*key, is_inherited=is_inherited))
        return self._tasks[key]

    async def _work(self, tenant: str, kind: str, id_: str, *, is_inherited: bool) -> None:
        """Make attempts while the operation is due; its undo is an attempt of its own."""
        has_worked = False
        try:
            while claimed := await self._claim(tenant, id_, is_inherited=is_inherited):
                has_worked, is_inherited = True, False
                await self._attempt(self._kinds[kind], claimed)
        except OperationNotFound:
            pass  # its tenant was erased
        except KilocamError as error:
            _log.warning("operation %s of tenant %s waits: %s", id_, tenant, error)
        finally:
            del self._tasks[tenant, kind, id_]
            if has_worked:
                self.wake()

    async def _claim(self, tenant: str, id_: str, *, is_inherited: bool) -> Row | None:
        async with self._store.transaction(tenant) as transaction:
            return await transaction.fetchrow(
                SQL["claim"], tenant, id_, self._name, LEASE_S, is_inherited
            )

    async def _attempt(self, kind: OperationKind, claimed: Row) -> None:
        run = OperationRun(self._store, claimed)
        try:
            # A tenant reads the text of the error; only the installation's owner may see addresses.
            with nullcontext() if run.tenant == SYSTEM else map_operation_errors():
                await _first_to_end(_perform(kind, run, claimed), run.keep_lease())
        except OperationInterrupted:
            await run.release()
        except Exception as error:  # noqa: BLE001 - the edge of a task; stored and logged
            with continued_span(f"{kind.name} failure", claimed["trace"], {}):
                problem = self._describe(error)
                _log.warning(
                    "operation %s (%s) of tenant %s: %s",
                    run.id,
                    kind.name,
                    run.tenant,
                    problem["detail"],
                )
            await run.fail(problem, is_permanent=problem["status"] < 500)


async def _perform(kind: OperationKind, run: OperationRun, claimed: Row) -> None:
    """Undo the work, or run steps until the last one or a delay."""
    names = {"kilocam.tenant": run.tenant, "kilocam.operation": run.id}
    if run.is_undo:
        if kind.undo:
            with continued_span(f"{kind.name} undo", claimed["trace"], names):
                await kind.undo(run)
        await run.end_undo()
        return
    if claimed["crashes"] >= MAX_CRASHES and not run.record.is_final:
        raise OperationFailed(f"its process ended {MAX_CRASHES} times: see the server's log")
    while True:
        with continued_span(f"{kind.name} step", claimed["trace"], names):
            await run.end_step(outcome := await kind.step(run))
        if isinstance(outcome, Finished) or outcome.delay_s:
            return


async def _first_to_end(*work: Coroutine[object, object, None]) -> None:
    """Run all until one ends, and raise its error once the others have stopped."""
    tasks = [asyncio.create_task(each) for each in work]
    try:
        done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
    finally:
        await cancel_tasks(tasks)
    next(task for task in tasks if task in done).result()
