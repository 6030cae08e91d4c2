"""The clock by which footage and events expire (P10). It follows no sudden clock change.

A clock that is set eight days ahead by mistake must not delete a week of footage. So this clock
advances with the boot-time clock. If the wall clock differs by more than `CLOCK_TOLERANCE_US`, it
is adopted only after `CLOCK_CONFIRMATION_US` of running time. The state is stored, because footage
recorded with a wrong clock would confirm that clock after a restart.
"""

from kilocam.core import Clock, SystemClock
from kilocam.core.clock import uptime_us

CLOCK_TOLERANCE_US = 600 * 1_000_000
"""Differences by NTP or a reboot are smaller and adopted at once."""
CLOCK_CONFIRMATION_US = 24 * 3600 * 1_000_000
"""Time for somebody to notice a wrong clock. After a long power-off, deletion is a day late."""


class BootTimeClock(SystemClock):
    """Includes the time in which the machine sleeps, which would look like a clock change."""

    def monotonic_us(self) -> int:
        """CLOCK_BOOTTIME in microseconds."""
        return uptime_us()


class RetentionClock:
    """A clock that is never ahead of the wall clock. If in doubt it is behind and keeps footage.

    A wall clock that is behind (no battery, not set yet) is used at once, as it expires nothing.
    The earlier state remains until that clock has been behind for `CLOCK_CONFIRMATION_US`.
    """

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._time_us: int | None = None
        self._difference_lasted_us = 0
        """Running time with a wall clock that differs."""
        self._difference_us = 0
        self.ahead_us = 0
        """How far the wall clock is ahead and not adopted yet; otherwise 0."""
        self._last_tick_us: int | None = None

    def restore(self, state: bytes) -> None:
        """Continue from a stored state; the newest of several states counts."""
        try:
            time_us, difference_lasted_us = map(int, state.split())
        except ValueError:
            # A new path, or a power cut interrupted the write: the newest footage is used.
            return
        if self._time_us is None or time_us > self._time_us:
            self._time_us, self._difference_lasted_us = time_us, difference_lasted_us

    def saved_state(self) -> bytes:
        """The state to store. Its length is constant, so that it can be overwritten in place."""
        return f"{self._time_us or 0:020d} {self._difference_lasted_us:020d}\n".encode()

    def tick(self, newest_us: int | None) -> int:
        """Return the current time; without a stored state it starts at `newest_us`."""
        wall, tick_us = self._clock.wall_us(), self._clock.monotonic_us()
        is_first = self._last_tick_us is None
        elapsed = 0 if self._last_tick_us is None else tick_us - self._last_tick_us
        self._last_tick_us = tick_us
        if self._time_us is None:
            self._time_us = wall if newest_us is None else newest_us
        self._time_us += elapsed
        difference_us = wall - self._time_us
        if abs(difference_us - self._difference_us) > CLOCK_TOLERANCE_US and not is_first:
            # a restart does not reset this: some machines are switched off each night
            self._difference_lasted_us = 0
        if abs(difference_us) > CLOCK_TOLERANCE_US:
            self._difference_lasted_us += elapsed
        if (
            abs(difference_us) <= CLOCK_TOLERANCE_US
            or self._difference_lasted_us >= CLOCK_CONFIRMATION_US
        ):
            self._time_us, self._difference_lasted_us, difference_us = wall, 0, 0
        self._difference_us = difference_us
        self.ahead_us = max(difference_us, 0) if abs(difference_us) > CLOCK_TOLERANCE_US else 0
        return min(self._time_us, wall)
