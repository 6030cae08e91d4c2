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

from kilocam.analysis.detection.corrections import NO_CORRECTIONS, CameraCorrections
from kilocam.analysis.detection.motion_detection import Background, Grey
from kilocam.analysis.detection.object_tracker import Tracker
from kilocam.analysis.detection.picture_analysis import PictureAnalysis, PictureOptions
from kilocam.analysis.detection.pixel_blocks import PixelBlocks, sample_blocks
from kilocam.analysis.detection.plugins import Detector
from kilocam.analysis.detection.residual_check import Marks, ResidualCheck, ResidualState
from kilocam.analysis.detection.stage_counter import StageCounter, StageCounts
from kilocam.analysis.detection.unexplained_motion import UnexplainedMotion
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
from kilocam.core import CameraKey, Window
from kilocam.core.types.accelerators import DecoderDevices
from kilocam.core.types.analysed_pictures import AnalysedPicture
from kilocam.core.types.analysis_results import Contribution, StageCount
from kilocam.core.types.geometry import Box

SAMPLE_INTERVAL_US = 500_000
"""Interval between pictures in the rest of a window ..."""
COARSE_SAMPLE_INTERVAL_US = 1_000_000
"""... and in a window that is analysed late, because many are waiting then."""
DETECT_EVERY_US = 30_000_000
"""Interval of object detection without changes in the picture, if there is time for it."""


@dataclass(frozen=True, slots=True, kw_only=True)
class WindowFindings:
    """Results of one window."""

    window: Window
    objects: tuple[Contribution, ...]
    changed: Box | None
    stages: StageCounts
    pictures: tuple[AnalysedPicture, ...] = ()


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
    corrections: CameraCorrections = NO_CORRECTIONS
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
        started_ns = run.stages.now_ns()
        try:
            picture = next(pictures, None)
        except FootageError:
            if not run.done_with_key:
                raise
            picture = None  # damaged after the key frame; earlier results are kept
        run.stages.count("decode", started_ns, passed=picture is not None)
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
        self._previous = _previous_findings(task)
        self._area = task.sub_stream.alignment.area if task.sub_stream else None
        # Two streams differ at every edge, which would look like motion for a minute.
        is_same_stream = self._area == task.state.sub_stream_area
        self._detected_us = task.state.detected_us if is_same_stream else 0
        self._residual = ResidualCheck(
            task.state.residuals if is_same_stream else None, self._residual_marks
        )
        self._changed: Box | None = None
        self._grey: Grey | None = None
        self._blocks: PixelBlocks | None = None
        # The rest of the previous window continues the counts of its key frame.
        self.stages = StageCounter(stopwatch_ns, self._previous.stages if self._previous else {})
        self.tracker: Tracker = (
            # The tracker was pickled by an earlier analysis and stored by the parent process.
            pickle.loads(task.state.tracker)  # noqa: S301
            if task.state.tracker
            else Tracker(task.key, _event_kind(task))
        )
        self._pictures = PictureAnalysis(
            detector,
            self.tracker,
            task.state.background if is_same_stream else None,
            self.stages,
            PictureOptions(
                detects_objects=task.detects_objects,
                use_tiles=task.use_tiles,
                labels=task.labels,
                corrections=task.corrections,
                had_change=self._had_change,
            ),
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
        is_blind = self._pictures.background is None and any(
            not each.still for each in self._task.state.known
        )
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
        """Analyse a picture after the key frame."""
        self._pictures.analyse(picture, must_detect=self._task.audit)

    def analyse_key_frame(self, picture: Picture) -> None:
        """Analyse the first picture of the window."""
        if self._previous is not None:
            self._previous = replace(
                self._previous,
                objects=self.tracker.findings(),
                stages=self.stages.end_window(),
                pictures=(*self._previous.pictures, *self._pictures.take_analysed()),
            )
        self.tracker.begin_window(self._task.window.start_us)
        self.tracker.adopt(self._task.state.known, picture.at_us)
        result = self._pictures.analyse(
            picture, is_first=True, must_detect=self._must_detect(picture.at_us)
        )
        self._grey, self._changed = result.grey, result.changed
        if result.has_detector_run:
            self._detected_us = max(self._detected_us, picture.at_us)
        if not self._task.is_complete:
            self._blocks, changed = sample_blocks(picture), result.changed is not None
            has_object = changed and self.tracker.moving
            self._residual.learn(picture, result.grey, changed=changed, has_object=has_object)
            if has_object and not self._had_change:
                self._residual.audit()
        self.done_with_key = True

    def outcome(self) -> AnalysisOutcome:
        """Return the result; raises `FootageError` without a key frame."""
        if not self.done_with_key:
            raise FootageError(
                f"camera {self._task.key}: no picture at {self._task.window.start_us} can be "
                "decoded; the footage is missing, damaged or has an unknown codec"
            )
        if self._task.audit:
            self.stages.add("audit", StageCount(seen=1, passed=int(self.tracker.moved)))
        findings = WindowFindings(
            window=self._task.window,
            objects=self.tracker.findings(),
            changed=self._changed,
            stages=self.stages.end_window(),
            pictures=self._pictures.take_analysed(),
        )
        state = DetectionState(
            background=self._pictures.background,
            sub_stream_area=self._area,
            detected_us=self._detected_us,
            residuals=self._residual.state,
            tracker=b"" if self.tracker.is_empty else pickle.dumps(self.tracker),
            last_findings=findings,
        )
        return AnalysisOutcome(
            previous_findings=self._previous,
            findings=findings,
            state=state,
            stages=self.stages.spent,
            changed=self._changed is not None,
            has_moving_object=self.tracker.moving,
            grey=self._grey,
            blocks=self._blocks,
            unexplained=None if self._task.is_complete else self._pictures.unexplained,
            audible=has_supported_audio(self._task.footage[-1][0]),  # it had a picture
        )

    def _residual_marks(self, state: ResidualState) -> Marks | None:
        started_ns = self.stages.now_ns()
        residual = self._residuals(self._task.footage, self._task.window.start_us)
        if residual is None:
            return None
        marks = state.find_marks(residual)
        self.stages.count("residual", started_ns, passed=marks.show_motion)
        return marks


def _event_kind(task: AnalysisTask) -> str:
    """Kind in the event ids of a backfill, which differs between sets of labels."""
    return f"again {','.join(sorted(task.labels or ()))}" if task.is_backfill else ""
