"""Sets the level of the activity thresholds: higher under load, else by the target miss rate.

A higher level makes fewer windows count as busy. Load shows in two ways. First, quiet cameras wait
beyond their time for a check. With more load, busy windows are overtaken before they are analysed.
The level rises at the first sign, so that no busy window has to be missed.
"""

from dataclasses import dataclass, field

from kilocam.analysis.scheduling.activity_threshold import MAX_LEVEL
from kilocam.analysis.scheduling.miss_rate import MissRateControl

MAX_MISSED_SHARE = 0.2
"""If this share of the busy windows gets no live analysis, the level is at its highest. From half
of this share on, only key frames are analysed."""
LOW_MISSED_SHARE = 0.02
"""If a larger share of the busy windows gets no live analysis, the workers count as loaded. The
miss rate is not measured then, because misses would not be the fault of the thresholds."""
MAX_QUIET_DELAY_US = 1_000_000
"""If the checks of quiet cameras are this late, the level is at its highest. From twice this delay
on, only key frames are analysed."""
LOW_QUIET_DELAY_US = 100_000
"""Checks of quiet cameras that are less late than this are no sign of load."""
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
        """The level for all thresholds: the share of quiet windows that do not count as busy."""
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
        """Call this about once a second; with idle time and no miss, the missed share is halved.

        A small installation has few busy windows, so misses at its start would otherwise count for
        minutes.
        """
        if had_idle_time and not self._has_missed:
            self._missed /= 2
        self._has_missed = False

    def record_skipped(self) -> None:
        """Record a window that was skipped as quiet."""
        if self.has_time:
            self.miss_rate_control.record_skipped()

    def record_analysed(self, *, audit: bool, found: bool, moved: bool) -> None:
        """Record an analysis for the miss rate: it `found` a moving object, or an audit `moved`."""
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
