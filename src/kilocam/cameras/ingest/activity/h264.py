"""Recognises key frames of H.264 and measures activity, from packet headers only.

Size x 2^(QP/6) of P-frames distinguishes a quiet scene from a busy one even with a constant bit
rate, where the size alone does not (measured: docs/design/analysis.md). The quantiser is in the
first 40 bytes of a slice, so nothing is decoded. A few P-frames of each GOP are enough.
"""

from kilocam.cameras.ingest.activity.frame_complexity import (
    BEGIN,
    KEY,
    OTHER,
    UNDECIDED,
    ActivityMeter,
    SkippablePackets,
)
from kilocam.cameras.ingest.activity.slice_qp import H264QpReader

HEAD_BYTES = 40

_SLICE, _IDR, _SPS, _PPS, _STAP_A, _FU_A = 1, 5, 7, 8, 24, 28
_START_CODE = 0
_SLICE_HEADS = tuple(bytes((first & 0xE0 | _SLICE,)) for first in range(256))
"""The NAL header of a slice, by the first byte of its fragments."""
_RELEVANT = (_START_CODE, _SLICE, _IDR, _SPS, _PPS, _STAP_A, _FU_A)
"""NAL unit types to read. Others are ignored, as SEI may precede each frame."""
_SKIPPABLE = SkippablePackets(
    slices=frozenset(head for head in range(256) if head & 31 == _SLICE),
    fragments=frozenset(head for head in range(256) if head & 31 == _FU_A),
    header=1,
    parts=frozenset(head for head in range(256) if head & 31 == _SLICE),
    silent=frozenset(head for head in range(256) if head & 31 not in _RELEVANT),
)


class H264ActivityMeter(ActivityMeter):
    """Reads the first packets of each access unit of an H.264 track."""

    __slots__ = ("_key_aggregate", "_pps", "_sps")

    skippable = _SKIPPABLE

    def __init__(self) -> None:
        super().__init__()
        self._sps = self._pps = b""
        self._key_aggregate = b""
        """The aggregate before the last key frame; cameras repeat it with each key frame."""

    def continues(self, head: bytes) -> bool:
        """See `ActivityMeter`; only the first slice of a frame begins with a set bit."""
        if head[:1] and head[0] & 31 == _FU_A:
            return len(head) > 2 and head[1] & 0x80 != 0 and _is_later(head[1:])
        return _is_later(head)

    def classify(self, data: bytes, body: int, end: int, *, packed: bool = False) -> int:
        """See `ActivityMeter`.

        With `packed` the data comes from another packet. Packets within packets are not unpacked a
        second time: RFC 6184 section 5.7 forbids them, and they could cause deep recursion.
        """
        if body >= end:
            return UNDECIDED
        kind = data[body] & 31
        if kind == _SLICE:
            head_end = body + HEAD_BYTES
            return self._slice(data[body : head_end if head_end < end else end])
        if kind == _FU_A and end - body > 2:  # FU indicator and FU header
            header = data[body + 1]
            if header & 31 == _IDR:
                return self._key()
            if header & 0x80 and header & 31 == _SLICE:
                head_end = body + 1 + HEAD_BYTES
                start = data[body + 2 : head_end if head_end < end else end]
                return self._slice(_SLICE_HEADS[data[body]] + start)
            return OTHER if header & 31 == _SLICE else UNDECIDED
        if kind == _IDR:
            return self._key()
        if kind in (_SPS, _PPS):
            return self._parameters(kind, data[body:end])
        if packed:
            return UNDECIDED
        if kind == _STAP_A:
            return self._aggregate(data, body, end)
        if kind == _START_CODE and data[body : body + 3] in (b"\0\0\1", b"\0\0\0"):
            return self._annex_b(data[body:end])
        return UNDECIDED

    def _aggregate(self, data: bytes, body: int, end: int) -> int:
        if data[body:end] == self._key_aggregate:
            self._key()
            return BEGIN
        result, pos = UNDECIDED, body + 1
        while pos + 2 < end:
            size = data[pos] << 8 | data[pos + 1]
            if size == 0:  # padding (quirk 29)
                break
            nal_result = self.classify(data, pos + 2, min(pos + 2 + size, end), packed=True)
            result = _stronger(result, nal_result)
            pos += 2 + size
        self._key_aggregate = data[body:end] if result == BEGIN else b""
        return result

    def _annex_b(self, payload: bytes) -> int:
        """Read a payload with start codes (quirk 30), one NAL unit after the other."""
        result = UNDECIDED
        for nal in payload.split(b"\0\0\1"):
            result = _stronger(result, self.classify(nal, 0, len(nal), packed=True))
        return result

    def _parameters(self, kind: int, nal: bytes) -> int:
        if kind == _SPS:
            if nal != self._sps:
                self._sps = nal
                self._update_reader()
            self._key()
            return BEGIN
        if nal != self._pps:
            self._pps = nal
            self._update_reader()
        return UNDECIDED

    def _update_reader(self) -> None:
        self._key_aggregate = b""
        self._reader = H264QpReader(self._sps, self._pps) if self._sps and self._pps else None


def _is_later(nal: bytes) -> bool:
    return len(nal) > 1 and nal[0] & 31 in (_SLICE, _IDR) and nal[1] < 0x80


def _stronger(one: int, other: int) -> int:
    """Combine NAL units of a packet: a slice decides, and parameter sets make it a key frame."""
    if KEY in (one, other) or {one, other} == {BEGIN, OTHER}:
        return KEY
    return max(one, other)
