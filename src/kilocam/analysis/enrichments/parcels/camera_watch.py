"""What an analyst knows of one camera with a parcel area. Does no I/O.

Only a checkpoint is stored. A new owner of the camera reads the footage since then again, and the
store refuses a second event for one change.
"""

from collections.abc import Iterable, Sequence

from kilocam.analysis.detection.motion.motion_detection import Grey
from kilocam.analysis.enrichments.lasting_changes.detector import (
    LastingChange,
    LastingChangeDetector,
)
from kilocam.analysis.enrichments.parcels.places import find_places
from kilocam.analysis.interfaces import AnalysisSummary
from kilocam.core.types.camera_rules import ParcelArea
from kilocam.core.types.geometry import expand_box
from kilocam.core.units import MINUTE_US, SECOND_US
from kilocam.events.kinds.analysis_results import Contribution
from kilocam.events.kinds.stored_analysis import MAX_AGE_US

LOOK_BACK_US = 5 * MINUTE_US
"""An earlier analyst may not have judged the changes of so much time before its end."""
MIN_STEP_US, MAX_STEPS = 5 * SECOND_US, 120
"""Of the pictures that are read again."""
MAX_HOLD_US = 15 * SECOND_US
"""A change waits so long for somebody beside it, who may put the parcel down again."""
MAX_WAITING = 16


class CameraWatch:
    """The scene of a camera, and its changes that wait for the model."""

    def __init__(self, first: AnalysisSummary, areas: Sequence[ParcelArea], owed_us: int) -> None:
        """From `owed_us` on, an earlier analyst has left changes unjudged."""
        self.key, self.areas = first.key, areas
        self.waiting: list[LastingChange] = []
        self.stored: dict[LastingChange, Contribution] = {}
        """The newest events, whose people the analysis of a backlog may find later."""
        self.unlinked: list[LastingChange] = []
        """Those for which it has found somebody."""
        self.retry_us = self.failure_count = 0
        self._detector = LastingChangeDetector()
        self._live_us = now_us = first.window.start_us
        drawn_us = min(each.since_us for each in areas)
        owed_us = min(owed_us, (first.since_us or now_us) - LOOK_BACK_US)
        self.from_us = from_us = max(owed_us, now_us - MAX_AGE_US, drawn_us)
        self._step_us = max(MIN_STEP_US, (now_us - from_us) // MAX_STEPS)
        self.replay_us = from_us if from_us + self._step_us < now_us else None
        """The stored picture that comes next; None once live pictures are used."""

    @property
    def is_due(self) -> bool:
        """Whether the waiting changes can be judged."""
        if not self.waiting:
            return False
        is_late = self._detector.at_us - self.waiting[0].at_us >= MAX_HOLD_US
        return is_late or not any(self._detector.is_hidden(expand_box(e.box)) for e in self.waiting)

    def note_event(self, place: LastingChange, event: Contribution) -> None:
        """Remember an event that has been stored."""
        self.stored = dict([*{**self.stored, place: event}.items()][-MAX_WAITING:])

    def add_live(self, summary: AnalysisSummary) -> int:
        """Add a live window; returns how many changes it has crowded out."""
        self._live_us = summary.window.start_us
        if self.replay_us is None:
            self._add(summary.grey, self._live_us, summary.objects)
        surplus = max(0, len(self.waiting) - MAX_WAITING)
        del self.waiting[:surplus]
        return surplus

    def add_stored(self, grey: Grey, at_us: int, objects: Iterable[Contribution]) -> None:
        """Add the key frame before `replay_us`."""
        if self._detector.at_us < at_us <= self._live_us:
            self._add(grey, at_us, objects)

    def advance_replay(self) -> None:
        """Go on to the next stored picture, or to live ones."""
        if self.replay_us is not None:
            next_us = self.replay_us + self._step_us
            self.replay_us = next_us if next_us < self._live_us else None

    def _add(self, grey: Grey | None, at_us: int, objects: Iterable[Contribution]) -> None:
        self.waiting += find_places(self._detector.update(grey, at_us, objects), self.areas)
