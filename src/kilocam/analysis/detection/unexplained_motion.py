"""Motion in which the detector found no object. The second detector examines it later."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass

import numpy as np

from kilocam.analysis.detection.colours import Pixels, is_monochrome
from kilocam.analysis.detection.detector import THRESHOLD
from kilocam.analysis.detection.motion.motion_detection import HEIGHT, WIDTH, Mask, cells_under
from kilocam.core import Detection
from kilocam.core.types.geometry import Box

MIN_UNEXPLAINED_CELLS = 8
MIN_SHARE_BY_DAY = 2 / 3
"""By day, unexplained cells are reported only if they are this share of all changed cells. A
smaller rest is mostly shadows, and places that somebody has left."""
NIGHT_LEVEL = 70
"""A picture with a lower mean brightness was taken at night."""
_MARGIN = 0.25
"""An object also explains the motion beside its box, as a share of the box's width: its shadow,
its arms and what it carries."""


@dataclass(frozen=True, slots=True, kw_only=True)
class UnexplainedMotion:
    """The changed cells of one picture that no object explains."""

    at_us: int
    bits: bytes
    """One bit for each cell, set if it is unexplained; packed, because workers send it with
    results."""
    is_night: bool
    """The picture is dark, or infra-red."""
    is_all: bool
    """No object lies in any of the picture's motion."""
    found: tuple[Detection, ...]
    """The certain objects of the picture, with label and box only."""
    is_travelling: bool = False
    """Some of the motion crosses the picture, so counting lines may miss objects
    (`missed_ways.py`)."""

    @property
    def cells(self) -> Mask:
        """The cells as `HEIGHT` x `WIDTH` values."""
        return np.unpackbits(np.frombuffer(self.bits, np.uint8)).reshape(HEIGHT, WIDTH) > 0


def unexplained_cells(changed: Mask, boxes: Iterable[Box]) -> Mask:
    """The changed cells that are not under or beside an object."""
    widened = (
        (x - w * _MARGIN, y - 1 / HEIGHT, w * (1 + 2 * _MARGIN), h + 2 / HEIGHT)
        for x, y, w, h in boxes
    )
    return changed & ~cells_under(widened)


def find_unexplained_motion(
    changed: Mask,
    found: Sequence[Detection],
    pixels: Pixels,
    at_us: int,
    *,
    is_travelling: bool = False,
) -> UnexplainedMotion | None:
    """The motion of a picture without an object; None if it is too little to be one."""
    cells = unexplained_cells(changed, (each.box for each in found if each.score >= THRESHOLD))
    if (count := np.count_nonzero(cells)) < MIN_UNEXPLAINED_CELLS:
        return None
    share = count / np.count_nonzero(changed)
    is_night = float(pixels[::8, ::8].mean()) < NIGHT_LEVEL or is_monochrome(pixels)
    if share < MIN_SHARE_BY_DAY and not (is_night or is_travelling):
        return None
    return UnexplainedMotion(
        at_us=at_us,
        bits=np.packbits(cells).tobytes(),
        is_night=is_night,
        is_all=bool(share == 1),
        is_travelling=is_travelling,
        found=tuple(
            Detection(label=each.label, score=each.score, box=each.box, at_us=at_us)
            for each in found
            if each.score >= THRESHOLD
        ),
    )
