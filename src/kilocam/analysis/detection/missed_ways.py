"""Finds what travels through the picture without the detector finding it, such as umbrellas.

Counting lines use it to tell that their count is too low. A crowd has no single regions, and soon
makes its way restless. So blocks of cells are searched in the picture of a moment ago. Water and
rain are not found there. A branch that sways is, but also in the background.
"""

from collections.abc import Iterable

import numpy as np
from numpy.lib.stride_tricks import sliding_window_view
from numpy.typing import NDArray

from kilocam.analysis.detection.motion.motion_detection import (
    HEIGHT,
    WIDTH,
    Grey,
    background_picture,
)
from kilocam.analysis.detection.tracking.places import Scene
from kilocam.analysis.detection.unexplained_motion import unexplained_cells
from kilocam.core.types.geometry import Box
from kilocam.events.kinds.analysed_pictures import Way

WAY_US, MAX_MOMENT_US = 2_000_000, 900_000
"""A way stands for a window. Between pictures that are further apart, things go out of reach."""
BLOCK, REACH = 6, 9
"""The side of a block, and how far it is searched, in cells."""
MIN_MOVING_CELLS, MAX_BLOCKS = 10, 32
MIN_SHIFT, MIN_CONTRAST = 2, 6.0
MAX_DIFFERENCE, MAX_USUAL_DIFFERENCE = 0.5, 0.65
"""Of a block from its earlier place: as a share of that from its own place, and the background."""


def find_missed_ways(scene: Scene, objects: Iterable[Box], at_us: int) -> tuple[Way, ...]:
    """How the blocks travel that no object explains; call it once for each window."""
    usual = scene.background
    recent = usual.recent if usual and scene.motion.for_detector is not None else None
    if not (usual and recent and recent.grey and 0 < at_us - recent.grey_us <= MAX_MOMENT_US):
        return ()
    cells = unexplained_cells(scene.motion.moving, objects).reshape(
        -1, BLOCK, WIDTH // BLOCK, BLOCK
    )
    counts, ways = cells.sum(axis=(1, 3)), []
    pictures = np.array((recent.picture, background_picture(usual)), np.int16)
    padded = np.pad(pictures, ((0, 0), (REACH, REACH), (REACH, REACH)), "edge")
    places = sliding_window_view(padded, (BLOCK, BLOCK), axis=(1, 2))
    half = WAY_US / (at_us - recent.grey_us) / 2
    for number in np.argsort(-counts, axis=None, kind="stable")[:MAX_BLOCKS].tolist():
        top, left = (BLOCK * each for each in divmod(number, WIDTH // BLOCK))
        block = scene.grey[top : top + BLOCK, left : left + BLOCK]
        near = places[:, top : top + 2 * REACH + 1, left : left + 2 * REACH + 1]
        if counts.flat[number] >= MIN_MOVING_CELLS and (shift := _find_shift(block, near)):
            x, y = (left + BLOCK / 2) / WIDTH, (top + BLOCK / 2) / HEIGHT
            across, down = half * shift[0] / WIDTH, half * shift[1] / HEIGHT
            ways.append((x - across, y - down, x + across, y + down))
    return tuple(ways)


def _find_shift(block: Grey, near: NDArray[np.int16]) -> tuple[int, int] | None:
    """`near` has the blocks around it, of a moment ago and of the background."""
    if block.std() < MIN_CONTRAST:
        return None
    earlier, usual = np.abs(near - block).sum(axis=(3, 4))
    down, across = (REACH - each for each in divmod(int(earlier.argmin()), len(earlier)))
    limit = min(MAX_DIFFERENCE * earlier[REACH, REACH], MAX_USUAL_DIFFERENCE * usual.min())
    has_travelled = earlier.min() < limit and max(abs(across), abs(down)) >= MIN_SHIFT
    return (across, down) if has_travelled else None
