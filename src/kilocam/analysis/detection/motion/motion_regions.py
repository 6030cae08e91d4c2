"""Groups changed cells into regions, each of which may be one thing."""

from typing import NamedTuple

import numpy as np

from kilocam.analysis.detection.motion.motion_detection import HEIGHT, MIN_CELLS, WIDTH, Mask
from kilocam.core import group_values
from kilocam.core.types.geometry import Box

_GAP_CELLS = 1
"""Changed cells with at most this number of unchanged ones between them form one region. Parts of
an object often look like the ground."""


class MotionRegion(NamedTuple):
    """Changed cells that touch each other."""

    box: Box
    cell_count: int

    @property
    def filled_share(self) -> float:
        """The share of the cells in the region's box that have changed."""
        return self.cell_count / (self.box[2] * WIDTH * self.box[3] * HEIGHT)


def find_regions(changed: Mask) -> list[MotionRegion]:
    """The regions of at least `MIN_CELLS` cells, the largest first."""
    padded = np.zeros((HEIGHT, WIDTH + 2), np.bool_)
    padded[:, 1:-1] = changed
    rows, columns = np.nonzero(padded[:, 1:] != padded[:, :-1])
    runs = list(zip(rows[::2].tolist(), columns[::2].tolist(), columns[1::2].tolist(), strict=True))
    regions = (_as_region(group) for group in _group_runs(runs))
    large = (each for each in regions if each.cell_count >= MIN_CELLS)
    return sorted(large, key=lambda each: -each.cell_count)


_Run = tuple[int, int, int]
"""Adjacent changed cells in one row: the row, and the columns [from, to)."""


def _group_runs(runs: list[_Run]) -> list[list[_Run]]:
    """Connected-component labelling by union-find, over runs in the order of their rows."""
    parents = list(range(len(runs)))

    def root(at: int) -> int:
        while parents[at] != at:
            parents[at] = parents[parents[at]]
            at = parents[at]
        return at

    first = 0
    for at, (row, start, end) in enumerate(runs):
        while runs[first][0] < row - 1 - _GAP_CELLS:
            first += 1
        for other in range(first, at):
            if runs[other][1] <= end + _GAP_CELLS and start <= runs[other][2] + _GAP_CELLS:
                parents[root(other)] = root(at)
    return list(group_values((root(at), run) for at, run in enumerate(runs)).values())


def _as_region(runs: list[_Run]) -> MotionRegion:
    rows, starts, ends = zip(*runs, strict=True)
    left, top, right, bottom = min(starts), rows[0], max(ends), rows[-1] + 1
    box = (left / WIDTH, top / HEIGHT, (right - left) / WIDTH, (bottom - top) / HEIGHT)
    return MotionRegion(box, sum(ends) - sum(starts))
