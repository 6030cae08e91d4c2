"""The built-in object detector: SSDLite-MobileNetV2 in ONNX Runtime.

It runs on one thread, because workers are processes. The network decodes its own boxes
(`model_catalogue/conversion/tfjs_to_onnx.py`). This module applies the threshold, removes
duplicates and corrects two known errors of the model.
"""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import replace

import numpy as np
from numpy.typing import NDArray

from kilocam.analysis.errors import ModelError, format_error
from kilocam.analysis.models.execution_providers import PROVIDERS
from kilocam.analysis.models.manifest import FLOAT_DETECTOR_MODEL, Model, ModelManifest
from kilocam.analysis.models.onnx_session import OnnxSession
from kilocam.core import Detection
from kilocam.core.types.accelerators import Accelerator
from kilocam.core.types.geometry import Box, iou
from kilocam.core.types.object_classes import DETECTOR_LABELS, KIND_OF

MIN_SCORE = 0.2
"""Detections with a lower score are dropped as noise."""
THRESHOLD = 0.4
"""From this score on, a detection may start a track. Weaker ones only continue known objects."""
MAX_OVERLAP = 0.4
"""Boxes of one kind that overlap more (intersection over union) are one object. At 0.5 one person
sometimes gets two boxes side by side (docs/design/analysis.md)."""
MAX_BOXES = 100
"""Largest number of boxes in one picture; more mean a faulty picture."""

Pixels = NDArray[np.uint8]
Floats = NDArray[np.float32]


class SsdliteDetector:
    """One loaded network; not thread-safe.

    Args:
        model: the model to load.
        accelerator: where the network runs.

    Raises:
        ModelError: the network does not match its manifest or run on the accelerator; one line.
    """

    def __init__(self, model: Model, accelerator: Accelerator = "cpu") -> None:
        self.reference = model.manifest.reference
        _, self.height, self.width, _ = model.manifest.input
        columns, self._labels = reported_classes(model.manifest)
        faster = _faster_network(model, columns, accelerator)
        self._network = faster or OnnxSession(model, accelerator=accelerator)
        self._columns = np.arange(len(columns)) if faster else np.array(columns)
        self._selection = slice(len(columns)) if faster else self._columns  # a slice copies nothing
        self._check(model.manifest)

    def detect(self, pixels: Pixels, aspect: float, at_us: int) -> list[Detection]:
        """Detect objects with a score of at least `MIN_SCORE`, best first.

        Args:
            pixels: RGB, the whole picture scaled to `height` x `width`.
            aspect: width by height of the original picture; 0 keeps oversized people, too.
            at_us: time of the picture.
        """
        boxes, scores = self._run(pixels)
        class_scores = scores[0][:, self._selection]
        return select_detections(boxes[0], class_scores, self._labels, aspect, at_us)

    def _run(self, pixels: Pixels) -> Sequence[Floats]:
        """Corners of boxes, 1 x n x 4, and their scores, 1 x n x columns."""
        return self._network.run(pixels[np.newaxis], "boxes", "scores")

    def _check(self, manifest: ModelManifest) -> None:
        """Run the network on a black picture."""
        try:
            boxes, scores = self._run(np.zeros((self.height, self.width, 3), np.uint8))
            if scores.ndim != 3 or boxes.shape != (*scores.shape[:2], 4):
                raise ValueError(f"boxes {boxes.shape} and scores {scores.shape} do not fit")
        except Exception as error:  # ONNX Runtime's errors have no narrower common type
            raise mismatch_error(manifest, error) from error
        columns = range(scores.shape[2])
        for column in self._columns.tolist():
            if column not in columns:
                raise ModelError(
                    f"model {manifest.reference}: its manifest has {manifest.classes[column]!r} in "
                    f"column {column}, but the network has columns 0 to "
                    f"{len(columns) - 1}; correct it"
                )


def reported_classes(manifest: ModelManifest) -> tuple[list[int], tuple[str, ...]]:
    """The columns and the labels of a model's classes that Kilocam reports."""
    columns = sorted(c for c, label in manifest.classes.items() if label in DETECTOR_LABELS)
    return columns, tuple(manifest.classes[column] for column in columns)


def mismatch_error(manifest: ModelManifest, cause: Exception) -> ModelError:
    """Build the error for a network that fails its test run on a black picture."""
    return ModelError(
        f"model {manifest.reference}: its network does not fit its manifest "
        f"({format_error(cause)}); correct the manifest or replace the network"
    )


def _faster_network(
    model: Model, columns: Sequence[int], accelerator: Accelerator
) -> OnnxSession | None:
    """A faster rewrite of the network with equal results; None if it cannot be rewritten.

    Its scores begin with the given class columns.
    """
    # Processes that only need this module's constants save the import of `onnx`.
    from kilocam.analysis.detection.ssdlite.network_rewrite import rewrite_network

    rewritten = rewrite_network(model.network, columns)
    if rewritten is None:
        return None
    if PROVIDERS[accelerator].is_nvidia:  # their providers lack layers with unsigned bytes
        raise ModelError(
            f"analysis.accelerator is {accelerator}, which cannot run the 8-bit model "
            f'{model.manifest.reference}; set analysis.detector = "{FLOAT_DETECTOR_MODEL}"'
        )
    return OnnxSession(replace(model, network=rewritten), accelerator=accelerator)


def select_detections(
    boxes: Floats,
    scores: Floats,
    labels: Sequence[str],
    aspect: float,
    at_us: int,
    *,
    limit: int = MAX_BOXES,
) -> list[Detection]:
    """Convert the best `limit` raw boxes (ymin, xmin, ymax, xmax) to detections, best first."""
    # Searching one dimension is several times faster than searching two.
    rows, columns = np.unravel_index(np.flatnonzero(scores >= MIN_SCORE), scores.shape)
    order = np.argsort(-scores[rows, columns], kind="stable")[:limit]
    rows, columns = rows[order], columns[order]
    candidates = boxes[rows].clip(0, 1).tolist(), scores[rows, columns].tolist(), columns.tolist()
    selected: list[Detection] = []
    by_kind = defaultdict[str, list[Box]](list)
    for corners, score, column in zip(*candidates, strict=True):
        box, label = _as_box(corners), labels[column]
        if box is None or (label == "person" and _is_false_person(box, score, aspect)):
            continue
        others = by_kind[KIND_OF[label]]
        if all(iou(other, box) <= MAX_OVERLAP for other in others):
            others.append(box)
            selected.append(Detection(label=label, score=score, box=box, at_us=at_us))
    return selected


def _as_box(corners: Sequence[float]) -> Box | None:
    """The box with these corners; None if it is empty or not a number."""
    top, left, bottom, right = corners
    if not (right - left > 1e-4 and bottom - top > 1e-4):
        return None
    return (left, top, right - left, bottom - top)


def _is_false_person(box: Box, score: float, aspect: float) -> bool:
    """Whether a person's box is a known false alarm: oversized, or a crowd taken for one person.

    A real person who fills a wide picture has a higher score.
    """
    fills_picture = box[2] > 0.9 and box[2] * aspect > 1.2 * box[3]
    return is_oversized_person(box, aspect) or (fills_picture and score < 0.7)


def is_oversized_person(box: Box, aspect: float) -> bool:
    """Whether a lying person is wider than most of the picture: a known false alarm."""
    return box[2] > 0.6 and box[2] * aspect > 2 * box[3]
