"""No packet breaks the readers of Motion JPEG, MPEG-4 part 2 and G.723.1."""

import struct
from contextlib import suppress

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from tests.fakes.codec_footage import record_packets
from tests.property.media.rtsp.test_other_depacketizers import CONFIG

from kilocam.core import Track
from kilocam.media.bitstream import BitstreamError
from kilocam.media.codecs import rtp_picture_format
from kilocam.media.rtsp import AccessUnitReader, frame
from kilocam.media.rtsp.packetize_jpeg import packetize_jpeg
from kilocam.recording.playback.playable_tracks import reorder_depth

PARTS = [
    CONFIG, CONFIG[:19], b"\0\0\1\xb6", b"\0\0\1\xb6\x50", bytes(4), b"\x41\xff\x08\x08",
    b"\x01\x32\x08\x08", b"\x00\x01\x00\x40", b"U" * 64, b"\xff\xd8", b"\xff\xd8\x00\x03",
    b"\xab\xac\x00\x05", b"\xff\xc0\x00\x08", b"\xff\xdb\x00\x04", b"\xff\xda\x00\x02",
]  # fmt: skip
PAYLOADS = st.lists(st.sampled_from(PARTS) | st.binary(max_size=8), max_size=7).map(b"".join)
PACKETS = st.lists(st.tuples(st.booleans(), st.booleans(), st.integers(0, 2), PAYLOADS), max_size=6)


@pytest.mark.parametrize("codec", ["jpeg", "mp4v-es", "g723"])
@settings(max_examples=50)
@given(packets=PACKETS)
def test_any_packets_are_read(codec: str, packets: list[tuple[bool, bool, int, bytes]]) -> None:
    track = Track(
        index=0,
        media="video",
        codec=codec,
        payload_type=96,
        clock_rate=90_000,
        channels=1,
        rtp_channel=0,
        rtcp_channel=1,
        fmtp="config=0;x-dimensions=99999,1",
    )
    data = b"".join(
        frame(0, struct.pack(">BBHII", 0x80 | extended << 4, 96 | marker << 7, n, ts, 7) + payload)
        for n, (extended, marker, ts, payload) in enumerate(packets)
    )
    record_packets([track], [data])
    reader = AccessUnitReader([track])
    for unit in reader.feed(data) + reader.flush():
        if entry := rtp_picture_format(codec, unit.parameter_sets):
            assert reorder_depth(entry) in (0, 1)
    for *_, payload in packets:
        with suppress(BitstreamError):
            packetize_jpeg(b"\xff\xd8" + payload)
