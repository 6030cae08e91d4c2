"""Tasks and outcomes of the worker for faces."""

from collections.abc import Sequence
from dataclasses import dataclass, field

from kilocam.analysis.pictures import StoredPieces
from kilocam.core import CameraKey
from kilocam.core.types.camera_rules import Redactions
from kilocam.core.types.geometry import Box
from kilocam.events.kinds.faces import FaceProblem, FaceSample

CHIP_SIDE = 150
"""Of the ResNet's input, in pixels."""
DETECTOR_FILE, LANDMARKS_FILE = "detector.onnx", "landmarks.npz"
MIN_FACE_PIXELS = 30
"""The width of the detector's box, which varies by a quarter for a face of 40 pixels."""
PICTURES_PER_TASK = 3
MIN_SPACING_US = 250_000
"""Pictures that are closer in time make the same mistakes, so their agreement proves nothing."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PersonPicture:
    """A person and the other people in the picture at a time."""

    at_us: int
    box: Box
    neighbours: Sequence[Box] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class FaceTask:
    """Some pictures of one person, in order of time; they are decoded in one pass."""

    key: CameraKey
    pictures: Sequence[PersonPicture]
    masks: Redactions
    footage: StoredPieces
    is_enrolment: bool = False

    @property
    def what(self) -> str:
        """Camera and time, for messages."""
        return f"face of camera {self.key}, picture {self.pictures[0].at_us}"


@dataclass(frozen=True, slots=True, kw_only=True)
class FacePhotoTask:
    """The file of a photo for an enrolment."""

    data: bytes = field(repr=False)
    what: str = "face of a photo"


@dataclass(frozen=True, slots=True, kw_only=True)
class FaceReading:
    """A face in one picture. Its vector is compared and dropped."""

    at_us: int
    vector: Sequence[float] = field(repr=False)
    is_clear: bool
    """It is so good that an enrolled person would be recognised."""
    box: Box | None = None
    """Of the face in the camera's picture."""


@dataclass(frozen=True, slots=True, kw_only=True)
class FaceOutcome:
    """Readings; or for an enrolment a sample, or why there is none."""

    readings: Sequence[FaceReading] = ()
    sample: FaceSample | None = None
    quality: float = 0.0
    """Of the sample; the best of an event is enrolled."""
    problem: FaceProblem = "no_face"
    picture_size: tuple[int, int] = (0, 0)
    cost_us: int = 0

    @property
    def rank(self) -> tuple[float, bool]:
        """Highest for the best sample, or else for a problem that says more than `no_face`."""
        return self.quality, self.problem != "no_face"
