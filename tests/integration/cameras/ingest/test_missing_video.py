"""A camera without video is connected again and never counts as recorded; a microphone does."""

import asyncio
from contextlib import asynccontextmanager
from random import Random

import pytest
from tests.fakes.memory_sink import MemoryPieceSink
from tests.fakes.ptz_camera import until
from tests.integration.cameras.ingest.test_bad_cameras import good, plays, server
from tests.integration.cameras.ingest.test_connect import specs

from kilocam.cameras.ingest import CameraState, ConnectionManager, TcpDialler, connection_manager
from kilocam.core import SystemClock
from kilocam.media.rtsp import SdpMedia, frame

pytestmark = pytest.mark.asyncio
SOUND = SdpMedia(media="audio", payload_type=96, codec="PCMA", clock_rate=8000, control="track1")
VIDEO = plays(good)
SOUND_ONLY = plays(lambda sender, _: sender.frame(b"\xd5" * 160, step=160), media=SOUND)
NO_PACKETS = plays(lambda *_: frame(1, b"\x80\xc9\0\1abcd"))


class Camera:
    def __init__(self, handler) -> None:
        self.handler, self.writers = handler, []

    async def __call__(self, reader, writer) -> None:
        self.writers.append(writer)
        await self.handler(reader, writer)

    def restart(self, handler) -> None:
        self.handler = handler
        for writer in self.writers:
            writer.transport.abort()


@asynccontextmanager
async def recording(port, sink, stored=()):
    ingest = ConnectionManager(
        sink=sink,
        clock=SystemClock(),
        random=Random(1),
        dialler=TcpDialler(),
        epoch=7,
        sessions=lambda *_: stored,
    )
    ingest.apply(specs(f"rtsp://127.0.0.1:{port}/cam"))
    running = asyncio.create_task(ingest.run())
    try:
        yield lambda: ingest.status()[0]
    finally:
        running.cancel()
        await asyncio.gather(running, return_exceptions=True)


def media(sink) -> list[str]:
    return [session.tracks[0].media for session in sink.sessions]


async def test_camera_that_comes_back_with_sound_only_has_a_gap_until_its_video_is_back():
    camera, sink = Camera(VIDEO), MemoryPieceSink()
    async with server(camera) as port:
        async with recording(port, sink) as status:
            await until(lambda: status().state is CameraState.RECORDING)
            camera.restart(SOUND_ONLY)
            await until(lambda: any("offers no video" in gap.detail for _, gap in sink.gaps))
            assert status().state is not CameraState.RECORDING
            camera.handler = VIDEO
            await until(lambda: status().state is CameraState.RECORDING)
            assert (media(sink), status().reason, status().cause) == (["video"] * 2, "", None)
        camera.handler = SOUND_ONLY
        async with recording(port, MemoryPieceSink(), sink.sessions) as status:
            await until(lambda: "had before" in status().reason)


async def test_sound_is_recorded_without_a_break_until_a_late_encoder_has_started(monkeypatch):
    monkeypatch.setattr(connection_manager, "FIRST_VIDEO_CHECK_S", 0.05)
    camera, sink = Camera(SOUND_ONLY), MemoryPieceSink()
    async with server(camera) as port, recording(port, sink) as status:
        await until(lambda: len(camera.writers) > 2 and status().state is CameraState.RECORDING)
        assert (media(sink), "only its sound" in status().reason) == (["audio"], True)
        camera.handler = VIDEO
        await until(lambda: status().state is CameraState.RECORDING and not status().reason)
        assert media(sink) == ["audio", "video"]


async def test_session_whose_video_never_begins_is_not_recording():
    sink = MemoryPieceSink()
    async with server(NO_PACKETS) as port, recording(port, sink) as status:
        await until(lambda: status().bytes)
        assert status().state is CameraState.CONNECTING


async def test_microphone_with_one_connection_is_interrupted_ever_more_rarely(monkeypatch):
    monkeypatch.setattr(connection_manager, "FIRST_VIDEO_CHECK_S", 0.01)
    monkeypatch.setattr(connection_manager, "LONGEST_VIDEO_CHECK_S", 0.01)
    sink, refused = MemoryPieceSink(), []

    async def microphone(reader, writer):
        if status().transport:  # a session is open
            refused.append(len(sink.sessions))
            writer.transport.abort()
        else:
            await SOUND_ONLY(reader, writer)

    async with server(microphone) as port, recording(port, sink) as status:
        await until(lambda: 3 in refused)
    assert refused.count(2) >= 5 * refused.count(1)
