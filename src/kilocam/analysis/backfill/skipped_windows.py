"""Analyses windows that live analysis has skipped, and joins their objects to stored events.

The tracker takes over the stored events around each window. A new object may also be the beginning
of a stored event that starts later. So the next picture with stored objects is analysed again, and
objects with equal boxes there become one event.
"""

from collections import Counter
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace

from kilocam.analysis.backfill.joined_events import is_same_object, rename_events
from kilocam.analysis.detection.pipeline import (
    AnalysisOutcome,
    AnalysisTask,
    DetectionState,
    WindowFindings,
)
from kilocam.analysis.detection.state_store import DetectionStateStore
from kilocam.analysis.detection.tracking.tracked_object import LOST_STILL_US, REJOIN_US
from kilocam.analysis.errors import FootageAwayError, FootageError, WorkerError, WorkerStartError
from kilocam.analysis.scheduling.types import WINDOW_US
from kilocam.core import Window
from kilocam.events.kinds.analysis_results import Contribution


@dataclass(slots=True)
class LateAnalysis:
    """The analysis of some minutes of one camera.

    Args:
        analyse: runs a task in a worker.
        labels: the objects to detect.
        stored: the camera's detections in and around that time, in order of time.
        counts: gets the windows that are `away` or `unreadable`.
    """

    analyse: Callable[[AnalysisTask], Awaitable[AnalysisOutcome]]
    labels: frozenset[str]
    stored: Sequence[Contribution]
    counts: Counter[str]
    _found: list[WindowFindings] = field(init=False, default_factory=list)
    _joined: dict[str, str] = field(init=False, default_factory=dict)
    """Maps the id of each new event to the stored event that it turned out to be the beginning
    of."""

    async def run(self, windows: Sequence[Window]) -> list[WindowFindings]:
        """Analyse windows in order of time; raises `ModelError` and `WorkerStartError`."""
        state = DetectionState()
        for window, following in zip(windows, [*windows[1:], None], strict=False):
            try:
                outcome = await self._analyse(window, state)
            except WorkerStartError:
                raise
            except (FootageError, WorkerError) as error:
                self.counts["away" if isinstance(error, FootageAwayError) else "unreadable"] += 1
                continue
            state = outcome.state
            self._found.append(outcome.findings)
            with suppress(FootageError, WorkerError):
                await self._join_next(window, following, state)
        return [rename_events(each, self._joined) for each in self._found]

    async def _analyse(self, window: Window, state: DetectionState) -> AnalysisOutcome:
        at_us, near = window.start_us, DetectionStateStore()
        near.add_objects(
            window.key,
            (
                each
                for each in self.stored
                if each.first_us < at_us + (LOST_STILL_US if each.still else REJOIN_US)
            ),
        )
        return await self.analyse(
            AnalysisTask(
                key=window.key,
                window=window,
                previous=None,
                is_complete=True,
                labels=self.labels,
                footage_range=(at_us, window.end_us),
                state=replace(state, known=tuple(near.objects_near(window.key, at_us))),
            )
        )

    async def _join_next(
        self, window: Window, following: Window | None, state: DetectionState
    ) -> None:
        later = [e for e in self.stored if 0 <= e.first_us - window.end_us < REJOIN_US]
        new = {e.event_id for f in self._found for e in f.objects if e.opens} - self._joined.keys()
        if not (later and new) or (following and following.start_us < later[0].first_us):
            return
        at_us = later[0].first_us
        again = await self._analyse(
            replace(window, start_us=at_us, end_us=at_us + WINDOW_US), state
        )
        for mine in again.findings.objects:
            for other in later:
                if mine.event_id in new and is_same_object(mine, other):
                    self._joined.setdefault(mine.event_id, other.event_id)
