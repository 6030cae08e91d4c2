"""Follows regions of motion from picture to picture, to find things that no model can name.

A thing is compact, keeps its size, and travels in one direction. Leaves and water stay where they
are, and so become restless cells. Light and shadow travel, but leave the pattern of the ground.
"""

import math
from collections.abc import Sequence
from dataclasses import dataclass

from kilocam.analysis.detection.motion.motion_regions import MotionRegion
from kilocam.analysis.detection.tracking.evidence import only_grows, travel
from kilocam.analysis.detection.tracking.places import Scene
from kilocam.core.types.geometry import Box, covered_share, distance_of_middles, iou

MAX_TRAILS = 8
MAX_GAP_US, MAX_SPARSE_GAP_US = 1_500_000, 4_500_000
MAX_AREA = 0.4
"""A region that covers a larger share of the picture is light or at the lens, and gets no trail."""
MIN_FILLED_SHARE = 0.3
MAX_AREA_RATIO = 2.5
MAX_JUMP = 1.0
"""The furthest that a region may move between two pictures, in its own sizes."""
MIN_PICTURES, MIN_DURATION_US = 5, 800_000
MIN_TRAVEL = 1.0
"""The distance that a region must travel to be a thing, in its own sizes."""
MIN_DISTANCE = 0.1
"""The distance that a region must also travel, in heights of the picture."""
MIN_STRAIGHTNESS = 0.7
"""A trail has turned back if its distance from the start is below this share of its path's
length."""
MAX_RESTARTS = 3
MIN_SOLID_SHARE = 0.6
"""A thing must hide the ground in this share of its pictures; light and shadow do not."""
OBJECT_SHARE = 0.25
"""A region belongs to an object if their boxes share at least this much of the smaller one."""


@dataclass(slots=True)
class Trail:
    """One region of motion, followed from picture to picture."""

    number: int
    """Unique among the trails of a camera."""
    first_box: Box
    first_us: int
    box: Box
    at_us: int
    picture_count: int = 1
    solid_count: int = 0
    way: float = 0.0
    restart_count: int = 0
    """How often the region has turned back, which starts the measurement of its travel again."""
    has_travelled: bool = False
    has_object: bool = False
    """The region belongs to an object with an event, or is its shadow. This stays true while the
    detector misses that object."""
    lying_count: int = 0
    """Number of pictures in which the region was wider than high. Until it has travelled, each
    other picture subtracts one."""

    @property
    def is_steady(self) -> bool:
        """Whether the region has rarely turned back, unlike one that flickers in place."""
        return self.restart_count < MAX_RESTARTS

    @property
    def is_unknown_thing(self) -> bool:
        """Whether the region has travelled like an object, but belongs to no detected one."""
        return self.has_travelled and not self.has_object

    @property
    def is_lying(self) -> bool:
        """Whether it has travelled in the shape of an animal on four legs."""
        return self.is_unknown_thing and self.lying_count >= MIN_PICTURES

    def extend(self, box: Box, at_us: int, aspect: float, *, is_solid: bool) -> None:
        """Continue with the region of the next picture."""
        self.way += distance_of_middles(self.box, box, aspect)
        self.box, self.at_us = box, at_us
        self.picture_count += 1
        self.solid_count += is_solid
        self.lying_count += 1 if box[2] * aspect > box[3] else -(not self.has_travelled)
        distance = distance_of_middles(self.first_box, box, aspect)
        has_turned = distance < MIN_STRAIGHTNESS * self.way
        if (has_turned or only_grows(self.first_box, box)) and not self.has_travelled:
            self.first_box, self.first_us, self.way = box, at_us, 0.0  # it may yet set off
            self.picture_count, self.solid_count = 1, 0
            self.restart_count += has_turned
        elif self.picture_count >= MIN_PICTURES and at_us - self.first_us >= MIN_DURATION_US:
            self.has_travelled |= (
                distance >= MIN_DISTANCE
                and travel(self.first_box, box, aspect) >= MIN_TRAVEL
                and self.solid_count >= MIN_SOLID_SHARE * (self.picture_count - 1)
            )


def follow_regions(
    trails: Sequence[Trail], objects: Sequence[Box], scene: Scene, at_us: int
) -> list[Trail]:
    """Continue the trails with a picture's regions of motion, and start new ones.

    `objects` are the boxes of detected objects, whose motion is not an unknown thing.
    """
    gap_us = MAX_SPARSE_GAP_US if scene.is_sparse else MAX_GAP_US
    waiting = [each for each in trails if 0 < at_us - each.at_us <= gap_us]
    seen: list[Trail] = []
    for region in filter(_is_compact, scene.motion.regions[:MAX_TRAILS]):
        box = region.box
        near = [each for each in waiting if _may_continue(each.box, box, scene.aspect)]
        if trail := min(
            near, key=lambda e: distance_of_middles(e.box, box, scene.aspect), default=None
        ):
            waiting.remove(trail)
            is_judged = not (trail.has_travelled or trail.has_object)
            is_solid = scene.hides_ground(box) and not (is_judged and scene.is_glare(box))
            trail.extend(box, at_us, scene.aspect, is_solid=is_solid)
        else:
            trail = Trail(at_us + len(seen), box, at_us, box, at_us)
            # A part of an object may come away, as its shadow does.
            trail.has_object = any(e.has_object and iou(e.box, box) > 0 for e in trails)
        trail.has_object |= any(covered_share(box, each) >= OBJECT_SHARE for each in objects)
        seen.append(trail)
    return [*seen, *waiting][:MAX_TRAILS]


def _is_compact(region: MotionRegion) -> bool:
    return region.filled_share >= MIN_FILLED_SHARE and region.box[2] * region.box[3] <= MAX_AREA


def _may_continue(last: Box, box: Box, aspect: float) -> bool:
    smaller, larger = sorted((last[2] * last[3], box[2] * box[3]))
    reach = MAX_JUMP * math.sqrt(larger * aspect)
    return larger <= MAX_AREA_RATIO * smaller and distance_of_middles(last, box, aspect) <= reach
