"""Clients of an RTSP server: ffmpeg, GStreamer, and a plain one that only takes the bytes."""

import asyncio
import base64
import hashlib
import re
import ssl
import subprocess
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass
from urllib.parse import urlsplit, urlunsplit

from testlib.requirements import require

WIDTH, HEIGHT = 320, 240
"""Of the pictures that are hashed."""
_PICTURE_BYTES = WIDTH * HEIGHT * 3 // 2
_LIMITED = ("timeout", "-k", "2", "60")


def ffmpeg(url: str, *output: str) -> list[str]:
    """The command; it tries UDP first, and by default writes raw pictures."""
    require("ffmpeg")
    raw = ("-an", "-fps_mode", "passthrough", "-f", "rawvideo")
    reading = ("-nostdin", "-v", "error", "-threads", "1", "-i", url)
    return [*_LIMITED, "ffmpeg", *reading, *(output or raw), "-"]


def gstreamer(url: str, codec: str) -> list[str]:
    """The same with GStreamer; it accepts any certificate."""
    require("gstreamer")
    pipeline = (
        f"rtspsrc location={url} tls-validation-flags=0 ! rtp{codec}depay ! {codec}parse "
        f"! avdec_{codec} ! video/x-raw,format=I420 ! fdsink"
    )
    return [*_LIMITED, "gst-launch-1.0", "-q", *pipeline.split()]


def hash_pictures(command: Sequence[str], count: int) -> list[str]:
    """The hashes of the first pictures that a command writes."""
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as running:
        pictures = [running.stdout.read(_PICTURE_BYTES) for _ in range(count)]
        running.terminate()
        errors = running.communicate()[1]
    if not pictures[-1]:
        raise RuntimeError(f"too few pictures: {errors.decode()}")
    return [hashlib.sha256(each).hexdigest() for each in pictures]


def count_equal(hashes: Sequence[str], loop: Sequence[str]) -> int:
    """How many pictures are those of a camera's loop, in its order from the first one on."""
    start = loop.index(hashes[0]) if hashes[0] in loop else 0
    return sum(each == loop[(start + n) % len(loop)] for n, each in enumerate(hashes))


@dataclass
class PlainClient:
    """Sends requests with Basic authentication, and decodes nothing."""

    url: str
    reader: asyncio.StreamReader
    writer: asyncio.StreamWriter
    received_bytes: int = 0
    _session: str = ""

    async def ask(self, method: str, control: str = "", *headers: str) -> str:
        """The whole answer, from its status code on."""
        parts = urlsplit(self.url)
        login, _, host = parts.netloc.rpartition("@")
        url = urlunsplit(parts._replace(netloc=host, path=parts.path + control))
        lines = [f"{method} {url} RTSP/1.0", "CSeq: 1", *headers, self._session]
        if login:
            lines.append(f"Authorization: Basic {base64.b64encode(login.encode()).decode()}")
        self.writer.write("\r\n".join((*filter(None, lines), "", "")).encode())
        answer = (await self.reader.readuntil(b"\r\n\r\n")).decode()
        if session := re.search(r"Session: [^;\r]+", answer):
            self._session = session[0]
        if length := re.search(r"Content-Length: (\d+)", answer):
            answer += (await self.reader.readexactly(int(length[1]))).decode()
        return answer.removeprefix("RTSP/1.0 ")

    async def play(self, channels: Sequence[int] = (0, 2)) -> None:
        """Set up as many tracks as there are channels, and play them."""
        answer = await self.ask("DESCRIBE")
        assert answer.startswith("200"), answer
        controls = re.findall(r"a=control:\S*(track\S+)", answer)
        for control, first in zip(controls, channels, strict=False):
            transport = f"Transport: RTP/AVP/TCP;unicast;interleaved={first}-{first + 1}"
            await self.ask("SETUP", f"/{control}", transport)
        answer = await self.ask("PLAY")
        assert answer.startswith("200"), answer

    async def read_to_end(self) -> int:
        """Count the bytes until the server ends the connection."""
        with suppress(ConnectionError):
            while data := await self.reader.read(1 << 20):
                self.received_bytes += len(data)
        return self.received_bytes


@asynccontextmanager
async def plain_client(url: str, tls: ssl.SSLContext | None = None) -> AsyncIterator[PlainClient]:
    """A connected client."""
    parts = urlsplit(url)
    reader, writer = await asyncio.open_connection(parts.hostname, parts.port, ssl=tls)
    try:
        yield PlainClient(url, reader, writer)
    finally:
        writer.transport.abort()
