"""The times of frames in Dahua's DAV files.

Each frame has a date in whole seconds, and a counter of milliseconds with 16 bits. FFmpeg returns
to the date at each new second, for each track alone. That makes the first second jump, and moves
sound against pictures. So the counter is followed here, as long as it agrees with the date.
"""

import struct
from collections.abc import Callable
from datetime import UTC, datetime

_HEADER = struct.Struct("<4s16xH")
_HALF_COUNTER = 1 << 15
_MAX_DIFFERENCE_MS = 2000
_MAX_SAME_COUNT = 3
"""After so many frames with one value, the device has no counter."""


class DavClock:
    """Follows the frames of a file in their order; `peek` reads at a position."""

    def __init__(self, peek: Callable[[int, int], bytes]) -> None:
        self._peek = peek
        self._counter = self._time_ms = self._same_count = 0
        self.date = ""
        """The device's local time at the first frame, without a zone."""

    def time_ms(self, position: int | None, dated_ms: int | None) -> int | None:
        """The time of the frame at a position, for which FFmpeg has found `dated_ms`."""
        header = self._peek(position or 0, _HEADER.size)
        magic, counter = _HEADER.unpack(header.ljust(_HEADER.size))
        if magic != b"DHAV" or dated_ms is None:
            return dated_ms
        if not self.date:
            self.date = f"{datetime.fromtimestamp(dated_ms // 1000, UTC):%Y-%m-%d %H:%M:%S}"
        step_ms = (counter - self._counter + _HALF_COUNTER) % (2 * _HALF_COUNTER) - _HALF_COUNTER
        self._same_count = 0 if step_ms else self._same_count + 1
        self._counter, self._time_ms = counter, self._time_ms + step_ms
        has_counter = self._same_count < _MAX_SAME_COUNT
        if not has_counter or abs(self._time_ms - dated_ms) > _MAX_DIFFERENCE_MS:
            self._time_ms = dated_ms
        return self._time_ms
