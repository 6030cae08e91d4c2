"""Finds what travels through the picture without being detected, such as people under umbrellas.

Counting lines use it to warn that their count is too low. Regions of motion do not help here: a
crowd forms no separate ones, and its path soon counts as restless. So each moving block of cells is
searched for in the picture of a moment ago (block matching). Water and rain match nowhere. A
swaying branch matches, but matches the background too, and is left out.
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

WAY_US = 2_000_000
"""A block's shift is extended to the path that it would cover in this time: one window."""
MAX_MOMENT_US = 900_000
"""Pictures further apart than this are not compared, because things move beyond `REACH`."""
BLOCK = 6
"""The side of a block, in cells."""
REACH = 9
"""How many cells in each direction a block is searched for."""
MIN_MOVING_CELLS, MAX_BLOCKS = 10, 32
MIN_SHIFT, MIN_CONTRAST = 2, 6.0
MAX_DIFFERENCE = 0.5
"""A block has moved if it differs from its best earlier match by less than this share of its
difference from the earlier block at the same place."""
MAX_USUAL_DIFFERENCE = 0.65
"""That difference must also be below this share of the block's difference from its best match in
the background."""


def find_missed_ways(scene: Scene, objects: Iterable[Box], at_us: int) -> tuple[Way, ...]:
    """The paths of the moving blocks outside `objects`; call it once for each window."""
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
    """How many cells (across, down) a block has moved; None if it has not clearly moved.

    `near` holds the candidate blocks around it, from the earlier picture and from the background.
    """
    if block.std() < MIN_CONTRAST:
        return None
    earlier, usual = np.abs(near - block).sum(axis=(3, 4))
    down, across = (REACH - each for each in divmod(int(earlier.argmin()), len(earlier)))
    limit = min(MAX_DIFFERENCE * earlier[REACH, REACH], MAX_USUAL_DIFFERENCE * usual.min())
    has_travelled = earlier.min() < limit and max(abs(across), abs(down)) >= MIN_SHIFT
    return (across, down) if has_travelled else None
