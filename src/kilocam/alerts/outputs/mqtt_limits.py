"""What an MQTT broker may send, and which sizes it takes. Does no I/O."""

from kilocam.core import HOUR_US, MINUTE_US, Clock

MAX_PACKET_BYTES = 1_000_000
MAX_BYTES_PER_MINUTE = 64_000_000
MAX_PACKETS_PER_MINUTE = 100_000
"""Limit for packets from the broker. It allows for the retained entities of all cameras at once: 30
of 600 bytes each."""
MAX_WAITING_BYTES = 4_000_000
MAX_WAITING_PACKETS = 10_000
MAX_LOSSES = 3
"""After this number of connections lost in a row while sending, a message counts as too large."""
_MAX_CONTROL_BYTES = 16
"""Size limit for packets other than PUBLISH, because paho makes an object of each byte of a
SUBACK."""
_PUBLISH, _QOS_2 = 3, 0x04
_REMEMBER_US = 24 * HOUR_US


def packet_problem(first_byte: int, length: int) -> str:
    """Why a packet with this fixed header (MQTT 3.1.1 section 2.2) is refused; else empty."""
    if length > MAX_PACKET_BYTES:
        return f"it sent a packet of {length} bytes, and the limit is {MAX_PACKET_BYTES}"
    is_publish = first_byte >> 4 == _PUBLISH
    # Such messages would be kept until the broker releases them. No subscription asks for them.
    is_invalid = first_byte & _QOS_2 if is_publish else length > _MAX_CONTROL_BYTES
    return "it sent a packet that Kilocam has not asked for" if is_invalid else ""


class IncomingLimit:
    """Counts what a broker sends in each minute, over all connections of an output."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._until_us = self._bytes = self._packets = 0

    def count(self, size: int, *, is_new_packet: bool) -> str:
        """Count received bytes; returns the limit that they break, or an empty text."""
        if (now_us := self._clock.monotonic_us()) >= self._until_us:
            self._until_us, self._bytes, self._packets = now_us + MINUTE_US, 0, 0
        self._bytes += size
        self._packets += is_new_packet
        if self._bytes > MAX_BYTES_PER_MINUTE:
            return f"it sent over {MAX_BYTES_PER_MINUTE // 1_000_000} MB in a minute"
        if self._packets > MAX_PACKETS_PER_MINUTE:
            return f"it sent over {MAX_PACKETS_PER_MINUTE} packets in a minute"
        return ""


class BrokerSizeLimit:
    """Learns a broker's size limit from lost connections, as MQTT 3.1.1 has no way to tell it."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._taken_bytes = 0
        self._losses: list[int] = []
        self._max_bytes = self._until_us = 0

    @property
    def max_bytes(self) -> int | None:
        """The size of the largest message to send; None if no limit is known."""
        return self._max_bytes if self._clock.monotonic_us() < self._until_us else None

    def note_taken(self, size: int) -> None:
        """Note that the broker has acknowledged a message of this size."""
        self._taken_bytes = max(self._taken_bytes, size)
        self._losses = [each for each in self._losses if each > size]

    def note_lost(self, size: int) -> None:
        """Note that the connection ended while the largest message in flight had this size."""
        self._losses.append(size)
        if len(self._losses) >= MAX_LOSSES:
            least, self._losses = min(self._losses), []
            if self._taken_bytes >= least:  # the broker has a lower limit now
                self._taken_bytes = 0
            # Well below, because each size that fails costs connections.
            self._max_bytes = max(self._taken_bytes, least * 3 // 4)
            self._until_us = self._clock.monotonic_us() + _REMEMBER_US
