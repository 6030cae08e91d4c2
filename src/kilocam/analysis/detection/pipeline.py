"""Analyses one window of one camera: decoding, motion detection, object detection, tracking.

An analysis covers up to three parts of the footage:
1. the rest of the previous window, if its key frame showed a moving object;
2. the window's key frame: motion detection, then object detection if something changed or the
   last one is a while ago. A residual without motion may replace it (`residual_check.py`);
3. the rest of the window, if all of it is stored and a moving object was found.

The camera's state is passed in and returned, so any worker process can do the next analysis.
"""

import pickle
import time
from collections import deque
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from enum import Enum, auto

from kilocam.analysis.detection.detector import THRESHOLD
from kilocam.analysis.detection.motion_detection import (
    HEIGHT,
    WIDTH,
    Background,
    Grey,
    Mask,
    SceneChange,
    absorb_change,
    detect_motion,
)
from kilocam.analysis.detection.object_tracker import Tracker
from kilocam.analysis.detection.picture_detection import (
    TINY_HEIGHT,
    add_appearances,
    add_closer,
    closer_stage,
    detect_closer,
    detect_whole,
)
from kilocam.analysis.detection.pixel_blocks import PixelBlocks, sample_blocks
from kilocam.analysis.detection.places import Scene
from kilocam.analysis.detection.plugins import Detector, has_fixed_size
from kilocam.analysis.detection.residual_check import Marks, ResidualCheck, ResidualState
from kilocam.analysis.detection.unexplained_motion import UnexplainedMotion, find_unexplained_motion
from kilocam.analysis.errors import FootageError
from kilocam.analysis.pictures import (
    TOLERANCE_US,
    Picture,
    PictureSource,
    ResidualSource,
    StoredPieces,
)
from kilocam.analysis.streams.measurement import StreamMeasurement
from kilocam.analysis.types import has_supported_audio
from kilocam.core import CameraKey, Detection, Window
from kilocam.core.types.accelerators import DecoderDevices
from kilocam.core.types.analysis_results import Contribution, StageCount
from kilocam.core.types.geometry import Box

SAMPLE_INTERVAL_US = 500_000
"""Interval between pictures in the rest of a window ..."""
COARSE_SAMPLE_INTERVAL_US = 1_000_000
"""... and in a window that is analysed late, because many are waiting then."""
DETECT_EVERY_US = 30_000_000
"""Interval of object detection without changes in the picture, if there is time for it."""

StageCounts = dict[str, StageCount]


@dataclass(frozen=True, slots=True, kw_only=True)
class WindowFindings:
    """Results of one window."""

    window: Window
    objects: tuple[Contribution, ...]
    changed: Box | None
    stages: StageCounts


@dataclass(frozen=True, slots=True, kw_only=True)
class DetectionState:
    """State of a camera between analyses."""

    background: Background | None = None
    sub_stream_area: Box | None = None
    """The background was learnt from a sub stream with this area; None: from the main stream."""
    detected_us: int = 0
    """Time of the last object detection."""
    residuals: ResidualState | None = None
    """None while the camera's pictures are too small for that check, or not known."""
    tracker: bytes = b""
    """The pickled tracker; only worker processes unpickle it."""
    last_findings: WindowFindings | None = None
    """Results of the last window."""
    known: tuple[Contribution, ...] = ()
    """Events near the window that other analyses have seen, and that the tracker may lack."""


@dataclass(frozen=True, slots=True, kw_only=True)
class AnalysisTask:
    """Input of an analysis."""

    key: CameraKey
    window: Window
    previous: Window | None
    """The previous window, of which only the key frame was analysed; its results are in `state`."""
    is_complete: bool
    """All footage of the window is stored."""
    audit: bool = False
    """Run object detection on all of the window, without regard to motion detection."""
    may_skip_key_frame: bool = False
    """The camera seems quiet, so a residual without motion can be enough."""
    sample_interval_us: int = SAMPLE_INTERVAL_US
    """Interval between the pictures in the rest of a window."""
    detects_objects: bool = True
    """False if the camera's own detector replaces ours."""
    detect_unchanged: bool = True
    """Run object detection at intervals in unchanged pictures, too."""
    use_tiles: bool = True
    """Run object detection on the enlarged motion of large pictures, too."""
    labels: frozenset[str] | None = None
    """Labels to detect; None: all."""
    is_backfill: bool = False
    """An earlier analysis left out these labels. Object detection runs on every key frame, and
    events get ids of their own."""
    decoder_devices: DecoderDevices = ()
    footage_range: tuple[int, int] | None = None
    """The footage to read, [from, to); a process with access to it fills `footage`."""
    footage: StoredPieces = ()
    """The footage, once it is read."""
    sub_stream: StreamMeasurement | None = None
    """The window is one of the sub stream, which lies so on the main stream."""
    compare_unchanged: bool = True
    """Compare the two streams when that is due, even if the window shows nothing."""
    state: DetectionState

    @property
    def what(self) -> str:
        """Camera and window, for error messages."""
        return f"camera {self.key}, window {self.window.start_us}"


@dataclass(frozen=True, slots=True, kw_only=True)
class AnalysisOutcome:
    """Result of an analysis."""

    previous_findings: WindowFindings | None
    findings: WindowFindings
    state: DetectionState
    stages: StageCounts
    """Counts of this analysis alone, over all its windows."""
    changed: bool
    has_moving_object: bool
    """A moving object was found."""
    grey: Grey | None = None
    """The key frame as motion detection used it."""
    blocks: PixelBlocks | None = None
    """A sample of the key frame for the checks of health; only of live windows."""
    audible: bool = False
    """The camera sends audio in a codec that can be decoded."""
    sub_stream: StreamMeasurement | None = None
    """For the camera's next task, if the sub stream was analysed."""
    unexplained: UnexplainedMotion | None = None
    """Motion of the key frame in which no object was found; only of live windows."""

    @property
    def cost_us(self) -> int:
        """CPU time of all stages."""
        return sum(count.cost_us for count in self.stages.values())


class _WindowPart(Enum):
    PREVIOUS = auto()
    KEY = auto()
    REST = auto()


class WindowAnalyser:
    """Analyses one task after the other; not thread-safe.

    Args:
        detector: finds the objects.
        pictures: decodes the footage.
        stopwatch_ns: measures the stages.
        quiet_pictures: decodes it with less effort if object detection will probably not run.
        residuals: decodes single predicted frames; without it, each key frame is decoded.
    """

    def __init__(
        self,
        detector: Detector,
        pictures: PictureSource,
        stopwatch_ns: Callable[[], int] = time.process_time_ns,
        *,
        quiet_pictures: PictureSource | None = None,
        residuals: ResidualSource = lambda _footage, _from_us: None,
    ) -> None:
        self._detector = detector
        self._pictures = pictures
        self._quiet_pictures = quiet_pictures or pictures
        self._residuals = residuals
        self._stopwatch_ns = stopwatch_ns

    def analyse(self, task: AnalysisTask) -> AnalysisOutcome:
        """Analyse a window.

        Raises:
            FootageError: the window's key frame cannot be decoded.
        """
        run = _Analysis(task, self._detector, self._residuals, self._stopwatch_ns)
        if not run.is_settled_by_residual():
            self._analyse_pictures(run, task)
        return run.outcome()

    def _analyse_pictures(self, run: "_Analysis", task: AnalysisTask) -> None:
        sample_times = _sample_times(task)
        source = self._pictures if run.expects_objects else self._quiet_pictures
        if task.sub_stream:
            source = task.sub_stream.alignment.apply(source)
        pictures = source(task.footage, sample_times[0][0] - TOLERANCE_US)
        while sample_times and (task.audit or run.tracker.moving or not run.done_with_key):
            picture = self._next_picture(run, pictures)
            if picture is None or picture.at_us >= task.window.end_us:
                break
            due = []
            while sample_times and sample_times[0][0] - TOLERANCE_US <= picture.at_us:
                due.append(sample_times.popleft()[1])
            if _WindowPart.KEY in due:
                run.analyse_key_frame(picture)
            elif due:
                run.analyse_rest(picture)
                if sample_times and sample_times[0][1] is _WindowPart.KEY and _has_key_frame(task):
                    # The frames between the last sample and the key frame need no decoding.
                    pictures = source(task.footage, task.window.start_us - TOLERANCE_US)

    def _next_picture(self, run: "_Analysis", pictures: Iterator[Picture]) -> Picture | None:
        started_ns = self._stopwatch_ns()
        try:
            picture = next(pictures, None)
        except FootageError:
            if not run.done_with_key:
                raise
            picture = None  # damaged after the key frame; earlier results are kept
        run.count("decode", started_ns, seen=1, passed=int(picture is not None))
        return picture


def _sample_times(task: AnalysisTask) -> deque[tuple[int, _WindowPart]]:
    """Times of the pictures to analyse, with the part of the footage they belong to."""
    sample_times = deque[tuple[int, _WindowPart]]()
    if _previous_findings(task) is not None and task.previous is not None:
        sample_times.extend(
            (at, _WindowPart.PREVIOUS) for at in _samples(task.previous, task.sample_interval_us)
        )
    sample_times.append((task.window.start_us, _WindowPart.KEY))
    if task.is_complete:
        sample_times.extend(
            (at, _WindowPart.REST) for at in _samples(task.window, task.sample_interval_us)
        )
    return sample_times


def _has_key_frame(task: AnalysisTask) -> bool:
    """Whether the window begins with a key frame; in a long GOP most do not."""
    is_shifted = task.sub_stream is not None and task.sub_stream.alignment.offset_us != 0
    return not is_shifted and any(each.key_us == task.window.start_us for _, each in task.footage)


def _previous_findings(task: AnalysisTask) -> WindowFindings | None:
    """Results of the previous window's key frame, if the rest of that window is to be analysed."""
    last = task.state.last_findings
    if task.previous is None or last is None or last.window.start_us != task.previous.start_us:
        return None
    return replace(last, window=task.previous)


def _samples(window: Window, every_us: int) -> range:
    """Times after the key frame of a window; none is close to its end."""
    return range(window.start_us + every_us, window.end_us - every_us // 2, every_us)


class _Analysis:
    """State of a running analysis."""

    def __init__(
        self,
        task: AnalysisTask,
        detector: Detector,
        residuals: ResidualSource,
        stopwatch_ns: Callable[[], int],
    ) -> None:
        self._residuals = residuals
        self._task = task
        self._detector = detector
        self._stopwatch_ns = stopwatch_ns
        self._previous = _previous_findings(task)
        self._area = task.sub_stream.alignment.area if task.sub_stream else None
        # Two streams differ at every edge, which would look like motion for a minute.
        is_same_stream = self._area == task.state.sub_stream_area
        self._background = task.state.background if is_same_stream else None
        self._detected_us = task.state.detected_us if is_same_stream else 0
        self._residual = ResidualCheck(
            task.state.residuals if is_same_stream else None, self._residual_marks
        )
        self._changed: Box | None = None
        self._grey: Grey | None = None
        self._unexplained: UnexplainedMotion | None = None
        self._blocks: PixelBlocks | None = None
        # The rest of the previous window continues the counts of its key frame.
        self._stages: StageCounts = (
            dict(self._previous.stages) if self._previous is not None else {}
        )
        self._spent: StageCounts = {}
        self.tracker: Tracker = (
            # The tracker was pickled by an earlier analysis and stored by the parent process.
            pickle.loads(task.state.tracker)  # noqa: S301
            if task.state.tracker
            else Tracker(task.key, _event_kind(task))
        )
        self.done_with_key = False

    @property
    def expects_objects(self) -> bool:
        """Whether object detection will probably run on the key frame."""
        task = self._task
        is_likely = self._had_change or self._residual.has_shown_motion
        return task.detects_objects and (is_likely or self._must_detect(task.window.start_us))

    @property
    def _had_change(self) -> bool:
        last = self._task.state.last_findings
        return last is not None and last.changed is not None

    def _must_detect(self, at_us: int) -> bool:
        """Whether object detection runs on a key frame even without a change."""
        is_due = self._task.detect_unchanged and at_us - self._detected_us >= DETECT_EVERY_US
        # Without a background, as after a restart, motion detection misses those who are in view.
        is_blind = self._background is None and any(not e.still for e in self._task.state.known)
        return is_due or is_blind or self._task.audit or self._task.is_backfill

    def is_settled_by_residual(self) -> bool:
        """Check the window's residual if it can replace the key frame; True if nothing moves."""
        task, at_us = self._task, self._task.window.start_us
        is_detection_due = task.detects_objects and self._must_detect(at_us)
        if not task.may_skip_key_frame or self.tracker.needs_picture(detection=is_detection_due):
            return False
        self.done_with_key = self._residual.replaces_key_frame(at_us)
        if self.done_with_key:
            self.tracker.begin_window(at_us)
        return self.done_with_key

    def analyse_rest(self, picture: Picture) -> None:
        """Analyse a picture after the key frame; object detection runs without a change, too."""
        if not self._task.detects_objects:
            return
        grey = picture.grey(WIDTH, HEIGHT)
        change, _ = detect_motion(self._background, grey, picture.at_us)  # only key frames teach
        # The larger input finds distant objects in key frames, and follows tiny ones in between.
        closer = has_fixed_size(self._detector) or any(
            track.box[3] < TINY_HEIGHT and not track.is_at_rest for track in self.tracker.tracks
        )
        self._detect(picture, "whole", change, Scene(lambda: grey, self._background), closer=closer)

    def analyse_key_frame(self, picture: Picture) -> None:
        """Analyse the key frame; motion detection comes first."""
        if self._previous is not None:
            objects = self.tracker.findings()
            self._previous = replace(self._previous, objects=objects, stages=self._stages)
            self._stages = {}
        self.tracker.begin_window(self._task.window.start_us)
        usual = self._background
        self.tracker.adopt(self._task.state.known, picture.at_us)
        must_detect = self._must_detect(picture.at_us)
        change, grey = self._compare(picture)
        if (change.changed or must_detect) and self._task.detects_objects:
            scene = Scene(lambda: grey, usual)
            found = self._detect(picture, "detector", change, scene, closer=True)
            self._detected_us = max(self._detected_us, picture.at_us)
            # A change that is new may be somebody whom the detector has missed.
            if change.changed_cells is not None and change.changed and self._had_change:
                self._learn_background(picture.at_us, change.changed_cells, found)
        elif self.tracker.tracks:
            self.tracker.update_unchanged(picture.at_us, Scene(lambda: grey, usual))
        if not self._task.is_complete:
            has_object = change.changed and self.tracker.moving
            self._residual.learn(picture, grey, changed=change.changed, has_object=has_object)
            if has_object and not self._had_change:
                self._residual.audit()
        self.done_with_key = True

    def count(self, stage: str, started_ns: int, *, seen: int, passed: int) -> None:
        """Add to the counts of a stage."""
        cost_us = (self._stopwatch_ns() - started_ns) // 1000
        more = StageCount(seen=seen, passed=passed, cost_us=cost_us)
        for stages in (self._stages, self._spent):  # a count that they share is pickled once
            stages[stage] = stages[stage] + more if stage in stages else more

    def outcome(self) -> AnalysisOutcome:
        """Return the result; raises `FootageError` without a key frame."""
        if not self.done_with_key:
            raise FootageError(
                f"camera {self._task.key}: no picture at {self._task.window.start_us} can be "
                "decoded; the footage is missing, damaged or has an unknown codec"
            )
        if self._task.audit:
            self._stages["audit"] = self._spent["audit"] = StageCount(
                seen=1, passed=int(self.tracker.moved)
            )
        findings = WindowFindings(
            window=self._task.window,
            objects=self.tracker.findings(),
            changed=self._changed,
            stages=self._stages,
        )
        state = DetectionState(
            background=self._background,
            sub_stream_area=self._area,
            detected_us=self._detected_us,
            residuals=self._residual.state,
            tracker=pickle.dumps(self.tracker) if self.tracker.tracks else b"",
            last_findings=findings,
        )
        return AnalysisOutcome(
            previous_findings=self._previous,
            findings=findings,
            state=state,
            stages=self._spent,
            changed=self._changed is not None,
            has_moving_object=self.tracker.moving,
            grey=self._grey,
            blocks=self._blocks,
            unexplained=self._unexplained,
            audible=has_supported_audio(self._task.footage[-1][0]),  # it had a picture
        )

    def _compare(self, picture: Picture) -> tuple[SceneChange, Grey]:
        started_ns = self._stopwatch_ns()
        self._grey = grey = picture.grey(WIDTH, HEIGHT)
        self._blocks = None if self._task.is_complete else sample_blocks(picture)
        change, self._background = detect_motion(self._background, grey, picture.at_us)
        self._changed = change.box if change.changed else None
        self.count("difference", started_ns, seen=1, passed=int(change.changed))
        return change, grey

    def _residual_marks(self, state: ResidualState) -> Marks | None:
        started_ns = self._stopwatch_ns()
        residual = self._residuals(self._task.footage, self._task.window.start_us)
        if residual is None:
            return None
        marks = state.find_marks(residual)
        self.count("residual", started_ns, seen=1, passed=int(marks.show_motion))
        return marks

    def _learn_background(self, at_us: int, differs: Mask, found: list[Detection]) -> None:
        """Learn changes without an object as the new background."""
        background = self._task.state.background
        if background is not None and self._grey is not None:
            objects = (each.box for each in found)
            self._background = absorb_change(background, self._grey, at_us, differs, objects)

    def _detect(
        self, picture: Picture, stage: str, change: SceneChange, scene: Scene, *, closer: bool
    ) -> list[Detection]:
        """Run object detection on a picture, and with `closer` on its enlarged motion too."""
        started_ns = self._stopwatch_ns()
        changed = change.changed_cells if change.changed else None
        found, pixels = detect_whole(self._detector, picture, changed)
        if closer and changed is not None and self._task.use_tiles:
            paused_ns = self._stopwatch_ns()
            found = self._detect_closer(picture, changed, found)
            started_ns += self._stopwatch_ns() - paused_ns
        if stage == "detector" and changed is not None and not self._task.is_complete:
            self._unexplained = find_unexplained_motion(changed, found, pixels, picture.at_us)
        found, labels = add_appearances(found, pixels), self._task.labels
        selected = found if labels is None else [each for each in found if each.label in labels]
        self.tracker.update(selected, picture.at_us, picture.width / picture.height, scene)
        self.count(stage, started_ns, seen=1, passed=int(_any_above_threshold(selected)))
        return found  # objects of other labels are not background either

    def _detect_closer(
        self, picture: Picture, changed: Mask, found: list[Detection]
    ) -> list[Detection]:
        stage, started_ns = closer_stage(self._detector), self._stopwatch_ns()
        closer: list[Detection] = []
        for run in detect_closer(self._detector, picture, changed, found):
            self.count(stage, started_ns, seen=1, passed=int(_any_above_threshold(run)))
            closer += run
            started_ns = self._stopwatch_ns()
        return add_closer(self._detector, found, closer)


def _event_kind(task: AnalysisTask) -> str:
    """Kind in the event ids of a backfill, which differs between sets of labels."""
    return f"again {','.join(sorted(task.labels or ()))}" if task.is_backfill else ""


def _any_above_threshold(found: list[Detection]) -> bool:
    return any(each.score >= THRESHOLD for each in found)
