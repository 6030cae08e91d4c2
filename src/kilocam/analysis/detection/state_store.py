"""Keeps the detection state of each camera in memory between analyses.

Each camera has one background and the trackers of its last analyses. An analysis continues from the
nearest earlier window, so that a window from the backlog joins the events of its neighbours.
"""

from dataclasses import dataclass, field

from kilocam.analysis.detection.motion_detection import Background
from kilocam.analysis.detection.pipeline import AnalysisOutcome, DetectionState, WindowFindings
from kilocam.core import CameraKey
from kilocam.core.types.geometry import Box

MAX_STATES = 16
"""Half a minute of analyses; an older window does not join the events of its neighbours."""


@dataclass(slots=True)
class _CameraStates:
    newest_us: int
    """Start of the newest window, from which the next three values are."""
    background: Background | None = None
    sub_stream_area: Box | None = None
    detected_us: int = 0
    starts_us: list[int] = field(default_factory=list)
    """The windows of the last analyses ..."""
    recent: list[tuple[bytes, WindowFindings | None]] = field(default_factory=list)
    """... and their trackers and findings."""

    def nearest_before(self, window_us: int) -> tuple[bytes, WindowFindings | None]:
        earlier = [start_us for start_us in self.starts_us if start_us < window_us]
        return self.recent[self.starts_us.index(max(earlier))] if earlier else (b"", None)


class DetectionStateStore:
    """Detection states of all cameras.

    They take some 20 KB a camera, and some KB for each object in its last analyses.
    """

    def __init__(self) -> None:
        self._cameras: dict[CameraKey, _CameraStates] = {}

    def load(self, key: CameraKey, window_us: int, *, newest: bool = False) -> DetectionState:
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
        tracker, findings = stored.nearest_before(window_us)
        return DetectionState(
            background=stored.background,
            sub_stream_area=stored.sub_stream_area,
            detected_us=stored.detected_us,
            tracker=tracker,
            last_findings=findings,
        )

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
        if findings is None:
            return
        if not outcome.has_moving_object:
            # Only the analysis of the window's rest would need the counts, and none follows.
            findings = WindowFindings(
                window=findings.window,
                objects=findings.objects,
                changed=findings.changed,
                stages={},
            )
        stored.starts_us.append(window_us)
        stored.recent.append((state.tracker, findings))
        del stored.starts_us[:-MAX_STATES], stored.recent[:-MAX_STATES]

    def drop_partition(self, partition: int) -> None:
        """Remove the cameras of a partition."""
        for key in [key for key in self._cameras if key.partition == partition]:
            del self._cameras[key]
