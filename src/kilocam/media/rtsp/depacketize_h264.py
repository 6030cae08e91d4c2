"""H.264 depacketizer (RFC 6184); `depacketize_nal.py` has the code shared with H.265."""

from collections.abc import Sequence
from functools import lru_cache

from kilocam.media.bitstream import (
    BitstreamError,
    H264NalKind,
    h264_nal_kind,
    is_first_slice,
    is_key,
    is_leading,
    is_picture,
    parse_h264_pps,
    parse_h264_sps,
    split_annex_b,
)
from kilocam.media.rtsp.depacketize import UnitKind, format_parameters
from kilocam.media.rtsp.depacketize_nal import (
    MAX_ACCESS_UNIT,
    START_CODE,
    NalDepacketizer,
    split_aggregate,
    sprop_nals,
)

_STAP_A, _FU_A = 24, 28


def is_key_start(payload: bytes) -> bool:
    """Whether an RTP payload starts the access unit of an H.264 key frame.

    This is true for an SPS or IDR slice, alone or in a STAP-A, and for the first fragment of an IDR
    slice.
    """
    if not payload:
        return False
    kind = payload[0] & 31
    if kind == _FU_A:
        return len(payload) > 1 and payload[1] & 0x80 != 0 and payload[1] & 31 == H264NalKind.IDR
    if kind == _STAP_A:
        return any(
            nal[0] & 31 in (H264NalKind.SPS, H264NalKind.IDR) for nal in split_aggregate(payload, 1)
        )
    if kind in (0, H264NalKind.SEI, H264NalKind.DELIMITER) and START_CODE in payload:  # quirk 30
        return any(
            nal[0] & 31 in (H264NalKind.SPS, H264NalKind.IDR) for nal in split_annex_b(payload)
        )
    return kind in (H264NalKind.SPS, H264NalKind.IDR)


@lru_cache(maxsize=256)  # each connection reads the same SDP again
def sprop_parameter_sets(fmtp: str) -> tuple[bytes, ...]:
    """The readable parameter sets of an SDP; some are missing, invalid or Annex B (quirk 26)."""
    nals = sprop_nals(format_parameters(fmtp).get("sprop-parameter-sets", ""))
    return tuple(nal for nal in nals if _is_readable(nal))


def _is_readable(nal: bytes) -> bool:
    for parse in (parse_h264_sps, parse_h264_pps):
        try:
            parse(nal)
        except BitstreamError:
            continue
        return True
    return False


class H264Depacketizer(NalDepacketizer):
    """Combines H.264 NAL units to access units.

    Args:
        track: index of the track.
        fmtp: SDP parameters, for `sprop-parameter-sets`.
        max_bytes: a larger access unit is returned early and marked as damaged (quirk 32).
    """

    __slots__ = ()

    unit_kind = UnitKind.H264
    header_bytes = 1
    set_kinds = (H264NalKind.SPS, H264NalKind.PPS)
    key_start_kinds = (H264NalKind.DELIMITER, H264NalKind.SPS)
    aggregate, fragment = _STAP_A, _FU_A
    kind = staticmethod(h264_nal_kind)
    is_picture = staticmethod(is_picture)
    is_leading = staticmethod(is_leading)
    is_first_slice = staticmethod(is_first_slice)

    def __init__(self, track: int, fmtp: str = "", *, max_bytes: int = MAX_ACCESS_UNIT) -> None:
        super().__init__(track, sprop_parameter_sets(fmtp), max_bytes=max_bytes)

    @staticmethod
    def header_of(fragment: bytes) -> bytes:
        """Rebuild a NAL unit's header from its first fragment (RFC 6184 section 5.8)."""
        return bytes((fragment[0] & 0xE0 | fragment[1] & 31,))

    @staticmethod
    def is_nal(nal: bytes) -> bool:
        """Whether this is a NAL unit: types from 24 on are RTP packet types (RFC 6184 table 1)."""
        return 1 <= nal[0] & 31 <= 23

    @staticmethod
    def is_later_slice(nal: bytes) -> bool:
        """Whether this is a slice, but not its picture's first. A truncated slice counts as later.

        In a first slice the bit after the header is set, which encodes first_mb_in_slice = 0.
        """
        return nal[0] & 31 in (H264NalKind.SLICE, H264NalKind.IDR) and nal[1:2] < b"\x80"

    @staticmethod
    def is_key(nals: Sequence[bytes]) -> bool:
        """Whether decoding can start here. Recovery points count, as some cameras send no IDR."""
        return is_key(nals, recovery_points=True)
