"""A pool of worker processes: it starts them, hands out tasks and replaces failed workers.

A worker is replaced after a crash, a missed deadline, a number of tasks or when it uses too much
memory. After its number of tasks it works on until a successor has started. Only one successor
starts at a time; otherwise all workers would be replaced together and analysis would pause. A task
that fails with its worker is repeated once in another one. Footage that cannot be decoded does not
count as a failure of the worker.

A pool with `min_workers` uses more of them only while the load needs them (`follow_load`).
"""

import asyncio
import contextlib
import logging
import math
import os
import sys
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Self

from kilocam.analysis.canary.comparison import ComparisonOutcome, ComparisonTask
from kilocam.analysis.detection.pipeline import AnalysisOutcome, AnalysisTask
from kilocam.analysis.errors import ModelError, WorkerError, WorkerStartError
from kilocam.analysis.workers.ipc import (
    Answer,
    BatchDone,
    WorkerFailed,
    WorkerReady,
    WorkerTask,
    read_answer,
    unpack_answer,
    write_tasks,
)
from kilocam.core.background import cancel_tasks
from kilocam.core.child_process import ChildProcess, start_process
from kilocam.core.machine.demand import ProcessDemand
from kilocam.core.machine.heap import COMPACT_HEAP
from kilocam.core.machine.process_progress import ProgressDeadline, progress_timeout
from kilocam.core.machine.resources import machine_cores
from kilocam.core.types.accelerators import GRAPHICS_ACCELERATORS, split_accelerator

_log = logging.getLogger(__name__)

_DISCONNECTED = (asyncio.IncompleteReadError, ConnectionError, EOFError)


@dataclass(frozen=True, slots=True, kw_only=True)
class PoolOptions:
    """Number of workers, their deadlines and limits."""

    workers: int = field(default_factory=lambda: math.ceil(machine_cores()))
    """The most worker processes; by default one for each core."""
    min_workers: int | None = None
    """Workers beyond this number start after `grow_after_s` of high load, and each ends after
    `shrink_after_s` of low load. None: all start with their first task, and stay."""
    grow_after_s: float = 1.0
    shrink_after_s: float = 60.0
    idle_s: float | None = None
    """All workers end after this time without a task, which frees their models. None: they stay."""
    start_s: float = 60.0
    """How long a worker that loads its models may go without progress."""
    task_s: float = 20.0
    stop_s: float = 2.0
    max_tasks: int = 100_000
    max_rss_bytes: int = 1024**3

    def for_command(self, command: Sequence[str]) -> Self:
        """These options, with a longer start and more memory if the command uses a graphics card.

        A graphics driver takes gigabytes, and may compile the network for minutes.
        """
        if split_accelerator(command)[0] not in GRAPHICS_ACCELERATORS:
            return self
        return replace(self, start_s=self.start_s + 900, max_rss_bytes=6 * self.max_rss_bytes)


@dataclass(slots=True)
class PoolCounts:
    """Workers started and replaced so far, by cause."""

    started: int = 0
    crashed: int = 0
    overdue: int = 0
    recycled: int = 0


def worker_command(models: Path, kind: str = "look", *names: str) -> tuple[str, ...]:
    """Command that starts a worker of the kind `look` or `compare`, with detectors of a folder."""
    return (sys.executable, "-m", "kilocam.analysis.workers.worker", kind, str(models), *names)


class WorkerPool[Task: WorkerTask, Outcome]:
    """Runs tasks of one kind in `options.workers` processes; an async context manager."""

    def __init__(self, command: Sequence[str], options: PoolOptions | None = None) -> None:
        self.options = (options or PoolOptions()).for_command(command)
        self.counts = PoolCounts()
        self._command = tuple(command)
        self.size = min(self.options.min_workers or self.options.workers, self.options.workers)
        """The number of workers that may have a task at the same time now."""
        self.max_size: Callable[[], int] = lambda: self.options.workers
        """Gives the largest `size` to which the pool may grow under load."""
        self.grow_after_s: Callable[[], float] = lambda: self.options.grow_after_s
        """Gives how long high load must last before a worker is added, so that a short peak adds
        none."""
        self._done_s = 0.0
        self._busy_since_s: dict[_WorkerProcess, float] = {}
        self._taken_slots = 0
        # The lock serves waiting tasks in order. Otherwise a task that returns a worker could take
        # it again before them.
        self._first_in_line, self._has_room = asyncio.Lock(), asyncio.Event()
        self._idle: list[_WorkerProcess] = []
        self._all: set[_WorkerProcess] = set()
        self._stopping: set[_WorkerProcess] = set()
        """Workers that were told to stop. One stays here if the wait for its end is cancelled."""
        self._replacement: asyncio.Task[None] | None = None
        self._idle_timer: asyncio.Task[None] | None = None
        self._used_s = 0.0

    async def __aenter__(self) -> Self:
        """Start one worker, so that a missing model is reported at once; others start on demand."""
        await self.keep_started()
        return self

    async def __aexit__(self, *_: object) -> None:
        await cancel_tasks([each for each in (self._replacement, self._idle_timer) if each])
        workers = self._all | self._stopping
        await asyncio.gather(*(self._stop(worker, self.options.stop_s) for worker in workers))

    @property
    def busy_s(self) -> float:
        """The time that workers have spent on tasks, those in progress included."""
        now_s = time.monotonic()
        return self._done_s + sum(now_s - since_s for since_s in self._busy_since_s.values())

    async def follow_load(self) -> None:
        """Start and end the workers beyond `min_workers` as the load changes, until cancelled.

        Returns at once if the pool has a fixed size.
        """
        options = self.options
        demand = ProcessDemand(
            least=self.size,
            most=options.workers,
            grow_after_s=options.grow_after_s,
            shrink_after_s=options.shrink_after_s,
        )
        while demand.least < options.workers:
            busy_s, began_s = self.busy_s, time.monotonic()
            await asyncio.sleep(options.grow_after_s)
            demand.most, demand.grow_after_s = self.max_size(), self.grow_after_s()
            now_s = time.monotonic()
            wanted = demand.wanted(self.size, (self.busy_s - busy_s) / (now_s - began_s), now_s)
            if wanted < self.size:
                await self._shrink()
            elif not all(await asyncio.gather(*(self._grow() for _ in range(self.size, wanted)))):
                await asyncio.sleep(options.shrink_after_s)

    async def _grow(self) -> bool:
        """Add a worker once it has started, so that no task waits for its models."""
        try:
            worker = await self._start()
        except (WorkerError, ModelError) as error:
            _log.warning("a further analysis worker did not start: %s", error)
            return False
        self._idle.append(worker)
        self.size += 1
        self._has_room.set()
        return True

    async def _shrink(self) -> None:
        await self._take_slot(may_follow=False)
        self.size -= 1
        self._free_slot()
        if self._idle and len(self._all) > self.size:
            await self._stop(self._idle.pop(0), self.options.stop_s)

    def change_command(self, command: Sequence[str]) -> None:
        """Use this command for new workers; existing workers finish their task and are replaced."""
        self._command = tuple(command)

    async def keep_started(self) -> None:
        """Start a worker unless one runs, and restart the `idle_s` timer."""
        if not self._all:
            self._idle.append(await self._start())
        self._note_use()

    def _note_use(self) -> None:
        self._used_s = time.monotonic()
        if self.options.idle_s is not None and (not self._idle_timer or self._idle_timer.done()):
            self._idle_timer = asyncio.create_task(self._stop_when_idle(self.options.idle_s))

    async def _stop_when_idle(self, idle_s: float) -> None:
        while self._idle:
            if (left_s := self._used_s + idle_s - time.monotonic()) > 0 or self._taken_slots:
                await asyncio.sleep(left_s if left_s > 0 else idle_s)
            else:
                await self.stop_idle()

    async def stop_idle(self) -> None:
        """Stop each worker as soon as it is idle; the next task starts a new one."""
        for worker in self._all:
            worker.leaving = True
        idle, self._idle = self._idle, []
        await asyncio.gather(*(self._stop(worker, self.options.stop_s) for worker in idle))
        self.counts.recycled += len(idle)

    async def do(self, task: Task) -> Outcome:
        """Run a task in the next free worker.

        Raises:
            FootageError: the footage cannot be decoded.
            WorkerError: the task crashed two workers or exceeded their deadline.
            WorkerStartError: no worker could be started.
            ModelError: a worker cannot load its models.
        """
        try:
            (answer,) = await self.attempt([task])
        except WorkerError:
            (answer,) = await self.attempt([task])
        outcome: Outcome = unpack_answer(answer)
        return outcome

    def is_idle(self, pid: int) -> bool:
        """Whether a worker waits for a task."""
        return any(worker.pid == pid for worker in self._idle)

    @property
    def has_room(self) -> bool:
        """Whether a task would begin at once."""
        return self._taken_slots < self.size

    async def attempt(
        self,
        tasks: Sequence[Task],
        *,
        may_follow: bool = False,
        prefers: int | None = None,
        on_taken: Callable[[int], None] = lambda _pid: None,
    ) -> Sequence[Answer]:
        """Run tasks once, in the next free worker and within the deadline of one task.

        With `may_follow` and no free worker, they wait in the pipe of a busy one. That worker then
        continues without waiting for this process. If it fails, both of its batches do.
        The worker with the process id `prefers` is taken if it is idle; `on_taken` gets the id.

        Raises:
            WorkerError: the worker crashed, exceeded its deadline or could not be started.
            ModelError: a worker cannot load its models.
        """
        worker = await self._take_slot(may_follow=may_follow) or await self._fill_slot(prefers)
        on_taken(worker.pid)
        worker.batch_count += 1
        try:
            done = await worker.exchange(tasks, self.options.task_s)
            worker.leaving |= done.rss_bytes > self.options.max_rss_bytes
        except BaseException as error:
            # After any exception the worker may still be busy with the task, so it is stopped.
            if worker in self._all:
                await self._discard(worker, error)
            raise
        finally:
            await self._end_batch(worker)
        return done.answers

    async def _take_slot(self, *, may_follow: bool) -> _WorkerProcess | None:
        """Wait for a free slot, or with `may_follow` for a busy worker, which is returned."""
        async with self._first_in_line:
            while self._taken_slots >= self.size:
                if may_follow and (busy := [*filter(self._can_follow, self._busy_since_s)]):
                    return min(busy, key=lambda worker: worker.began_s)
                self._has_room.clear()
                await self._has_room.wait()
            self._taken_slots += 1
            return None

    def _can_follow(self, worker: _WorkerProcess) -> bool:
        stays = worker in self._all and not worker.leaving and worker.command == self._command
        return stays and worker.batch_count == 1

    async def _fill_slot(self, prefers: int | None) -> _WorkerProcess:
        try:
            worker = await self._take_worker(prefers)
        except BaseException:
            self._free_slot()
            raise
        self._busy_since_s[worker] = time.monotonic()
        return worker

    def _free_slot(self) -> None:
        self._taken_slots -= 1
        self._has_room.set()

    async def _end_batch(self, worker: _WorkerProcess) -> None:
        worker.batch_count -= 1
        stays = worker in self._all and not worker.leaving
        if stays:
            self._replace_if_old(worker)
        if worker.batch_count:
            self._has_room.set()
            return
        self._done_s += time.monotonic() - self._busy_since_s.pop(worker)
        try:
            if stays:
                self._idle.append(worker)
                self._note_use()
            elif worker in self._all:
                await self._retire(worker)
        finally:
            self._free_slot()

    def _replace_if_old(self, worker: _WorkerProcess) -> None:
        """Start a successor after `max_tasks` tasks, unless another one is starting."""
        starting = self._replacement is not None and not self._replacement.done()
        if worker.tasks >= self.options.max_tasks and not starting:
            self._replacement = asyncio.create_task(self._replace(worker))

    async def _replace(self, worker: _WorkerProcess) -> None:
        try:
            successor = await self._start()
        except (WorkerError, ModelError) as error:
            _log.warning(
                "an analysis worker is kept, because its successor did not start: %s", error
            )
            worker.tasks = 0
            return
        self._idle.insert(0, successor)
        worker.leaving = True
        if worker in self._idle:
            self._idle.remove(worker)
            await self._retire(worker)

    async def _take_worker(self, prefers: int | None) -> _WorkerProcess:
        if prefers is not None:
            self._idle.sort(key=lambda worker: worker.pid == prefers)
        while self._idle:
            worker = self._idle.pop()
            if worker.command == self._command:
                return worker
            await self._retire(worker)
        return await self._start()

    async def _start(self) -> _WorkerProcess:
        command = self._command
        try:
            process = await start_process(command, env={**COMPACT_HEAP, **os.environ})
        except OSError as error:
            raise WorkerStartError(f"cannot start a worker process: {error}") from None
        worker = _WorkerProcess(process, command)
        self._all.add(worker)
        self.counts.started += 1
        try:
            await worker.ready(self.options.start_s)
        except BaseException as error:
            await self._discard(worker, error)
            if isinstance(error, WorkerError):
                raise WorkerStartError(str(error)) from None
            raise
        return worker

    async def _discard(self, worker: _WorkerProcess, error: BaseException) -> None:
        if isinstance(error, _DeadlineExceeded):
            self.counts.overdue += 1
        elif isinstance(error, WorkerError):
            self.counts.crashed += 1
        await self._stop(worker, 0)

    async def _retire(self, worker: _WorkerProcess) -> None:
        self.counts.recycled += 1
        await self._stop(worker, self.options.stop_s)

    async def _stop(self, worker: _WorkerProcess, grace_s: float) -> None:
        self._all.discard(worker)
        self._stopping.add(worker)
        await worker.stop(grace_s)
        self._stopping.discard(worker)


AnalysisPool = WorkerPool[AnalysisTask, AnalysisOutcome]
ComparisonPool = WorkerPool[ComparisonTask, ComparisonOutcome]


class _DeadlineExceeded(WorkerError):
    """A worker did not answer in time."""


class _WorkerProcess:
    """One process with its two pipes."""

    def __init__(self, process: ChildProcess, command: tuple[str, ...]) -> None:
        self._process = process
        self.pid = process.pid
        self.command = command
        self._input, self._answers = process.stdin, process.stdout
        self.tasks = 0
        self.batch_count = 0
        """Number of batches that were sent to the worker and are not answered yet."""
        self.began_s = 0.0
        """Monotonic time at which the worker began its present batch."""
        self.leaving = False
        """The worker ends after its task: it has a successor, uses too much memory, or was asked to
        stop."""
        self._reading = asyncio.Lock()

    async def ready(self, deadline_s: float) -> None:
        """Wait until the worker has loaded its models."""
        try:
            async with progress_timeout(ProgressDeadline.of_start(self.pid, deadline_s)):
                answer = await read_answer(self._answers)
        except TimeoutError:
            raise _DeadlineExceeded(
                f"worker {self._process.pid}: not ready after {deadline_s:g} s"
            ) from None
        except _DISCONNECTED:
            raise WorkerError(f"worker {self._process.pid}: exited while it started") from None
        match answer:
            case WorkerFailed(text=text):
                raise ModelError(text)
            case WorkerReady():
                return
            case _:
                raise WorkerError(
                    f"worker {self._process.pid}: sent {answer!r} instead of a start message"
                )

    async def exchange(self, tasks: Sequence[WorkerTask], deadline_s: float) -> BatchDone:
        """Send tasks and wait for their answers; the deadline begins after earlier answers."""
        self.tasks += len(tasks)
        task = tasks[0]
        try:
            write_tasks(self._input, tasks)
            async with self._reading, asyncio.timeout(deadline_s):
                if self._input.is_closing():  # the next answer may be that of the failed batch
                    raise WorkerError(self._describe(task, "failed before the task"))
                self.began_s = time.monotonic()
                answer = await read_answer(self._answers)
        except TimeoutError:
            raise _DeadlineExceeded(
                self._describe(task, f"no answer in {deadline_s:g} s")
            ) from None
        except ValueError as error:
            raise WorkerError(self._describe(task, str(error))) from None
        except _DISCONNECTED:
            raise WorkerError(self._describe(task, "exited during the task")) from None
        if isinstance(answer, WorkerFailed):
            raise WorkerError(self._describe(task, answer.text))
        if not isinstance(answer, BatchDone):
            raise WorkerError(self._describe(task, f"sent an unexpected answer {answer!r}"))
        return answer

    def _describe(self, task: WorkerTask, problem: str) -> str:
        return f"worker {self._process.pid}, {task.what}: {problem}"

    async def stop(self, grace_s: float) -> None:
        """Close the worker's input, wait and kill it; returns after the process has exited."""
        self._input.close()
        exited = asyncio.create_task(self._process.wait())
        await asyncio.wait([exited], timeout=grace_s)
        if self._process.returncode is None:
            self._process.kill()
        await exited
        with contextlib.suppress(*_DISCONNECTED):
            await self._input.wait_closed()
