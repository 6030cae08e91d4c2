"""Session handling of cameras, and detection of their formats by the first packets."""

import asyncio
import re
import struct
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, closing, suppress

import pytest
from tests.unit.media.rtsp.conftest import ANSWERS

from kilocam.cameras.ingest import ConnectFailed, TcpDialler, connect
from kilocam.cameras.ingest.connect import FORMATS_S
from kilocam.media.rtsp import frame


@asynccontextmanager
async def camera(
    *, play: str = "200 OK", sdp: str = "", packets: bytes = b""
) -> AsyncIterator[tuple[str, asyncio.Queue[str]]]:
    """Start a camera that answers PLAY as given; returns its URL and the received methods."""
    asked: asyncio.Queue[str] = asyncio.Queue()

    served: list[asyncio.Task[None]] = []

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        served.append(asyncio.current_task())  # type: ignore[arg-type]  # it is one
        with closing(writer), suppress(asyncio.IncompleteReadError, ConnectionError):
            while True:
                request = (await reader.readuntil(b"\r\n\r\n")).decode()
                method = request.partition(" ")[0]
                asked.put_nowait(method)
                status, fields, body = ANSWERS.get(method, ("200 OK", "", ""))
                status = play if method == "PLAY" else status
                body = sdp or body if method == "DESCRIBE" else body
                cseq = re.findall(r"CSeq: (\d+)", request)[0]
                head = f"RTSP/1.0 {status}\r\nCSeq: {cseq}\r\n{fields}"
                writer.write(f"{head}Content-Length: {len(body)}\r\n\r\n{body}".encode())
                if method == "PLAY":
                    writer.write(packets)

    server = await asyncio.start_server(serve, "127.0.0.1", 0)
    async with server:
        yield f"rtsp://127.0.0.1:{server.sockets[0].getsockname()[1]}/live", asked
        await asyncio.wait_for(asyncio.gather(*served), 10)


@pytest.mark.asyncio
@pytest.mark.parametrize("play", ["500 Internal Server Error", "100 Continue"])
async def test_session_is_ended_when_play_fails(play: str) -> None:
    async with camera(play=play) as (url, asked):
        with pytest.raises(ConnectFailed):
            await connect(url, TcpDialler(), within_s=1)
        async with asyncio.timeout(10):
            while await asked.get() != "TEARDOWN":
                pass


@pytest.mark.asyncio
async def test_track_has_the_format_of_its_packets() -> None:
    sdp = (
        "v=0\r\nm=video 0 RTP/AVP 98 96\r\na=rtpmap:98 H265/90000\r\n"
        "a=rtpmap:96 H264/90000\r\na=control:t1\r\n"
    )
    packet = frame(0, struct.pack(">BBHII", 0x80, 96, 1, 2, 3) + b"\x41slice")
    async with camera(sdp=sdp, packets=packet) as (url, _):
        connected = await connect(url, TcpDialler())
        connected.connection.close()
    (track,) = connected.tracks
    assert (track.payload_type, track.codec) == (96, "h264")
    assert connected.rest == packet


@pytest.mark.asyncio
async def test_format_detection_does_not_use_up_the_handshake_time() -> None:
    sdp = "v=0\r\nm=video 0 RTP/AVP 98 96\r\na=rtpmap:98 H265/90000\r\na=control:t1\r\n"
    async with camera(sdp=sdp) as (url, _):
        connected = await connect(url, TcpDialler(), within_s=FORMATS_S - 0.5)
        connected.connection.close()
    assert [track.payload_type for track in connected.tracks] == [98]
