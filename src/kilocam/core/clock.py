"""The wall time of Kilocam, and the clock as an argument, so that tests can set the time.

The wall time is that of the machine, unless its clock was behind the last run at the start. Then
all processes add the same `ClockShift` until the clock is set (docs/design/core.md).
"""

import os
import time
from functools import cache
from typing import NamedTuple, Protocol

SHIFT_VARIABLE = "KILOCAM_CLOCK_SHIFT"
"""Children and their children get the `ClockShift` through it."""
_STEP_US = 1_000_000


class ClockShift(NamedTuple):
    """What is added to a clock that is behind. It needs no file and no message to end."""

    booted_us: int
    """The time of the boot by that clock. It changes only when the clock is set."""
    by_us: int


def uptime_us() -> int:
    """Microseconds since the boot, with the time in which the machine slept."""
    return time.clock_gettime_ns(time.CLOCK_BOOTTIME) // 1000


def machine_time_us() -> int:
    """What the machine's clock shows, without a shift."""
    return time.time_ns() // 1000


def now_us() -> int:
    """Wall time now, microseconds since 1970 UTC."""
    shift = _inherited_shift()
    return time.time_ns() // 1000 if shift is None else sum(_read_shifted(shift))


def clock_shift_us() -> int:
    """How far the wall time is ahead of the machine's clock; usually 0."""
    shift = _inherited_shift()
    return 0 if shift is None else _read_shifted(shift)[1]


def set_clock_shift(shift: ClockShift | None) -> None:
    """Set the shift for this process, and for those that it starts later."""
    if shift is None:
        os.environ.pop(SHIFT_VARIABLE, None)
    else:
        os.environ[SHIFT_VARIABLE] = f"{shift.booted_us} {shift.by_us}"
    _inherited_shift.cache_clear()


@cache
def _inherited_shift() -> ClockShift | None:
    text = os.environ.get(SHIFT_VARIABLE)
    return ClockShift(*map(int, text.split())) if text else None


def _read_shifted(shift: ClockShift) -> tuple[int, int]:
    """The machine's time, and what to add to it."""
    # The uptime is read twice, so that a pause of this process does not look like a step.
    before_us, machine_us, after_us = uptime_us(), machine_time_us(), uptime_us()
    is_unchanged = before_us - _STEP_US <= machine_us - shift.booted_us <= after_us + _STEP_US
    return machine_us, shift.by_us if is_unchanged else 0


class Clock(Protocol):
    """Wall and monotonic time in microseconds."""

    def wall_us(self) -> int:
        """Microseconds since 1970 UTC; jumps when the machine's clock is set."""

    def monotonic_us(self) -> int:
        """Microseconds since a fixed moment; never goes back."""


class SystemClock:
    """The machine's clocks."""

    def wall_us(self) -> int:
        """Microseconds since 1970 UTC."""
        return now_us()

    def monotonic_us(self) -> int:
        """CLOCK_MONOTONIC in microseconds."""
        return time.monotonic_ns() // 1000
