"""A recorder with very many sessions reads less often, and each read still gives one piece."""

import struct

import pytest
from tests.unit.cameras.ingest.rtp_frames import IDR, PPS, SPS, P, RtpSender
from tests.unit.cameras.ingest.socket_session import SECOND, WALL_US, SessionOnFakeSocket

from kilocam.cameras.ingest.poll_wheel import SLOTS, TICK_US
from kilocam.cameras.ingest.rtsp_session import (
    CLOCK_OFFSET_US,
    LIVE_POLL_INTERVAL_US,
    LONG_POLL_INTERVALS_US,
    MANY_SESSIONS,
    MAX_POLL_INTERVAL_US,
)
from kilocam.recording.log import LogOptions
from kilocam.recording.log.gop_tracker import WINDOW_US

FPS = 15
NTP_AT_1970_S = 2_208_988_800


class PolledCamera:
    """A camera whose session is polled at the intervals that it asks for."""

    def __init__(self, session_count: int, gop_frames: int = 2 * FPS) -> None:
        self.session = SessionOnFakeSocket()
        self.session.session_count = session_count
        self.sender = RtpSender()
        self._gop_frames = gop_frames
        self._frames = self._played_us = self._wait_us = 0

    def play(self, reads: int) -> list[int]:
        """Returns the interval after each read."""
        waits = []
        for _ in range(reads):
            self._played_us += self._wait_us
            data = b""
            while self._frames * SECOND <= self._played_us * FPS:
                is_key = self._frames % self._gop_frames == 0
                data += self.sender.frame(SPS, PPS, IDR) if is_key else self.sender.frame(P)
                self._frames += 1
            self._wait_us = self.session.poll(data, after_us=self._wait_us)
            waits.append(self._wait_us)
        return waits

    def settle(self) -> PolledCamera:
        self.play(140)
        return self


def test_long_intervals_fit_the_window_the_wheel_and_the_loss_at_a_kill() -> None:
    assert sum(LONG_POLL_INTERVALS_US) == WINDOW_US
    assert max(LONG_POLL_INTERVALS_US) < SLOTS * TICK_US
    assert max(LONG_POLL_INTERVALS_US) + LogOptions().gather_us <= 750_000


def test_many_sessions_get_three_pieces_for_each_window() -> None:
    camera = PolledCamera(MANY_SESSIONS + 1).settle()
    pieces = camera.session.sink.pieces
    before = len(pieces)
    assert sum(camera.play(30)) == 10 * WINDOW_US
    assert len(pieces) - before == 30
    assert [bool(piece.key_us) for piece in pieces[before:]].count(True) == 10
    assert b"".join(piece.payload for piece in pieces) == b"".join(camera.sender.sent)


@pytest.mark.parametrize(("sessions", "gop"), [(MANY_SESSIONS, 2 * FPS), (5000, FPS)])
def test_fewer_sessions_and_short_gops_keep_the_usual_interval(sessions: int, gop: int) -> None:
    assert max(PolledCamera(sessions, gop).play(160)) == MAX_POLL_INTERVAL_US


def test_watched_camera_is_read_often_among_many() -> None:
    camera = PolledCamera(5000).settle()
    camera.session.stream.watch(camera.session.now_us + 10 * SECOND)
    assert set(camera.play(20)) == {LIVE_POLL_INTERVAL_US}


def test_interval_and_pieces_shrink_when_sessions_leave() -> None:
    camera = PolledCamera(5000).settle()
    camera.session.session_count = 10
    assert camera.play(12)[-1] == MAX_POLL_INTERVAL_US
    camera.session.poll(camera.sender.gop(), after_us=2 * SECOND)
    assert [piece.frames for piece in camera.session.sink.pieces[-4:]] == [8, 8, 8, 6]


def test_camera_clock_is_read_at_intervals() -> None:
    session = SessionOnFakeSocket()
    camera, start_us, offsets = RtpSender(), session.now_us, []
    for second in range(1, 2 + CLOCK_OFFSET_US // SECOND):
        ahead_s = 100 if second == 1 else 200
        ntp_s = NTP_AT_1970_S + WALL_US // SECOND + second + ahead_s
        report = struct.pack(">BBHBBHIQIII", 0x24, 1, 28, 0x80, 200, 6, 7, ntp_s << 32, 0, 0, 0)
        session.poll(camera.gop(FPS) + report, after_us=SECOND)
        offsets.append(session.stream.clock_offset_s)
    assert session.now_us - start_us == CLOCK_OFFSET_US + SECOND
    assert offsets == pytest.approx([100] * (len(offsets) - 1) + [200], abs=1)
