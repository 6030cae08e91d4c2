"""Adds up the evidence that a track is a real object. When it reaches 1, the event opens.

A detector gives posts and balloons scores of 0.6, and does so in each picture. So repetition counts
little. Unlike real objects, they neither appear where the background shows nothing, nor travel.
"""

import math
from dataclasses import dataclass

from kilocam.analysis.detection.appearance import EDGE_MARGIN, touches_edge
from kilocam.analysis.detection.detector import THRESHOLD
from kilocam.analysis.detection.tracking.places import Novelty
from kilocam.core import Detection
from kilocam.core.types.geometry import Box, covered_share, iou
from kilocam.core.types.object_classes import KIND_OF, VEHICLE

NO_SCORE = 0.3
"""A detection with this score adds no evidence."""
CLEAR_SCORE = 0.7
"""A detection with this score gives the full evidence of 1, times the weight of its place."""
WEIGHTS = {
    Novelty.NEW: 1.0,
    Novelty.UNKNOWN: 0.9,
    Novelty.CHANGED: 0.8,
    Novelty.RESTLESS: 0.7,
    Novelty.SCENERY: 0.85,
}
"""The weight of a detection, by how its place compares with the background."""
REPEAT_WEIGHT, MAX_REPEATED = 0.15, 0.25
CLEAR_TRAVEL = 0.4
"""The distance, in sizes of the object, that counts fully as travel. The box of something that
stands still jitters by less."""
TRAVEL_WEIGHT = 0.65
MAX_JUMP_US = 700_000
"""Boxes that do not overlap show travel only if they follow each other within this time."""
MIN_VOTES = 2
"""Detections needed for an event, unless a single one of a person or vehicle is clear."""
MIN_VOTES_RARE = 3
"""Detections needed for an unclear object of another class. A detector often gives a part of a
walker such a class."""
MIN_BEST_RARE = 0.45
"""The evidence that the best detection of such an object must give."""
LAST_PICTURE_WEIGHT = 0.5
"""Extra evidence for a new person or vehicle while only key frames are analysed. It may be gone by
the next one."""
MIN_GLARE_VOTES = 4
"""Clear detections needed for an event under a flashing light, or behind a misted lens."""
MAX_EDGE_GROWTH = 1.5
"""A box at the picture's edge whose area grows by more than this factor may be spreading light."""
MAX_NESTED_GROWTH = 1.2
"""Replaces `MAX_EDGE_GROWTH` if the new box contains the earlier one."""
NESTED_SHARE = 0.95
"""A box contains another if it covers more than this share of it."""
_COMMON = ("person", VEHICLE)


@dataclass(slots=True)
class Evidence:
    """The evidence of one track."""

    first_box: Box
    last: Detection | None = None
    best: float = 0.0
    repeated: float = 0.0
    travel: float = 0.0
    """The largest distance from the first box, in sizes of the object."""

    votes: int = 0
    """Number of detections with at least `THRESHOLD`. A clear one counts twice if the next picture
    is seconds away."""
    glare_votes: int = 0

    def is_enough(self, kind: str) -> bool:
        """Whether the evidence is enough to open an event for an object of this kind."""
        if self.glare_votes >= MIN_GLARE_VOTES:
            return True
        if self.best >= 1 - 1e-6 and (kind in _COMMON or self.votes >= MIN_VOTES):
            return True
        if self.votes < MIN_VOTES or (
            kind not in _COMMON and (self.votes < MIN_VOTES_RARE or self.best < MIN_BEST_RARE)
        ):
            return False
        travelled = TRAVEL_WEIGHT * min(1.0, self.travel / CLEAR_TRAVEL) ** 2
        return self.best + self.repeated + travelled >= 1 - 1e-6

    def add_glare(self, found: Detection) -> None:
        """Add a detection that may be a flash, or something on the lens."""
        self.glare_votes += found.score >= CLEAR_SCORE
        self.first_box, self.last = found.box, found

    def add(self, found: Detection, novelty: Novelty, aspect: float, *, is_sparse: bool) -> None:
        """Add a detection; `is_sparse`: the next picture is seconds away."""
        weight = WEIGHTS[novelty] * max(0.0, found.score - NO_SCORE) / (CLEAR_SCORE - NO_SCORE)
        self.votes += (found.score >= THRESHOLD) * (1 + (is_sparse and weight >= 1))
        is_new = novelty in (Novelty.NEW, Novelty.UNKNOWN)
        if novelty is Novelty.NEW:
            more = REPEAT_WEIGHT * min(weight, self.best)
            self.repeated = min(MAX_REPEATED, self.repeated + more)
        last, self.last = self.last, found
        is_late = last is not None and not is_sparse and found.at_us - last.at_us > MAX_JUMP_US
        if last is not None and is_late and not iou(last.box, found.box):
            self.first_box = found.box  # two posts are no way
        if only_grows(self.first_box, found.box):
            self.first_box = found.box
        if novelty is not Novelty.SCENERY:
            distance = travel(self.first_box, found.box, aspect)
            self.travel = max(self.travel, distance if is_new else distance / 2)
        is_last = is_sparse and is_new and not found.is_guess and KIND_OF[found.label] in _COMMON
        self.best = max(self.best, weight + LAST_PICTURE_WEIGHT * is_last)


def only_grows(one: Box, other: Box) -> bool:
    """Whether a box has grown without leaving the picture's edge, as light does."""
    limit = MAX_NESTED_GROWTH if covered_share(one, other) > NESTED_SHARE else MAX_EDGE_GROWTH
    has_grown = other[2] * other[3] > limit * one[2] * one[3]
    return has_grown and touches_edge(one) and touches_edge(other)


def travel(one: Box, other: Box, aspect: float) -> float:
    """How far an object has gone between two boxes, in its own size.

    Only a shift of both opposite sides counts. One side moves when the object is partly hidden.
    """
    across = _shift(one[0], one[2], other[0], other[2]) * aspect
    down = _shift(one[1], one[3], other[1], other[3])
    return math.hypot(across, down) / math.sqrt(aspect * max(one[2] * one[3], other[2] * other[3]))


def _shift(start: float, length: float, other_start: float, other_length: float) -> float:
    first, last = other_start - start, other_start + other_length - start - length
    is_first_cut = min(start, other_start) < EDGE_MARGIN
    is_last_cut = max(start + length, other_start + other_length) > 1 - EDGE_MARGIN
    if is_first_cut != is_last_cut:  # the picture's edge holds one side
        return abs(first + last) / 2
    return min(abs(first), abs(last)) if first * last > 0 else 0.0
