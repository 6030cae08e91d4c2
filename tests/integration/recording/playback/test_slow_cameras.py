"""Footage of cameras with less than a picture a second, from the socket to each of its readers."""

import subprocess
import sys
from contextlib import closing
from dataclasses import dataclass, replace
from itertools import islice
from pathlib import Path

import av
import pytest
from testlib.clock import FakeClock
from testlib.event_times import FakeEventTimes
from testlib.frame_numbers import read_frame_number
from tests.fakes.encoded_footage import encode
from tests.fakes.footage_keys import record_cipher
from tests.fakes.stored_site import DAY, CopyingMachine, S, damages, stored_footage
from tests.unit.cameras.ingest.socket_session import WALL_US, SessionOnFakeSocket

from kilocam.analysis.picture_reader import PictureReader
from kilocam.core import CameraKey, CameraSession, GapCause, Piece, Span
from kilocam.core.types.retention_rule import RetentionRule
from kilocam.media.bitstream import split_annex_b
from kilocam.media.codecs import UNALTERED_VIEW, PatternSpec, draw_pattern
from kilocam.media.rtsp import RtpPacket, frame
from kilocam.media.rtsp.frame_cutter import RtpFrameCutter
from kilocam.media.rtsp.packetize import packetize_h264
from kilocam.media.rtsp.rtp import build_rtp
from kilocam.recording.log import (
    Archive,
    EventTimes,
    FileOk,
    FootageImporter,
    LogOptions,
    LogWriter,
    RetentionPolicy,
    Thinner,
    log_files,
    verify_files,
)
from kilocam.recording.log.encryption import NO_KEYS, RecordCipher
from kilocam.recording.log.gop_tracker import GopTracker
from kilocam.recording.playback import FootageCache, FootageRange, clip, export, footage, snapshot
from kilocam.recording.playback.live_muxer import LiveMuxer, LiveSamples
from kilocam.recording.playback.segment_muxer import init_name, make_init
from kilocam.recording.playback.timeline import newest_moment

KEY = CameraKey("default", "c")
COUNT, GOP = 8, 2
PICTURES = list(range(COUNT))
REPORT = frame(1, b"\x80\xc8\0\x06" + bytes(24))


@dataclass(frozen=True)
class SlowFootage:
    """What the recorder received of a camera with a picture `every_us`."""

    every_us: int
    session: CameraSession
    pieces: list[Piece]

    def at(self, picture: float) -> int:
        return WALL_US + round(picture * self.every_us)

    @property
    def whole(self) -> FootageRange:
        return FootageRange(key=KEY, from_us=WALL_US, to_us=self.at(COUNT - 1) + 1000)

    def store(self, path: Path, cipher: RecordCipher = NO_KEYS) -> Archive:
        options = LogOptions(reserve=0, gather_us=1000, cipher=cipher)
        with closing(LogWriter([path], "test", options, clock=FakeClock(WALL_US))) as writer:
            writer.start()
            writer.open_session(replace(self.session, epoch=writer.epoch))
            for piece in self.pieces:
                writer.append(piece)
        return Archive([path], cipher=cipher)


@pytest.fixture(scope="module")
def units() -> list[bytes]:
    pictures = islice(draw_pattern(PatternSpec(width=320, height=180)), COUNT)
    frames = [av.VideoFrame.from_ndarray(each, format="rgb24") for each in pictures]
    return encode(frames, gop=GOP, size=(320, 180))


@pytest.fixture(
    scope="module",
    params=[(1.5, False), (5, True), (10, False), (20, False), (20, True)],
    ids=lambda each: f"{each[0]}s{'-reports' * each[1]}",
)
def slow(request: pytest.FixtureRequest, units: list[bytes]) -> SlowFootage:
    every_s, has_reports = request.param
    camera, sequence = SessionOnFakeSocket(), 0
    for number, unit in enumerate(units):
        bodies, ts = packetize_h264(split_annex_b(unit[8:])), round(number * every_s * 90_000)
        for count, body in enumerate(bodies, 1):
            packet = RtpPacket(96, count == len(bodies), sequence := sequence + 1, ts, 7, body)
            assert camera.poll(frame(0, build_rtp(packet)))
        for step in range(round(2 * every_s)):
            assert camera.poll(REPORT if has_reports and step == 2 else b"", after_us=S // 2)
    assert not camera.sink.gaps
    return SlowFootage(round(every_s * S), camera.stream.session, camera.sink.pieces)


def numbers_in(file: Path) -> list[int]:
    with av.open(str(file)) as container:
        frames = container.decode(video=0)
        return [read_frame_number(each.to_ndarray(format="gray")) for each in frames]


def exported(archive: Archive, slow: SlowFootage, file: Path) -> list[int]:
    assert not export(FootageCache(archive), slow.whole, file).damaged
    return numbers_in(file)


@pytest.mark.parametrize("is_encrypted", [False, True])
def test_footage_verifies_and_plays(slow: SlowFootage, tmp_path: Path, is_encrypted: bool) -> None:
    archive = slow.store(tmp_path / "log", record_cipher(tmp_path) if is_encrypted else NO_KEYS)
    library, file = FootageCache(archive), tmp_path / "a.mp4"

    assert {type(each) for each in verify_files(log_files([tmp_path / "log"]))} == {FileOk}
    assert exported(archive, slow, file) == PICTURES
    file.write_bytes(b"".join(clip(library, slow.whole).chunks))
    assert numbers_in(file) == PICTURES
    segments = library.segmenter.plan(KEY, WALL_US, slow.at(COUNT), slow.at(1000)).segments
    assert all(each.follows for each in segments[1:])
    made = [library.segments.make(KEY, each.name) for each in segments]
    file.write_bytes(make_init(init_name(segments[0])) + b"".join(made))
    assert numbers_in(file) == PICTURES
    for moment in (0, 0.9, 1, 1.5, 2.1, 5.9):
        assert snapshot(library, KEY, slow.at(moment)).taken_us == slow.at(int(moment))
    newest_us = newest_moment(archive, KEY, slow.at(COUNT - 0.1))
    assert snapshot(library, KEY, newest_us).taken_us == slow.at(COUNT - 1)


def test_time_since_the_newest_picture_is_no_gap_until_the_next_is_late(
    slow: SlowFootage, tmp_path: Path
) -> None:
    archive, due_us = slow.store(tmp_path), slow.at(COUNT)
    for from_us in (WALL_US, due_us - S):
        found = footage(archive, KEY, from_us, due_us + DAY, due_us + 2 * S)
        assert (found.gaps, found.coverage) == ((), 1)
        late = footage(archive, KEY, from_us, due_us + DAY, due_us + 4 * S)
        assert [gap.cause for gap in late.gaps] == [GapCause.UNKNOWN]


def test_live_view_has_each_picture(slow: SlowFootage, tmp_path: Path) -> None:
    library = FootageCache(slow.store(tmp_path))
    with closing(LiveMuxer(library.sync, library.transcoders, UNALTERED_VIEW)) as muxer:
        made = [each for piece in slow.pieces for each in muxer.feed(slow.session, piece)]
    times = [each.wall_us for each in made if isinstance(each, LiveSamples)]
    assert times == [slow.at(number) for number in PICTURES]


def test_each_window_begins_with_a_picture(slow: SlowFootage, tmp_path: Path) -> None:
    archive, tracker = slow.store(tmp_path), GopTracker()
    refs = [tracker.feed(slow.session, piece, len(piece.payload)) for piece in slow.pieces]
    windows = sorted({(ref.start_us, ref.gop_us) for ref in refs if ref})
    times = []
    for start_us, gop_us in windows:
        pieces = tuple(archive.pieces(KEY, gop_us, start_us + 600_000))  # as live analysis reads
        times.append(next(PictureReader()(pieces, start_us)).at_us)
    assert times == [slow.at(n) for n in PICTURES[:: 1 if slow.every_us >= 2 * S else GOP]]


@pytest.mark.parametrize(
    ("events_us", "key_frames_us", "left"),
    [(9 * DAY, 0, [2, 3]), (0, 9 * DAY, [0, 2, 4, 6]), (9 * DAY, 9 * DAY, [0, 2, 3, 4, 6])],
)
def test_thinned_footage_plays(
    slow: SlowFootage, tmp_path: Path, events_us: int, key_frames_us: int, left: list[int]
) -> None:
    cipher, path = record_cipher(tmp_path), tmp_path / "log"
    slow.store(path, cipher)
    rule = RetentionRule(
        keep_us=DAY, events_us=events_us, key_frames_us=key_frames_us, before_us=0, after_us=0
    )
    events = EventTimes(events=[Span(start_us=slow.at(3), end_us=slow.at(3.2))])
    times = FakeEventTimes({KEY: events})
    with closing(Thinner([path], RtpFrameCutter(), times, cipher=cipher)) as thinner:
        assert thinner.run_once(RetentionPolicy({KEY: rule}), WALL_US + 2 * DAY)

    assert {type(each) for each in verify_files(log_files([path]))} == {FileOk}
    archive = Archive([path], cipher=cipher)
    assert [n for n in exported(archive, slow, tmp_path / "a.mp4") if n < 7] == left
    assert {gap.cause for gap in archive.gaps(KEY, WALL_US, slow.at(7))} <= {GapCause.EXPIRED}


def test_upload_of_a_site_plays(
    slow: SlowFootage, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(
        "kilocam.recording.log.maintain.footage_transfer.now_us", lambda: slow.at(COUNT)
    )
    data = b"".join(slow.store(tmp_path / "site").records(KEY, WALL_US, slow.at(COUNT)))
    archive = replace(slow, pieces=[]).store(tmp_path / "log")
    importer = FootageImporter(tmp_path / "uploads", tmp_path / "log", DAY)

    assert importer.add("default.shop/1", 0, data, len(data), lambda key: key) == len(data)
    assert exported(archive, slow, tmp_path / "a.mp4") == PICTURES
    assert not archive.gaps(KEY, WALL_US, slow.at(COUNT))


@pytest.mark.parametrize("slow", [(20, False)], indirect=True)
def test_copy_in_the_object_store_plays(slow: SlowFootage, tmp_path: Path, s3_server) -> None:
    machine = CopyingMachine(tmp_path / "m1", s3_server.settings(), FakeClock(slow.at(20)))
    slow.store(machine.path)
    machine.copy()

    assert damages(machine.storage) == []
    archive = Archive([], fallback=stored_footage(machine.storage))
    assert exported(archive, slow, tmp_path / "a.mp4") == PICTURES
    assert not archive.gaps(KEY, WALL_US, slow.at(COUNT))


@pytest.mark.parametrize("slow", [(20, False)], indirect=True)
def test_converter_without_kilocam_reads_it(slow: SlowFootage, tmp_path: Path) -> None:
    slow.store(tmp_path / "log")
    (file,), made = log_files([tmp_path / "log"]), tmp_path / "a.mp4"
    tool = Path(__file__).parents[4] / "tools" / "kcw2mp4.py"
    subprocess.run([sys.executable, tool, file, "-o", made], check=True, capture_output=True)
    assert numbers_in(made if made.exists() else made.with_suffix(".h264")) == PICTURES
