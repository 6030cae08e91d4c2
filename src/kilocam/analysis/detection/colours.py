"""Determines the main colours of an object, as words for the search.

Each pixel in the middle of the object's box gets a colour name, and frequent names become the
object's colours. Names are stable, whereas compression, night and light change the numbers.
"""

from collections.abc import Iterable, Mapping
from functools import cache

import numpy as np
from numpy.typing import NDArray

from kilocam.core.types.geometry import Box

COLOURS = (
    "black", "grey", "white", "red", "orange", "brown", "yellow", "green", "blue", "purple", "pink",
)  # fmt: skip
NEUTRAL_COLOURS = frozenset({"black", "grey", "white"})
MIN_SHARE = 0.18
"""Smallest share of an object's pixels that makes a colour one of its own."""
MAX_COLOURS = 2
_ACROSS, _DOWN = 0.6, 0.8
"""The middle of a box as shares of its width and height; the edges show mostly background."""
_BESIDE = 0.3
"""Width of the strips beside a box that show its background, in widths of the box."""
_BEHIND = 0.4
"""This share of the background's colours is subtracted from those of the object."""
_LEAST_PIXELS = 16
_MONOCHROME = 4.0
"""Largest mean difference between the channels of an infra-red picture."""
_DARK = 60
"""A pixel is black if all its channels are below this level."""
_LIGHT = 165
"""A pixel without hue is white if all its channels are above this level."""
_LEAST_CHROMA, _LEAST_SATURATION = 24, 0.22
_LEAST_WARM = 0.38
"""Least saturation of orange, yellow and brown; sand, beige and skin are paler."""
_BROWN_BELOW = 150
_HUES = np.array([0.0, 14.0, 42.0, 70.0, 160.0, 262.0, 315.0, 345.0])
"""Degrees at which red, orange, yellow, green, blue, purple, pink and red again begin."""
_HUE_NAMES = np.array(
    [
        COLOURS.index(name)
        for name in ("red", "orange", "yellow", "green", "blue", "purple", "pink", "red")
    ]
)
_WEIGHTS = np.array((1.0,) * 3 + (2.5,) * 8)
"""The weight of a pixel of each of the `COLOURS`. Hues weigh more, because shadows, windows, tyres
and streets are grey and black."""
_DROPPED_BITS = 3

Pixels = NDArray[np.uint8]
Floats = NDArray[np.float32]


def is_monochrome(pixels: Pixels) -> bool:
    """Whether a picture (RGB, height x width x 3) has no colours."""
    channels = pixels[::8, ::8].transpose(2, 0, 1).copy()  # reducing a short last axis is slow
    return float((channels.max(0) - channels.min(0)).mean()) < _MONOCHROME


def measure_colours(pixels: Pixels, box: Box) -> Mapping[str, float]:
    """Measure the share of each colour in the middle of an object, minus its surroundings.

    The result is empty if too little of the object is in the picture. `main_colours` selects from
    it.

    Args:
        pixels: the whole picture, RGB, height x width x 3; its aspect ratio does not matter.
        box: the object (x, y, w, h) as fractions.
    """
    x, y, w, h = box
    height, width, _ = pixels.shape
    top, bottom = _to_pixels((y + h * (1 - _DOWN) / 2, y + h * (1 + _DOWN) / 2), height)
    middle = (x + w * (1 - _ACROSS) / 2, x + w * (1 + _ACROSS) / 2)
    edges = _to_pixels((x - w * _BESIDE, x, *middle, x + w, x + w * (1 + _BESIDE)), width)
    left, inside, right = (
        _colour_shares(pixels[top:bottom, start:end])
        for start, end in zip(edges[::2], edges[1::2], strict=True)
    )
    if not inside:
        return {}
    if beside := [shares for shares in (left, right) if shares]:
        behind = (_BEHIND * (sum(shares) / len(beside)) for shares in zip(*beside, strict=True))
        inside = [share - other for share, other in zip(inside, behind, strict=True)]
    return {name: share for name, share in zip(COLOURS, inside, strict=True) if share > 0}


def _to_pixels(fractions: Iterable[float], size: int) -> list[int]:
    return [0 if at < 0 else size if at > 1 else round(at * size) for at in fractions]


def _colour_shares(part: Pixels) -> list[float]:
    """Share of each colour in a part of the picture; empty if it has too few pixels."""
    if part.shape[0] * part.shape[1] < _LEAST_PIXELS:
        return []
    red, green, blue = (part >> _DROPPED_BITS).transpose(2, 0, 1).astype(np.uint16, order="C")
    colours = _colour_table().take(red << 10 | green << 5 | blue)
    counts = np.bincount(colours.ravel(), minlength=len(COLOURS)) * _WEIGHTS
    shares: list[float] = (counts / counts.sum()).tolist()
    return shares


@cache
def _colour_table() -> NDArray[np.uint8]:
    """Look-up table with the colour of each cell of the RGB cube, with five bits per channel."""
    steps = (np.arange(32) << _DROPPED_BITS) + (1 << _DROPPED_BITS) // 2
    red, green, blue = np.meshgrid(steps, steps, steps, indexing="ij")
    cells = np.stack([red, green, blue], axis=-1).reshape(-1, 3).astype(np.uint8)
    return classify_pixels(cells).astype(np.uint8)


def main_colours(shares: Mapping[str, float]) -> tuple[str, ...]:
    """The colours with the largest shares, the largest first; at most two."""
    best = sorted(shares, key=lambda name: (-shares[name], name))
    return tuple(name for name in best[:MAX_COLOURS] if shares[name] >= MIN_SHARE)


def classify_pixels(rgb: Pixels) -> NDArray[np.intp]:
    """Index in `COLOURS` for each row of n x 3 values."""
    values = rgb.astype(np.float32)
    most, least = values.max(1), values.min(1)
    chroma = most - least
    plain = (chroma < _LEAST_CHROMA) | (chroma < _LEAST_SATURATION * most)
    grey = np.where(least > _LIGHT, COLOURS.index("white"), COLOURS.index("grey"))
    hue = _hue(values, most, chroma)
    names = _HUE_NAMES[np.searchsorted(_HUES, hue, side="right") - 1]
    warm = (names == COLOURS.index("orange")) | (names == COLOURS.index("yellow"))
    plain |= warm & (chroma < _LEAST_WARM * most)
    names = np.where(warm & (most < _BROWN_BELOW), COLOURS.index("brown"), names)
    names = np.where(plain, grey, names)
    return np.where(most < _DARK, COLOURS.index("black"), names)


def _hue(values: Floats, most: Floats, chroma: Floats) -> Floats:
    """Hue in degrees from 0 to 360 (HSV)."""
    red, green, blue = values.T
    safe = np.where(chroma > 0, chroma, 1)
    hue = np.where(
        most == red,
        ((green - blue) / safe) % 6,
        np.where(most == green, (blue - red) / safe + 2, (red - green) / safe + 4),
    )
    return np.asarray(hue * 60, dtype=np.float32)
