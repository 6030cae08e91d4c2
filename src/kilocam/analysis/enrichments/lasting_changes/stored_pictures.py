"""Makes the small grey picture of stored footage, in a worker process."""

import time
from dataclasses import dataclass

from kilocam.analysis.detection.motion.motion_detection import HEIGHT, WIDTH, Grey
from kilocam.analysis.pictures import PictureSource, StoredPieces, picture_at
from kilocam.core import CameraKey


@dataclass(frozen=True, slots=True, kw_only=True)
class GreyPictureTask:
    """The key frame with which some footage begins."""

    key: CameraKey
    footage: StoredPieces

    @property
    def what(self) -> str:
        """The camera, for messages."""
        return f"reducing a picture of camera {self.key}"


@dataclass(frozen=True, slots=True, kw_only=True)
class GreyPictureOutcome:
    """The picture as motion detection has it, its time, and the CPU time."""

    grey: Grey
    at_us: int
    cost_us: int


def reduce_key_frame(pictures: PictureSource, task: GreyPictureTask) -> GreyPictureOutcome:
    """Run a task; raises `FootageError` if the picture cannot be decoded."""
    started_ns = time.process_time_ns()
    picture = picture_at(pictures, task.footage, 0, task.what)
    grey, cost_us = picture.grey(WIDTH, HEIGHT), (time.process_time_ns() - started_ns) // 1000
    return GreyPictureOutcome(grey=grey, at_us=picture.at_us, cost_us=cost_us)
