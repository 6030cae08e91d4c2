"""Task and result of OCR on one picture."""

from dataclasses import dataclass

from kilocam.analysis.pictures import StoredPieces
from kilocam.core import CameraKey, Window
from kilocam.core.types.geometry import Box


@dataclass(frozen=True, slots=True, kw_only=True)
class OcrTask:
    """The part of a picture to search for text."""

    key: CameraKey
    window: Window
    """The first picture of the window is used."""
    region: Box
    footage: StoredPieces

    @property
    def what(self) -> str:
        """Camera and window, for messages."""
        return f"OCR of camera {self.key}, window {self.window.start_us}"


@dataclass(frozen=True, slots=True, kw_only=True)
class TextLine:
    """One line of text. The box is in fractions of the whole picture."""

    text: str
    score: float
    box: Box


@dataclass(frozen=True, slots=True, kw_only=True)
class OcrOutcome:
    """Lines found, time of the picture and CPU time."""

    at_us: int
    lines: tuple[TextLine, ...]
    cost_us: int
