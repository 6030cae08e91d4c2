"""Fragments that are taken together give the same units as those that are read one by one."""

import struct
from functools import partial
from random import Random

from hypothesis import given, settings
from hypothesis import strategies as st
from tests.property.media.rtsp.test_depacketize import H265, VIDEO

from kilocam.media.rtsp import frame, packetize_h264, packetize_h265
from kilocam.media.rtsp.access_unit_reader import AccessUnitReader
from kilocam.media.rtsp.depacketize_h264 import H264Depacketizer
from kilocam.media.rtsp.depacketize_h265 import H265Depacketizer

CODECS = (
    (VIDEO, packetize_h264, H264Depacketizer, b"\x65\x88"),
    (H265, packetize_h265, H265Depacketizer, b"\x26\x01\x80"),
)


@settings(max_examples=300)
@given(st.sampled_from(CODECS), st.integers(), st.integers(0, 4), st.sampled_from([9000, 1 << 20]))
def test_any_damage_of_headers(codec, seed, faults, max_bytes):
    track, packetize, depacketizer, head = codec
    random, packets = Random(seed), []
    for picture in range(3):
        bodies = packetize(
            [head + random.randbytes(random.randrange(20_000)).replace(b"\0", b"\1")]
        )
        for n, body in enumerate(bodies, 1):
            sequence = (65_530 + len(packets)) & 0xFFFF
            second = 96 | 0x80 * (n == len(bodies))
            header = struct.pack(">BBHII", 0x80, second, sequence, picture * 3000, 7)
            packets.append(bytearray(frame(0, header + body)))
    for _ in range(faults):
        at, bit = random.randrange(4, 19), 1 << random.randrange(8)
        first = random.randrange(len(packets))
        for packet in packets[first : first + random.choice([1, 5])]:
            packet[at] ^= bit
        packets.insert(random.randrange(len(packets)), packets[first].copy())

    def read(payloads):
        limited = partial(depacketizer, max_bytes=max_bytes)
        reader = AccessUnitReader([track], depacketize=lambda t: limited(t.index))
        units = [unit for payload in payloads for unit in reader.feed(bytes(payload))]
        return units + reader.flush(), reader.lost, reader.ignored, reader.malformed

    assert read([b"".join(packets)]) == read(packets)
