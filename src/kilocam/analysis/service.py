"""The analysis service: reads offered windows, has workers analyse them and passes the results on.

One task reads each leased partition (`partition_reader.py`). Each analysis is a task
(`analysis_runner.py`), and `result_writer.py` stores the results. A window that cannot be analysed
is skipped with a reason. Recording does not depend on this service.
"""

import asyncio
import logging
from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from types import MappingProxyType

from kilocam.analysis.analysis_runner import AnalysisRunner
from kilocam.analysis.detection.pipeline import AnalysisOutcome, AnalysisTask
from kilocam.analysis.detection.state_store import DetectionStateStore
from kilocam.analysis.errors import FootageAwayError, FootageError, WorkerError, WorkerStartError
from kilocam.analysis.hardware_decoders import HardwareDecoders
from kilocam.analysis.interfaces import (
    AnalysisObserver,
    AnalysisSummary,
    ResultStorage,
    TaskWorkers,
    WindowSource,
)
from kilocam.analysis.options import AnalysisOptions
from kilocam.analysis.partition_reader import PartitionReader
from kilocam.analysis.result_writer import LeasedPartition, ResultWriter
from kilocam.analysis.retry import Retry
from kilocam.analysis.scheduling.scheduler import Scheduler
from kilocam.analysis.scheduling.types import (
    ActivityBaseline,
    ScheduledWindow,
    WindowCounts,
    WindowQueue,
)
from kilocam.analysis.window_spans import traced_analysis
from kilocam.analysis.workers.task_batcher import batches_per_worker
from kilocam.cameras.types.analysis_effort import Effort, EffortReport
from kilocam.core import CameraKey, Clock
from kilocam.core.background import align_pause
from kilocam.core.bus import LeaseGranted, LeaseReturnRequested, LeaseRevoked
from kilocam.events.kinds.analysis_results import SkipReason, StageCount

_log = logging.getLogger(__name__)

EXTRA_TASKS = 4
"""At least this number of analyses may be under way beyond those that the workers have. They wait
for a worker or for their key frame."""
EXTRA_TASKS_PER_BATCH = 2
"""With many workers, the number of such waiting analyses for each batch that the workers hold."""
WORK_AHEAD_US = 60_000
"""Cheap analyses are started together, up to this worker time in one batch. Longer batches would
delay an urgent window, which waits for those that have begun."""
MAX_AHEAD = 16
"""The most analyses that are started together for one batch of a worker."""
MAX_STORING = 64
"""No new analysis begins while this number of results is being written."""
MIN_WAIT_S = 0.05
"""Quiet cameras that become due within this time are analysed together."""
_MEASURE_LOAD_S = 1.0
RECOUNT_US = 2_500
"""The backlog is counted at most once in this time multiplied by the number of cameras."""


@dataclass(frozen=True, slots=True, kw_only=True)
class AnalysisStatus:
    """Counters of the service since its start, for metrics and the web page."""

    cameras: int
    windows: Counter[str]
    """Numbers of windows: `offered`, `looked` (analysed), `pending`, and `skipped_<reason>`."""
    stages: Mapping[str, StageCount]
    threshold_level: float
    """Share of quiet windows below the activity thresholds; it rises when time is short."""
    key_frames_only: bool
    """Only key frames are analysed, because time is short."""
    effort: Effort
    """The step of effort at which windows are analysed now."""
    miss_rate: tuple[float, float]
    """Bounds of the recent share of windows with motion that were skipped as quiet."""
    whole_windows: int
    """Number of windows of which further pictures were analysed and stored after the key frame."""
    retries: Mapping[str, int]
    """Number of calls that failed and were repeated, by the name of the operation."""
    last_error: str
    """Error of the last analyses if several in a row failed; else empty."""


class AnalysisService:
    """The service of one analysis process; `run` it until it is cancelled."""

    def __init__(
        self,
        *,
        source: WindowSource,
        sink: ResultStorage,
        workers: TaskWorkers[AnalysisTask, AnalysisOutcome],
        options: AnalysisOptions,
        clock: Clock,
        learnt: Mapping[CameraKey, ActivityBaseline] = MappingProxyType({}),
        observers: Sequence[AnalysisObserver] = (),
        states: DetectionStateStore | None = None,
        decoders: HardwareDecoders | None = None,
    ) -> None:
        self._source = source
        self._options = options
        self._clock = clock
        self._observers = observers
        self._scheduler = Scheduler(options.scheduler, learnt)
        self._states = states or DetectionStateStore()
        self._decoders = decoders or HardwareDecoders()
        self._runner = AnalysisRunner(
            workers=workers,
            scheduler=self._scheduler,
            states=self._states,
            decoders=self._decoders,
            options=options,
            clock=clock,
        )
        self._partitions: dict[int, LeasedPartition] = {}
        self._retry = Retry(options.write_timeout_s, longest_s=options.longest_retry_s)
        self._writer = ResultWriter(
            storage=sink,
            scheduler=self._scheduler,
            states=self._states,
            partitions=self._partitions,
            retry=self._retry,
            on_settled=self._on_settled,
            options=options.writer,
            clock=clock,
        )
        self._running: Counter[int] = Counter()
        self._analysing: Counter[WindowQueue] = Counter()
        self._cost_us: Counter[WindowQueue] = Counter()
        """Worker time spent on each queue since the load was last measured."""
        self._storing_count = 0
        self._backlog, self._backlog_counted_us = (0, 0), 0
        self._wake = asyncio.Event()
        """Set when a window may have become due, or an analysis has ended."""
        self._settled = asyncio.Event()
        """Set when a window was analysed or skipped."""
        self._reader = PartitionReader(
            source=source,
            storage=sink,
            scheduler=self._scheduler,
            writer=self._writer,
            states=self._states,
            partitions=self._partitions,
            retry=self._retry,
            options=options,
            clock=clock,
            on_offered=self._wake.set,
            wait_until_settled=self._wait_until_settled,
        )

    def status(self) -> AnalysisStatus:
        """Current counters."""
        return AnalysisStatus(
            cameras=self._scheduler.cameras,
            windows=self._scheduler.totals,
            stages=self._writer.stages,
            threshold_level=self._scheduler.threshold_level,
            key_frames_only=self._scheduler.key_frames_only,
            effort=self._scheduler.effort,
            miss_rate=self._scheduler.miss_rate,
            whole_windows=self._writer.whole_windows,
            retries=dict(self._retry.retries),
            last_error=self._writer.last_error,
        )

    def effort_report(self) -> EffortReport:
        """The step of effort and the failing cameras of this process, for the web UI."""
        return EffortReport(
            effort=self._scheduler.effort,
            highest=self._options.scheduler.effort,
            partitions=tuple(self._partitions),
            left_to_cameras=self._scheduler.left_to_cameras(),
            failing=self._writer.failing.report(),
        )

    def recheck_duty(self, key: CameraKey) -> None:
        """Call this when a camera's built-in detector reports; a window may become urgent."""
        self._scheduler.recheck_duty(key)
        self._wake.set()

    def backlog(self) -> tuple[int, int]:
        """Windows in the backlog of all cameras, and the age of the oldest in microseconds.

        Counting looks at each camera, so with thousands of cameras the answer is some seconds old.
        """
        now_us = self._clock.monotonic_us()
        if now_us - self._backlog_counted_us >= self._scheduler.cameras * RECOUNT_US:
            self._backlog_counted_us = now_us
            self._backlog = self._scheduler.backlog(self._clock.wall_us())
        return self._backlog

    def counts(self) -> dict[CameraKey, WindowCounts]:
        """Window counts of each camera in the leased partitions."""
        return self._scheduler.counts()

    @property
    def partitions(self) -> Collection[int]:
        """Leased partitions."""
        return self._partitions.keys()

    def learnt(self) -> dict[CameraKey, ActivityBaseline]:
        """Activity baselines of all cameras, for the next analysis process."""
        return self._scheduler.baselines()

    async def run(self) -> None:
        """Run until cancelled."""
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self._start_analyses(tasks))
            tasks.create_task(self._measure_load())
            tasks.create_task(self._writer.run())
            tasks.create_task(self._decoders.choose())
            tasks.create_task(self._follow_leases(tasks))

    def _on_settled(self) -> None:
        self._wake.set()
        self._settled.set()

    # Partitions

    async def _follow_leases(self, tasks: asyncio.TaskGroup) -> None:
        while True:
            match await self._source.next():
                case LeaseGranted(partition=partition):
                    await self._drop_partition(partition)
                    reader = tasks.create_task(self._reader.run(partition))
                    self._partitions[partition] = LeasedPartition(reader)
                case LeaseReturnRequested(partition=partition):
                    await self._hand_over(partition)
                case LeaseRevoked(partition=partition):
                    await self._drop_partition(partition)

    async def _hand_over(self, partition: int) -> None:
        """Finish running analyses, save the checkpoint and return the partition."""
        lease = self._partitions.get(partition)
        if lease is not None:
            lease.reader.cancel()
            self._scheduler.drop_partition(partition)
            with suppress(TimeoutError):
                async with asyncio.timeout(self._options.handover_timeout_s):
                    while self._running[partition]:
                        await self._wait_until_settled()
                    await self._writer.flush()
        await self._drop_partition(partition)
        await self._source.release(partition)

    async def _drop_partition(self, partition: int) -> None:
        lease = self._partitions.pop(partition, None)

        # First, so that no further window of it is analysed.
        self._scheduler.drop_partition(partition)
        self._states.drop_partition(partition)
        self._runner.drop_partition(partition)
        self._writer.drop(partition)
        for observer in self._observers:
            observer.dropped(partition)
        if lease is not None:
            lease.reader.cancel()
            await asyncio.wait([lease.reader])

    async def _wait_until_settled(self) -> None:
        self._settled.clear()
        await self._settled.wait()

    # Analysis

    async def _start_analyses(self, tasks: asyncio.TaskGroup) -> None:
        """Start an analysis for each window that is due, as far as the workers can take them."""
        workers = self._options.scheduler.workers
        batches = workers * batches_per_worker(workers)
        least = limit = batches + max(EXTRA_TASKS, EXTRA_TASKS_PER_BATCH * batches)
        while True:
            self._wake.clear()
            now_us = self._clock.wall_us()
            while self._can_start(limit) and (job := self._next_job(now_us)):
                ahead = min(WORK_AHEAD_US // max(job.estimated_cost_us, 1), MAX_AHEAD)
                limit = max(least, batches * ahead)
                self._analysing[job.queue] += 1
                self._running[job.partition] += 1
                tasks.create_task(self._run_analysis(job, self._partitions[job.partition]))
            if self._can_start(limit):
                await self._wait_until_due(now_us)
            else:
                await self._wake.wait()

    async def _measure_load(self) -> None:
        """Tell the scheduler each second how busy the workers are with live analysis.

        Backlog work is left out, because it takes whatever time is idle.
        """
        options, effort = self._options, self._scheduler.effort
        while True:
            busy_s, began_us = options.busy_s(), self._clock.monotonic_us()
            self._cost_us.clear()
            await asyncio.sleep(align_pause(_MEASURE_LOAD_S))
            now_us = self._clock.monotonic_us()
            live_share = 1 - self._cost_us[WindowQueue.BACKLOG] / max(1, self._cost_us.total())
            elapsed_s = max(1, now_us - began_us) / 1e6
            load = live_share * (options.busy_s() - busy_s) / elapsed_s / options.worker_count()
            self._scheduler.record_load(load, now_us)
            if self._scheduler.effort is not effort:
                effort = self._scheduler.effort
                _log.info("effort is %s now; the workers are %.0f %% busy", effort, 100 * load)

    def _next_job(self, now_us: int) -> ScheduledWindow | None:
        most = max(1, self._options.scheduler.workers - 1)
        is_catching_up = self._analysing[WindowQueue.BACKLOG] >= most
        return self._scheduler.take(now_us, is_catching_up=is_catching_up)

    def _can_start(self, limit: int) -> bool:
        return self._analysing.total() < limit and self._storing_count < MAX_STORING

    async def _wait_until_due(self, now_us: int) -> None:
        due_us = self._scheduler.next_due_us(now_us)
        wait_s = 1.0 if due_us is None else min(max((due_us - now_us) / 1e6, MIN_WAIT_S), 1.0)
        timer = asyncio.get_running_loop().call_later(wait_s, self._wake.set)
        try:
            await self._wake.wait()
        finally:
            timer.cancel()

    async def _run_analysis(self, job: ScheduledWindow, lease: LeasedPartition) -> None:
        outcome = await self._analyse_window(job, lease)
        self._analysing[job.queue] -= 1
        if outcome is not None:
            self._cost_us[job.queue] += outcome.cost_us
            if job.queue is WindowQueue.LIVE:
                self._notify_observers(job, outcome, lease)
            self._storing_count += 1
            self._wake.set()
            await self._writer.add(job, outcome, lease)
            self._storing_count -= 1
        self._running[job.partition] -= 1
        self._on_settled()

    async def _analyse_window(
        self, job: ScheduledWindow, lease: LeasedPartition
    ) -> AnalysisOutcome | None:
        """Analyse a window; None if it had to be skipped."""
        try:
            while True:
                try:
                    analysis = self._retry.attempt_while_footage_is_away(
                        lambda: self._runner.analyse(job)
                    )
                    return await traced_analysis(job, analysis)
                except WorkerStartError as error:  # the window is not the cause, so it waits
                    if self._partitions.get(job.partition) is not lease:
                        raise
                    self._writer.count_failure(error)
                    self._writer.failing.record_failure(job.key, SkipReason.FAILED, error)
                    await self._retry.wait_after_failure("start", error)
        except FootageAwayError as error:
            self._writer.give_up(job, SkipReason.AWAY, error)
        except FootageError as error:
            self._writer.give_up(job, SkipReason.UNREADABLE, error)
        except WorkerError as error:
            self._writer.give_up(job, SkipReason.FAILED, error)
        return None

    def _notify_observers(
        self, job: ScheduledWindow, outcome: AnalysisOutcome, lease: LeasedPartition
    ) -> None:
        previous = outcome.previous_findings
        summary = AnalysisSummary(
            key=job.key,
            window=job.window,
            gop_us=job.pending.gop_us,
            changed=outcome.findings.changed,
            has_moving_object=outcome.has_moving_object,
            objects=(*(previous.objects if previous else ()), *outcome.findings.objects),
            unexplained=outcome.unexplained,
            grey=outcome.grey,
            blocks=outcome.blocks,
            has_audio=outcome.audible,
            since_us=lease.since_us(job.key, job.pending.start_us),
            key_frames_only=self._scheduler.key_frames_only,
        )
        for observer in self._observers:
            observer.on_analysed(summary)
