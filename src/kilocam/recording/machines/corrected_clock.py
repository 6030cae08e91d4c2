"""Gives footage the time of the other machines while the clock of this one is wrong.

Otherwise a camera that moves would have a false gap, or minutes that hide other footage. The
process `machine` writes the correction, and recorders read it. It is tied to the time since boot,
so it stays right at the moment at which somebody sets the clock.
"""

import asyncio
import json
from pathlib import Path

from kilocam.core import Clock
from kilocam.core.files import write_atomic
from kilocam.core.machine.kernel_clock import boot_id
from kilocam.recording.log import BootTimeClock

_STEP_US = 250_000
"""A smaller change is not worth a step in the times of footage."""
_LOAD_EVERY_S = 0.5
_BOOT_CLOCK = BootTimeClock()


class ClockCorrection:
    """The correction in a file; `load` and `store` block."""

    def __init__(self, file: Path, clock: Clock = _BOOT_CLOCK) -> None:
        self._file = file
        self._clock = clock
        self._boot_us: int | None = None
        """The right time at which this machine has booted; None if its clock is right."""

    @property
    def is_active(self) -> bool:
        """Whether the clock is corrected."""
        return self._boot_us is not None

    def wall_us(self) -> int:
        """The right time."""
        boot_us = self._boot_us
        return self._clock.wall_us() if boot_us is None else boot_us + self._clock.monotonic_us()

    def load(self) -> None:
        """Read the file; after a reboot the clock is taken to be as wrong as before."""
        try:
            stored = json.loads(self._file.read_text())
            is_same_boot = stored["boot"] == boot_id()
            boot_us, offset_us = int(stored["boot_us"]), int(stored["offset_us"])
        except OSError, ValueError, KeyError, TypeError, OverflowError:
            self._boot_us = None
            return
        if is_same_boot:
            self._boot_us = boot_us
        elif self._boot_us is None:
            self._boot_us = self._own_boot_us() - offset_us

    async def follow(self) -> None:
        """Load each change, until cancelled."""
        while True:
            await asyncio.sleep(_LOAD_EVERY_S)
            await asyncio.to_thread(self.load)

    def store(self, boot_us: int | None) -> None:
        """Set the right time at which this machine has booted; None ends the correction."""
        if boot_us is None:
            self._file.unlink(missing_ok=True)
            self._boot_us = None
        elif self._boot_us is None or abs(boot_us - self._boot_us) > _STEP_US:
            offset_us = self._own_boot_us() - boot_us
            values = {"boot": boot_id(), "boot_us": boot_us, "offset_us": offset_us}
            write_atomic(self._file, json.dumps(values))
            self._boot_us = boot_us

    def _own_boot_us(self) -> int:
        return self._clock.wall_us() - self._clock.monotonic_us()


class CorrectedClock:
    """A clock with the corrected wall time, and the monotonic time of another one."""

    def __init__(self, correction: ClockCorrection, monotonic: Clock) -> None:
        self._correction = correction
        self._monotonic = monotonic

    def wall_us(self) -> int:
        """Microseconds since 1970 UTC."""
        return self._correction.wall_us()

    def monotonic_us(self) -> int:
        """Microseconds since a fixed moment."""
        return self._monotonic.monotonic_us()
