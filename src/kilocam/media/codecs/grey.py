"""Reduces a plane of brightness to a small grey picture, in which black is 0 and white is 255."""

import numpy as np
from numpy.typing import NDArray

from kilocam.core.compiled import load_compiled

COMPILED = load_compiled("kilocam.media.codecs._grey").module


def reduce_luma(
    luma: NDArray[np.uint8], width: int, height: int, *, full_range: bool
) -> NDArray[np.uint8]:
    """Height x width; each cell is the mean of the area that it covers.

    Args:
        luma: the brightness of each pixel.
        width: columns of the result.
        height: rows of the result.
        full_range: `luma` uses all values, and not 16 to 235 as most video does.
    """
    if COMPILED is not None:
        cells = COMPILED.reduce_luma(luma, width, height, full_range)
        return np.frombuffer(cells, np.uint8).reshape(height, width)
    rows, columns = luma.shape
    mean = _overlaps(rows, height) @ luma @ _overlaps(columns, width).T / luma.size
    levels = mean if full_range else (mean - 16) * (255 / 219)
    return np.asarray(np.clip(levels + 0.5, 0, 255), np.uint8)


def _overlaps(pixels: int, cells: int) -> NDArray[np.float64]:
    """How much of each pixel lies in each cell, in 1 / cells of a pixel."""
    cell, pixel = np.arange(cells)[:, np.newaxis] * pixels, np.arange(pixels) * cells
    lengths = np.minimum(cell + pixels, pixel + cells) - np.maximum(cell, pixel)
    return np.asarray(np.maximum(lengths, 0), np.float64)
