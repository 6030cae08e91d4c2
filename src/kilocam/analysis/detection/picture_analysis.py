"""Analyses one picture after the other: compares it with the background, and runs the detector."""

from dataclasses import dataclass

import numpy as np

from kilocam.analysis.detection.corrections import NO_CORRECTIONS, CameraCorrections
from kilocam.analysis.detection.motion.explained_motion import ExplainedMotion
from kilocam.analysis.detection.motion.left_places import learn_left_places
from kilocam.analysis.detection.motion.motion_detection import (
    HEIGHT,
    MIN_CELLS,
    WIDTH,
    Background,
    Grey,
    RecentMotion,
    absorb_change,
    detect_motion,
)
from kilocam.analysis.detection.motion.recent_motion import (
    PictureMotion,
    compare_motion,
    learn_motion,
)
from kilocam.analysis.detection.object_search import PLAIN_CELLS, ObjectSearch
from kilocam.analysis.detection.plugins import Detector
from kilocam.analysis.detection.stage_counter import StageCounter
from kilocam.analysis.detection.tracking.object_tracker import Tracker
from kilocam.analysis.detection.tracking.places import Scene
from kilocam.analysis.detection.unexplained_motion import UnexplainedMotion
from kilocam.analysis.pictures import Picture
from kilocam.core.types.geometry import Box
from kilocam.events.kinds.analysed_pictures import AnalysedPicture, JudgedBox

UNCLEAR_EVERY_US = 150_000
"""Shortest interval between detector runs while there is motion that has no event yet."""
FOLLOW_EVERY_US = 450_000
"""Shortest interval between detector runs while all moving objects already have an event."""
RESTLESS_EVERY_US = 1_900_000
"""Shortest interval between detector runs while only leaves, water or the like move."""
CHANGED_EVERY_US = 3_900_000
"""Shortest interval between detector runs while the picture has a change that does not move."""
SPARSE_US = 900_000
"""Pictures with motion that are this far apart count as sparse: the camera's frame rate or the load
allows no more."""
SPARSE_FIRST_US = 1_500_000
"""`SPARSE_US` for the first picture of a window; longer, as the last window's end may be
skipped."""
MAX_SHOWN_REGIONS = 4


@dataclass(frozen=True, slots=True, kw_only=True)
class PictureOptions:
    """What is searched for in the pictures of a camera."""

    detects_objects: bool = True
    """False if the camera's own detector replaces ours."""
    use_tiles: bool = True
    """Also run the detector on enlarged parts of the picture that show motion."""
    labels: frozenset[str] | None = None
    """Labels to detect; None: all."""
    corrections: CameraCorrections = NO_CORRECTIONS
    is_sparse: bool = False
    """The rest of a window is analysed seconds after its first picture, or never."""
    had_change: bool = False
    """The last window began with motion."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PictureResult:
    """What the analysis of a window needs to know of one picture."""

    grey: Grey
    changed: Box | None
    """The area that differs from the background; None if nothing does, or only explained motion."""
    has_detector_run: bool


class PictureAnalysis:
    """Analyses the pictures of one camera, given in order of time at any interval."""

    def __init__(
        self,
        detector: Detector,
        tracker: Tracker,
        background: Background | None,
        stages: StageCounter,
        options: PictureOptions,
    ) -> None:
        self._search = ObjectSearch(
            detector=detector,
            tracker=tracker,
            stages=stages,
            use_tiles=options.use_tiles,
            labels=options.labels,
            corrections=options.corrections,
        )
        self._tracker = tracker
        self._stages = stages
        self._options = options
        self._analysed: list[AnalysedPicture] = []
        self.background = background
        self.is_active = False
        """The next picture is worth an analysis: this one had new motion, or a moving object."""

    @property
    def unexplained(self) -> UnexplainedMotion | None:
        """The motion without a detected object in the first picture of the last window, if any."""
        return self._search.unexplained

    def take_analysed(self) -> tuple[AnalysedPicture, ...]:
        """Return the records of the pictures analysed since the last call, and forget them."""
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
        grey, recent = picture.grey(WIDTH, HEIGHT), usual.recent if usual else None
        change, learnt = detect_motion(usual, grey, at_us)
        motion = compare_motion(recent, change, grey, at_us)
        if is_first:
            self._stages.count("difference", started_ns, passed=change.changed)
        gap_us = at_us - recent.at_us if recent and recent.grey else 0
        is_slow = gap_us >= (SPARSE_FIRST_US if is_first else SPARSE_US)
        is_sparse = is_slow or (is_first and self._options.is_sparse)
        scene = Scene(grey, usual, motion, picture.width / picture.height, is_sparse)
        explained = ExplainedMotion(usual or learnt, grey, motion, at_us)
        is_explained = not self._tracker.has_visitor(at_us) and explained.covers_change
        is_due = not is_explained and self._is_due(at_us, scene, recent, is_first=is_first)
        boxes: list[JudgedBox] = []
        if has_run := self._options.detects_objects and (must_detect or is_due):
            boxes = self._search.search(picture, scene, is_first=is_first)
        else:
            self._search.pass_over(scene, at_us)
        missed = self._search.missed if has_run else ()
        if usual is not None and not is_first:
            learnt = usual
        elif usual and (is_explained or self._learns_change(motion)):
            objects = [each.box for each in (boxes if has_run else self._tracker.tracks)]
            learnt = absorb_change(usual, grey, at_us, motion.changed, objects)
            if has_run and learnt is not usual and self._tracker.tracks:
                learnt = learn_left_places(learnt, grey, motion, objects)
        if recent or change.changed:
            recent = learn_motion(recent, motion, grey, at_us, self._tracker.moving_boxes(at_us))
            if recent and has_run:
                recent = recent._replace(detected_us=at_us)
            learnt = learnt._replace(recent=recent)
        has_visitor = self._tracker.has_visitor(at_us)
        if has_run and not (has_visitor or missed):
            explained.learn(t.box for t in self._tracker.tracks if not t.is_resting_thing)
        self.background = learnt._replace(explained=explained.tolerance)
        changed = change.box if change.changed and (has_visitor or not is_explained) else None
        is_plain = bool(motion.regions) and motion.regions[0].cell_count >= PLAIN_CELLS
        self.is_active = has_visitor or (
            not is_explained and (is_plain or self._tracker.has_steady_trail(at_us))
        )
        shown = _shown(motion, changed) if changed else ()
        self._analysed.append(AnalysedPicture(at_us, shown, has_run, tuple(boxes), missed))
        return PictureResult(grey=grey, changed=changed, has_detector_run=has_run)

    def _learns_change(self, motion: PictureMotion) -> bool:
        """Whether changed cells without an object are learnt into the background at normal speed.

        Not in the first window of a change: it may be somebody whom the detector has missed.
        """
        options = self._options
        return options.detects_objects and options.had_change and motion.for_detector is not None

    def _is_due(
        self, at_us: int, scene: Scene, recent: RecentMotion | None, *, is_first: bool
    ) -> bool:
        """Whether the detector should run on this picture; it runs most often on unclear motion."""
        motion, tracker = scene.motion, self._tracker
        waited_us = abs(at_us - recent.detected_us) if recent else CHANGED_EVERY_US
        if is_first and (scene.is_sparse or not motion.has_change or motion.regions):
            return motion.has_change
        if tracker.is_busy(at_us, self._options.corrections.lines):
            return True
        if tracker.is_undecided(at_us) or self._search.unclear_regions(scene, at_us):
            return is_first or waited_us >= UNCLEAR_EVERY_US
        if tracker.moving_boxes(at_us):
            return is_first or waited_us >= FOLLOW_EVERY_US
        if np.count_nonzero(motion.moving) >= MIN_CELLS:
            return waited_us >= RESTLESS_EVERY_US
        return is_first and waited_us >= CHANGED_EVERY_US


def _shown(motion: PictureMotion, changed: Box) -> tuple[Box, ...]:
    """The boxes of motion that users are shown: the largest regions, or else the whole change."""
    regions = tuple(each.box for each in motion.regions[:MAX_SHOWN_REGIONS])
    return regions or (changed,)
