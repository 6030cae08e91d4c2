"""Compares the small grey pictures of a camera. They show changes, but cannot tell texts apart."""

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from kilocam.analysis.detection.motion.motion_detection import HEIGHT, WIDTH, Grey, cells_under
from kilocam.analysis.detection.motion.recent_motion import widen
from kilocam.analysis.pictures import box_slices
from kilocam.core.types.geometry import Box

MIN_CHANGE, MIN_CHANGED_CELLS = 12, 3
"""A region looks different if this many cells of the small picture differ by this many grey levels.
A cell is the mean of dozens of pixels, so noise of sigma 6 does not reach the limit."""
MIN_CORRELATION = 0.8
"""A place with this correlation shows the same thing in another light."""
FORGET_US = 600_000_000
"""Time in which the range of a cell shrinks to what it shows now."""
_Levels = NDArray[np.int16]


def looks_different(before: Grey | None, now: Grey | None, region: Box) -> bool:
    """Whether a region differs between two pictures, apart from a change of overall brightness."""
    if before is None or now is None:
        return True
    return int((np.abs(_difference(before, now, region)) > MIN_CHANGE).sum()) >= MIN_CHANGED_CELLS


def shows_the_same(before: Grey | None, now: Grey | None, place: Box) -> bool:
    """Whether most of a place is unchanged, or only its light has changed."""
    if before is None or now is None:
        return False
    part = box_slices(place, WIDTH, HEIGHT)
    if (
        not before[part].size
        or (np.abs(_difference(before, now, place)) > MIN_CHANGE).mean() < 0.15
    ):
        return True
    if min(before[part].std(), now[part].std()) < 2:
        return False
    return bool(np.corrcoef(before[part].ravel(), now[part].ravel())[0, 1] >= MIN_CORRELATION)


def has_other_light(before: Grey | None, now: Grey | None) -> bool:
    """Whether a fifth of the picture has another brightness, as at dusk, in fog or by a lamp."""
    if before is None or now is None:
        return False
    return bool((np.abs(now.astype(np.int16) - before) > MIN_CHANGE).mean() > 0.2)


def _difference(before: Grey, now: Grey, region: Box) -> _Levels:
    difference = now.astype(np.int16) - before
    difference -= np.int16(np.median(difference[::2, ::2]))
    return np.asarray(difference[box_slices(region, WIDTH, HEIGHT)], np.int16)


@dataclass(slots=True)
class TextlessMotion:
    """The range of brightness that each cell had in pictures in which OCR found nothing new.

    Leaves, water and a ticking clock soon fill the ranges of their cells. A sign leaves them.
    """

    _low: Grey | None = None
    _high: Grey | None = None
    _at_us: int = 0

    def learn(self, grey: Grey, region: Box, at_us: int) -> None:
        """Widen the ranges in a region that was read."""
        if self._low is None or self._high is None:
            self._low, self._high, self._at_us = grey, grey, at_us
            return
        kept = max(0.0, 1 - max(0, at_us - self._at_us) / FORGET_US)
        cells = cells_under([region])
        now = grey.astype(np.float32)
        low = np.minimum(now, now + kept * (self._low - now))
        high = np.maximum(now, now + kept * (self._high - now))
        self._low = np.where(cells, np.rint(low), self._low).astype(np.uint8)
        self._high = np.where(cells, np.rint(high), self._high).astype(np.uint8)
        self._at_us = at_us

    def explains(self, grey: Grey | None, region: Box) -> bool:
        """Whether a region shows only what was there before."""
        if grey is None or self._low is None or self._high is None:
            return False
        part = box_slices(region, WIDTH, HEIGHT)
        now, low, high = (each[part].astype(np.int16) for each in (grey, self._low, self._high))
        is_novel = (now < low - MIN_CHANGE) | (now > high + MIN_CHANGE)
        is_restless = high - low > MIN_CHANGE
        # Leaves leave their ranges here and there; a sign does in a block of 2 x 3 cells.
        rows = is_novel[1:] & is_novel[:-1]
        has_block = (rows[:, 2:] & rows[:, 1:-1] & rows[:, :-2]).any()
        is_calm_elsewhere = (is_novel & ~widen(is_restless)).sum() < MIN_CHANGED_CELLS
        return bool(is_restless.any() and is_calm_elsewhere and not has_block)
