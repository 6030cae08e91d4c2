"""Cameras that fail: each has a cause in one line and does not affect others."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager, suppress
from random import Random

import pytest
from testlib.ports import free_port
from tests.fakes.listening import listening
from tests.fakes.memory_sink import MemoryPieceSink
from tests.unit.cameras.ingest.rtp_frames import RtpSender

from kilocam.cameras.ingest import (
    CameraSpec,
    CameraState,
    ConnectFailed,
    ConnectionManager,
    TcpDialler,
    connect,
)
from kilocam.core import GapCause, Piece, SystemClock
from kilocam.media.rtsp import (
    NEED_DATA,
    Credentials,
    Description,
    PlayRequested,
    RtspServer,
    SdpMedia,
    build_sdp,
)

Handler = Callable[[asyncio.StreamReader, asyncio.StreamWriter], Awaitable[None]]
VIDEO = SdpMedia(media="video", payload_type=96, codec="H264", clock_rate=90_000, control="track1")


@asynccontextmanager
async def server(handler: Handler) -> AsyncIterator[int]:
    """Serve on a loopback port; handlers end when their client disconnects."""

    async def guarded(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with suppress(ConnectionError, asyncio.IncompleteReadError):
            await handler(reader, writer)

    async with listening(guarded) as port:
        yield port


def answers(data: bytes) -> Handler:
    async def handler(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.read(1000)
        writer.write(data)
        await writer.drain()
        await reader.read()

    return handler


def plays(
    frames: Callable[[RtpSender, int], bytes],
    credentials: Credentials | None = None,
    media: SdpMedia = VIDEO,
) -> Handler:
    """A correct camera at /cam whose n-th frame is made by `frames`."""

    def resolve(path: str) -> Description | None:
        return Description(sdp=build_sdp([media]), controls=("track1",)) if path == "/cam" else None

    async def handler(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        rtsp_server = RtspServer(resolve, session_id="1", nonce="n", credentials=credentials)
        while True:
            event = rtsp_server.next_event()
            writer.write(rtsp_server.data_to_send())
            if isinstance(event, PlayRequested):
                break
            if event is NEED_DATA:
                data = await reader.read(4096)
                if not data:
                    return
                rtsp_server.receive_data(data)
        rtsp_server.play()
        writer.write(rtsp_server.data_to_send())
        camera = RtpSender()
        for n in range(10_000):
            writer.write(frames(camera, n))
            await writer.drain()
            await asyncio.sleep(0.02)

    return handler


def good(camera: RtpSender, n: int) -> bytes:
    return camera.gop(2) if n % 10 == 0 else camera.gop(1)


async def failure(url: str, *, within_s: float = 3.0) -> ConnectFailed:
    with pytest.raises(ConnectFailed) as caught:
        await connect(url, TcpDialler(), within_s=within_s)
    assert "\n" not in str(caught.value)
    assert "secret" not in str(caught.value)
    return caught.value


@pytest.mark.asyncio
async def test_unknown_host_is_reported() -> None:
    error = await failure("rtsp://user:secret@no-such-host.invalid/cam")
    assert error.cause is GapCause.NOT_CONNECTED
    assert "no-such-host.invalid" in str(error)
    assert "DNS" in str(error)


@pytest.mark.asyncio
async def test_refused_connection_is_reported() -> None:
    port = free_port()
    error = await failure(f"rtsp://user:secret@127.0.0.1:{port}/cam")
    assert error.cause is GapCause.REFUSED
    assert f"127.0.0.1:{port}" in str(error)


@pytest.mark.asyncio
async def test_silent_host_is_reported() -> None:
    async def silent(reader: asyncio.StreamReader, _: asyncio.StreamWriter) -> None:
        await reader.read()
        await reader.read()

    async with server(silent) as port:
        error = await failure(f"rtsp://127.0.0.1:{port}/cam", within_s=0.3)
    assert error.cause is GapCause.TIMED_OUT
    assert f"127.0.0.1:{port}" in str(error)
    assert not error.answered


@pytest.mark.asyncio
async def test_wrong_password_is_reported() -> None:
    async with server(plays(good, Credentials(user="user", password="right"))) as port:
        error = await failure(f"rtsp://user:secret@127.0.0.1:{port}/cam")
    assert error.cause is GapCause.UNAUTHORIZED
    assert f"rtsp://127.0.0.1:{port}/cam" in str(error)


@pytest.mark.asyncio
async def test_wrong_path_is_reported() -> None:
    async with server(plays(good)) as port:
        error = await failure(f"rtsp://127.0.0.1:{port}/nothing")
    assert error.cause is GapCause.NOT_FOUND
    assert "/nothing" in str(error)


@pytest.mark.asyncio
@pytest.mark.parametrize(
    "data",
    [
        b"\x00\xff" * 50_000,
        b"HTTP/1.0 200 OK\r\n\r\n",
        b"RTSP/1.0 200 OK\r\nX: " + b"a" * 500_000,
        b"RTSP/1.0 200 OK\r\nContent-Length: 999999999\r\n\r\n",
    ],
    ids=["garbage", "http", "endless-header", "endless-body"],
)
async def test_server_without_rtsp_is_reported(data: bytes) -> None:
    async with server(answers(data)) as port:
        error = await failure(f"rtsp://127.0.0.1:{port}/cam")
    assert error.cause in (GapCause.PROTOCOL, GapCause.ENDED)


@pytest.mark.asyncio
async def test_invalid_url_is_reported() -> None:
    error = await failure("http://127.0.0.1/cam")
    assert error.cause is GapCause.NOT_CONNECTED


@pytest.mark.asyncio
async def test_bad_and_changed_cameras_do_not_affect_others() -> None:
    sink = MemoryPieceSink()
    ingest = ConnectionManager(
        sink=sink, clock=SystemClock(), random=Random(1), dialler=TcpDialler(), epoch=7
    )

    def spec(camera: str, port: int, path: str = "/cam") -> CameraSpec:
        url = f"rtsp://127.0.0.1:{port}{path}"
        return CameraSpec(tenant="default", camera=camera, url=url)

    def broken(camera: RtpSender, n: int) -> bytes:
        return b"\xee" * 3000 if n % 5 == 4 else camera.gop(1)

    async def states_after(**frames: int):
        """The states as soon as these cameras have more frames."""
        async with asyncio.timeout(30):
            while True:
                now = {status.camera: status for status in ingest.status()}
                if all(name in now and now[name].frames > n for name, n in frames.items()):
                    return now
                await asyncio.sleep(0.05)

    async with server(plays(good)) as port, server(plays(broken)) as bad:
        specs = [spec("good", port), spec("lost", port, "/x"), spec("broken", bad)]
        ingest.apply([*specs, spec("refused", free_port())])
        running = asyncio.create_task(ingest.run())
        states = await states_after(good=50, broken=50)
        assert states["good"].state is CameraState.RECORDING
        assert states["lost"].cause is GapCause.NOT_FOUND
        assert states["refused"].cause is GapCause.REFUSED
        sessions = [s.session for s in sink.sessions if s.camera == "good"]
        ingest.apply([spec("good", port), spec("more", port)])
        states = await states_after(good=states["good"].frames, more=0)
        assert set(states) == {"good", "more"}
        assert states["more"].state is CameraState.RECORDING
        assert [s.session for s in sink.sessions if s.camera == "good"] == sessions
        running.cancel()
        await asyncio.gather(running, return_exceptions=True)
    assert ingest.crashes == 0
    causes = {camera: gap.cause for camera, gap in sink.gaps}
    assert causes["refused"] is GapCause.REFUSED
    assert causes["good"] is GapCause.NOT_CONNECTED  # until it played, and none after that


@pytest.mark.asyncio
async def test_internal_error_with_one_camera_does_not_affect_others() -> None:
    class Sink(MemoryPieceSink):
        def append(self, piece: Piece) -> None:
            if piece.camera == "odd":
                raise RecursionError("we met something we had not foreseen")
            super().append(piece)

    sink = Sink()
    ingest = ConnectionManager(
        sink=sink, clock=SystemClock(), random=Random(1), dialler=TcpDialler(), epoch=7
    )
    async with server(plays(good)) as port:
        url = f"rtsp://127.0.0.1:{port}/cam"
        ingest.apply(
            [CameraSpec(tenant="default", camera=name, url=url) for name in ("good", "odd")]
        )
        running = asyncio.create_task(ingest.run())
        async with asyncio.timeout(20):
            while ("odd", GapCause.PROTOCOL) not in {(c, gap.cause) for c, gap in sink.gaps}:
                await asyncio.sleep(0.05)
        frames = {status.camera: status for status in ingest.status()}["good"].frames
        async with asyncio.timeout(20):
            while {status.camera: status for status in ingest.status()}["good"].frames <= frames:
                await asyncio.sleep(0.05)
        assert not running.done()
        states = {status.camera: status for status in ingest.status()}
        assert states["good"].state is CameraState.RECORDING
        running.cancel()
        await asyncio.gather(running, return_exceptions=True)


@pytest.mark.asyncio
async def test_camera_that_disconnects_is_reconnected_and_has_a_gap() -> None:
    async def short(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            async with asyncio.timeout(1.0):
                await plays(good)(reader, writer)
        except TimeoutError:
            pass

    sink = MemoryPieceSink()
    ingest = ConnectionManager(
        sink=sink, clock=SystemClock(), random=Random(1), dialler=TcpDialler(), epoch=7
    )
    async with server(short) as port:
        url = f"rtsp://127.0.0.1:{port}/cam"
        ingest.apply([CameraSpec(tenant="default", camera="c", url=url)])
        running = asyncio.create_task(ingest.run())
        async with asyncio.timeout(20):
            while len(sink.sessions) < 3:
                await asyncio.sleep(0.1)
        running.cancel()
        await asyncio.gather(running, return_exceptions=True)
    assert [gap.cause for _, gap in sink.gaps][1] is GapCause.ENDED
    ids = [session.session for session in sink.sessions]
    assert ids == sorted(set(ids))
