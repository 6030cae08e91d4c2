"""Measures the reduced picture of motion detection: light, detail and edges."""

from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from kilocam.analysis.detection.motion.motion_detection import Cells, Grey
from kilocam.analysis.detection.pixel_blocks import OVERLAY_ROWS

Edges = NDArray[np.float32]
"""The directions of a picture's edges, as a vector of length 1; all zeros in a plain picture."""


class SceneFeatures(NamedTuple):
    """Measures of the reduced picture, in grey levels."""

    brightness: float
    peak: float
    spread: float
    """Standard deviation of the brightness."""
    detail: float
    """Curvature of the brightness that a tenth of the picture exceeds. Shading has none."""
    edges: Edges


def compare_edges(one: Edges, other: Edges) -> float:
    """The likeness of two pictures: 1 for the same edges, about 0 for unrelated ones."""
    return float(one @ other)


def blend_edges(usual: Edges, new: Edges, rate: float) -> Edges:
    """The mean of two pictures' edges, in which `new` has the weight `rate`."""
    return _unit_length(usual + np.float32(rate) * (new - usual))


def measure_scene(grey: Grey) -> SceneFeatures:
    """Measure the picture of motion detection, without the rows in which cameras draw text."""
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
    return SceneFeatures(brightness, float(cells.max()), spread, detail, _edges(inner, detail))


def strongest_contrast(contrasts: bytes) -> float:
    """The mean contrast of the fifth of the blocks that have the most."""
    first = len(contrasts) * 4 // 5
    strongest = np.partition(np.frombuffer(contrasts, np.uint8), first)[first:]
    return float(strongest.sum()) / strongest.size


def _edges(cells: Cells, detail: float) -> Edges:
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


def _unit_length(edges: Edges) -> Edges:
    """The same direction with length 1; zeros stay zeros."""
    return edges * np.float32(1 / max(float(edges.dot(edges)) ** 0.5, 1e-6))
