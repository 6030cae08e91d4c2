"""How the pictures of a sub stream lie on those of the main stream, in place and in time."""

from collections.abc import Iterator
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from kilocam.analysis.pictures import Picture, PictureSource, StoredPieces
from kilocam.core.types.geometry import WHOLE_PICTURE, Box
from kilocam.recording.types.sub_streams import StreamFit

MAX_OFFSET_US = 600_000
"""Largest difference between the clocks of two streams that is searched for."""
_EDGE_TOLERANCE = 0.02
_ASPECT_TOLERANCE = 0.03
_FILL = 114
"""Grey for the parts that a cropped sub stream lacks; detectors are trained with such borders."""


@dataclass(frozen=True, slots=True, kw_only=True)
class StreamAlignment:
    """The relation of a camera's two streams; the default is that of a squeezed sub stream."""

    main_aspect: float = 0.0
    """Width by height of the main stream; 0 if it is unknown."""
    area: Box = WHOLE_PICTURE
    """The sub stream's picture in fractions of the main one; it may reach beyond that."""
    offset_us: int = 0
    """Add this to a time of the sub stream to get the same moment in the main stream."""

    def fit(self, sub_aspect: float) -> StreamFit:
        """Classify how the sub stream shows the main stream's scene (`StreamFit`)."""
        x, y, width, height = self.area
        margins = x, y, 1 - x - width, 1 - y - height
        if max(margins) > _EDGE_TOLERANCE:
            return StreamFit.CROPPED
        if min(margins) < -_EDGE_TOLERANCE:
            return StreamFit.LETTERBOXED
        is_same = abs(self.main_aspect / sub_aspect - 1) <= _ASPECT_TOLERANCE
        return StreamFit.SAME if is_same else StreamFit.SQUEEZED

    def apply(self, pictures: PictureSource) -> PictureSource:
        """A source that gives a sub stream's pictures the frame and the times of the main one."""

        def aligned(footage: StoredPieces, from_us: int) -> Iterator[Picture]:
            for picture in pictures(footage, from_us - self.offset_us):
                yield AlignedPicture(picture, self)

        return aligned


@dataclass(frozen=True, slots=True)
class AlignedPicture:
    """A sub stream's picture in the frame of the main stream, so that boxes need no mapping."""

    picture: Picture
    alignment: StreamAlignment

    @property
    def at_us(self) -> int:
        """Time in the main stream."""
        return self.picture.at_us + self.alignment.offset_us

    @property
    def width(self) -> int:
        """The width that gives the picture the aspect ratio of the main stream (quirk 34)."""
        aspect = self.alignment.main_aspect
        return round(self.height * aspect) if aspect else self.picture.width

    @property
    def height(self) -> int:
        """Lines of the sub stream that the main stream's height corresponds to."""
        return round(self.picture.height / self.alignment.area[3])

    def rgb(self, width: int, height: int) -> NDArray[np.uint8]:
        """The main stream's frame, scaled to height x width x 3."""
        return self._place(self.picture.rgb(*self._scaled(width, height)), width, height)

    def grey(self, width: int, height: int) -> NDArray[np.uint8]:
        """The main stream's frame, scaled to height x width."""
        return self._place(self.picture.grey(*self._scaled(width, height)), width, height)

    def _scaled(self, width: int, height: int) -> tuple[int, int]:
        _, _, across, down = self.alignment.area
        return max(2, round(width * across)), max(2, round(height * down))

    def _place(self, pixels: NDArray[np.uint8], width: int, height: int) -> NDArray[np.uint8]:
        if self.alignment.area == WHOLE_PICTURE:
            return pixels
        left, top = round(self.alignment.area[0] * width), round(self.alignment.area[1] * height)
        part = pixels[max(0, -top) : height - top, max(0, -left) : width - left]
        placed = np.full((height, width, *pixels.shape[2:]), _FILL, np.uint8)
        left, top = max(0, left), max(0, top)
        placed[top : top + part.shape[0], left : left + part.shape[1]] = part
        return placed
