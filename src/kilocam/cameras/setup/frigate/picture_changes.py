"""Follows how Frigate turns, mirrors and crops a stream, to find where its zones lie in the stream.

The file does not tell the size of a stream. So the filters are followed for two sizes: if both give
the same part of the picture, the size does not matter.
"""

import math
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from kilocam.cameras.setup.frigate.filters import VideoFilter, VideoFilters, evaluate
from kilocam.core.types.geometry import Point
from kilocam.core.types.rotation import rotate_points

type _Matrix = NDArray[np.float64]
"""3 x 3: maps x, y and 1, as fractions of a filter's output, to those of its input."""
type _Size = tuple[float, float]
_TRIED_SIZES = ((38_400.0, 21_600.0), (51_840.0, 38_880.0))
"""Larger than each stream, so that no crop is moved to fit in."""
_SAME = 0.002
_QUARTER_TURN = np.array([[0.0, 1, 0], [-1, 0, 1], [0, 0, 1]])
_MIRRORED = np.array([[-1.0, 0, 1], [0, 1, 0], [0, 0, 1]])
_TRANSPOSITIONS = {
    "cclock_flip": (1, True), "clock": (1, False), "cclock": (3, False), "clock_flip": (3, True),
    "reversal": (2, False), "hflip": (0, True), "vflip": (2, True),
}  # fmt: skip
"""In FFmpeg's order: quarter turns clockwise, and whether left and right are then exchanged."""
_KEEP_PLACES = frozenset(
    """fps framerate framestep format hwupload hwdownload hwmap null copy setpts settb setsar setdar
    setparams setrange select mpdecimate yadif bwdif deinterlace hqdn3d nlmeans denoise atadenoise
    unsharp sharpness eq hue curves colorspace colorbalance procamp normalize drawtext""".split()  # noqa: SIM905
)
_ROTATIONS = {(0, 1): 0, (1, 0): 90, (0, -1): 180, (-1, 0): 270}
"""By the direction in the stream that points down in Frigate's picture."""


@dataclass(frozen=True, slots=True)
class PictureChange:
    """How Frigate's picture lies in a stream; without a matrix, only the rotation is known."""

    rotation: int
    to_stream: _Matrix | None

    def place(self, points: Iterable[Point]) -> list[Point]:
        """Where points of Frigate's picture lie in the upright picture of Kilocam."""
        assert self.to_stream is not None
        in_stream = [(self.to_stream @ (x, y, 1))[:2].clip(0, 1).tolist() for x, y in points]
        return [(round(x, 4), round(y, 4)) for x, y in rotate_points(in_stream, self.rotation)]


def follow_filters(
    detected: VideoFilters, recorded: VideoFilters, others: Iterable[VideoFilters], notes: list[str]
) -> PictureChange:
    """The change of the picture in which Frigate detects.

    Args:
        detected: the filters between the camera and that picture.
        recorded: those between the camera and Frigate's recordings.
        others: `detected` of all cameras with the same stream, whose crops may tell its size.
        notes: gets what is not taken over.
    """
    one, other = (_Picture(size).follow(detected) for size in _TRIED_SIZES)
    stored = _Picture(_TRIED_SIZES[0]).follow(recorded)
    rotation = one.rotation or stored.rotation
    if stored.rotation not in (0, rotation):
        notes.append("Frigate turns its two streams differently: check the picture's rotation")
    if one.is_mirrored or stored.is_mirrored:
        notes.append("Frigate mirrors the picture, and Kilocam does not: its zones follow that")
    notes.extend(
        f"the filter {name} is not taken over: look at the picture, and check the zones"
        for name in one.unknown + stored.unknown
    )
    if one.is_cropped or stored.is_cropped:
        notes.append("Frigate crops the picture; Kilocam records and analyses all of it")
    if np.allclose(one.matrix, other.matrix, rtol=0, atol=_SAME):
        return PictureChange(rotation, one.matrix)
    if size := _tiled_size(detected, others):
        notes.append("its crops are taken to reach the border of the picture: check the zones")
        return PictureChange(rotation, _Picture(size).follow(detected).matrix)
    return PictureChange(rotation, None)


def _tiled_size(own: VideoFilters, others: Iterable[VideoFilters]) -> _Size | None:
    """The size of a stream that crops divide into equal parts, as for a camera with two lenses."""
    tiles = [each for each in map(_tile, others) if each]
    if not _tile(own) or not any(x or y for x, y, _, _ in tiles):
        return None
    return max(x + w for x, _, w, _ in tiles), max(y + h for _, y, _, h in tiles)


def _tile(filters: VideoFilters) -> tuple[float, float, float, float] | None:
    first = next((each for each in filters if each.name not in _KEEP_PLACES), None)
    with suppress(ValueError):
        if first and first.name == "crop":
            x, y, w, h = _crop_box(first, _TRIED_SIZES[0])
            return None if x % w or y % h else (x, y, w, h)
    return None


class _Picture:
    """A picture on its way through filters."""

    def __init__(self, size: _Size) -> None:
        self.size, self.matrix = size, np.identity(3)
        self.unknown: list[str] = []
        self.is_cropped = False

    @property
    def rotation(self) -> int:
        x, y = np.sign(self.matrix[:2, 1]).astype(int).tolist()
        return _ROTATIONS.get((x, y), 0)

    @property
    def is_mirrored(self) -> bool:
        return bool(np.linalg.det(self.matrix) < 0)

    def follow(self, filters: VideoFilters) -> _Picture:
        for each in filters:
            try:
                self._apply(each)
            except ValueError:
                self.unknown.append(each.name)
        return self

    def _apply(self, step: VideoFilter) -> None:
        match step.name:
            case "hflip" | "vflip":
                self._transpose(step.name)
            case "transpose":
                self._transpose(step.options("dir").get("dir", "0"))
            case "rotate":
                self._rotate(step)
            case "crop":
                self._crop(*_crop_box(step, self.size))
                self.is_cropped = True
            case "scale":
                self._scale(step)
            case "vpp":  # Intel's and Rockchip's filter for all three
                given = step.options()
                if cropped := [f"{e}={given[f'c{e}']}" for e in "whxy" if f"c{e}" in given]:
                    self._apply(VideoFilter("crop", ":".join(cropped)))
                self._scale(step)
                if "transpose" in given:
                    self._transpose(given["transpose"])
            case name if name not in _KEEP_PLACES:
                raise ValueError(name)

    def _transpose(self, direction: str) -> None:
        numbered = {str(n): each for n, each in enumerate(_TRANSPOSITIONS.values())}
        if (found := (_TRANSPOSITIONS | numbered).get(direction)) is None:
            raise ValueError(direction)
        self._turn(found[0])
        if found[1]:
            self.matrix = self.matrix @ _MIRRORED

    def _turn(self, quarters: int) -> None:
        for _ in range(quarters % 4):
            self.matrix, self.size = self.matrix @ _QUARTER_TURN, (self.size[1], self.size[0])

    def _rotate(self, step: VideoFilter) -> None:
        """The filter keeps the size of its input unless it gets another one."""
        given, names = step.options("a|angle", "ow|out_w", "oh|out_h"), _size_names(self.size)
        names["a"] = evaluate(given.get("a", "0"), names)
        quarters = names["a"] / (math.pi / 2)
        if abs(quarters - round(quarters)) > _SAME:
            raise ValueError(step.name)
        self._turn(round(quarters))
        width, height = self.size
        turned = {"rotw": lambda _: width, "roth": lambda _: height}
        w, h = (evaluate(given.get(f"o{e}", f"i{e}"), names, turned) for e in "wh")
        self._crop((width - w) / 2, (height - h) / 2, w, h)

    def _crop(self, x: float, y: float, w: float, h: float) -> None:
        if min(w, h) < 1:
            raise ValueError("the picture is empty")
        width, height = self.size
        self.matrix = self.matrix @ np.array(
            [[w / width, 0, x / width], [0, h / height, y / height], [0, 0, 1]]
        )
        self.size = w, h

    def _scale(self, step: VideoFilter) -> None:
        """A side of 0 stays, and a negative one keeps the aspect ratio."""
        given, names = step.options("w|width|s|size", "h|height"), _size_names(self.size)
        if "h" not in given and all(e.isdecimal() for e in given.get("w", "").split("x", 1)):
            given = dict(zip("wh", given["w"].split("x"), strict=False))
        w, h = (evaluate(given.get(e, "0"), names) or names[f"i{e}"] for e in "wh")
        if w > 0 or h > 0:
            self.size = w if w > 0 else h * names["a"], h if h > 0 else w / names["a"]


def _size_names(size: _Size) -> dict[str, float]:
    width, height = size
    return {"iw": width, "in_w": width, "ih": height, "in_h": height, "a": width / height}


def _crop_box(step: VideoFilter, size: _Size) -> tuple[float, float, float, float]:
    """As in FFmpeg, a crop lies in the middle by default, and is moved into the picture."""
    given, names = step.options("w|out_w", "h|out_h", "x", "y"), _size_names(size)
    for side in "whw":  # each side may name the other
        with suppress(ValueError):
            value = evaluate(given.get(side, f"i{side}"), names)
            names[f"o{side}"] = names[f"out_{side}"] = value
    w, h = names.get("ow", 0), names.get("oh", 0)
    if min(w, h) < 1:
        raise ValueError(step.name)
    x, y = (
        evaluate(given.get("x", "(iw-ow)/2"), names),
        evaluate(given.get("y", "(ih-oh)/2"), names),
    )
    return max(0, min(x, size[0] - w)), max(0, min(y, size[1] - h)), w, h
