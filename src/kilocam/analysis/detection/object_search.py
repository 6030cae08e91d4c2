"""Finds the objects of one picture with the help of its motion, and gives them to the tracker."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from typing import cast

from kilocam.analysis.detection.colours import Pixels, is_monochrome
from kilocam.analysis.detection.corrections import CameraCorrections
from kilocam.analysis.detection.detector import THRESHOLD
from kilocam.analysis.detection.missed_ways import find_missed_ways
from kilocam.analysis.detection.motion.motion_detection import share_under
from kilocam.analysis.detection.motion_crops import (
    MAX_CROPS,
    MIN_SHARED,
    add_crop_objects,
    detect_in_crops,
)
from kilocam.analysis.detection.picture_detection import (
    MOVING_SCORE,
    MOVING_SHARE,
    add_appearances,
    add_closer,
    add_colours,
    closer_stage,
    detect_closer,
    detect_whole,
)
from kilocam.analysis.detection.plugins import Detector, ScalingDetector, has_fixed_size
from kilocam.analysis.detection.stage_counter import StageCounter
from kilocam.analysis.detection.tracking.evidence import CLEAR_SCORE
from kilocam.analysis.detection.tracking.motion_trails import (
    MAX_TRAILS,
    OBJECT_SHARE,
    follow_regions,
)
from kilocam.analysis.detection.tracking.object_tracker import Tracker
from kilocam.analysis.detection.tracking.places import Scene
from kilocam.analysis.detection.unexplained_motion import UnexplainedMotion, find_unexplained_motion
from kilocam.analysis.pictures import Picture
from kilocam.core import Detection
from kilocam.core.types.geometry import Box, covered_share, iou
from kilocam.core.types.object_classes import ANIMAL, KIND_OF, UNKNOWN
from kilocam.events.kinds.analysed_pictures import JudgedBox, Verdict, Way

SAME_OBJECT = 0.3
"""From this overlap (intersection over union) on, a box shows the object of a track or a trail."""
PLAIN_CELLS = 25
"""A region of motion with this number of cells is searched at once. A smaller one must first show
in two pictures."""
_CARRIED_KINDS = ("cycle", "bag")
"""Kinds that people carry or ride. They lie in the person's motion, which is no evidence for
them."""

_Removed = list[tuple[Detection, Verdict]]


@dataclass(slots=True, kw_only=True)
class ObjectSearch:
    """Runs the detector on a camera's pictures, in order of time, and updates the tracker."""

    detector: Detector
    tracker: Tracker
    stages: StageCounter
    use_tiles: bool
    labels: frozenset[str] | None
    corrections: CameraCorrections
    unexplained: UnexplainedMotion | None = None
    """The motion without a detected object in the first picture of the last window, if any."""
    missed: tuple[Way, ...] = ()
    """The paths of whatever travels undetected through the last searched picture
    (`missed_ways.py`)."""

    def search(self, picture: Picture, scene: Scene, *, is_first: bool) -> list[JudgedBox]:
        """Run the detector; returns all boxes, with what became of them."""
        started_ns, at_us, changed = self.stages.now_ns(), picture.at_us, scene.motion.for_detector
        found, pixels = detect_whole(self.detector, picture, changed)
        if changed is not None and self.use_tiles:
            paused_ns = self.stages.now_ns()
            found = self._search_enlarged(picture, scene, found, is_first=is_first)
            started_ns += self.stages.now_ns() - paused_ns
        self.missed = ()
        if is_first and changed is not None:
            known = [each.box for each in found if each.score >= THRESHOLD]
            self.missed = find_missed_ways(scene, known + self.tracker.named_boxes(at_us), at_us)
            self.unexplained = find_unexplained_motion(
                changed, found, pixels, at_us, is_travelling=bool(self.missed)
            )
        if not scene.is_sparse:
            found = [self._raise_score(each, scene) for each in found]
        selected, removed = self._select(add_appearances(found, pixels), picture)
        self._follow_motion(scene, at_us, [each for each, _ in removed])
        doubted = self._doubt_people(selected, pixels)
        unknown, unwanted = self._select(self._unknown_things(pixels, at_us), picture)
        removed += [*unwanted, *((each, Verdict.DOUBTFUL) for each in doubted)]
        selected = [each for each in selected if each not in doubted]
        self.corrections.correct_tracks(self.tracker, at_us)
        boxes = self.tracker.update([*selected, *unknown], at_us, scene.aspect, scene)
        self.stages.count("detector" if is_first else "whole", started_ns, passed=_any(selected))
        return boxes + [JudgedBox(each.label, each.score, each.box, why) for each, why in removed]

    def unclear_regions(self, scene: Scene, at_us: int) -> list[Box]:
        """The regions of motion that belong to no event, and are more than a flicker or light."""
        known = self.tracker.moving_boxes(at_us)
        lasting = [t.box for t in self.tracker.trails if t.at_us < at_us and t.is_steady]
        return [
            box
            for box, cell_count in scene.motion.regions[:MAX_TRAILS]
            if all(covered_share(box, each) < OBJECT_SHARE for each in known)
            and (
                scene.is_sparse
                or cell_count >= PLAIN_CELLS
                or any(iou(box, e) >= SAME_OBJECT for e in lasting)
            )
            and scene.hides_ground(box)
        ]

    def pass_over(self, scene: Scene, at_us: int) -> None:
        """Update tracks and trails with a picture on which the detector does not run."""
        self.tracker.update_unchanged(at_us, scene)
        self._follow_motion(scene, at_us, ())

    def _search_enlarged(
        self, picture: Picture, scene: Scene, found: list[Detection], *, is_first: bool
    ) -> list[Detection]:
        detector = self.detector
        if has_fixed_size(detector):
            return self._add_enlarged(picture, scene, found)
        regions = self.unclear_regions(scene, picture.at_us)
        if is_first and (scene.is_sparse or len(regions) > MAX_CROPS):
            found = self._add_enlarged(picture, scene, found)
        clear = [each.box for each in found if each.score >= CLEAR_SCORE]
        missed = [  # a distant object that has an event needs its crop, too
            box
            for box in self.tracker.moving_boxes(picture.at_us)
            if scene.is_moving(box)
            and not any(e.score >= THRESHOLD and iou(e.box, box) >= SAME_OBJECT for e in found)
        ]
        unclear = [box for box in regions if all(covered_share(box, e) < MIN_SHARED for e in clear)]
        runs = detect_in_crops(cast("ScalingDetector", detector), picture, [*unclear, *missed])
        return add_crop_objects(found, self._count_runs(runs))

    def _add_enlarged(
        self, picture: Picture, scene: Scene, found: list[Detection]
    ) -> list[Detection]:
        runs = detect_closer(self.detector, picture, scene.motion.fresh, found)
        return add_closer(self.detector, found, self._count_runs(runs))

    def _count_runs(self, runs: Iterable[list[Detection]]) -> list[Detection]:
        stage, started_ns = closer_stage(self.detector), self.stages.now_ns()
        found: list[Detection] = []
        for run in runs:
            self.stages.count(stage, started_ns, passed=_any(run))
            found += run
            started_ns = self.stages.now_ns()
        return found

    def _raise_score(self, found: Detection, scene: Scene) -> Detection:
        """Raise a weak detection in new motion to `THRESHOLD`, so that it can start a track.

        The track still needs evidence before it gets an event.
        """
        if found.score >= THRESHOLD or KIND_OF[found.label] in _CARRIED_KINDS:
            return found
        if found.score >= MOVING_SCORE:
            is_raised = share_under(scene.motion.fresh, found.box) >= MOVING_SHARE
        else:
            trails = (trail for trail in self.tracker.trails if trail.is_unknown_thing)
            is_raised = any(iou(trail.box, found.box) >= SAME_OBJECT for trail in trails)
        return replace(found, score=THRESHOLD) if is_raised else found

    def _select(self, found: list[Detection], picture: Picture) -> tuple[list[Detection], _Removed]:
        """Apply corrections and the choice of classes; returns kept and removed detections."""
        found, removed = self.corrections.apply(found, picture)
        selected = [each for each in found if self.labels is None or each.label in self.labels]
        return selected, removed + [(e, Verdict.CLASS_OFF) for e in found if e not in selected]

    def _follow_motion(self, scene: Scene, at_us: int, unwanted: Sequence[Detection]) -> None:
        """Continue the trails of motion regions with this picture.

        Motion under `unwanted` detections counts as explained, or it would become an unknown thing.
        """
        tracker = self.tracker
        if tracker.trails or scene.motion.regions:
            objects = tracker.named_boxes(at_us) + [e.box for e in unwanted if e.score >= THRESHOLD]
            tracker.trails = follow_regions(tracker.trails, objects, scene, at_us)

    def _doubt_people(self, found: Sequence[Detection], pixels: Pixels) -> list[Detection]:
        """The detected people in an infra-red picture that are probably animals.

        The detector takes an animal that turns away for a person. The camera's own lamp casts no
        shadows, so the motion of a real person is not wider than high. A box is also doubted if the
        second detector has named an animal there.
        """
        lying = [trail.box for trail in self.tracker.trails if trail.is_lying]
        lying += (t.box for t in self.tracker.tracks if t.is_unnamed and t.kind == ANIMAL)
        if not lying or not is_monochrome(pixels):
            return []
        return [
            each
            for each in found
            if each.label == "person"
            and each.score < CLEAR_SCORE
            and any(covered_share(each.box, box) >= OBJECT_SHARE for box in lying)
        ]

    def _unknown_things(self, pixels: Pixels, at_us: int) -> list[Detection]:
        found = [
            Detection(label=UNKNOWN, score=THRESHOLD, box=each.box, at_us=at_us, track=each.number)
            for each in self.tracker.trails
            if each.at_us == at_us and each.is_unknown_thing
        ]
        return add_appearances(add_colours(found, pixels), pixels)


def _any(found: Sequence[Detection]) -> bool:
    return any(each.score >= THRESHOLD for each in found)
