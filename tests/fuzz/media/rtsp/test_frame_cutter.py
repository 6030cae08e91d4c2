"""The cutter finds a key frame however reads split it, and accepts any bytes."""

import struct

from hypothesis import given, settings
from hypothesis import strategies as st
from tests.fakes.pieces import track

from kilocam.media.rtsp.frame_cutter import RtpFrameCutter

TRACK = track()
CUTTER = RtpFrameCutter()


def packet(sequence: int, timestamp: int, payload: bytes, *, marker: bool = False) -> bytes:
    rtp = struct.pack(">BBHII", 0x80, TRACK.payload_type | marker << 7, sequence, timestamp, 7)
    return struct.pack(">cBH", b"$", TRACK.rtp_channel, len(rtp + payload)) + rtp + payload


KEY = [
    packet(1, 90, b"\x7c\x85\x88first"),
    packet(2, 90, b"\x7c\x05second"),
    packet(3, 90, b"\x7c\x45third", marker=True),
]
SOUND = b"$\x02\x00\x0c" + bytes(12)
LATER = [packet(4, 180, b"\x5c\x81\x88one"), packet(5, 180, b"\x5c\x41two", marker=True)]
PACKETS = [KEY[0], SOUND, *KEY[1:], *LATER]


@given(st.integers(1, len(PACKETS)))
def test_key_frame_is_found_in_two_payloads(cut: int) -> None:
    payloads = [b"".join(PACKETS[:cut]), b"".join(PACKETS[cut:])]
    assert CUTTER.key_frame(TRACK, payloads, 90 + (1 << 32)) == b"".join(KEY)


def test_incomplete_key_frame_is_refused() -> None:
    for packets in (KEY[:2], [KEY[0], KEY[2], *LATER], LATER):
        assert not CUTTER.key_frame(TRACK, packets, 90)


def test_frame_that_continues_is_cut_off() -> None:
    assert CUTTER.whole_frames(TRACK, b"".join([*KEY, LATER[0]])) == b"".join(KEY)
    assert CUTTER.whole_frames(TRACK, b"".join([*KEY, SOUND])) == b"".join([*KEY, SOUND])


@given(
    st.lists(st.tuples(st.integers(0, 130), st.integers(0, 8), st.binary(max_size=6)), max_size=5)
)
@settings(max_examples=200, deadline=None)
def test_cutter_accepts_any_bytes(changes: list[tuple[int, int, bytes]]) -> None:
    data = bytearray(b"".join(PACKETS))
    for at, length, new in changes:
        data[at : at + length] = new
    assert len(CUTTER.key_frame(TRACK, [bytes(data)], 90)) <= len(data)
    assert data.startswith(CUTTER.whole_frames(TRACK, bytes(data)))
