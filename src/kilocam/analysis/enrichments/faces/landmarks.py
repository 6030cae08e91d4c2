"""Finds the corners of the eyes and the base of the nose, and turns a face upright by them.

The model is a cascade of regression trees (Kazemi and Sullivan, 2014). Points are complex numbers,
so that one product turns and scales them.
"""

from pathlib import Path

import cv2
import numpy as np
from numpy.typing import NDArray

from kilocam.analysis.enrichments.faces.types import CHIP_SIDE

Points = NDArray[np.complex64]
"""Complex numbers, so that one product turns and scales them."""
_MEAN_FACE = (0.860 + 0.213j, 0.646 + 0.229j, 0.121 + 0.214j, 0.334 + 0.229j, 0.490 + 0.628j)
_PADDING = 0.25
"""The ResNet was trained with the landmarks at these places of a square with this margin."""


class LandmarkModel:
    """Finds the corners of the eyes and the base of the nose.

    The model is a cascade of regression trees (Kazemi and Sullivan, 2014). Each stage reads pixels
    at `offsets` from its `anchors` among the present points. Its trees compare `pairs` of these
    pixels with `thresholds`, and their `leaves` move the points.
    """

    def __init__(self, file: Path) -> None:
        with np.load(file) as arrays:
            self._start: Points = arrays["start"]
            names = ("anchors", "offsets", "pairs", "thresholds", "leaves")
            self._stages = list(zip(*(arrays[name] for name in names), strict=True))

    def locate(self, grey: NDArray[np.uint8], middle: complex, side: float) -> Points:
        """The five points of the face in a square, in pixels."""
        corner, points = middle - side * (0.5 + 0.5j), self._start.copy()
        for anchors, offsets, pairs, thresholds, leaves in self._stages:
            places = corner + side * (points[anchors] + offsets * _fit(self._start, points))
            rows = np.rint(places.imag).astype(int).clip(0, grey.shape[0] - 1)
            columns = np.rint(places.real).astype(int).clip(0, grey.shape[1] - 1)
            values = grey[rows, columns].astype(np.float32)
            trees, nodes = np.arange(len(pairs)), np.zeros(len(pairs), int)
            while nodes[0] < pairs.shape[1]:
                first, second = values[pairs[trees, nodes]].T
                nodes = 2 * nodes + 2 - (first - second > thresholds[trees, nodes])
            points += leaves[trees, nodes - pairs.shape[1]].sum(axis=0)
        return np.asarray(corner + side * points, np.complex64)


def cut_chip(pixels: NDArray[np.uint8], points: Points) -> NDArray[np.uint8]:
    """The upright face as the ResNet expects it."""
    wanted = (np.array(_MEAN_FACE) + _PADDING * (1 + 1j)) * CHIP_SIDE / (1 + 2 * _PADDING)
    turn = _fit(wanted.astype(np.complex64), points)
    shift = points.mean() - turn * wanted.mean()
    matrix = np.array([[turn.real, -turn.imag, shift.real], [turn.imag, turn.real, shift.imag]])
    flags = cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP
    return np.asarray(cv2.warpAffine(pixels, matrix, (CHIP_SIDE, CHIP_SIDE), flags=flags), np.uint8)


def _fit(source: Points, target: Points) -> complex:
    """The rotation and scale that bring points nearest to others."""
    centred = source - source.mean()
    return complex(np.vdot(centred, target) / np.vdot(centred, centred))
