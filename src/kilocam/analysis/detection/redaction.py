"""Finds people and vehicles for redaction. It hides too much rather than too little.

So every detection counts, whatever its score. The detector gets the whole picture, and also its
quarters at twice the size, which show distant people.
"""

import logging
import time
from collections.abc import Collection, Iterator
from itertools import product
from pathlib import Path

import numpy as np

from kilocam.analysis.detection.detector import (
    THRESHOLD,
    Pixels,
    SsdliteDetector,
    is_oversized_person,
)
from kilocam.analysis.errors import format_error
from kilocam.analysis.models.manifest import DETECTOR_MODEL, load_model
from kilocam.core.failures import task_failure
from kilocam.core.types.geometry import Box
from kilocam.core.types.object_classes import BLURRED_KINDS, KIND_OF

_log = logging.getLogger(__name__)
_RETRY_S = 15.0
"""Seconds after a failure before the detector is tried again."""
_MARGIN = 0.15
"""Margin at each side, as a share of the box."""
_QUARTERS = tuple(product((0.0, 0.5), repeat=2))


class RedactionDetector:
    """Runs the default detector; thread-safe.

    Args:
        models: the models folder; it is read at the first call.
    """

    def __init__(self, models: Path) -> None:
        self._models = models
        self._free: list[SsdliteDetector] = []
        """Idle detectors; there are as many as threads that ran at once."""
        self._again_s = 0.0

    def find(
        self, pixels: Pixels, aspect: float, names: Collection[str], turn: int = 0
    ) -> list[Box] | None:
        """Return the boxes to hide, or None if the detector does not work.

        Boxes may reach beyond the picture.

        Args:
            pixels: RGB, scaled to twice the size of the detector's input.
            aspect: width by height of the original picture.
            names: `heads`, `people`, `plates` or `vehicles`.
            turn: 0 checks all quarters, every other number one of them.
        """
        if time.monotonic() < self._again_s:
            return None
        failure = task_failure("finding what masks hide", "models")
        try:
            try:
                detector = self._free.pop()
            except IndexError:
                detector = SsdliteDetector(load_model(DETECTOR_MODEL, self._models))
            found = list(_find_boxes(detector, pixels, aspect, names, turn))
        except Exception as error:  # noqa: BLE001 - after any error the picture must be hidden
            self._again_s = time.monotonic() + _RETRY_S
            _log.error("redaction failed, whole pictures are blurred: %s", format_error(error))
            failure.report(f"whole pictures are blurred: {format_error(error)}", valid_s=3600)
            return None
        failure.clear()
        self._free.append(detector)
        return found


def _find_boxes(
    detector: SsdliteDetector, pixels: Pixels, aspect: float, names: Collection[str], turn: int
) -> Iterator[Box]:
    for part, x, y, share in _picture_parts(pixels, turn):
        for each in detector.detect(part, 0, 0):
            if (
                each.label == "person"
                and each.score < THRESHOLD
                and is_oversized_person(each.box, aspect)
            ):
                continue  # a false alarm: a person that close would have a high score
            left, top, w, h = (share * side for side in each.box)
            for name in names:
                if KIND_OF[each.label] in BLURRED_KINDS[name]:
                    yield _redacted_box(name, (x + left, y + top, w, h), aspect)


def _picture_parts(pixels: Pixels, turn: int) -> Iterator[tuple[Pixels, float, float, float]]:
    """Parts of the picture for the detector, with their position and their share of the sides."""
    height, width = pixels.shape[0] // 2, pixels.shape[1] // 2
    halved = pixels.reshape(height, 2, width, 2, 3).mean(axis=(1, 3))
    yield halved.astype(np.uint8), 0.0, 0.0, 1.0
    for x, y in _QUARTERS if turn == 0 else [_QUARTERS[turn % len(_QUARTERS)]]:
        left, top = round(2 * x * width), round(2 * y * height)
        yield np.ascontiguousarray(pixels[top : top + height, left : left + width]), x, y, 0.5


def _redacted_box(name: str, box: Box, aspect: float) -> Box:
    """Adjust a box to `name` and add the margin.

    A head is at most as high as the shoulders are wide; plates are low on vehicles.
    """
    x, y, w, h = box
    if name == "heads":
        h = min(h, w * aspect)
    elif name == "plates":
        y, h = y + h / 3, h * 2 / 3
    return x - _MARGIN * w, y - _MARGIN * h, w * (1 + 2 * _MARGIN), h * (1 + 2 * _MARGIN)
