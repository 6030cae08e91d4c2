"""Cuts one object out of a picture, for a vision-language model.

Nothing tells the model which object is meant. So the crop is tight, and it is filled up to a square
with grey instead of the object's neighbours.
"""

import math
from collections.abc import Callable
from dataclasses import dataclass

import numpy as np

from kilocam.core.types.geometry import Box
from kilocam.media.codecs.video_decoder import Pixels, encode_jpeg

MARGIN = 0.15
"""On each side, as a share of the object's longer side: it shows what a person carries."""
MAX_SIDE = 512
"""In pixels. Models reduce larger pictures, or charge by area."""
_GREY = 127
_QUALITY = 97
"""Models enlarge small crops, and with them the faults of JPEG."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ObjectCrop:
    """A square picture of an object."""

    jpeg: bytes
    object_pixels: int
    """The longer side of the object in the camera's picture."""
    contrast: float
    """Standard deviation of the brightness (0 to 255), without the grey."""


def crop_object(rgb: Callable[[int, int], Pixels], size: tuple[int, int], box: Box) -> ObjectCrop:
    """Cut a box out of a picture of this width and height; `rgb` gives it in any size."""
    x, y, w, h = box
    longer = max(w * size[0], h * size[1], 1.0)
    scale = min(1.0, MAX_SIDE / min(longer * (1 + 2 * MARGIN), max(size)))
    wide, high = max(2, round(size[0] * scale)), max(2, round(size[1] * scale))
    picture, margin = rgb(wide, high), MARGIN * longer * scale
    part = picture[_span(y, h, high, margin), _span(x, w, wide, margin)]
    rows, columns = part.shape[:2]
    side = 2 * math.ceil(max(rows, columns) / 2)
    square = np.full((side, side, 3), _GREY, np.uint8)
    top, left = (side - rows) // 2, (side - columns) // 2
    square[top : top + rows, left : left + columns] = part
    return ObjectCrop(
        jpeg=encode_jpeg(square, quality=_QUALITY),
        object_pixels=round(longer),
        contrast=float(part.mean(axis=2).std()),
    )


def _span(start: float, length: float, count: int, margin: float) -> slice:
    """Rows or columns; at least one, even if the box is outside the picture."""
    first = min(max(0, round(start * count - margin)), count - 1)
    end = round((start + length) * count + margin)
    return slice(first, min(max(end, first + 1), first + MAX_SIDE))
