"""Settings of the analysis service."""

from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass, field

from kilocam.analysis.result_writer import ResultWriterOptions
from kilocam.analysis.scheduling.options import SchedulerOptions
from kilocam.core import CameraKey
from kilocam.events.kinds.analysis_results import Contribution
from kilocam.recording.types.sub_streams import MAX_KEY_FRAME_DISTANCE_US

LoadObjects = Callable[[CameraKey, int, int], Awaitable[Sequence[Contribution]]]
"""Gives the stored detections of a camera's windows that begin between two times."""


@dataclass(frozen=True, slots=True, kw_only=True)
class AnalysisOptions:
    """Settings of the analysis service."""

    scheduler: SchedulerOptions
    labels: Callable[[CameraKey], frozenset[str] | None] = lambda _: None
    """Gives the labels to detect for a camera; None: all."""
    needs_pictures: Callable[[CameraKey], bool] = lambda _: False
    """Says whether a camera's key frames must be decoded now, even if a residual shows no
    motion."""
    load_objects: LoadObjects | None = None
    """Loads the stored objects around a late window, so that it continues their events."""
    busy_s: Callable[[], float] = float
    """Gives the total time that all workers have spent on tasks; the load is measured from it."""
    worker_count: Callable[[], int] = lambda: 1
    """Gives the number of workers that can share the load."""
    key_frame_waits_s: tuple[float, ...] = (0.3, 0.6, 1.2)
    """Waits before each new attempt if only a part of the key frame has arrived yet."""
    max_key_frame_distance_us: int = MAX_KEY_FRAME_DISTANCE_US
    """A window whose key frame is more than this earlier is skipped: decoding would cost too
    much."""
    write_timeout_s: float = 15.0
    writer: ResultWriterOptions = field(default_factory=ResultWriterOptions)
    longest_retry_s: float = 5.0
    """Longest wait between two attempts to reach the queue or the database."""
    max_in_memory: int = 300_000
    """Reading from the queue pauses while more windows are pending, or skipped and not stored
    yet."""
    backlog_age_us: int = 30_000_000
    """If the oldest unread message is older than this, a second reader takes the unread ones, so
    that live windows do not wait."""
    backlog_delay_s: float = 3.0
    """The second reader starts after this delay, when some live windows are known."""
    handover_timeout_s: float = 3.0
    """Time to finish running analyses when the lease of a partition must be returned."""
