"""Depacketizer for Motion JPEG (RFC 2435), with the header extension of ONVIF.

Packets hold only the scan of a picture and a few numbers, from which its header is built again.
The extension (ONVIF Streaming Specification, "JPEG over RTP") has the segments that these numbers
cannot describe, such as a size over 2040 pixels.
"""

import re
import struct

from kilocam.media.bitstream.jpeg import (
    DHT,
    DQT,
    DRI,
    END_OF_IMAGE,
    HUFFMAN_TABLES,
    SOF0,
    SOS,
    START_OF_IMAGE,
    jpeg_frame_header,
    jpeg_segment,
    jpeg_segments,
    scaled_quantisation_tables,
)
from kilocam.media.rtsp.depacketize import AccessUnit, UnitKind, format_parameters

JPEG_HEADER = 8
"""Size in bytes of the JPEG header that begins each RTP payload (RFC 2435 section 3.1)."""
MAX_JPEG_BYTES = 1 << 24
"""Largest size of a picture, because the fragment offset in a packet has 24 bits."""
RESTART_TYPES = range(64, 128)
IN_BAND_Q, CHANGING_Q = 128, 255
"""Values of the header's Q field. From 128 on, the quantisation tables are sent in the packets.
With 255 they apply to one picture only."""
JPEG_EXTENSION = b"\xff\xd8"
_LATER_EXTENSION, _REPLAY_EXTENSION = b"\xff\xff", b"\xab\xac"
_REPLAY_BYTES = 16
_MAX_EXTENSION_BYTES = 1 << 20
_MAX_PADDING = 64
HUFFMAN_SEGMENT = jpeg_segment(DHT, b"".join(HUFFMAN_TABLES))
SCAN_HEADER = jpeg_segment(SOS, bytes((3, 1, 0x00, 2, 0x11, 3, 0x11, 0, 63, 0)))
_DIMENSIONS = re.compile(r"(\d{1,5})\s*[,-]\s*(\d{1,5})", re.ASCII)


def is_jpeg_start(payload: bytes) -> bool:
    """Whether an RTP payload begins a picture that needs no tables from earlier ones."""
    if len(payload) <= JPEG_HEADER or payload[1:4] != b"\0\0\0":
        return False
    tables = JPEG_HEADER + (4 if payload[4] in RESTART_TYPES else 0)
    return not IN_BAND_Q <= payload[5] < CHANGING_Q or any(payload[tables + 2 : tables + 4])


class JpegDepacketizer:
    """Creates one access unit per picture: a complete JPEG file.

    Each picture is a key frame, and its frame header is its parameter set. A picture without its
    first packet is dropped, because its tables are unknown.

    Args:
        track: index of the track.
        fmtp: SDP parameters; `x-dimensions` gives a size that the packets cannot hold.
    """

    __slots__ = (
        "_damaged",
        "_dimensions",
        "_extension",
        "_header",
        "_parts",
        "_segments",
        "_size",
        "_tables",
        "_track",
        "_ts",
    )

    def __init__(self, track: int, fmtp: str = "") -> None:
        self._track = track
        size = _DIMENSIONS.fullmatch(format_parameters(fmtp).get("x-dimensions", ""))
        self._dimensions = (int(size[1]) & 0xFFFF, int(size[2]) & 0xFFFF) if size else (0, 0)
        self._tables: dict[int, list[bytes]] = {}
        """The quantisation tables last received for each value of the header's Q field."""
        self._extension = b""
        """JPEG segments from the RTP header extension of the next packet."""
        self._segments = b""
        """JPEG segments from the header extensions of all packets of the current picture."""
        self._header: list[bytes] | None = None
        """JPEG segments rebuilt from the header fields of the picture's first packet; None between
        pictures."""
        self._parts: list[bytes] = []
        self._size = self._ts = 0
        self._damaged = False

    def set_extension(self, extension: bytes) -> None:
        """Take the RTP header extension of the next packet, with its first four bytes."""
        if extension.startswith(_REPLAY_EXTENSION):  # footage from a camera's own storage
            extension = extension[_REPLAY_BYTES:]
        if extension[:2] in (JPEG_EXTENSION, _LATER_EXTENSION):
            self._extension = extension[4:]

    def push(self, payload: bytes, ts: int, *, marker: bool, lost: int) -> list[AccessUnit]:
        """Add the next packet, and return the pictures that it completes."""
        extension, self._extension = self._extension, b""
        if len(payload) < JPEG_HEADER:
            return []
        offset = int.from_bytes(payload[1:4], "big")
        start = JPEG_HEADER + (4 if payload[4] in RESTART_TYPES else 0)
        # Segments that fill whole packets leave the offset at 0.
        begins = not offset and (self._header is None or self._size > 0 or ts != self._ts)
        out = self._finish(is_whole=not lost) if begins or ts != self._ts else []
        if begins:
            start = self._begin(payload, start, ts)
        elif self._header is None:
            return out
        elif lost or offset != self._size:
            self._damaged = True
        if len(self._segments) < _MAX_EXTENSION_BYTES:
            self._segments += extension
        if data := payload[start:]:
            self._parts.append(data)
            self._size += len(data)
        if marker or self._size >= MAX_JPEG_BYTES:
            out += self._finish(is_whole=marker)
        return out

    def settle(self) -> list[AccessUnit]:
        """Return nothing, because `push` holds no complete picture back."""
        return []

    def flush(self) -> list[AccessUnit]:
        """Return the unfinished picture; it is damaged unless it ends with the JPEG end marker."""
        return self._finish(is_whole=bool(self._parts) and self._parts[-1].endswith(END_OF_IMAGE))

    def _begin(self, payload: bytes, start: int, ts: int) -> int:
        """Begin a picture with its first packet; returns the position of the scan in it."""
        kind, quality, across, down = payload[4:JPEG_HEADER]
        if quality < IN_BAND_Q:
            tables = [b"\0" + table for table in scaled_quantisation_tables(quality)]
        else:
            end = start + 4 + int.from_bytes(payload[start + 2 : start + 4], "big")
            tables = _split_tables(payload[start:end]) or self._tables.get(quality, [])
            if quality != CHANGING_Q:
                self._tables[quality] = tables
            start = end
        self._header, self._ts = [], ts
        if tables:
            # Some cameras send one table for all components (quirk 36).
            tables = [*tables, *tables[-1:] * (2 - len(tables))]
            numbered = (bytes((each[0] | n,)) + each[1:] for n, each in enumerate(tables))
            self._header.append(jpeg_segment(DQT, b"".join(numbered)))
        if kind in RESTART_TYPES:
            self._header.append(jpeg_segment(DRI, payload[JPEG_HEADER : JPEG_HEADER + 2]))
        width, height = map(_side, (across, down), self._dimensions, strict=False)
        if width and height and kind & 0x3F < 2:
            self._header.append(_frame_header(width, height, kind, len(tables)))
        return start

    def _finish(self, *, is_whole: bool) -> list[AccessUnit]:
        header, scan, extension = self._header, b"".join(self._parts), self._segments
        damaged = self._damaged or not is_whole
        self._header, self._parts, self._segments = None, [], b""
        self._size, self._damaged = 0, False
        if header is None or not scan:
            return []
        if scan.startswith(START_OF_IMAGE):  # a whole file, as stored from a snapshot address
            picture, segments = scan, jpeg_segments(scan)[0]
        else:
            segments = _merge(header, jpeg_segments(extension)[0])
            if not any(segment[1] == DQT for segment in segments):
                return []
            end = scan.find(END_OF_IMAGE, -_MAX_PADDING)
            picture = b"".join(
                (START_OF_IMAGE, *segments, scan if end < 0 else scan[:end], END_OF_IMAGE)
            )
        frame_header = jpeg_frame_header(segments)
        if not frame_header:
            return []
        unit = AccessUnit(
            track=self._track,
            kind=UnitKind.JPEG,
            ts=self._ts,
            units=(picture,),
            key=True,
            damaged=damaged,
            parameter_sets=(frame_header,),
        )
        return [unit]


def _side(blocks: int, from_sdp: int) -> int:
    """A picture's width or height in pixels, from the packet's count of 8-pixel blocks.

    For more than 255 blocks, cameras send 0 or the lowest eight bits. The SDP's size is used then.
    """
    return from_sdp if from_sdp and blocks in (0, -(-from_sdp // 8) & 0xFF) else blocks * 8


def _split_tables(data: bytes) -> list[bytes]:
    """The tables of a quantisation table header (section 3.1.8), each with its precision first."""
    tables: list[bytes] = []
    pos = 4
    while len(tables) < 3 and pos < len(data):
        is_wide = data[1] >> len(tables) & 1
        end = pos + (128 if is_wide else 64)
        if end > len(data):
            break
        tables.append(bytes((is_wide << 4,)) + data[pos:end])
        pos = end
    return tables


def _frame_header(width: int, height: int, kind: int, table_count: int) -> bytes:
    sampling = 0x22 if kind & 1 else 0x21  # 4:2:0 or 4:2:2 (section 4.1)
    components = (1, sampling, 0, 2, 0x11, 1, 3, 0x11, 2 if table_count > 2 else 1)
    return jpeg_segment(SOF0, struct.pack(">BHHB9B", 8, height, width, 3, *components))


def _merge(implied: list[bytes], sent: list[bytes]) -> list[bytes]:
    """Merge a picture's JPEG segments: those `sent` in extensions replace the `implied` ones."""
    markers = {segment[1] for segment in sent} | ({SOF0} if jpeg_frame_header(sent) else set())
    missing = [each for each in (*implied, HUFFMAN_SEGMENT) if each[1] not in markers]
    return [*missing, *sent] if SOS in markers else [*missing, *sent, SCAN_HEADER]
