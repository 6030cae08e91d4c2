"""Keeps the detection state of each camera in memory between analyses.

Each camera has one background, and the trackers of its last analyses. An analysis continues from
the nearest earlier window, so that a window from the backlog joins the events of its neighbours.

An analysis also gets the events that its tracker cannot know. They come from later windows, from
windows analysed out of order, from the analyst before a restart, and from the second detector.
Memory holds only the latest of them, so a very late window needs the stored events around it
(`lacks`).
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field, replace

from kilocam.analysis.detection.motion.motion_detection import Background
from kilocam.analysis.detection.motion.residual_check import ResidualState
from kilocam.analysis.detection.pipeline import (
    AnalysisOutcome,
    DetectionState,
    WindowFindings,
    WindowProgress,
)
from kilocam.analysis.detection.tracking.tracked_object import LOST_STILL_US, REJOIN_US
from kilocam.core import CameraKey, group_values
from kilocam.core.types.geometry import Box
from kilocam.core.types.object_classes import SEEN_LABELS, label_precision
from kilocam.events.kinds.analysis_results import Contribution

MAX_STATES = 16
"""Trackers kept for each camera: half a minute of windows. An older window starts a new tracker."""
_KEEP_OTHERS_US = 2 * LOST_STILL_US
MAX_OTHERS = 256
"""The most contributions kept for each camera that its newest tracker has not seen."""


@dataclass(slots=True)
class _CameraStates:
    newest_us: int
    """Start of the newest analysed window. The fields from `background` to `progress` belong to
    it."""
    background: Background | None = None
    sub_stream_area: Box | None = None
    detected_us: int = 0
    residuals: ResidualState | None = None
    progress: WindowProgress | None = None
    recent: dict[int, tuple[bytes, WindowFindings]] = field(default_factory=dict)
    """The trackers and findings of the last analyses in their order, by the start of the window."""
    others: list[Contribution] = field(default_factory=list)
    """Contributions that the tracker of the newest window has not seen."""
    incomplete_until_us: int = 0
    """Windows up to this time may show objects whose contributions have been dropped from
    memory."""

    def forget(self, objects: Iterable[Contribution]) -> None:
        for each in objects:
            self.incomplete_until_us = max(self.incomplete_until_us, each.last_us + _reach_us(each))

    def add_others(self, objects: Iterable[Contribution]) -> None:
        self.others += (each for each in objects if each.label in SEEN_LABELS)
        self.forget(self.others[:-MAX_OTHERS])
        del self.others[:-MAX_OTHERS]

    def objects_near(
        self, at_us: int, *, unless_tracked: bool, stored: Sequence[Contribution] = ()
    ) -> tuple[Contribution, ...]:
        """One contribution for each event near a time, made of its two nearest and its best label.

        `unless_tracked` leaves out the events that the tracker already knows as well. `stored` adds
        contributions from the database.
        """
        own = [each for _, found in self.recent.values() for each in found.objects]
        held = {(e.event_id, e.first_us) for e in (*self.others, *own)} if stored else set()
        loaded = [
            e for e in stored if e.label in SEEN_LABELS and (e.event_id, e.first_us) not in held
        ]
        by_event = group_values(
            (each.event_id, each)
            for each in (*loaded, *self.others, *own)
            if _distance_us(each, at_us) <= _reach_us(each)
        )
        others, near = set(map(id, (*loaded, *self.others))), []
        for parts in by_event.values():
            nearest, *more = sorted(parts, key=lambda each: _distance_us(each, at_us))
            label = max((each.label for each in (nearest, *more)), key=label_precision)
            is_new = id(nearest) in others or nearest.first_us > at_us or label != nearest.label
            if is_new or not unless_tracked:
                boxes = {b.at_us: b for each in (nearest, *more[:1]) for b in each.boxes}
                ordered = [boxes[at] for at in sorted(boxes)]
                near.append(replace(nearest, label=label, boxes=ordered))
        return tuple(near)

    def nearest_before(self, window_us: int) -> tuple[bytes, WindowFindings | None]:
        earlier = [start_us for start_us in self.recent if start_us < window_us]
        return self.recent[max(earlier)] if earlier else (b"", None)


class DetectionStateStore:
    """Detection states of all cameras.

    They take some 20 KB a camera, and some KB for each object in its last analyses.
    """

    def __init__(self) -> None:
        self._cameras: dict[CameraKey, _CameraStates] = {}

    def lacks(self, key: CameraKey, window_us: int) -> tuple[int, int] | None:
        """The time range whose stored objects a late window needs; None if memory has them all."""
        states = self._cameras.get(key)
        if states is None or window_us > states.incomplete_until_us:
            return None
        return window_us - LOST_STILL_US, window_us + LOST_STILL_US

    def load(
        self,
        key: CameraKey,
        window_us: int,
        *,
        newest: bool = False,
        nearby: Sequence[Contribution] = (),
        is_follow_up: bool = False,
    ) -> DetectionState:
        """Return the state from which the analysis of a window continues.

        No state can be later than the `newest` window of a camera, unless the clock was set back.
        Such a state would never be replaced, so it is dropped.
        """
        stored = self._cameras.get(key)
        if stored is not None and newest and stored.newest_us > window_us:
            stored = None
            del self._cameras[key]
        if stored is None:
            return DetectionState()
        tracker, findings = stored.nearest_before(window_us + is_follow_up)
        if newest and stored.others:
            stored.forget(e for e in stored.others if window_us - e.last_us > _KEEP_OTHERS_US)
            stored.others = [e for e in stored.others if window_us - e.last_us <= _KEEP_OTHERS_US]
        known: tuple[Contribution, ...] = ()
        if not is_follow_up and (stored.newest_us >= window_us or stored.others or nearby):
            known = stored.objects_near(window_us, unless_tracked=True, stored=nearby)
        is_newest = findings is not None and findings.window.start_us == stored.newest_us
        return DetectionState(
            background=stored.background,
            sub_stream_area=stored.sub_stream_area,
            detected_us=stored.detected_us,
            residuals=stored.residuals,
            tracker=tracker,
            last_findings=findings,
            progress=stored.progress if is_newest else None,
            known=known,
        )

    def objects_near(self, key: CameraKey, at_us: int) -> Sequence[Contribution]:
        """All events of a camera that were seen shortly before or after a time."""
        stored = self._cameras.get(key)
        return stored.objects_near(at_us, unless_tracked=False) if stored else ()

    def add_objects(self, key: CameraKey, objects: Iterable[Contribution]) -> None:
        """Add contributions found elsewhere, as by the second detector, for trackers to adopt."""
        self._cameras.setdefault(key, _CameraStates(0)).add_others(objects)

    def resume(self, key: CameraKey, objects: Sequence[Contribution]) -> None:
        """Add the last contributions from before a restart, so that their events continue."""
        self.add_objects(key, objects)
        self._cameras[key].forget(objects)

    def save(self, key: CameraKey, outcome: AnalysisOutcome) -> None:
        """Save the state after an analysis."""
        state, findings = outcome.state, outcome.state.last_findings
        window_us = findings.window.start_us if findings is not None else 0
        stored = self._cameras.get(key)
        if stored is None:
            stored = self._cameras[key] = _CameraStates(window_us)
        if window_us >= stored.newest_us:
            stored.newest_us, stored.detected_us = window_us, state.detected_us
            stored.background, stored.sub_stream_area = state.background, state.sub_stream_area
            stored.residuals, stored.progress = state.residuals, state.progress
        if findings is None:
            return
        if window_us < stored.newest_us:
            stored.add_others(findings.objects)
        if state.progress is None:
            # Only the analysis of the window's rest would need the counts, and none follows.
            findings = WindowFindings(
                window=findings.window,
                objects=findings.objects,
                changed=findings.changed,
                stages={},
            )
        stored.recent.pop(window_us, None)  # a follow-up moves its window to the end
        stored.recent[window_us] = state.tracker, findings
        if len(stored.recent) > MAX_STATES:
            _, oldest = stored.recent.pop(next(iter(stored.recent)))
            stored.forget(oldest.objects)

    def drop_partition(self, partition: int) -> None:
        """Remove the cameras of a partition."""
        self._cameras = {k: each for k, each in self._cameras.items() if not k.is_in(partition)}


def _reach_us(known: Contribution) -> int:
    """How long before and after a contribution its object can be found again."""
    return LOST_STILL_US if known.still else REJOIN_US


def _distance_us(known: Contribution, at_us: int) -> int:
    return max(0, known.first_us - at_us, at_us - known.last_us)
