"""RTP packets (RFC 3550 section 5.1), sequence numbers and extended timestamps."""

import struct
from typing import NamedTuple

_HEADER = struct.Struct(">BBHII")
_MASK = 0xFFFFFFFF
_HALF = 0x80000000
MAX_LOST = 3000
"""A larger step forward in the sequence numbers is a restart, not packet loss (MAX_DROPOUT, RFC
3550 appendix A.1)."""
MAX_LATE = 100
"""A larger step back in the sequence numbers is a restart, not a late packet (MAX_MISORDER)."""
_SEEN = (1 << MAX_LATE) - 1


class RtpPacket(NamedTuple):
    """An RTP packet without padding, CSRC list and extension."""

    payload_type: int
    marker: bool
    sequence: int
    timestamp: int
    ssrc: int
    payload: bytes


def parse_rtp(packet: bytes) -> RtpPacket | None:
    """Parse an RTP packet; None if its header is malformed or longer than the packet."""
    end = len(packet)
    if end < _HEADER.size:
        return None
    first, second, sequence, timestamp, ssrc = _HEADER.unpack_from(packet)
    if first >> 6 != 2:
        return None
    start = 12
    if first & 0x3F:
        start += 4 * (first & 15)
        if first & 0x10:  # extension, section 5.3.1
            start += 4 + 4 * int.from_bytes(packet[start + 2 : start + 4], "big")
        if first & 0x20 and end > start:  # the last byte is the padding's length
            end -= packet[-1]
        if start > end:
            return None
    return RtpPacket(second & 0x7F, second >= 0x80, sequence, timestamp, ssrc, packet[start:end])


def rtp_extension(packet: bytes) -> bytes:
    """The header extension of a packet that has one, with its profile and length."""
    start = _HEADER.size + 4 * (packet[0] & 15)
    return packet[start : start + 4 + 4 * int.from_bytes(packet[start + 2 : start + 4], "big")]


def build_rtp(packet: RtpPacket) -> bytes:
    """Encode a packet without padding or extension."""
    second = packet.payload_type | (0x80 if packet.marker else 0)
    header = _HEADER.pack(0x80, second, packet.sequence, packet.timestamp, packet.ssrc)
    return header + packet.payload


def signed_step(earlier: int, later: int) -> int:
    """`later` minus `earlier` for 32-bit timestamps that wrap; negative if `later` is before."""
    step = (later - earlier) & _MASK
    return step - (1 << 32) if step >= _HALF else step


class SequenceTracker:
    """Follows the sequence numbers of one source and counts the lost packets.

    `push` returns 0 for the next packet in order, and n > 0 if n packets are missing before it.
    DUPLICATE and LATE packets should be dropped. RESTART means that the source restarted, so the
    loss is unknown.
    """

    DUPLICATE, LATE, RESTART = -1, -2, -3

    __slots__ = ("_next", "_seen", "lost")

    def __init__(self) -> None:
        self._next = -1
        self._seen = 0
        self.lost = 0

    @property
    def highest(self) -> int:
        """The highest extended sequence number received; -1 before the first packet."""
        return self._next - 1 if self._next >= 0 else -1

    def expects(self, sequence: int) -> bool:
        """Whether this is the next sequence number."""
        return self._next >= 0 and self._next & 0xFFFF == sequence

    def reset_sequence(self) -> None:
        """Forget the sequence numbers, so that any may come next.

        The count of lost packets stays.
        """
        self._next, self._seen = -1, 0

    def push(self, sequence: int) -> int:
        """Add the next packet's sequence number; the class describes the result."""
        step = (sequence - self._next) & 0xFFFF
        if step == 0 and self._next >= 0:  # nearly always
            self._next += 1
            self._seen = (self._seen << 1 | 1) & _SEEN
            return 0
        if self._next < 0:
            self._next, self._seen = sequence + 1, 1
            return 0
        if step <= MAX_LOST:
            self.lost += step
            self._next += step + 1
            self._seen = (self._seen << (step + 1) | 1) & _SEEN
            return step
        behind = 0x10000 - step
        if behind <= MAX_LATE:
            return self._push_late(behind)
        self._next = (self._next & ~0xFFFF) + (0x10000 if sequence < self._next & 0xFFFF else 0)
        self._next += sequence + 1
        self._seen = 1
        return self.RESTART

    def push_next(self, count: int) -> None:
        """Add the next `count` sequence numbers, after at least one `push`."""
        self._next += count
        self._seen = ((self._seen + 1 << count) - 1) & _SEEN

    def _push_late(self, behind: int) -> int:
        bit = 1 << (behind - 1)
        if self._seen & bit:
            return self.DUPLICATE
        self._seen |= bit
        self.lost -= 1 if self.lost else 0
        return self.LATE


class TimestampUnwrapper:
    """Extends 32-bit timestamps, which wrap, to larger numbers; they may also go back."""

    __slots__ = ("last",)

    def __init__(self) -> None:
        self.last: int | None = None

    def seed(self, extended: int) -> None:
        """Set the reference: the next timestamp is extended to the value nearest to `extended`."""
        self.last = extended

    def peek(self, timestamp: int) -> int:
        """Extend a timestamp without storing it."""
        if self.last is None:
            return timestamp
        return self.last + signed_step(self.last & _MASK, timestamp)

    def unwrap(self, timestamp: int) -> int:
        """Extend the timestamp of the next packet."""
        last = self.last
        if last is None or last & _MASK != timestamp:  # packets of one picture share a timestamp
            last = self.last = self.peek(timestamp)
        return last
