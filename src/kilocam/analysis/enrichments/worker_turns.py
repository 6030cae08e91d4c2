"""Lets workers take turns in memory, on a machine that cannot hold their models together."""

import asyncio
import time
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from typing import Any, override

from kilocam.analysis.workers.ipc import WorkerTask
from kilocam.analysis.workers.worker_pool import PoolOptions, WorkerPool

TURN_S = 15.0
"""Long against the start of a worker, and short against the minute after which requests expire."""


class WorkerTurns:
    """Of its pools, only one has a worker at a time. `Any`: they have different tasks."""

    def __init__(self, turn_s: float = TURN_S) -> None:
        self._turn_s = turn_s
        self._holder: WorkerPool[Any, Any] | None = None
        self._ends_s = 0.0
        self._working, self._next_in_line = asyncio.Lock(), asyncio.Lock()

    @asynccontextmanager
    async def turn_of(self, pool: WorkerPool[Any, Any]) -> AsyncIterator[None]:
        """Wait for the end of another pool's turn and of its task, and stop its worker."""
        while True:
            async with self._working:
                if self._holder is pool:
                    yield
                    return
            async with self._next_in_line:
                if self._holder is not pool:
                    await asyncio.sleep(max(0.0, self._ends_s - time.monotonic()))
                    await self._hand_to(pool)

    async def _hand_to(self, pool: WorkerPool[Any, Any]) -> None:
        async with self._working:
            if self._holder is not None:
                await self._holder.stop_idle()
            self._holder, self._ends_s = pool, time.monotonic() + self._turn_s


class AlternatingPool[Task: WorkerTask, Outcome](WorkerPool[Task, Outcome]):
    """A pool whose tasks wait for its turn."""

    def __init__(self, command: Sequence[str], options: PoolOptions, turns: WorkerTurns) -> None:
        super().__init__(command, options)
        self._turns = turns

    @override
    async def do(self, task: Task) -> Outcome:
        async with self._turns.turn_of(self):
            return await super().do(task)
