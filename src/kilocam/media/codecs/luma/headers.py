"""Reads what the compiled decoder needs from parameter sets and slice headers (H.264 section 7.3).

`media.bitstream` stops before the scaling lists of a PPS and before the end of a slice header.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from functools import lru_cache
from typing import NamedTuple

from kilocam.media.bitstream import (
    BitReader,
    BitstreamError,
    H264NalKind,
    H264Pps,
    H264SliceKind,
    H264Sps,
    h264_nal_kind,
    parse_avc_config,
    parse_h264_pps,
    parse_h264_sps,
    unescape,
)

_MAIN, _HIGH = 77, 100
_MAX_MACROBLOCKS = 36_864
"""The largest picture of level 5.2 (table A-1), such as 4096x2304."""
_MAX_SET_BYTES = 1024
_MAX_HEADER_BYTES = 48
_MAX_QP = 51

type _Lists = tuple[bytes, bytes]
"""The scaling lists for intra luma in scan order: 4x4 and 8x8."""
_FLAT: _Lists = (bytes([16] * 16), bytes([16] * 64))
_DEFAULT: _Lists = (
    bytes((6, 13, 13, 20, 20, 20, 28, 28, 28, 28, 32, 32, 32, 37, 37, 42)),
    bytes((
        6, 10, 10, 13, 11, 13, 16, 16, 16, 16, 18, 18, 18, 18, 18, 23,
        23, 23, 23, 23, 23, 25, 25, 25, 25, 25, 25, 25, 27, 27, 27, 27,
        27, 27, 27, 27, 29, 29, 29, 29, 29, 29, 29, 31, 31, 31, 31, 31,
        31, 33, 33, 33, 33, 33, 36, 36, 36, 36, 38, 38, 38, 40, 40, 42,
    )),
)  # fmt: skip
"""Tables 7-3 and 7-4."""


@dataclass(frozen=True, slots=True)
class LumaCoding:
    """A picture parameter set, with the fields that `H264Pps` lacks."""

    pps: H264Pps
    deblocking_control: bool
    allows_8x8: bool
    weights: bytes
    """The scaling lists for intra luma in scan order: 16 values for 4x4, then 64 for 8x8."""


@dataclass(frozen=True, slots=True)
class LumaFormat:
    """The parameter sets of a stream that the compiled decoder supports."""

    length_size: int
    parameter_sets: tuple[bytes, ...]
    sps: H264Sps
    codings: Mapping[int, LumaCoding]
    """By the id of the PPS."""


class SliceStart(NamedTuple):
    """The header of an I slice."""

    first_mb: int
    qp: int
    coding: LumaCoding
    header_bytes: int


@lru_cache(maxsize=256)
def read_luma_format(config: bytes) -> LumaFormat | None:
    """Read the payload of `avcC`; None if it is invalid or not supported."""
    try:
        length_size, sets = parse_avc_config(config)
        if len(sets) < 2 or not all(0 < len(nal) <= _MAX_SET_BYTES for nal in sets):
            return None
        sps = parse_h264_sps(sets[0])
        if not _is_supported(sps) or any(h264_nal_kind(nal) != H264NalKind.PPS for nal in sets[1:]):
            return None
        lists = _sequence_lists(sets[0]) if sps.profile == _HIGH else None
        codings = [_read_coding(nal, sps, lists) for nal in sets[1:]]
    except BitstreamError:
        return None
    return LumaFormat(length_size, sets, sps, {coding.pps.id: coding for coding in codings})


def read_slice_start(nal: bytes, luma_format: LumaFormat) -> SliceStart | None:
    """Read the header of an IDR slice without emulation prevention; None if it is not supported.

    Raises:
        BitstreamError: it is truncated.
    """
    header, sps = nal[:_MAX_HEADER_BYTES], luma_format.sps
    bits = BitReader(header)
    is_reference = 0 < bits.u(8) >> 5 < 4  # forbidden_zero_bit and nal_ref_idc
    first_mb, kind, coding = bits.ue(), bits.ue(), luma_format.codings.get(bits.ue())
    if not is_reference or kind not in (H264SliceKind.I, H264SliceKind.I + 5) or coding is None:
        return None
    bits.u(sps.frame_num_bits)
    bits.ue()  # idr_pic_id
    if sps.poc_type == 0 or (sps.poc_type == 1 and not sps.delta_pic_order_always_zero):
        _ = bits.se() if sps.poc_type else bits.u(sps.poc_lsb_bits)
        if coding.pps.bottom_field_order:
            bits.se()
    bits.u(2)  # dec_ref_pic_marking()
    qp = coding.pps.init_qp + bits.se()
    if coding.deblocking_control and bits.ue() != 1:
        bits.skip_codes(2)  # slice_alpha_c0_offset_div2, slice_beta_offset_div2
    if not 0 <= qp <= _MAX_QP:
        return None
    return SliceStart(first_mb, qp, coding, len(header) - bits.left // 8)


def _is_supported(sps: H264Sps) -> bool:
    return (
        sps.profile in (_MAIN, _HIGH)
        and (sps.chroma_format, sps.bit_depth, sps.chroma_bit_depth) == (1, 8, 8)
        and sps.frame_mbs_only
        and not sps.cropped_left_or_top
        and sps.width_mbs * sps.height_map_units <= _MAX_MACROBLOCKS
    )


def _sequence_lists(nal: bytes) -> _Lists | None:
    """The scaling lists of an SPS of the High profile, if it has any."""
    bits = BitReader(unescape(nal)[4:])
    bits.skip_codes(4)  # id, chroma format and the two bit depths
    if bits.flag():
        raise BitstreamError("lossless coding is not supported")
    return _read_lists(bits, 8, _DEFAULT) if bits.flag() else None


def _read_coding(nal: bytes, sps: H264Sps, sequence_lists: _Lists | None) -> LumaCoding:
    pps = parse_h264_pps(nal)
    if not pps.cabac or pps.slice_groups > 1 or pps.redundant_pictures or pps.sps_id != sps.id:
        raise BitstreamError(f"picture parameter set {pps.id} is not supported")
    payload = unescape(nal)[1:].rstrip(b"\0")
    bits = BitReader(payload)
    for codes, flags in ((2, 2), (3, 3), (3, 0)):  # up to chroma_qp_index_offset
        bits.skip_codes(codes)
        bits.u(flags)
    deblocking_control = bits.flag()
    bits.u(2)  # constrained_intra_pred_flag, which has no effect on I slices, and redundancy
    allows_8x8, lists = False, sequence_lists or _FLAT
    trailing_bits = (payload[-1] & -payload[-1]).bit_length()
    if bits.left > trailing_bits:
        if sps.profile != _HIGH:
            raise BitstreamError(f"picture parameter set {pps.id} has fields of the High profile")
        allows_8x8 = bits.flag()
        if bits.flag():
            lists = _read_lists(bits, 8 if allows_8x8 else 6, sequence_lists or _DEFAULT)
    return LumaCoding(pps, deblocking_control, allows_8x8, b"".join(lists))


def _read_lists(bits: BitReader, count: int, fallback: _Lists) -> _Lists:
    """Read all scaling lists, and keep the first of each size (table 7-2)."""
    lists = {i: _read_list(bits, _DEFAULT[i // 6]) for i in range(count) if bits.flag()}
    return lists.get(0, fallback[0]), lists.get(6, fallback[1])


def _read_list(bits: BitReader, default: bytes) -> bytes:
    """Section 7.3.2.1.1.1."""
    values, value = bytearray(), 8
    while len(values) < len(default) and (value := (value + bits.se()) % 256):
        values.append(value)
    return bytes(values.ljust(len(default), values[-1:])) if values else default
