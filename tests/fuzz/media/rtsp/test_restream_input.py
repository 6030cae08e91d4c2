"""Damaged requests and payloads cause only the restream's own errors."""

import random
from contextlib import suppress

from tests.fakes.pieces import track
from tests.fakes.rtsp_invariants import check_invariants

from kilocam.cameras.restream.addresses import parse_stream_address
from kilocam.fleet.access import Problem
from kilocam.media.rtsp import (
    NEED_DATA,
    AccessRequested,
    Description,
    RelayedMedia,
    RemoteProtocolError,
    RtpPacket,
    RtspServer,
    build_rtp,
    frame,
    map_channels,
    split_frames,
)
from kilocam.media.rtsp.rtcp import sender_report

STREAMS = {"/gate/sub": Description(sdp=b"v=0\r\n", controls=("track0",))}
DIALOGUE = (
    b"DESCRIBE rtsp://h/gate/sub?tenant=a RTSP/1.0\r\nCSeq: 1\r\n"
    b"Authorization: Basic YTprY3Q=\r\n\r\n"
    b"SETUP rtsp://h/gate/sub/track0 RTSP/1.0\r\nCSeq: 2\r\n"
    b"Transport: RTP/AVP/TCP;interleaved=0-1\r\n\r\n"
)


def damage(data: bytes, seed: int) -> bytes:
    rng, damaged = random.Random(seed), bytearray(data)
    for _ in range(rng.randint(1, 4)):
        at = rng.randrange(len(damaged))
        damaged[at : at + rng.randint(0, 3)] = rng.randbytes(rng.randint(0, 3))
    return bytes(damaged)


def test_damaged_requests_are_answered_or_refused():
    for seed in range(1500):
        server = RtspServer(STREAMS.get, session_id="1", nonce="", asks_access=True)
        server.receive_data(damage(DIALOGUE, seed))
        with suppress(RemoteProtocolError):
            while (event := server.next_event()) is not NEED_DATA:
                assert isinstance(event, AccessRequested)
                try:
                    assert event.path.startswith(parse_stream_address(event.path, event.query).path)
                    server.admit()
                except Problem as problem:
                    server.refuse(problem.status, str(problem))
                check_invariants(server)


def test_damaged_payloads_give_whole_frames():
    for seed in range(1500):
        rest = map_channels(damage(b"$\0\0\3abc$\2\0\1d" * 4, seed), ((0, 4),))
        while rest:
            size = 4 + int.from_bytes(rest[2:4])
            assert rest[:2] == b"$\4"
            assert size <= len(rest)
            rest = rest[size:]


def test_damaged_packets_are_relayed_as_whole_frames():
    packets = (build_rtp(RtpPacket(96, True, n, n * 90_000, 7, b"\x65")) for n in range(4))
    payload = b"".join(frame(0, each) for each in packets) + frame(1, sender_report(7, 1 << 63, 5))
    media = RelayedMedia("gate", [track()], 0)
    for seed in range(1500):
        relayed = media.shorten(media.relay(damage(payload, seed), seed), 1)
        assert b"".join(frame(*each) for each in split_frames(relayed)) == relayed
