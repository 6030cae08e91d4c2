"""Dewarp fisheye pictures: make a flat picture in which straight lines are straight.

This is for cameras that look down from a ceiling: the edge of their picture is the top of the flat
one. Lenses are assumed to be equidistant: distance from the centre is proportional to the angle.
"""

from dataclasses import astuple, dataclass
from functools import lru_cache
from math import cos, radians, sin, tan
from typing import Self

import numpy as np
from av.video.frame import VideoFrame
from numpy.typing import NDArray

from kilocam.media.codecs.yuv420 import array_to_frame, frame_to_array, planes

LARGEST = 1280
_BLACK, _GREY = 16, 128
_RANGES = ((0, 360), (0, 90), (10, 150), (0, 1), (0, 1), (0.1, 2))


@dataclass(frozen=True, slots=True)
class FisheyeCircle:
    """Position of the fisheye circle in the recorded picture."""

    x: float
    y: float
    """Centre, as fractions of width and height."""
    radius: float
    """Distance at which the angle is 90 degrees from straight down, as a fraction of the height."""


@dataclass(frozen=True, slots=True)
class DewarpedArea:
    """Direction and field of view of a flat picture, in degrees."""

    pan: float
    """Clockwise from the top of the fisheye circle."""
    tilt: float
    """0 is straight down, 90 the horizon."""
    across: float
    """Horizontal field of view."""
    circle: FisheyeCircle | None = None
    """None: the largest circle in the centre of the picture."""

    @classmethod
    def parse(cls, text: str) -> Self:
        """Parse `PAN,TILT,ACROSS` or `PAN,TILT,ACROSS,X,Y,RADIUS`.

        Raises:
            ValueError: the text has another form, or a number is out of range.
        """
        numbers = [round(float(part), 3) + 0.0 for part in text.split(",")]
        within = all(a <= n <= b for n, (a, b) in zip(numbers, _RANGES, strict=False))
        if len(numbers) not in {3, 6} or not within:
            raise ValueError
        pan, tilt, across = numbers[:3]
        return cls(pan, tilt, across, FisheyeCircle(*numbers[3:]) if numbers[3:] else None)

    def __str__(self) -> str:
        """The form that `parse` reads."""
        numbers = [self.pan, self.tilt, self.across]
        numbers += astuple(self.circle) if self.circle else ()
        return ",".join(f"{number:g}" for number in numbers)


def dewarped_size(size: tuple[int, int]) -> tuple[int, int]:
    """Width and height of the flat picture for a recorded picture of this size."""
    width = max(32, min(LARGEST, *size) // 32 * 32)
    return width, width * 9 // 16


def dewarp(frame: VideoFrame, flat: DewarpedArea, size: tuple[int, int]) -> VideoFrame:
    """Make the flat picture; `size` is that of `frame` for square pixels."""
    import cv2  # imported here, because only fisheye cameras need it

    cv2.setNumThreads(1)  # the other cores are busy with other cameras

    across, down = dewarped_size(size)
    made = np.empty((down * 3 // 2, across), np.uint8)
    borders = (_BLACK, _GREY, _GREY)
    for recorded, shown, border in zip(
        planes(frame_to_array(frame)), planes(made), borders, strict=True
    ):
        where = _where(flat, size, recorded.shape[::-1], shown.shape[::-1])
        cv2.remap(recorded, *where, cv2.INTER_LINEAR, shown, borderValue=border)
    return array_to_frame(made, frame)


@lru_cache(maxsize=8)  # up to 7 MB each
def _where(
    flat: DewarpedArea, size: tuple[int, int], recorded: tuple[int, int], made: tuple[int, int]
) -> tuple[NDArray[np.float32], NDArray[np.float32]]:
    """For each sample of a flat plane, its column and row in the recorded plane."""
    pan, tilt, reach = radians(flat.pan), radians(flat.tilt), tan(radians(flat.across) / 2)
    x, y = (((np.arange(side) + 0.5) * 2 - side) * reach / made[0] for side in made)
    right, down = np.meshgrid(x, y)
    # Components of the line of sight: sideways, away from the lens axis, and along it.
    out, along = sin(tilt) - down * cos(tilt), cos(tilt) + down * sin(tilt)
    off = np.hypot(right, out)
    share = np.arctan2(off, along) / (np.pi / 2) / np.maximum(off, 1e-9)
    circle = flat.circle or FisheyeCircle(0.5, 0.5, min(size) / 2 / size[1])
    radius = circle.radius * size[1] * share
    column = circle.x + radius * (right * cos(pan) + out * sin(pan)) / size[0]
    row = circle.y + radius * (right * sin(pan) - out * cos(pan)) / size[1]
    return (
        (column * recorded[0] - 0.5).astype(np.float32),
        (row * recorded[1] - 0.5).astype(np.float32),
    )
