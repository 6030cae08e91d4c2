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


class DetectorComparer:
    """Compares two detectors, one picture at a time; not thread-safe."""

    def __init__(self, current: Detector, candidate: Detector, pictures: PictureSource) -> None:
        self._current = current
        self._candidate = candidate
        self._pictures = pictures

    def compare(self, task: ComparisonTask) -> ComparisonOutcome:
        """Run both detectors on the picture.

        Raises:
            FootageError: the picture cannot be decoded.
        """
        picture = picture_at(self._pictures, task.footage, task.window.start_us, task.what)
        return ComparisonOutcome(
            current=self._run(self._current, picture), candidate=self._run(self._candidate, picture)
        )

    def _run(self, detector: Detector, picture: Picture) -> DetectorOutput:
        pixels = detector_pixels(detector, picture)
        started_ns = time.process_time_ns()
        detections = detector.detect(pixels, picture.width / picture.height, picture.at_us)
        cost_us = (time.process_time_ns() - started_ns) // 1000
        return DetectorOutput(seen=tuple(detections), cost_us=cost_us)
