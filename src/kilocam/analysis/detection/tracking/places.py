"""Tells from the picture whether a thing has come to a place or left it.

Boxes alone cannot tell. A parked car gets a new box whenever the detector finds it again, and a
passing car may be in one key frame only. So the cells under a box are compared between two
pictures, by correlation: other light changes their brightness, but not their pattern.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from enum import Enum, auto
from functools import cached_property

import numpy as np

from kilocam.analysis.detection.motion.motion_detection import (
    HEIGHT,
    WIDTH,
    Background,
    Cells,
    Grey,
    Mask,
    background_picture,
    cells_under,
    correlation,
    share_under,
)
from kilocam.analysis.detection.motion.recent_motion import PictureMotion
from kilocam.analysis.pictures import box_slices
from kilocam.core.types.geometry import Box

SAME_PATTERN = 0.7
"""From this correlation on, two pictures show the same thing at a place."""
SAME_LEVEL = 3.0
"""Two pictures also show the same thing at a place if its cells differ by fewer grey levels than
this on average, whatever their pattern."""
SAME_LIGHT = 8.0
"""The light is unchanged if the cells around a place differ by at most this median of grey
levels."""
DARK_LEVEL = 40.0
"""A place is too dark to judge if its mean is below this and its contrast below `DARK_CONTRAST`."""
DARK_CONTRAST = 4.0
"""The standard deviation in grey levels below which a dark place shows nothing."""
MAX_STEP = 4.0
"""Differences between neighbouring cells are capped at this, so that a shadow's edge counts
little."""
MARGIN_CELLS = 3
MIN_VISIBLE_SHARE = 0.4
"""A place is compared only if other objects leave more than this share of its cells visible."""
GROUND_PATTERN = 0.5
"""If the differences between neighbouring cells correlate this well in two pictures, both show the
same ground in different light."""
FLASH_FACTOR = 1.5
"""A flash makes the cells around a box brighter by more than this factor plus `FLASH_LEVELS`. A
change of exposure does less."""
FLASH_LEVELS = 4.0
MIN_SURROUNDINGS = WIDTH * HEIGHT // 4
"""With fewer cells outside a box, no flash is looked for."""
BLURRED_SHARE = 0.3
"""An object is out of focus if the steepest step of its outline is below this share of its contrast
with the background."""
MIN_CHANGED_SHARE = 0.15
"""A box has changed if at least this share of its cells differs from the background."""
MIN_MOVING_SHARE = 0.05
"""Something moves in a box if at least this share of its cells does."""
MAX_RESTLESS_SHARE = 0.5
"""A box lies at a restless place, such as a bush, if a larger share of its cells is restless."""


class Novelty(Enum):
    """How a place compares with what is usually there."""

    SCENERY = auto()
    """The place looks like the background."""
    CHANGED = auto()
    """The place differs from the background, but nothing moves there now."""
    RESTLESS = auto()
    """Something moves at a place where something usually does, such as leaves."""
    NEW = auto()
    """Something moves at a place that is usually still."""
    UNKNOWN = auto()
    """There is no usable background to compare the place with."""


@dataclass(frozen=True, slots=True)
class Place:
    """A box, and the cells in and around it in one picture."""

    box: Box
    cells: bytes


@dataclass(frozen=True)
class Scene:
    """One picture, for comparisons with earlier ones."""

    grey: Grey
    background: Background | None
    """The camera's background before this picture; None if there is none yet."""
    motion: PictureMotion
    aspect: float
    """Width by height of the picture."""
    is_sparse: bool = False
    """The next picture is seconds away."""

    @cached_property
    def _usual(self) -> Grey | None:
        return background_picture(self.background) if self.background else None

    def place(self, box: Box) -> Place:
        """Copy the cells in and around a box from this picture."""
        return Place(box, self.grey[_around(box)].tobytes())

    def usual_place(self, box: Box) -> Place | None:
        """Copy the cells in and around a box from the background; None if there is none."""
        return None if self._usual is None else Place(box, self._usual[_around(box)].tobytes())

    def novelty(self, box: Box) -> Novelty:
        """Compare the place of a box with what is usually there."""
        motion, usual = self.motion, self.usual_place(box)
        if usual is None or not motion.is_background_usable:
            return Novelty.UNKNOWN
        is_changed = share_under(motion.changed, box) >= MIN_CHANGED_SHARE
        if not (is_changed and self.is_moving(box)):
            return Novelty.CHANGED if self.compare(usual).differs else Novelty.SCENERY
        is_restless = share_under(motion.restless, box) > MAX_RESTLESS_SHARE
        return Novelty.RESTLESS if is_restless else Novelty.NEW

    def is_moving(self, box: Box) -> bool:
        """Whether something moves at a place."""
        return share_under(self.motion.moving, box) >= MIN_MOVING_SHARE

    def hides_ground(self, box: Box) -> bool:
        """Whether the changed cells of a box show something else, not the ground in other light."""
        if self._usual is None:
            return False
        around = _around(box)
        cells = (self.motion.changed & cells_under([box]))[around]
        before, now = (each[around].astype(np.float32) for each in (self._usual, self.grey))
        return not _shows_ground(before, now, cells)

    def is_glare(self, box: Box) -> bool:
        """Whether a box lies in a flash, or shows something that is too near to be in focus.

        A flash changes the light around the box since a moment ago. An insect on the lens differs
        much from the background, but its outline is spread over many cells.
        """
        if self._usual is None or self.background is None:
            return False
        recent, now = self.background.recent, self.grey.astype(np.float32)
        before = recent.picture if recent and recent.grey else self._usual
        around = ~cells_under([box])
        if np.count_nonzero(around) > MIN_SURROUNDINGS:
            darker, brighter = sorted(float(each[around].mean()) for each in (before, now))
            if brighter > FLASH_FACTOR * darker + FLASH_LEVELS:
                return True
        now, everywhere = now[_around(box)], np.ones_like(now[_around(box)], np.bool_)
        change = now - self._usual[_around(box)]
        # The pattern of the ground is in only one of the two; an outline is in both.
        outline = np.minimum(*(abs(neighbour_steps(each, everywhere)) for each in (now, change)))
        return float(outline.max()) < BLURRED_SHARE * float(abs(change).max())

    def compare(self, earlier: Place, covers: Sequence[Box] = ()) -> PlaceChange:
        """Compare a place with this picture, without the cells under `covers`."""
        around = _around(earlier.box)
        now = self.grey[around].astype(np.float32)
        before = np.frombuffer(earlier.cells, np.uint8).reshape(now.shape).astype(np.float32)
        inside = cells_under([earlier.box])[around]
        visible = inside & ~cells_under(covers)[around]
        if visible.sum() <= MIN_VISIBLE_SHARE * inside.sum() or _is_same(before, now, visible):
            return PlaceChange(differs=False, is_certain=False)
        outside = np.abs(now - before)[~inside]
        same_light = bool(outside.size) and float(np.median(outside)) <= SAME_LIGHT
        is_dark = _is_dark(before[visible]) or _is_dark(now[visible])
        # A vehicle's own lamps light the ground around it, which keeps its pattern.
        is_certain = not is_dark and (same_light or _shows_ground(before, now, ~inside))
        return PlaceChange(differs=True, is_certain=is_certain)


@dataclass(frozen=True, slots=True, kw_only=True)
class PlaceChange:
    """The result of comparing a place between two pictures."""

    differs: bool
    """The place shows another pattern."""
    is_certain: bool
    """Light cannot explain the difference: the surroundings are the same, and neither picture is
    dark."""


def _around(box: Box) -> tuple[slice, slice]:
    rows, columns = box_slices(box, WIDTH, HEIGHT)
    return (
        slice(max(0, rows.start - MARGIN_CELLS), rows.stop + MARGIN_CELLS),
        slice(max(0, columns.start - MARGIN_CELLS), columns.stop + MARGIN_CELLS),
    )


def _is_same(before: Cells, now: Cells, cells: Mask) -> bool:
    if float(np.abs(now - before)[cells].mean()) < SAME_LEVEL:
        return True
    return (
        _correlation(before[cells], now[cells]) >= SAME_PATTERN
        or _correlation(_steps(before, cells), _steps(now, cells)) >= SAME_PATTERN
    )


def _shows_ground(before: Cells, now: Cells, cells: Mask) -> bool:
    return _correlation(_steps(before, cells), _steps(now, cells)) >= GROUND_PATTERN


def neighbour_steps(picture: Cells, cells: Mask) -> Cells:
    """The brightness differences between all neighbouring pairs of the selected cells."""
    down = np.diff(picture, axis=0)[cells[1:] & cells[:-1]]
    across = np.diff(picture, axis=1)[cells[:, 1:] & cells[:, :-1]]
    return np.concatenate((down, across))


def _steps(picture: Cells, cells: Mask) -> Cells:
    steps: Cells = np.clip(neighbour_steps(picture, cells), -MAX_STEP, MAX_STEP)
    return steps


def _correlation(one: Cells, other: Cells) -> float:
    """The correlation of two sets of cells without its sign: infra-red can invert paint."""
    return abs(correlation(one, other)) if one.size else 0.0


def _is_dark(cells: Cells) -> bool:
    return float(cells.mean()) < DARK_LEVEL and float(cells.std()) < DARK_CONTRAST
