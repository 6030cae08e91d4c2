"""The H.265 decoder configuration record of MP4, `hvcC`."""

import struct
from collections.abc import Sequence

from kilocam.media.bitstream.errors import BitstreamError
from kilocam.media.bitstream.h265_nal import H265NalKind, h265_nal_kind
from kilocam.media.bitstream.h265_sps import parse_h265_sps

_SETS = (H265NalKind.VPS, H265NalKind.SPS, H265NalKind.PPS)
_MAX_SET_BYTES = 0xFFFF
_HEAD = 23
"""Size of the record before its arrays."""


def build_h265_config(parameter_sets: Sequence[bytes], *, complete: bool = False) -> bytes:
    """Build the payload of an `hvcC` box (ISO/IEC 14496-15 section 8.3.3.1).

    With `complete` it says that the samples need no other parameter sets, as `hvc1` demands.

    Raises:
        BitstreamError: a type of parameter set is missing, unreadable or too long.
    """
    groups = [[nal for nal in parameter_sets if h265_nal_kind(nal) == kind] for kind in _SETS]
    if not all(groups):
        raise BitstreamError("VPS, SPS or PPS is missing")
    if any(len(nal) > _MAX_SET_BYTES for nals in groups for nal in nals):
        raise BitstreamError("a parameter set is larger than the record can hold")
    sps = parse_h265_sps(groups[1][0])
    head = struct.pack(
        ">B12sHBBBBHBB",
        1,
        sps.profile,
        0xF000,  # min_spatial_segmentation_idc: unknown
        0xFC,  # parallelismType: unknown
        0xFC | sps.chroma_format,
        0xF8 | sps.luma_bits - 8 & 7,
        0xF8 | sps.chroma_bits - 8 & 7,
        0,  # avgFrameRate: unspecified
        sps.sub_layers << 3 | sps.nested << 2 | 3,  # lengths of four bytes
        len(_SETS),
    )
    arrays = []
    for kind, nals in zip(_SETS, groups, strict=True):
        arrays.append(struct.pack(">BH", complete << 7 | kind, len(nals)))
        arrays += [len(nal).to_bytes(2, "big") + nal for nal in nals]
    return head + b"".join(arrays)


def parse_h265_config(data: bytes) -> tuple[int, tuple[bytes, ...]]:
    """Parse an `hvcC` payload: size of the samples' length fields, and the parameter sets.

    Raises:
        BitstreamError: the record is invalid or truncated.
    """
    if len(data) < _HEAD or data[0] != 1:
        raise BitstreamError("hvcC record is truncated")
    sets: list[bytes] = []
    pos = _HEAD
    for _ in range(data[_HEAD - 1]):
        count = int.from_bytes(data[pos + 1 : pos + 3], "big")
        pos += 3
        if pos > len(data):
            raise BitstreamError("hvcC record is truncated")
        for _ in range(count):
            end = pos + 2 + int.from_bytes(data[pos : pos + 2], "big")
            if end > len(data) or end == pos + 2:
                raise BitstreamError("hvcC record is truncated")
            sets.append(data[pos + 2 : end])
            pos = end
    return (data[21] & 3) + 1, tuple(nal for nal in sets if h265_nal_kind(nal) in _SETS)
