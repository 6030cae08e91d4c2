"""Polls the sockets of the cameras that play.

A socket is read at intervals, not whenever a packet arrives. A read costs about the same for one
packet as for thirty, and the kernel buffers them meanwhile. So 1000 cameras need 2000 reads a
second instead of 30,000. A recorder with very many cameras reads even less often.
"""

import asyncio
from collections.abc import Callable
from typing import Protocol

from kilocam.core import Clock

TICK_US = 10_000
SLOTS = 72
COARSE = 10
"""Poll intervals of 100 ms or more end on a multiple of this number of ticks, so that more sockets
are read together. The log writer writes 50 ms after such a round, so its thread does not compete
with the next one."""
ROUND_US = 500_000
"""The usual poll interval. If there are only few sockets, all are read in the same tick, because
waking up costs more than their reads."""
_ROUND_TICKS = ROUND_US // TICK_US
FEW_TARGETS = 24
MAX_ROUND_TARGETS = 400
MAX_ROUND_BYTES = 8 << 20
"""Up to `MAX_ROUND_TARGETS` sockets are read in the same tick if their last reads total at most
this, because one round must fit into the write buffer."""
READ_BUFFER_BYTES = 1 << 20
LAG_US = 2_000_000


class PollTarget(Protocol):
    """A socket to read at intervals."""

    read_bytes: int
    """Number of bytes that the last poll has read."""

    def poll(self, now_us: int, buffer: memoryview) -> int:
        """Read available data; return microseconds until the next read, or 0 to stop."""


class PollWheel:
    """A timer wheel of 10 ms ticks, 720 ms around: polls each target at the intervals it wants.

    There is no task and no readiness event for each camera.
    """

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._slots: list[list[PollTarget]] = [[] for _ in range(SLOTS)]
        self._removed: set[PollTarget] = set()
        self._buffer = memoryview(bytearray(READ_BUFFER_BYTES))
        self._tick = clock.monotonic_us() // TICK_US
        self._wake: Callable[[], None] | None = None
        """While the wheel sleeps: the function that wakes it before its next tick is due."""
        self.lag_us = 0
        """How late the last round of reads began."""
        self.last_freeze_us = (0, 0)
        """The last time range (monotonic) of over 2 s in which this process did not run."""

    def add(self, target: PollTarget) -> None:
        """Read `target` at the next tick."""
        self._removed.discard(target)
        if self._wake is not None:
            self._tick = min(self._tick, self._clock.monotonic_us() // TICK_US)
            self._wake()
        self._slots[(self._tick + 1) % SLOTS].append(target)

    def remove(self, target: PollTarget) -> None:
        """Stop reading `target`."""
        for slot in self._slots:
            if target in slot:
                slot.remove(target)
                return
        self._removed.add(target)

    async def run(self) -> None:
        """Read sockets until cancelled."""
        self._tick = self._clock.monotonic_us() // TICK_US
        while True:
            now = self._clock.monotonic_us()
            self.lag_us = now - self._tick * TICK_US
            if self.lag_us > LAG_US:
                self.last_freeze_us = (self._tick * TICK_US, now)
                self._tick = now // TICK_US
                for slot in self._slots:
                    self._poll_slot(slot, now)
            self._poll_slot(self._slots[self._tick % SLOTS], now)
            empty_ticks = 1
            while empty_ticks < SLOTS and not self._slots[(self._tick + empty_ticks) % SLOTS]:
                empty_ticks += 1
            self._tick += min(empty_ticks, _ROUND_TICKS)
            await self._sleep()

    async def _sleep(self) -> None:
        """Sleep until the tick is due, or until a target is added."""
        delay_us = self._tick * TICK_US - self._clock.monotonic_us()
        if delay_us <= 0:
            await asyncio.sleep(0)
            return
        woken = asyncio.Event()
        timer = asyncio.get_running_loop().call_later(delay_us / 1e6, woken.set)
        self._wake = woken.set
        try:
            await woken.wait()
        finally:
            self._wake = None
            timer.cancel()

    def _poll_slot(self, slot: list[PollTarget], now_us: int) -> None:
        are_few = self._tick % _ROUND_TICKS != 0 and self._fit_one_round()
        next_slots: dict[int, list[PollTarget]] = {}
        due = slot[:]
        slot.clear()
        for target in due:
            wait = target.poll(now_us, self._buffer)
            if wait and target not in self._removed:
                if wait not in next_slots:
                    next_slots[wait] = self._slot_after(wait, are_few=are_few)
                next_slots[wait].append(target)
        self._removed.clear()

    def _slot_after(self, wait_us: int, *, are_few: bool) -> list[PollTarget]:
        ticks = max(1, min(wait_us // TICK_US, SLOTS - 1))
        due = self._tick + ticks
        if ticks >= _ROUND_TICKS and are_few:
            due -= min(due % _ROUND_TICKS, COARSE)
        elif ticks >= COARSE:
            due -= due % COARSE
        return self._slots[due % SLOTS]

    def _fit_one_round(self) -> bool:
        count = sum(map(len, self._slots))
        return count <= FEW_TARGETS or (
            count <= MAX_ROUND_TARGETS
            and sum(each.read_bytes for slot in self._slots for each in slot) <= MAX_ROUND_BYTES
        )
