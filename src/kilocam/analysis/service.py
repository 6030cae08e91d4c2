"""The analysis service: reads offered windows, has workers analyse them and passes the results on.

One task reads each leased partition. After an outage a second task reads the backlog, so that live
windows do not wait for it. Each analysis is a task, and `result_writer.py` stores the
results. A window that cannot be analysed is skipped with a reason. Recording does not depend on
this service.
"""

import asyncio
import logging
from collections import Counter
from collections.abc import AsyncGenerator, Awaitable, Callable, Collection, Mapping, Sequence
from contextlib import aclosing, suppress
from dataclasses import dataclass, field, replace
from types import MappingProxyType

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
from kilocam.analysis.result_writer import LeasedPartition, ResultWriter, ResultWriterOptions
from kilocam.analysis.retry import FAILED, TEMPORARY_ERRORS, AwayRetry, Retry
from kilocam.analysis.scheduling.checkpoint import CheckpointTracker
from kilocam.analysis.scheduling.options import SchedulerOptions
from kilocam.analysis.scheduling.scheduler import Scheduler
from kilocam.analysis.scheduling.types import (
    ActivityBaseline,
    ScheduledWindow,
    WindowCounts,
    WindowQueue,
)
from kilocam.analysis.streams.measurement import StreamMeasurement
from kilocam.analysis.window_spans import trace_received, traced_analysis
from kilocam.analysis.window_tasks import plan_task
from kilocam.analysis.workers.task_batcher import batches_per_worker
from kilocam.cameras.types.analysis_effort import Effort, EffortReport
from kilocam.core import CameraKey, Clock, GopRef
from kilocam.core.bus import (
    LeaseGranted,
    LeaseReturnRequested,
    LeaseRevoked,
    StreamBacklog,
    StreamPosition,
)
from kilocam.core.token_bucket import TokenBucket
from kilocam.events.kinds.analysis_results import Contribution, ResumePoint, SkipReason, StageCount
from kilocam.recording.types.sub_streams import MAX_KEY_FRAME_DISTANCE_US

_log = logging.getLogger(__name__)

KEY_FRAME_ARRIVAL_US = 4_000_000
"""A key frame older than this should have been stored already, so a missing one is an error."""
PERIODIC_DETECTION_SHARE = 0.1
"""Share of all workers' time for object detection in pictures without a change ..."""
MAX_SAVED_US = 5_000_000
"""... and how much unused time is saved up at most. The budget starts full."""
TILING_SHARE = 0.2
"""The same share for detection in enlarged parts of pictures, at the step `LOW`."""
ALIGNMENT_SHARE = 0.05
"""The same for comparing the streams of quiet cameras, which are all due after a start."""
BACKLOG_READ_DELAY_S = 0.000_2
"""Pause between two backlog windows of all partitions: an hour of 1000 cameras in 6 minutes."""
EXTRA_TASKS, EXTRA_TASKS_PER_BATCH = 4, 2
"""Additional analyses, which wait for a worker or for their key frame."""
WORK_AHEAD_US = 60_000
"""Cheap analyses begin together, up to so much time in each batch of a worker. An urgent window
waits for the batches that have begun."""
MAX_AHEAD = 16
"""The same limit as a number of analyses."""
MAX_STORING = 64
"""No analysis begins while so many results are being written."""
MIN_WAIT_S = 0.05
"""Quiet cameras that become due within this time are analysed together."""
_LOAD_NEARBY_S = 5.0
_MEASURE_LOAD_S = 1.0
RECOUNT_US = 2_500
"""For each camera, the time until the backlog is counted again."""
_UNMEASURED = StreamMeasurement()

LoadObjects = Callable[[CameraKey, int, int], Awaitable[Sequence[Contribution]]]
"""Gives the stored detections of a camera's windows that begin in a range."""


@dataclass(frozen=True, slots=True, kw_only=True)
class AnalysisOptions:
    """Settings of the analysis service."""

    scheduler: SchedulerOptions
    labels: Callable[[CameraKey], frozenset[str] | None] = lambda _: None
    """Gives the labels to detect for a camera; None: all."""
    needs_pictures: Callable[[CameraKey], bool] = lambda _: False
    """Whether no residual may replace the key frames of a camera now."""
    load_objects: LoadObjects | None = None
    """With it, windows that are caught up late continue stored events."""
    busy_s: Callable[[], float] = float
    worker_count: Callable[[], int] = lambda: 1
    """They give the time that all workers have spent on tasks, and how many may share it. The
    effort follows these."""
    key_frame_waits_s: tuple[float, ...] = (0.3, 0.6, 1.2)
    """Waits before each new attempt if only a part of the key frame has arrived yet."""
    max_key_frame_distance_us: int = MAX_KEY_FRAME_DISTANCE_US
    """The largest distance between a window and its key frame."""
    write_timeout_s: float = 15.0
    writer: ResultWriterOptions = field(default_factory=ResultWriterOptions)
    longest_retry_s: float = 5.0
    """Longest wait between two attempts to reach the queue or the database."""
    max_in_memory: int = 300_000
    """Windows that are pending, or skipped and not stored yet, before reading pauses."""
    backlog_age_us: int = 30_000_000
    """Older windows in the queue are read as a backlog, beside live windows ..."""
    backlog_delay_s: float = 3.0
    """... after this delay, when some live windows are known."""
    handover_timeout_s: float = 3.0
    """Time to finish running analyses when the lease of a partition must be returned."""


@dataclass(frozen=True, slots=True, kw_only=True)
class AnalysisStatus:
    """Counters of the service since its start, for metrics and the web page."""

    cameras: int
    windows: Counter[str]
    """`offered`, `looked` (analysed), `pending`, and `skipped_...` by reason."""
    stages: Mapping[str, StageCount]
    gate_level: float
    """Share of quiet windows below the activity thresholds; it rises when time is short."""
    key_frames_only: bool
    """Only key frames are analysed, because time is short."""
    effort: Effort
    """The present step."""
    miss_rate: tuple[float, float]
    """Bounds of the recent share of windows with motion that were skipped as quiet."""
    whole_windows: int
    """Windows that were analysed whole after their key frame."""
    retries: Mapping[str, int]
    """Number of repeated calls, by operation."""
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
        companions: Sequence[AnalysisObserver] = (),
        states: DetectionStateStore | None = None,
        decoders: HardwareDecoders | None = None,
    ) -> None:
        self._source = source
        self._storage = sink
        self._workers = workers
        self._options = options
        self._clock = clock
        self._observers = companions
        self._scheduler = Scheduler(options.scheduler, learnt)
        self._states = states or DetectionStateStore()
        self._decoders = decoders or HardwareDecoders()
        self._sub_streams: dict[CameraKey, StreamMeasurement] = {}
        worker_count = options.scheduler.workers
        self._detection_budget = TokenBucket(
            PERIODIC_DETECTION_SHARE * worker_count, MAX_SAVED_US, clock
        )
        self._tiling_budget = TokenBucket(TILING_SHARE * worker_count, MAX_SAVED_US, clock)
        self._alignment_budget = TokenBucket(ALIGNMENT_SHARE * worker_count, MAX_SAVED_US, clock)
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
        self._backlog_lock = asyncio.Lock()
        """Lets one partition at a time read its backlog."""
        self._analysing: Counter[WindowQueue] = Counter()
        self._cost_us: Counter[WindowQueue] = Counter()
        """Since the load was last measured."""
        self._storing_count = 0
        self._backlog, self._backlog_counted_us = (0, 0), 0
        self._away_retry = AwayRetry()
        self._wake = asyncio.Event()
        """Set when a window may have become due, or an analysis has ended."""
        self._settled = asyncio.Event()
        """Set when a window was analysed or skipped."""

    def status(self) -> AnalysisStatus:
        """Current counters."""
        return AnalysisStatus(
            cameras=self._scheduler.cameras,
            windows=self._scheduler.totals,
            stages=self._writer.stages,
            gate_level=self._scheduler.gate_level,
            key_frames_only=self._scheduler.key_frames_only,
            effort=self._scheduler.effort,
            miss_rate=self._scheduler.miss_rate,
            whole_windows=self._writer.whole_windows,
            retries=dict(self._retry.retries),
            last_error=self._writer.last_error,
        )

    def effort_report(self) -> EffortReport:
        """How closely the cameras of the leased partitions are watched."""
        return EffortReport(
            effort=self._scheduler.effort,
            highest=self._options.scheduler.effort,
            partitions=tuple(self._partitions),
            left_to_cameras=self._scheduler.left_to_cameras(),
            failing=self._writer.failing.report(),
        )

    def recheck_duty(self, key: CameraKey) -> None:
        """A camera's own detections have changed, which may make its newest window urgent."""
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
                    reader = tasks.create_task(self._read_partition(partition))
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
        self._sub_streams = {k: v for k, v in self._sub_streams.items() if not k.is_in(partition)}
        self._writer.drop(partition)
        for observer in self._observers:
            observer.dropped(partition)
        if lease is not None:
            lease.reader.cancel()
            await asyncio.wait([lease.reader])

    async def _read_partition(self, partition: int) -> None:
        resume = await self._resume(partition)
        lease = self._partitions[partition]
        for key, objects in resume.objects.items():
            self._states.resume(key, objects)
        checkpoint = lease.checkpoint = CheckpointTracker(resume.position)
        backlog = await self._find_backlog(partition, resume.position)
        async with asyncio.TaskGroup() as readers:
            after = resume.position
            if backlog is not None:
                lease.backlog_start_us = await self._oldest_us(partition, resume.position)
                checkpoint.split(backlog.upto)
                readers.create_task(self._read_backlog(partition, lease, resume, backlog.upto))
                after = backlog.upto
            async with aclosing(self._read(partition, after)) as messages:
                async for refs, position in messages:
                    self._offer_windows(partition, refs, position, checkpoint, resume)
                    await self._have_room()

    async def _oldest_us(self, partition: int, after: StreamPosition | None) -> int:
        """Start of the first window after a position; call it only if there is one."""
        async with aclosing(self._read(partition, after)) as messages:
            async for refs, _ in messages:
                if refs:
                    return min(ref.start_us for ref in refs)
        raise AssertionError

    async def _read_backlog(
        self, partition: int, lease: LeasedPartition, resume: ResumePoint, end: StreamPosition
    ) -> None:
        """Read the windows that an outage left, up to the first live one.

        The backlog starts when all are read or memory is half full: its newest windows come first.
        """
        checkpoint = lease.checkpoint
        assert checkpoint is not None
        self._scheduler.pause_backlog(partition, end)
        await asyncio.sleep(self._options.backlog_delay_s)
        async with aclosing(self._read(partition, resume.position)) as messages:
            async for refs, position in messages:
                if position <= end:
                    self._offer_windows(partition, refs, position, checkpoint, resume)
                if position >= end:
                    break
                async with self._backlog_lock:
                    await asyncio.sleep(len(refs) * BACKLOG_READ_DELAY_S)
                if not self._has_room(share=0.5):
                    self._start_backlog(partition)
                    await self._have_room(share=0.5)
        checkpoint.finish_backlog()
        lease.backlog_start_us = None
        self._start_backlog(partition)

    def _start_backlog(self, partition: int) -> None:
        self._scheduler.resume_backlog(partition)
        self._wake.set()

    async def _read(
        self, partition: int, after: StreamPosition | None
    ) -> AsyncGenerator[tuple[Sequence[GopRef], StreamPosition]]:
        """Read the windows of a partition without end and reconnect after errors."""
        while True:
            try:
                async with aclosing(self._source.read(partition, after)) as messages:
                    async for refs, position in messages:
                        after = position
                        yield refs, position
                raise ConnectionError("the queue ended the stream of windows")
            except TEMPORARY_ERRORS as error:
                await self._retry.wait_after_failure("read", error)

    async def _find_backlog(
        self, partition: int, after: StreamPosition | None
    ) -> StreamBacklog | None:
        """The unread messages if they are old enough for a reader of their own, else None."""
        while True:
            backlog = await self._retry.attempt("read", self._source.unread(partition, after))
            if backlog is FAILED:
                continue
            old = (
                backlog and self._clock.wall_us() - backlog.since_us > self._options.backlog_age_us
            )
            return backlog if old else None

    async def _resume(self, partition: int) -> ResumePoint:
        while True:
            resume = await self._retry.attempt("resume", self._storage.load_checkpoint(partition))
            if resume is not FAILED:
                return resume

    def _offer_windows(
        self,
        partition: int,
        refs: Sequence[GopRef],
        position: StreamPosition,
        checkpoint: CheckpointTracker,
        resume: ResumePoint,
    ) -> None:
        lease = self._partitions.get(partition)
        if lease is None or lease.checkpoint is not checkpoint:
            return  # the lease was revoked; the backlog reader ends a moment later
        checkpoint.record_read(position, len(refs))
        trace_received(refs, partition, position)
        now_us, known_count = self._clock.wall_us(), 0
        for ref in refs:
            key = CameraKey(ref.tenant, ref.camera)
            if ref.start_us <= lease.first_us.get(key, ref.start_us):
                lease.first_us[key] = ref.start_us
            known = resume.windows and (key, ref.start_us) in resume.windows
            if known or not self._scheduler.offer(ref, position, now_us, partition):
                known_count += 1
        if known_count:
            checkpoint.record_settled(position, known_count)
        self._wake.set()

    async def _have_room(self, share: float = 1.0) -> None:
        while not self._has_room(share):
            await self._wait_until_settled()

    def _has_room(self, share: float) -> bool:
        limit = self._options.max_in_memory * share
        return self._scheduler.in_memory + self._writer.unsaved_skipped <= limit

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
        """The backlog takes whatever time is idle, so its part of the time is no load."""
        options, effort = self._options, self._scheduler.effort
        while True:
            busy_s, began_us = options.busy_s(), self._clock.monotonic_us()
            self._cost_us.clear()
            await asyncio.sleep(_MEASURE_LOAD_S)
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
                    analysis = self._away_retry.run(lambda: self._analyse_with_waits(job))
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
            observer.looked(summary)

    async def _analyse_with_waits(self, job: ScheduledWindow) -> AnalysisOutcome:
        """Analyse a window; wait for its key frame if that is not stored completely yet."""
        waits = self._options.key_frame_waits_s if job.queue is WindowQueue.LIVE else ()
        for wait_s in waits:
            try:
                return await self._analyse_once(job)
            except FootageError:
                if self._clock.wall_us() - job.pending.start_us > KEY_FRAME_ARRIVAL_US:
                    raise
            await asyncio.sleep(wait_s)
        return await self._analyse_once(job)

    async def _analyse_once(self, job: ScheduledWindow) -> AnalysisOutcome:
        task = self._build_task(job, await self._load_nearby(job))
        try:
            outcome = await self._workers.do(task)
        except WorkerError as error:
            if not task.decoder_devices or isinstance(error, WorkerStartError):
                raise
            self._decoders.give_up(error)
            return await self._analyse_once(job)
        if outcome.sub_stream is not None:
            self._sub_streams[job.key] = outcome.sub_stream
        if alignment := outcome.stages.get("alignment"):
            self._alignment_budget.spend(alignment.cost_us)
        detector = outcome.stages.get("detector")
        tiles = outcome.stages.get("tiles") or outcome.stages.get("detail")
        if detector is not None and not outcome.changed and not task.audit:
            self._detection_budget.spend(detector.cost_us)
        if tiles is not None and job.effort is Effort.LOW:
            self._tiling_budget.spend(tiles.cost_us)
        return outcome

    async def _load_nearby(self, job: ScheduledWindow) -> Sequence[Contribution]:
        """The stored objects around a late window; without them it would open their events anew.

        It does not wait for a database that is away, or that tenant would hold up the others.
        """
        load, span = self._options.load_objects, self._states.lacks(job.key, job.pending.start_us)
        if load and span and job.queue is WindowQueue.BACKLOG:
            with suppress(*TEMPORARY_ERRORS):
                async with asyncio.timeout(_LOAD_NEARBY_S):
                    return await load(job.key, *span)
        return ()

    def _build_task(self, job: ScheduledWindow, nearby: Sequence[Contribution]) -> AnalysisTask:
        pending = job.pending
        if pending.start_us - pending.gop_us > self._options.max_key_frame_distance_us:
            raise FootageError(
                f"camera {job.key}: the last key frame is more than "
                f"{self._options.max_key_frame_distance_us / 1e6:g} s older than the window; "
                "set a shorter key frame interval in the camera"
            )
        return replace(
            plan_task(job, self._states, self._clock.wall_us(), nearby),
            may_skip_key_frame=job.may_skip_key_frame and not self._options.needs_pictures(job.key),
            detect_unchanged=self._detection_budget.is_available
            and not self._scheduler.key_frames_only,
            use_tiles=job.effort.reaches(Effort.MEDIUM)
            or (job.effort is Effort.LOW and self._tiling_budget.is_available),
            labels=self._options.labels(job.key),
            decoder_devices=self._decoders.devices,
            sub_stream=self._sub_streams.get(job.key, _UNMEASURED)
            if pending.of_sub_stream
            else None,
            compare_unchanged=pending.of_sub_stream and self._alignment_budget.is_available,
        )
