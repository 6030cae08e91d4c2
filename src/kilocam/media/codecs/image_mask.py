"""Paint masks over pictures, and pixelate parts of them."""

import math
from collections.abc import Iterable
from functools import lru_cache

import numpy as np
from av.video.frame import VideoFrame
from numpy.typing import NDArray

from kilocam.core.types.geometry import Point
from kilocam.media.codecs.yuv420 import Plane, array_to_frame, frame_to_array, planes

type Box = tuple[float, float, float, float]
"""x, y, width and height as fractions of the picture; a box may extend beyond its edges."""
type Polygons = tuple[tuple[Point, ...], ...]
_DARK, _GREY = 40, 128
_CELL_COUNT = 4
"""A blurred box becomes this many cells along each side, each of one colour. That is too few to
recognise a person, even from many pictures together."""


def paint_polygons(frame: VideoFrame, polygons: Polygons) -> VideoFrame:
    """Paint the inside of polygons dark; the result is 4:2:0 with even sides."""
    copy = frame_to_array(frame)
    luma, *colours = planes(copy)
    covered, blocks = _covered(polygons, luma.shape[1], luma.shape[0])
    luma[covered] = _DARK
    for colour in colours:
        colour[blocks] = _GREY
    return array_to_frame(copy, frame)


def pixelate_boxes(frame: VideoFrame, boxes: Iterable[Box]) -> VideoFrame:
    """Pixelate the inside of boxes; the result is 4:2:0 with even sides."""
    copy = frame_to_array(frame)
    for x, y, w, h in boxes:
        for plane in planes(copy):
            high, wide = plane.shape
            rows = slice(max(0, int(y * high)), math.ceil((y + h) * high))
            _coarsen(plane[rows, max(0, int(x * wide)) : math.ceil((x + w) * wide)])
    return array_to_frame(copy, frame)


def _coarsen(part: Plane) -> None:
    """Replace each of a few cells with its mean."""
    for rows in np.array_split(part, _CELL_COUNT):
        for cell in np.array_split(rows, _CELL_COUNT, axis=1):
            if cell.size:
                cell[:] = cell.mean()


@lru_cache(maxsize=8)
def _covered(
    hidden: Polygons, width: int, height: int
) -> tuple[NDArray[np.bool_], NDArray[np.bool_]]:
    """Which samples of brightness and of colour the polygons cover."""
    # A sample counts as covered if a corner or its centre is, so masks hide too much, never less.
    found = np.zeros((height, width), np.bool_)
    for dx, dy in ((0.5, 0.5), (0, 0), (1, 0), (0, 1), (1, 1)):
        xs, ys = (np.arange(width) + dx) / width, (np.arange(height) + dy) / height
        for polygon in hidden:
            found |= _inside(polygon, xs, ys)
    for polygon in hidden:
        for (x0, y0), (x1, y1) in zip(polygon, (*polygon[1:], polygon[0]), strict=True):
            steps = np.linspace(0, 1, 2 + 2 * int(abs(x1 - x0) * width + abs(y1 - y0) * height))
            rows = np.minimum((y0 + (y1 - y0) * steps) * height, height - 1).astype(int)
            columns = np.minimum((x0 + (x1 - x0) * steps) * width, width - 1).astype(int)
            found[rows, columns] = True  # edges, for masks narrower than a sample
    blocks = found.reshape(height // 2, 2, width // 2, 2).any(axis=(1, 3))
    return found, np.asarray(blocks, np.bool_)


def _inside(
    polygon: tuple[tuple[float, float], ...], xs: NDArray[np.float64], ys: NDArray[np.float64]
) -> NDArray[np.bool_]:
    """Whether points are in a polygon, by the number of edges to the right of each."""
    inside = np.zeros((len(ys), len(xs)), np.bool_)
    for (x0, y0), (x1, y1) in zip(polygon, (*polygon[1:], polygon[0]), strict=True):
        crosses = (y0 > ys) != (y1 > ys)
        at = x0 + (ys[crosses] - y0) * (x1 - x0) / (y1 - y0) if crosses.any() else ys[:0]
        inside[crosses] ^= xs[None, :] < at[:, None]
    return inside
