"""Scanner and stamper take any data, and their C types change no result."""

import os
import struct
import subprocess
import sys
from collections.abc import Callable, Iterator
from functools import cache
from hashlib import sha256
from random import Random

import numpy as np
import pytest
from av import VideoFrame
from hypothesis import given
from hypothesis import strategies as st
from tests.fakes.compiled_modules import ROOT
from tests.fakes.encoded_footage import encode
from tests.fakes.memory_sink import MemoryPieceSink
from tests.fakes.pieces import GATE, START_US, session
from tests.unit.cameras.ingest.rtp_frames import RATE, split

from kilocam.cameras.ingest.activity.frame_complexity import ActivityMeter
from kilocam.cameras.ingest.activity.h264 import H264ActivityMeter
from kilocam.cameras.ingest.activity.h265 import H265ActivityMeter
from kilocam.cameras.ingest.activity.jpeg import JpegKeyFrames
from kilocam.cameras.ingest.activity.mpeg4 import Mpeg4ActivityMeter
from kilocam.cameras.ingest.media_clock import ArrivalClock
from kilocam.cameras.ingest.packet_scanner import PieceScanner, ScannedPiece
from kilocam.cameras.ingest.piece_stamper import PieceStamper
from kilocam.core import PieceFlag
from kilocam.core.compiled import COMPILED_VARIABLE, describe_compiled
from kilocam.media.bitstream import split_annex_b
from kilocam.media.rtsp import TrackPacketFilter, frame, packetize_h264, packetize_h265
from kilocam.media.rtsp.depacketize_h264 import is_key_start

SECOND = 1_000_000
FAULT_RATES = (0, 0.003, 0.02, 0.1, 0.4)
METERS: dict[str, Callable[[], ActivityMeter | None]] = {
    "h264": H264ActivityMeter,
    "h265": H265ActivityMeter,
    "mpeg4": Mpeg4ActivityMeter,
    "jpeg": JpegKeyFrames,
    "other": lambda: None,
}
PAYLOADS = {
    "mpeg4": [b"\0\0\1\xb6\x10" + b"i" * 30, b"\0\0\1\xb6\x50" + b"p" * 30, b"rest"],
    "jpeg": [bytes((0, 0, 0, offset, 1, 50, 8, 8)) + b"j" * 30 for offset in (0, 30)],
    "other": [b"sound"],
}
BETWEEN = (
    b"RTSP/1.0 200 OK\r\nCSeq: 9\r\n\r\n",
    b"garbage$",
    frame(0, b"\x80\xc9\0\1\0\0\0\7"),  # a short report on the video's channel
    frame(0, b"\x80\x08" + bytes(30)),  # sound on the video's channel
    frame(1, b"\x80\xc8\0\6" + bytes(24)),
    frame(1, b"\x81\xcb\0\1\0\0\0\7"),  # BYE
    frame(2, b"\x80\x08" + bytes(30)),
    frame(9, b"\x80\x08" + bytes(30)),
)
STEPS = (0, 1, -6000, RATE // 2, RATE // 2 + 1, 3 * RATE, -3 * RATE, 11 * RATE, 2**31, 2**31 - 1)


@cache
def access_units(codec: str) -> list[list[bytes]]:
    """NAL units of real video, with a GOP that is so long that frames are skipped."""
    noise = np.random.default_rng(1).integers(0, 256, (64, 110, 3), np.uint8)
    pictures = [VideoFrame.from_ndarray(noise[:, n : n + 64].copy()) for n in range(44)]
    units = encode(pictures, gop=40, b_frames=2, codec=codec, size=(64, 64))
    return [[nal[:120] for nal in split_annex_b(unit[8:])] for unit in units]


def frames_of(codec: str, random: Random) -> Iterator[list[bytes]]:
    if codec in PAYLOADS:
        return (random.choices(PAYLOADS[codec], k=random.randint(1, 3)) for _ in range(60))
    packetize = packetize_h264 if codec == "h264" else packetize_h265
    size = random.choice((16, 17, 18, 40, 1400))
    return (packetize(nals, size) for nals in access_units(codec) * 2)


def stream(codec: str, fault_rate: float, random: Random) -> bytes:
    """Packets of a camera that makes each of its mistakes at the given rate."""

    def fault() -> bool:
        return random.random() < fault_rate

    wire = bytearray()
    seq, ts = random.choice((0, 65_500)), random.choice((0, 2**32 - 50_000))
    late_rate = random.choice((0, 1))  # the first packet has the previous frame's timestamp
    for payloads in frames_of(codec, random):
        previous, ts = ts, (ts + (random.choice(STEPS) if fault() else 6000)) % 2**32
        for n, whole in enumerate(payloads):
            seq = (seq + (random.choice((0, 2, 30_000)) if fault() else 1)) % 2**16
            marker = (n == len(payloads) - 1) != fault()
            kind = random.choice((8, 72, 97)) if fault() else 96
            is_late = n == 0 and len(payloads) > 1 and random.random() < late_rate
            first, extra = 0x80, b""
            if fault():  # contributing sources and an extension, of the right length or not
                first, extra = random.choice((0x91, random.randrange(256))), b"csrcid\0\1word"
            payload = bytearray(whole[: random.randrange(20)] if fault() else whole)
            if payload and fault():
                at = random.randrange(min(len(payload), 17))
                payload[at : at + 3] = random.choice((b"\0\0\3", b"\0\0\0", random.randbytes(1)))
            head = struct.pack(
                ">BBHII", first, marker << 7 | kind, seq, previous if is_late else ts, 7 + fault()
            )
            packet = head + extra + payload
            wire += frame(0, packet[: random.randrange(13)] if fault() else packet)
            if fault():
                wire += random.choice(BETWEEN)
    for _ in range(int(50 * fault_rate)):
        wire[random.randrange(len(wire))] = random.randrange(256)
    return bytes(wire)


def scanned(codec: str, parts: list[bytes], *, is_filtered: bool = False) -> list[ScannedPiece]:
    """The pieces of a stream; checks that they hold only bytes of it, in their order."""
    scanner = PieceScanner(
        reference=0,
        reports=1,
        channels=frozenset(range(4)),
        clock_rate=RATE,
        activity_meter=METERS[codec](),
        packet_filter=TrackPacketFilter(96, RATE, is_key_start) if is_filtered else None,
    )
    pieces = []
    for number, part in enumerate(parts):
        if number == 3:
            scanner.limit_pieces(0.75)
        pieces += scanner.feed(part)
    pieces += scanner.finish()
    data, at = b"".join(parts), 0
    for piece in pieces:
        at = data.index(piece.payload, at) + len(piece.payload)
        assert piece.frames <= piece.packets
        assert piece.key_offset < len(piece.payload)
    return pieces


@given(
    codec=st.sampled_from(["h264", "h265", *METERS]),
    fault_rate=st.sampled_from(FAULT_RATES),
    seed=st.integers(0, 2**32),
    sizes=st.lists(st.integers(30, 150) | st.integers(150, 9000), min_size=1, max_size=6),
    is_filtered=st.booleans(),
)
def test_valid_and_damaged_streams_become_pieces(
    codec: str, fault_rate: float, seed: int, sizes: list[int], is_filtered: bool
) -> None:
    data = stream(codec, fault_rate, Random(seed))
    pieces = scanned(codec, split(data, sizes), is_filtered=is_filtered)
    assert fault_rate or b"".join(piece.payload for piece in pieces) == data


framed = st.builds(
    lambda channel, first, rest: frame(channel, bytes([first]) + rest),
    st.integers(0, 1),
    st.integers(0x80, 0xBF),
    st.binary(max_size=50),
)


@given(
    codec=st.sampled_from(list(METERS)),
    chunks=st.lists(framed | st.binary(max_size=40), max_size=12),
    sizes=st.lists(st.integers(1, 200), min_size=1, max_size=4),
)
def test_garbage_is_skipped(codec: str, chunks: list[bytes], sizes: list[int]) -> None:
    pieces = scanned(codec, split(b"".join(chunks), sizes))
    assert all(piece.payload.startswith(b"$") for piece in pieces)


def random_piece(random: Random, ts: int, rate: int) -> ScannedPiece:
    last_ts = ts + random.randint(-rate // 10, rate // 2)
    has_key = random.random() < 0.3
    flags = PieceFlag(has_key | (random.randrange(8) * 2 if random.random() < 0.05 else 0))
    return ScannedPiece(
        random.randbytes(4),
        random.random() < 0.95,
        ts,
        last_ts,
        2 if has_key else -1,
        last_ts if has_key else 0,
        flags,
        random.randrange(50),
        random.randrange(9),
        random.random(),
        random.randrange(5),
        random.random(),
    )


def stamped(seed: int) -> object:
    """Pieces of a camera with jitter, drift, stalls and jumps, and the state after each one."""
    random, sink, arrival = Random(seed), MemoryPieceSink(), ArrivalClock(START_US, 0)
    rate = random.choice((7, 8000, 90_000))
    stamper = PieceStamper(
        session=session(GATE),
        clock_rate=rate,
        sink=sink,
        arrival_clock=arrival,
        last_freeze=lambda: (0, 0),
    )
    states = []
    first_ts = random.choice((0, 2**32, -20 * rate, 2**41 - 20 * rate))
    speed, sent_us, now_us = random.uniform(0.998, 1.002), 0, 0
    for _ in range(160):
        sent_us += 3 * SECOND if random.random() < 0.02 else SECOND // 2
        now_us = max(now_us, sent_us + random.randrange(200_000))
        if random.random() < 0.01:
            first_ts += random.randint(-3, 3) * rate
        if random.random() < 0.01:
            arrival.correct(arrival.at(now_us) + random.randint(-5, 5) * SECOND, now_us)
        ts = first_ts + int(sent_us * speed * rate / SECOND)
        stamper.pass_on([random_piece(random, ts, rate)], now_us)
        states.append((stamper.end_us, stamper.gop_us, stamper.playable_frames, stamper.stalls))
    return sink.pieces, sink.gaps, states


def digests() -> list[str]:
    """For each of many streams, a hash of what scanner and stamper make of it."""
    results = []
    for seed in range(150):
        random = Random(seed)
        codec = random.choice(["h264", "h265", *METERS])
        data = stream(codec, random.choice(FAULT_RATES), random)
        parts = split(data, [random.randint(30, 150), random.randint(150, 9000)])
        made = scanned(codec, parts, is_filtered=seed % 2 == 0), stamped(seed)
        results.append(sha256(repr(made).encode()).hexdigest())
    return results


@pytest.mark.skipif(describe_compiled() != "compiled", reason=describe_compiled())
def test_compiled_modules_give_the_results_of_their_sources() -> None:
    program = f"import runpy; print(*runpy.run_path({__file__!r})['digests']())"
    env = os.environ | {COMPILED_VARIABLE: "off"}
    printed = subprocess.check_output([sys.executable, "-c", program], cwd=ROOT, env=env, text=True)
    assert printed.split() == digests()
