"""The strong detector: DETR, as `model_catalogue/conversion/detr.py` writes it.

It takes about a hundred times as long as the default detector, and finds more at night.
"""

import math

import numpy as np

from kilocam.analysis.detection.detector import (
    Pixels,
    mismatch_error,
    reported_classes,
    select_detections,
)
from kilocam.analysis.detection.onnx_detector import calibrate_detr, to_corners
from kilocam.analysis.models.manifest import Model
from kilocam.analysis.models.onnx_session import OnnxSession
from kilocam.core import Detection

INPUT_PIXELS = 800 * 600
"""The middle of the sizes that it was trained on. Its time grows with the pixels."""
_CELL = 32
"""The network sees a picture as cells of this many pixels a side."""
_MAX_SIDE = 1344
"""It was trained on pictures of up to 1333 pixels a side."""


class DetrDetector:
    """One loaded network; not thread-safe.

    Raises:
        ModelError: the network cannot be loaded or does not match its manifest; one line.
    """

    def __init__(self, model: Model) -> None:
        self._columns, self._labels = reported_classes(model.manifest)
        self._network = OnnxSession(model)
        try:
            self.detect(np.zeros((2 * _CELL, 2 * _CELL, 3), np.uint8), 1.0, 0)
        except Exception as error:  # ONNX Runtime's errors have no narrower common type
            raise mismatch_error(model.manifest, error) from error

    def input_size(self, picture_width: int, picture_height: int) -> tuple[int, int]:
        """Width and height to which a picture is scaled for `detect`, in its own proportions."""
        scale = min(
            math.sqrt(INPUT_PIXELS / (picture_width * picture_height)),
            _MAX_SIDE / max(picture_width, picture_height),
        )
        return _whole_cells(picture_width * scale), _whole_cells(picture_height * scale)

    def detect(self, pixels: Pixels, aspect: float, at_us: int) -> list[Detection]:
        """Detect objects with a score of at least `MIN_SCORE`, best first.

        Args:
            pixels: RGB, the whole picture scaled to `input_size`.
            aspect: width by height of the original picture.
            at_us: time of the picture.
        """
        boxes, own = self._network.run(pixels[np.newaxis], "boxes", "scores")
        corners, scores = to_corners(boxes[0][:, [1, 0, 3, 2]]), own[0][:, self._columns]
        return select_detections(corners, calibrate_detr(scores), self._labels, aspect, at_us)


def _whole_cells(pixels: float) -> int:
    return max(1, round(pixels / _CELL)) * _CELL
