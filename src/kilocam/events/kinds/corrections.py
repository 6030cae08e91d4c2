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
    """Only of an object that stayed at its place."""


@dataclass(frozen=True, slots=True, kw_only=True)
class IgnoredArea:
    """An area in which objects are not detected."""

    polygon: tuple[Point, ...]
    labels: frozenset[str] = frozenset()
    """Empty: all."""
    schedule: Schedule = Schedule()  # noqa: RUF009 - it is frozen
