"""Remembers for each cell how strong a signal proved harmless, so that it is ignored next time."""

from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

FACTOR = 1.25
"""A cell tolerates this times its strongest harmless level: the next gust may be a bit stronger."""
HALF_LIFE_US = 600_000_000
"""The tolerance of each cell halves in this time."""
_FADE_EVERY_US = 60_000_000
"""The tolerance fades in steps of at least this time; smaller steps would be lost in rounding."""

Levels = NDArray[np.uint8]


class Tolerance(NamedTuple):
    """The highest level that each cell has had without an object; small, as tasks carry it."""

    cells: bytes = b""
    """One byte for each cell; empty if nothing is tolerated."""
    faded_us: int = 0

    def is_exceeded(self, levels: Levels) -> NDArray[np.bool_]:
        """A mask of the cells whose level is above what they tolerate."""
        return levels > (np.float32(FACTOR) * self._like(levels) if self.cells else 0)

    def raised(self, levels: Levels, at_us: int) -> Tolerance:
        """The tolerance, raised to the levels of a picture in which no object was found."""
        if not self.cells:
            return Tolerance(levels.tobytes(), at_us) if levels.any() else self
        return self._replace(cells=np.maximum(levels, self._like(levels)).tobytes())

    def faded(self, at_us: int, least: float) -> Tolerance:
        """The tolerance after it has faded until `at_us`; empty once no cell is above `least`."""
        if not self.cells or (elapsed_us := abs(at_us - self.faded_us)) < _FADE_EVERY_US:
            return self
        cells = np.frombuffer(self.cells, np.uint8) * 0.5 ** (elapsed_us / HALF_LIFE_US)
        return Tolerance(cells.astype(np.uint8).tobytes() if cells.max() > least else b"", at_us)

    def _like(self, levels: Levels) -> Levels:
        return np.frombuffer(self.cells, np.uint8).reshape(levels.shape)


NO_TOLERANCE = Tolerance()
