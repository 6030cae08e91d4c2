"""One attempt of a worker at an operation; each of its writes checks that it is the newest."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import NoReturn

from kilocam.core.database import Row, Transaction
from kilocam.core.operations.errors import OperationInterrupted, OperationsUnavailable
from kilocam.core.operations.store import POLL_S, SQL, OperationStore, read_record
from kilocam.core.operations.types import LEASE_S, Finished, NextStep, Values
from kilocam.core.retry import backoff

_FIRST_RETRY_S, _LONGEST_RETRY_S = 1.0, 60.0


class OperationRun:
    """What a step or an undo knows, and how it stores its outcome.

    Attributes:
        record: the state when this attempt began.
        attempt: grows with each claim.
        checkpoint: the last one that was stored; empty at first.
    """

    def __init__(self, store: OperationStore, claimed: Row) -> None:
        self._store = store
        self.record = read_record(claimed)
        self.tenant, self.id = self.record.tenant, self.record.id
        self.attempt: int = claimed["attempt"]
        self.input: Values = claimed["input"]
        self.checkpoint: Values = claimed["checkpoint"]
        self.is_undo = self.record.ending is not None or not self.record.is_open
        self._progress = self.record.progress
        self._failures = self.record.failures
        self._stored: NextStep | Finished | None = None

    def report(self, progress: float) -> None:
        """Set the progress, from 0 to 1; it is stored with the next renewal of the lease."""
        self._progress = min(1.0, max(0.0, progress))

    async def save(self, outcome: NextStep) -> None:
        """Store a checkpoint within a step, which names a side effect before it happens."""
        async with self._storing(outcome, ends_step=False):
            pass

    @asynccontextmanager
    async def transaction(self, outcome: NextStep | Finished) -> AsyncIterator[Transaction]:
        """A short transaction of the tenant that also stores `outcome`, which the step returns.

        Raises:
            OperationInterrupted: this attempt is over, so nothing is written.
        """
        async with self._storing(outcome, ends_step=True) as transaction:
            yield transaction
        self._stored, self._failures = outcome, 0

    async def end_step(self, outcome: NextStep | Finished) -> None:
        """Store the outcome of a step, unless the step has done that."""
        if outcome != self._stored:
            async with self.transaction(outcome):
                pass
        self._stored = None

    @asynccontextmanager
    async def _storing(
        self, outcome: NextStep | Finished, *, ends_step: bool
    ) -> AsyncIterator[Transaction]:
        values: tuple[object, ...]
        if isinstance(outcome, Finished):
            query, values = "succeed", (dict(outcome.result), outcome.undo_after_s)
        else:
            self.report(self._progress if outcome.progress is None else outcome.progress)
            query, checkpoint = "save", dict(outcome.checkpoint)
            values = (checkpoint, self._progress, outcome.is_final, outcome.delay_s, ends_step)
        async with self._store.transaction(self.tenant) as transaction:
            if not await transaction.fetch(SQL[query], self.tenant, self.id, self.attempt, *values):
                raise self._interruption()
            yield transaction
        if isinstance(outcome, NextStep):
            self.checkpoint = outcome.checkpoint

    async def keep_lease(self) -> NoReturn:
        """Renew the lease until it is lost or the operation is cancelled; that raises."""
        clock = asyncio.get_running_loop().time
        ends_s = clock() + LEASE_S
        while clock() < ends_s:
            await asyncio.sleep(POLL_S)
            asked_s = clock()
            try:
                async with asyncio.timeout_at(ends_s):
                    is_ending = await self._write("renew", LEASE_S, self._progress)
            except OperationsUnavailable, TimeoutError:
                continue
            if is_ending is None or (is_ending and not self.is_undo):
                break
            ends_s = asked_s + LEASE_S
        raise self._interruption()

    async def fail(self, error: Values, *, is_permanent: bool) -> None:
        """Order another attempt after a wait, or the undo."""
        if not await self._write("give_up", error, is_permanent):
            wait_s = backoff(self._failures + 1, _FIRST_RETRY_S, _LONGEST_RETRY_S)
            await self._write("retry", error, wait_s)

    async def release(self) -> None:
        """Give up the lease, so that any worker goes on at once."""
        await self._write("release")

    async def end_undo(self) -> None:
        """Note that the work has been undone."""
        await self._write("undone")

    async def _write(self, query: str, *values: object) -> object:
        async with self._store.transaction(self.tenant) as transaction:
            return await transaction.fetchval(
                SQL[query], self.tenant, self.id, self.attempt, *values
            )

    def _interruption(self) -> OperationInterrupted:
        return OperationInterrupted(f"operation {self.id} was cancelled, or its lease has ended")
