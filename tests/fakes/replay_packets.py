"""Packets of an ONVIF replay, made up."""

import struct

from tests.fakes.pieces import track

from kilocam.media.rtsp import frame

VIDEO = track()
KEY_FRAME, OTHER_FRAME = b"\x65\x88\x84\x21", b"\x41\x9a\x24\x6c"


def replay_packet(
    sequence: int, timestamp: int, card_us: int | None, payload: bytes, *, marker: bool = True
) -> bytes:
    extension = b""
    if card_us is not None:
        ntp = ((card_us + 2_208_988_800_000_000 << 32) // 1_000_000) % (1 << 64)
        extension = struct.pack(">HHQ4x", 0xABAC, 3, ntp)
    first, second = 0x90 if extension else 0x80, 96 | marker << 7
    header = struct.pack(">BBHII", first, second, sequence % 65536, timestamp % (1 << 32), 7)
    return frame(0, header + extension + payload)
