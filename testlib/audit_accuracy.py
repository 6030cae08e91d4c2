"""Accuracy of the audit: does its sample estimate the share of missed windows correctly?

The shipped scheduler and analysis process labelled scenes in simulated time. The audit runs on
every window that was skipped as quiet. Then samples are drawn as in the product, many times with
different camera names. The bounds of each sample are compared with the share in all skipped
windows.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace

from kilocam.analysis import SchedulerOptions, StageCount
from kilocam.analysis.detection.detector import SsdliteDetector
from kilocam.analysis.detection.footage_analyser import FootageAnalyser
from kilocam.analysis.detection.pipeline import AnalysisOutcome, WindowFindings
from kilocam.analysis.detection.plugins import Detector
from kilocam.analysis.detection.state_store import DetectionStateStore
from kilocam.analysis.scheduling.miss_rate import is_sampled
from kilocam.analysis.scheduling.scheduler import Scheduler
from kilocam.analysis.scheduling.types import ScheduledWindow
from kilocam.analysis.window_tasks import plan_task
from kilocam.cli.bench.looped_windows import LoopedWindows
from kilocam.cli.bench.quality.scenes import LabelledScene
from kilocam.core import CameraKey, GopRef, wilson_interval
from kilocam.core.bus import StreamPosition

_COST_US = 20_000
_FIRST_PIECE_US = 250_000
"""A recorder announces a window with so much of its footage, on average."""
_AUDIT_ALL = SchedulerOptions(workers=1, audit_every=1)


@dataclass(frozen=True, slots=True, kw_only=True)
class SkippedWindowTruth:
    """A window that the activity threshold skipped."""

    start_us: int
    seen: bool
    """Whether the audit finds movement in it."""
    moving: bool
    """Whether something moves according to the labels."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SceneResult:
    """Result for the windows of a scene, after the camera's learning phase."""

    moving: int
    """Number of windows with movement according to the labels."""
    missed: int
    """Number of these windows that were skipped."""
    windows: int
    skipped: tuple[SkippedWindowTruth, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class AuditCoverage:
    """How often the true share was within the audit's bounds."""

    share: float
    """The true share."""
    draws: int
    within: int
    sample: float
    """Mean sample size."""
    estimate: float
    """Mean estimate."""
    low: float
    high: float
    """Mean bounds."""


def schedule_scene(scene: LabelledScene, detector: SsdliteDetector) -> SceneResult:
    """Run the shipped scheduler on a scene."""
    film = LoopedWindows(scene.place.replace(" ", "-"), scene.video)
    camera = SimulatedCamera(film, detector)
    for number in range(len(scene.shown)):
        camera.offer(number)
    skipped, missed, first = [], 0, scene.quiet_first // 2
    for number, shown in enumerate(scene.shown):
        start_us = film.window(number).start_us
        if number < first or start_us not in camera.audited:
            continue
        seen = camera.audited[start_us]
        skipped.append(SkippedWindowTruth(start_us=start_us, seen=seen, moving=shown.moving))
        missed += shown.moving
    return SceneResult(
        moving=sum(shown.moving for shown in scene.shown[first:]),
        missed=missed,
        windows=len(scene.shown) - first,
        skipped=tuple(skipped),
    )


def audit_coverage(
    windows: Sequence[tuple[int, bool]], truth: float, *, cameras: int, draws: int, every: int
) -> AuditCoverage:
    """Draw samples from the skipped windows of several cameras, many times.

    Args:
        windows: start time of each window, and whether the audit finds movement in it.
        truth: the share that should be within the bounds.
        cameras: number of cameras. They differ only in name, so each one samples the same windows
            differently.
        draws: number of repetitions.
        every: about one in `every` windows is sampled.
    """
    within = sampled = 0
    estimates, lows, highs = 0.0, 0.0, 0.0
    for draw in range(draws):
        sample = [
            seen
            for camera in range(cameras)
            for start_us, seen in windows
            if is_sampled(CameraKey("bench", f"cam-{draw}-{camera}"), start_us, every)
        ]
        low, high = wilson_interval(len(sample), sum(sample))
        within += low <= truth <= high
        sampled += len(sample)
        estimates += sum(sample) / len(sample) if sample else 0.0
        lows, highs = lows + low, highs + high
    return AuditCoverage(
        share=truth,
        draws=draws,
        within=within,
        sample=sampled / draws,
        estimate=estimates / draws,
        low=lows / draws,
        high=highs / draws,
    )


class SimulatedCamera:
    """A camera that has the analyst for itself.

    By default every skipped window is audited, so that the result is known for all of them.
    """

    def __init__(
        self, film: LoopedWindows, detector: Detector, options: SchedulerOptions = _AUDIT_ALL
    ) -> None:
        self.audited: dict[int, bool] = {}
        """By start time of skipped windows: whether the audit found movement."""
        self.analyses: dict[int, AnalysisOutcome] = {}
        """Results of all other windows, by start time."""
        self.found: list[tuple[int, WindowFindings]] = []
        """All results with objects, also of follow-ups, and when they became known."""
        self._film = film
        self._numbers: dict[int, int] = {}
        self._scheduler = Scheduler(options)
        self._states = DetectionStateStore()
        self._analyser = FootageAnalyser(detector)

    def offer(self, number: int) -> None:
        """Add a new window and run the analyses that are due before the next one."""
        window = self._film.window(number)
        self._numbers[window.start_us] = number
        before = self._film.activity_of(number - 1).complexity if number else 0.0
        ref = GopRef(
            tenant=window.tenant,
            camera=window.camera,
            session=1,
            epoch=1,
            start_us=window.start_us,
            gop_us=window.start_us,
            complexity=before,
            bytes_before=0,
            codec="h264",
            durable=True,
            onset=self._film.activity_of(number).onset,
        )
        now_us = window.start_us + _FIRST_PIECE_US
        self._scheduler.offer(ref, StreamPosition(1, number + 1), now_us)
        while now_us < window.end_us:
            while (scheduled := self._scheduler.take(now_us)) is not None:
                self._analyse(scheduled, now_us)
            due_us = self._scheduler.next_follow_up_us()
            now_us = window.end_us if due_us is None else due_us

    def _analyse(self, scheduled: ScheduledWindow, now_us: int) -> None:
        task = plan_task(scheduled, self._states, now_us)
        assert task.footage_range is not None
        from_us, to_us = task.footage_range
        numbers = self._numbers[from_us], self._numbers[scheduled.pending.start_us]
        footage = self._film.between(*numbers, min(to_us, now_us))
        outcome = self._analyser.analyse(replace(task, footage=footage))
        results = outcome.previous_findings, outcome.findings
        self.found += [(now_us, each) for each in results if each and each.objects]
        self._states.save(scheduled.key, outcome)
        if scheduled.pending.audit:
            audit = outcome.stages.get("audit", StageCount())
            self.audited[scheduled.pending.start_us] = bool(audit.passed)
        elif not task.is_follow_up:
            self.analyses[scheduled.pending.start_us] = outcome
        self._scheduler.complete(
            scheduled, cost_us=_COST_US, changed=outcome.changed, found=outcome.has_moving_object
        )
