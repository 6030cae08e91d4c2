"""How much each cell may show without a closer look, because earlier looks found nothing there."""

from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

FACTOR = 1.25
"""The next gust may be so much stronger than the strongest one so far."""
HALF_LIFE_US = 600_000_000
_FADE_EVERY_US = 60_000_000
"""Shorter steps would be lost in rounding."""

Levels = NDArray[np.uint8]


class Tolerance(NamedTuple):
    """The highest level of each cell that had no object; small, because it travels with tasks."""

    cells: bytes = b""
    """Empty: nothing is tolerated."""
    faded_us: int = 0

    def is_exceeded(self, levels: Levels) -> NDArray[np.bool_]:
        """For each cell."""
        return levels > (np.float32(FACTOR) * self._like(levels) if self.cells else 0)

    def raised(self, levels: Levels, at_us: int) -> Tolerance:
        """With the levels of a picture in which nothing was found."""
        if not self.cells:
            return Tolerance(levels.tobytes(), at_us) if levels.any() else self
        return self._replace(cells=np.maximum(levels, self._like(levels)).tobytes())

    def faded(self, at_us: int, least: float) -> Tolerance:
        """What is left at a time; nothing once no cell is above `least`."""
        if not self.cells or (elapsed_us := abs(at_us - self.faded_us)) < _FADE_EVERY_US:
            return self
        cells = np.frombuffer(self.cells, np.uint8) * 0.5 ** (elapsed_us / HALF_LIFE_US)
        return Tolerance(cells.astype(np.uint8).tobytes() if cells.max() > least else b"", at_us)

    def _like(self, levels: Levels) -> Levels:
        return np.frombuffer(self.cells, np.uint8).reshape(levels.shape)


NO_TOLERANCE = Tolerance()
