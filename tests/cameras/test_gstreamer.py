"""The same dialogues with GStreamer's client (`gst+rtsp://`), for difficult cameras."""

import asyncio
import re
import struct
import tomllib
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, closing, suppress
from itertools import count
from pathlib import Path

import pytest
from testlib.footage import FootageSpec, loop_of
from tests.cameras.test_dialogues import CAMERAS

from kilocam.cameras.ingest import TcpDialler
from kilocam.cameras.ingest.gstreamer_source import connect_camera
from kilocam.media.codecs import GStreamerPipelines
from kilocam.media.rtsp import frame, packetize_h264

FPS = 10


def packets(channel: int, payload_type: int) -> Iterator[bytes]:
    """Endless frames as they are written to the socket."""
    encoded = loop_of(FootageSpec()).video
    assert encoded is not None
    number = count(1)
    for at in count():
        sample = encoded.samples[at % len(encoded.samples)]
        nals = (*encoded.parameter_sets, *sample.units) if sample.key else sample.units
        payloads = packetize_h264(nals, 1200)
        last = len(payloads) - 1
        yield b"".join(
            frame(
                channel,
                struct.pack(
                    ">BBHII",
                    0x80,
                    payload_type | (0x80 if n == last else 0),
                    next(number) & 0xFFFF,
                    at * 90_000 // FPS,
                    7,
                )
                + payload,
            )
            for n, payload in enumerate(payloads)
        )


class Dialogue:
    """Answers like the camera, in any order of requests."""

    def __init__(self, folder: Path, port: int) -> None:
        text = (folder / "dialogue.toml").read_text()
        self._said = tomllib.loads(text.replace("rtsp://camera/", f"rtsp://127.0.0.1:{port}/"))
        self.path = self._said["url"].partition(f":{port}")[2]
        self.channel = self._said["channels"][0][0]
        self.sound = "pcma" in self._said["codecs"]
        self._line_end = "\n" if self._said.get("line_end") == "lf" else "\r\n"
        self._answers: dict[str, list[dict[str, str]]] = {}
        asked = [each for each in self._said["requests"] if not each.startswith("RTSP/")]
        for request, answer in zip(asked, self._said["answer"], strict=False):
            self._answers.setdefault(request.partition(" ")[0], []).append(answer)
        body = "".join(answer.get("body", "") for answer in self._said["answer"])
        found = re.search(r"m=video \d+ \S+ (\d+)", body)
        assert found is not None
        self.payload_type = int(found[1])

    def answer(self, request: str) -> bytes:
        method = request.partition(" ")[0]
        cseq = re.findall(r"(?i)cseq: *(\d+)", request)[0]
        if method == "SETUP" and "TCP" not in request:
            return f"RTSP/1.0 461 Unsupported Transport\r\nCSeq: {cseq}\r\n\r\n".encode()
        answers = self._answers.get(method)
        if not answers:
            return f"RTSP/1.0 200 OK\r\nCSeq: {cseq}\r\n\r\n".encode()
        answer = answers.pop(0) if len(answers) > 1 else answers[0]
        body = answer.get("body", "").replace("\n", self._line_end).encode()
        head = answer["head"].lstrip("\n").replace("{cseq}", cseq).replace("{frame}", "")
        head += f"Content-Length: {len(body)}\n" if body else ""
        return f"{head}\n".replace("\n", self._line_end).encode() + body


@asynccontextmanager
async def camera(folder: Path) -> AsyncIterator[str]:
    """Start the camera on the loopback interface; returns its URL."""
    served: list[asyncio.Task[None]] = []

    async def play(writer: asyncio.StreamWriter) -> None:
        for at, picture in enumerate(packets(dialogue.channel, dialogue.payload_type)):
            sound = struct.pack(">BBHII", 0x80, 8, at & 0xFFFF, at * 800, 9) + bytes(800)
            writer.write(picture + (frame(2, sound) if dialogue.sound else b""))
            await writer.drain()
            await asyncio.sleep(1 / FPS)

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        playing: asyncio.Task[None] | None = None
        with closing(writer), suppress(asyncio.IncompleteReadError, ConnectionError):
            while True:
                start = await reader.readexactly(1)
                if start == b"$":
                    size = await reader.readexactly(3)
                    await reader.readexactly(int.from_bytes(size[1:], "big"))
                    continue
                request = (start + await reader.readuntil(b"\r\n\r\n")).decode()
                if request.startswith("RTSP/"):
                    continue
                writer.write(dialogue.answer(request))
                if request.startswith("PLAY") and playing is None:
                    playing = asyncio.create_task(play(writer))
                    served.append(playing)

    async def accept(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        served.append(asyncio.create_task(serve(reader, writer)))

    server = await asyncio.start_server(accept, "127.0.0.1", 0)
    port = server.sockets[0].getsockname()[1]
    dialogue = Dialogue(folder, port)
    async with server:
        yield f"rtsp://127.0.0.1:{port}{dialogue.path}"
        for task in served:
            task.cancel()
        await asyncio.gather(*served, return_exceptions=True)


OURS_ONLY = {
    "back-channel",  # a track whose SETUP is refused
    "bosch",  # no a=rtpmap
    "escam-q6",  # interleaved=0 without a second channel
    "parrot",  # 404 to OPTIONS
}
"""Cameras that GStreamer 1.22 cannot play; Kilocam's own client plays them."""


@pytest.mark.asyncio
@pytest.mark.needs("gstreamer")
async def test_gstreamer_plays_each_camera(tmp_path: Path) -> None:
    pipelines = GStreamerPipelines(tmp_path)

    async def played(folder: Path) -> str:
        async with camera(folder) as url:
            try:
                connected = await connect_camera(f"gst+{url}", TcpDialler(), pipelines)
            except Exception as error:
                return f"{folder.name}: {error}"
            connected.connection.close()
            codecs = {track.codec for track in connected.tracks if track.media == "video"}
            return "" if codecs == {"h264"} else f"{folder.name}: {codecs}"

    limit = asyncio.Semaphore(6)

    async def in_turn(folder: Path) -> str:
        async with limit:
            return await played(folder)

    try:
        cameras = [folder for folder in CAMERAS if folder.name not in OURS_ONLY]
        failed = await asyncio.gather(*map(in_turn, cameras))
    finally:
        await pipelines.close()
    assert not any(failed), "\n".join(filter(None, failed))
