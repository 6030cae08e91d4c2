"""What users have said about false detections: `events` stores it, and `analysis` follows it."""

from dataclasses import dataclass

from kilocam.core.types.camera_rules import Schedule
from kilocam.core.types.geometry import Point
from kilocam.recording.types.place_pattern import PlacePattern


@dataclass(frozen=True, slots=True, kw_only=True)
class EventCorrection:
    """A corrected event, as analysis needs it."""

    event_id: str
    label: str | None
    """The right class; None if the event is dismissed."""
    made_us: int
    pattern: PlacePattern | None = None
    """What the object's place looked like; only set if the object stayed at one place."""


@dataclass(frozen=True, slots=True, kw_only=True)
class IgnoredArea:
    """An area in which objects are not detected."""

    polygon: tuple[Point, ...]
    labels: frozenset[str] = frozenset()
    """The classes that are ignored in the area; empty means all."""
    schedule: Schedule = Schedule()  # noqa: RUF009 - it is frozen
