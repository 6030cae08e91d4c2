"""Stores the results of analysis. A window counts as done (settled) only after that.

Results with objects are written at once; those of a follow-up only if an event has opened or
changed. Most windows have no objects. Their results are collected for a moment and written
together, and so are skipped windows.

While the database is unavailable, writes are repeated. If only one result cannot be stored yet, it
is deferred, and its camera waits for it. A result that can never be stored is counted as skipped.
"""

import asyncio
import logging
import math
from collections import Counter, defaultdict
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace

from kilocam.analysis.detection.pipeline import AnalysisOutcome, WindowFindings
from kilocam.analysis.detection.state_store import DetectionStateStore
from kilocam.analysis.failing_cameras import FailingCameras
from kilocam.analysis.interfaces import ResultStorage
from kilocam.analysis.retry import FAILED, Retry
from kilocam.analysis.scheduling.checkpoint import CheckpointTracker
from kilocam.analysis.scheduling.follow_ups import QUIET_FOLLOW_UP_US
from kilocam.analysis.scheduling.scheduler import Scheduler
from kilocam.analysis.scheduling.types import PendingWindow, ScheduledWindow, WindowQueue, to_window
from kilocam.analysis.types import PIPELINE_VERSION
from kilocam.analysis.window_spans import storing_spans, trace_skipped
from kilocam.cameras.types.analysis_effort import Effort
from kilocam.core import CameraKey, Clock, is_partial_outage
from kilocam.core.background import align_pause
from kilocam.core.bus import StreamPosition
from kilocam.events.kinds.analysis_results import (
    ResultAway,
    ResultDeferred,
    ResultRejected,
    SkippedWindow,
    SkipReason,
    StageCount,
    WindowResult,
)

_log = logging.getLogger(__name__)

FAILURES_BEFORE_WARNING = 3
"""After this number of failures in a row, the workers are the likely cause, not one camera."""
MAX_SKIPPED_BATCH = 5_000
"""Skipped windows stored in one transaction."""
_TICK_S = 0.5
_FOLLOWED_INTERVAL_S = 0.2
"""The interval for writing results without objects at steps of effort with follow-ups. A camera
gets no follow-up until its last result is stored."""
_QUIET_SHARE = 0.7
"""A quiet camera's result may stay unwritten for this share of the time until its next analysis."""
_UNCOUNTED = StageCount()


@dataclass(frozen=True, slots=True, kw_only=True)
class ResultWriterOptions:
    """Intervals between writes."""

    empty_interval_s: float = 0.5
    """Interval for writing results without objects. Their cameras are not analysed again until
    then."""
    checkpoint_interval_s: float = 4.0
    """Interval for writing skipped windows and checkpoints; many skipped windows are written
    sooner."""
    deferred_interval_s: float = 2.0
    """Interval between attempts to write a result that could not be stored yet."""


@dataclass(slots=True)
class LeasedPartition:
    """State of a leased partition; a new lease gets a new object."""

    reader: asyncio.Task[None]
    checkpoint: CheckpointTracker | None = None
    """Tracks how far the partition is done; None until the stored checkpoint is loaded."""
    first_us: dict[CameraKey, int] = field(default_factory=dict)
    """Start of the first window of each camera that was offered under this lease."""
    offered_us: dict[CameraKey, int] = field(default_factory=dict)
    """When the last window of each camera arrived."""
    backlog_start_us: int | None = None
    """Start of the oldest window that an outage left in the queue; None once all of them are
    read."""

    def since_us(self, key: CameraKey, at_us: int) -> int:
        """A time no later than `at_us` and the camera's first window under this lease."""
        return min(at_us, self.first_us.get(key, at_us), self.backlog_start_us or at_us)


@dataclass(slots=True, eq=False)
class _PendingResult:
    job: ScheduledWindow
    outcome: AnalysisOutcome
    at_us: int
    lease: LeasedPartition


@dataclass(slots=True)
class _StageTotal:
    seen: int = 0
    passed: int = 0
    cost_us: int = 0


def _without_previous(outcome: AnalysisOutcome) -> AnalysisOutcome:
    """Drop the previous window's findings; events that opened there open in this window instead."""
    assert outcome.previous_findings is not None
    opened = {each.event_id for each in outcome.previous_findings.objects if each.opens}
    objects = tuple(
        replace(each, opens=each.opens or each.event_id in opened)
        for each in outcome.findings.objects
    )
    findings = replace(outcome.findings, objects=objects)
    return replace(outcome, previous_findings=None, findings=findings)


class ResultWriter:
    """Holds results and skipped windows until they are stored; `run` it until it is cancelled.

    Args:
        storage: where results are stored.
        scheduler: is informed when an analysis is complete.
        states: receives the new detection state of the camera.
        partitions: leased partitions; results of others are dropped.
        retry: repeats failed writes.
        on_settled: called after windows were settled.
        options: intervals between writes.
        clock: gives the time of each analysis.
    """

    def __init__(
        self,
        *,
        storage: ResultStorage,
        scheduler: Scheduler,
        states: DetectionStateStore,
        partitions: Mapping[int, LeasedPartition],
        retry: Retry,
        on_settled: Callable[[], None],
        options: ResultWriterOptions,
        clock: Clock,
    ) -> None:
        self._storage = storage
        self._scheduler = scheduler
        self._states = states
        self._partitions = partitions
        self._retry = retry
        self._on_settled = on_settled
        self._options = options
        self._clock = clock
        self._unsaved_skipped: list[SkippedWindow] = []
        # The cameras of these two stay in flight, so each camera has at most one entry.
        self._empty_results: list[_PendingResult] = []
        self._deferred: dict[CameraKey, _PendingResult] = {}
        self._write_lock, self._settle_lock = asyncio.Lock(), asyncio.Lock()
        self._stages: dict[str, _StageTotal] = defaultdict(_StageTotal)
        self.whole_windows = 0
        self.failing = FailingCameras(clock)
        self._failed = 0
        self.last_error = ""
        """Error of the last analyses if several in a row failed; else empty."""

    @property
    def stages(self) -> dict[str, StageCount]:
        """Sums over all stored analyses, by stage."""
        return {
            stage: StageCount(seen=total.seen, passed=total.passed, cost_us=total.cost_us)
            for stage, total in self._stages.items()
        }

    @property
    def unsaved_skipped(self) -> int:
        """Number of skipped windows that are not stored yet."""
        return len(self._unsaved_skipped)

    async def run(self) -> None:
        """Write until cancelled."""
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self._write_empty_results())
            tasks.create_task(self._settle_regularly())
            tasks.create_task(self._retry_deferred(tasks))

    async def add(
        self, job: ScheduledWindow, outcome: AnalysisOutcome, lease: LeasedPartition
    ) -> None:
        """Accept the result of an analysis."""
        self._failed, self.last_error = 0, ""
        result = _PendingResult(job, outcome, self._clock.wall_us(), lease)
        if job.queue is WindowQueue.FOLLOW_UP and not outcome.has_news:
            self._complete(result)
        elif (
            outcome.previous_findings is None
            and not outcome.has_moving_object
            and not outcome.findings.objects
            # A camera that is followed beyond the step would miss its follow-up in a slow batch.
            and (not outcome.changed or self._scheduler.effort.reaches(job.effort))
        ):
            self._empty_results.append(result)
        else:
            await self._write_pending(result)

    def give_up(self, job: ScheduledWindow, reason: SkipReason, error: Exception) -> None:
        """Skip a window whose analysis has failed and is not repeated."""
        self._retry.retries[reason] += 1
        if reason is SkipReason.FAILED:
            self.count_failure(error)
        # The footage of older windows may have been erased, or be on a machine that has died.
        if job.queue is WindowQueue.LIVE or reason in (SkipReason.FAILED, SkipReason.REFUSED):
            self.failing.record_failure(job.key, reason, error)
        outcome = "not continued" if job.queue is WindowQueue.FOLLOW_UP else "skipped"
        _log.info("camera %s: window %s %s: %s", job.key, job.pending.start_us, outcome, error)
        self._scheduler.give_up(job, cost_us=job.estimated_cost_us, reason=reason)

    def count_failure(self, error: Exception) -> None:
        """Warn once about failures in a row. Single damaged recordings are expected."""
        self._failed += 1
        if self._failed == FAILURES_BEFORE_WARNING:
            _log.warning(
                "the last %d windows could not be analysed: %s", FAILURES_BEFORE_WARNING, error
            )
        if self._failed >= FAILURES_BEFORE_WARNING:
            self.last_error = str(error)

    async def flush(self) -> None:
        """Write all collected results, skipped windows and checkpoints now."""
        await self._write_empty()
        await self._settle_skipped()
        await self._checkpoint()

    def drop(self, partition: int) -> None:
        """Forget the unwritten results of a partition whose lease has ended."""
        self.failing.drop(partition)
        for key in [key for key in self._deferred if key.is_in(partition)]:
            del self._deferred[key]
        self._empty_results = [
            each for each in self._empty_results if each.job.partition != partition
        ]
        unsaved = [*self._unsaved_skipped, *self._scheduler.drain_skipped()]
        self._unsaved_skipped = [each for each in unsaved if each.partition != partition]

    # Results with objects

    async def _write_pending(self, result: _PendingResult) -> None:
        job, outcome = result.job, result.outcome
        windows = [self._result(result, outcome.findings, job.pending)]
        if outcome.previous_findings is not None and job.previous is not None:
            windows.insert(0, self._result(result, outcome.previous_findings, job.previous))
        try:
            await self._write(windows, result)
        except ResultDeferred as error:
            self._defer(result, error)
        except ResultAway:
            self._scheduler.give_up(job, cost_us=outcome.cost_us, reason=SkipReason.AWAY)
        except ResultRejected as error:
            if len(windows) == 1:
                self.give_up(job, SkipReason.REFUSED, error)
                return
            # Perhaps only the rest of the previous window is refused. Its first step is stored.
            _log.info("camera %s: the rest of a window is not stored: %s", job.key, error)
            result.outcome = _without_previous(outcome)
            await self._write_pending(result)
        else:
            self._complete(result)

    def _complete(self, result: _PendingResult) -> None:
        job, outcome = result.job, result.outcome
        if not self._is_current(result):
            return
        self._states.save(job.key, outcome)
        self.whole_windows += outcome.previous_findings is not None and job.previous is not None
        for stage, count in outcome.stages.items():
            total = self._stages[stage]
            total.seen += count.seen
            total.passed += count.passed
            total.cost_us += count.cost_us
        residuals = outcome.state.residuals
        self._scheduler.complete(
            job,
            cost_us=outcome.cost_us,
            changed=outcome.changed,
            found=outcome.has_moving_object,
            moved=outcome.stages.get("audit", _UNCOUNTED).passed > 0,
            prefers_fresh=job.pending.of_sub_stream or residuals is not None,
            pixel_count=residuals.pixel_count if residuals else 0,
        )
        if job.queue is not WindowQueue.FOLLOW_UP:
            self.failing.record_success(job.key)
            self._settle_position(job.partition, job.pending.position)

    def _is_current(self, result: _PendingResult) -> bool:
        """Whether the result's partition is still held under the lease in which it was analysed."""
        return self._partitions.get(result.job.partition) is result.lease

    def _result(
        self, result: _PendingResult, findings: WindowFindings, pending: PendingWindow
    ) -> WindowResult:
        return WindowResult(
            window=to_window(result.job.key, pending),
            version=PIPELINE_VERSION,
            partition=result.job.partition,
            position=pending.position,
            looked_us=result.at_us,
            objects=findings.objects,
            changed=findings.changed,
            stages=findings.stages,
            pictures=findings.pictures,
        )

    async def _write(self, windows: Sequence[WindowResult], result: _PendingResult) -> None:
        with storing_spans(windows):
            while self._is_current(result):
                written = await self._retry.attempt("write", self._storage.write_all(windows))
                if written is not FAILED:
                    return

    def _defer(self, result: _PendingResult, error: ResultDeferred) -> None:
        if self._is_current(result):
            job = result.job
            self._retry.retries["not_yet"] += 1
            _log.log(
                logging.DEBUG if is_partial_outage(error) else logging.INFO,
                "camera %s: window %s cannot be stored yet: %s",
                job.key,
                job.pending.start_us,
                error,
            )
            self._deferred[job.key] = result

    async def _retry_deferred(self, tasks: asyncio.TaskGroup) -> None:
        """Write deferred results again, each in a task of its own."""
        while True:
            await asyncio.sleep(align_pause(self._options.deferred_interval_s))
            for result in self._deferred.values():
                tasks.create_task(self._write_again(result))
            self._deferred.clear()

    async def _write_again(self, result: _PendingResult) -> None:
        await self._write_pending(result)
        self._on_settled()

    # Results without objects, and skipped windows

    async def _write_empty_results(self) -> None:
        while True:
            interval_s = self._options.empty_interval_s
            if self._scheduler.effort.reaches(Effort.MEDIUM):
                interval_s = min(interval_s, _FOLLOWED_INTERVAL_S)
            await asyncio.sleep(interval_s)
            if not all(map(self._can_wait, self._empty_results)):
                await self._write_empty()

    def _can_wait(self, result: _PendingResult) -> bool:
        """Whether a result without objects can wait for a larger batch without delaying its camera.

        A transaction costs more than the analysis of a quiet window.
        """
        job, outcome, pending = result.job, result.outcome, result.job.pending
        follow_up_us = QUIET_FOLLOW_UP_US if pending.is_watched else math.inf
        next_us = min(pending.usual_length_us, follow_up_us)
        return (
            job.queue is WindowQueue.LIVE
            and job.effort.reaches(Effort.HIGH)
            and not (outcome.changed or any(each.missed for each in outcome.findings.pictures))
            and result.lease.offered_us.get(job.key) == pending.offered_us
            and 0 <= self._clock.wall_us() - pending.offered_us < _QUIET_SHARE * next_us
        )

    async def _write_empty(self) -> None:
        """Write results without objects together; defer those that must be written alone."""
        async with self._write_lock:
            self._empty_results = [each for each in self._empty_results if self._is_current(each)]
            batch = list(self._empty_results)
            if not batch:
                return
            results = [
                self._result(each, each.outcome.findings, each.job.pending) for each in batch
            ]
            with storing_spans(results):
                unwritten = await self._retry.attempt("note", self._storage.write_many(results))
            if unwritten is FAILED:
                return
            alone, deferred = ({each.window for each in some} for some in unwritten)
            settled = {
                each: result.window
                for each, result in zip(batch, results, strict=True)
                if not (deferred and result.window in deferred)
            }
            self._empty_results = [each for each in self._empty_results if each not in settled]
            for each, window in settled.items():
                # After a new lease of the partition, `_deferred` may hold a newer result of the
                # camera.
                if not self._is_current(each):
                    continue
                if alone and window in alone:
                    self._deferred[each.job.key] = each
                else:
                    self._complete(each)
            self._on_settled()

    async def _settle_regularly(self) -> None:
        """Write skipped windows and checkpoints at intervals.

        Skipped windows are collected because the counts of a camera are one row in the database.
        """
        every_s, clock = self._options.checkpoint_interval_s, asyncio.get_running_loop().time
        last_write_s = clock()
        while True:
            await asyncio.sleep(align_pause(min(_TICK_S, every_s)))
            skipped = self.unsaved_skipped + self._scheduler.in_memory - self._scheduler.pending
            if skipped >= MAX_SKIPPED_BATCH or clock() - last_write_s >= every_s:
                await self._settle_skipped()
                await self._checkpoint()
                last_write_s = clock()

    async def _settle_skipped(self) -> None:
        """Store skipped windows; those that fail are stored the next time."""
        async with self._settle_lock:
            unsaved = [*self._unsaved_skipped, *self._scheduler.drain_skipped()]
            batch, self._unsaved_skipped = unsaved[:MAX_SKIPPED_BATCH], unsaved[MAX_SKIPPED_BATCH:]
            if not batch:
                return
            leases = dict(self._partitions)
            deferred = await self._retry.attempt("skip", self._storage.skip(batch))
            # After a lease has ended, the next reader of the partition settles its windows.
            leased = {at for at, lease in leases.items() if self._partitions.get(at) is lease}
            if waiting := {each.window for each in (batch if deferred is FAILED else deferred)}:
                self._unsaved_skipped += [  # at the end, so that others go first
                    each for each in batch if each.window in waiting and each.partition in leased
                ]
                batch = [each for each in batch if each.window not in waiting]
            trace_skipped(batch)
            by_message = Counter([(each.partition, each.position) for each in batch])
            for (partition, position), count in by_message.items():
                if partition in leased:
                    self._settle_position(partition, position, count)
            self._on_settled()

    async def _checkpoint(self) -> None:
        """Save the checkpoints of all partitions; those that fail are saved the next time."""
        positions = {
            partition: position
            for partition, lease in self._partitions.items()
            if lease.checkpoint is not None
            and (position := lease.checkpoint.unsaved_position()) is not None
        }
        if (
            not positions
            or await self._retry.attempt("advance", self._storage.save_checkpoints(positions))
            is FAILED
        ):
            return
        for partition, position in positions.items():
            lease = self._partitions.get(partition)
            if lease is not None and lease.checkpoint is not None:
                lease.checkpoint.mark_saved(position)

    def _settle_position(self, partition: int, position: StreamPosition, windows: int = 1) -> None:
        lease = self._partitions.get(partition)
        if lease is not None and lease.checkpoint is not None:
            lease.checkpoint.record_settled(position, windows)
