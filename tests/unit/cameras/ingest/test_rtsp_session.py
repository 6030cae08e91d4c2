"""A running session: its end, its answers, and the causes of its gaps."""

import struct

import pytest
from tests.fakes.memory_sink import MemoryPieceSink
from tests.unit.cameras.ingest.rtp_frames import IDR, PPS, RATE, SPS, P, RtpSender
from tests.unit.cameras.ingest.socket_session import (
    BOOT_US,
    SECOND,
    SOUND,
    VIDEO,
    WALL_US,
    SessionOnFakeSocket,
)

from kilocam.cameras.ingest.piece_stamper import MIN_GAP_US
from kilocam.cameras.ingest.rtsp_session import (
    ANSWERS_BYTES,
    BYE_TIMEOUT_US,
    MAX_MESSAGES,
    SILENCE_US,
)
from kilocam.cameras.ingest.video_check import KEYLESS_US, MEDIA_SILENCE_US, REPORT_US
from kilocam.core import GapCause, Piece, PieceFlag
from kilocam.media.rtsp import frame

REPORT = struct.pack(">BBHBBHIQIII", 0x24, 1, 28, 0x80, 200, 6, 7, 0, 0, 0, 0)
"""A sender report of the video track."""


def receiver_reports(sent: bytes) -> int:
    return sent.count(struct.pack(">BBH", 0x80, 201, 1))


def test_camera_is_reconnected_after_ten_seconds_without_data() -> None:
    session = SessionOnFakeSocket()
    camera = RtpSender()
    assert session.poll(camera.gop(2))
    assert SILENCE_US == 10 * SECOND
    assert session.poll(after_us=10 * SECOND)
    assert not session.poll(after_us=1)
    assert [failure.cause for failure in session.ends] == [GapCause.SILENT]
    assert "10 s" in str(session.ends[0])
    assert session.wire.closed
    assert sum(piece.packets for piece in session.sink.pieces) == len(camera.sent)


@pytest.mark.parametrize("sound", [False, True])
def test_camera_is_reconnected_when_only_its_video_stops(sound: bool) -> None:
    session = SessionOnFakeSocket(tracks=(VIDEO, SOUND))
    camera, speaker = RtpSender(), RtpSender(channel=2)
    for _ in range(20):
        session.poll(camera.gop(5), after_us=SECOND // 3)
    last_us = session.now_us
    end_us = session.stream.end_us
    while not session.ends and session.now_us < last_us + 100 * SECOND:
        session.poll(speaker.frame(b"\xd5" * 160) if sound else REPORT, after_us=SECOND // 2)
    assert [failure.cause for failure in session.ends] == [GapCause.SILENT]
    assert "no video" in str(session.ends[0])
    took_us = session.now_us - last_us
    assert MEDIA_SILENCE_US <= took_us <= MEDIA_SILENCE_US + REPORT_US + SECOND
    assert session.stream.end_us == end_us  # the gap begins where the video ended
    assert session.wire.closed


def test_camera_is_reconnected_when_video_never_arrives() -> None:
    session = SessionOnFakeSocket(tracks=(VIDEO, SOUND))
    while not session.ends and session.now_us < BOOT_US + 100 * SECOND:
        session.poll(REPORT, after_us=SECOND // 2)
    assert [failure.cause for failure in session.ends] == [GapCause.SILENT]
    assert session.now_us - BOOT_US >= MEDIA_SILENCE_US


def test_stopped_video_is_a_lack_long_before_the_reconnect() -> None:
    session = SessionOnFakeSocket(tracks=(VIDEO, SOUND))
    camera, speaker = RtpSender(), RtpSender(channel=2)
    assert not session.stream.has_begun
    for _ in range(20):
        session.poll(camera.gop(5), after_us=SECOND // 3)
    assert (session.stream.has_begun, session.stream.lack) == (True, "")
    for _ in range(32):
        assert session.poll(speaker.frame(b"\xd5" * 160), after_us=SECOND // 2)
    assert "no video" in session.stream.lack
    session.poll(camera.gop(5))
    assert not session.stream.lack


def test_camera_is_reconnected_when_no_picture_can_be_decoded() -> None:
    session, camera = SessionOnFakeSocket(), RtpSender()
    while session.poll(camera.frame(P, step=90_000), after_us=SECOND):
        assert not session.stream.has_begun
        assert session.now_us - BOOT_US <= KEYLESS_US + 2 * REPORT_US
    assert "key frame" in str(session.ends[0])


def test_camera_with_rare_frames_stays_connected() -> None:
    for every_s in (5, 10, 20, 29):
        session = SessionOnFakeSocket()
        camera = RtpSender()
        for second in range(300):
            picture = camera.frame(IDR, step=every_s * 90_000) if second % every_s == 0 else b""
            assert session.poll(picture, REPORT, after_us=SECOND), every_s
        assert not session.ends


def test_video_with_constant_timestamps_stays_connected() -> None:
    session = SessionOnFakeSocket()
    camera = RtpSender()
    for _ in range(200):
        assert session.poll(camera.packet(P, marker=False), after_us=SECOND // 2)


def test_freeze_of_the_recorder_is_no_silence() -> None:
    session = SessionOnFakeSocket()
    camera = RtpSender()
    session.poll(camera.gop(5))
    session.poll(REPORT, after_us=7 * SECOND)
    assert session.poll(REPORT, after_us=600 * SECOND)
    assert session.poll(camera.gop(5), after_us=SECOND // 2)
    assert not session.ends


def test_partly_sent_message_is_continued() -> None:
    session, whole = SessionOnFakeSocket(), SessionOnFakeSocket()
    for each in (session, whole):
        each.poll(after_us=SECOND)
    session.wire.sent = whole.wire.sent = b""
    for second in range(1, 60):
        session.wire.room = {5: 7, 10: 0, 15: 2}.get(second, session.wire.room)
        if second == 20:
            session.wire.room = 1 << 30
        for each in (session, whole):
            each.poll(REPORT, RtpSender().packet(P), after_us=SECOND)
    session.stream.close()
    whole.stream.close()
    # The first message is complete; no reports were made in between.
    sent = session.wire.sent
    assert sent.endswith(whole.wire.sent[-100:])
    while sent.startswith(b"$"):
        sent = sent[4 + int.from_bytes(sent[2:4], "big") :]
    assert sent.startswith((b"OPTIONS", b"GET_PARAMETER"))
    assert receiver_reports(session.wire.sent) < receiver_reports(whole.wire.sent)


def test_keep_alive_is_sent_after_a_full_send_buffer() -> None:
    session = SessionOnFakeSocket()
    for second in range(59):
        session.wire.room = 0 if 29 <= second < 45 else 1 << 30
        session.poll(REPORT, RtpSender().packet(P), after_us=SECOND)
    assert session.wire.sent.count(b"RTSP/1.0\r\nCSeq: ") == 1


@pytest.mark.parametrize("poll_s", [0.05, 0.5, 0.7])
@pytest.mark.parametrize("timeout_s", [1, 2, 3, 5, 6, 11])
def test_short_session_timeout_is_kept_alive(timeout_s: int, poll_s: float) -> None:
    session, camera, waited_s = SessionOnFakeSocket(timeout_s=timeout_s), RtpSender(), 0.0
    for _ in range(round(40 / poll_s)):
        before = len(session.wire.sent)
        assert session.poll(camera.packet(P), after_us=round(poll_s * SECOND))
        waited_s += poll_s
        assert waited_s < timeout_s
        if b"RTSP/1.0" in session.wire.sent[before:]:
            waited_s = 0.0


@pytest.mark.parametrize("late_s", [0, 3])
def test_first_frame_extends_to_the_second(late_s: int) -> None:
    session, camera = SessionOnFakeSocket(), RtpSender()
    session.poll(camera.frame(SPS, PPS, IDR, step=9000), after_us=late_s * SECOND)
    for _ in range(9):
        session.poll(camera.frame(P, step=9000), after_us=SECOND // 10)
    first, second = session.sink.pieces[:2]
    assert first.frames == 1
    assert first.duration_us == 100_000
    assert first.wall_us + first.duration_us == second.wall_us


def test_data_before_a_connection_reset_is_stored() -> None:
    session, camera = SessionOnFakeSocket(), RtpSender()
    session.poll(camera.gop(5))
    session.wire.reset_after = camera.gop(5)
    assert not session.poll(after_us=REPORT_US + SECOND)
    assert [failure.cause for failure in session.ends] == [GapCause.ENDED]
    assert sum(piece.packets for piece in session.sink.pieces) == len(camera.sent)


def test_teardown_follows_a_partly_sent_message() -> None:
    session = SessionOnFakeSocket()
    session.wire.room = 5
    session.poll(after_us=SECOND)
    session.wire.room = 1 << 30
    session.stream.close()
    assert session.wire.sent[12:].startswith(b"TEARDOWN ")
    assert session.wire.closed


def test_answers_to_the_camera_are_limited() -> None:
    session = SessionOnFakeSocket()
    session.poll(after_us=SECOND)
    question = b"OPTIONS rtsp://us RTSP/1.0\r\nCSeq: 1\r\n\r\n"
    before = len(session.wire.sent)
    for _ in range(40):
        session.poll(question * 200, after_us=SECOND // 10)
    session.poll(after_us=2 * SECOND)
    answered = len(session.wire.sent) - before
    assert ANSWERS_BYTES <= answered < ANSWERS_BYTES + 1000


@pytest.mark.parametrize("at_once", [True, False])
def test_camera_with_endless_requests_is_disconnected(at_once: bool) -> None:
    session = SessionOnFakeSocket()
    flood = b"OPTIONS rtsp://us RTSP/1.0\r\nCSeq: 1\r\n\r\n" * (MAX_MESSAGES + 1)
    if at_once:
        session.stream.receive(flood, BOOT_US)
    else:
        assert not session.poll(flood)
    assert [failure.cause for failure in session.ends] == [GapCause.PROTOCOL]
    assert "without end" in str(session.ends[0])
    assert session.wire.closed


@pytest.mark.parametrize("is_recorder_frozen", [True, False])
def test_gap_in_media_time_has_its_cause(is_recorder_frozen: bool) -> None:
    session = SessionOnFakeSocket()
    camera = RtpSender()
    for _ in range(4):
        session.poll(camera.gop(5), after_us=SECOND // 3)
    from_us = session.now_us
    camera.ts += 5 * 90_000
    if is_recorder_frozen:
        session.froze_us = (from_us, from_us + 5 * SECOND)
    session.poll(camera.gop(5), after_us=5 * SECOND)
    (gap,) = [gap for _, gap in session.sink.gaps]
    assert gap.cause is (GapCause.RECORDER_FROZEN if is_recorder_frozen else GapCause.STALLED)
    assert abs(gap.end_us - gap.start_us - 5 * SECOND) < SECOND // 2
    camera.ts += 5 * 90_000
    # an earlier freeze is not the cause of a new gap
    session.poll(camera.gop(5), after_us=5 * SECOND)
    assert session.sink.gaps[-1][1].cause is GapCause.STALLED
    assert session.stream.stalls == 2


def test_time_before_the_first_frame_is_a_gap() -> None:
    session = SessionOnFakeSocket()
    session.poll(RtpSender().gop(5), after_us=3 * SECOND)
    session.poll(after_us=SECOND)
    (gap,) = [gap for _, gap in session.sink.gaps]
    assert (gap.start_us, gap.cause) == (WALL_US, GapCause.STALLED)
    assert gap.end_us == session.sink.pieces[0].wall_us


def test_short_hole_is_no_gap() -> None:
    session = SessionOnFakeSocket()
    camera = RtpSender()
    for _ in range(4):
        session.poll(camera.gop(5), after_us=SECOND // 3)
    camera.ts += 90_000 * (MIN_GAP_US - SECOND // 20) // SECOND
    session.poll(camera.gop(5), after_us=MIN_GAP_US + SECOND // 3)
    assert not session.sink.gaps


def test_first_frame_of_a_slow_camera_is_stored_at_once() -> None:
    session = SessionOnFakeSocket()
    session.poll(RtpSender().frame(IDR))
    assert not session.sink.pieces
    for _ in range(30):
        session.poll(after_us=SECOND // 20)
    (piece,) = session.sink.pieces
    assert piece.wall_us == WALL_US


class FailingSink(MemoryPieceSink):
    """Fails with an unexpected error."""

    def append(self, piece: Piece) -> None:
        raise RecursionError("unforeseen")


def test_internal_error_ends_only_its_session() -> None:
    first = SessionOnFakeSocket(sink=FailingSink())
    first.stream.receive(RtpSender().gop(2), BOOT_US)
    first.wire.hung_up = True  # the buffered pieces are refused while the session ends
    assert not first.poll(after_us=SECOND // 10)
    assert len(first.ends) == 1
    assert first.wire.closed

    second = SessionOnFakeSocket(sink=FailingSink())
    for now_us in (BOOT_US, BOOT_US + SECOND):
        second.stream.receive(RtpSender().gop(2), now_us)
    assert [failure.cause for failure in second.ends] == [GapCause.PROTOCOL]
    assert second.wire.closed

    third = SessionOnFakeSocket(sink=FailingSink())
    third.poll(RtpSender().gop(2))
    third.stream.close()
    assert third.wire.closed


@pytest.mark.parametrize("jump", [3600 * RATE, -3600 * RATE])
def test_buffered_pieces_before_a_jump_keep_their_time(jump: int) -> None:
    session, camera = SessionOnFakeSocket(), RtpSender()
    session.poll(camera.gop(3))
    session.poll(camera.gop(3), after_us=SECOND // 5)
    before = len(camera.sent)
    camera.ts = (camera.ts + jump) & 0xFFFF_FFFF
    session.poll(camera.gop(3), after_us=SECOND // 5)
    session.poll(camera.gop(3), after_us=SECOND // 5)
    session.stream.close()
    pieces = session.sink.pieces
    assert sum(piece.packets for piece in pieces) == len(camera.sent) > before
    assert all(abs(piece.wall_us - WALL_US) < SECOND for piece in pieces)
    jumped = [piece for piece in pieces if piece.flags & PieceFlag.DISCONTINUITY]
    assert len(jumped) == 1


@pytest.mark.parametrize("by_s", [9 * 86_400, 65, -3600])
def test_clock_change_causes_one_discontinuity(by_s: int) -> None:
    session, camera = SessionOnFakeSocket(), RtpSender()
    for n in range(100):
        if n == 50:
            wall_us = WALL_US + (session.now_us - BOOT_US) + by_s * SECOND
            session.arrival.correct(wall_us, session.now_us)
        session.poll(
            camera.frame(IDR if n % 10 == 0 else P, step=RATE // 10), after_us=SECOND // 10
        )
    pieces = session.sink.pieces
    broken = [piece for piece in pieces if piece.flags & PieceFlag.DISCONTINUITY]
    (first,) = broken
    assert abs(first.wall_us - (WALL_US + (5 + by_s) * SECOND)) < SECOND // 2
    assert abs(pieces[-1].wall_us - (WALL_US + (10 + by_s) * SECOND)) < SECOND // 2
    assert len(session.sink.gaps) == (by_s > 0)


@pytest.mark.parametrize(
    ("lose_every", "keys", "notice"), [(0, 20, ""), (3, 20, "missing"), (0, 0, "key frame")]
)
def test_unplayable_frames_are_reported(lose_every: int, keys: int, notice: str) -> None:
    session, camera = SessionOnFakeSocket(), RtpSender()
    for n in range(700):
        if lose_every and n % lose_every == 0:
            camera.packet(P)
        key = keys and n % keys == 0
        session.poll(camera.frame(IDR if key else P, step=RATE // 10), after_us=SECOND // 10)
    assert notice in session.stream.notice
    assert bool(session.stream.notice) == bool(notice)


@pytest.mark.parametrize("alone", [True, False])
def test_camera_is_reconnected_after_rtcp_bye(alone: bool) -> None:
    session, camera = SessionOnFakeSocket(), RtpSender()
    session.poll(camera.gop(5))
    bye = struct.pack(">BBHI", 0x81, 203, 1, 7)
    report = struct.pack(">BBHI", 0x80, 201, 1, 7)
    session.poll(frame(1, bye if alone else report + bye), after_us=SECOND // 10)
    assert not session.ends
    assert not session.poll(after_us=BYE_TIMEOUT_US)
    assert [failure.cause for failure in session.ends] == [GapCause.ENDED]
    assert "BYE" in str(session.ends[0])


def test_rtcp_bye_of_another_session_is_ignored() -> None:
    session, camera = SessionOnFakeSocket(), RtpSender()
    session.poll(camera.gop(5) + frame(1, struct.pack(">BBHI", 0x81, 203, 1, 99)))
    for _ in range(20):
        assert session.poll(camera.frame(P), after_us=SECOND // 10)


def test_session_of_a_silent_camera_gets_a_teardown() -> None:
    session = SessionOnFakeSocket()
    session.poll(RtpSender().gop(2))
    session.poll(after_us=SILENCE_US + 1)
    assert session.ends
    assert session.wire.sent.count(b"TEARDOWN ") == 1
