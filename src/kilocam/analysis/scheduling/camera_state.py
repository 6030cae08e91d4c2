"""The scheduler's state of one camera."""

from collections import deque
from dataclasses import dataclass, field
from enum import Enum, auto

from kilocam.analysis.scheduling.activity_threshold import ActivityThreshold
from kilocam.analysis.scheduling.packet_reliability import PacketReliability
from kilocam.analysis.scheduling.types import (
    ActivityBaseline,
    PendingWindow,
    ScheduledWindow,
    WindowCounts,
)
from kilocam.core import CameraKey
from kilocam.recording.types.sub_streams import sub_stream_key

MAX_SETTLED = 64
"""Number of analysed or skipped windows that a camera remembers, to ignore them if offered
again."""


class LiveQueueState(Enum):
    """State of a camera in the live queue."""

    NOT = auto()
    """The camera is not in the live queue."""
    HELD = auto()
    """The camera is quiet and was analysed recently; it waits until it is due again."""
    DUE = auto()
    """The camera is quiet, and its regular check is due; busy cameras go first."""
    URGENT = auto()
    """The camera's packets or its last analysis show activity."""


@dataclass(slots=True, eq=False)
class CameraQueueState:
    """Pending windows of one camera, and the values that decide when they are analysed."""

    key: CameraKey
    partition: int
    last_analysis_us: int
    last_catch_up_us: int = 0
    threshold: ActivityThreshold = field(default_factory=ActivityThreshold)
    onset_threshold: ActivityThreshold = field(default_factory=ActivityThreshold)
    """The activity threshold for onsets: the first frame after each key frame. At a constant bit
    rate the key frame uses up the bits, so the next frame is quantised too coarsely for noise. Its
    size then shows motion."""
    reliability: PacketReliability = field(default_factory=PacketReliability)
    of_sub_stream: bool = False
    """True if the thresholds are those of the sub stream. Each stream has other frame sizes."""
    active: bool = False
    """The last analysis found a change or motion."""
    shows_objects: bool = False
    """The last analysis found a moving object."""
    object_us: int = 0
    """Start of the last live window in which a moving object was found."""
    unchanged_us: int = 0
    """Time of the last analysis that found the quiet camera unchanged."""
    check_cost_us: float = 0.0
    """CPU time of this camera's analysis when nothing has changed; 0 before the first such one."""
    pixel_count: int = 0
    """Pixels in each analysed picture; 0 if the pictures are small or their size is not known."""
    newest: PendingWindow | None = None
    """The newest window, while it waits in the live queue."""
    last_offered: PendingWindow | None = None
    gop_length_us: int = 0
    """The time between the last two key frames that began a GOP of a live window; 0 if unknown."""
    previous_busy: bool = False
    """The window before `last_offered` was busy."""
    open_window: PendingWindow | None = None
    """The last live window, if the pictures after those analysed so far are worth analysing."""
    quiet_window: PendingWindow | None = None
    """The last live window, if it began quietly. The rest of it is analysed only if the next window
    reports unusual packets for it."""
    follow_up_us: int = 0
    """When the analysis of `open_window` continues; 0: together with the next window."""
    backlog: list[PendingWindow] = field(default_factory=list)
    """Older pending windows, in order of time."""
    unchecked: list[PendingWindow] = field(default_factory=list)
    """Windows with quiet packets that wait because no analysis was near them, in order of time."""
    checked_us: int = 0
    """Start of the last window whose live analysis is stored."""
    in_flight: ScheduledWindow | None = None
    unsettled: set[int] = field(default_factory=set)
    """Start times of the pending windows."""
    settled: deque[int] = field(default_factory=lambda: deque(maxlen=MAX_SETTLED))
    """Start times of the windows that were analysed or skipped last, the most recent first."""
    latest_us: int = 0
    """The latest start of any offered window. A window that starts later is new, without a
    search."""
    queue_state: LiveQueueState = LiveQueueState.NOT
    overdue_since_us: int = 0
    """Time from which the live queue counts the wait."""
    prefers_fresh: bool = False
    """The regular check of this camera should use a window that has just arrived, not an older
    one."""
    awaits_fresh: bool = False
    """The camera's check is due, but is held back until its next window arrives."""
    due_since_us: int = 0
    """When the quiet camera became due."""
    token: int = 0
    """Token of its current entry in the live queue; entries with other tokens are stale."""
    in_backlog_queue: bool = False
    """The camera is in line for a turn of the backlog."""
    counts: WindowCounts = field(default_factory=WindowCounts)

    def knows(self, start_us: int) -> bool:
        """Whether a window is pending, or among the last settled ones."""
        if start_us > self.latest_us:
            return False
        return start_us in self.unsettled or start_us in self.settled

    def settle(self, start_us: int) -> None:
        """Record that a window is not pending any more."""
        self.unsettled.discard(start_us)
        self.settled.appendleft(start_us)

    @property
    def quiet_since_us(self) -> int:
        """When a quiet camera's wait begins: at its last analysis, plus any extra wait."""
        return self.last_analysis_us + self.reliability.extra_wait_us

    @property
    def baseline_key(self) -> CameraKey:
        """The name under which the baseline is stored."""
        return sub_stream_key(self.key) if self.of_sub_stream else self.key

    def restore(self, known: ActivityBaseline) -> None:
        """Continue with the thresholds of a baseline."""
        self.threshold = ActivityThreshold.from_levels(known.levels)
        self.onset_threshold = ActivityThreshold.from_levels(known.onsets)
        self.reliability = PacketReliability()

    def baseline(self) -> ActivityBaseline:
        """The camera's learnt activity levels, to be saved for the next analysis process."""
        return ActivityBaseline(
            active=self.active, levels=self.threshold.levels, onsets=self.onset_threshold.levels
        )
