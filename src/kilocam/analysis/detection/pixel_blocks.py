"""Samples unscaled pixels of a key frame in the worker, for the checks in `analysis.health`."""

from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from kilocam.analysis.detection.motion.motion_detection import HEIGHT
from kilocam.analysis.pictures import Picture
from kilocam.analysis.streams.alignment import AlignedPicture

OVERLAY_ROWS = 8
"""Rows of the reduced picture that are left out at its top and its bottom. Cameras draw their clock
and name there, even if the sensor gives nothing."""
_BLOCK = 8
_BLOCK_ROWS, _BLOCK_COLUMNS = 12, 24
_MIXER = np.arange(1, 2 * _BLOCK, 2, dtype=np.uint64) * np.uint64(0x9E37_79B9_7F4A_7C15)


class PixelBlocks(NamedTuple):
    """About 300 blocks of 8 x 8 unscaled pixels; scaling would average noise and sharpness away."""

    size: tuple[int, ...]
    """Of the coded picture. Blocks of different sizes cannot be compared."""
    digests: bytes
    """A hash of 8 bytes for each block."""
    contrasts: bytes
    """The brightest minus the darkest pixel of each block."""


def sample_blocks(picture: Picture) -> PixelBlocks | None:
    """Blocks in a grid over the picture; None if it is tiny or has no unscaled pixels."""
    coded = picture.picture if isinstance(picture, AlignedPicture) else picture
    return blocks_of(coded.luma()) if hasattr(coded, "luma") else None


def blocks_of(luma: NDArray[np.uint8]) -> PixelBlocks | None:
    """Sample blocks from the brightness of a picture; None if the picture is tiny."""
    rows, columns = (each // _BLOCK for each in luma.shape)
    if min(rows, columns) < _BLOCK:
        return None
    margin = -(-rows * OVERLAY_ROWS // HEIGHT)
    inner = luma[margin * _BLOCK : (rows - margin) * _BLOCK, : columns * _BLOCK]
    down, across = max(1, (rows - 2 * margin) // _BLOCK_ROWS), max(1, columns // _BLOCK_COLUMNS)
    # The 8 pixels of a block's line are handled as one number of 64 bits.
    lines = inner.view(np.uint64).reshape(-1, _BLOCK, columns)
    chosen = np.ascontiguousarray(lines[::down, :, ::across].transpose(1, 0, 2)).reshape(_BLOCK, -1)
    # NumPy reduces a first axis much faster than a short last one.
    pixels = chosen.view(np.uint8).reshape(_BLOCK, -1, _BLOCK).transpose(0, 2, 1)
    contrasts = np.ptp(pixels.reshape(_BLOCK * _BLOCK, -1), axis=0)
    return PixelBlocks(luma.shape, (_MIXER @ chosen).tobytes(), contrasts.tobytes())
