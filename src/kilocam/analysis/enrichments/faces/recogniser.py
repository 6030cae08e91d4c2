"""Judges whether a face is good enough, turns it upright by its landmarks, and makes its vector."""

from dataclasses import dataclass

import cv2
import numpy as np

from kilocam.analysis.enrichments.faces.detector import FoundFace
from kilocam.analysis.enrichments.faces.landmarks import LandmarkModel, cut_chip
from kilocam.analysis.enrichments.faces.types import (
    CHIP_SIDE,
    LANDMARKS_FILE,
    MIN_FACE_PIXELS,
    FaceReading,
)
from kilocam.analysis.models.manifest import Model
from kilocam.analysis.models.onnx_session import OnnxSession
from kilocam.events.kinds.faces import FaceProblem, FaceSample
from kilocam.media.codecs import Pixels, encode_jpeg

_WORK_WIDTH = 110
"""Faces are scaled to about their width in the chip, before the landmarks are searched."""
_SQUARE_SIDE, _SQUARE_DROP = 120, 0.08
"""dlib's own boxes, which the landmarks expect, are wider and lower than those of YuNet."""
_DISTANT_SIDE, _DISTANT_BLUR = 56, 0.6
"""A chip of this size shows a face as a camera sees it from afar."""
_NOSE_HEIGHT = 0.55
MIN_FACE_SCORE = 0.85
"""The detector gives an ear or a hand before the face up to about 0.8."""
_MIN_SHARPNESS, _MIN_CONTRAST = 0.6, 8.0


@dataclass(frozen=True, slots=True, kw_only=True)
class FaceLimits:
    """What a face must be like."""

    min_pixels: int
    max_turn: float
    """Distance of the nose from its place in a view from the front; see `FoundFace.nose`."""

    def problem_of(self, face: FoundFace) -> FaceProblem | None:
        """None if it is good enough."""
        if face.width < self.min_pixels:
            return "too_small"
        is_turned = abs(face.nose - _NOSE_HEIGHT * 1j) > self.max_turn
        return "turned_away" if is_turned or face.score < MIN_FACE_SCORE else None


USABLE = FaceLimits(min_pixels=MIN_FACE_PIXELS, max_turn=0.5)
"""For a name."""
CLEAR = FaceLimits(min_pixels=45, max_turn=0.35)
"""For a stranger and for an enrolment. A poor picture is far from everybody."""


class FaceRecogniser:
    """dlib's landmarks and ResNet."""

    def __init__(self, model: Model) -> None:
        self._reference = model.manifest.reference
        self._landmarks = LandmarkModel(model.path(f"{model.manifest.name}/{LANDMARKS_FILE}"))
        self._network = OnnxSession(model)

    def read(self, rgb: Pixels, face: FoundFace, at_us: int = 0) -> FaceReading | None:
        """None if the face is not `USABLE`."""
        if USABLE.problem_of(face):
            return None
        chip = self._cut(rgb, face)
        is_clear = not CLEAR.problem_of(face) and _has_detail(chip)
        return FaceReading(at_us=at_us, vector=self.embed(chip, chip[:, ::-1]), is_clear=is_clear)

    def sample(self, rgb: Pixels, face: FoundFace) -> FaceSample | None:
        """For an enrolment; None if the face is blurred or dark.

        Its vector lies between those of the near and the distant face.
        """
        if not _has_detail(chip := self._cut(rgb, face)):
            return None
        small = _resize(chip, _DISTANT_SIDE / CHIP_SIDE)
        blurred = np.asarray(cv2.GaussianBlur(small, (0, 0), _DISTANT_BLUR), np.uint8)
        distant = _resize(blurred, CHIP_SIDE / _DISTANT_SIDE)
        vector = self.embed(chip, chip[:, ::-1], distant, distant[:, ::-1])
        return FaceSample(vector=vector, jpeg=encode_jpeg(chip), model=self._reference)

    def embed(self, *chips: Pixels) -> tuple[float, ...]:
        """The mean of their vectors, with length 1."""
        vectors = [self._network.run(each[np.newaxis].astype(np.float32))[0][0] for each in chips]
        total = np.sum(vectors, axis=0)
        return tuple((total / np.linalg.norm(total)).tolist())

    def _cut(self, rgb: Pixels, face: FoundFace) -> Pixels:
        middle, reach = face.middle + _SQUARE_DROP * face.height * 1j, 1.25 * face.width
        left, top = (max(0, int(each - reach)) for each in (middle.real, middle.imag))
        scale = _WORK_WIDTH / face.width
        part = _resize(rgb[top : int(middle.imag + reach), left : int(middle.real + reach)], scale)
        grey = np.asarray(cv2.transform(part, np.full((1, 3), 1 / 3)), np.uint8)
        points = self._landmarks.locate(grey, (middle - complex(left, top)) * scale, _SQUARE_SIDE)
        return cut_chip(part, points)


def _has_detail(chip: Pixels) -> bool:
    """Blur lowers second differences more than first ones, whatever the contrast of the skin."""
    grey = _resize(chip[30:126, 27:123], 1 / 3).mean(axis=2)  # from the brows to the chin
    return bool(grey.std() >= _MIN_CONTRAST) and all(
        np.diff(grey, 2, axis).std() >= _MIN_SHARPNESS * np.diff(grey, 1, axis).std()
        for axis in (0, 1)
    )


def _resize(pixels: Pixels, scale: float) -> Pixels:
    how = cv2.INTER_AREA if scale < 1 else cv2.INTER_CUBIC
    return np.asarray(cv2.resize(pixels, None, fx=scale, fy=scale, interpolation=how), np.uint8)
