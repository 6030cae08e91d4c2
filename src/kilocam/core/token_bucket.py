"""A token bucket, which limits a rate in the long run and allows bursts."""

from kilocam.core import Clock


class TokenBucket:
    """Fills with time; work may overdraw it.

    Args:
        share: tokens that it gains in a microsecond. If a token is a microsecond of CPU time,
            this is the share of a core.
        capacity: the largest number of tokens; the bucket is full at first.
        clock: measures the time.
    """

    def __init__(self, share: float, capacity: float, clock: Clock) -> None:
        self._share = share
        self._capacity = self._left = float(capacity)
        self._clock = clock
        self._at_us = clock.monotonic_us()

    @property
    def left(self) -> float:
        """The tokens in it now; negative if it is overdrawn."""
        now_us = self._clock.monotonic_us()
        self._left = min(self._capacity, self._left + (now_us - self._at_us) * self._share)
        self._at_us = now_us
        return self._left

    @property
    def is_available(self) -> bool:
        """Whether work may start now."""
        return self.left > 0

    def spend(self, tokens: float) -> None:
        """Take out tokens."""
        self._left -= tokens
