"""Recognises key frames of H.265 and measures activity, from packet headers only.

`h264.py` explains the method. RFC 7798 section 4.4 defines the packets.
"""

from collections.abc import Iterable

from kilocam.cameras.ingest.activity.frame_complexity import (
    BEGIN,
    NO_SKIPPABLE_PACKETS,
    OTHER,
    UNDECIDED,
    ActivityMeter,
    SkippablePackets,
)
from kilocam.cameras.ingest.activity.slice_qp import H265QpReader
from kilocam.media.bitstream import (
    H265NalKind,
    h265_nal_kind,
    is_h265_base,
    is_h265_picture,
    is_irap,
    split_annex_b,
)
from kilocam.media.rtsp import split_aggregate
from kilocam.media.rtsp.decoding_order import split_numbered

HEAD_BYTES = 64
"""The slice header lists reference pictures, so it is longer than that of H.264."""
_AGGREGATE, _FRAGMENT = 48, 49
_TRAILING = range(10)
"""NAL unit types of slices outside of key frames; types 10 to 15 are reserved."""
_START_CODE = b"\0\0\1"


class H265ActivityMeter(ActivityMeter):
    """Reads the first packets of each access unit of an H.265 track."""

    __slots__ = ("_pps", "_sps")

    skippable = SkippablePackets(
        # With type 0 the first byte may belong to a start code, so `classify` handles it.
        slices=frozenset(kind << 1 for kind in _TRAILING if kind),
        fragments=frozenset((_FRAGMENT << 1,)),
        header=2,
        parts=frozenset(mark | kind for mark in (0, 0x40, 0x80, 0xC0) for kind in _TRAILING),
        silent=frozenset(),  # any packet may contain a start code (quirk 30)
    )

    def __init__(self) -> None:
        super().__init__()
        self._sps = self._pps = b""

    def continues(self, head: bytes) -> bool:
        """See `ActivityMeter`; the first slice has first_slice_segment_in_pic_flag set."""
        if len(head) < 4:
            return False
        if head[0] >> 1 & 63 == _FRAGMENT:
            return head[2] & 0x80 != 0 and is_h265_picture(head[2] & 63) and head[3] < 0x80
        return is_h265_picture(head[0] >> 1 & 63) and head[2] < 0x80

    def classify(self, data: bytes, body: int, end: int) -> int:
        """See `ActivityMeter`: VPS and SPS precede a key frame, the first fragment decides for all.

        Packets within packets are not unpacked.
        """
        if end - body < 3:
            return UNDECIDED
        kind = data[body] >> 1 & 63
        if kind == _FRAGMENT:
            return self._fragment(data, body, end)
        if kind == _AGGREGATE:
            return self._aggregate(split_aggregate(data[body:end], 2))
        if data[body + 1] == 0 or (
            kind >= H265NalKind.VPS and data.find(_START_CODE, body, end) >= 0
        ):
            return self._aggregate(split_annex_b(data[body:end]))  # quirk 30
        if is_h265_picture(kind):
            end = min(end, body + HEAD_BYTES)
        return self._unit(data[body:end])

    def _fragment(self, data: bytes, body: int, end: int) -> int:
        """Read a fragment; only the first one has the start of the NAL unit."""
        kind = data[body + 2] & 63
        if not data[body + 2] & 0x80:
            return OTHER if is_h265_picture(kind) else UNDECIDED
        if not is_h265_picture(kind):
            return BEGIN if kind in (H265NalKind.VPS, H265NalKind.SPS) else UNDECIDED
        header = bytes((data[body] & 0x81 | kind << 1, data[body + 1]))
        return self._unit(header + data[body + 3 : min(end, body + 1 + HEAD_BYTES)])

    def _aggregate(self, nals: Iterable[bytes]) -> int:
        """Read several NAL units of a packet: the first slice decides."""
        result = UNDECIDED
        for nal in nals:
            nal_result = self._unit(nal)
            if nal_result not in (BEGIN, UNDECIDED):
                return nal_result
            result = max(result, nal_result)
        return result

    def _unit(self, nal: bytes) -> int:
        if not is_h265_base(nal):
            return UNDECIDED
        kind = h265_nal_kind(nal)
        if is_irap(kind):
            return self._key()
        if is_h265_picture(kind):
            return self._slice(nal[:HEAD_BYTES]) if kind in _TRAILING else OTHER
        if kind == H265NalKind.SPS and nal != self._sps:
            self._sps = nal
            self._update_reader()
        elif kind == H265NalKind.PPS and nal != self._pps:
            self._pps = nal
            self._update_reader()
        return BEGIN if kind in (H265NalKind.VPS, H265NalKind.SPS) else UNDECIDED

    def _update_reader(self) -> None:
        self._reader = H265QpReader(self._sps, self._pps) if self._sps and self._pps else None


class NumberedH265ActivityMeter(H265ActivityMeter):
    """For packets with decoding order numbers; `sets` are the parameter sets of the SDP."""

    __slots__ = ()

    skippable = NO_SKIPPABLE_PACKETS  # only `classify` knows where the numbers stand

    def __init__(self, sets: Iterable[bytes]) -> None:
        super().__init__()
        self._aggregate(sets)

    def continues(self, head: bytes) -> bool:
        """See `ActivityMeter`."""
        return super().continues(b"".join(plain for _, plain in split_numbered(head)))

    def classify(self, data: bytes, body: int, end: int) -> int:
        """See `ActivityMeter`."""
        parts = [plain for _, plain in split_numbered(data[body:end])]
        if len(parts) == 1:
            return super().classify(parts[0], 0, len(parts[0]))
        return self._aggregate(parts)
