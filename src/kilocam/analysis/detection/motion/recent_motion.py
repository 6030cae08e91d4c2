"""Separates new motion from a change that does not move, and from places that always move.

A cell that differs from the background may show a lamp that is on, or a place that somebody has
left. It *moves* if it also differs from the picture of a moment ago. Cells that often move without
an object are *restless*: leaves, water, flags. A quiet camera has none of this state.
"""

import math
from collections.abc import Iterable
from dataclasses import dataclass
from functools import cached_property

import numpy as np
from numpy.typing import NDArray

from kilocam.analysis.detection.motion.motion_detection import (
    HEIGHT,
    MIN_STEP,
    WIDTH,
    Cells,
    Grey,
    Mask,
    RecentMotion,
    SceneChange,
    cells_under,
)
from kilocam.analysis.detection.motion.motion_regions import MotionRegion, find_regions
from kilocam.core.types.geometry import Box

MOMENT_US = 400_000
"""The earlier picture for comparisons is replaced at this age; slow things need time to differ."""
MAX_MOMENT_US = 10_000_000
RESTLESS_US = 40_000_000
"""Time constant over which the share of time in which a cell moves is averaged."""
RESTLESS_SHARE = 0.06
"""A cell is restless if it has lately moved for more than this share of the time."""
UPSET_US = 10_000_000
"""After most of a picture has differed from the background, that is distrusted for this long."""
_MAX_STEP_US = 1_000_000
"""One picture counts as at most this much time of motion, so one passer-by makes no cell
restless."""
_NO_CELLS: Mask = np.zeros((HEIGHT, WIDTH), np.bool_)


@dataclass(frozen=True)
class PictureMotion:
    """Sorts the cells of one picture into changed, moving and restless ones."""

    changed: Mask
    """The cells that differ from the background."""
    moving: Mask
    """The changed cells that also differ from the picture of a moment ago."""
    restless: Mask
    """The cells that often move without an object, such as leaves and water."""
    has_change: bool
    """Enough cells differ to be an object."""
    is_background_usable: bool
    """False if there is no background yet, or most of the picture differs from it."""
    is_settled: bool = True
    """False for `UPSET_US` after most of a picture has changed. The background may then show
    whatever covered the lens, and not the scene."""

    @property
    def for_detector(self) -> Mask | None:
        """The changed cells as a hint where objects are; None without a change or a background."""
        return self.changed if self.has_change and self.is_background_usable else None

    @cached_property
    def fresh(self) -> Mask:
        """Cells that move where nothing usually does, and the changed ones beside them."""
        return self.changed & widen(self.moving & ~self.restless)

    @cached_property
    def regions(self) -> list[MotionRegion]:
        """The connected regions of the `fresh` cells, the largest first."""
        return find_regions(self.fresh) if self.has_change else []


def compare_motion(
    recent: RecentMotion | None, change: SceneChange, grey: Grey, at_us: int
) -> PictureMotion:
    """Find out which changed cells of a picture move, and which are restless."""
    changed, is_usable = change.changed_cells, change.changed_cells is not None
    if changed is None:
        changed = ~_NO_CELLS if change.changed else _NO_CELLS
    if recent is None:
        return PictureMotion(changed, changed, _NO_CELLS, change.changed, is_usable)
    moving = changed
    if recent.grey and 0 < at_us - recent.grey_us <= MAX_MOMENT_US:
        step = grey.astype(np.int16) - recent.picture
        moving = changed & (np.abs(step - exposure_step(step)) > MIN_STEP)
    restless = widen(_shares(recent) > RESTLESS_SHARE)
    is_settled = abs(at_us - recent.upset_us) > UPSET_US
    return PictureMotion(changed, moving, restless, change.changed, is_usable, is_settled)


def learn_motion(
    recent: RecentMotion | None,
    motion: PictureMotion,
    grey: Grey,
    at_us: int,
    objects: Iterable[Box],
) -> RecentMotion | None:
    """Update the recent motion with a picture; None once the camera is calm again.

    Motion under `objects` makes no cell restless.
    """
    recent = recent or RecentMotion(at_us - MOMENT_US)
    if (elapsed_us := at_us - recent.at_us) <= 0:
        return recent
    shares = _shares(recent) * np.float32(math.exp(-elapsed_us / RESTLESS_US))
    shares[motion.moving & ~cells_under(objects)] += min(elapsed_us, _MAX_STEP_US) / RESTLESS_US
    recent = recent._replace(at_us=at_us, restless=shares.astype(np.float16).tobytes())
    if motion.changed.all():
        recent = recent._replace(upset_us=at_us)
    if not motion.has_change:
        is_calm = shares.max() < RESTLESS_SHARE / 4
        return None if is_calm else recent._replace(grey=b"")
    if recent.grey and at_us - recent.grey_us < MOMENT_US:
        return recent
    return recent._replace(grey=grey.tobytes(), grey_us=at_us)


def exposure_step(step: NDArray[np.int16]) -> int:
    """The median difference between two pictures: the part that a change of exposure causes."""
    sample = np.sort(step[::3, ::3], axis=None)
    return int(sample[sample.size // 2])


def widen[Value: (np.bool_, np.uint8)](cells: NDArray[Value]) -> NDArray[Value]:
    """For each cell, the largest value among it and its eight neighbours."""
    rows = cells.copy()
    np.maximum(rows[1:], cells[:-1], out=rows[1:])
    np.maximum(rows[:-1], cells[1:], out=rows[:-1])
    wide = rows.copy()
    np.maximum(wide[:, 1:], rows[:, :-1], out=wide[:, 1:])
    np.maximum(wide[:, :-1], rows[:, 1:], out=wide[:, :-1])
    return wide


def _shares(recent: RecentMotion) -> Cells:
    if not recent.restless:
        return np.zeros((HEIGHT, WIDTH), np.float32)
    return np.frombuffer(recent.restless, np.float16).reshape(HEIGHT, WIDTH).astype(np.float32)
