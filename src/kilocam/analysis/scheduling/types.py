"""Data types of the scheduler: pending and scheduled windows, baselines and counts."""

from dataclasses import dataclass, field
from enum import Enum, auto

from kilocam.cameras.types.analysis_effort import Effort
from kilocam.core import CameraKey, Window
from kilocam.core.bus import StreamPosition
from kilocam.events.kinds.analysis_results import SkipReason

WINDOW_US = 2_000_000
LIVE_AGE_US = 10_000_000
"""A window older than this is late: it is not counted as missed live, and its analysis says nothing
about the camera's present state."""


class WindowQueue(Enum):
    """Queue that a window is taken from."""

    LIVE = auto()
    BACKLOG = auto()
    FOLLOW_UP = auto()
    """A live window that already counts as analysed, continued with the footage that has arrived
    since."""


@dataclass(slots=True, eq=False)
class PendingWindow:
    """An offered window that is neither analysed nor skipped."""

    start_us: int
    gop_us: int
    position: StreamPosition
    busy: bool
    """The packet sizes of this window or the one before show activity. Always true for a camera
    without a baseline."""
    stands_out: bool
    """Like `busy`, but a camera without a baseline is compared with its own first windows."""
    end_us: int
    complexity: tuple[float, ...] = ()
    """`GopRef.complexity` of the previous window and, once the next window brings it, of this
    one."""
    awaits_baseline: bool = False
    """The window is in the backlog only because its camera has no activity baseline yet."""
    late: bool = False
    """The window arrived after newer ones, and its own activity is not known yet."""
    may_be_noise: bool = False
    """The window's packets showed only mild activity, after a quiet start. It is skipped if the
    next window's picture shows no change."""
    has_onset: bool = False
    """The frame after its key frame is unusually large, and no known moving object explains
    that."""
    unchecked: bool = False
    """The camera had no analysis near this window, so quiet packets are not enough to skip it."""
    audit: bool = False
    """The window was judged quiet, and is analysed anyway to measure the miss rate."""
    of_sub_stream: bool = False
    is_triggered: bool = False
    """The camera's built-in detector has reported something at the time of this window."""
    left_to_camera: bool = False
    """The camera's built-in detector replaces ours for this window. An analysis detects no
    objects."""
    stored_us: int = 0
    """When its footage arrived, which for late footage is long after `start_us`."""
    offered_us: int = 0
    usual_length_us: int = WINDOW_US
    """Length of the previous window, as an estimate of this one's."""
    is_due: bool = False
    """The window is analysed even if it is quiet, because the step of effort includes every
    window."""
    is_watched: bool = False
    """A visit is likely, so pictures between key frames are analysed even if the key frame shows no
    change. Only used at the step `FULL`."""
    doubts_previous: bool = False
    """The previous window's packets were unusual, so the rest of that window is analysed, too. Only
    used at the step `FULL`."""
    precedes_key_frame: bool = False
    """The window has no key frame, but by the length of the last GOP the next window has one."""

    @property
    def lead_us(self) -> int:
        """The footage that must be decoded before its first picture; 0 if that is a key frame."""
        return self.start_us - self.gop_us


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class ScheduledWindow:
    """A window to analyse, from `Scheduler.take`. Pass it to `complete` or `give_up`."""

    key: CameraKey
    partition: int
    queue: WindowQueue
    pending: PendingWindow
    previous: PendingWindow | None
    """The previous window, if its rest is worth an analysis."""
    estimated_cost_us: int
    effort: Effort = Effort.LOW
    taken_us: int = 0
    may_skip_key_frame: bool = False
    """The camera was quiet and its packets look usual, so a residual may replace the key frame."""

    @property
    def window(self) -> Window:
        """The window to analyse."""
        return to_window(self.key, self.pending)


@dataclass(frozen=True, slots=True, kw_only=True)
class ActivityBaseline:
    """Usual activity of a camera, for the next analysis process."""

    active: bool = False
    """The last analysis found motion."""
    levels: tuple[float, ...] = ()
    """Sample of the activity of quiet windows (`ActivityThreshold.levels`)."""
    onsets: tuple[float, ...] = ()
    """Sample of the activity of the frame after the key frame, in quiet windows."""


@dataclass(slots=True)
class WindowCounts:
    """Counts of a camera's windows under the current lease."""

    offered: int = 0
    looked: int = 0
    skipped: dict[SkipReason, int] = field(default_factory=dict)
    pending: int = 0


def to_window(key: CameraKey, pending: PendingWindow) -> Window:
    """Convert to a `Window`."""
    return Window(
        tenant=key.tenant, camera=key.camera, start_us=pending.start_us, end_us=pending.end_us
    )
