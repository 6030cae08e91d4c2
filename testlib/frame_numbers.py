"""Reads the number in a picture of the test pattern."""

from itertools import pairwise

import numpy as np

from kilocam.media.codecs.media_file import PictureArray
from kilocam.media.codecs.pattern_generator import BAND, column_edges

_MARGIN = 60
"""Minimum difference of brightness between a column's rows; black to white is 219 or more."""


def read_frame_number(picture: PictureArray) -> int | None:
    """Read the number drawn by `write_frame_number`; `None` if there is none.

    The picture may have been encoded and scaled, but not cropped or rotated.
    """
    band = picture.shape[0] / BAND
    top = picture[: round(band) + 1]
    grey = top.mean(axis=2) if top.ndim == 3 else top.astype(np.float64)
    # Use only the inner half of each cell, because encoding and scaling blur its edges.
    upper = grey[round(band * 0.125) : max(round(band * 0.375), 1)]
    lower = grey[round(band * 0.625) : max(round(band * 0.875), 1)]
    edges = column_edges(grey.shape[1])
    number = 0
    for left, right in pairwise(edges):
        quarter = (right - left) // 4
        across = slice(left + quarter, max(right - quarter, left + quarter + 1))
        if not upper[:, across].size or not lower[:, across].size:
            return None
        difference = float(upper[:, across].mean() - lower[:, across].mean())
        if abs(difference) < _MARGIN:
            return None
        number = number << 1 | (difference > 0)
    return number
