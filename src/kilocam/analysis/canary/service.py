"""The canary service: on a share of the cameras a candidate runs beside the detector in use.

It receives the results of live analysis. Each camera has at most one comparison waiting, and the
camera that was compared longest ago is next. Comparisons get a share of one core; those that do not
fit are left out and counted. Events always come from the detector in use. Counts are added to the
trial at intervals until it is decided.
"""

import asyncio
import logging
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, field

from kilocam.analysis.canary.comparison import ComparisonOutcome, ComparisonTask
from kilocam.analysis.canary.store import BusTrialStore, CanaryTrial
from kilocam.analysis.canary.verdict import (
    CanaryCounts,
    CanaryVerdict,
    compare_detections,
    confident_detections,
    is_canary_camera,
)
from kilocam.analysis.errors import MAX_ERROR_LENGTH, FootageError, ModelError, WorkerError
from kilocam.analysis.interfaces import AnalysisSummary, TaskWorkers
from kilocam.analysis.pictures import PieceSource
from kilocam.analysis.retry import FAILED, Retry, read_footage
from kilocam.analysis.throttling import throttle
from kilocam.core import SECOND_US, CameraKey, Clock, Detection

_log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True, kw_only=True)
class CanaryOptions:
    """Limits of the canary service."""

    camera_share: float
    """Share of the cameras that are compared."""
    core_share: float = 0.25
    """Share of one core's time."""
    interval_us: int = 5 * SECOND_US
    """Between two pictures of a camera with a change in the picture ..."""
    quiet_interval_us: int = 30 * SECOND_US
    """... and without one; the detector in use runs as rarely then."""
    max_wait_us: int = 60 * SECOND_US
    """A comparison that waits longer is dropped."""
    read_us: int = 600_000
    """Footage read after the start of a window."""
    read_timeout_s: float = 10.0
    save_interval_s: float = 5.0
    """Between two updates of the trial."""
    retry_delay_s: float = 5.0
    """After a failure of the candidate."""


@dataclass(slots=True)
class _Camera:
    summary: AnalysisSummary | None = None
    requested_us: int = 0
    compared_us: int = 0
    before: tuple[Detection, ...] = ()
    """Confident detections of both detectors in the last picture."""


@dataclass(slots=True)
class CanaryService:
    """An `AnalysisObserver` that runs a trial; `run` returns when the trial is decided."""

    footage: PieceSource
    workers: TaskWorkers[ComparisonTask, ComparisonOutcome]
    trials: BusTrialStore
    clock: Clock
    options: CanaryOptions
    on_decision: Callable[[CanaryTrial], None]
    """Called once with the verdict."""
    counts: Counter[str] = field(default_factory=Counter)
    """`wished` (requested) = `replaced` + `expired` + `unreadable` + `failed` + `compared` + those
    that wait or whose partition was lost."""
    trial: CanaryTrial | None = None
    """The last known state, with the counts of all analysis processes."""
    problem: str = ""
    """Why no camera is compared here; else empty."""
    _cameras: dict[CameraKey, _Camera] = field(default_factory=dict)
    _other_cameras: set[CameraKey] = field(default_factory=set)
    """Cameras outside the share."""
    _unsaved: CanaryCounts = field(default_factory=CanaryCounts)
    _failure: str = ""
    """The candidate's last error."""
    _is_decided: bool = False
    _wake: asyncio.Event = field(default_factory=asyncio.Event)

    def on_analysed(self, summary: AnalysisSummary) -> None:
        """Request a comparison of the window if the camera is due."""
        if self._is_decided:
            return
        if not is_canary_camera(summary.key, self.options.camera_share):
            self._other_cameras.add(summary.key)
            return
        camera = self._cameras.setdefault(summary.key, _Camera())
        busy = summary.changed is not None or summary.has_moving_object
        interval_us = self.options.interval_us if busy else self.options.quiet_interval_us
        now_us = self.clock.wall_us()
        if now_us - camera.compared_us < interval_us:
            return
        self.counts["wished"] += 1
        self.counts["replaced"] += camera.summary is not None
        camera.summary, camera.requested_us = summary, now_us
        self._wake.set()

    def dropped(self, partition: int) -> None:
        """Forget the cameras of a partition whose lease has ended."""
        self._cameras = {k: each for k, each in self._cameras.items() if not k.is_in(partition)}
        self._other_cameras = {key for key in self._other_cameras if not key.is_in(partition)}

    async def run(self) -> None:
        """Compare until the trial is decided or the task is cancelled."""
        async with asyncio.TaskGroup() as tasks:
            comparing = tasks.create_task(self._run_comparisons())
            await self._save_counts()
            comparing.cancel()

    # Counts

    async def _save_counts(self) -> None:
        retry = Retry(self.options.read_timeout_s)
        while True:
            new_counts, self._unsaved = self._unsaved, CanaryCounts()
            trial = await retry.attempt("trial", self.trials.add(new_counts, self._failure))
            if trial is FAILED:
                self._unsaved += new_counts
                continue
            self.trial = trial
            if trial.verdict is not CanaryVerdict.UNDECIDED:
                self._is_decided = True
                self._cameras.clear()
                _log.warning("model trial: %s is %s: %s", trial.candidate, trial.verdict, trial.why)
                self.on_decision(trial)
                return
            self._report_no_cameras()
            await asyncio.sleep(self.options.save_interval_s)

    def _report_no_cameras(self) -> None:
        """Report that the share contains no camera, which happens with few cameras."""
        empty = bool(self._other_cameras) and not self._cameras
        if empty and not self.problem:
            self.problem = (
                f"analysis.canary_share is {self.options.camera_share:g} and selects none of "
                f"the {len(self._other_cameras)} cameras here; increase it"
            )
            _log.warning("%s", self.problem)
        elif not empty:
            self.problem = ""

    # Comparison

    async def _run_comparisons(self) -> None:
        while True:
            self._wake.clear()
            if request := self._take_request():
                await throttle(await self._compare(*request), self.options.core_share)
            else:
                await self._wake.wait()

    def _take_request(self) -> tuple[AnalysisSummary, _Camera] | None:
        """The waiting comparison of the camera that was compared longest ago."""
        now_us = self.clock.wall_us()
        for camera in self._cameras.values():
            if (
                camera.summary is not None
                and now_us - camera.requested_us > self.options.max_wait_us
            ):
                camera.summary = None
                self.counts["expired"] += 1
        waiting = (each for each in self._cameras.values() if each.summary)
        best = min(waiting, key=lambda each: each.compared_us, default=None)
        if best is None or best.summary is None:
            return None
        summary, best.summary, best.compared_us = best.summary, None, now_us
        return summary, best

    async def _compare(self, summary: AnalysisSummary, camera: _Camera) -> int:
        """Compare. Returns the CPU time of both detectors."""
        to_us = summary.window.start_us + self.options.read_us
        try:
            footage = await read_footage(
                self.footage, summary.key, summary.gop_us, to_us, self.options.read_timeout_s
            )
            task = ComparisonTask(key=summary.key, window=summary.window, footage=footage)
            outcome = await self.workers.do(task)
        except FootageError:
            self.counts["unreadable"] += 1
        except (WorkerError, ModelError) as error:
            # The detector in use has just analysed this window in another process, so a failure
            # here is the candidate's.
            self.counts["failed"] += 1
            self._unsaved += CanaryCounts(failed=1)
            self._failure = str(error)[:MAX_ERROR_LENGTH]
            _log.warning("the candidate model failed: %s", error)
            await asyncio.sleep(self.options.retry_delay_s)
        else:
            self.counts["compared"] += 1
            self._unsaved += _count(outcome, camera.before)
            camera.before = confident_detections(outcome.current.seen, outcome.candidate.seen)
            return outcome.current.cost_us + outcome.candidate.cost_us
        return 0


def _count(outcome: ComparisonOutcome, before: tuple[Detection, ...]) -> CanaryCounts:
    return CanaryCounts(
        looks=1,
        kinds=compare_detections(outcome.current.seen, outcome.candidate.seen, before),
        cost_us=outcome.current.cost_us,
        candidate_cost_us=outcome.candidate.cost_us,
    )
