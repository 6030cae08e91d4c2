"""Sends the tasks that wait for a worker in batches, because a message costs more than its content.

No task waits for a batch to fill: a free worker gets its share of the tasks that are there.
With many workers this process is often busy when one answers, so each gets a second batch ahead.
A task of a camera whose decoder is open in a worker waits a moment for that worker.
"""

import asyncio
from collections import deque
from collections.abc import Callable, Hashable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import partial

from kilocam.analysis.errors import AnalysisError, WorkerError
from kilocam.analysis.workers.ipc import Answer, WorkerTask, unpack_answer
from kilocam.analysis.workers.worker_pool import WorkerPool
from kilocam.core.cache import Cache

_FEW_WORKERS = 4
PATIENCE_S = 0.12
"""How long a task waits for the worker that has its camera's decoder open. Then any free worker
takes it, and decodes again from the key frame."""
_MAX_PASSED_S = 1.0
"""A task that has waited this much longer than `PATIENCE_S` is next. Newer tasks no longer overtake
it just because their own worker is idle."""
_MAX_OWN_BATCH = 3
"""The most tasks with open decoders in one batch. Such tasks can be slow, and the answers of a
batch arrive only together."""
_MAX_CAMERAS = 20_000


def batches_per_worker(workers: int) -> int:
    """How many batches a worker holds at once. Two keep it busy, but delay urgent tasks."""
    return 1 if workers <= _FEW_WORKERS else 2


@dataclass(frozen=True, slots=True, eq=False)
class _Waiting[Task]:
    """A task that no worker has yet."""

    task: Task
    answer: asyncio.Future[Answer | None]
    pid: int | None
    """Process id of the worker that has the camera's decoder open; None if any worker will do."""
    until_s: float
    """The event loop's time from which any worker may take the task."""


class TaskBatcher[Task: WorkerTask, Outcome]:
    """Runs tasks in a worker pool, in batches (`TaskWorkers`); `run` it until it is cancelled.

    The caller limits the length of batches by the number of tasks that it passes in at a time.

    Args:
        pool: the workers.
        camera_of: gives a task's camera if the worker of that camera's last task should get it.
    """

    def __init__(
        self,
        pool: WorkerPool[Task, Outcome],
        camera_of: Callable[[Task], Hashable | None] = lambda _: None,
    ) -> None:
        self._pool = pool
        self._camera_of = camera_of
        self._workers = Cache[Hashable, int](_MAX_CAMERAS)
        """The process id of each camera's last worker."""
        self._waiting_for_own: list[_Waiting[Task]] = []
        self._waiting_for_any: deque[_Waiting[Task]] = deque()
        self._batches = batches_per_worker(pool.options.workers)
        self._unanswered = 0
        self._has_tasks = asyncio.Event()

    async def do(self, task: Task) -> Outcome:
        """Run a task; raises the errors of `WorkerPool.do`."""
        future: asyncio.Future[Answer | None] = asyncio.get_running_loop().create_future()
        camera, until_s = self._camera_of(task), future.get_loop().time() + PATIENCE_S
        pid = None if camera is None else self._workers.get(camera)
        queue = self._waiting_for_any if pid is None else self._waiting_for_own
        queue.append(_Waiting(task, future, pid, until_s))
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
            pid, taken = self._take_own()
            if not taken:
                # With a larger share, some workers would get none.
                share = self._unanswered // (self._pool.size * self._batches)
                count = min(share or 1, len(self._waiting_for_any))
                taken = [self._waiting_for_any.popleft() for _ in range(count)]
            if not taken:
                await self._wait_for_change()
            elif batch := [each for each in taken if not each.answer.cancelled()]:
                await self._send(batch, pid)

    def _take_own(self) -> tuple[int | None, list[_Waiting[Task]]]:
        """Take tasks that wait for a particular worker; returns its process id and the tasks.

        These are tasks whose worker is idle. Otherwise it is one task that has waited too long, for
        any worker (id None). Nothing overtakes a task that is `_MAX_PASSED_S` overdue.
        """
        waiting, now_s = self._waiting_for_own, asyncio.get_running_loop().time()
        if not waiting or not self._pool.has_room:
            return None, []
        until_s, overdue_s = waiting[0].until_s, now_s - _MAX_PASSED_S
        if self._waiting_for_any and self._waiting_for_any[0].until_s <= min(until_s, overdue_s):
            return None, []
        in_turn = waiting[:1] if until_s <= overdue_s else waiting
        pid = next(
            (each.pid for each in in_turn if each.pid and self._pool.is_idle(each.pid)), None
        )
        taken = [each for each in waiting if each.pid == pid][:_MAX_OWN_BATCH]
        if not taken and until_s <= now_s:
            taken = waiting[:1]
        self._waiting_for_own = [each for each in waiting if each not in taken]
        return pid, taken

    async def _wait_for_change(self) -> None:
        """Wait for a new task, or until a task has waited long enough for its own worker.

        A worker that becomes free needs no signal: its sender fetches the next tasks itself.
        """
        self._has_tasks.clear()
        if not self._waiting_for_own:
            await self._has_tasks.wait()
            return
        now_s, until_s = asyncio.get_running_loop().time(), self._waiting_for_own[0].until_s
        with suppress(TimeoutError):
            async with asyncio.timeout_at(until_s if until_s > now_s else now_s + PATIENCE_S):
                await self._has_tasks.wait()

    def _remember(self, tasks: Sequence[Task], pid: int) -> None:
        for camera in map(self._camera_of, tasks):
            if camera is not None:
                self._workers.put(camera, pid)

    async def _send(self, batch: Sequence[_Waiting[Task]], pid: int | None) -> None:
        answers: Sequence[Answer | AnalysisError | None]
        try:
            tasks = [each.task for each in batch]
            answers = await self._pool.attempt(
                tasks,
                may_follow=self._batches > 1,
                prefers=pid,
                on_taken=partial(self._remember, tasks),
            )
        except WorkerError:
            answers = [None] * len(batch)
        except AnalysisError as error:
            answers = [error] * len(batch)
        for future, answer in zip((each.answer for each in batch), answers, strict=True):
            if future.cancelled():
                continue
            if isinstance(answer, AnalysisError):
                future.set_exception(answer)
            else:
                future.set_result(answer)
