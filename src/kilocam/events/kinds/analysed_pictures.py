"""What analysis saw in each picture, so that users can find out why an event opened or did not."""

from enum import StrEnum
from typing import NamedTuple

from kilocam.core.types.geometry import Box

Way = tuple[float, float, float, float]
"""From a point to another."""


class Verdict(StrEnum):
    """What became of a box. The values are stored, and shown to users."""

    EVENT = "event"
    """It belongs to an event."""
    PARKED = "parked"
    """It belongs to the event of a vehicle or other thing that stands still."""
    DOUBTFUL = "doubtful"
    """The evidence of its track is not yet enough for an event."""
    LOW_SCORE = "low_score"
    """Its score could only continue a track."""
    SCENERY = "scenery"
    """Its place looks as it always does."""
    DUPLICATE = "duplicate"
    """Another box shows the same object."""
    CLASS_OFF = "class_off"
    """Its class is switched off for the camera."""
    FILTERED = "filtered"
    """Its object has not had the camera's least score and size for its class."""
    IGNORED_AREA = "ignored_area"
    DISMISSED = "dismissed"
    """A user has dismissed what looks like this at this place."""


class JudgedBox(NamedTuple):
    """One box of a picture, and what became of it."""

    label: str
    score: float
    box: Box
    verdict: Verdict
    event_id: str = ""


class AnalysedPicture(NamedTuple):
    """One picture that analysis compared with the background."""

    at_us: int
    motion: tuple[Box, ...] = ()
    """The largest areas that differ from the background."""
    has_detector_run: bool = False
    boxes: tuple[JudgedBox, ...] = ()
    missed: tuple[Way, ...] = ()
    """How the parts of a window's first picture travel that no object explains."""
