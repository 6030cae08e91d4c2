"""Stored payloads to access units: several tracks, cut anywhere, joined anywhere."""

from dataclasses import dataclass, field, replace
from fractions import Fraction

import av
import numpy as np
import pytest

from kilocam.cameras.simulate.rtcp_reports import sender_report
from kilocam.core import Track
from kilocam.media.bitstream import split_annex_b
from kilocam.media.rtsp.access_unit_reader import AccessUnitReader
from kilocam.media.rtsp.depacketize import AccessUnit, UnitKind
from kilocam.media.rtsp.packetize import packetize_aac, packetize_h264
from kilocam.media.rtsp.rtp import RtpPacket, build_rtp
from kilocam.media.rtsp.sdp import parse_sdp

VIDEO = Track(
    index=0,
    media="video",
    codec="h264",
    payload_type=96,
    clock_rate=90_000,
    channels=0,
    rtp_channel=0,
    rtcp_channel=1,
    fmtp="packetization-mode=1",
)
AUDIO = Track(
    index=1,
    media="audio",
    codec="mpeg4-generic",
    payload_type=97,
    clock_rate=16_000,
    channels=1,
    rtp_channel=2,
    rtcp_channel=3,
    fmtp="mode=AAC-hbr;config=1408",
)
PCMU = Track(
    index=2,
    media="audio",
    codec="pcmu",
    payload_type=0,
    clock_rate=8_000,
    channels=1,
    rtp_channel=4,
    rtcp_channel=5,
    fmtp="",
)
BASE = 0xFFFF_F000
"""The camera's timestamps wrap within the first frames."""


@dataclass
class AccessUnitPacker:
    """Packs access units as a camera would send them."""

    base: int = BASE
    sequence: dict[int, int] = field(default_factory=lambda: {0: 65_500, 2: 9, 4: 0})

    def send(self, channel: int, payload_type: int, payloads: list[bytes], ts: int) -> list[bytes]:
        frames = []
        for payload in payloads:
            number = self.sequence[channel] = self.sequence[channel] + 1
            packet = RtpPacket(
                payload_type, payload is payloads[-1], number & 0xFFFF, ts & 0xFFFFFFFF, 1, payload
            )
            frames.append(framed(channel, build_rtp(packet)))
        return frames

    def picture(self, nals: list[bytes], ts: int) -> list[bytes]:
        return self.send(0, 96, packetize_h264(nals, 300), self.base + ts)

    def sound(self, frame: bytes, ts: int) -> list[bytes]:
        return self.send(2, 97, packetize_aac(frame), ts)


def framed(channel: int, packet: bytes) -> bytes:
    return b"$" + bytes((channel,)) + len(packet).to_bytes(2, "big") + packet


@pytest.fixture(scope="module")
def sent_units() -> list[tuple[int, bool, list[bytes]]]:
    """Three GOPs with B-frames and slices: presentation time, key frame, NAL units."""
    codec = av.CodecContext.create("libx264", "w")
    assert isinstance(codec, av.VideoCodecContext)
    codec.width, codec.height, codec.pix_fmt = 160, 120, "yuv420p"
    codec.time_base, codec.framerate = Fraction(1, 90_000), Fraction(25)
    codec.options = {"x264-params": "keyint=12:bframes=2:slices=2:qp=24:scenecut=0"}
    scene = np.random.default_rng(1).integers(0, 255, (120, 160, 3), dtype=np.uint8)
    packets = []
    for number in range(36):
        frame = av.VideoFrame.from_ndarray(np.roll(scene, number, 1), format="rgb24")
        frame = frame.reformat(format="yuv420p")
        frame.pts = number * 3600
        packets += codec.encode(frame)
    packets += codec.encode(None)
    return [(p.pts or 0, p.is_keyframe, split_annex_b(bytes(p))) for p in packets]


Film = list[tuple[int, bool, list[bytes]]]


def summary(units: list[AccessUnit]) -> list[tuple[int, bool, list[bytes]]]:
    return [(unit.ts - BASE, unit.key, list(unit.units)) for unit in units]


def test_sent_units_are_returned_unchanged(sent_units: Film) -> None:
    camera = AccessUnitPacker()
    reader = AccessUnitReader([VIDEO])
    units = []
    for ts, _, nals in sent_units:
        units += reader.feed(b"".join(camera.picture(nals, ts)))
    assert summary(units) == sent_units
    assert not any(unit.damaged for unit in units)
    assert reader.flush() == []
    assert (reader.lost, reader.malformed, reader.ignored) == (0, 0, 0)


@pytest.mark.parametrize("size", [1, 3, 7, 50])
def test_payloads_may_end_after_any_packet(sent_units: Film, size: int) -> None:
    camera = AccessUnitPacker()
    frames = [frame for ts, _, nals in sent_units for frame in camera.picture(nals, ts)]
    reader = AccessUnitReader([VIDEO])
    units = []
    for at in range(0, len(frames), size):
        units += reader.feed(b"".join(frames[at : at + size]))
    assert summary(units + reader.flush()) == sent_units


def test_each_key_frame_has_parameter_sets(sent_units: Film) -> None:
    camera = AccessUnitPacker()
    units = AccessUnitReader([VIDEO]).feed(
        b"".join(frame for ts, _, nals in sent_units for frame in camera.picture(nals, ts))
    )
    sets = tuple(sent_units[0][2][:2])
    assert [unit.parameter_sets for unit in units if unit.key] == [sets] * 3
    assert not any(unit.parameter_sets for unit in units if not unit.key)


def test_reading_from_the_middle_keeps_timestamps(sent_units: Film) -> None:
    camera = AccessUnitPacker()
    payloads = [b"".join(camera.picture(nals, ts)) for ts, _, nals in sent_units]
    whole = AccessUnitReader([VIDEO])
    expected = [unit for payload in payloads for unit in whole.feed(payload, None)]
    late = AccessUnitReader([VIDEO])
    first = next(n for n, (_, key, _) in enumerate(sent_units) if n and key)
    units = late.feed(payloads[first], 7 * 2**32 + expected[first].ts)
    assert [unit.ts for unit in units] == [7 * 2**32 + expected[first].ts]


def test_media_ts_extends_timestamps_of_long_sessions() -> None:
    camera = AccessUnitPacker(base=0)
    reader = AccessUnitReader([VIDEO])
    step = 2**31 + 5
    times = []
    for n in range(5):
        payload = b"".join(camera.picture([b"\x65\x88\x80"], n * step))
        times += [unit.ts for unit in reader.feed(payload, n * step)]
    assert times == [n * step for n in range(5)]


def test_audio_and_video_are_read_together(sent_units: Film) -> None:
    camera = AccessUnitPacker()
    frames = []
    for n, (ts, _, nals) in enumerate(sent_units):
        frames += camera.picture(nals, ts) + camera.sound(b"\x01" + bytes((n,)) * 60, n * 1024)
        frames += camera.send(4, 0, [bytes((n,)) * 320], n * 320)
    reader = AccessUnitReader([AUDIO, VIDEO, PCMU])
    assert reader.reference == 0
    units = reader.feed(b"".join(frames)) + reader.flush()
    assert summary([unit for unit in units if unit.track == 0]) == sent_units
    sound = [unit for unit in units if unit.track == 1]
    assert [unit.ts for unit in sound] == [n * 1024 for n in range(36)]
    assert sound[5].units == (b"\x01" + b"\x05" * 60,)
    assert [unit.parameter_sets for unit in sound[:2]] == [(b"\x14\x08",), ()]
    pcm = [unit for unit in units if unit.track == 2]
    assert [(unit.ts, unit.units, unit.kind) for unit in pcm] == [
        (n * 320, (bytes((n,)) * 320,), UnitKind.PCMU) for n in range(36)
    ]


@pytest.mark.parametrize(
    ("medium", "kind"),
    [
        (b"m=audio 0 RTP/AVP 0", UnitKind.PCMU),
        (b"m=audio 0 RTP/AVP 8", UnitKind.PCMA),
        (b"m=audio 0 RTP/AVP 97\na=rtpmap:97 PCMA/16000", UnitKind.PCMA),
        (b"m=audio 0 RTP/AVP 97\na=rtpmap:97 OPUS/48000/2", UnitKind.OPUS),
        (b"m=audio 0 RTP/AVP 97\na=rtpmap:97 G726-32/8000", UnitKind.G726),
        (b"m=audio 0 RTP/AVP 97\na=rtpmap:97 G722/8000", UnitKind.G722),
        (b"m=audio 0 RTP/AVP 97\na=rtpmap:97 G729/8000", UnitKind.RAW),
    ],
)
def test_audio_kind_follows_the_sdp(medium: bytes, kind: UnitKind) -> None:
    (summary,) = parse_sdp(medium).media
    track = replace(
        PCMU, codec=summary.codec, payload_type=summary.payload_type, clock_rate=summary.clock_rate
    )
    frames = AccessUnitPacker().send(4, summary.payload_type, [b"\xf8sound"], 960)
    (unit,) = AccessUnitReader([track]).feed(b"".join(frames))
    assert (unit.kind, unit.units, unit.ts) == (kind, (b"\xf8sound",), 960)


def test_missing_packet_damages_only_its_unit(sent_units: Film) -> None:
    camera = AccessUnitPacker()
    frames = [(ts, frame) for ts, _, nals in sent_units for frame in camera.picture(nals, ts)]
    middle = next(n for n, (ts, _) in enumerate(frames) if ts == sent_units[5][0]) + 1
    hurt, _ = frames.pop(middle)
    reader = AccessUnitReader([VIDEO])
    units = reader.feed(b"".join(frame for _, frame in frames))
    assert [unit.ts - BASE for unit in units if unit.damaged] == [hurt]
    assert reader.lost == 1


def test_decodable_only_drops_other_units(sent_units: Film) -> None:
    camera = AccessUnitPacker()
    frames = [(ts, frame) for ts, _, nals in sent_units for frame in camera.picture(nals, ts)]
    middle = next(n for n, (ts, _) in enumerate(frames) if ts == sent_units[5][0]) + 1
    frames.pop(middle)
    reader = AccessUnitReader([VIDEO], decodable_only=True)
    units = reader.feed(b"".join(frame for _, frame in frames[3:]))
    second_gop = next(n for n, (_, key, _) in enumerate(sent_units) if n and key)
    assert summary(units) == sent_units[second_gop:]
    assert reader.withheld == second_gop
    units = AccessUnitReader([VIDEO], decodable_only=True).feed(
        b"".join(frame for _, frame in frames)
    )
    assert summary(units) == sent_units[:5] + sent_units[second_gop:]


def test_duplicate_and_late_packets_are_dropped(sent_units: Film) -> None:
    camera = AccessUnitPacker()
    frames = [frame for ts, _, nals in sent_units for frame in camera.picture(nals, ts)]
    frames.insert(20, frames[19])
    frames.insert(30, frames[12])
    assert summary(AccessUnitReader([VIDEO]).feed(b"".join(frames))) == sent_units


def test_discontinuity_ends_the_current_unit(sent_units: Film) -> None:
    camera = AccessUnitPacker()
    payloads = [camera.picture(nals, ts) for ts, _, nals in sent_units]
    reader = AccessUnitReader([VIDEO])
    units = reader.feed(b"".join(payloads[0] + payloads[1][:-1]))
    assert [unit.damaged for unit in units] == [False]
    second_gop = next(n for n, (_, key, _) in enumerate(sent_units) if n and key)
    ts = BASE + sent_units[second_gop][0]
    units = reader.feed(b"".join(payloads[second_gop]), ts, discontinuity=True)
    assert [(unit.ts - BASE, unit.damaged) for unit in units] == [
        (sent_units[1][0], True),
        (sent_units[second_gop][0], False),
    ]
    assert reader.lost == 0


def test_restarted_sequence_numbers_damage_a_unit(sent_units: Film) -> None:
    camera = AccessUnitPacker()
    reader = AccessUnitReader([VIDEO])
    reader.feed(b"".join(camera.picture(sent_units[0][2], 0)))
    camera.sequence[0] = 20_000
    (unit,) = reader.feed(b"".join(camera.picture(sent_units[1][2], sent_units[1][0])))
    assert unit.damaged
    assert reader.lost == 0


def test_sender_reports_map_timestamps_to_wall_time() -> None:
    camera = AccessUnitPacker(base=0)
    now = 1_800_000_000_250_000
    reports = [
        framed(
            channel,
            sender_report(ssrc=99, wall_us=now, timestamp=ts, packets=1, octets=1, cname=b"camera"),
        )
        for channel, ts in ((1, 90_000), (3, 160_000))
    ]
    reader = AccessUnitReader([VIDEO, AUDIO])
    assert reader.sender_clock(0) is None
    frames = [reports[1], *camera.picture([b"\x65\x88\x80"], 45_000), *reports]
    frames += camera.sound(b"\x01sound", 176_000)
    units = reader.feed(b"".join(frames), 2**32 + 45_000)
    picture, sound = sorted(units, key=lambda unit: unit.track)
    video, audio = reader.sender_clock(0), reader.sender_clock(1)
    assert video is not None
    assert audio is not None
    assert (video.ts, video.ntp_us) == (2**32 + 90_000, now)
    assert video.ts_of(now - 500_000) == picture.ts
    assert audio.ts_of(now + 1_000_000) == sound.ts
    reader.feed(b"", discontinuity=True)
    assert reader.sender_clock(0) is None


def test_q14_packets_on_unknown_channels_are_ignored() -> None:
    camera = AccessUnitPacker(base=0)
    reader = AccessUnitReader([VIDEO])
    (picture,) = camera.picture([b"\x65\x88\x80"], 0)
    assert len(reader.feed(framed(9, b"whatever") + picture + framed(8, b""))) == 1
    assert reader.ignored == 2


@pytest.mark.parametrize("same_number", [True, False])
def test_q25_packets_of_other_payload_types_are_ignored(same_number: bool) -> None:
    """Geovision's of type 50 repeat the number of the packet before."""
    camera = AccessUnitPacker(base=0)
    frames = camera.picture([b"\x65\x88\x80"], 0)
    if same_number:
        camera.sequence[0] -= 1
    frames += camera.send(0, 50, [b"mystery"], 0)
    frames += camera.picture([b"\x41\x9a\x80"], 3600)
    reader = AccessUnitReader([VIDEO])
    units = reader.feed(b"".join(frames))
    assert [(unit.units, unit.damaged) for unit in units] == [
        ((b"\x65\x88\x80",), False),
        ((b"\x41\x9a\x80",), False),
    ]
    assert (reader.ignored, reader.lost) == (1, 0)


def test_q25_payload_type_may_differ_from_the_sdp() -> None:
    """Bosch sends H.264 with payload type 35."""
    camera = AccessUnitPacker(base=0)
    frames = camera.send(0, 35, [b"\x65\x88\x80"], 0) + camera.send(0, 35, [b"\x41\x9a\x80"], 3600)
    assert len(AccessUnitReader([VIDEO]).feed(b"".join(frames))) == 2


def test_garbage_in_a_payload_is_skipped() -> None:
    camera = AccessUnitPacker(base=0)
    (first,), (second,) = camera.picture([b"\x65\x88\x80"], 0), camera.picture([b"\x41\x9a\x80"], 9)
    reader = AccessUnitReader([VIDEO])
    units = reader.feed(first + b"RTSP/1.0 200 OK $$\r\n$\x07\0\0\0" + second + b"$\0\0\x50cut")
    assert [unit.units[0] for unit in units] == [b"\x65\x88\x80", b"\x41\x9a\x80"]
    assert reader.malformed > 0
    assert reader.feed(framed(0, b"no RTP") + framed(1, b"no RTCP")) == []


def test_session_without_tracks_has_no_units() -> None:
    reader = AccessUnitReader([])
    assert reader.reference == -1
    assert reader.feed(framed(0, b"x"), 7, discontinuity=True) == []


def test_audio_is_the_reference_without_video() -> None:
    camera = AccessUnitPacker()
    reader = AccessUnitReader([AUDIO])
    assert reader.reference == 1
    (unit,) = reader.feed(b"".join(camera.sound(b"\x01sound", 5)), 2**32 + 5)
    assert unit.ts == 2**32 + 5
