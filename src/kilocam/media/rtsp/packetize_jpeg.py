"""Converts JPEG pictures to RTP payloads (RFC 2435), for the simulator and snapshot addresses."""

from kilocam.media.bitstream.jpeg import (
    DHT,
    DQT,
    DRI,
    HUFFMAN_TABLES,
    SOF0,
    jpeg_frame_header,
    jpeg_size,
    split_jpeg,
)
from kilocam.media.rtsp.depacketize_jpeg import (
    CHANGING_Q,
    JPEG_EXTENSION,
    JPEG_HEADER,
    RESTART_TYPES,
    SCAN_HEADER,
)
from kilocam.media.rtsp.packetize import MAX_PAYLOAD

_MAX_SIDE = 2040
_TYPES = {b"\x21\x11\x11": 0, b"\x22\x11\x11": 1}
"""RTP/JPEG types by the sampling factors of the components."""
_MAX_FILE_PAYLOAD = 60_000
_TABLE_BYTES = 65


def packetize_jpeg(picture: bytes, max_payload: int = MAX_PAYLOAD) -> tuple[bytes, list[bytes]]:
    """The RTP header extension for the first packet, and the payloads of one picture.

    The extension is empty unless the picture has a header that RFC 2435 cannot describe.

    Raises:
        BitstreamError: it is no JPEG picture.
    """
    segments, scan = split_jpeg(picture)
    frame, (width, height) = jpeg_frame_header(segments), jpeg_size(segments)
    tables, kind = _tables(segments), _TYPES.get(frame[11::3])
    fits = all(side <= _MAX_SIDE and not side % 8 for side in (width, height))
    if kind is None or not (fits and tables and frame[1] == SOF0 and _has_usual_coding(segments)):
        header = b"".join(each for each in segments if each[1] <= DRI)  # without comments
        header += b"\xff" * (-len(header) % 4)
        extension = JPEG_EXTENSION + (len(header) // 4).to_bytes(2, "big") + header
        return extension, _fragments(bytes((1, CHANGING_Q, 0, 0)), bytes(4), scan, max_payload)
    restart = next((each[4:6] + b"\xff\xff" for each in segments if each[1] == DRI), b"")
    kind += RESTART_TYPES.start if restart else 0
    header = bytes((kind, CHANGING_Q, width // 8, height // 8)) + restart
    return b"", _fragments(header, len(tables).to_bytes(4, "big") + tables, scan, max_payload)


def packetize_jpeg_file(picture: bytes) -> list[bytes]:
    """Payloads that hold a whole file below 16 MiB in place of the scan, so that no byte changes.

    No scan can begin like a file, so `JpegDepacketizer` tells them apart.
    """
    return _fragments(bytes(4), b"", picture, _MAX_FILE_PAYLOAD)


def _fragments(header: bytes, tables: bytes, scan: bytes, max_payload: int) -> list[bytes]:
    payloads: list[bytes] = []
    pos = 0
    while pos < len(scan):
        front = pos.to_bytes(JPEG_HEADER // 2, "big") + header + (b"" if pos else tables)
        end = pos + max(1, max_payload - len(front))
        payloads.append(front + scan[pos:end])
        pos = end
    return payloads


def _tables(segments: list[bytes]) -> bytes:
    """The tables of luma and chroma; empty unless there are two such tables of eight bits."""
    data = b"".join(each[4:] for each in segments if each[1] == DQT)
    known = {data[at]: data[at + 1 : at + _TABLE_BYTES] for at in range(0, len(data), _TABLE_BYTES)}
    used = jpeg_frame_header(segments)[12::3]
    if len(data) % _TABLE_BYTES or len(used) != 3 or used[1] != used[2] or set(used) - known.keys():
        return b""
    return known[used[0]] + known[used[1]]


def _has_usual_coding(segments: list[bytes]) -> bool:
    """Whether the scan uses the Huffman tables of the standard, in the usual way."""
    tables = b"".join(each[4:] for each in segments if each[1] == DHT)
    is_usual = not tables or all(table in tables for table in HUFFMAN_TABLES)
    return is_usual and segments[-1][6:11:2] == SCAN_HEADER[6:11:2]
