"""Redact video: paint masks, and blur people and vehicles.

People and vehicles are detected a few times a second, and blurred where they were detected shortly
before or shortly after. So pictures wait for the next detection. It uses the picture without masks,
because a partly masked person might not be detected.
"""

from collections import deque
from collections.abc import Callable, Iterator, Sequence

import numpy as np
from av.video.frame import VideoFrame
from numpy.typing import NDArray

from kilocam.core.types.camera_rules import Redactions
from kilocam.core.types.geometry import WHOLE_PICTURE
from kilocam.media.codecs.image_mask import Box, paint_polygons, pixelate_boxes

type ObjectFinder = Callable[[NDArray[np.uint8], float, Sequence[str], int], Sequence[Box] | None]
"""Gives the boxes of objects with these class names, or None if no detector is available.

Arguments: the picture in RGB, scaled to a square of `FINDER_INPUT_SIDE`; its aspect ratio; the
class names; the number of earlier calls for this video, so that each can use other crops. Several
threads call it at once."""
FINDER_INPUT_SIDE = 600
DETECTION_INTERVAL_S = 0.2
"""Interval between detections."""
BEFORE_S, AFTER_S = 1.0, 0.2


class VideoRedactor:
    """Applies the same redactions to all pictures of a video.

    Args:
        hidden: masks and class names to hide; if empty, pictures stay unchanged.
        find: finds people and vehicles; without it, whole pictures are blurred.
        clock_rate: clock rate of the pictures' times; not needed for a single picture.
        size: width and height for square pixels, if those of the pictures are not square.
    """

    def __init__(
        self,
        hidden: Redactions,
        find: ObjectFinder | None = None,
        clock_rate: int = 1,
        size: tuple[int, int] | None = None,
    ) -> None:
        self._polygons = tuple(each for each in hidden if not isinstance(each, str))
        self._class_names = tuple(each for each in hidden if isinstance(each, str))
        self._find = find
        self._size = size
        self._every, self._before, self._after = (
            round(seconds * clock_rate) for seconds in (DETECTION_INTERVAL_S, BEFORE_S, AFTER_S)
        )
        self._waiting: deque[VideoFrame] = deque()
        self._detection_count = 0
        self._detections: deque[tuple[int, Sequence[Box]]] = deque()

    def push(self, frame: VideoFrame) -> Iterator[VideoFrame]:
        """Take the next picture, and give those that are ready, in the same order."""
        if not self._class_names:
            yield self._masked(frame)
            return
        self._waiting.append(frame)
        if not self._detections or _at(frame) - self._detections[-1][0] >= self._every:
            self._find_objects(frame)
            yield from self._ready(_at(frame) - self._after)

    def finish(self) -> Iterator[VideoFrame]:
        """The remaining pictures."""
        if self._waiting:
            self._find_objects(self._waiting[-1])
            yield from self._ready(_at(self._waiting[-1]))

    def _find_objects(self, frame: VideoFrame) -> None:
        """Detect people and vehicles, and store their boxes."""
        found: Sequence[Box] | None = None
        if self._find is not None:
            small = frame.reformat(
                FINDER_INPUT_SIDE, FINDER_INPUT_SIDE, "rgb24", interpolation="AREA"
            )
            pixels = np.asarray(small.to_ndarray(), dtype=np.uint8)
            width, height = self._size or (frame.width, frame.height)
            found = self._find(pixels, width / height, self._class_names, self._detection_count)
            self._detection_count += 1
        self._detections.append((_at(frame), (WHOLE_PICTURE,) if found is None else found))

    def _ready(self, until: int) -> Iterator[VideoFrame]:
        while self._waiting and (at := _at(self._waiting[0])) <= until:
            while self._detections[0][0] < at - self._before:
                self._detections.popleft()
            boxes = [box for _, found in self._detections for box in found]
            yield pixelate_boxes(self._masked(self._waiting.popleft()), boxes)

    def _masked(self, frame: VideoFrame) -> VideoFrame:
        return paint_polygons(frame, self._polygons) if self._polygons else frame


def _at(frame: VideoFrame) -> int:
    return frame.pts or 0
