"""Measures the reduced picture of motion detection: light, detail and edges."""

from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from kilocam.analysis.detection.motion.motion_detection import WIDTH, Grey
from kilocam.analysis.detection.pixel_blocks import OVERLAY_ROWS
from kilocam.core.compiled import load_compiled

Edges = bytes
"""Values of type float32. Compiled code handles them faster than numpy begins to."""
_Values = NDArray[np.float32]
MEASURES = load_compiled("kilocam.analysis.health._picture_measures").module
"""Has the functions here and in `frozen_picture.py` that take bytes."""


class SceneFeatures(NamedTuple):
    """Measures of the reduced picture, in grey levels."""

    brightness: float
    peak: float
    spread: float
    """Standard deviation."""
    detail: float
    """Curvature of the brightness that a tenth of the picture exceeds. Shading has none."""
    edges: Edges
    """Directions of edges, of length 1 in all, or 0. The product of two is their likeness."""


def measure_scene(grey: Grey) -> SceneFeatures:
    """Measure the picture of motion detection."""
    measure = MEASURES.measure_grey if MEASURES else measure_grey
    return SceneFeatures._make(measure(grey.tobytes()))


def compare_edges(one: Edges, other: Edges) -> float:
    """1 for the same edges, about 0 for unrelated ones."""
    product: float = (MEASURES.multiply_edges if MEASURES else multiply_edges)(one, other)
    return product


def multiply_edges(one: Edges, other: Edges, /) -> float:
    """The scalar product."""
    return float(np.frombuffer(one, np.float32) @ np.frombuffer(other, np.float32))


def blend_edges(usual: Edges, new: Edges, rate: float, /) -> Edges:
    """A weighted mean, of length 1."""
    one, other = np.frombuffer(usual, np.float32), np.frombuffer(new, np.float32)
    return _unit_length(one + np.float32(rate) * (other - one)).tobytes()


def measure_grey(pixels: bytes, /) -> tuple[float, float, float, float, bytes]:
    """The fields of `SceneFeatures`."""
    grey = np.frombuffer(pixels, np.uint8).reshape(-1, WIDTH)
    inner = grey[OVERLAY_ROWS:-OVERLAY_ROWS].astype(np.float32)
    rows = inner[::2] + inner[1::2]
    cells = (rows[:, ::2] + rows[:, 1::2]) * np.float32(0.25)
    left, right, up, down = cells[1:-1, :-2], cells[1:-1, 2:], cells[:-2, 1:-1], cells[2:, 1:-1]
    curvature = np.abs(left + right + up + down - 4 * cells[1:-1, 1:-1]).ravel()
    tenth = curvature.size * 9 // 10
    detail = float(np.partition(curvature, tenth)[tenth])
    brightness = float(cells.sum()) / cells.size
    deviation = (cells - np.float32(brightness)).ravel()
    spread = (float(deviation @ deviation) / cells.size) ** 0.5
    return brightness, float(cells.max()), spread, detail, _edges(inner, detail).tobytes()


def strongest_contrast(contrasts: bytes, /) -> float:
    """The mean contrast of the fifth of the blocks that have the most."""
    first = len(contrasts) * 4 // 5
    strongest = np.partition(np.frombuffer(contrasts, np.uint8), first)[first:]
    return float(strongest.sum()) / strongest.size


def _edges(cells: _Values, detail: float) -> _Values:
    """The doubled angle of each gradient, so that it does not matter which side is brighter.

    Strong edges count little more than weak ones. So lamps and infra-red light change little.
    """
    across = cells[1:-1:2, 2:] - cells[1:-1:2, :-2]
    down = cells[2::2, 1:-1] - cells[:-2:2, 1:-1]
    across_2, down_2 = across * across, down * down
    edges = np.stack((across_2 - down_2, 2 * across * down)).reshape(2, -1)
    edges /= (across_2 + down_2).ravel() + np.float32(0.25 + (detail / 8) ** 2)
    edges -= edges.sum(axis=1, keepdims=True) / np.float32(edges.shape[1])
    return _unit_length(edges.ravel())


def _unit_length(edges: _Values) -> _Values:
    """The same direction with length 1; zeros stay zeros."""
    return edges * np.float32(1 / max(float(edges.dot(edges)) ** 0.5, 1e-6))
