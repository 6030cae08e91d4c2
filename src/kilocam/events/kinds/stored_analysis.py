"""Stored results of analysis, from which enrichments catch up on what an earlier analyst left."""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace

from kilocam.core.ids import CameraKey
from kilocam.core.types.footage import Window
from kilocam.core.types.geometry import Box
from kilocam.core.units import HOUR_US
from kilocam.events.kinds.analysis_results import Contribution

MAX_AGE_US = HOUR_US
"""Enrichments do not catch up on footage that is older than this."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ChangedWindow:
    """An analysed window whose picture changed, and that has no OCR text yet."""

    window: Window
    looked_us: int
    changed: Box


@dataclass(frozen=True, slots=True, kw_only=True)
class StoredEvent:
    """A stored event of an object, and which enrichments it has already."""

    window: Window
    """The window of its last contribution. No other contribution begins right after that window's
    start, so one can be added there."""
    looked_us: int
    contribution: Contribution
    """One contribution that joins the event's boxes from all loaded windows."""
    has_plate: bool = False
    embedded_by: Sequence[str] = ()


@dataclass(frozen=True, slots=True)
class StoredAnalysis:
    """What analysis has stored of one camera, in order of time."""

    key: CameraKey
    windows: list[ChangedWindow] = field(default_factory=list)
    events: list[StoredEvent] = field(default_factory=list)
    is_backfill: bool = False
    """Whether the events come from a back-fill. They get only the enrichments of `add_objects`."""

    def since(self, looked_us: int) -> StoredAnalysis:
        """The part that was analysed since a time."""
        windows = [each for each in self.windows if each.looked_us >= looked_us]
        events = [each for each in self.events if each.looked_us >= looked_us]
        return replace(self, windows=windows, events=events)
