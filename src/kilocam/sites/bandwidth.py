"""Keeps a site from filling its link: by `edge.rate`, and by the delay that it measures."""

import asyncio
from collections import deque
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from kilocam.core import Clock
from kilocam.core.token_bucket import TokenBucket

_FRAME_OVERHEAD_BYTES = 80
_SHORTEST_SLEEP_S = 0.005
_MIN_WINDOW_BYTES, _MAX_WINDOW_BYTES = 12 << 10, 4 << 20
_MAX_QUEUE_US = 200_000
_BASE_PERIOD_US = 600_000_000
_MAX_PART_BYTES, MIN_PART_BYTES = 256 << 10, 4 << 10
PART_S = 0.5
"""Sending a part of an upload takes about this long; events wait no longer for it."""


class BandwidthLimiter:
    """Limits the bandwidth, and lets urgent requests go first."""

    def __init__(self, rate_bps: int, clock: Clock) -> None:
        # Ten seconds may contain one additional part, so the rate is reduced by that share.
        self._bytes_per_us = rate_bps / 8e6 * (1 - PART_S / 10)
        self._bucket = TokenBucket(self._bytes_per_us, 0, clock)
        self.largest = _MAX_PART_BYTES
        """Maximum size in bytes of a part."""
        if rate_bps:
            self.largest = max(MIN_PART_BYTES, min(_MAX_PART_BYTES, int(rate_bps / 8 * PART_S)))
        self._urgent = 0
        self._quiet = asyncio.Event()
        self._quiet.set()
        self._turn = asyncio.Lock()
        self._spending = asyncio.Lock()
        self.tunnel_bytes = 0
        self.sent = 0
        """Approximate number of bytes sent."""

    @asynccontextmanager
    async def wait_for_turn(self, size: int, *, urgent: bool) -> AsyncIterator[None]:
        """Wait until `size` bytes may be sent; send them inside the context."""
        self._urgent += urgent
        if self._urgent:
            self._quiet.clear()
        try:
            if not urgent and self._spending.locked() and not self._turn.locked():
                await asyncio.sleep(4 * PART_S)  # the tunnel is waiting, and so is a user
            while not urgent and self._urgent:
                await self._quiet.wait()
            async with self._turn:
                await self._spend(size)
                yield
        finally:
            self._urgent -= urgent
            if not self._urgent:
                self._quiet.set()

    async def wait_for_frame(self, size: int) -> None:
        """Wait until the tunnel may send a frame. Frames are short, so events hardly wait."""
        self.tunnel_bytes += size
        await self._spend(size + _FRAME_OVERHEAD_BYTES)

    async def _spend(self, size: int) -> None:
        if self._bytes_per_us:
            async with self._spending:
                wait_s = -self._bucket.left / self._bytes_per_us / 1e6
                if wait_s > _SHORTEST_SLEEP_S:
                    await asyncio.sleep(wait_s)
                self._bucket.spend(size)
        self.sent += size


class SendWindow:
    """The bytes that a tunnel may have under way. TCP alone would fill the router's queue.

    As in LEDBAT (RFC 6817), the window shrinks while round trips take longer than the shortest.
    """

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self.size = 32 << 10
        self._under_way = deque[tuple[int, int, bool]]()
        """For each frame: its time, its size, and whether half of the window was in use."""
        self._used = 0
        self._shortest_us: dict[int, int] = {}
        """The shortest round trip of the last two periods: the route may change."""

    @property
    def is_full(self) -> bool:
        """Whether the next frame has to wait."""
        return self._used >= self.size

    def note_sent(self, size: int) -> None:
        """A frame leaves."""
        self._used += size
        self._under_way.append((self._clock.monotonic_us(), size, 2 * self._used >= self.size))

    def note_arrival(self) -> None:
        """The oldest frame has been acknowledged."""
        if not self._under_way:
            return
        sent_us, size, was_busy = self._under_way.popleft()
        self._used -= size
        trip_us, period = self._clock.monotonic_us() - sent_us, sent_us // _BASE_PERIOD_US
        if self._shortest_us and period not in self._shortest_us:
            self._shortest_us = dict([self._shortest_us.popitem()])
            if was_busy:  # empty the queue once, or its delay would pass for the route's
                self.size = _MIN_WINDOW_BYTES
        self._shortest_us[period] = min(trip_us, self._shortest_us.get(period, trip_us))
        if trip_us > min(self._shortest_us.values()) + _MAX_QUEUE_US:
            self.size = max(_MIN_WINDOW_BYTES, self.size - size // 2)
        elif was_busy:
            self.size = min(_MAX_WINDOW_BYTES, self.size + size)
