"""Quirk 21: a camera's timestamps jump or run backwards, from the socket to the exported file."""

from itertools import pairwise
from pathlib import Path

import av
import pytest
from testlib.footage import FootageSpec, loop_of, open_log, session_of
from tests.unit.cameras.ingest.rtp_frames import RATE, RtpSender
from tests.unit.cameras.ingest.socket_session import SECOND, WALL_US, SessionOnFakeSocket

from kilocam.core import CameraKey, PieceFlag
from kilocam.media.rtsp import packetize_h264
from kilocam.recording.log import Archive
from kilocam.recording.playback import FootageCache, FootageRange, export

FPS, SECONDS, JUMP_AT = 10, 30, 125
KEY = CameraKey("default", "c")


def record(jump_s: float, b_frames: int) -> SessionOnFakeSocket:
    """A session whose clock jumps in the middle of a GOP, while the pictures arrive evenly."""
    spec = FootageSpec(b_frames=b_frames)
    video = loop_of(spec).video
    session, camera = SessionOnFakeSocket(tracks=session_of(spec, 1, 0).tracks), RtpSender()
    for n in range(FPS * SECONDS):
        loops, index = divmod(n, len(video.samples))
        sample = video.samples[index]
        jumped = round(jump_s * RATE) if n >= JUMP_AT else 0
        camera.ts = (loops * spec.loop_s * RATE + sample.pts + jumped) & 0xFFFF_FFFF
        session.poll(camera.frame(*packetize_h264(sample.units)), after_us=SECOND // FPS)
    session.stream.close()
    return session


def exported_times(session: SessionOnFakeSocket, folder: Path) -> list[tuple[float, float]]:
    """Decoding and presentation time of each picture in the export, in seconds."""
    log = open_log(folder)
    log.open_session(session.stream.session)
    for piece in session.sink.pieces:
        log.append(piece)
    assert log.flush(60)
    log.close()
    wanted = FootageRange(key=KEY, from_us=WALL_US, to_us=WALL_US + 2 * SECONDS * SECOND)
    export(FootageCache(Archive([folder])), wanted, folder / "out.mp4")
    with av.open(folder / "out.mp4") as file:
        packets = [each for each in file.demux(video=0) if each.size]
        return [(float(p.dts * p.time_base), float(p.pts * p.time_base)) for p in packets]


@pytest.mark.parametrize("b_frames", [0, 2])
@pytest.mark.parametrize("jump_s", [-3600, -7, -2.5, 2.5, 7, 3600])
def test_quirk_21_jump_changes_neither_timeline_nor_export(
    tmp_path: Path, jump_s: float, b_frames: int
) -> None:
    session = record(jump_s, b_frames)
    for n, piece in enumerate(session.sink.pieces, 1):
        assert abs(piece.wall_us - (WALL_US + n * SECOND // FPS)) < 0.7 * SECOND
    assert session.sink.gaps == []
    times = exported_times(session, tmp_path)
    assert len(times) == FPS * SECONDS
    assert all(abs(shown - n / FPS) < 0.7 for n, (_, shown) in enumerate(times))


def test_quirk_21_decoding_time_grows_through_a_small_reversal(tmp_path: Path) -> None:
    times = exported_times(record(-0.6, 0), tmp_path)
    assert len(times) == FPS * SECONDS
    assert all(later > earlier for (earlier, _), (later, _) in pairwise(times))


def test_session_that_begins_with_sound_and_reordered_frames_is_exported(tmp_path: Path) -> None:
    spec = FootageSpec(b_frames=2, sound=True)
    samples = loop_of(spec).video.samples
    first = next(n for n, (a, b) in enumerate(pairwise(samples)) if b.pts < a.pts)
    session, camera = SessionOnFakeSocket(tracks=session_of(spec, 1, 0).tracks), RtpSender()
    session.poll(RtpSender(channel=2).frame(bytes(20)), after_us=SECOND // FPS)
    frames = []
    for sample in samples[first:]:
        camera.ts = 2_000_000_000 + sample.pts
        frames.append(camera.frame(*packetize_h264(sample.units)))
    for at in range(0, len(frames), 2):  # a piece has the timestamp of its first frame
        session.poll(b"".join(frames[at : at + 2]), after_us=2 * SECOND // FPS)
    session.stream.close()
    assert len(exported_times(session, tmp_path)) >= len(samples) - 2 * FPS


def test_reordered_frames_are_no_reversal() -> None:
    pieces = record(0, 16).sink.pieces
    assert not any(piece.flags & PieceFlag.DISCONTINUITY for piece in pieces)
