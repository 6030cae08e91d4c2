"""Chooses the pictures of a window that are analysed, and counts what decoding them costs."""

from collections.abc import Callable, Iterator

from kilocam.analysis.detection.stage_counter import StageCounter
from kilocam.analysis.errors import FootageError
from kilocam.analysis.pictures import TOLERANCE_US, Picture

_NEWEST_SHARE = 0.6
"""The newest stored picture is analysed early if this share of the sampling interval has passed.
Waiting for the full interval would delay the result until the next piece arrives."""


def earliest_sample_us(analysed_us: int, every_us: int) -> int:
    """The earliest time of the next picture to analyse, after the one at `analysed_us`."""
    return analysed_us + int(every_us * _NEWEST_SHARE) - TOLERANCE_US


class PictureCursor:
    """A position in decoded pictures; each is decoded when it is first needed."""

    def __init__(self, pictures: Iterator[Picture], stages: StageCounter) -> None:
        self._pictures = pictures
        self._stages = stages
        self._next: Picture | None = None
        self.passed_us = 0
        """Time of the last picture that the cursor has moved past."""

    def first(self, start_us: int, end_us: int) -> Picture | None:
        """The first picture of a window; raises `FootageError` if it is a damaged key frame."""
        while (picture := self._take_before(end_us)) is not None:
            if picture.at_us >= start_us - TOLERANCE_US:
                return picture
        return None

    def samples(
        self, analysed_us: int, end_us: int, interval_us: Callable[[], int]
    ) -> Iterator[Picture]:
        """Yield a picture every `interval_us()` after `analysed_us`.

        It stops half an interval before `end_us`, where the next window's first picture follows.
        """
        newest = None
        while analysed_us + (every_us := interval_us()) < end_us - every_us // 2:
            try:
                picture = self._take_before(end_us - TOLERANCE_US)
            except FootageError:
                return  # earlier results are kept
            if picture is None:
                if newest is not None and self._next is None:
                    yield newest
                return
            newest = picture if picture.at_us >= earliest_sample_us(analysed_us, every_us) else None
            if picture.at_us >= analysed_us + every_us - TOLERANCE_US:
                analysed_us, newest = picture.at_us, None
                yield picture

    def _take_before(self, end_us: int) -> Picture | None:
        if self._next is None:
            started_ns = self._stages.now_ns()
            self._next = next(self._pictures, None)
            self._stages.count("decode", started_ns, passed=self._next is not None)
        if self._next is None or self._next.at_us >= end_us:
            return None
        picture, self._next = self._next, None
        self.passed_us = picture.at_us
        return picture
