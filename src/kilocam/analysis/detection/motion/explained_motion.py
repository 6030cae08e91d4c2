"""Recognises harmless motion in which the detector found nothing before: leaves, water, a flag.

Each cell that often moves tolerates the largest difference from the background that it had in a
picture without an object. Somebody who passes the leaves differs more, or in other cells, so the
detector runs.
"""

from collections.abc import Iterable
from functools import cached_property

import numpy as np

from kilocam.analysis.detection.motion.motion_detection import (
    MIN_CELLS,
    MIN_STEP,
    Background,
    Grey,
    background_picture,
    cells_under,
    without_speckles,
)
from kilocam.analysis.detection.motion.recent_motion import PictureMotion, exposure_step, widen
from kilocam.analysis.detection.motion.tolerance import NO_TOLERANCE
from kilocam.core.types.geometry import Box


class ExplainedMotion:
    """Compares the change in one picture with what its cells tolerate, and updates that."""

    def __init__(self, usual: Background, grey: Grey, motion: PictureMotion, at_us: int) -> None:
        self._usual, self._grey, self._motion, self._at_us = usual, grey, motion, at_us
        kept = usual.explained if motion.is_background_usable else NO_TOLERANCE
        self.tolerance = kept.faded(at_us, MIN_STEP)

    @property
    def covers_change(self) -> bool:
        """Whether the picture has a change, but one that its cells tolerate almost fully."""
        if not self.tolerance.cells or self._motion.for_detector is None:
            return False
        new = self._motion.changed & self.tolerance.is_exceeded(self._differences)
        return bool(np.count_nonzero(without_speckles(new)) < MIN_CELLS)

    def learn(self, objects: Iterable[Box]) -> None:
        """Raise the tolerance of restless cells outside `objects`, after the detector has run."""
        motion = self._motion
        if motion.for_detector is not None:
            cells = motion.changed & motion.restless & ~cells_under(objects)
            self.tolerance = self.tolerance.raised(widen(self._differences * cells), self._at_us)

    @cached_property
    def _differences(self) -> Grey:
        step = self._grey.astype(np.int16) - background_picture(self._usual)
        return np.asarray(np.abs(step - exposure_step(step)).clip(max=255), np.uint8)
