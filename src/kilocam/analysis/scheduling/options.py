"""Settings of the scheduler."""

from collections.abc import Callable
from dataclasses import dataclass

from kilocam.cameras.types.analysis_effort import Effort
from kilocam.cameras.types.device_reports import DetectionDuty
from kilocam.core import HOUR_US, CameraKey
from kilocam.recording.types.sub_streams import ANALYSED_CODECS


@dataclass(frozen=True, slots=True, kw_only=True)
class SchedulerOptions:
    """Settings of the scheduler."""

    workers: int
    """Number of worker processes."""
    effort: Effort = Effort.LOW
    """The highest step of effort. Steps above `LOW` need regular calls of
    `Scheduler.record_load`."""
    quiet_interval_us: int = 6_000_000
    """Interval between analyses of a quiet camera; it may wait 4 s longer."""
    backlog_share: float = 0.2
    """Share of the workers' time that the backlog gets while live windows wait, too."""
    overload_backlog_share: float = 0.02
    """The backlog's share of the workers' time under overload, when only key frames are
    analysed."""
    audit_every: int = 500
    """One in this number of quiet windows is analysed anyway, to measure how much motion is
    missed."""
    max_age_us: int = HOUR_US
    max_whole_window_lag_us: int = 1_000_000
    """At the step `LOW`, the rest of the previous window is analysed only if the newest one is no
    older than this."""
    codecs: frozenset[str] = ANALYSED_CODECS
    """Codecs that can be decoded."""
    weight: Callable[[CameraKey], float] = lambda _key: 1.0
    """Gives a camera's weight. Under load, a camera with more weight waits less."""
    duty: Callable[[CameraKey, int], DetectionDuty] = lambda _key, _start_us: DetectionDuty.USUAL
    """Gives, for a camera and the start of a window, who detects objects: Kilocam or the camera."""
