"""Interfaces for decoded pictures and stored footage, independent of the decoder."""

import math
from collections.abc import Callable, Iterator, Sequence
from typing import Protocol

import numpy as np
from numpy.typing import NDArray

from kilocam.analysis.errors import FootageError
from kilocam.core import CameraKey, CameraSession, Piece
from kilocam.core.types.geometry import Box

TOLERANCE_US = 20_000
"""Largest rounding difference between the time of a window or a box and that of its picture."""
StoredPieces = Sequence[tuple[CameraSession, Piece]]
"""Stored pieces in order of time, each with its session."""


class Picture(Protocol):
    """One decoded picture, scaled and converted on demand."""

    @property
    def at_us(self) -> int:
        """Presentation time."""

    @property
    def width(self) -> int:
        """Width of the picture in pixels, before any scaling."""

    @property
    def height(self) -> int:
        """Height of the picture in pixels, before any scaling."""

    def rgb(self, width: int, height: int) -> NDArray[np.uint8]:
        """The whole picture scaled to height x width x 3, without keeping its aspect ratio."""

    def grey(self, width: int, height: int) -> NDArray[np.uint8]:
        """The whole picture scaled to height x width; each cell is the mean of its pixels."""


PictureSource = Callable[[StoredPieces, int], Iterator[Picture]]
"""Yields the pictures from a given time on, in presentation order, and decodes them on demand. It
raises `FootageError` if the footage cannot be decoded."""
ResidualSource = Callable[[StoredPieces, int], NDArray[np.uint8] | None]
"""Gives the residual of one predicted frame from a given time on, or None. That is the frame's
brightness decoded without the pictures it refers to, so it shows only what has changed."""


def picture_at(pictures: PictureSource, footage: StoredPieces, at_us: int, what: str) -> Picture:
    """The picture at a time; `what` names the task in the error message.

    Raises:
        FootageError: the picture cannot be decoded.
    """
    picture = next(pictures(footage, at_us - TOLERANCE_US), None)
    if picture is None:
        raise FootageError(f"{what}: no picture at that time can be decoded")
    return picture


def box_slices(box: Box, width: int, height: int) -> tuple[slice, slice]:
    """Rows and columns that a box touches in a picture of width x height pixels or cells."""
    x, y, w, h = box
    rows = slice(max(0, int(y * height)), math.ceil((y + h) * height))
    return rows, slice(max(0, int(x * width)), math.ceil((x + w) * width))


class PieceSource(Protocol):
    """Stored footage (`kilocam.recording.log` or `kilocam.recording.footage_server`)."""

    async def read(self, key: CameraKey, from_us: int, to_us: int) -> StoredPieces:
        """Read the pieces of [from, to), starting at the last key frame at or before `from_us`.

        The result is empty if there is no footage.
        """
