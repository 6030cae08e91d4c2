"""Cuts an object out of a picture for `released.Describing`, as JPEG. Runs in a worker process."""

import time
from dataclasses import dataclass

from kilocam.analysis.pictures import PictureSource, StoredPieces, picture_at
from kilocam.core import CameraKey
from kilocam.core.types.geometry import Box
from kilocam.media.codecs import crop_object


@dataclass(frozen=True, slots=True, kw_only=True)
class CropTask:
    """An object in a picture of a camera."""

    key: CameraKey
    at_us: int
    box: Box
    """Box of the object. The crop is larger."""
    footage: StoredPieces

    @property
    def what(self) -> str:
        """Camera and time, for messages."""
        return f"cropping a picture of camera {self.key} at {self.at_us}"


@dataclass(frozen=True, slots=True, kw_only=True)
class CropOutcome:
    """The crop as JPEG, and the CPU time."""

    jpeg: bytes
    cost_us: int


class ObjectCropper:
    """Crops pictures. Not thread-safe."""

    def __init__(self, pictures: PictureSource) -> None:
        self._pictures = pictures

    def cut(self, task: CropTask) -> CropOutcome:
        """Crop the picture of a task.

        Raises:
            FootageError: The picture cannot be decoded.
        """
        begun = time.process_time_ns()
        picture = picture_at(self._pictures, task.footage, task.at_us, task.what)
        jpeg = crop_object(picture.rgb, (picture.width, picture.height), task.box).jpeg
        return CropOutcome(jpeg=jpeg, cost_us=(time.process_time_ns() - begun) // 1000)
