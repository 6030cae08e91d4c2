"""The compiled packet loop and the one in Python agree, on any data and with any split."""

import struct
from collections.abc import Callable, Iterator
from functools import cache
from inspect import getmembers, ismemberdescriptor
from random import Random

import numpy as np
from av import VideoFrame
from hypothesis import given
from hypothesis import strategies as st
from tests.fakes.encoded_footage import encode
from tests.fakes.packet_loops import needs_compiled_loop, python_loop
from tests.unit.cameras.ingest.rtp_frames import RATE, split

from kilocam.cameras.ingest.activity.frame_complexity import ActivityMeter, ComplexitySampler
from kilocam.cameras.ingest.activity.h264 import H264ActivityMeter
from kilocam.cameras.ingest.activity.h265 import H265ActivityMeter
from kilocam.cameras.ingest.activity.jpeg import JpegKeyFrames
from kilocam.cameras.ingest.activity.mpeg4 import Mpeg4ActivityMeter
from kilocam.cameras.ingest.packet_scanner import PieceScanner
from kilocam.media.bitstream import split_annex_b
from kilocam.media.rtsp import TrackPacketFilter, frame, packetize_h264, packetize_h265
from kilocam.media.rtsp.depacketize_h264 import is_key_start

pytestmark = needs_compiled_loop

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


def state_of(scanner: PieceScanner) -> dict[str, object]:
    objects = {"_scan", "_activity_meter", "_packet_filter", "_reader"}
    owners = [(scanner, PieceScanner), (scanner._activity_meter, ComplexitySampler)]
    return {
        name: getattr(owner, name, None)
        for owner, kind in owners
        for name, member in getmembers(kind)
        if ismemberdescriptor(member) and name not in objects
    }


def assert_loops_agree(codec: str, parts: list[bytes], *, is_filtered: bool = False) -> None:
    def scanner() -> PieceScanner:
        return PieceScanner(
            reference=0,
            reports=1,
            channels=frozenset(range(4)),
            clock_rate=RATE,
            activity_meter=METERS[codec](),
            packet_filter=TrackPacketFilter(96, RATE, is_key_start) if is_filtered else None,
        )

    compiled = scanner()
    with python_loop():
        reference = scanner()
    assert compiled._scan is not reference._scan
    for number, part in enumerate(parts):
        if number == 3:
            compiled.limit_pieces(0.75)
            reference.limit_pieces(0.75)
        assert compiled.feed(part) == reference.feed(part)
        assert state_of(compiled) == state_of(reference)
    assert compiled.finish() == reference.finish()


@given(
    codec=st.sampled_from(["h264", "h265", *METERS]),
    fault_rate=st.sampled_from([0, 0.003, 0.02, 0.1, 0.4]),
    seed=st.integers(0, 2**32),
    sizes=st.lists(st.integers(30, 150) | st.integers(150, 9000), min_size=1, max_size=6),
    is_filtered=st.booleans(),
)
def test_loops_agree_on_valid_and_damaged_streams(
    codec: str, fault_rate: float, seed: int, sizes: list[int], is_filtered: bool
) -> None:
    data = stream(codec, fault_rate, Random(seed))
    assert_loops_agree(codec, split(data, sizes), is_filtered=is_filtered)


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
def test_loops_agree_on_garbage(codec: str, chunks: list[bytes], sizes: list[int]) -> None:
    assert_loops_agree(codec, split(b"".join(chunks), sizes))
