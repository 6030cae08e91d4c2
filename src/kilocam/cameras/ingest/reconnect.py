"""Delays and limits for new connection attempts: backoff with jitter, and limits for each host.

After a power cut, a site answers a thousand handshakes at once. A camera that answers 401 may lock
its account after too many attempts. Full jitter follows Brooker, "Exponential Backoff And Jitter"
(2015).
"""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from random import Random

from kilocam.cameras.ingest.errors import ConnectFailed, EndlessGarbage
from kilocam.core import Clock, GapCause
from kilocam.core.retry import backoff

HANDSHAKES_PER_HOST = 50
HANDSHAKES_PER_SECOND = 500
"""Limit for all cameras of a recorder together; after a restart, 1000 cameras connect in 2 s."""
BASE_S = 0.5
CAP_S = 8.0
LONG_BACKOFF_S = {GapCause.UNAUTHORIZED: 120.0, GapCause.NOT_FOUND: 30.0}
PROBE_US = 30_000_000
"""While a host is down, only one of its cameras tries to connect. If it reports no result within
this time, it may have been removed, and another camera may try."""
STABLE_US = 2_000_000
"""A session that ends sooner than this counts as a failed connection attempt."""
_FAILURES_AT_CAP = 4
HOST_CAUSES = frozenset({GapCause.REFUSED, GapCause.TIMED_OUT})


def backoff_s(failures: int, cause: GapCause, random: Random) -> float:
    """Random delay in seconds after `failures` failures in a row, the last one with `cause`."""
    max_delay_s = LONG_BACKOFF_S.get(cause)
    if max_delay_s is not None:
        return backoff(1, max_delay_s, max_delay_s, random)
    if cause is GapCause.SILENT:  # the camera was silent for 10 s or more already
        failures = 0
    return backoff(failures + 1, BASE_S, CAP_S, random, jitter=1)


def failures_after_session(
    failures: int, end: ConnectFailed, *, lasted_us: int, frames: int, url: str
) -> int:
    """The failures in a row once a session has ended; only a stable session resets them."""
    if isinstance(end, EndlessGarbage):
        return max(failures, _FAILURES_AT_CAP)
    is_clip = frames > 0 and url.startswith("file:")  # each clip of a folder is a session
    return 0 if is_clip or (frames > 1 and lasted_us >= STABLE_US) else failures


class _Host:
    def __init__(self) -> None:
        self.slots = asyncio.Semaphore(HANDSHAKES_PER_HOST)
        self.failing_since_us = 0
        self.probing_since_us = 0
        self.users = 0


class ReconnectLimiter:
    """Limits handshakes for each host and for each second.

    While a host refuses connections or does not answer, only one of its cameras tries at a time.
    """

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._hosts: dict[str, _Host] = {}
        self._next_us = 0

    @asynccontextmanager
    async def permit(self, host: str) -> AsyncIterator[None]:
        """Wait until a handshake may begin, within the limit per host and the limit per second."""
        state = self._hosts.setdefault(host, _Host())
        state.users += 1
        try:
            async with state.slots:
                await self._tick()
                yield
        finally:
            state.users -= 1
            if not state.users and not state.failing_since_us:
                self._hosts.pop(host, None)

    def may_try(self, host: str) -> bool:
        """Whether a camera of `host` may connect now. While the host fails, only one camera may."""
        state = self._hosts.get(host)
        if state is None or not state.failing_since_us:
            return True
        now = self._clock.monotonic_us()
        if state.probing_since_us and now - state.probing_since_us < PROBE_US:
            return False
        state.probing_since_us = now
        return True

    def report(self, host: str, cause: GapCause | None) -> None:
        """Report the result of an attempt; None is success."""
        state = self._hosts.get(host)
        if cause in HOST_CAUSES:
            state = state or self._hosts.setdefault(host, _Host())
            state.failing_since_us = state.failing_since_us or self._clock.monotonic_us()
            state.probing_since_us = 0
        elif state is not None:
            state.failing_since_us = 0
            state.probing_since_us = 0
            if not state.users:
                self._hosts.pop(host, None)

    async def _tick(self) -> None:
        now = self._clock.monotonic_us()
        self._next_us = max(self._next_us, now) + 1_000_000 // HANDSHAKES_PER_SECOND
        wait = self._next_us - now
        if wait > 1000:  # less is below the loop's resolution
            await asyncio.sleep(wait / 1e6)
