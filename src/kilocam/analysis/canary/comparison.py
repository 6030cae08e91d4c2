"""Runs two detectors on the same picture, in a worker process.

The candidate is untested, so it gets a process of its own. A crash or hang there does not affect
the detector in use.
"""

import time
from dataclasses import dataclass

from kilocam.analysis.detection.plugins import Detector, detector_pixels
from kilocam.analysis.pictures import Picture, PictureSource, StoredPieces, picture_at
from kilocam.core import CameraKey, Detection, Window


@dataclass(frozen=True, slots=True, kw_only=True)
class ComparisonTask:
    """The picture on which both detectors run."""

    key: CameraKey
    window: Window
    """Its first picture is used."""
    footage: StoredPieces

    @property
    def what(self) -> str:
        """Camera and window, for error messages."""
        return f"comparing camera {self.key}, window {self.window.start_us}"


@dataclass(frozen=True, slots=True, kw_only=True)
class DetectorOutput:
    """Detections of one detector, and the CPU time they took."""

    seen: tuple[Detection, ...]
    cost_us: int


@dataclass(frozen=True, slots=True, kw_only=True)
class ComparisonOutcome:
    """Detections of both."""

    current: DetectorOutput
    candidate: DetectorOutput


def compare_detectors(
    current: Detector, candidate: Detector, pictures: PictureSource, task: ComparisonTask
) -> ComparisonOutcome:
    """Run both detectors on the picture; not thread-safe.

    Raises:
        FootageError: the picture cannot be decoded.
    """
    picture = picture_at(pictures, task.footage, task.window.start_us, task.what)
    return ComparisonOutcome(current=_run(current, picture), candidate=_run(candidate, picture))


def _run(detector: Detector, picture: Picture) -> DetectorOutput:
    pixels = detector_pixels(detector, picture)
    started_ns = time.process_time_ns()
    detections = detector.detect(pixels, picture.width / picture.height, picture.at_us)
    cost_us = (time.process_time_ns() - started_ns) // 1000
    return DetectorOutput(seen=tuple(detections), cost_us=cost_us)
