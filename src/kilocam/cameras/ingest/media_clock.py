"""Maps media time to wall time.

Clocks of cameras jump, drift and are wrong (quirks 21 and 22), so only the arrival of packets
counts. The least delayed packet of the last minute, with the minimum of (arrival - media time),
gives the offset. The offset follows this minimum by at most 500 ppm, so that time never visibly
stretches. It jumps only if it is wrong by more than a second, which is a discontinuity of the
media. After Moonfire NVR's `design/time.md`.
"""

from collections import deque

WINDOW_US = 60_000_000
BUCKET_US = 5_000_000
MAX_SLEW_PPM = 500
STEP_US = 1_000_000
SETTLING_US = 5_000_000


class MediaClock:
    """Maps the media time of a session's reference track to wall time, in microseconds."""

    __slots__ = (
        "_buckets", "_is_started", "_last_us", "_low", "_low_until", "_offset", "_started_us",
        "_target",
    )  # fmt: skip

    def __init__(self) -> None:
        self._buckets: deque[tuple[int, int]] = deque()
        self._is_started = False
        self._started_us = self._last_us = self._offset = 0
        self._low = self._low_until = 0
        """The least (arrival - media time) in the current 5 s bucket, and the bucket's end."""
        self._target = 0
        """The least (arrival - media time) of the last minute, towards which the offset moves."""

    def observe(self, media_us: int, arrival_us: int) -> bool:
        """Process the arrival time of a packet with `media_us`; True if the offset jumped."""
        delta = arrival_us - media_us
        if not self._is_started:
            self._restart(delta, arrival_us)
            return False
        if delta < self._low:
            self._low, self._target = delta, min(delta, self._target)
        target = self._target
        if arrival_us >= self._low_until:
            self._start_bucket(delta, arrival_us)
        error = target - self._offset
        if -STEP_US <= error <= STEP_US:
            if error < 0 and arrival_us - self._started_us < SETTLING_US:
                self._offset = target  # the server still sends its first burst
            elif error:
                max_change = (arrival_us - self._last_us) * MAX_SLEW_PPM // 1_000_000
                self._offset += max(-max_change, min(max_change, error))
            self._last_us = arrival_us
            return False
        self._restart(min(delta, self._low), arrival_us)
        return True

    def restart(self, media_us: int, arrival_us: int) -> None:
        """Start again after a jump of the media time."""
        self._restart(arrival_us - media_us, arrival_us)

    def shift(self, by_us: int) -> None:
        """Adjust the mapping after the arrival clock was set; measured delays remain valid."""
        self._offset += by_us
        self._target += by_us
        self._low += by_us
        self._low_until += by_us
        self._started_us += by_us
        self._last_us += by_us
        self._buckets = deque([(at_us + by_us, low + by_us) for at_us, low in self._buckets])

    def wall_us(self, media_us: int) -> int:
        """Wall time of `media_us`; needs an earlier call of `observe`."""
        if not self._is_started:
            raise RuntimeError("wall_us before the first observe")
        return media_us + self._offset

    def _restart(self, delta: int, arrival_us: int) -> None:
        self._offset = self._low = self._target = delta
        self._buckets.clear()
        self._started_us = self._last_us = arrival_us
        self._is_started = True
        self._low_until = arrival_us + BUCKET_US

    def _start_bucket(self, delta: int, arrival_us: int) -> None:
        # A monotonic queue: the first bucket has the minimum of all recent ones.
        while self._buckets and self._buckets[-1][1] >= self._low:
            self._buckets.pop()
        self._buckets.append((arrival_us, self._low))
        while self._buckets[0][0] < arrival_us - WINDOW_US:
            self._buckets.popleft()
        self._low, self._low_until = delta, arrival_us + BUCKET_US
        self._target = min(delta, self._buckets[0][1])


class ArrivalClock:
    """Wall time that follows small clock corrections by at most 500 ppm.

    If the wall clock is set by more than a second, this clock follows at once. `MediaClock` cannot
    distinguish that from late packets, so `set_us` reports it.
    """

    def __init__(self, wall_us: int, monotonic_us: int) -> None:
        self._offset = wall_us - monotonic_us
        self._last_us = monotonic_us
        self.set_us = 0
        """Sum of all jumps of the wall clock so far."""

    def correct(self, wall_us: int, monotonic_us: int) -> None:
        """Compare with the wall clock; to be called about once a second."""
        error = wall_us - monotonic_us - self._offset
        max_change = (monotonic_us - self._last_us) * MAX_SLEW_PPM // 1_000_000
        if abs(error) > STEP_US:
            self._offset += error
            self.set_us += error
        else:
            self._offset += max(-max_change, min(max_change, error))
        self._last_us = monotonic_us

    def at(self, monotonic_us: int) -> int:
        """Wall time for a monotonic time."""
        return monotonic_us + self._offset
