"""Pastes photos of parcels into the pictures of a fixed camera."""

import random
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import islice
from pathlib import Path

import av
import numpy as np
from PIL import Image

from kilocam.cli.bench.sight.picture_sets import read_set
from kilocam.cli.bench.visits.labels import LabelledFilm
from kilocam.client import AsyncClient
from kilocam.core.types.geometry import Box
from kilocam.core.types.object_classes import PACKAGE
from kilocam.media.codecs import PictureArray

LOWER_HALF = [(0.0, 0.5), (1.0, 0.5), (1.0, 1.0), (0.0, 1.0)]
"""The parcel area of all films."""
_MIN_PIXELS = 64
_DAY_LEVEL, _MIN_LIGHT = 100, 0.5


@dataclass(frozen=True, slots=True)
class PastedParcel:
    """A photo at its place, in pixels."""

    pixels: PictureArray
    left: int
    top: int

    def box_in(self, scene: PictureArray) -> Box:
        """Its place as fractions."""
        (height, width), (h, w) = scene.shape[:2], self.pixels.shape[:2]
        return self.left / width, self.top / height, w / width, h / height

    def paste(self, scene: PictureArray) -> PictureArray:
        """A copy of a picture with the parcel."""
        pasted, (h, w) = scene.copy(), self.pixels.shape[:2]
        pasted[self.top : self.top + h, self.left : self.left + w] = self.pixels
        return pasted


def cut_parcels(folder: Path) -> list[Image.Image]:
    """The labelled boxes of a set of photos."""
    return [
        Image.open(photo.path).convert("RGB").crop((x, y, x + w, y + h))
        for photo in read_set(folder).pictures
        for x, y, w, h in (each["box"] for each in photo.objects)
    ]


def place_parcel(photo: Image.Image, scene: PictureArray, dice: random.Random) -> PastedParcel:
    """Choose a size and a place in `LOWER_HALF`. It is dim at night, and grey in infrared."""
    height, width = scene.shape[:2]
    scale = max(_MIN_PIXELS, dice.uniform(0.1, 0.18) * height) / max(photo.size)
    w, h = round(photo.width * scale), round(photo.height * scale)
    if np.median(np.ptp(scene[::8, ::8], axis=2)) == 0:
        photo = photo.convert("L").convert("RGB")
    light = np.clip(scene.mean() / _DAY_LEVEL, _MIN_LIGHT, 1)
    pixels = (np.asarray(photo.resize((w, h), Image.Resampling.LANCZOS)) * light).astype(np.uint8)
    return PastedParcel(pixels, dice.randrange(width - w), dice.randrange(height // 2, height - h))


async def draw_parcel_areas(client: AsyncClient) -> None:
    """Give each camera the area `LOWER_HALF`."""
    for camera in (await client.list_cameras())["items"]:
        await client.put_rule(
            id=camera["id"], name="parcels", kind="zone", polygon=LOWER_HALF, classes=[PACKAGE]
        )


def empty_pictures(folder: Path, film: LabelledFilm) -> Iterator[PictureArray]:
    """The pictures of a film's empty scene."""
    with av.open(folder / film.file) as container:
        for frame in islice(container.decode(video=0), *(film.empty or (0, 1))):
            yield frame.to_ndarray(format="rgb24")
