"""The H.264 decoder configuration record of MP4, `avcC` (ISO/IEC 14496-15 section 5.3.3.1)."""

from collections.abc import Sequence

from kilocam.media.bitstream.errors import BitstreamError
from kilocam.media.bitstream.h264_nal import H264NalKind, h264_nal_kind
from kilocam.media.bitstream.h264_sps import parse_h264_sps

_WITH_CHROMA = (100, 110, 122, 144)


def build_avc_config(parameter_sets: Sequence[bytes]) -> bytes:
    """Build the payload of an `avcC` box for samples with four-byte lengths.

    Args:
        parameter_sets: SPS and PPS, at least one of each.

    Raises:
        BitstreamError: a type is missing, or the first SPS is unreadable.
    """
    sequence = [nal for nal in parameter_sets if h264_nal_kind(nal) == H264NalKind.SPS][:31]
    picture = [nal for nal in parameter_sets if h264_nal_kind(nal) == H264NalKind.PPS][:255]
    if not sequence or not picture:
        raise BitstreamError("SPS or PPS is missing; one parameter set of each is needed")
    first = parse_h264_sps(sequence[0])
    record = bytearray((1, first.profile, first.constraints, first.level, 0xFF))
    for mark, sets in ((0xE0, sequence), (0, picture)):
        record.append(mark | len(sets))
        for nal in sets:
            record += len(nal).to_bytes(2, "big") + nal
    if first.profile in _WITH_CHROMA:
        depths = (0xF8 | (first.bit_depth - 8), 0xF8 | (first.chroma_bit_depth - 8))
        record += bytes((0xFC | first.chroma_format, *depths, 0))
    return bytes(record)


def parse_avc_config(record: bytes) -> tuple[int, tuple[bytes, ...]]:
    """Parse an `avcC` payload: size of the samples' length fields, and the parameter sets.

    Raises:
        BitstreamError: the record is invalid or truncated.
    """
    if len(record) < 7 or record[0] != 1:
        raise BitstreamError("no avcC record of version 1")
    sets: list[bytes] = []
    pos = 5
    for mask in (0x1F, 0xFF):
        if pos >= len(record):
            raise BitstreamError("avcC record is truncated")
        count, pos = record[pos] & mask, pos + 1
        for _ in range(count):
            start = pos + 2
            pos = start + int.from_bytes(record[start - 2 : start], "big")
            if start > len(record) or pos > len(record):
                raise BitstreamError("avcC record is truncated")
            sets.append(record[start:pos])
    return (record[4] & 3) + 1, tuple(sets)
