"""H.264 access units: where they start (section 7.4.1.2.4), and which ones are key frames."""

from collections.abc import Iterable, Sequence

from kilocam.media.bitstream.errors import BitstreamError
from kilocam.media.bitstream.h264_nal import H264NalKind, h264_nal_kind, is_picture, unescape
from kilocam.media.bitstream.h264_slice import H264SliceKind, h264_slice_kind

_LEADING = frozenset({6, 7, 8, 9, 14, 15, 16, 17, 18})
"""NAL unit types that precede their picture."""

_RECOVERY_POINT = 6
"""payloadType of the recovery point SEI message (section D.1.8)."""


def is_leading(kind: int) -> bool:
    """Whether a NAL unit of this type after a picture starts the next access unit."""
    return kind in _LEADING


def is_first_slice(nal: bytes) -> bool:
    """Whether this is a slice with first_mb_in_slice 0, which is coded as a single 1 bit."""
    return len(nal) > 1 and h264_nal_kind(nal) in (1, 2, 5) and nal[1] >= 0x80


def is_idr(nals: Iterable[bytes]) -> bool:
    """Whether an access unit is an IDR picture."""
    return any(h264_nal_kind(nal) == H264NalKind.IDR for nal in nals)


def is_key(nals: Sequence[bytes], *, recovery_points: bool = False) -> bool:
    """Whether decoding can start at this access unit.

    Args:
        nals: the access unit.
        recovery_points: also accept replacements for IDR pictures. These are recovery points (open
            GOPs, intra refresh), after which pictures may take some frames to be complete, and
            intra slices after an SPS.
    """
    if is_idr(nals):
        return True
    if not recovery_points:
        return False
    if any(_has_recovery_point(nal) for nal in nals):
        return True
    slices = [nal for nal in nals if is_picture(h264_nal_kind(nal))]
    has_sps = any(h264_nal_kind(nal) == H264NalKind.SPS for nal in nals)
    return has_sps and bool(slices) and all(_is_intra(nal) for nal in slices)


def _is_intra(nal: bytes) -> bool:
    try:
        return h264_slice_kind(nal) in (H264SliceKind.I, H264SliceKind.SI)
    except BitstreamError:
        return False


def _has_recovery_point(nal: bytes) -> bool:
    if h264_nal_kind(nal) != H264NalKind.SEI:
        return False
    data = unescape(nal[1:])
    pos = 0
    while pos + 2 < len(data):
        kind, pos = _sei_number(data, pos)
        size, pos = _sei_number(data, pos)
        if kind == _RECOVERY_POINT:
            return True
        pos += size
    return False


def _sei_number(data: bytes, pos: int) -> tuple[int, int]:
    """Read a payload type or size: bytes of 255 and a last byte (section 7.3.2.3.1)."""
    value = 0
    while pos < len(data):
        value += data[pos]
        pos += 1
        if data[pos - 1] != 255:
            break
    return value, pos
