"""A poster of a man on the campus, and a real man in like clothes who walks in front of it."""

from collections.abc import Iterator
from fractions import Fraction
from functools import cache
from itertools import islice
from pathlib import Path

import cv2
import numpy as np
from numpy.typing import NDArray

from kilocam.analysis import cache_directory
from kilocam.cameras.simulate.demo_cameras import DemoFootage
from kilocam.media.codecs import MediaFile, VideoEncoding, decode_pictures, encode_media

Pixels = NDArray[np.uint8]
FPS, WIDTH, HEIGHT = 5, 640, 360
IN_FRONT, LAST_STEP = 10, 20
"""Steps of the walk; the first is on the right of the poster."""
_SHOWN = np.s_[190:370, 440:760]


@cache
def _campus() -> tuple[list[Pixels], Pixels]:
    """The first pictures of the film, and its scene without people."""
    film = decode_pictures(DemoFootage.find(cache_directory()).outdoor[0])
    pictures = [each[_SHOWN].copy() for each in islice(film, 200)]
    return pictures[: LAST_STEP + 1], np.median(pictures[::8], axis=0).astype(np.uint8)


def draw_scene(step: int | None = None) -> Pixels:
    """The poster, with the man at a step of his walk."""
    walk, empty = _campus()
    scene = empty.copy()
    scene[144:, 55:80] = empty[144:, 85:110]  # the detector doubts whether a tripod is a person
    scene[38:144, 92:156] = 240
    scene[40:142, 94:154] = walk[0][40:142, 192:252]
    if step is not None:
        is_man = np.abs(walk[step].astype(int) - empty).max(axis=2) > 40
        middle = 222 - round(9.6 * step)
        is_man[:, : max(0, middle - 28)] = is_man[:, middle + 28 :] = is_man[:42] = False  # others
        scene[is_man] = walk[step][is_man]
    return cv2.resize(scene, (WIDTH, HEIGHT), interpolation=cv2.INTER_CUBIC)


def poster_film(folder: Path, *, visited: bool) -> MediaFile:
    """8 s of the poster alone; a visit adds 12 s, in which the man stops in front of it."""

    def pictures() -> Iterator[Pixels]:
        yield from [draw_scene()] * (8 * FPS)
        if visited:
            steps = [*range(IN_FRONT), *[IN_FRONT] * 3 * FPS, *range(IN_FRONT, LAST_STEP)]
            yield from map(draw_scene, steps)
            yield from [draw_scene()] * (12 * FPS - len(steps))

    encoding = VideoEncoding(
        width=WIDTH, height=HEIGHT, fps=Fraction(FPS), bitrate_kbps=600, key_interval_s=2.0
    )
    return encode_media("poster", pictures(), encoding=encoding, cache=folder)
