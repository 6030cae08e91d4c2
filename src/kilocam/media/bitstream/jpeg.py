"""Marker segments of JPEG pictures (ITU-T T.81 annex B), and the example tables of annex K."""

from collections.abc import Iterable
from functools import lru_cache

from kilocam.media.bitstream.errors import BitstreamError

START_OF_IMAGE, END_OF_IMAGE = b"\xff\xd8", b"\xff\xd9"
SOF0, DHT, SOS, DQT, DRI = 0xC0, 0xC4, 0xDA, 0xDB, 0xDD
FRAME_MARKERS = frozenset(range(0xC0, 0xD0)) - {DHT, 0xC8, 0xCC}
"""Markers of the frame headers of all coding processes (table B.1)."""
_WITHOUT_LENGTH = frozenset({0x01, *range(0xD0, 0xDA)})
_MAX_STEPS = 4096
"""Segments and fill bytes in a header. It limits the work for bytes that are no picture."""
_LUMA = bytes.fromhex(
    "100b0c0e0c0a100e0d0e1211101318281a181616183123251d283a333d3c3933"
    "383740485c4e404457453738506d51575f626768673e4d71797064785c656763"
)
_CHROMA = bytes.fromhex("1112121815182f1a1a2f6342384263") + b"\x63" * 49
"""Tables K.1 and K.2 in zigzag order."""
HUFFMAN_TABLES = tuple(
    bytes.fromhex(table)
    for table in (
        "0000010501010101010100000000000000000102030405060708090a0b",
        "0100030101010101010101010000000000000102030405060708090a0b",
        "100002010303020403050504040000017d01020300041105122131410613516107227114328191a1082342b1c1"
        "1552d1f02433627282090a161718191a25262728292a3435363738393a434445464748494a535455565758595a"
        "636465666768696a737475767778797a838485868788898a92939495969798999aa2a3a4a5a6a7a8a9aab2b3b4"
        "b5b6b7b8b9bac2c3c4c5c6c7c8c9cad2d3d4d5d6d7d8d9dae1e2e3e4e5e6e7e8e9eaf1f2f3f4f5f6f7f8f9fa",
        "110002010204040304070504040001027700010203110405213106124151076171132232810814429"
        "1a1b1c109233352f0156272d10a162434e125f11718191a262728292a35363738393a434445464748494a53545"
        "5565758595a636465666768696a737475767778797a82838485868788898a92939495969798999aa2a3a4a5a6a"
        "7a8a9aab2b3b4b5b6b7b8b9bac2c3c4c5c6c7c8c9cad2d3d4d5d6d7d8d9dae2e3e4e5e6e7e8e9eaf2f3f4f5f6f"
        "7f8f9fa",
    )
)
"""Tables K.3 to K.6, each with its class and number in front, as in a DHT segment."""


def jpeg_segment(marker: int, content: bytes) -> bytes:
    """A marker segment: marker, length and content."""
    return bytes((0xFF, marker)) + (len(content) + 2).to_bytes(2, "big") + content


def jpeg_segments(data: bytes) -> tuple[list[bytes], int]:
    """The marker segments at the start of `data`, and the position after them.

    They end with the scan header, or before bytes that are no complete segment.
    """
    segments: list[bytes] = []
    pos = 0
    for _ in range(_MAX_STEPS):
        if pos + 4 > len(data) or data[pos] != 0xFF:
            break
        marker = data[pos + 1]
        if marker == 0xFF or marker in _WITHOUT_LENGTH:
            pos += 1 if marker == 0xFF else 2
            continue
        end = pos + 2 + int.from_bytes(data[pos + 2 : pos + 4], "big")
        if not marker or not pos + 4 <= end <= len(data):
            break
        segments.append(data[pos:end])
        pos = end
        if marker == SOS:
            break
    return segments, pos


def split_jpeg(picture: bytes) -> tuple[list[bytes], bytes]:
    """The segments of a picture up to its first scan header, and all bytes after them.

    Raises:
        BitstreamError: it is no JPEG picture, or its header is truncated.
    """
    segments, end = jpeg_segments(picture)
    if not picture.startswith(START_OF_IMAGE) or not segments or segments[-1][1] != SOS:
        raise BitstreamError("not a JPEG picture")
    return segments, picture[end:]


def jpeg_frame_header(segments: Iterable[bytes]) -> bytes:
    """The frame header among segments; empty if there is none."""
    return next((each for each in segments if len(each) > 9 and each[1] in FRAME_MARKERS), b"")


def jpeg_size(segments: Iterable[bytes]) -> tuple[int, int]:
    """Width and height from the frame header; 0 without one."""
    header = jpeg_frame_header(segments)
    return int.from_bytes(header[7:9], "big"), int.from_bytes(header[5:7], "big")


@lru_cache(maxsize=128)
def scaled_quantisation_tables(quality: int) -> tuple[bytes, bytes]:
    """The tables for luma and chroma at a quality of 1 to 99 (RFC 2435 section 4.2).

    Cameras also send 0 and 100 (quirk 36); these get the nearest tables.
    """
    quality = min(max(quality, 1), 99)
    scale = 5000 // quality if quality < 50 else 200 - 2 * quality
    luma, chroma = (
        bytes(min(max((value * scale + 50) // 100, 1), 255) for value in table)
        for table in (_LUMA, _CHROMA)
    )
    return luma, chroma
