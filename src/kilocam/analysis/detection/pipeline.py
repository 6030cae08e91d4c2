"""Analyses one window of one camera: decoding, motion detection, object detection, tracking.

An analysis advances the camera to the newest stored picture. It covers up to three parts:
1. the rest of the previous window;
2. the window's first picture, usually a key frame. A residual without motion may replace it
   (`residual_check.py`);
3. the rest of the window, as far as it is stored. A follow-up has only this part.

The step of effort decides for how long a rest is worth decoding (`_Analysis.wants_more`).
The camera's state is passed in and returned, so any worker process can do the next analysis.
"""

import pickle
import time
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace

from kilocam.analysis.detection.corrections import NO_CORRECTIONS, CameraCorrections
from kilocam.analysis.detection.filtered_events import FilteringTracker
from kilocam.analysis.detection.motion.motion_detection import Background, Grey
from kilocam.analysis.detection.motion.residual_check import Marks, ResidualCheck, ResidualState
from kilocam.analysis.detection.picture_analysis import PictureAnalysis, PictureOptions
from kilocam.analysis.detection.pixel_blocks import PixelBlocks, sample_blocks
from kilocam.analysis.detection.plugins import Detector
from kilocam.analysis.detection.stage_counter import StageCounter, StageCounts
from kilocam.analysis.detection.unexplained_motion import UnexplainedMotion
from kilocam.analysis.detection.window_pictures import PictureCursor, earliest_sample_us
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
from kilocam.cameras.types.analysis_effort import Effort
from kilocam.core import CameraKey, Window
from kilocam.core.types.accelerators import DecoderDevices
from kilocam.core.types.geometry import Box
from kilocam.core.types.object_classes import UNKNOWN
from kilocam.events.kinds.analysed_pictures import AnalysedPicture
from kilocam.events.kinds.analysis_results import Contribution, StageCount

SAMPLE_INTERVAL_US = 500_000
"""The usual interval between the analysed pictures after a window's first one."""
FOLLOW_INTERVAL_US = 250_000
"""Interval between the analysed pictures of a live window that is followed while it arrives."""
COARSE_SAMPLE_INTERVAL_US = 1_000_000
"""Interval between the analysed pictures of a late window; it is long because many are waiting."""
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
class WindowProgress:
    """How far a live window is analysed."""

    analysed_us: int
    """Time of the last picture that was analysed."""
    decoded_us: int
    """Time of the last picture that was decoded, whether it was analysed or not."""
    is_active: bool
    """The last analysed picture showed motion or a moving object, so the next is worth
    analysing."""
    stages: StageCounts
    """Stage counts of the window's follow-ups. If they found no object, the counts are stored with
    the next window."""
    pictures: tuple[AnalysedPicture, ...] = ()
    """The pictures that the follow-ups analysed. If they found no object, these are stored with the
    next window."""


@dataclass(frozen=True, slots=True, kw_only=True)
class DetectionState:
    """State of a camera between analyses."""

    background: Background | None = None
    sub_stream_area: Box | None = None
    """If the background was learnt from the sub stream: the part of the main picture that this
    shows. None: it was learnt from the main stream."""
    detected_us: int = 0
    """Time of the last object detection."""
    residuals: ResidualState | None = None
    """State of `ResidualCheck`; None if the camera's pictures are too small for it, or not known
    yet."""
    tracker: bytes = b""
    """The pickled tracker; only worker processes unpickle it."""
    last_findings: WindowFindings | None = None
    """Results of the last window."""
    progress: WindowProgress | None = None
    """How far the last window is analysed; None unless the rest of it is worth analysing."""
    known: tuple[Contribution, ...] = ()
    """Events near the window that other analyses have seen, and that the tracker may lack."""

    @property
    def had_change(self) -> bool:
        """Whether the last window began with motion."""
        return self.last_findings is not None and self.last_findings.changed is not None


@dataclass(frozen=True, slots=True, kw_only=True)
class AnalysisTask:
    """Input of an analysis."""

    key: CameraKey
    window: Window
    previous: Window | None
    """The previous window, whose rest is not analysed yet; its results are in `state`."""
    is_complete: bool
    """All footage of the window is stored."""
    is_follow_up: bool = False
    """Continue the window after the last picture that was analysed."""
    effort: Effort = Effort.LOW
    audit: bool = False
    """Run object detection on all of the window, without regard to motion detection."""
    is_watched: bool = False
    """Analyse the window's further pictures, even if its first one shows no change."""
    doubts_previous: bool = False
    """Analyse the rest of the previous window, even if that began without a change."""
    may_skip_key_frame: bool = False
    """The camera seems quiet, so the key frame need not be decoded if a residual shows no
    motion."""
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
    """The window is analysed again for `labels` that were disabled at first. Object detection runs
    on every key frame, and events get ids of their own."""
    is_imported: bool = False
    """The window is from an imported file, and had no live analysis. It is sampled to its end."""
    decoder_devices: DecoderDevices = ()
    footage_range: tuple[int, int] | None = None
    """The footage to read, [from, to); a process with access to it fills `footage`."""
    footage: StoredPieces = ()
    """The footage, once it is read."""
    sub_stream: StreamMeasurement | None = None
    """Set if the sub stream is analysed: how its pictures map onto those of the main stream."""
    compare_unchanged: bool = True
    """Align the sub stream with the main stream when that is due, even if the window shows no
    change."""
    state: DetectionState

    @property
    def is_followed(self) -> bool:
        """Whether the window is analysed while it arrives, so that its decoder stays open."""
        return self.effort.reaches(Effort.MEDIUM) and self.detects_objects and not self.is_complete

    @property
    def decoder_key(self) -> CameraKey | None:
        """The camera whose open decoder the task continues with; None if it needs none."""
        return self.key if self.is_followed and self.state.progress is not None else None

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
    has_news: bool = False
    """A follow-up found something to store: an event has opened, changed its class, started or
    stopped."""
    grey: Grey | None = None
    """The small grey copy of the key frame that motion detection used."""
    blocks: PixelBlocks | None = None
    """A sample of the key frame for the checks of health; only of live windows."""
    audible: bool = False
    """The camera sends audio in a codec that can be decoded."""
    sub_stream: StreamMeasurement | None = None
    """The updated mapping between the streams, for the next task; None if the main stream was
    analysed."""
    unexplained: UnexplainedMotion | None = None
    """Motion of the key frame in which no object was found; of live and imported windows."""

    @property
    def cost_us(self) -> int:
        """CPU time of all stages."""
        return sum(count.cost_us for count in self.stages.values())


class WindowAnalyser:
    """Analyses one task after the other; not thread-safe.

    Args:
        detector: finds the objects.
        pictures: decodes the footage.
        followed_pictures: decodes it with a decoder that stays open for the camera's next task.
        residuals: decodes single predicted frames; without it, each key frame is decoded.
    """

    def __init__(
        self,
        detector: Detector,
        pictures: PictureSource,
        *,
        followed_pictures: PictureSource | None = None,
        residuals: ResidualSource = lambda _footage, _from_us: None,
    ) -> None:
        self._detector = detector
        self._pictures = pictures
        self._followed_pictures = followed_pictures or pictures
        self._residuals = residuals

    def analyse(self, task: AnalysisTask) -> AnalysisOutcome:
        """Analyse a window.

        Raises:
            FootageError: the window's key frame cannot be decoded.
        """
        run = _Analysis(task, self._detector, self._residuals)
        if task.is_follow_up:
            self._follow_up(run, task)
        elif not run.is_settled_by_residual():
            self._analyse_window(run, task)
        return run.outcome()

    def _follow_up(self, run: _Analysis, task: AnalysisTask) -> None:
        if run.continued is None:
            raise FootageError(f"{task.what}: the state of its first analysis is gone")
        pictures = run.cursor(self._followed_pictures, run.continue_from_us)
        run.analyse_rest(run.samples(pictures, _end_us(task)))
        run.decoded_us = max(run.decoded_us, pictures.passed_us)

    def _analyse_window(self, run: _Analysis, task: AnalysisTask) -> None:
        """Analyse the rest of the previous window, this window's first picture, and then its rest.

        The first picture is decoded before anything is analysed. If it is not stored yet, the retry
        then repeats no analysis.
        """
        start_us, end_us = task.window.start_us, task.window.end_us
        has_rest = run.continued is not None and run.wants_more and not run.may_skip_rest
        needs_all_frames = has_rest or task.is_watched or not _has_key_frame(task)
        keeps_decoder = task.is_followed and needs_all_frames
        source = self._followed_pictures if keeps_decoder else self._pictures
        earlier: Iterable[Picture] = ()
        # A short window may lie between the two. It gets its own analysis in the backlog.
        rest_end_us = _next_key_us(task, task.previous or task.window, start_us)
        if has_rest and (task.is_followed or not _has_key_frame(task)):
            pictures = run.cursor(source, min(run.continue_from_us, start_us - TOLERANCE_US))
            earlier = list(run.samples(pictures, rest_end_us))
        else:
            pictures = run.cursor(source, start_us - TOLERANCE_US)
            if has_rest:  # the frames between its last sample and the key frame need no decoding
                earlier = run.samples(run.cursor(self._pictures, run.continue_from_us), rest_end_us)
        first = pictures.first(start_us, end_us)
        if first is None and task.is_followed:  # an open decoder may hold it back for reordering
            first = run.cursor(self._pictures, start_us - TOLERANCE_US).first(start_us, end_us)
        if first is None:
            raise FootageError(
                f"camera {task.key}: no picture at {start_us} can be decoded; the footage is "
                "missing, damaged or has an unknown codec"
            )
        run.analyse_rest(earlier)
        run.analyse_first(first)
        if task.is_complete or task.is_followed:
            run.analyse_rest(run.samples(pictures, _end_us(task)))
        run.decoded_us = max(first.at_us, pictures.passed_us)


def _end_us(task: AnalysisTask) -> int:
    """The end of the window; a key frame may end it before the next window is announced."""
    end_us = task.window.end_us
    return end_us if task.is_complete else _next_key_us(task, task.window, end_us)


def _next_key_us(task: AnalysisTask, window: Window, limit_us: int) -> int:
    """The time of the first key frame after the start of a window, or the limit if earlier."""
    start_us, shift_us = window.start_us, 0
    if task.sub_stream is not None:
        shift_us = max(0, task.sub_stream.alignment.offset_us)
    keys_us = (piece.key_us + shift_us for _, piece in task.footage if piece.key_us > start_us)
    return min((limit_us, *keys_us))


def _has_key_frame(task: AnalysisTask) -> bool:
    """Whether the window begins with a key frame; in a long GOP most do not."""
    is_shifted = task.sub_stream is not None and task.sub_stream.alignment.offset_us != 0
    return not is_shifted and any(each.key_us == task.window.start_us for _, each in task.footage)


def _continued(task: AnalysisTask) -> tuple[WindowFindings, WindowProgress] | None:
    """The findings and progress of the partly analysed window that a task continues, if any."""
    window = task.window if task.is_follow_up else task.previous
    last, progress = task.state.last_findings, task.state.progress
    if window is None or last is None or progress is None:
        return None
    is_same = last.window.start_us == window.start_us
    return (replace(last, window=window), progress) if is_same else None


def _joined(one: StageCounts, other: StageCounts) -> StageCounts:
    return one | {name: one[name] + each if name in one else each for name, each in other.items()}


class _Analysis:
    """State of a running analysis."""

    def __init__(self, task: AnalysisTask, detector: Detector, residuals: ResidualSource) -> None:
        self._residuals = residuals
        self._task = task
        self._model: str = getattr(detector, "reference", "")  # `make_detector` sets it
        continued = _continued(task)
        self.continued = continued[0] if continued else None
        """The results of the first analysis of the window that is continued."""
        progress = continued[1] if continued else None
        self._previous: WindowFindings | None = None
        self._analysed_us = progress.analysed_us if progress else 0
        self.decoded_us = progress.decoded_us if progress else 0
        self._is_active = progress is not None and progress.is_active
        self._unstored_pictures = progress.pictures if progress else ()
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
        self.stages = StageCounter(time.process_time_ns, progress.stages if progress else {})
        first = self.continued.window if self.continued else task.window
        self.tracker: FilteringTracker = (
            # The tracker was pickled by an earlier analysis and stored by the parent process.
            pickle.loads(task.state.tracker)  # noqa: S301
            if task.state.tracker
            else FilteringTracker(task.key, _event_kind(task), window_us=first.start_us)
        )
        self.tracker.filters = task.corrections.filters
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
                is_sparse=not (task.is_followed or task.is_complete),
                had_change=task.state.had_change,
            ),
        )

    @property
    def wants_more(self) -> bool:
        """Whether the next picture of a window's rest is worth decoding."""
        task = self._task
        if task.audit or task.is_imported or task.is_watched:
            return True
        if task.effort.reaches(Effort.MEDIUM) and task.detects_objects:
            return self._is_active
        return self.tracker.moving

    @property
    def may_skip_rest(self) -> bool:
        """Whether the end of a quiet previous window can be left undecoded.

        This window's key frame shows anybody who has come meanwhile.
        """
        task = self._task
        is_quiet = not (self._is_active or task.doubts_previous)
        return task.is_followed and is_quiet and _has_key_frame(task)

    @property
    def continue_from_us(self) -> int:
        """The time of the earliest picture that the continued window still needs."""
        earliest_us = earliest_sample_us(self._analysed_us, self._interval_us())
        return max(self.decoded_us + 1, earliest_us)

    def cursor(self, source: PictureSource, from_us: int) -> PictureCursor:
        """The task's pictures from a time on."""
        task = self._task

        def pictures() -> Iterator[Picture]:
            aligned = task.sub_stream.alignment.apply(source) if task.sub_stream else source
            yield from aligned(task.footage, from_us)

        return PictureCursor(pictures(), self.stages)

    def samples(self, pictures: PictureCursor, end_us: int) -> Iterator[Picture]:
        """The pictures to analyse after the last analysed one, up to `end_us`."""
        return pictures.samples(self._analysed_us, end_us, self._interval_us)

    def _interval_us(self) -> int:
        """The interval to the next analysed picture.

        If there is time, it is halved for fast objects and for those near a counting line.
        """
        task = self._task
        has_time = task.is_imported or (task.is_followed and task.effort.reaches(Effort.HIGH))
        is_urgent = has_time and self.tracker.is_urgent(self._analysed_us, task.corrections.lines)
        return task.sample_interval_us // (2 if is_urgent else 1)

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
        if self.continued is not None or not self._residual.replaces_key_frame(at_us):
            return False
        self.tracker.begin_window(at_us)
        return True

    def analyse_rest(self, pictures: Iterable[Picture]) -> None:
        """Analyse pictures after the first one of a window, while that is worth it."""
        remaining = iter(pictures)
        while self.wants_more and (picture := next(remaining, None)) is not None:
            self._pictures.analyse(picture, must_detect=self._task.audit)
            self._analysed_us, self._is_active = picture.at_us, self._pictures.is_active

    def analyse_first(self, picture: Picture) -> None:
        """Analyse the first picture of the window."""
        if self.continued is not None and (self.continued.objects or self.tracker.findings()):
            self._previous = self._with_rest(self.continued, self._progress())
        self.tracker.begin_window(self._task.window.start_us)
        self.tracker.adopt(self._task.state.known, picture.at_us)
        result = self._pictures.analyse(
            picture, is_first=True, must_detect=self._must_detect(picture.at_us)
        )
        self._grey, self._changed = result.grey, result.changed
        self._analysed_us, self._is_active = picture.at_us, self._pictures.is_active
        if result.has_detector_run:
            self._detected_us = max(self._detected_us, picture.at_us)
        if not self._task.is_complete:
            self._blocks, changed = sample_blocks(picture), result.changed is not None
            has_object = changed and self.tracker.moving
            self._residual.learn(picture, result.grey, changed=changed, has_object=has_object)
            if has_object and not self._task.state.had_change:
                self._residual.audit()

    def outcome(self) -> AnalysisOutcome:
        """The result, and the state for the camera's next analysis."""
        task = self._task
        if task.audit:
            self.stages.add("audit", StageCount(seen=1, passed=int(self.tracker.moved)))
        progress, has_news = self._progress(), False
        if task.is_follow_up and self.continued is not None:
            findings = self._with_rest(self.continued, progress)
            has_news = not _news(findings) <= _news(self.continued)
            # A window that was stored with objects is stored again, even if they are gone.
            last = replace(self.continued, objects=findings.objects or self.continued.objects)
        else:
            last = findings = WindowFindings(
                window=task.window,
                objects=self._objects(),
                changed=self._changed,
                stages=progress.stages,
                pictures=progress.pictures,
            )
            progress = replace(progress, stages={}, pictures=())
        changed = self._changed is not None or (task.is_followed and self._is_active)
        # A follow-up that ends the motion has counts and boxes that are not stored yet.
        is_wanted = changed or self.tracker.moving or task.effort is Effort.FULL
        may_follow = task.is_followed and is_wanted
        is_open = task.is_follow_up or self.wants_more or may_follow
        state = DetectionState(
            background=self._pictures.background,
            sub_stream_area=self._area,
            detected_us=self._detected_us,
            residuals=self._residual.state,
            tracker=b"" if self.tracker.is_empty else pickle.dumps(self.tracker),
            last_findings=last,
            progress=progress if is_open and not task.is_complete else None,
        )
        is_late = task.is_complete and not task.is_imported
        return AnalysisOutcome(
            previous_findings=self._previous,
            findings=findings,
            state=state,
            stages=self.stages.spent,
            changed=changed,
            has_moving_object=self.tracker.moving,
            has_news=has_news,
            grey=self._grey,
            blocks=self._blocks,
            unexplained=None if is_late else self._pictures.unexplained,
            audible=bool(task.footage) and has_supported_audio(task.footage[-1][0]),
        )

    def _objects(self) -> tuple[Contribution, ...]:
        """The tracker's contributions, marked with the detector's name; unknown things get none."""
        found = self.tracker.findings()
        return tuple(e if e.label == UNKNOWN else replace(e, found_by=self._model) for e in found)

    def _progress(self) -> WindowProgress:
        """The window's progress; it takes over the stage counts and pictures so far."""
        pictures = (*self._unstored_pictures, *self.tracker.explain(self._pictures.take_analysed()))
        self._unstored_pictures = ()
        return WindowProgress(
            analysed_us=self._analysed_us,
            decoded_us=self.decoded_us,
            is_active=self._is_active,
            stages=self.stages.end_window(),
            pictures=pictures,
        )

    def _with_rest(self, first: WindowFindings, rest: WindowProgress) -> WindowFindings:
        return replace(
            first,
            objects=self._objects(),
            stages=_joined(first.stages, rest.stages),
            pictures=(*first.pictures, *rest.pictures),
        )

    def _residual_marks(self, state: ResidualState) -> Marks | None:
        started_ns = self.stages.now_ns()
        residual = self._residuals(self._task.footage, self._task.window.start_us)
        if residual is None:
            return None
        marks = state.find_marks(residual)
        self.stages.count("residual", started_ns, passed=marks.show_motion)
        return marks


def _news(findings: WindowFindings) -> set[tuple[str, str, bool]]:
    return {(each.event_id, each.label, each.still) for each in findings.objects}


def _event_kind(task: AnalysisTask) -> str:
    """Kind in the event ids of a backfill, which differs between sets of labels."""
    return f"again {','.join(sorted(task.labels or ()))}" if task.is_backfill else ""
