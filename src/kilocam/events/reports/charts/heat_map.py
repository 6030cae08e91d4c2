"""Counts the tracks that pass through each cell of a grid over the picture. Does no I/O."""

from collections.abc import Iterable, Sequence

import numpy as np

from kilocam.core.types.camera_rules import Redactions
from kilocam.core.types.geometry import overlaps

COLUMNS, ROWS = 64, 36
_STEPS_A_CELL = 2


def count_tracks(
    tracks: Iterable[Sequence[Sequence[float]]], hidden: Redactions = ()
) -> list[list[int]]:
    """The grid, row by row. A track counts once in a cell, so a parked car hides no path.

    Args:
        tracks: the points of each, as fractions of the picture. Straight lines join them.
        hidden: cells that touch one of its masks stay empty.
    """
    cells = np.zeros((ROWS, COLUMNS), np.int64)
    for track in filter(None, tracks):
        x, y = (np.clip(np.array(track), 0, 0.9999) * (COLUMNS, ROWS)).T
        walked = np.append(0, np.cumsum(np.hypot(np.diff(x), np.diff(y))))
        steps = np.linspace(0, walked[-1], int(walked[-1] * _STEPS_A_CELL) + 2)
        # An index that occurs several times is raised once.
        cells[np.interp(steps, walked, y).astype(int), np.interp(steps, walked, x).astype(int)] += 1
    masks = [each for each in hidden if not isinstance(each, str)]
    for row, column in np.argwhere(cells).tolist():
        box = (column / COLUMNS, row / ROWS, 1 / COLUMNS, 1 / ROWS)
        if any(overlaps(mask, box) for mask in masks):
            cells[row, column] = 0
    return [row.tolist() for row in cells]
