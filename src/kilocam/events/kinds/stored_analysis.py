"""Stored results of analysis, from which enrichments make up the work of an earlier analyst."""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace

from kilocam.core.ids import CameraKey
from kilocam.core.types.footage import Window
from kilocam.core.types.geometry import Box
from kilocam.core.units import HOUR_US
from kilocam.events.kinds.analysis_results import Contribution

MAX_AGE_US = HOUR_US
"""The work for older footage is not made up."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ChangedWindow:
    """An analysed window with a change and without OCR text."""

    window: Window
    looked_us: int
    changed: Box


@dataclass(frozen=True, slots=True, kw_only=True)
class StoredEvent:
    """An event of an object, and the results that it has."""

    window: Window
    """That of its last contribution. Nothing else is stored right after its start."""
    looked_us: int
    contribution: Contribution
    """With the boxes of all loaded windows."""
    has_plate: bool = False
    embedded_by: Sequence[str] = ()


@dataclass(frozen=True, slots=True)
class StoredAnalysis:
    """What analysis has stored of one camera, in order of time."""

    key: CameraKey
    windows: list[ChangedWindow] = field(default_factory=list)
    events: list[StoredEvent] = field(default_factory=list)
    is_backfill: bool = False
    """Such objects get only what `add_objects` gives them."""

    def since(self, looked_us: int) -> StoredAnalysis:
        """The part that was analysed since a time."""
        windows = [each for each in self.windows if each.looked_us >= looked_us]
        events = [each for each in self.events if each.looked_us >= looked_us]
        return replace(self, windows=windows, events=events)
