"""H.265 with decoding order numbers, whose NAL units may be sent out of order (RFC 7798)."""

from bisect import insort
from collections.abc import Iterator
from dataclasses import dataclass

from kilocam.media.bitstream import H265NalKind, h265_nal_kind
from kilocam.media.rtsp.depacketize import AccessUnit, format_parameters
from kilocam.media.rtsp.depacketize_h265 import H265Depacketizer
from kilocam.media.rtsp.depacketize_nal import MAX_ACCESS_UNIT

_AGGREGATE, _FRAGMENT = 48, 49
_MAX_WAITING = 256


def split_numbered(payload: bytes) -> Iterator[tuple[int | None, bytes]]:
    """Split an RTP payload into pairs of decoding order number and payload without that number.

    Only the first fragment of a NAL unit has a number; the others get None (RFC 7798 section 4.4).
    """
    if len(payload) < 4:
        return
    kind, number, at = h265_nal_kind(payload), int.from_bytes(payload[2:4]), 4
    if kind == _AGGREGATE:
        while at + 2 < len(payload) and (size := int.from_bytes(payload[at : at + 2])):
            end = at + 2 + size
            yield number, payload[at + 2 : end]
            number, at = number + 1 + int.from_bytes(payload[end : end + 1]), end + 1
    elif kind != _FRAGMENT:
        yield number, payload[:2] + payload[4:]
    elif payload[2] & 0x80:
        yield int.from_bytes(payload[3:5]), payload[:3] + payload[5:]
    else:
        yield None, payload


@dataclass(slots=True)
class _WaitingNal:
    number: int
    ts: int
    data: bytes
    is_marked: bool = False
    """Whether the marker bit of this NAL unit's access unit has arrived."""


class NumberedH265Depacketizer:
    """A `Depacketizer` that sorts H.265 NAL units by their decoding order numbers.

    It uses the buffer of RFC 7798 section 6. The NAL unit with the next number is passed on at
    once.
    """

    def __init__(self, track: int, fmtp: str) -> None:
        self._plain = H265Depacketizer(track, fmtp)
        self._max_difference = int(format_parameters(fmtp)["sprop-max-don-diff"][-5:])
        self._waiting: list[_WaitingNal] = []
        self._fragments = bytearray()
        self._number = 0
        """Decoding order number of the newest NAL unit, extended beyond 16 bits."""
        self._next: int | None = None
        self._lossy_until: int | None = None
        """After packet loss, missing decoding order numbers up to this one count as lost. Later
        ones do not, because senders may skip numbers."""

    def push(self, payload: bytes, ts: int, *, marker: bool, lost: int) -> list[AccessUnit]:
        """Add the next packet, and return the access units that it completes."""
        out: list[AccessUnit] = []
        if lost or len(self._fragments) > MAX_ACCESS_UNIT:
            self._fragments.clear()
            self._lossy_until = self._number + self._max_difference + 1
        for number, plain in split_numbered(payload):
            if number is not None:
                step = (number - self._number + 0x8000) % 0x10000 - 0x8000
                self._number += step
                if step < -self._max_difference:  # the sender has begun anew
                    out += self.flush()
            is_late = self._next is not None and self._number < self._next
            if (nal := self._join(plain)) and not is_late:
                insort(self._waiting, _WaitingNal(self._number, ts, nal), key=lambda e: e.number)
        for each in self._waiting if marker else ():
            each.is_marked |= each.ts == ts
        while self._waiting and self._is_due(self._waiting[0]):
            out += self._release()
        return out

    def settle(self) -> list[AccessUnit]:
        """Return the access unit that a marker bit has ended, if there is one."""
        return self._plain.settle()

    def flush(self) -> list[AccessUnit]:
        """Pass on all waiting NAL units, and return the remaining access units."""
        out = [unit for _ in range(len(self._waiting)) for unit in self._release()]
        self._fragments.clear()
        self._next = self._lossy_until = None
        return out + self._plain.flush()

    def _join(self, plain: bytes) -> bytes:
        """Collect fragments: return the NAL unit that this payload completes, or empty bytes."""
        if len(plain) < 3 or h265_nal_kind(plain) != _FRAGMENT:
            return plain
        if plain[2] & 0x80:
            self._fragments[:] = self._plain.header_of(plain)
        if self._fragments:
            self._fragments += plain[3:]
        if not plain[2] & 0x40:
            return b""
        nal, self._fragments = self._fragments, bytearray()
        return bytes(nal)

    def _is_due(self, first: _WaitingNal) -> bool:
        return (
            first.number == self._next
            or (self._next is None and h265_nal_kind(first.data) == H265NalKind.VPS)
            or self._waiting[-1].number - first.number >= self._max_difference
            or len(self._waiting) > _MAX_WAITING
            or sum(len(each.data) for each in self._waiting) > MAX_ACCESS_UNIT
        )

    def _release(self) -> list[AccessUnit]:
        nal, lost = self._waiting.pop(0), 0
        if self._next is not None and self._lossy_until is not None:
            lost = max(0, nal.number - self._next) if self._next <= self._lossy_until else 0
        self._next = nal.number + 1
        is_last = nal.is_marked and all(each.ts != nal.ts for each in self._waiting)
        may_lack_end = self._lossy_until is not None and self._next <= self._lossy_until
        return self._plain.push(nal.data, nal.ts, marker=is_last and not may_lack_end, lost=lost)
