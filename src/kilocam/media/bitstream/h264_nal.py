"""H.264 NAL units: types, framing and emulation prevention (sections 7.3, 7.4.1, annex B).

A NAL unit includes its one-byte header and the emulation prevention bytes, but no start code or
length.
"""

from collections.abc import Iterable
from enum import IntEnum

from kilocam.media.bitstream.errors import BitstreamError

_START = b"\x00\x00\x01"


class H264NalKind(IntEnum):
    """nal_unit_type, table 7-1; types not listed are plain integers."""

    SLICE = 1
    PARTITION_A = 2
    IDR = 5
    SEI = 6
    SPS = 7
    PPS = 8
    DELIMITER = 9
    END_OF_SEQUENCE = 10
    END_OF_STREAM = 11
    FILLER = 12


def h264_nal_kind(nal: bytes) -> int:
    """nal_unit_type of a non-empty NAL unit."""
    return nal[0] & 0x1F


def is_picture(kind: int) -> bool:
    """Whether a NAL unit of this type is part of the primary coded picture."""
    return 1 <= kind <= H264NalKind.IDR


def split_annex_b(data: bytes) -> list[bytes]:
    """Split data at start codes of three or four bytes (annex B).

    Data before the first start code counts as a NAL unit, too. Some cameras omit that start code in
    RTP payloads. Trailing zero bytes are removed, and empty NAL units are skipped.
    """
    if _START not in data:
        return [data] if data else []
    return [nal for part in data.split(_START) if (nal := part.rstrip(b"\x00"))]


def split_avcc(data: bytes, length_size: int = 4) -> list[bytes]:
    """Split a sample with length fields into NAL units (ISO/IEC 14496-15 section 5.3.4.2).

    Raises:
        BitstreamError: a length exceeds the sample.
    """
    nals = []
    pos = 0
    while pos < len(data):
        start = pos + length_size
        end = start + int.from_bytes(data[pos:start], "big")
        if start > len(data) or end > len(data):
            raise BitstreamError(f"NAL unit at offset {pos} reaches beyond the sample")
        if end > start:
            nals.append(data[start:end])
        pos = end
    return nals


def join_avcc(nals: Iterable[bytes]) -> bytes:
    """Join NAL units to a sample, each after a four-byte length."""
    return b"".join(part for nal in nals for part in (len(nal).to_bytes(4, "big"), nal))


def unescape(data: bytes) -> bytes:
    """Remove emulation prevention: 00 00 03 becomes 00 00 (section 7.4.1)."""
    return data.replace(b"\x00\x00\x03", b"\x00\x00")


def escape(data: bytes) -> bytes:
    """Add emulation prevention, so that 00 00 00, 00 00 01 and 00 00 02 do not occur."""
    out = bytearray()
    zeros = 0
    for byte in data:
        if zeros >= 2 and byte <= 3:
            out.append(3)
            zeros = 0
        out.append(byte)
        zeros = zeros + 1 if byte == 0 else 0
    if data.endswith(b"\x00"):
        out.append(3)  # a NAL unit must not end with a zero byte
    return bytes(out)
