"""Cameras that cost almost nothing to simulate, record and decode, for `stand_in_detector.py`."""

from collections.abc import Iterator
from fractions import Fraction
from pathlib import Path

import numpy as np
from testlib.stand_in_detector import BrightAreas

from kilocam.cameras.simulate import CameraGroup
from kilocam.media.codecs import VideoEncoding, encode_media

FPS, LOOP_S = 1, 48
_WIDTH, _HEIGHT = BrightAreas.width, BrightAreas.height
_GROUND, _SHADOW, _PERSON = 120, 30, 255


def tiny_cameras(folder: Path, *, people: int, moving: int, quiet: int) -> list[CameraGroup]:
    """Cameras with a walking person, with a shadow that jumps about, and with a still scene."""
    encoding = VideoEncoding(width=_WIDTH, height=_HEIGHT, fps=Fraction(FPS))
    kinds = {
        "people": (people, _person()),
        "moving": (moving, _shadow()),
        "quiet": (quiet, _still()),
    }
    return [
        CameraGroup(
            count=count,
            source=encode_media(name, film, encoding=encoding, cache=folder, cache_key=name),
        )
        for name, (count, film) in kinds.items()
        if count
    ]


def _still() -> Iterator[np.ndarray]:
    for _ in range(LOOP_S * FPS):
        yield np.full((_HEIGHT, _WIDTH), _GROUND, np.uint8)


def _person() -> Iterator[np.ndarray]:
    """Crosses the picture in half of the loop, and comes back."""
    half = LOOP_S * FPS // 2
    for number, picture in enumerate(_still()):
        left = abs(number - half) * (_WIDTH - 14) // half
        picture[12:44, left : left + 14] = _PERSON
        yield picture


def _shadow() -> Iterator[np.ndarray]:
    for number, picture in enumerate(_still()):
        left = number * 17 % (_WIDTH - 20)
        picture[10:40, left : left + 20] = _SHADOW
        yield picture
