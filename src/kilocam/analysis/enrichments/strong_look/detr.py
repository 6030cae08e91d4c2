"""The strong detector: DETR, as `model_catalogue/conversion/detr.py` writes it.

It takes about a hundred times as long as the default detector, and finds more at night.
"""

import math

import numpy as np

from kilocam.analysis.detection.detector import (
    MIN_SCORE,
    THRESHOLD,
    Floats,
    Pixels,
    select_detections,
)
from kilocam.analysis.errors import ModelError, format_error
from kilocam.analysis.models.manifest import Model
from kilocam.analysis.models.onnx_session import OnnxSession
from kilocam.core import Detection
from kilocam.core.types.object_classes import DETECTOR_LABELS

INPUT_PIXELS = 800 * 600
"""The middle of the sizes that it was trained on. Its time grows with the pixels."""
_CELL = 32
"""The network sees a picture as cells of this many pixels a side."""
_MAX_SIDE = 1344
"""It was trained on pictures of up to 1333 pixels a side."""
_OWN_SCORES = (0.0, 0.7, 0.9, 1.0)
_SCORES = (0.0, MIN_SCORE, THRESHOLD, 1.0)
"""DETR is overconfident: it is precise from 0.9 on, where other detectors are from `THRESHOLD`."""


class DetrDetector:
    """One loaded network; not thread-safe.

    Raises:
        ModelError: the network cannot be loaded or does not match its manifest; one line.
    """

    def __init__(self, model: Model) -> None:
        classes = {c: k for c, k in sorted(model.manifest.classes.items()) if k in DETECTOR_LABELS}
        self._columns, self._labels = list(classes), tuple(classes.values())
        self._network = OnnxSession(model)
        try:
            self.detect(np.zeros((2 * _CELL, 2 * _CELL, 3), np.uint8), 1.0, 0)
        except Exception as error:  # ONNX Runtime's errors have no narrower common type
            raise ModelError(
                f"model {model.manifest.reference}: its network does not fit its manifest "
                f"({format_error(error)}); remove the model and add it again"
            ) from error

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
        scores = np.interp(own[0][:, self._columns], _OWN_SCORES, _SCORES).astype(np.float32)
        return select_detections(_corners(boxes[0]), scores, self._labels, aspect, at_us)


def _whole_cells(pixels: float) -> int:
    return max(1, round(pixels / _CELL)) * _CELL


def _corners(boxes: Floats) -> Floats:
    """Centre x, centre y, width and height as top, left, bottom and right."""
    centres, sizes = boxes[:, [1, 0]], boxes[:, [3, 2]]
    return np.concatenate([centres - sizes / 2, centres + sizes / 2], axis=1)
