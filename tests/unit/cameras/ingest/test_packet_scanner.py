"""The packet scanner: from received data to pieces."""

import struct
from collections.abc import Callable
from fractions import Fraction
from functools import cache

import av
import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.unit.cameras.ingest.rtp_frames import IDR, PPS, RATE, SPS, P, RtpSender, split

from kilocam.cameras.ingest.activity.h264 import H264ActivityMeter
from kilocam.cameras.ingest.activity.h265 import H265ActivityMeter
from kilocam.cameras.ingest.packet_scanner import PieceScanner, ScannedPiece
from kilocam.core import PieceFlag
from kilocam.media.bitstream import split_annex_b
from kilocam.media.rtsp import TrackPacketFilter, frame, packetize_h265
from kilocam.media.rtsp.depacketize_h264 import is_key_start


def scanner() -> PieceScanner:
    return PieceScanner(
        reference=0,
        channels=frozenset({0, 1, 2, 3}),
        clock_rate=RATE,
        activity_meter=H264ActivityMeter(),
    )


def scan(parts: list[bytes]) -> list[ScannedPiece]:
    piece_scanner = scanner()
    return [cut for part in parts for cut in piece_scanner.feed(part)]


def test_pieces_have_all_bytes_in_order_and_whole_packets() -> None:
    camera = RtpSender()
    data = camera.gop() + camera.gop()
    cuts = scan([data])
    assert b"".join(cut.payload for cut in cuts) == data
    assert sum(cut.packets for cut in cuts) == len(camera.sent)
    assert sum(cut.frames for cut in cuts) == 60


@given(st.lists(st.integers(1, 900), min_size=1, max_size=8))
def test_packets_do_not_depend_on_the_split_of_data(sizes: list[int]) -> None:
    camera = RtpSender()
    data = camera.gop(10) + camera.gop(10)
    cuts = scan(split(data, sizes))
    assert b"".join(cut.payload for cut in cuts) == data
    assert sum(cut.frames for cut in cuts) == 20
    assert sum(bool(cut.flags & PieceFlag.KEY) for cut in cuts) == 2
    assert not any(cut.flags & (PieceFlag.LOST | PieceFlag.DAMAGED) for cut in cuts)


@given(st.lists(st.tuples(st.integers(0x80, 0xBF), st.binary(min_size=8, max_size=40)), max_size=9))
def test_wrong_header_length_loses_no_packet(
    packets: list[tuple[int, bytes]],
) -> None:
    framed = [
        struct.pack(">BBHBBHI", 0x24, 0, 8 + len(body), first, 96, at, at * 3000) + body
        for at, (first, body) in enumerate(packets)
    ]
    cuts = scan([b"".join(framed)])
    assert b"".join(cut.payload for cut in cuts) == b"".join(framed)
    assert sum(cut.packets for cut in cuts) == len(framed)


@pytest.mark.parametrize(
    ("meter", "payload"), [(H264ActivityMeter, b"\x7c"), (H265ActivityMeter, b"\x62\1")]
)
def test_incomplete_fragment_loses_no_packet(
    meter: type[H264ActivityMeter | H265ActivityMeter], payload: bytes
) -> None:
    piece_scanner = PieceScanner(
        reference=0, channels=frozenset({0}), clock_rate=RATE, activity_meter=meter()
    )
    (cut,) = piece_scanner.feed(RtpSender().frame(payload))
    assert cut.packets == 1


def test_piece_has_at_most_half_a_second() -> None:
    cuts = scan([RtpSender().gop(60)])
    assert len(cuts) > 4
    assert all(cut.last_ts - cut.first_ts <= RATE // 2 for cut in cuts)


@given(
    st.lists(st.sampled_from([1, 19, 21]), min_size=1, max_size=12),
    st.booleans(),
    st.integers(20, 300),
    st.lists(st.integers(1, 900), min_size=1, max_size=8),
)
def test_h265_key_frame_begins_with_its_parameter_sets(
    kinds: list[int], announced: bool, size: int, sizes: list[int]
) -> None:
    camera, data, keys = RtpSender(), b"", []
    for kind in kinds:
        nals = [bytes((kind << 1, 1, 0x80)) + b"s" * 100]
        if kind != 1:
            keys.append((len(data), camera.ts))
            sets = [b"\x40\1v", b"\x42\1s", b"\x44\1p"] if announced else []
            nals = [*sets, b"\x4e\1i", *nals]
        data += camera.frame(*packetize_h265(nals, size), step=50_000)
    piece_scanner = PieceScanner(
        reference=0, channels=frozenset({0, 1}), clock_rate=RATE, activity_meter=H265ActivityMeter()
    )
    cuts = [cut for part in split(data, sizes) for cut in piece_scanner.feed(part)]
    found, pos = [], 0
    for cut in cuts:
        if cut.flags & PieceFlag.KEY:
            found.append((pos + cut.key_offset, cut.key_ts & 0xFFFF_FFFF))
        pos += len(cut.payload)
        assert (cut.complexity, cut.sampled) == (0.0, 0)
    assert [ts for _, ts in found] == [ts for _, ts in keys]
    if announced:  # otherwise the data before the slice may be in the previous piece
        assert found == keys


def test_timestamps_continue_after_the_wrap() -> None:
    cuts = scan([RtpSender().gop(60)])
    firsts = [cut.first_ts for cut in cuts]
    assert firsts[0] == 0xFFFF_F000
    assert firsts == sorted(firsts)
    assert cuts[-1].last_ts == 0xFFFF_F000 + 59 * 6000


def test_sequence_wrap_is_no_loss() -> None:
    camera = RtpSender(seq=65_533)
    (cut,) = scan([camera.frame(P, P) + camera.frame(P, P, P)])
    assert cut.packets == 5
    assert not cut.flags & PieceFlag.LOST


def test_frame_continues_after_an_unknown_packet() -> None:
    camera = RtpSender()
    note = b"\x06\1\2sei"
    cuts = scan([camera.frame(note, SPS, PPS, note, IDR) + camera.frame(note, P)])
    assert [(cut.frames, cut.key_offset) for cut in cuts] == [(2, 0)]


def test_key_frame_begins_with_its_parameter_sets() -> None:
    camera = RtpSender()
    before = b"".join(camera.frame(P) for _ in range(3))
    (cut,) = scan([before + camera.gop(2)])
    assert cut.key_offset == len(before)
    assert cut.key_ts - cut.first_ts == 3 * 6000
    assert cut.flags & PieceFlag.KEY


def test_key_frames_are_found_in_all_packet_types() -> None:
    stap = b"\x78" + b"".join(struct.pack(">H", len(n)) + n for n in (SPS, PPS))
    fragments = (b"\x7c\x85" + b"x" * 50, b"\x7c\x05" + b"x" * 50, b"\x7c\x45" + b"x" * 50)
    annex_b = b"\0\0\0\1".join((b"", SPS, PPS, IDR))
    sei, delimiter = b"\x06\x05\x01\x00\x80", b"\x09\xf0"
    for packets in ((IDR,), (stap, IDR), fragments, (annex_b,), (delimiter, sei, SPS, PPS, IDR)):
        camera = RtpSender()
        first = camera.frame(P)
        (cut,) = scan([first + camera.frame(*packets) + camera.frame(P)])
        assert cut.key_offset == len(first), packets[0][:4]


def test_parameter_sets_with_wrong_marker_belong_to_the_key_frame() -> None:
    camera = RtpSender()
    first = camera.frame(P)
    wrong = camera.packet(SPS, marker=True) + camera.packet(PPS, marker=True)
    (cut,) = scan([first + wrong + camera.frame(IDR)])
    assert cut.key_offset == len(first)


def test_rtp_extensions_are_skipped() -> None:
    camera = RtpSender()
    first = camera.frame(P)
    # one contributing source, one word of extension
    extension = struct.pack(">IHHI", 1, 0xABAC, 1, 9)
    data = first + camera.packet(extension + IDR, head=0x91)
    (cut,) = scan([data])
    assert cut.key_offset == len(first)


def test_missing_packet_is_flagged_once() -> None:
    camera = RtpSender()
    piece_scanner = scanner()
    piece_scanner.feed(camera.gop(3))
    camera.packet(P)  # lost in the network
    (late,) = piece_scanner.feed(camera.frame(P))
    assert late.flags & PieceFlag.LOST
    (after,) = piece_scanner.feed(camera.frame(P))
    assert not after.flags & PieceFlag.LOST


def test_media_time_jump_starts_a_new_piece() -> None:
    camera = RtpSender()
    piece_scanner = scanner()
    before = camera.gop(3)
    camera.ts = (camera.ts + 3600 * RATE) & 0xFFFF_FFFF
    cuts = piece_scanner.feed(before + camera.gop(3))
    assert [bool(cut.flags & PieceFlag.DISCONTINUITY) for cut in cuts] == [False, True]


def test_garbage_is_skipped_and_flagged() -> None:
    camera = RtpSender()
    piece_scanner = scanner()
    first = camera.gop(3)
    rest = camera.gop(3) + camera.gop(3)
    cuts = piece_scanner.feed(first + b"\xff" * 37 + rest)
    assert b"".join(cut.payload for cut in cuts) == first + rest
    assert [bool(cut.flags & PieceFlag.DAMAGED) for cut in cuts][:2] == [False, True]
    assert piece_scanner.skipped == 37


def test_rtsp_messages_between_packets_are_returned() -> None:
    camera = RtpSender()
    piece_scanner = scanner()
    answer = b"RTSP/1.0 200 OK\r\nCSeq: 9\r\n\r\n"
    first, second = camera.gop(3), camera.gop(3)
    cuts = piece_scanner.feed(first + answer[:10]) + piece_scanner.feed(answer[10:] + second)
    assert piece_scanner.messages == [answer]
    assert b"".join(cut.payload for cut in cuts) == first + second
    assert not any(cut.flags & PieceFlag.DAMAGED for cut in cuts)


def test_other_tracks_are_stored_but_not_counted_as_frames() -> None:
    camera, sound = RtpSender(), RtpSender(channel=2)
    data = camera.frame(IDR) + sound.frame(b"\x00\x10\x00\x08a") + camera.frame(P)
    (cut,) = scan([data])
    assert (cut.packets, cut.frames) == (3, 2)
    (alone,) = scan([sound.frame(b"\x00\x10\x00\x08a")])
    assert not alone.media


@cache
def encoded(codec: str, qp: int, frames: int) -> list[list[bytes]]:
    """NAL units of moving noise with a constant quantiser, encoded by x264 or x265."""
    encoder = av.CodecContext.create(f"lib{codec}", "w")
    assert isinstance(encoder, av.VideoCodecContext)
    encoder.width, encoder.height, encoder.pix_fmt = 160, 120, "yuv420p"
    encoder.time_base, encoder.framerate = Fraction(1, 15), Fraction(15)
    params = f"qp={qp}:bframes=0:scenecut=0"
    params += ":log-level=none:pools=1" if codec == "x265" else ""
    encoder.options = {"tune": "zerolatency", f"{codec}-params": params}
    random = np.random.default_rng(1)
    units = []
    for n in range(frames):
        picture = random.integers(0, 255, (120, 160, 3), dtype=np.uint8)
        frame = av.VideoFrame.from_ndarray(picture, format="rgb24").reformat(format="yuv420p")
        frame.pts = n
        units += [split_annex_b(bytes(packet)) for packet in encoder.encode(frame)]
    return units


@pytest.mark.parametrize(
    ("codec", "meter", "packed"),
    [
        ("x264", H264ActivityMeter, lambda nals: nals),
        ("x265", H265ActivityMeter, lambda nals: nals),
        ("x265", H265ActivityMeter, packetize_h265),
    ],
)
def test_complexity_combines_size_and_quantiser(
    codec: str,
    meter: type[H264ActivityMeter | H265ActivityMeter],
    packed: Callable[[list[bytes]], list[bytes]],
) -> None:
    camera = RtpSender()
    units = encoded(codec, qp=30, frames=40)
    piece_scanner = PieceScanner(
        reference=0, channels=frozenset({0, 1}), clock_rate=RATE, activity_meter=meter()
    )
    cuts = piece_scanner.feed(b"".join(camera.frame(*packed(nals)) for nals in units))
    sampled = sum(cut.sampled for cut in cuts)
    mean = sum(cut.complexity for cut in cuts) / sampled
    size = sum(len(nal) + 16 for nals in units[1:] for nal in nals) / (len(units) - 1)
    assert sampled == 38  # the end of the last frame is not known
    assert 0.8 < mean / (size * 2 ** (30 / 6)) < 1.2
    onsets = [cut.onset for cut in cuts if cut.onset]
    assert len(onsets) == 1
    assert 0.8 < onsets[0] / (size * 2 ** (30 / 6)) < 1.2


@given(st.binary(max_size=2000))
def test_random_data_raises_no_error(noise: bytes) -> None:
    piece_scanner = scanner()
    camera = RtpSender()
    cuts = piece_scanner.feed(noise) + piece_scanner.feed(camera.gop(4) + camera.gop(4))
    assert len(b"".join(cut.payload for cut in cuts)) <= len(noise) + 100_000


def test_last_packet_is_stored_only_if_it_is_complete() -> None:
    camera = RtpSender()
    gop = camera.gop(10)
    bye = b"$\1\0\10\x81\xcb\0\1\0\0\0\7"
    piece_scanner = scanner()
    cuts = piece_scanner.feed(gop + bye + bye + bye[:-1]) + piece_scanner.finish()
    assert b"".join(cut.payload for cut in cuts) == gop + bye + bye
    assert sum(cut.packets for cut in cuts) == len(camera.sent) + 2
    assert piece_scanner.finish() == []


@given(st.binary(min_size=1, max_size=60), st.integers(0, 8))
def test_last_packet_after_garbage_is_stored_if_it_is_complete(noise, missing) -> None:
    camera, piece_scanner = RtpSender(), scanner()
    gop = camera.gop(4)
    last = camera.sent[-1]
    before, garbage = gop.removesuffix(last), b"x" + noise.replace(b"$", b"x")
    cuts = piece_scanner.feed(before + garbage + last[: len(last) - missing])
    cuts += piece_scanner.finish()
    assert b"".join(cut.payload for cut in cuts) == (before if missing else gop)
    assert bool(cuts[-1].flags & PieceFlag.DAMAGED) == (not missing)


def filtering_scanner() -> PieceScanner:
    """The scanner of a recorder for H.264 with payload type 96."""
    return PieceScanner(
        reference=0,
        channels=frozenset({0, 1}),
        clock_rate=RATE,
        activity_meter=H264ActivityMeter(),
        packet_filter=TrackPacketFilter(96, RATE, is_key_start),
    )


def foreign_packet(
    kind: int, seq: int, ts: int, ssrc: int = 0x77, payload: bytes = bytes(160)
) -> bytes:
    """A foreign packet on the video's channel."""
    return frame(0, struct.pack(">BBHII", 0x80, kind, seq & 0xFFFF, ts, ssrc) + payload)


@pytest.mark.parametrize(
    "other",
    [
        lambda camera, n: foreign_packet(8, n, n * 160),  # G.711 of an NVR
        lambda camera, n: foreign_packet(50, camera.seq - 1, 0, ssrc=7),  # Geovision
        lambda camera, n: foreign_packet(200, 6, 0xDEADBEEF, payload=bytes(16)),  # a sender report
        lambda camera, n: frame(0, b"\x80\xc9\0\1\0\0\0\7"),  # a short receiver report
        lambda camera, n: foreign_packet(
            96, 900 + n, n * 3000, ssrc=8, payload=P
        ),  # an earlier session
    ],
)
def test_foreign_packets_are_not_counted(
    other: Callable[[RtpSender, int], bytes],
) -> None:
    camera, piece_scanner = RtpSender(ts=2_881_000_000), filtering_scanner()
    cuts, sent = [], b""
    for n in range(40):
        data = (camera.frame(SPS, PPS, IDR) if n % 20 == 0 else camera.frame(P)) + other(camera, n)
        sent += data
        cuts += piece_scanner.feed(data)
    assert b"".join(cut.payload for cut in cuts + piece_scanner.finish()) == sent
    assert sum(cut.frames for cut in cuts) == 40
    assert {cut.flags for cut in cuts} == {PieceFlag.NONE, PieceFlag.KEY}
    media = [cut for cut in cuts if cut.media]
    assert [cut.first_ts for cut in media] == [2_881_000_000 + n * 6000 for n in range(40)]


def test_q25_sequence_numbers_used_by_rtcp_are_no_loss() -> None:
    camera, piece_scanner = RtpSender(), filtering_scanner()
    piece_scanner.feed(camera.frame(IDR))
    other = foreign_packet(50, camera.seq, 0)
    camera.seq += 1
    (cut,) = piece_scanner.feed(other + camera.frame(P))
    assert (cut.flags, cut.frames, cut.packets) == (PieceFlag.NONE, 1, 2)


def test_undescribed_payload_type_is_accepted_without_others() -> None:
    piece_scanner = filtering_scanner()
    frames = [foreign_packet(35, n, n * 6000, payload=P) for n in range(1, 9)]
    (cut,) = piece_scanner.feed(b"".join(frames))
    assert (cut.frames, cut.flags) == (8, PieceFlag.NONE)


def test_restarted_encoder_with_new_ssrc_is_accepted_at_once() -> None:
    camera, piece_scanner = RtpSender(), filtering_scanner()
    piece_scanner.feed(camera.gop(3))
    after = [
        foreign_packet(96, 7 + n, 3_000_000_000 + n, payload=nal)
        for n, nal in enumerate((SPS, IDR, P))
    ]
    cuts = piece_scanner.feed(b"".join(after))
    assert sum(cut.frames for cut in cuts) == 2
    assert cuts[0].flags & PieceFlag.DISCONTINUITY


def test_remaining_source_is_used_after_the_other_stops() -> None:
    piece_scanner = filtering_scanner()
    dead, camera = RtpSender(ts=9000), RtpSender(seq=77, ts=2_000_000_000)
    piece_scanner.feed(dead.frame(P))
    piece_scanner.feed(dead.frame(P) + camera.frame(P).replace(b"\0\0\0\7", b"\0\0\0\x09", 1))
    cuts = [
        cut
        for _ in range(30)
        for cut in piece_scanner.feed(camera.frame(P).replace(b"\0\0\0\7", b"\0\0\0\x09", 1))
    ]
    assert sum(cut.frames for cut in cuts) == 15  # all after one second


@pytest.mark.parametrize("late", [0, 1])
@pytest.mark.parametrize("sizes", [[100_000], [90], [190]])
def test_q28_parameter_sets_with_wrong_marker_and_timestamp_are_no_frames(
    late: int, sizes: list[int]
) -> None:
    """Tapo TC70 sets the marker; Reolink RLC-822A also uses the timestamp of the previous frame."""
    camera, data, keys = RtpSender(), b"", []
    for n in range(12):
        if n % 4 == 0:
            true = camera.ts
            camera.ts = (camera.ts - 20_000 * late) & 0xFFFF_FFFF if n else true
            keys.append((len(data), true))
            data += camera.packet(SPS) + camera.packet(PPS)
            camera.ts = true
        data += camera.frame(IDR if n % 4 == 0 else P, step=20_000)
    piece_scanner = filtering_scanner()
    cuts = [cut for part in split(data, sizes) for cut in piece_scanner.feed(part)]
    assert sum(cut.frames for cut in cuts) == 12
    found, pos = [], 0
    for cut in cuts:
        if cut.flags & PieceFlag.KEY:
            found.append((pos + cut.key_offset, cut.key_ts & 0xFFFF_FFFF))
        pos += len(cut.payload)
    assert found == keys


@pytest.mark.parametrize(
    ("meter", "first", "later"),
    [
        (H264ActivityMeter, b"\x41\x9a\x02", b"\x41\x1a\x02"),
        (H264ActivityMeter, b"\x5c\x81\x9a", b"\x5c\x81\x1a"),
        (H265ActivityMeter, b"\x02\x01\xd0\x00", b"\x02\x01\x50\x00"),
        (H265ActivityMeter, b"\x62\x01\x81\xd0", b"\x62\x01\x81\x50"),
    ],
)
def test_q28_marker_on_each_slice_does_not_divide_a_frame(
    meter: type[H264ActivityMeter | H265ActivityMeter], first: bytes, later: bytes
) -> None:
    camera = RtpSender()
    data = b""
    for _ in range(5):
        data += camera.packet(first + bytes(40)) + camera.packet(later + bytes(40))
        data += camera.frame(later + bytes(40))
    piece_scanner = PieceScanner(
        reference=0, channels=frozenset({0}), clock_rate=RATE, activity_meter=meter()
    )
    assert sum(cut.frames for cut in piece_scanner.feed(data)) == 5


def test_clock_rate_beyond_64_bits_loses_no_packet() -> None:
    data, meter = RtpSender().gop(), H264ActivityMeter()
    huge = PieceScanner(
        reference=0, channels=frozenset({0}), clock_rate=2**70, activity_meter=meter
    )
    assert b"".join(each.payload for each in huge.feed(data)) == data


def test_error_of_the_meter_reaches_the_caller() -> None:
    class BrokenMeter(H264ActivityMeter):
        def classify(self, data: bytes, body: int, end: int, *, packed: bool = False) -> int:
            raise LookupError

    broken = PieceScanner(
        reference=0, channels=frozenset({0}), clock_rate=RATE, activity_meter=BrokenMeter()
    )
    with pytest.raises(LookupError):
        broken.feed(RtpSender().gop())
