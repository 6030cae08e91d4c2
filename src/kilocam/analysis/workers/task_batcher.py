"""Sends the tasks that wait for a worker in batches, because a message costs more than its content.

No task waits for a batch to fill: a free worker gets its share of the tasks that are there.
With many workers this process is often busy when one answers, so each gets a second batch ahead.
"""

import asyncio
from collections import deque
from collections.abc import Sequence
from typing import Generic

from kilocam.analysis.errors import AnalysisError, WorkerError
from kilocam.analysis.workers.ipc import Answer, unpack_answer
from kilocam.analysis.workers.worker_pool import Outcome, Task, WorkerPool

_FEW_WORKERS = 4


def batches_per_worker(workers: int) -> int:
    """How many batches each worker has at a time. With two, an urgent task waits longer."""
    return 1 if workers <= _FEW_WORKERS else 2


class TaskBatcher(Generic[Task, Outcome]):
    """`TaskWorkers` over a pool; `run` it until it is cancelled.

    The caller limits the length of batches by the number of tasks that it passes in at a time.
    """

    def __init__(self, pool: WorkerPool[Task, Outcome]) -> None:
        self._pool = pool
        self._batches = batches_per_worker(pool.options.workers)
        self._waiting: deque[tuple[Task, asyncio.Future[Answer | None]]] = deque()
        self._unanswered = 0
        self._has_tasks = asyncio.Event()

    async def do(self, task: Task) -> Outcome:
        """Run a task; raises the errors of `WorkerPool.do`."""
        future: asyncio.Future[Answer | None] = asyncio.get_running_loop().create_future()
        self._waiting.append((task, future))
        self._has_tasks.set()
        self._unanswered += 1
        try:
            answer = await future
        finally:
            self._unanswered -= 1
        if answer is None:
            # Any task of the batch may have ended the worker, so each is repeated alone.
            (answer,) = await self._pool.attempt([task])
        outcome: Outcome = unpack_answer(answer)
        return outcome

    async def run(self) -> None:
        """Keep all workers busy until cancelled."""
        async with asyncio.TaskGroup() as senders:
            senders.create_task(self._pool.follow_load())
            for _ in range(self._pool.options.workers * self._batches):
                senders.create_task(self._send_batches())

    async def _send_batches(self) -> None:
        while True:
            while not self._waiting:
                self._has_tasks.clear()
                await self._has_tasks.wait()
            # With a larger share, some workers would get none.
            share = self._unanswered // (self._pool.size * self._batches)
            taken = [self._waiting.popleft() for _ in range(min(share or 1, len(self._waiting)))]
            if batch := [(task, future) for task, future in taken if not future.cancelled()]:
                await self._send(batch)

    async def _send(self, batch: Sequence[tuple[Task, asyncio.Future[Answer | None]]]) -> None:
        answers: Sequence[Answer | AnalysisError | None]
        try:
            tasks = [task for task, _ in batch]
            answers = await self._pool.attempt(tasks, may_follow=self._batches > 1)
        except WorkerError:
            answers = [None] * len(batch)
        except AnalysisError as error:
            answers = [error] * len(batch)
        for (_, future), answer in zip(batch, answers, strict=True):
            if future.cancelled():
                continue
            if isinstance(answer, AnalysisError):
                future.set_exception(answer)
            else:
                future.set_result(answer)
