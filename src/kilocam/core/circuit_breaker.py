"""Blocks calls to a server that is down, and lets one call through now and then to test it."""

import random

from kilocam.core.clock import Clock
from kilocam.core.retry import backoff

_FIRST_OPEN_US = 500_000
_LONGEST_OPEN_US = 5_000_000


class CircuitBreaker:
    """Closed: all calls are allowed. Open: one test call is allowed after each wait.

    The wait doubles with each failure and has a random factor.
    """

    def __init__(self, clock: Clock, rng: random.Random) -> None:
        self._clock = clock
        self._rng = rng
        self._failures = 0
        self._next_try_us = 0

    def allow_call(self) -> bool:
        """Whether a call is allowed now; while open, true once after each wait."""
        if not self._failures:
            return True
        now = self._clock.monotonic_us()
        if now < self._next_try_us:
            return False
        self._next_try_us = now + self._wait_us()
        return True

    def record_success(self) -> None:
        """Close the breaker: the server answered."""
        self._failures = 0

    def record_failure(self, least_us: int = 0) -> None:
        """Open the breaker for `least_us` or longer: the server failed or asked for a pause."""
        self._failures += 1
        self._next_try_us = self._clock.monotonic_us() + max(self._wait_us(), least_us)

    def _wait_us(self) -> int:
        return int(backoff(self._failures, _FIRST_OPEN_US, _LONGEST_OPEN_US, self._rng))
