"""Foreign packets on the video's channel change neither the counts nor the decoded video."""

import struct
from collections.abc import Callable, Sequence

from hypothesis import given, settings
from hypothesis import strategies as st
from tests.unit.cameras.ingest.rtp_frames import IDR, PPS, RATE, SPS, P, RtpSender, split
from tests.unit.cameras.ingest.socket_session import VIDEO

from kilocam.cameras.ingest.activity.h264 import H264ActivityMeter
from kilocam.cameras.ingest.packet_scanner import PieceScanner
from kilocam.core import PieceFlag
from kilocam.media.rtsp import AccessUnitReader, frame, packet_filter_for

Make = Callable[[RtpSender, int], bytes]


def _rtp(second: int, seq: int, ts: int, ssrc: int, payload: bytes) -> bytes:
    return frame(0, struct.pack(">BBHII", 0x80, second, seq & 0xFFFF, ts, ssrc) + payload)


def _sound(camera: RtpSender, n: int) -> bytes:
    return _rtp(8, 40_000 + n, n * 160, 0x77, bytes(160))


def _repeated(camera: RtpSender, n: int) -> bytes:
    return _rtp(50, camera.seq - 1, 0, 7, b"\x65mystery")


def _numbered(camera: RtpSender, n: int) -> bytes:
    camera.seq = (camera.seq + 1) & 0xFFFF
    return _rtp(50, camera.seq - 1, 0, 7, b"\x65mystery")


def _report(camera: RtpSender, n: int) -> bytes:
    return _rtp(200, 6, 0xDEADBEEF, n, bytes(16))


def _dead(camera: RtpSender, n: int) -> bytes:
    return _rtp(0xE0, 30_000 + n, 9 + n * 6000, 0x1234, P)


@given(
    others=st.lists(
        st.sampled_from([None, _sound, _repeated, _numbered, _report, _dead]), max_size=30
    ),
    sizes=st.lists(st.integers(60, 3000), min_size=1, max_size=6),
)
@settings(max_examples=60, deadline=None)
def test_recorder_and_reader_find_the_same_video(
    others: Sequence[Make | None], sizes: list[int]
) -> None:
    camera = RtpSender(seq=10_000, ts=2_881_000_000)
    times, wire = [], b""
    for n, other in enumerate((None, *others)):
        times.append(camera.ts)
        wire += camera.frame(SPS, PPS, IDR) if n % 12 == 0 else camera.frame(P)
        wire += other(camera, n) if other else b""
    scanner = PieceScanner(
        reference=0,
        channels=frozenset({0, 1}),
        clock_rate=RATE,
        activity_meter=H264ActivityMeter(),
        packet_filter=packet_filter_for(VIDEO),
    )
    cuts = [cut for part in split(wire, sizes) for cut in scanner.feed(part)]
    assert b"".join(cut.payload for cut in cuts) == wire
    assert sum(cut.frames for cut in cuts) == len(times)
    assert not any(cut.flags & ~PieceFlag.KEY for cut in cuts)
    reader = AccessUnitReader([VIDEO], decodable_only=True)
    units = [
        unit
        for cut in cuts
        for unit in reader.feed(cut.payload, cut.first_ts if cut.media else None)
    ]
    assert [unit.ts for unit in units + reader.flush()] == times
