"""Runs a YOLOX network in the proportions of each picture, and decodes its boxes.

The format is that of the makers' ONNX demo (`demo/ONNXRuntime/onnx_inference.py`). The input is BGR
from 0 to 255. Each cell of the output has a box, the score for any object and one for each class.
"""

import logging
import math
from dataclasses import replace
from functools import lru_cache, partial

import numpy as np

from kilocam.analysis.detection.detector import (
    MAX_BOXES,
    MIN_SCORE,
    Floats,
    Pixels,
    mismatch_error,
    reported_classes,
    select_detections,
)
from kilocam.analysis.detection.onnx_detector import to_corners
from kilocam.analysis.detection.yolox.network_reshape import STRIDES, reshape_network
from kilocam.analysis.errors import format_error
from kilocam.analysis.models.manifest import Model
from kilocam.analysis.models.onnx_session import OnnxSession
from kilocam.core import Detection
from kilocam.core.types.accelerators import Accelerator
from kilocam.core.types.geometry import Box

_log = logging.getLogger(__name__)

SMALL_INPUT_PIXELS, LARGE_INPUT_PIXELS = 384 * 224, 512 * 288
LARGE_PICTURE_PIXELS = 2560 * 1440
"""Pictures of this size and more get the large input; they cost far more to decode anyway."""
VOTE_OVERLAP = 0.6
"""The network finds each object several times. Its final box is the weighted mean of the boxes that
overlap the best one at least this much (intersection over union)."""
CAR_LOOKALIKES = frozenset({"cell phone", "remote", "parking meter"})
"""Classes that detectors give to cars seen from above, of which COCO has hardly any."""
MAX_ASPECT = 4.0
"""Pictures whose longer side is more than this times the shorter one are squeezed to this ratio."""
MAX_SESSIONS = 6
"""The most ONNX sessions kept; the one unused for longest is closed. An accelerator needs one for
each input size. On the CPU, one session takes all sizes."""
_NANO_PIXELS = 416 * 416
"""Input pixels of YOLOX-Nano. A network exported for more gets inputs larger by the same factor."""
_STEP = STRIDES[-1]
_PADDING = 114
"""The grey level with which YOLOX's makers fill the input around a picture."""
_BOX_COLUMNS = 5
"""Output columns before the class scores: the box's centre and size, and the score for any
object."""


class YoloxDetector:
    """One model at several input sizes; not thread-safe.

    A network that cannot be reshaped gets each picture in a corner of its own input.

    Raises:
        ModelError: the network does not match its manifest or run on the accelerator; one line.
    """

    def __init__(self, model: Model, accelerator: Accelerator = "cpu") -> None:
        self.reference = model.manifest.reference
        self._model, self._accelerator = model, accelerator
        _, _, self.height, self.width = model.manifest.input
        self._columns, self._labels = reported_classes(model.manifest)
        self._area = max(1.0, self.width * self.height / _NANO_PIXELS)
        self._guessed = [c for c, k in model.manifest.classes.items() if k in CAR_LOOKALIKES]
        self._session = lru_cache(MAX_SESSIONS)(partial(_open_reshaped, model, accelerator))
        self._fixed: OnnxSession | None = None
        width, height = self.input_size(1920, 1080)
        try:
            self._check(width, height)
        except Exception as error:  # noqa: BLE001 - those of ONNX have no narrower common type
            self._use_fixed_size(error)

    def input_size(self, width: int, height: int) -> tuple[int, int]:
        """Width and height to which a picture of this size is scaled for `detect`."""
        if self._fixed is not None:
            scale = min(self.width / width, self.height / height)
            return max(1, round(width * scale)), max(1, round(height * scale))
        is_large = width * height >= LARGE_PICTURE_PIXELS
        pixels = self._area * (LARGE_INPUT_PIXELS if is_large else SMALL_INPUT_PIXELS)
        aspect = min(max(width / height, 1 / MAX_ASPECT), MAX_ASPECT)
        wide, high = math.sqrt(pixels * aspect), math.sqrt(pixels / aspect)
        return _STEP * round(wide / _STEP), _STEP * round(high / _STEP)

    def detect(self, pixels: Pixels, aspect: float, at_us: int) -> list[Detection]:
        """Detect objects with a score of at least `MIN_SCORE`, best first.

        Args:
            pixels: RGB, the whole picture scaled to its `input_size` or a multiple of it.
            aspect: width by height of the original picture.
            at_us: time of the picture.
        """
        return [
            each for each in self.detect_with_guesses(pixels, aspect, at_us) if not each.is_guess
        ]

    def detect_with_guesses(self, pixels: Pixels, aspect: float, at_us: int) -> list[Detection]:
        """Like `detect`, followed by objects that may be cars from above (`Detection.is_guess`)."""
        if self._fixed is not None:  # a picture that is too large for it loses every second pixel
            step = math.ceil(max(pixels.shape[0] / self.height, pixels.shape[1] / self.width))
            pixels = pixels[::step, ::step]
        height, width, _ = pixels.shape
        heads = zip(self._run(pixels), STRIDES, strict=True)
        cells = np.concatenate([_decode(head, stride) for head, stride in heads])
        corners = (to_corners(cells[:, [1, 0, 3, 2]]) / ((height, width) * 2)).astype(np.float32)
        classes = cells[:, _BOX_COLUMNS:]
        # A cell shows one object. If that is a bench, it is not also a less likely person.
        is_best = classes[:, self._columns] >= classes.max(axis=1, keepdims=True)
        scores = classes[:, self._columns] * cells[:, 4:_BOX_COLUMNS] * is_best
        limit = round(MAX_BOXES * self._area)
        found = select_detections(corners, scores, self._labels, aspect, at_us, limit=limit)
        alike = classes[:, self._guessed].max(axis=1, keepdims=True, initial=0)
        guesses = select_detections(
            corners, alike * cells[:, 4:_BOX_COLUMNS], ["car"], aspect, at_us
        )
        corners = corners.clip(0, 1)
        return [
            replace(each, box=_vote(each.box, corners, scores[:, self._labels.index(each.label)]))
            for each in found
        ] + [replace(each, is_guess=True) for each in guesses]

    def _run(self, pixels: Pixels) -> list[Floats]:
        """Run the network; returns an array of outputs x rows x columns for each stride."""
        rows, columns, _ = pixels.shape
        if self._fixed is None:
            width, height = (_STEP * math.ceil(side / _STEP) for side in (columns, rows))
        else:
            width, height = self.width, self.height
        planes = np.full((1, 3, height, width), _PADDING, np.float32)
        planes[0, :, :rows, :columns] = pixels.transpose(2, 0, 1)[::-1]
        if self._fixed is None:
            size = (None, None) if self._accelerator == "cpu" else (width, height)
            return [head[0] for head in self._session(*size).run(planes)]
        grids = [(height // stride, width // stride) for stride in STRIDES]
        ends = np.cumsum([down * across for down, across in grids])[:-1]
        parts = np.split(self._fixed.run(planes)[0][0], ends)
        return [part.T.reshape(-1, *grid) for part, grid in zip(parts, grids, strict=True)]

    def _check(self, width: int, height: int) -> None:
        """Run the network on a black picture."""
        heads = self._run(np.zeros((height, width, 3), np.uint8))
        for head, stride in zip(heads, STRIDES, strict=True):
            if head.shape[1:] != (height // stride, width // stride):
                raise ValueError(f"a head has the shape {list(head.shape)}")
            if (count := len(head) - _BOX_COLUMNS) <= self._columns[-1] or self._columns[0] < 0:
                raise ValueError(f"it has the classes 0 to {count - 1}")

    def _use_fixed_size(self, cause: Exception) -> None:
        self._session.cache_clear()
        self._fixed = OnnxSession(self._model, accelerator=self._accelerator)
        try:
            self._check(self.width, self.height)
        except Exception as error:
            raise mismatch_error(self._model.manifest, error) from error
        _log.warning(
            "model %s runs at %d x %d for all cameras, because it cannot be reshaped: %s",
            self.reference,
            self.width,
            self.height,
            format_error(cause),
        )


def _open_reshaped(
    model: Model, accelerator: Accelerator, width: int | None, height: int | None
) -> OnnxSession:
    network = reshape_network(model.network, width, height)
    return OnnxSession(replace(model, network=network), accelerator=accelerator)


def _vote(box: Box, corners: Floats, scores: Floats) -> Box:
    """The mean of the boxes (ymin, xmin, ymax, xmax) around a selected one, weighted by score."""
    x, y, w, h = box
    sides = np.minimum(corners[:, 2:], (y + h, x + w)) - np.maximum(corners[:, :2], (y, x))
    shared = sides.clip(min=0).prod(axis=1)
    union = (corners[:, 2:] - corners[:, :2]).prod(axis=1) + w * h - shared
    voters = shared >= VOTE_OVERLAP * union
    top, left, bottom, right = np.average(corners[voters], axis=0, weights=scores[voters]).tolist()
    return left, top, right - left, bottom - top


def _decode(head: Floats, stride: int) -> Floats:
    """A row for each cell that may show an object, with the box's middle and size in pixels."""
    rows, columns = np.nonzero(head[4] >= MIN_SCORE)
    cells = head[:, rows, columns].T
    cells[:, 0] += columns
    cells[:, 1] += rows
    cells[:, 2:4] = np.exp(cells[:, 2:4].clip(max=10))
    cells[:, :4] *= stride
    return cells
