"""Creates the detector of a model: a built-in one, or a plug-in from an installed package.

A plug-in is a function that takes a `Model` and returns an `ObjectDetector`. Its entry point is in
the group `kilocam.detectors`, under the name that manifests give as their `runtime`; see
`examples/detector-plugin`. It runs in worker processes, so a crash stops only that worker. Its
detections are checked.
"""

from collections.abc import Callable
from importlib.metadata import EntryPoint, entry_points
from typing import Protocol, TypeGuard, cast, runtime_checkable

import numpy as np

from kilocam.analysis.detection.detector import MIN_SCORE, Pixels, SsdliteDetector
from kilocam.analysis.errors import ModelError, format_error
from kilocam.analysis.models.manifest import (
    BUILT_IN_RUNTIME,
    ONNX_RUNTIMES,
    YOLOX_RUNTIME,
    Model,
    ModelManifest,
)
from kilocam.analysis.pictures import Picture
from kilocam.core import Detection
from kilocam.core.types.accelerators import Accelerator
from kilocam.core.types.geometry import Box
from kilocam.core.types.object_classes import DETECTOR_LABELS

ENTRY_POINT_GROUP = "kilocam.detectors"


class ObjectDetector(Protocol):
    """Finds objects in pictures; called by one thread at a time."""

    @property
    def width(self) -> int:
        """Width of its input in pixels."""

    @property
    def height(self) -> int:
        """Height of its input in pixels."""

    def detect(self, pixels: Pixels, aspect: float, at_us: int) -> list[Detection]:
        """Detect objects with a score of at least `MIN_SCORE`, without duplicates.

        Args:
            pixels: RGB, the whole picture scaled to `height` x `width`.
            aspect: width by height of the original picture.
            at_us: time of the picture.
        """


class ScalingDetector(Protocol):
    """A detector whose input follows the size of each picture. It gets no tiles."""

    def input_size(self, width: int, height: int) -> tuple[int, int]:
        """Width and height to which a picture of this size is scaled."""

    def detect(self, pixels: Pixels, aspect: float, at_us: int) -> list[Detection]:
        """As `ObjectDetector.detect`, with pixels of the picture's `input_size`."""


@runtime_checkable
class GuessingDetector(Protocol):
    """A detector that also reports objects that may be misnamed, such as cars seen from above."""

    def detect_with_guesses(self, pixels: Pixels, aspect: float, at_us: int) -> list[Detection]:
        """The result of `detect`, followed by detections with `is_guess`."""


Detector = ObjectDetector | ScalingDetector
DetectorFactory = Callable[[Model], ObjectDetector]


def has_fixed_size(detector: Detector) -> TypeGuard[ObjectDetector]:
    """Whether all pictures are scaled to one size for a detector."""
    return not hasattr(detector, "input_size")


def detector_pixels(detector: Detector, picture: Picture, zoom: float = 1.0) -> Pixels:
    """A picture as the input of a detector; `zoom` enlarges it for one that scales."""
    if has_fixed_size(detector):
        return picture.rgb(detector.width, detector.height)
    width, height = cast("ScalingDetector", detector).input_size(picture.width, picture.height)
    return picture.rgb(round(width * zoom), round(height * zoom))


def check_detector(manifest: ModelManifest) -> None:
    """Check that a detector can be created from a manifest, without creating it.

    Raises:
        ModelError: the manifest has no usable classes or input, or its plug-in is missing.
    """
    if not set(manifest.classes.values()) & set(DETECTOR_LABELS):
        raise ModelError(
            f"model {manifest.reference} is not a detector: its manifest has none of the classes "
            f"that Kilocam reports ({', '.join(DETECTOR_LABELS)}); choose another model"
        )
    if manifest.runtime == BUILT_IN_RUNTIME:
        _check_input(manifest, 3, "[1, height, width, 3]")
    elif manifest.runtime in (YOLOX_RUNTIME, *ONNX_RUNTIMES):
        _check_input(manifest, 1, "[1, 3, height, width]")
    else:
        _plugin(manifest)


def _check_input(manifest: ModelManifest, colour_axis: int, wanted: str) -> None:
    if len(manifest.input) != 4 or manifest.input[colour_axis] != 3 or min(manifest.input) < 1:
        raise ModelError(
            f"model {manifest.reference}: its manifest gives the input {list(manifest.input)}, "
            f"not {wanted}; correct it"
        )


def make_detector(model: Model, accelerator: Accelerator = "cpu") -> Detector:
    """Create a detector and run it on a black picture, because the first run takes longest.

    The accelerator is that of the built-in runtimes; a plug-in chooses its own device.

    Raises:
        ModelError: the detector cannot be created or does not run.
    """
    check_detector(model.manifest)
    if model.manifest.runtime == BUILT_IN_RUNTIME:
        return SsdliteDetector(model, accelerator)
    if model.manifest.runtime == YOLOX_RUNTIME:
        # Processes that run no detector save the import of `onnx`.
        from kilocam.analysis.detection.yolox.detector import YoloxDetector

        return YoloxDetector(model, accelerator)
    if model.manifest.runtime in ONNX_RUNTIMES:
        from kilocam.analysis.detection.onnx_detector import OnnxDetector

        return OnnxDetector(model, accelerator)
    try:
        factory: DetectorFactory = _plugin(model.manifest).load()
        return _CheckedDetector(factory(model), model.manifest.reference)
    except ModelError:
        raise
    except Exception as error:  # a plug-in may raise anything
        raise ModelError(
            f"model {model.manifest.reference}: its plug-in {model.manifest.runtime!r} fails "
            f"({format_error(error)}); update or remove it"
        ) from error


def _plugin(manifest: ModelManifest) -> EntryPoint:
    found = entry_points(group=ENTRY_POINT_GROUP)
    if manifest.runtime not in found.names:
        available = ", ".join(
            sorted({BUILT_IN_RUNTIME, YOLOX_RUNTIME, *ONNX_RUNTIMES, *found.names})
        )
        raise ModelError(
            f"model {manifest.reference}: its runtime {manifest.runtime!r} is not installed "
            f"(available: {available}); install its plug-in"
        )
    return found[manifest.runtime]


class _CheckedDetector:
    """Drops invalid detections of a plug-in, because the tracker relies on them.

    Invalid are unknown labels, scores out of range and boxes outside the picture.
    """

    def __init__(self, detector: ObjectDetector, reference: str) -> None:
        self._detector, self.reference = detector, reference
        self.width, self.height = int(detector.width), int(detector.height)
        self.detect(np.zeros((self.height, self.width, 3), np.uint8), 1.0, 0)

    def detect(self, pixels: Pixels, aspect: float, at_us: int) -> list[Detection]:
        found = self._detector.detect(pixels, aspect, at_us)
        valid = (
            d
            for d in found
            if d.label in DETECTOR_LABELS
            and MIN_SCORE <= d.score <= 1
            and _is_inside_picture(d.box)
        )
        return sorted(valid, key=lambda each: -each.score)


def _is_inside_picture(box: Box) -> bool:
    x, y, w, h = box
    tolerance = 1e-6  # rounding
    return min(x, y) >= -tolerance and min(w, h) > 1e-4 and max(x + w, y + h) <= 1 + tolerance
