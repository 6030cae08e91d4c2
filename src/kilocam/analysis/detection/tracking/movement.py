"""Decides whether a vehicle or another thing has moved. Until then it counts as parked.

A thing has moved if
1. it is new, and the background certainly shows something else at its place;
2. its box has left its place, and the place shows something else. A box that only shrinks or grows
   has not: that happens when something hides a part of the thing;
3. it is not found any more, and its place shows something else. For a thing that has stood there,
   this must be certain for some seconds in which nothing moves there. One that was seen for a
   moment only has passed by.
"""

from collections.abc import Sequence
from dataclasses import dataclass

from kilocam.analysis.detection.appearance import EDGE_MARGIN
from kilocam.analysis.detection.tracking.evidence import MAX_JUMP_US, travel
from kilocam.analysis.detection.tracking.places import Novelty, Place, Scene
from kilocam.core import Detection
from kilocam.core.types.geometry import Box, covered_share, iou

LEFT_OVERLAP = 0.6
"""A parked thing can have left only if its box overlaps its place less (intersection over
union)."""
LEFT_TRAVEL = 0.15
"""To have left its place, a parked thing must also travel this far, in its own sizes."""
NEW_TRAVEL = 0.2
"""A thing that is not parked has moved once it travels this far, in its own sizes."""
UPSET_TRAVEL = 0.6
"""Replaces `LEFT_TRAVEL` after something has covered the lens, which hides parts of all things."""
MAX_GROWTH = 1.35
"""Two boxes have the same size if their sides differ by at most this factor. A parked thing sets
off at its own size; a smaller box shows only a part of it."""
OUTSIDE = 0.4
"""A box of another size has left if it shares less than this with the place: the thing has
turned."""
IN_PLACE_OVERLAP = 0.85
"""A detection that overlaps the place this much renews its stored picture, to follow the light."""
MIN_AREA = 0.005
"""A thing with a smaller share of the picture changes too few cells to tell whether it is new."""
PASSING_US = 1_500_000
"""A new thing that was seen for less than this time may just have been passing."""
PARKED_US = 10_000_000
"""A thing that was seen at one place for this long has stood there."""
GONE_US = 6_000_000
"""A thing has left once its place has certainly shown something else for this long."""


@dataclass(slots=True)
class Movement:
    """The place of one thing, and when it last moved. Without a scene, only boxes are compared."""

    place: Place
    since_us: int
    """When the thing was first seen at this place."""
    seen_us: int
    moved_us: int | None = None
    was_away: bool = False
    """The thing's last detection was away from its place."""
    is_usual: bool = False
    """The background already shows the thing, or cannot tell whether it is new."""
    is_scenery: bool = False
    """The background already showed the thing when it was first detected."""
    is_calm: bool = False
    """Nothing differed or moved at the thing's place when it was first detected."""
    has_stayed: bool = False
    """A later picture shows the same at its place, so the thing is not passing by."""
    gone_us: int | None = None
    """Since when the place has certainly shown something else; None if it does not."""

    @classmethod
    def begin(cls, found: Detection, scene: Scene | None, covers: Sequence[Box]) -> Movement:
        """Start with the first detection; `covers` are the boxes of what may hide it."""
        movement = cls(_place(found.box, scene), found.at_us, found.at_us)
        movement.is_usual = scene is not None and scene.background is None
        if scene is not None and (usual := scene.usual_place(found.box)) is not None:
            change, novelty = scene.compare(usual, covers), scene.novelty(found.box)
            # Where everything moves, a thing that appears may have been hidden.
            is_hidden = (
                novelty is Novelty.RESTLESS
                or not scene.motion.is_settled
                or (novelty is Novelty.UNKNOWN and not scene.is_sparse)
            )
            movement.is_scenery = not change.differs and found.box[2] * found.box[3] > MIN_AREA
            movement.is_usual = not change.differs or is_hidden
            movement.is_calm = novelty is Novelty.SCENERY
            if change.is_certain and not movement.is_usual and scene.is_sparse:
                movement.moved_us = found.at_us
        return movement

    def see(self, found: Detection, scene: Scene | None, covers: Sequence[Box]) -> None:
        """Update place and time of movement with another detection; `covers` may hide the thing."""
        if scene and self.is_usual and not self.has_stood and scene.motion.is_settled:
            self.is_usual = not _is_plainly_new(found.box, scene, covers)  # it was too small
        is_next = scene is None or scene.is_sparse or found.at_us - self.seen_us <= MAX_JUMP_US
        is_away = self._is_away(found.box, scene, is_next=is_next)
        # One box of a parked car may lie anywhere while leaves or a lorry are in front of it.
        needs_two = scene is not None and not scene.is_sparse and self._is_parked
        has_left = is_away and (not needs_two or (self.was_away and is_next))
        # If the box is that of a passing car, the parked one still shows beside it.
        hiding = (*covers, found.box) if needs_two and self.has_stood else covers
        self.gone_us, self.seen_us, self.was_away = None, found.at_us, is_away
        if scene and not self.place.cells:  # it is known from a stored event, as a moving thing
            self.place, self.since_us = scene.place(found.box), found.at_us
            self.moved_us = found.at_us if has_left else self.moved_us
        elif has_left and (not scene or scene.compare(self.place, hiding).differs):
            self.place, self.is_usual = _place(found.box, scene), False
            self.since_us = self.moved_us = found.at_us
        elif iou(self.place.box, found.box) >= IN_PLACE_OVERLAP and not (
            scene and needs_two and self.has_stood and scene.is_moving(found.box)
        ):
            self.place = _place(self.place.box, scene)
        if scene and self.moved_us is None and not self.is_usual:
            self._check_arrival(found, scene, covers)

    @property
    def has_stood(self) -> bool:
        """Whether the thing was seen at its place for `PARKED_US`.

        A shorter time proves nothing, because a distant car seems to stand for seconds.
        """
        return self.seen_us - self.since_us >= PARKED_US

    @property
    def _is_parked(self) -> bool:
        return self.has_stood or (self.moved_us is None and self.is_usual)

    def _is_away(self, box: Box, scene: Scene | None, *, is_next: bool) -> bool:
        """Whether a box has left the place; `is_next`: the thing was seen a moment ago."""
        distance = travel(self.place.box, box, scene.aspect if scene else 1.0)
        is_apart = iou(self.place.box, box) < LEFT_OVERLAP
        if not self._is_parked:
            if self.moved_us is not None:
                return is_apart or distance >= NEW_TRAVEL
            return distance >= NEW_TRAVEL and (is_next or _is_same_size(self.place.box, box))
        if scene is None:
            return is_apart and distance >= LEFT_TRAVEL
        least = LEFT_TRAVEL if scene.motion.is_settled else UPSET_TRAVEL
        return (
            is_apart
            and distance >= least
            and (_is_same_size(self.place.box, box) or covered_share(self.place.box, box) < OUTSIDE)
            and scene.novelty(box) is not Novelty.SCENERY
        )

    def _check_arrival(self, found: Detection, scene: Scene, covers: Sequence[Box]) -> None:
        """Count a thing as moved if it stands where the background certainly shows something else.

        This finds arrivals whose way the detector has missed.
        """
        usual = scene.usual_place(found.box)
        if usual is not None and not scene.is_moving(found.box):
            change = scene.compare(usual, covers)
            self.moved_us = found.at_us if change.is_certain else None
            self.is_usual = not change.is_certain

    @property
    def is_new(self) -> bool:
        """Whether the thing is new: the background shows something else at its place."""
        return bool(self.place.cells) and not self.is_usual

    def may_be_passing(self, seen_us: int) -> bool:
        """Whether the thing is new and was seen only briefly, so that it may have driven past."""
        is_brief = seen_us - self.since_us < PASSING_US and not self.has_stayed
        return self.moved_us is None and not self.is_usual and is_brief

    def has_left(self, seen_us: int, at_us: int, scene: Scene, covers: Sequence[Box]) -> bool:
        """Whether the thing has left, by a picture without it; it was last seen at `seen_us`."""
        change = scene.compare(self.place, covers)
        self.has_stayed |= not change.differs
        is_stirring = not scene.is_sparse and scene.is_moving(self.place.box)
        if not change.is_certain or is_stirring:
            self.gone_us = None
        elif self.gone_us is None:
            self.gone_us = at_us
        if self.gone_us is not None and at_us - self.gone_us >= GONE_US:
            return True
        is_empty = scene.is_sparse or scene.novelty(self.place.box) is Novelty.SCENERY
        return change.differs and is_empty and self.may_be_passing(seen_us)


def _is_plainly_new(box: Box, scene: Scene, covers: Sequence[Box]) -> bool:
    usual = scene.usual_place(box)
    return (
        usual is not None
        and scene.novelty(box) is Novelty.NEW
        and scene.compare(usual, covers).is_certain
    )


def _is_same_size(one: Box, other: Box) -> bool:
    """Whether two boxes have about the same width and height; sides cut by the edge are ignored."""
    return all(
        max(one[side], other[side]) <= MAX_GROWTH * min(one[side], other[side])
        or any(
            b[side - 2] < EDGE_MARGIN or b[side - 2] + b[side] > 1 - EDGE_MARGIN
            for b in (one, other)
        )
        for side in (2, 3)
    )


def _place(box: Box, scene: Scene | None) -> Place:
    return scene.place(box) if scene else Place(box, b"")
