"""H.265 NAL units and access units (ITU-T H.265 sections 7.3.1 and 7.4.2).

A NAL unit includes its two-byte header and the emulation prevention bytes, but no start code or
length. Layers above the base layer (annexes F to I) are not supported.
"""

from collections.abc import Iterable
from enum import IntEnum


class H265NalKind(IntEnum):
    """nal_unit_type, table 7-1; types not listed are plain integers."""

    TRAIL_R = 1
    BLA_W_LP = 16
    IDR_W_RADL = 19
    IDR_N_LP = 20
    CRA = 21
    VPS = 32
    SPS = 33
    PPS = 34
    DELIMITER = 35


_LEADING = frozenset({32, 33, 34, 35, 39, 41, 42, 43, 44, *range(48, 56)})


def h265_nal_kind(nal: bytes) -> int:
    """nal_unit_type of a non-empty NAL unit."""
    return nal[0] >> 1 & 63


def is_h265_base(nal: bytes) -> bool:
    """Whether a NAL unit has a complete, valid header and belongs to the base layer.

    See section 7.3.1.2.
    """
    return len(nal) > 1 and not nal[0] & 1 and 0 < nal[1] < 8


def is_h265_picture(kind: int) -> bool:
    """Whether a NAL unit of this type is part of a coded picture (0 to 31, table 7-1)."""
    return 0 <= kind < 32


def is_h265_key(nals: Iterable[bytes]) -> bool:
    """Whether decoding can start at this access unit."""
    return any(is_irap(h265_nal_kind(nal)) for nal in nals)


def is_irap(kind: int) -> bool:
    """Whether decoding can start at a slice of this type: BLA, IDR or CRA (16 to 21, table 7-1).

    After a CRA or BLA, decoders skip the pictures that depend on earlier ones (RASL).
    """
    return H265NalKind.BLA_W_LP <= kind <= H265NalKind.CRA


def is_h265_leading(kind: int) -> bool:
    """Whether a NAL unit of this type after a picture starts the next access unit.

    See section 7.4.2.4.4.
    """
    return kind in _LEADING


def is_h265_first_slice(nal: bytes) -> bool:
    """Whether this is a slice with first_slice_segment_in_pic_flag set (section 7.3.6.1)."""
    return len(nal) > 2 and is_h265_picture(h265_nal_kind(nal)) and nal[2] >= 0x80
