"""Cameras that are slow, send garbage, hang up, or send video that cannot be analysed."""

from dataclasses import replace
from itertools import pairwise
from random import Random

import pytest
from tests.unit.cameras.ingest.rtp_frames import IDR, RATE, P, RtpSender
from tests.unit.cameras.ingest.socket_session import SECOND, VIDEO, SessionOnFakeSocket

from kilocam.cameras.ingest.errors import ConnectFailed, EndlessGarbage
from kilocam.cameras.ingest.reconnect import failures_after_session
from kilocam.core import GapCause, PieceFlag
from kilocam.media.rtsp import frame, resync


def send_frames(distances_s: list[float], key_every: int = 2) -> SessionOnFakeSocket:
    session, camera = SessionOnFakeSocket(), RtpSender()
    for number, distance_s in enumerate(distances_s):
        kind = IDR if key_every and number % key_every == 0 else P
        session.poll(camera.frame(kind, step=round(distance_s * RATE)))
        for _ in range(4):
            session.poll(after_us=round(distance_s * SECOND / 4))
    return session


@pytest.mark.parametrize("distances_s", [[1], [0.97, 0.98, 1.04], [2], [4, 6, 5], [9], [10], [25]])
def test_slow_camera_has_no_gaps(distances_s: list[float]) -> None:
    session = send_frames(distances_s * 6)
    assert not session.sink.gaps
    assert not session.ends
    for piece, following in pairwise(session.sink.pieces):
        assert not following.flags & PieceFlag.DISCONTINUITY
        if following.packets:
            assert 0 <= following.wall_us - piece.wall_us - piece.duration_us < SECOND
        else:
            assert (following.wall_us, following.media_ts) == (piece.wall_us, piece.media_ts)


@pytest.mark.parametrize(("distance_s", "limit_s"), [(2, 10), (8, 20), (20, 30)])
def test_slow_camera_that_falls_silent_is_reconnected(distance_s: int, limit_s: int) -> None:
    session = send_frames([distance_s] * 4)
    assert session.poll(after_us=(limit_s - distance_s - 1) * SECOND)
    assert not session.poll(after_us=2 * SECOND)
    assert [failure.cause for failure in session.ends] == [GapCause.SILENT]


def test_jump_of_a_slow_camera_is_a_discontinuity() -> None:
    session, camera = SessionOnFakeSocket(), RtpSender()
    for step_s in (12, 12, 12, 25, 12):
        session.poll(camera.frame(IDR, step=step_s * RATE))
        session.poll(after_us=SECOND)
        session.poll(after_us=11 * SECOND)
    assert sum(bool(each.flags & PieceFlag.DISCONTINUITY) for each in session.sink.pieces) == 1


def test_slow_camera_that_stalls_has_a_gap() -> None:
    session = send_frames([2, 2, 2, 8, 2, 2])
    assert [(g.cause, round((g.end_us - g.start_us) / SECOND)) for _, g in session.sink.gaps] == [
        (GapCause.STALLED, 8)
    ]


GARBAGE = {
    "signs": b"$",
    "false-frames": b"$\0\x07\xf0\x80",
    "methods": b"PLAY ",
    "foreign": frame(9, b"\x80"),
    "noise": Random(1).randbytes(1 << 16),
    "reports": frame(1, b"\x80\xcb" + bytes(10)),
    "zeros": b"\0",
}


@pytest.mark.parametrize("kind", GARBAGE)
def test_flood_of_garbage_ends_the_session(kind: str) -> None:
    session = SessionOnFakeSocket()
    session.poll(RtpSender().gop(2))
    assert not session.poll(GARBAGE[kind] * ((8 << 20) // len(GARBAGE[kind])))
    assert [type(each) for each in session.ends] == [EndlessGarbage]
    assert session.stream.frames == 2


def test_search_gives_up_after_its_steps() -> None:
    found = resync(b"x" + b"$" * 10_000, 0, frozenset({0}), max_steps=100)
    assert found.pos <= found.steps == 101


def test_garbage_before_each_packet_is_tolerated() -> None:
    session, camera, noise = SessionOnFakeSocket(), RtpSender(), Random(1).randbytes
    for _ in range(12):
        packets = (b"junk" + camera.frame(P + noise(1400), step=RATE // 1400) for _ in range(1400))
        assert session.poll(b"".join(packets), after_us=SECOND)


@pytest.mark.parametrize(
    ("lasted_s", "frames", "url", "failures"),
    [(0, 1, "rtsp://a", 3), (0, 50, "rtsp://a", 3), (5, 50, "rtsp://a", 0), (1, 9, "file:///a", 0)],
)
def test_only_a_stable_session_resets_the_backoff(
    lasted_s: int, frames: int, url: str, failures: int
) -> None:
    session = {"lasted_us": lasted_s * SECOND, "frames": frames, "url": url}
    assert failures_after_session(3, ConnectFailed(GapCause.ENDED, ""), **session) == failures
    assert failures_after_session(0, EndlessGarbage(), **session) > 0


def test_unknown_codec_is_reported() -> None:
    assert "vp9" in SessionOnFakeSocket(tracks=(replace(VIDEO, codec="vp9"),)).stream.notice


@pytest.mark.parametrize(
    ("frames", "key_every", "notice"), [(45, 0, "no key frames"), (55, 45, "apart"), (90, 28, "")]
)
def test_missing_key_frames_are_reported(frames: int, key_every: int, notice: str) -> None:
    reported = send_frames([1] * frames, key_every).stream.notice
    assert notice in reported
    assert bool(reported) == bool(notice)
