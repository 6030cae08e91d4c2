"""Has a worker analyse one window, with the optional work that the budgets allow."""

import asyncio
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace

from kilocam.analysis.detection.pipeline import AnalysisOutcome, AnalysisTask
from kilocam.analysis.detection.state_store import DetectionStateStore
from kilocam.analysis.errors import FootageError, WorkerError, WorkerStartError
from kilocam.analysis.hardware_decoders import HardwareDecoders
from kilocam.analysis.interfaces import TaskWorkers
from kilocam.analysis.options import AnalysisOptions
from kilocam.analysis.retry import TEMPORARY_ERRORS
from kilocam.analysis.scheduling.scheduler import Scheduler
from kilocam.analysis.scheduling.types import ScheduledWindow, WindowQueue
from kilocam.analysis.streams.measurement import StreamMeasurement
from kilocam.analysis.window_tasks import plan_task
from kilocam.cameras.types.analysis_effort import Effort
from kilocam.core import CameraKey, Clock
from kilocam.core.token_bucket import TokenBucket
from kilocam.events.kinds.analysis_results import Contribution

KEY_FRAME_ARRIVAL_US = 4_000_000
"""A key frame older than this should have been stored already, so a missing one is an error."""
PERIODIC_DETECTION_SHARE = 0.1
"""Share of all workers' time for running the detector on pictures that show no change."""
MAX_SAVED_US = 5_000_000
"""The most unused worker time that each budget saves up. Budgets start full."""
TILING_SHARE = 0.2
"""Share of all workers' time for detection in enlarged parts of pictures, at the step `LOW`."""
ALIGNMENT_SHARE = 0.05
"""Share of all workers' time for aligning the sub streams of quiet cameras with their main streams.
After a start, all cameras are due for that at once."""
_LOAD_NEARBY_S = 5.0
"""Time limit for loading the stored objects around a late window."""
_UNMEASURED = StreamMeasurement()


class AnalysisRunner:
    """Builds the task of a window, and charges its outcome to the budgets."""

    def __init__(
        self,
        *,
        workers: TaskWorkers[AnalysisTask, AnalysisOutcome],
        scheduler: Scheduler,
        states: DetectionStateStore,
        decoders: HardwareDecoders,
        options: AnalysisOptions,
        clock: Clock,
    ) -> None:
        self._workers = workers
        self._scheduler = scheduler
        self._states = states
        self._decoders = decoders
        self._options = options
        self._clock = clock
        self._sub_streams: dict[CameraKey, StreamMeasurement] = {}
        worker_count = options.scheduler.workers
        self._detection_budget = TokenBucket(
            PERIODIC_DETECTION_SHARE * worker_count, MAX_SAVED_US, clock
        )
        self._tiling_budget = TokenBucket(TILING_SHARE * worker_count, MAX_SAVED_US, clock)
        self._alignment_budget = TokenBucket(ALIGNMENT_SHARE * worker_count, MAX_SAVED_US, clock)

    def drop_partition(self, partition: int) -> None:
        """Forget the cameras of a partition whose lease has ended."""
        self._sub_streams = {k: v for k, v in self._sub_streams.items() if not k.is_in(partition)}

    async def analyse(self, job: ScheduledWindow) -> AnalysisOutcome:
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
        """Load the stored objects around a late window, so that it continues their events.

        Returns nothing if the database is unavailable: waiting would hold up other tenants.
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
