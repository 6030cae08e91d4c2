"""What a box looks like in one picture: an embedding, and a small grey picture.

The embedding says what is in the box, but hardly where. An open and a closed gate are the same
things in other places, so they differ mainly in the edges of the grey picture.
"""

from dataclasses import dataclass
from typing import Self

import numpy as np
from numpy.typing import NDArray

GREY_SIDE = 56
_CELL, _DIRECTIONS = 7, 8
_SHADE_CELL, _SHADE_REACH = 4, 3
"""In pixels, and in such cells."""
_NOISE = 0.02
"""An edge of this contrast counts half; weaker ones are mostly noise."""
_BLACK = 16.0
"""Added to the brightness, so that noise in the dark is no contrast."""

Floats = NDArray[np.float32]


@dataclass(frozen=True, slots=True, eq=False)
class BoxAppearance:
    """A box in one picture."""

    vector: Floats
    """Its embedding, of length 1."""
    grey: bytes
    """`GREY_SIDE` rows of as many pixels."""

    def to_bytes(self) -> bytes:
        """The stored form."""
        return self.grey + self.vector.astype("<f2").tobytes()

    @classmethod
    def from_bytes(cls, data: bytes) -> Self:
        """Read the stored form."""
        size = GREY_SIDE**2
        return cls(np.frombuffer(data[size:], "<f2").astype(np.float32), data[:size])


def edge_cells(grey: bytes) -> Floats:
    """For each of 64 cells, the directions of its edges and its flatness; rows of length 1.

    These are histograms of oriented gradients (Dalal and Triggs 2005). Other light changes the
    size and the sign of an edge, but not its direction.
    """
    pixels = np.frombuffer(grey, np.uint8).reshape(GREY_SIDE, GREY_SIDE)
    down, right = np.gradient(np.log(pixels.astype(np.float32) + _BLACK))
    angles = np.expand_dims(np.arctan2(down, right), -1) * (_DIRECTIONS / np.pi)
    apart = np.abs((angles - np.arange(_DIRECTIONS)) % _DIRECTIONS - _DIRECTIONS / 2)
    votes = np.maximum(0, 1 - apart) * np.expand_dims(np.hypot(down, right), -1)
    count = GREY_SIDE // _CELL
    cells = votes.reshape(count, _CELL, count, _CELL, -1).mean((1, 3)).reshape(count**2, -1)
    cells = np.column_stack([cells, np.full(len(cells), _NOISE)])
    return np.asarray(cells / np.linalg.norm(cells, axis=1, keepdims=True), np.float32)


def edge_vector(grey: bytes) -> Floats:
    """The edges of a grey picture as one vector of length 1."""
    cells = edge_cells(grey)
    return np.asarray(cells.ravel() / np.sqrt(len(cells)), np.float32)


def middle_edge_vector(grey: bytes) -> Floats:
    """The same with less weight on the border, where neighbours reach into a box."""
    weights = np.sin(np.linspace(0, np.pi, GREY_SIDE // _CELL + 2)[1:-1])
    return _unit_vector(edge_cells(grey) * np.outer(weights, weights).reshape(-1, 1))


def layout_vector(grey: bytes) -> Floats:
    """Only the directions that stand out, so the product of unrelated pictures is near 0."""
    cells = edge_cells(grey)[:, :_DIRECTIONS]
    return _unit_vector(cells - cells.mean(1, keepdims=True))


def shade_vector(grey: bytes) -> Floats:
    """The cells that are darker or brighter than those around them; edges do not tell which."""
    cells, side = _log_brightness(grey, _SHADE_CELL), 2 * _SHADE_REACH + 1
    padded = np.pad(cells, _SHADE_REACH, mode="edge")
    around = np.lib.stride_tricks.sliding_window_view(padded, (side, side))
    return _unit_vector(cells - np.median(around, (2, 3)))


def look_vector(grey: bytes) -> Floats:
    """Edges and brightness; if two pictures are near in these, one run of the model serves both."""
    cells = _log_brightness(grey, _CELL)
    return np.append(edge_vector(grey), cells / len(cells)).astype(np.float32)


def _log_brightness(grey: bytes, cell: int) -> Floats:
    count = GREY_SIDE // cell
    cells = np.frombuffer(grey, np.uint8).reshape(count, cell, count, cell).mean((1, 3))
    return np.asarray(np.log(cells + _BLACK), np.float32)


def _unit_vector(values: NDArray[np.floating]) -> Floats:
    return np.asarray(values.ravel() / max(1e-6, float(np.linalg.norm(values))), np.float32)
