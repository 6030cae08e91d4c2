"""The mask over the whole picture for the times at which a camera's drawn masks do not fit."""

from bisect import bisect_right
from collections.abc import Iterable
from operator import itemgetter
from typing import Self

from kilocam.core.types.camera_rules import REDACT_ALL, Redactions
from kilocam.core.types.geometry import Point

OPEN_END_US = 32_503_679_999_000_000
"""The end of a time that still lasts: the last second of the year 2999."""
type TimeRanges = tuple[tuple[int, int], ...]
"""Starts and ends in microseconds, in order and without overlaps. An end is outside its range."""


class TurnedAway(tuple[Point, ...]):
    """The times at which a camera was turned away from the view in which its masks were drawn.

    It is one of the camera's `Redactions`, and a polygon around the whole picture. So code that
    forgets `masks_during` hides too much, and never too little.
    """

    times: TimeRanges

    def __new__(cls, times: Iterable[Iterable[int]]) -> Self:
        """The mask for these starts and ends."""
        mask = super().__new__(cls, ((0.0, 0.0), (1.0, 0.0), (1.0, 1.0), (0.0, 1.0)))
        mask.times = tuple((start_us, end_us) for start_us, end_us in times)
        return mask

    def __getnewargs__(self) -> tuple[TimeRanges]:
        return (self.times,)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, TurnedAway) and self.times == other.times

    def __ne__(self, other: object) -> bool:
        return not self == other

    def __hash__(self) -> int:
        return hash(self.times)

    def __repr__(self) -> str:
        return f"TurnedAway({self.times})"


def turned_away_times(redactions: Redactions) -> TimeRanges:
    """The times at which the whole picture is hidden, because the camera was turned away."""
    return next((each.times for each in redactions if isinstance(each, TurnedAway)), ())


def is_turned_away(redactions: Redactions, start_us: int, end_us: int | None = None) -> bool:
    """Whether the camera was turned away at a moment, or at any moment up to `end_us`."""
    times = turned_away_times(redactions)
    index = bisect_right(times, start_us, key=itemgetter(1))
    return index < len(times) and times[index][0] <= max(start_us, end_us or 0)


def drawn_masks(redactions: Redactions) -> Redactions:
    """The masks and blurs that apply while the camera has the view in which they were drawn."""
    return tuple(each for each in redactions if not isinstance(each, TurnedAway))


def has_drawn_mask(redactions: Redactions) -> bool:
    """Whether an area is hidden; a blur is none."""
    return not all(isinstance(each, str) for each in drawn_masks(redactions))


def masks_during(redactions: Redactions, start_us: int, end_us: int | None = None) -> Redactions:
    """What is hidden in the picture of a moment, or in any picture up to `end_us`."""
    is_away = is_turned_away(redactions, start_us, end_us)
    return drawn_masks(redactions) + (REDACT_ALL if is_away else ())
