"""Sets the level of the activity thresholds: higher under load, else by the target miss rate.

Load has two signs. Quiet cameras wait beyond their time first; if that is not enough, busy windows
pass without analysis. Saving begins with the first sign, so that it costs no busy window.
"""

from dataclasses import dataclass, field

from kilocam.analysis.scheduling.activity_threshold import MAX_LEVEL
from kilocam.analysis.scheduling.miss_rate import MissRateControl

MAX_MISSED_SHARE = 0.2
"""Share of busy windows that pass without analysis. At this share only the strongest activity
counts as busy; at half of it only key frames are analysed."""
LOW_MISSED_SHARE = 0.02
"""Above this share of missed windows, quiet ones say nothing about the thresholds."""
MAX_QUIET_DELAY_US = 1_000_000
"""Wait of quiet cameras that are due. At this delay only the strongest activity counts as busy; at
twice as much only key frames are analysed."""
LOW_QUIET_DELAY_US = 100_000
"""Shorter waits happen by chance, and are no sign of load."""
_WEIGHT = 0.004
_DELAY_SMOOTHING_US = 1_000_000


@dataclass(slots=True)
class LoadControl:
    """Load and miss rate of all cameras of an analysis process."""

    miss_rate_control: MissRateControl = field(default_factory=MissRateControl)
    _missed: float = 0.0
    _has_missed: bool = False
    _delay_us: float = 0.0
    _delay_at_us: int = 0

    @property
    def level(self) -> float:
        """Share of quiet windows that lie below the thresholds."""
        min_level = self.miss_rate_control.level
        by_delay = (self._delay_us - LOW_QUIET_DELAY_US) / (MAX_QUIET_DELAY_US - LOW_QUIET_DELAY_US)
        load = max(self._missed / MAX_MISSED_SHARE, by_delay)
        return min_level + (MAX_LEVEL - min_level) * min(1.0, load)

    @property
    def key_frames_only(self) -> bool:
        """Whether time is so short that only key frames are analysed."""
        return self._missed > MAX_MISSED_SHARE / 2 or self._delay_us > 2 * MAX_QUIET_DELAY_US

    def record_quiet_delay(self, delay_us: int, now_us: int) -> None:
        """Record for how long the next quiet camera has been due."""
        weight = min(1.0, abs(now_us - self._delay_at_us) / _DELAY_SMOOTHING_US)
        self._delay_us += weight * (delay_us - self._delay_us)
        self._delay_at_us = now_us

    def record_busy(self, *, missed: bool) -> None:
        """Record whether a busy window was analysed while it was the newest one of its camera."""
        self._missed += _WEIGHT * (missed - self._missed)
        self._has_missed |= missed

    def record_period(self, *, had_idle_time: bool) -> None:
        """End a period of about a second.

        Few cameras have few busy windows, so those missed at a start would count for minutes.
        """
        if had_idle_time and not self._has_missed:
            self._missed /= 2
        self._has_missed = False

    def record_skipped(self) -> None:
        """Record a window that was skipped as quiet."""
        if self.has_time:
            self.miss_rate_control.record_skipped()

    def record_analysed(self, *, audit: bool, found: bool, moved: bool) -> None:
        """Record the result of an analysis; `moved` applies to audits only."""
        if not self.has_time:
            return
        if audit:
            self.miss_rate_control.record_audit(moved=moved)
        elif found:
            self.miss_rate_control.record_found()

    @property
    def has_time(self) -> bool:
        """Whether there is no sign of load."""
        return self._missed < LOW_MISSED_SHARE and self._delay_us < LOW_QUIET_DELAY_US
