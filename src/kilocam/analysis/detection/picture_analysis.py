"""Analyses one picture after the other: motion detection, object detection, tracking."""

from dataclasses import dataclass

from kilocam.analysis.detection.corrections import NO_CORRECTIONS, CameraCorrections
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
from kilocam.analysis.detection.places import Scene
from kilocam.analysis.detection.plugins import Detector, has_fixed_size
from kilocam.analysis.detection.stage_counter import StageCounter
from kilocam.analysis.detection.unexplained_motion import UnexplainedMotion, find_unexplained_motion
from kilocam.analysis.pictures import Picture
from kilocam.core import Detection
from kilocam.core.types.analysed_pictures import AnalysedPicture, JudgedBox, Verdict
from kilocam.core.types.geometry import Box


@dataclass(frozen=True, slots=True, kw_only=True)
class PictureOptions:
    """What is searched for in the pictures of a camera."""

    detects_objects: bool = True
    """False if the camera's own detector replaces ours."""
    use_tiles: bool = True
    """Run object detection on enlarged motion, too."""
    labels: frozenset[str] | None = None
    """Labels to detect; None: all."""
    corrections: CameraCorrections = NO_CORRECTIONS
    had_change: bool = False
    """The last window began with motion."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PictureResult:
    """What the analysis of a window needs to know of one picture."""

    grey: Grey
    changed: Box | None
    """The area that differs from the background; None if nothing does."""
    has_detector_run: bool


class PictureAnalysis:
    """Takes the pictures of one camera in order of time, at any interval."""

    def __init__(
        self,
        detector: Detector,
        tracker: Tracker,
        background: Background | None,
        stages: StageCounter,
        options: PictureOptions,
    ) -> None:
        self._detector = detector
        self._tracker = tracker
        self._stages = stages
        self._options = options
        self._analysed: list[AnalysedPicture] = []
        self.background = background
        self.unexplained: UnexplainedMotion | None = None
        """Motion in which no object was found, of the last window's first picture."""

    @property
    def is_active(self) -> bool:
        """Whether the next picture is worth an analysis: there is motion, or a moving object."""
        return self._tracker.moving or bool(self._analysed and self._analysed[-1].motion)

    def take_analysed(self) -> tuple[AnalysedPicture, ...]:
        """Remove and return the pictures since the last call."""
        analysed, self._analysed = tuple(self._analysed), []
        return analysed

    def analyse(
        self, picture: Picture, *, is_first: bool = False, must_detect: bool = False
    ) -> PictureResult:
        """Analyse a picture.

        Args:
            picture: the next one.
            is_first: it begins a window. Only such pictures teach the background.
            must_detect: run the detector even without motion.
        """
        started_ns, usual, at_us = self._stages.now_ns(), self.background, picture.at_us
        grey = picture.grey(WIDTH, HEIGHT)
        change, learnt = detect_motion(usual, grey, at_us)
        scene, found = Scene(lambda: grey, usual), []
        if is_first:
            self.background = learnt
            self._stages.count("difference", started_ns, passed=change.changed)
        is_wanted = change.changed or must_detect or (not is_first and self._tracker.moving)
        if has_run := is_wanted and self._options.detects_objects:
            found = self._detect(picture, change, scene, is_first=is_first)
            # A change that is new may be somebody whom the detector has missed.
            is_old = is_first and self._options.had_change and change.changed
            if is_old and usual and change.changed_cells is not None:
                objects = (each.box for each in found)
                self.background = absorb_change(usual, grey, at_us, change.changed_cells, objects)
        elif self._tracker.tracks:
            self._tracker.update_unchanged(at_us, scene)
        changed = change.box if change.changed else None
        boxes = tuple(self._judge(each) for each in found)
        self._analysed.append(AnalysedPicture(at_us, (changed,) if changed else (), has_run, boxes))
        return PictureResult(grey=grey, changed=changed, has_detector_run=has_run)

    def _judge(self, found: Detection) -> JudgedBox:
        for track in self._tracker.tracks:
            if track.sightings and track.sightings[-1].box == found.box and track.event_id:
                return JudgedBox(found.label, found.score, found.box, Verdict.EVENT, track.event_id)
        verdict = Verdict.DOUBTFUL if found.score >= THRESHOLD else Verdict.LOW_SCORE
        return JudgedBox(found.label, found.score, found.box, verdict)

    def _detect(
        self, picture: Picture, change: SceneChange, scene: Scene, *, is_first: bool
    ) -> list[Detection]:
        started_ns = self._stages.now_ns()
        changed = change.changed_cells if change.changed else None
        found, pixels = detect_whole(self._detector, picture, changed)
        # The larger input finds distant objects in key frames, and follows tiny ones in between.
        closer = (
            is_first
            or has_fixed_size(self._detector)
            or any(t.box[3] < TINY_HEIGHT and not t.is_at_rest for t in self._tracker.tracks)
        )
        if closer and changed is not None and self._options.use_tiles:
            paused_ns = self._stages.now_ns()
            found = self._detect_closer(picture, changed, found)
            started_ns += self._stages.now_ns() - paused_ns
        if is_first and changed is not None:
            self.unexplained = find_unexplained_motion(changed, found, pixels, picture.at_us)
        found = add_appearances(found, pixels)
        selected, _ = self._selected(found, picture)
        self._options.corrections.correct_tracks(self._tracker, picture.at_us)
        self._tracker.update(selected, picture.at_us, picture.width / picture.height, scene)
        stage = "detector" if is_first else "whole"
        self._stages.count(stage, started_ns, passed=_any_above_threshold(selected))
        return found  # objects of other labels are not background either

    def _selected(
        self, found: list[Detection], picture: Picture
    ) -> tuple[list[Detection], list[tuple[Detection, Verdict]]]:
        """The detections for the tracker, and the others with their reason."""
        labels = self._options.labels
        found, removed = self._options.corrections.apply(found, picture)
        selected = [each for each in found if labels is None or each.label in labels]
        return selected, removed + [(e, Verdict.CLASS_OFF) for e in found if e not in selected]

    def _detect_closer(
        self, picture: Picture, changed: Mask, found: list[Detection]
    ) -> list[Detection]:
        stage, started_ns = closer_stage(self._detector), self._stages.now_ns()
        closer: list[Detection] = []
        for run in detect_closer(self._detector, picture, changed, found):
            self._stages.count(stage, started_ns, passed=_any_above_threshold(run))
            closer += run
            started_ns = self._stages.now_ns()
        return add_closer(self._detector, found, closer)


def _any_above_threshold(found: list[Detection]) -> bool:
    return any(each.score >= THRESHOLD for each in found)
