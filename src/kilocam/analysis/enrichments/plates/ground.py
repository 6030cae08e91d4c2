"""Tells whether a row of text stands on a plate: the colour behind it ends close to it.

Behind lettering, the paint or the glass goes on. This needs no model.
"""

from enum import IntEnum

import cv2
import numpy as np
from numpy.typing import NDArray

from kilocam.analysis.enrichments.ocr.engine import Corners

_ROW_PIXELS = 32
"""The height to which a row is scaled."""
_ABOVE, _BESIDE = 2 * _ROW_PIXELS, 3 * _ROW_PIXELS
"""The surroundings that are looked at."""
_PLATE_HEIGHT, _PLATE_MARGIN = 2.4, 1.0
"""In heights of the characters. American plates are 2.2 high, European ones 1.5."""
_PANEL_HEIGHT, _PANEL_MARGIN = 3.0, 1.5
_EDGE_CONTRAST = 0.2
"""A pixel is no ground if it differs by this share of the contrast of the characters."""
_MIN_EDGE_LEVELS = 12
_LIGHT_BIAS = -0.5
"""From -1 for only dark lines to 1. Doubt means light: blur takes the margin of a plate away."""


class Ground(IntEnum):
    """What a row of text stands on; the lower, the surer it is a plate."""

    LIGHT_PLATE = 0
    DARK_PLATE = 1
    """Or a window, or a display."""
    PANEL = 2
    """It is rather large for a plate, or has no edge at a side."""
    WHITE = 3
    """White paint, or a white plate on it whose edge is not seen."""
    PAINT = 4


def classify_ground(pixels: NDArray[np.uint8], corners: Corners) -> Ground:
    """The ground of the row with these corners in a BGR picture."""
    patch = _straighten(pixels, corners)
    grey = cv2.cvtColor(patch, cv2.COLOR_BGR2GRAY)
    quarter = _ROW_PIXELS // 4
    middle = np.s_[_ABOVE + quarter : -_ABOVE - quarter, _BESIDE + quarter : -_BESIDE - quarter]
    level, _ = cv2.threshold(grey[middle], 0, 255, cv2.THRESH_OTSU)
    is_light = _is_ground_light(grey > level)
    is_ink = (grey[middle] <= level) == is_light
    if is_ink.all() or not is_ink.any():
        return Ground.PAINT
    colour = np.median(patch[middle][~is_ink], axis=0)
    difference = np.abs(patch - colour).max(axis=2)
    contrast = float(np.percentile(difference[middle][is_ink], 80))
    is_other = (difference > max(_MIN_EDGE_LEVELS, _EDGE_CONTRAST * contrast)).astype(np.uint8)
    height, beside = _measure(is_other, _find_characters((grey <= level) == is_light))
    if height < _PLATE_HEIGHT and beside < _PLATE_MARGIN:
        return Ground.LIGHT_PLATE if is_light else Ground.DARK_PLATE
    if (height < _PANEL_HEIGHT and beside < _PANEL_MARGIN) or (is_light and height < _PLATE_HEIGHT):
        return Ground.PANEL
    return Ground.WHITE if is_light and colour.min() > 0.8 * colour.max() else Ground.PAINT


def _measure(is_other: NDArray[np.uint8], characters: list[tuple[int, int]]) -> tuple[float, float]:
    """The height of the ground, and its wider margin at a side, in heights of the characters."""
    inset = _ROW_PIXELS // 8
    top, bottom = _ABOVE + inset, _ABOVE + _ROW_PIXELS - inset
    if len(characters) >= 2:
        top, bottom = np.median(characters, axis=0).round().astype(int).tolist()
    size = bottom - top
    level = _find_lines(is_other, _ROW_PIXELS)[:, _BESIDE + 2 * inset : -_BESIDE - 2 * inset]
    upright = _find_lines(np.ascontiguousarray(is_other.T), size)[:, top:bottom]
    height = _distance(level[: top - 1][::-1]) + size + _distance(level[bottom + 1 :])
    sides = upright[: _BESIDE + inset][::-1], upright[-_BESIDE - inset :]
    return height / size, max(map(_distance, sides)) / size


def _straighten(pixels: NDArray[np.uint8], corners: Corners) -> NDArray[np.uint8]:
    width, height = (float(np.linalg.norm(corners[n] - corners[0])) for n in (1, 3))
    length = max(_ROW_PIXELS, round(_ROW_PIXELS * width / max(height, 1.0)))
    target = np.add([(0, 0), (length, 0), (0, _ROW_PIXELS)], (_BESIDE, _ABOVE))
    zoom = max(1, int(height / _ROW_PIXELS))  # reducing by areas keeps thin borders
    matrix = cv2.getAffineTransform(corners[[0, 1, 3]], (zoom * target).astype(np.float32))
    size = length + 2 * _BESIDE, _ROW_PIXELS + 2 * _ABOVE
    large = cv2.warpAffine(
        pixels, matrix, (zoom * size[0], zoom * size[1]), borderMode=cv2.BORDER_REPLICATE
    )
    return np.asarray(cv2.resize(large, size, interpolation=cv2.INTER_AREA), np.uint8)


def _is_ground_light(is_light: NDArray[np.bool_]) -> bool:
    """From the middle of the row, the first level line above and below the characters is ground."""
    kernel = np.ones((1, _ROW_PIXELS), np.uint8)
    light, dark = (
        cv2.morphologyEx(each.astype(np.uint8), cv2.MORPH_OPEN, kernel)[:, _BESIDE:-_BESIDE]
        for each in (is_light, ~is_light)
    )
    lines, half = light.astype(int) - dark, len(is_light) // 2
    firsts = [
        side[(side != 0).argmax(axis=0), np.arange(side.shape[1])]
        for side in (lines[half:], lines[:half][::-1])
    ]
    return bool(np.mean(firsts) > _LIGHT_BIAS)


def _find_characters(is_ink: NDArray[np.bool_]) -> list[tuple[int, int]]:
    """Top and bottom of each separate shape that has the size of a character, within the row."""
    slack = _ROW_PIXELS // 8
    row = is_ink[_ABOVE - slack : slack - _ABOVE, _BESIDE:-_BESIDE].astype(np.uint8)
    shapes = cv2.connectedComponentsWithStats(row, connectivity=4)[2][1:, :4].tolist()
    return [
        (_ABOVE - slack + y, _ABOVE - slack + y + height)
        for _, y, width, height in shapes
        if y > 0 and y + height < len(row) and height > 0.4 * _ROW_PIXELS and width < 2 * height
    ]


def _find_lines(is_other: NDArray[np.uint8], length: int) -> NDArray[np.bool_]:
    """The pixels in level lines of some length. Other rows of text have none."""
    thick = cv2.dilate(is_other, np.ones((2, 1), np.uint8))  # for lines that slope a little
    return np.asarray(cv2.morphologyEx(thick, cv2.MORPH_OPEN, np.ones((1, length), np.uint8)) > 0)


def _distance(is_other: NDArray[np.bool_]) -> float:
    """Along the first axis: where most lines have left the ground. Small print stops few."""
    ends = np.where(is_other.any(axis=0), is_other.argmax(axis=0), 4 * _BESIDE)
    return float(np.percentile(ends, 75))
