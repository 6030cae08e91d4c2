"""What the face model and the store of known people exchange."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final, Literal

from kilocam.core.errors import KilocamError

FACE_MODEL: Final = "faces"
MAX_PHOTO_BYTES = 30_000_000
MAX_PHOTO_PIXELS = 65_000_000

FaceVectors = Mapping[str, Sequence[Sequence[float]]]
"""The vectors of a tenant's enrolled people, by the person's id."""
FaceProblem = Literal[
    "no_face", "several", "too_small", "turned_away", "blurred", "unreadable", "too_large"
]


class FaceRefused(KilocamError):
    """A picture has no face that can be enrolled. The text names the cause and the remedy."""

    def __init__(self, problem: FaceProblem, message: str) -> None:
        super().__init__(message)
        self.problem: FaceProblem = problem


@dataclass(frozen=True, slots=True, kw_only=True)
class FaceSample:
    """One face for an enrolment. Logs and tracebacks show neither its vector nor its picture."""

    vector: tuple[float, ...] = field(repr=False)
    jpeg: bytes = field(repr=False)
    """The upright face alone, 150 x 150 pixels."""
    model: str
    """Reference of the model that made the vector."""
