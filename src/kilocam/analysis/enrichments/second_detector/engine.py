"""Runs the strong detector on a key frame or on a crop, in a worker process."""

import math
import time
from collections.abc import Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Self

from kilocam.analysis.detection.corrections import NO_CORRECTIONS, CameraCorrections
from kilocam.analysis.detection.detector import THRESHOLD
from kilocam.analysis.detection.motion.motion_detection import share_under
from kilocam.analysis.detection.picture_detection import add_appearances, add_colours
from kilocam.analysis.detection.plugins import Detector, detector_pixels
from kilocam.analysis.detection.tiling import is_same_object
from kilocam.analysis.detection.unexplained_motion import UnexplainedMotion
from kilocam.analysis.enrichments.embeddings.types import ObjectEmbeddingTask
from kilocam.analysis.models.manifest import STRONG_MODEL, load_model
from kilocam.analysis.pictures import Picture, PictureSource, StoredPieces, picture_at
from kilocam.core import CameraKey, Detection
from kilocam.core.types.geometry import Box, iou
from kilocam.core.types.object_classes import KIND_OF, THING_KINDS

MIN_MOTION_SHARE = 0.5
"""Share of a box that must be unexplained motion, because only its cause is searched for ..."""
MIN_NIGHT_MOTION_SHARE = 0.1
"""... but at night, most of a person or an animal is as dark as the background."""
CROP_SIDE = 2.0
"""Of the longer side of a box: the detector was trained on objects with their surroundings."""
CROP_CELLS, _CELL = 10, 32
"""A crop is enlarged or reduced to so many of the network's cells a side."""
MIN_CROP_OVERLAP = 0.4
"""Of an object with the box that was asked about; with less it is a neighbour."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SecondDetectorTask:
    """A picture with motion that shows no object."""

    key: CameraKey
    motion: UnexplainedMotion
    footage: StoredPieces
    corrections: CameraCorrections = NO_CORRECTIONS

    @property
    def what(self) -> str:
        """Camera and time, for error messages."""
        return f"strong look at camera {self.key}, picture {self.motion.at_us}"


@dataclass(frozen=True, slots=True, kw_only=True)
class SecondDetectorOutcome:
    """The objects that the first detector missed or that fill a box, best first; the CPU time."""

    found: Sequence[Detection]
    aspect: float
    cost_us: int


class SecondDetectorEngine:
    """The strong detector; not thread-safe."""

    def __init__(self, detector: Detector, pictures: PictureSource) -> None:
        self._detector = detector
        self._pictures = pictures

    @classmethod
    def load(cls, models: Path) -> Self:
        """Load the model of a folder.

        Raises:
            ModelError: it is missing, damaged or too large for the memory; one line.
        """
        # The analysis process imports this module for its types alone.
        from kilocam.analysis.enrichments.second_detector.detr import DetrDetector
        from kilocam.analysis.picture_reader import PictureReader

        return cls(DetrDetector(load_model(STRONG_MODEL, models)), PictureReader())

    def look(self, task: SecondDetectorTask | ObjectEmbeddingTask) -> SecondDetectorOutcome:
        """Decode the picture of a task, and search its motion or its box.

        Raises:
            FootageError: the picture cannot be decoded.
        """
        started_ns = time.process_time_ns()
        if isinstance(task, SecondDetectorTask):
            picture = picture_at(self._pictures, task.footage, task.motion.at_us, task.what)
            found, _ = task.corrections.apply(self.find_missed(picture, task.motion), picture)
        else:
            picture = task.decode(self._pictures)
            found = self.find_in_box(picture, task.box)
        return SecondDetectorOutcome(
            found=found,
            aspect=picture.width / picture.height,
            cost_us=(time.process_time_ns() - started_ns) // 1000,
        )

    def find_missed(self, picture: Picture, motion: UnexplainedMotion) -> list[Detection]:
        """The certain objects in the unexplained motion of a picture."""
        pixels, cells = detector_pixels(self._detector, picture), motion.cells
        found = self._detector.detect(pixels, picture.width / picture.height, motion.at_us)
        certain = [each for each in found if each.score >= THRESHOLD]
        return [
            each
            for each in add_appearances(add_colours(certain, pixels), pixels)
            if share_under(cells, each.box) >= _min_motion_share(each, motion)
            and not any(is_same_object(each, other) for other in motion.found)
        ]

    def find_in_box(self, picture: Picture, box: Box) -> list[Detection]:
        """The objects that fill a box. The detector sees only a crop, in a fifth of the time."""
        from kilocam.analysis.enrichments.embeddings.image_model import (  # as in `load`
            crop,
            square_around,
        )

        x, y, w, h = area = square_around(box, picture.width, picture.height, CROP_SIDE)
        aspect = w * picture.width / (h * picture.height)
        width, height = (
            _CELL * max(1, round(CROP_CELLS * math.sqrt(ratio))) for ratio in (aspect, 1 / aspect)
        )
        found = []
        for each in self._detector.detect(
            crop(picture, area, width, height), aspect, picture.at_us
        ):
            left, top, wide, high = each.box
            found.append(replace(each, box=(x + left * w, y + top * h, wide * w, high * h)))
        return [each for each in found if iou(each.box, box) >= MIN_CROP_OVERLAP]


def _min_motion_share(found: Detection, motion: UnexplainedMotion) -> float:
    is_faint = motion.is_night and KIND_OF[found.label] not in THING_KINDS
    return MIN_NIGHT_MOTION_SHARE if is_faint else MIN_MOTION_SHARE
