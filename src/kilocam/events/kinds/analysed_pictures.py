"""What analysis saw in each picture, so that users can find out why an event opened or did not."""

from enum import StrEnum
from typing import NamedTuple

from kilocam.core.types.geometry import Box

Way = tuple[float, float, float, float]
"""A movement in the picture from one point to another: x and y of its start, then of its end."""


class Verdict(StrEnum):
    """What analysis did with a detected box. The values are stored, and shown to users."""

    EVENT = "event"
    """The box belongs to an event."""
    PARKED = "parked"
    """The box belongs to the event of a vehicle or other thing that stands still."""
    DOUBTFUL = "doubtful"
    """The object has not been detected often or surely enough yet to open an event."""
    LOW_SCORE = "low_score"
    """The box's score is too low to start a track; it could only have continued one."""
    SCENERY = "scenery"
    """The picture looks as it always does at this place, so the box counts as background."""
    DUPLICATE = "duplicate"
    """Another box shows the same object."""
    CLASS_OFF = "class_off"
    """The box's class is switched off for the camera."""
    FILTERED = "filtered"
    """The object has not reached the minimum score and size that the camera sets for its class."""
    IGNORED_AREA = "ignored_area"
    DISMISSED = "dismissed"
    """A user has dismissed a detection that looked like this at this place."""


class JudgedBox(NamedTuple):
    """One detected box of a picture, and the verdict of analysis on it."""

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
    """Movements in a window's first picture that no detected object explains. They show where a
    line misses crossings."""
