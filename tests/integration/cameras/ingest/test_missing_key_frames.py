"""Pictures without a key frame are stored, but the timeline has a gap for them."""

from dataclasses import replace

import pytest
from testlib.clock import FakeClock
from tests.fakes.memory_sink import MemoryPieceSink
from tests.fakes.ptz_camera import until
from tests.integration.cameras.ingest.test_bad_cameras import plays, server
from tests.integration.cameras.ingest.test_missing_video import recording
from tests.unit.cameras.ingest.rtp_frames import IDR, PPS, SPS, P, RtpSender
from tests.unit.cameras.ingest.socket_session import SECOND, WALL_US, SessionOnFakeSocket

from kilocam.cameras.ingest import CameraState, rtsp_session
from kilocam.core import CameraKey, GapCause
from kilocam.recording.log import Archive, LogOptions, LogWriter


def send(session, camera, seconds, *, has_keys=False):
    for _ in range(seconds):
        frame = camera.frame(*([SPS, PPS, IDR] if has_keys else [P]), step=90_000)
        if not session.poll(frame, after_us=SECOND):
            return


def store(path, session, *, epoch=1):
    """Write what the session has passed on; `epoch` 2 is another recorder without gaps."""
    opened = replace(session.stream.session, epoch=epoch)
    writer = LogWriter([path], f"r{epoch}", LogOptions(reserve=0), clock=FakeClock(WALL_US))
    writer.start()
    writer.open_session(opened)
    for piece in session.sink.pieces:
        writer.append(piece)
    for _, gap in session.sink.gaps if epoch == 1 else ():
        writer.gap(opened.tenant, opened.camera, gap)
    writer.close()
    key = CameraKey(opened.tenant, opened.camera)
    return Archive([path]).coverage(key, WALL_US + SECOND, session.stream.end_us)


@pytest.mark.parametrize("seconds", [4, 100])
def test_session_without_a_key_frame_is_one_gap_with_its_cause(tmp_path, seconds):
    session = SessionOnFakeSocket()
    send(session, RtpSender(), seconds)
    if not session.ends:
        session.stream.close()
    spans, [gap] = store(tmp_path, session)
    assert (spans, gap.cause, gap.end_us) == ([], GapCause.PROTOCOL, session.stream.end_us)
    assert "no key frames" in gap.detail
    assert sum(piece.frames for piece in session.sink.pieces) == session.stream.frames
    assert store(tmp_path, session, epoch=2)[1] == []


def test_gap_shows_while_the_session_lasts_and_ends_with_the_first_key_frame(tmp_path):
    session, camera = SessionOnFakeSocket(), RtpSender()
    send(session, camera, 23)
    assert session.sink.gaps
    assert "no key frames" in session.stream.lack
    send(session, camera, 20, has_keys=True)
    [span], [gap] = store(tmp_path, session)
    assert gap.end_us == span.start_us == next(e.key_us for e in session.sink.pieces if e.key_us)
    assert not session.stream.lack


def test_usual_wait_for_the_first_key_frame_is_no_gap():
    session, camera = SessionOnFakeSocket(), RtpSender()
    send(session, camera, 4)
    send(session, camera, 20, has_keys=True)
    session.stream.close()
    assert not any(gap.cause is GapCause.PROTOCOL for _, gap in session.sink.gaps)


@pytest.mark.asyncio
async def test_status_keeps_the_cause_from_one_session_to_the_next(monkeypatch):
    monkeypatch.setattr(rtsp_session, "REPORT_US", 50_000)
    sink, seen = MemoryPieceSink(), set()

    def has_reconnected() -> bool:
        seen.add((status().state is CameraState.RECORDING, status().cause, status().reason))
        return len(sink.sessions) > 1

    camera = plays(lambda sender, _: sender.frame(P))
    async with server(camera) as port, recording(port, sink) as status:
        await until(lambda: "no key frames" in status().reason)
        await until(has_reconnected)
    [(is_recording, cause, _)] = seen
    assert (is_recording, cause) == (False, GapCause.PROTOCOL)
