"""Decides whether a vehicle or another thing has moved. Until then it counts as parked.

A thing has moved if
1. it is new, and the background certainly shows something else at its place;
2. its box has left its place, and the place shows something else;
3. it is not found any more, and its place shows something else. For a thing that has stood there,
   this must be certain in two pictures. One that was seen for a moment only has passed by.
"""

from collections.abc import Sequence
from dataclasses import dataclass

from kilocam.analysis.detection.places import Place, Scene
from kilocam.core import Detection
from kilocam.core.types.geometry import Box, iou

LEFT_OVERLAP = 0.6
"""A box that overlaps its place less has left it ..."""
IN_PLACE_OVERLAP = 0.85
"""... and one that overlaps it more renews its picture, which so follows the light."""
PASSING_US = 1_500_000
GONE_PICTURES = 2


@dataclass(slots=True)
class Movement:
    """The place of one thing, and when it last moved. Without a scene, only boxes are compared."""

    place: Place
    since_us: int
    """When the thing was first seen at this place."""
    moved_us: int | None = None
    is_usual: bool = False
    """Another picture shows the same at its place, so the thing is not passing by."""
    gone_count: int = 0
    """Pictures in a row in which it was certainly not at its place."""

    @classmethod
    def begin(cls, found: Detection, scene: Scene | None, covers: Sequence[Box]) -> "Movement":
        """Start with the first detection; `covers` are the boxes of what may hide it."""
        movement = cls(_place(found.box, scene), found.at_us)
        if scene is not None and (usual := scene.usual_place(found.box)) is not None:
            change = scene.compare(usual, covers)
            movement.is_usual = not change.differs
            movement.moved_us = found.at_us if change.is_certain else None
        return movement

    def see(self, found: Detection, scene: Scene | None, covers: Sequence[Box]) -> None:
        """Continue with another detection."""
        self.gone_count = 0
        overlap = iou(self.place.box, found.box)
        if scene and not self.place.cells:  # it is known from a stored event, as a moving thing
            self.place, self.since_us = scene.place(found.box), found.at_us
            self.moved_us = found.at_us if overlap < LEFT_OVERLAP else self.moved_us
        elif overlap >= IN_PLACE_OVERLAP:
            self.place = _place(self.place.box, scene)
        elif overlap < LEFT_OVERLAP and (not scene or scene.compare(self.place, covers).differs):
            self.place, self.is_usual = _place(found.box, scene), False
            self.since_us = self.moved_us = found.at_us

    def may_be_passing(self, seen_us: int) -> bool:
        """Whether a thing that was last seen at a time is new, and may have moved unnoticed."""
        return self.moved_us is None and not self.is_usual and seen_us - self.since_us < PASSING_US

    def has_left(self, seen_us: int, scene: Scene, covers: Sequence[Box]) -> bool:
        """Judge a picture in which the thing is not found; it was last seen at `seen_us`."""
        change = scene.compare(self.place, covers)
        self.is_usual |= not change.differs
        self.gone_count = self.gone_count + 1 if change.is_certain else 0
        return self.gone_count >= GONE_PICTURES or (change.differs and self.may_be_passing(seen_us))


def _place(box: Box, scene: Scene | None) -> Place:
    return scene.place(box) if scene else Place(box, b"")
