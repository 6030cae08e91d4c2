"""Updates the background at once where an object has left.

An object that stays becomes part of the background, so its place differs after it has gone. The
outline of such a change is an edge in the background, and hardly one in the picture. With an
object that has come, it is the other way round.
"""

from collections.abc import Iterable

import numpy as np

from kilocam.analysis.detection.motion.motion_detection import (
    Background,
    Cells,
    Grey,
    Mask,
    as_floats,
    cells_under,
    pack_cells,
)
from kilocam.analysis.detection.motion.motion_regions import find_regions
from kilocam.analysis.detection.motion.recent_motion import PictureMotion, widen
from kilocam.core.types.geometry import Box

_MAX_EDGE_SHARE = 0.75
_MAX_MOVING_SHARE = 0.1
_MAX_REGIONS = 4


def learn_left_places(
    background: Background, grey: Grey, motion: PictureMotion, objects: Iterable[Box]
) -> Background:
    """Return the background with vacated places copied from the picture; `objects` are in view."""
    now, mean, noise = as_floats(background.cells, grey)
    occupied, left = cells_under(objects), np.zeros_like(motion.changed)
    for region in find_regions(motion.changed)[:_MAX_REGIONS]:
        cells = motion.changed & cells_under([region.box])
        is_steady = motion.moving[cells].mean() <= _MAX_MOVING_SHARE and not occupied[cells].any()
        if is_steady and _edge(now, cells) < _MAX_EDGE_SHARE * _edge(mean, cells):
            left |= widen(cells) & ~occupied
    if not left.any():
        return background
    return background._replace(cells=pack_cells(np.where(left, now, mean), noise))


def _edge(picture: Cells, cells: Mask) -> float:
    """The sum of the steps of brightness across the outline of some cells."""
    steps = (np.diff(picture, axis=axis)[np.diff(cells, axis=axis)] for axis in (0, 1))
    return sum(float(np.abs(each).sum()) for each in steps)
