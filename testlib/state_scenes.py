"""Films of a box that changes its state: a drawn parking bay, or a bay of labelled photos."""

import io
import json
from collections.abc import Sequence
from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path

import numpy as np
from PIL import Image
from testlib.drawn_car import draw_car, draw_road

from kilocam.core.types.geometry import Box
from kilocam.media.codecs import MediaFile, VideoEncoding, encode_media

FPS = 2
Scenes = Sequence[tuple[str, Image.Image]]
"""Pictures, each with its state."""


@dataclass(frozen=True)
class Bay:
    """A box with the states `free` and `occupied`."""

    box: Box
    past: Scenes
    live: Scenes

    def state_in(self, jpeg: bytes) -> str:
        """What a user would say about a picture of the box."""
        x, y, w, h = self.box
        shown = np.asarray(Image.open(io.BytesIO(jpeg)).resize((16, 16)), float)

        def distance(scene: Image.Image) -> float:
            part = tuple(np.multiply((x, y, x + w, y + h), scene.size * 2))
            return float(np.abs(np.asarray(scene.resize((16, 16), box=part)) - shown).sum())

        return min((distance(scene), state) for state, scene in (*self.past, *self.live))[1]


def drawn_bay() -> Bay:
    """By day and at night; the car is there in only one of seven scenes."""
    free = draw_road().resize((480, 272))
    occupied, car = free.copy(), draw_car("M AB 1230", (170, 30, 30)).resize((130, 100))
    occupied.paste(car, (175, 115), car)
    day, night = ("free", free), ("free", free.point(lambda level: level // 4))
    past = [day, day, ("occupied", occupied), day, night, day, day]
    return Bay((0.35, 0.4, 0.3, 0.4), past, [day, ("occupied", occupied)])


def photographed_bay(folder: Path, number: int) -> Bay:
    """A bay of a labelled set. The last photo of each state is live, and the others are past."""
    scenes = []
    labelled = json.loads((folder / "labels.json").read_text())["pictures"]
    for each in sorted(labelled, key=lambda each: each["file"]):
        region = each["regions"][number]
        with Image.open(folder / each["file"]) as photo:
            scenes.append((region["state"], photo.convert("RGB")))
    x, y, w, h = np.divide(region["box"], photo.size * 2).tolist()
    last = dict(scenes)
    past = [(state, each) for state, each in scenes if each is not last[state]]
    return Bay((x, y, w, h), past, list(last.items()))


def film_of(scenes: Scenes, each_s: int, folder: Path) -> MediaFile:
    """Shows each scene for some seconds; `folder` is for this film alone."""
    width, height = scenes[0][1].size
    encoding = VideoEncoding(
        width=width, height=height, fps=Fraction(FPS), bitrate_kbps=width, key_interval_s=2.0
    )
    pictures = (np.asarray(each) for _, each in scenes for _ in range(each_s * FPS))
    return encode_media("bay", pictures, encoding=encoding, cache=folder)
