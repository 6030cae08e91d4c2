"""Runs the ONNX files that the makers of YOLOv8 to 11, DETR, RT-DETR, D-FINE and RF-DETR export.

All take RGB from 0 to 1 as 1 x 3 x height x width. A family has several exporters, so the names
and shapes of the outputs say how to read them; docs/design/enrichments.md has the table.
"""

import math
from collections.abc import Mapping

import numpy as np
from numpy.typing import NDArray
from PIL import Image

from kilocam.analysis.detection.detector import (
    MIN_SCORE,
    THRESHOLD,
    Floats,
    Pixels,
    mismatch_error,
    reported_classes,
    select_detections,
)
from kilocam.analysis.models.manifest import ONNX_RUNTIMES, Model
from kilocam.analysis.models.onnx_session import OnnxSession
from kilocam.core import Detection
from kilocam.core.types.accelerators import Accelerator

_MEAN, _STD = np.array([[0.485, 0.456, 0.406], [0.229, 0.224, 0.225]], np.float32)
"""Mean and standard deviation of ImageNet's RGB values; DETR and RF-DETR normalise inputs by
them."""
_PADDING = 114
"""The grey level that fills the network's input around a picture."""
_STEP = 32
"""Input sizes are rounded up to multiples of this, the largest stride of a network."""
_MAX_BOXES = 1000
"""The most raw boxes read from one run. YOLO gives about ten for each object."""


class OnnxDetector:
    """One loaded network; not thread-safe.

    Raises:
        ModelError: the network does not match its manifest or run on the accelerator; one line.
    """

    def __init__(self, model: Model, accelerator: Accelerator = "cpu") -> None:
        self.reference = model.manifest.reference
        self._family = ONNX_RUNTIMES[model.manifest.runtime]
        _, _, self.height, self.width = model.manifest.input
        self._columns, self._labels = reported_classes(model.manifest)
        # From the file, because ONNX Runtime would keep the bytes in memory beside the weights.
        self._network = OnnxSession(model, model.manifest.file, accelerator)
        try:
            self.detect(np.zeros((self.height, self.width, 3), np.uint8), 1.0, 0)
        except Exception as error:  # ONNX Runtime's errors have no narrower common type
            raise mismatch_error(model.manifest, error) from error

    def detect(self, pixels: Pixels, aspect: float, at_us: int) -> list[Detection]:
        """See `ObjectDetector.detect`."""
        wide, high = width, height = self.width, self.height
        if aspect and self._family in ("yolo", "detr"):  # the others learn from squeezed pictures
            wide, high = min(wide, math.ceil(high * aspect)), min(high, math.ceil(wide / aspect))
            pixels = np.asarray(Image.fromarray(pixels).resize((wide, high), Image.Resampling.BOX))
            if self._network.takes_any_size:
                width, height = (_STEP * math.ceil(side / _STEP) for side in (wide, high))
        left, top = (width - wide) // 2, (height - high) // 2
        padded = np.full((height, width, 3), _PADDING, np.float32)
        padded[top : top + high, left : left + wide] = pixels
        boxes, scores, classes = self._decode(self._run(padded), np.tile((width, height), 2))
        shifted = boxes[:, [1, 0, 3, 2]] - (top, left) * 2
        corners = (shifted / ((high, wide) * 2)).astype(np.float32)
        by_label = (classes[:, np.newaxis] == self._columns) * scores.clip(max=1)[:, np.newaxis]
        return select_detections(corners, by_label, self._labels, aspect, at_us, limit=_MAX_BOXES)

    def _run(self, picture: Floats) -> dict[str, Floats]:
        """The outputs by name, without the axis of the batch."""
        picture /= 255
        if self._family in ("detr", "rf-detr"):
            picture = (picture - _MEAN) / _STD
        (first, kind), *_ = self._network.inputs.items()
        planes = picture.transpose(2, 0, 1)[np.newaxis]
        known: dict[str, NDArray[np.generic]] = {
            "orig_target_sizes": np.array([picture.shape[1::-1]], np.int64),
            "pixel_mask": np.ones((1, 64, 64), np.int64),  # the network scales it
            first: planes.astype(np.float16 if "float16" in kind else np.float32, order="C"),
        }
        results = self._network.run_inputs(
            {n: known[n] for n in known if n in self._network.inputs}
        )
        named = zip(self._network.outputs, results, strict=True)
        return {name: each[0].astype(np.float32) for name, each in named}

    def _decode(
        self, outputs: Mapping[str, Floats], size: NDArray[np.int64]
    ) -> tuple[Floats, Floats, NDArray[np.number]]:
        """Left, top, right and bottom in pixels, the score and the class of each box."""
        if "scores" in outputs:
            return outputs["boxes"], outputs["scores"], outputs["labels"]
        if len(outputs) > 1:
            boxes, logits = (
                (outputs["dets"], outputs["labels"])
                if "dets" in outputs
                else (outputs["pred_boxes"], outputs["logits"])
            )
            if self._family == "detr":  # its last class is "no object"
                shares = np.exp(logits - logits.max(axis=1, keepdims=True))
                scores = calibrate_detr(shares[:, :-1] / shares.sum(axis=1, keepdims=True))
            else:
                scores = 1 / (1 + np.exp(-logits.clip(min=-50)))
            return to_corners(boxes) * size, scores.max(axis=1), scores.argmax(axis=1)
        [rows] = outputs.values()
        is_yolo = self._family == "yolo"
        # Six numbers may also be a box and the scores of two classes.
        if rows.shape[1] == 6 and not (rows[:, 5] % 1).any():
            return rows[:, :4] if is_yolo else to_corners(rows) * size, rows[:, 4], rows[:, 5]
        rows = rows.T if is_yolo else rows
        boxes = to_corners(rows) * (1 if is_yolo else size)
        return boxes, rows[:, 4:].max(axis=1), rows[:, 4:].argmax(axis=1)


def calibrate_detr(scores: Floats) -> Floats:
    """Map DETR's overconfident scores to the scale of other detectors: 0.9 becomes `THRESHOLD`."""
    return np.interp(scores, (0, 0.7, 0.9, 1), (0, MIN_SCORE, THRESHOLD, 1)).astype(np.float32)


def to_corners(boxes: Floats) -> Floats:
    """Convert rows that begin with a box's centre and size to its two corners; axes keep order."""
    middles, sizes = boxes[:, :2], boxes[:, 2:4]
    return np.hstack((middles - sizes / 2, middles + sizes / 2))
