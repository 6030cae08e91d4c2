"""Dewarping the picture of a fisheye camera above a known floor."""

from collections.abc import Callable

import numpy as np
import pytest
from av.video.frame import VideoFrame
from numpy.typing import NDArray

from kilocam.media.codecs.fisheye import DewarpedArea, dewarp, dewarped_size

Floats = NDArray[np.float64]
Floor = Callable[[Floats, Floats], Floats]
"""Brightness of the floor at x, y; the camera is at height 1 above 0, 0."""


def waves(x: Floats, y: Floats) -> Floats:
    return np.asarray(128 + 45 * np.sin(6 * x) + 45 * np.sin(6 * y + 1))


def line(x: Floats, y: Floats) -> Floats:
    beside = (0.9 * x + 0.44 * y - 0.5) / 0.02
    return np.asarray(30 + 200 * np.exp(-(beside**2)))


def seen(floor: Floor, rays: Floats) -> Floats:
    """Brightness in the direction of each ray; black above the horizon."""
    x, y, z = rays
    down = np.maximum(z, 0.05)
    return np.where(z > 0.05, floor(x / down, y / down), 16)


def pixels(width: int, height: int) -> tuple[Floats, Floats]:
    across, down = np.meshgrid(np.arange(width) + 0.5, np.arange(height) + 0.5)
    return across, down


def round_picture(
    floor: Floor, size: tuple[int, int], middle: tuple[float, float], radius: float
) -> VideoFrame:
    """The floor in an equidistant fisheye picture; all sizes in pixels."""
    x, y = pixels(*size)
    x, y = (x - middle[0]) / radius, (y - middle[1]) / radius
    off = np.hypot(x, y)
    angle = off * np.pi / 2
    share = np.sin(angle) / np.maximum(off, 1e-9)
    picture = seen(floor, np.array([x * share, y * share, np.cos(angle)]))
    planes = np.vstack([picture, np.full((size[1] // 2, size[0]), 128)]).round()
    return VideoFrame.from_ndarray(planes.astype(np.uint8), format="yuv420p")


def flat_picture(floor: Floor, flat: DewarpedArea, size: tuple[int, int]) -> Floats:
    """The floor seen by a camera without distortion in that direction."""
    x, y = pixels(*size)
    reach = size[0] / 2 / np.tan(np.radians(flat.across) / 2)
    rays = np.array([x - size[0] / 2, y - size[1] / 2, np.full_like(x, reach)])
    tilt, pan = np.radians([flat.tilt, flat.pan])
    up = np.array([[1, 0, 0], [0, np.cos(tilt), -np.sin(tilt)], [0, np.sin(tilt), np.cos(tilt)]])
    around = np.array([[np.cos(pan), -np.sin(pan), 0], [np.sin(pan), np.cos(pan), 0], [0, 0, 1]])
    return seen(floor, np.einsum("ij,jhw->ihw", around @ up, rays))


def brightness(frame: VideoFrame) -> Floats:
    return np.asarray(frame.to_ndarray(), np.float64)[: frame.height]


def bend(picture: Floats) -> float:
    """Largest distance in pixels between the bright line and a straight one."""
    weights = np.maximum(picture - 100, 0)
    rows = np.flatnonzero(weights.sum(axis=1))
    at = (weights[rows] * np.arange(picture.shape[1])).sum(axis=1) / weights[rows].sum(axis=1)
    return float(np.abs(at - np.polyval(np.polyfit(rows, at, 1), rows)).max())


@pytest.mark.parametrize(
    ("text", "size", "middle", "radius"),
    [
        ("0,0,90", (1440, 1440), (720, 720), 720),
        ("30,45,90", (1440, 1440), (720, 720), 720),
        ("250,60,60", (1920, 1080), (960, 540), 540),
        ("135,40,100,0.45,0.55,0.45", (1920, 1080), (864, 594), 486),
    ],
)
def test_dewarped_picture_equals_that_of_a_normal_camera(
    text: str, size: tuple[int, int], middle: tuple[float, float], radius: float
) -> None:
    flat = DewarpedArea.parse(text)
    made = brightness(dewarp(round_picture(waves, size, middle, radius), flat, size))
    wanted = flat_picture(waves, flat, dewarped_size(size))
    floor = wanted > 16
    noise = np.mean((made[floor] - wanted[floor]) ** 2)
    assert 10 * np.log10(255**2 / noise) > 40


def test_straight_line_is_straight_after_dewarping() -> None:
    camera = round_picture(line, (1440, 1440), (720, 720), 720)
    assert bend(brightness(camera)) > 20
    assert bend(brightness(dewarp(camera, DewarpedArea.parse("0,0,100"), (1440, 1440)))) < 0.5


@pytest.mark.parametrize("text", ["0,0,90", "359.5,90,10", "12.346,45,90,0.5,0.48,0.6"])
def test_dewarped_area_round_trips_as_text(text: str) -> None:
    assert str(DewarpedArea.parse(text)) == text


@pytest.mark.parametrize(
    "text", ["", "1,2", "a,b,c", "0,91,90", "0,45,180", "nan,45,90", "0,0,90,0.5,0.5,0", "1,2,30,4"]
)
def test_invalid_dewarped_area_is_refused(text: str) -> None:
    with pytest.raises(ValueError, match=r"^$|could not convert"):
        DewarpedArea.parse(text)
