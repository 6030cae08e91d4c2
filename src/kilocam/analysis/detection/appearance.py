"""What a detected object looks like, and how well a picture shows it.

Both come from the pixels that the detector got, so they cost no further decoding or scaling.
"""

import math
from collections.abc import Sequence

import numpy as np

from kilocam.analysis.detection.colours import Pixels
from kilocam.analysis.pictures import box_slices
from kilocam.core import Detection
from kilocam.core.types.geometry import Box, intersection
from kilocam.events.kinds.appearances import STRIPS

EDGE_MARGIN = 0.01
"""An object whose box is nearer to the picture's edge than this share counts as cut off."""
_ACROSS, _DOWN = 0.5, 0.84
"""The middle of a box as shares of its width and height; the edges show mostly background."""
_CUT_FACTOR = 0.3
"""Factor on the picture quality of an object that the edge cuts off. It must be over three times as
large as a whole one to give the better picture."""
_MAX_SAMPLES = 48
"""The most rows and columns of a box that are sampled to measure its sharpness."""


def measure_appearance(pixels: Pixels, box: Box) -> bytes:
    """The mean RGB of each horizontal strip in the middle of a box; empty if it is too small."""
    x, y, w, h = box
    middle = (x + w * (1 - _ACROSS) / 2, y + h * (1 - _DOWN) / 2, w * _ACROSS, h * _DOWN)
    part = pixels[box_slices(middle, pixels.shape[1], pixels.shape[0])]
    rows, columns, _ = part.shape
    if rows < STRIPS or not columns:
        return b""
    edges = np.arange(STRIPS + 1) * rows // STRIPS
    sums = np.add.reduceat(part.sum(axis=1, dtype=np.int64), edges[:-1])
    return bytes((sums // (np.diff(edges)[:, np.newaxis] * columns)).astype(np.uint8))


def blend_appearances(known: bytes, new: bytes, share: float) -> bytes:
    """Move an appearance towards a new one by a share; either may be empty."""
    if not known or not new:
        return known or new
    return bytes(round(a + share * (b - a)) for a, b in zip(known, new, strict=True))


def touches_edge(box: Box) -> bool:
    """Whether the picture's edge cuts an object off."""
    x, y, w, h = box
    return min(x, y, 1 - x - w, 1 - y - h) < EDGE_MARGIN


def hidden_share(box: Box, others: Sequence[Box]) -> float:
    """Share of a box behind other boxes. What ends lower in the picture is nearer to the camera."""
    nearer = (other for other in others if other[1] + other[3] > box[1] + box[3])
    return min(1.0, sum(intersection(box, other) for other in nearer) / (box[2] * box[3]))


def measure_quality(pixels: Pixels, found: Detection, others: Sequence[Box]) -> float:
    """How well the picture shows an object, above 0 and up to 1: large, whole, sharp and certain.

    Args:
        pixels: the whole picture, RGB.
        found: the object.
        others: the boxes of the other objects, which may hide it.
    """
    box = found.box
    size = math.sqrt(box[2] * box[3])
    whole = (_CUT_FACTOR if touches_edge(box) else 1.0) * (1 - 0.9 * hidden_share(box, others))
    sharpness = _sharpness(pixels[box_slices(box, pixels.shape[1], pixels.shape[0])])
    return max(1e-4, round(size * whole * (0.2 + 0.8 * sharpness) * found.score, 4))


def _sharpness(part: Pixels) -> float:
    """How sharp a crop is, from 0 to 1: its edges' steepness relative to its contrast.

    The more blurred direction counts. An edge that is spread over more pixels has smaller steps,
    whatever the object's size.
    """
    green = part[:, :, 1]
    if min(green.shape) < 3:
        return 0.0
    across = green[:: 1 + green.shape[0] // _MAX_SAMPLES].astype(np.float32)
    down = green.T[:: 1 + green.shape[1] // _MAX_SAMPLES].astype(np.float32)
    steps = []
    for lines in (across, down):
        squares = np.square(lines[:, 1:] - lines[:, :-1])
        steps.append(math.sqrt(float(np.vdot(squares, squares)) / (float(squares.sum()) + 1)))
    return min(1.0, min(steps) / (2 * float(across.std()) + 1))
