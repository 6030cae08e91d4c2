"""Data types of Review."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import NamedTuple

from kilocam.core.types.object_classes import TEXT, UNKNOWN
from kilocam.events.kinds.reported_events import FAULT_LABELS
from kilocam.events.reports.story.facts import StoryFacts
from kilocam.events.types import Event

LEFT_OUT = (*FAULT_LABELS, TEXT)
"""Labels that make no incidents. Faults concern the camera, not the scene. OCR text may lie behind
a mask, and even its count would reveal it."""
Position = tuple[int, str]
"""A place in the list of incidents: the start and the camera of an incident's last event."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Selection:
    """The events that a list of incidents is made of."""

    tenant: str
    cameras: frozenset[str]
    from_us: int
    to_us: int
    as_of: int
    """Only events that arrived before this transaction."""
    since: int = 0
    """Only events that arrived in this transaction or later."""
    changed_since: int = 0
    """A scan looks for incidents only around events that changed since this transaction."""
    labels: frozenset[str] = frozenset()
    """The wanted classes. Empty means all except unknown things, which should not ask for
    attention."""
    zones: frozenset[str] = frozenset()
    only_unseen: bool = False
    neighbours: Mapping[str, frozenset[str]] = field(default_factory=dict)

    @property
    def parameters(self) -> tuple[object, ...]:
        """$1 to $8 of the queries with the fragment `selected`."""
        left_out = LEFT_OUT if self.labels else (*LEFT_OUT, UNKNOWN)
        return (
            self.tenant,
            self.from_us,
            self.to_us,
            sorted(self.labels) or None,
            sorted(self.zones) or None,
            self.as_of,
            self.since,
            left_out,
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class IncidentPart:
    """An incident at one camera. Seen and unseen events are never in the same one."""

    camera: str
    start_us: int
    last_us: int
    """Start of its last event."""
    end_us: int
    labels: frozenset[str]
    is_seen: bool

    @property
    def position(self) -> Position:
        """Its place in the list of incidents, for sorting and for cursors."""
        return self.last_us, self.camera

    def includes(self, camera: str, start_us: int) -> bool:
        """Whether an event of a camera began within it."""
        return camera == self.camera and self.start_us <= start_us <= self.last_us


@dataclass(frozen=True, slots=True, kw_only=True)
class ClassTally:
    """The events of one class in an incident."""

    label: str
    event_count: int
    at_once: int
    """The highest number of these events that one camera showed at the same time."""


@dataclass(frozen=True, slots=True, kw_only=True)
class IncidentCard:
    """An incident with all that its card shows."""

    parts: tuple[IncidentPart, ...]
    """The incident's parts at single cameras, in order of time."""
    classes: tuple[ClassTally, ...]
    zones: tuple[str, ...]
    pictures: tuple[Event, ...]
    """The best event of each camera, the best of all first."""
    seen_by: str
    """Who marked the incident as seen, named as in the audit log; empty if it is unseen."""
    story: StoryFacts | None = None


class CameraRange(NamedTuple):
    """A camera and a time range: it selects the events that began in [`from_us`, `to_us`)."""

    camera: str
    from_us: int
    to_us: int
