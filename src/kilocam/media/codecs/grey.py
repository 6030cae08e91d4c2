"""Shrinks a plane of brightness to a small grey picture, whose cells are the means of their areas.

FFmpeg's scaler is not used, as it misses these means by up to two levels.
"""

import math

import numpy as np
from numpy.typing import NDArray

type _Sums = NDArray[np.unsignedinteger]


def shrink_plane(
    plane: NDArray[np.uint8], width: int, height: int, *, full_range: bool = True
) -> NDArray[np.uint8]:
    """Scale rows x columns values to height x width, from 0 for black to 255 for white.

    Args:
        plane: the brightness of each pixel.
        width: columns of the result.
        height: rows of the result.
        full_range: `plane` uses all values, and not 16 to 235 as most video does.
    """
    bands, down = _sum_bands(plane, height, 255)
    sums, across = _sum_bands(np.ascontiguousarray(bands.T), width, 255 * down)
    means = sums.T / (down * across)
    levels = means if full_range else (means - 16) * (255 / 219)
    return np.clip(levels + 0.5, 0, 255).astype(np.uint8, order="C")


def _sum_bands(rows: _Sums, count: int, largest: int) -> tuple[_Sums, int]:
    """Add up the rows within each of `count` equally high bands; no value exceeds `largest`.

    A row on the border of two bands is shared between them.

    Returns:
        The sums, and the number that turns them into means by division.
    """
    # The borders repeat wherever a band and a row end together, so all periods are added at once.
    periods = math.gcd(len(rows), count)
    pixels, bands = len(rows) // periods, count // periods
    stacks = rows.reshape(periods, pixels, -1)
    narrow = np.min_scalar_type(max(largest * pixels, bands))  # the fewer bits, the faster
    sums = np.empty((periods, bands, rows.shape[1]), narrow)
    for band in range(bands):
        first, above = divmod(band * pixels, bands)
        last, below = divmod((band + 1) * pixels, bands)
        total = stacks[:, first:last].sum(axis=1, dtype=narrow, out=sums[:, band])
        total *= narrow.type(bands)
        if below:
            total += stacks[:, last] * narrow.type(below)
        if above:
            total -= stacks[:, first] * narrow.type(above)
    return sums.reshape(count, -1), pixels
