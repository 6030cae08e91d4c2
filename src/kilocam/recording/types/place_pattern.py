"""What a place in the picture looked like, so that analysis can know a false object again."""

import math
from dataclasses import dataclass

from kilocam.core.types.geometry import Box

_COLUMNS, _ROWS = 20, 28
"""The number of cells across and down in a pattern."""
_MAX_WIDTH, _MAX_HEIGHT = 480, 270
"""Cells are no smaller than the pixels of a picture of this size, because a sub stream has no more
detail. So a small object gets fewer cells."""


@dataclass(frozen=True, slots=True)
class PatternGrid:
    """The cells under a box, in a grey picture of `width` x `height`. The numbers are stored."""

    width: int
    height: int
    left: int
    top: int
    right: int
    bottom: int

    @classmethod
    def under(cls, box: Box) -> PatternGrid:
        """The grid that shows the object in a box well enough to know it again."""
        x, y, w, h = box
        width = round(_COLUMNS / max(w, _COLUMNS / _MAX_WIDTH))
        height = round(_ROWS / max(h, _ROWS / _MAX_HEIGHT))
        (left, right), (top, bottom) = _span(x, w, width), _span(y, h, height)
        return cls(width, height, left, top, right, bottom)

    @property
    def slices(self) -> tuple[slice, slice]:
        """Rows and columns."""
        return slice(self.top, self.bottom), slice(self.left, self.right)


def _span(start: float, length: float, count: int) -> tuple[int, int]:
    first = min(max(0, math.floor(start * count)), count - 2)
    return first, max(first + 2, min(count, math.ceil((start + length) * count)))


@dataclass(frozen=True, slots=True, kw_only=True)
class PlacePattern:
    """What the place of an object looked like."""

    box: Box
    grid: PatternGrid
    cells: bytes
    """The brightness of each cell, row by row."""
