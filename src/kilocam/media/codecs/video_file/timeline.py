"""Gives the pictures of a file times from 0 on, in the right order and without jumps."""

from collections import deque
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from heapq import heappop, heappush

from kilocam.media.bitstream.picture_order import PictureOrder

_MAX_REORDERED = 16
"""At most this number of pictures are decoded before a picture and shown after it (H.264 section
A.3.1)."""
_MAX_WAITING = 4 * _MAX_REORDERED


@dataclass(slots=True)
class FilePicture:
    """A picture of H.264 or H.265. It is not frozen, as an hour has 100,000 of them."""

    pts: int
    """Ticks of 90 kHz."""
    duration: int
    """0 if the file does not state it."""
    key: bool
    units: list[bytes]
    """NAL units; those of a key frame include all parameter sets."""


class FileTimeline:
    """Takes pictures in decoding order. After a jump, time continues where it was.

    Args:
        step: ticks between two pictures, as far as the file's header tells.
        max_hole: a longer step forwards is a jump, as is each step back.
    """

    def __init__(self, step: int, max_hole: float) -> None:
        self._step, self._max_hole = step, max_hole
        self._recent: deque[int] = deque(maxlen=_MAX_REORDERED + 1)
        self._newest = self._start = 0
        self.shift = 0
        """What is added to the file's times now."""
        self.end = 0
        """The end of the pictures so far."""
        self.jump_count = 0

    def place(self, picture: FilePicture) -> bool:
        """Change a picture's time; False if it precedes the first key frame (open GOP)."""
        pts, recent = picture.pts + self.shift, self._recent
        if not recent or self._is_jump(pts, key=picture.key):
            self.jump_count += bool(recent)
            self.shift, pts = self.end - picture.pts, self.end
            self._start = self._newest = pts
            recent.clear()
        elif pts < self._start:
            return False
        while pts in recent:
            pts += 1
        recent.append(pts)
        picture.pts = pts
        if pts >= self._newest:
            picture.duration = picture.duration or self._step
            self._newest, self.end = pts, pts + picture.duration
        return True

    def _is_jump(self, pts: int, *, key: bool) -> bool:
        if pts > self._newest:
            return pts - self._newest > self._max_hole
        return key or (len(self._recent) > _MAX_REORDERED and pts < min(self._recent))


def with_display_times(pictures: Iterable[FilePicture], codec: str) -> Iterator[FilePicture]:
    """For pictures that have only decoding times: the n-th one to show gets the n-th time."""
    order = PictureOrder(codec)
    waiting: deque[tuple[int, FilePicture]] = deque()
    unshown: list[tuple[tuple[int, int], int, FilePicture]] = []
    times: list[tuple[int, int]] = []
    shown: set[int] = set()

    def release(keep: int) -> Iterator[FilePicture]:
        while len(unshown) > keep:
            _, number, picture = heappop(unshown)
            _, picture.pts = heappop(times)
            shown.add(number)
        while waiting and waiting[0][0] in shown:
            shown.remove(waiting[0][0])
            yield waiting.popleft()[1]

    for number, picture in enumerate(pictures):
        place = order.place_of(picture.units)
        waiting.append((number, picture))
        heappush(unshown, (place, number, picture))
        heappush(times, (place[0], picture.pts))
        yield from release(_MAX_REORDERED if len(waiting) < _MAX_WAITING else 0)
    yield from release(0)
