"""Decides whether the clock of this machine needs a correction, and stores it."""

import asyncio
import math
import time
from collections.abc import Callable

from kilocam.fleet.machines import MAX_OFFSET_US, MachinesView, clock_offsets
from kilocam.recording.machines.corrected_clock import ClockCorrection

_CONFIRM_S = 4.0
"""Offsets are inconsistent for a moment while a machine starts, or the queue changes its leader."""
_LOADED_S = 2.0
"""Recorders have read a correction and adjusted their sessions after this time."""
_SAME_US = 250_000


class ClockCheck:
    """Compares the clock with those of the other machines."""

    def __init__(
        self, correction: ClockCorrection, monotonic_s: Callable[[], float] = time.monotonic
    ) -> None:
        self._correction = correction
        self._monotonic_s = monotonic_s
        self._wanted_us: int | None = None
        self._wanted_since_s = -math.inf
        self._first_stored_s = math.inf

    @property
    def is_settled(self) -> bool:
        """Whether the recorders have the right time."""
        wait_s = _LOADED_S if self._correction.is_active else 0
        return self._monotonic_s() - self._first_stored_s >= wait_s

    async def check(self, view: MachinesView, name: str, queue_boot_us: int) -> None:
        """Update the correction; `queue_boot_us` is the time of the queue at this machine's boot.

        Raises:
            OSError: the correction cannot be written.
        """
        offset_us, now_s = clock_offsets(view).get(name), self._monotonic_s()
        if offset_us is None:
            return
        # Not from the wall clock, which somebody may have set since the offset was measured.
        boot_us = queue_boot_us + (view.reports[name].clock_offset_us or 0) - offset_us
        limit_us = MAX_OFFSET_US // 2 if self._correction.is_active else MAX_OFFSET_US
        wanted_us = boot_us if abs(offset_us) > limit_us else None
        if abs((wanted_us or 0) - (self._wanted_us or 0)) > _SAME_US:
            self._wanted_us, self._wanted_since_s = wanted_us, now_s
        is_first = self._first_stored_s == math.inf
        if is_first or now_s - self._wanted_since_s >= _CONFIRM_S:
            await asyncio.to_thread(self._correction.store, wanted_us)
            self._first_stored_s = min(self._first_stored_s, now_s)
