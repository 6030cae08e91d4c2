"""Takes an API server out of a load balancer without a failed request.

1. `/servingz` answers 503. 2. The load balancer gets time to notice. 3. Live views and event
streams end, and their clients reconnect to another server. Other requests are served throughout.
"""

import asyncio
import logging
from collections.abc import Iterator
from contextlib import contextmanager

from kilocam.core import Clock, SystemClock

NOTICE_S = 3.0
"""For the load balancer's next checks."""
_CHECKED_US = 60_000_000
"""Without a check in this time there is no load balancer to wait for."""
_log = logging.getLogger(__name__)


class Drain:
    """Whether this server wants new requests, and the answers that have no end of their own."""

    def __init__(self, notice_s: float = NOTICE_S, clock: Clock | None = None) -> None:
        self._notice_s = notice_s
        self._clock = clock or SystemClock()
        self._checked_us: int | None = None
        self._streams: set[asyncio.Timeout] = set()
        self._ending: asyncio.Task[None] | None = None
        self._is_closed = False

    @property
    def is_draining(self) -> bool:
        """Whether the load balancer should choose other servers."""
        return self._ending is not None

    @property
    def stream_count(self) -> int:
        """Open WebSockets and event streams."""
        return len(self._streams)

    def note_check(self) -> None:
        """A load balancer has asked."""
        self._checked_us = self._clock.monotonic_us()

    def begin(self) -> None:
        """Start to drain."""
        if self._ending is None:
            self._ending = asyncio.create_task(self._end_streams())

    async def close(self) -> None:
        """Drain for good; returns once the streams have been told to end."""
        self._is_closed = True
        self.begin()
        assert self._ending is not None
        await self._ending

    def resume(self) -> None:
        """Take new requests again."""
        if self._ending is not None and not self._is_closed:
            self._ending.cancel()
            self._ending = None

    async def _end_streams(self) -> None:
        checked_us = self._checked_us
        if checked_us is not None and self._clock.monotonic_us() - checked_us < _CHECKED_US:
            _log.info("draining: %d live views and event streams move", len(self._streams))
            await asyncio.sleep(self._notice_s)
        for stream in self._streams:
            if not stream.expired():
                stream.reschedule(0)

    def add_stream(self, deadline: asyncio.Timeout) -> None:
        """Let this deadline pass when streams have to end."""
        self._streams.add(deadline)

    @contextmanager
    def removing(self, deadline: asyncio.Timeout) -> Iterator[None]:
        """Forget the deadline at the end of the block."""
        try:
            yield
        finally:
            self._streams.discard(deadline)
