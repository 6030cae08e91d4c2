"""Finds faces with YuNet."""

import math
from dataclasses import dataclass

import cv2
import numpy as np
from numpy.typing import NDArray

from kilocam.analysis.enrichments.faces.types import DETECTOR_FILE
from kilocam.analysis.models.manifest import Model
from kilocam.analysis.models.onnx_session import OnnxSession
from kilocam.core.types.geometry import Box, iou

_MIN_SCORE = 0.6
_STRIDES = (8, 16, 32)
_OUTPUTS = [f"{kind}_{stride}" for stride in _STRIDES for kind in ("cls", "obj", "bbox", "kps")]
_SAME_FACE = 0.3


@dataclass(frozen=True, slots=True, kw_only=True)
class FoundFace:
    """In pixels; points are complex numbers."""

    middle: complex
    width: float
    height: float
    score: float
    points: tuple[complex, ...]
    """The eyes, the tip of the nose and the corners of the mouth; the picture's left first."""

    @property
    def box(self) -> Box:
        """From the forehead to the chin."""
        x, y = self.middle.real - self.width / 2, self.middle.imag - self.height / 2
        return x, y, self.width, self.height

    @property
    def nose(self) -> complex:
        """Its place: from -0.5 to 0.5 between the eyes, and from 0 to 1j down to the mouth."""
        left, right, nose, *mouth = self.points
        eyes, across = (left + right) / 2, (right - left) or 1
        tip, lips = (nose - eyes) / across, (sum(mouth) / 2 - eyes) / across
        return complex(tip.real, tip.imag / (lips.imag or 1))


class FaceDetector:
    """Its time grows with the pixels, so it searches a reduced copy."""

    def __init__(self, model: Model) -> None:
        self._session = OnnxSession(model, f"{model.manifest.name}/{DETECTOR_FILE}")

    def find(self, rgb: NDArray[np.uint8], max_side: int) -> list[FoundFace]:
        """The faces, the surest first. `max_side` is that of the copy."""
        scale = min(1.0, max_side / max(rgb.shape[:2]))
        high, wide = (max(1, round(side * scale)) for side in rgb.shape[:2])
        rows, columns = (math.ceil(side / _STRIDES[-1]) * _STRIDES[-1] for side in (high, wide))
        copy = cv2.resize(rgb, (wide, high), interpolation=cv2.INTER_AREA)
        planes = np.zeros((1, 3, rows, columns), np.float32)
        planes[0, ::-1, :high, :wide] = copy.transpose(2, 0, 1)
        outputs, found = iter(self._session.run(planes, *_OUTPUTS)), []
        for stride in _STRIDES:
            kinds, objects, boxes, points = (next(outputs)[0] for _ in range(4))
            scores, step = np.sqrt((kinds * objects).clip(0)).ravel(), stride / scale
            for at in np.flatnonzero(scores >= _MIN_SCORE):
                cell = complex(at % (columns // stride), at // (columns // stride))
                x, y, w, h = boxes[at].tolist()
                found.append(
                    FoundFace(
                        middle=(cell + complex(x, y)) * step,
                        score=float(scores[at]),
                        width=math.exp(w) * step,
                        height=math.exp(h) * step,
                        points=tuple(
                            (cell + complex(*p)) * step for p in points[at].reshape(-1, 2)
                        ),
                    )
                )
        faces: list[FoundFace] = []
        for each in sorted(found, key=lambda face: -face.score):
            if all(iou(each.box, other.box) < _SAME_FACE for other in faces):
                faces.append(each)
        return faces
