"""A camera with a head and a speaker, without video: an ONVIF device and a small RTSP server."""

import asyncio
import socket
from contextlib import asynccontextmanager, suppress

import av
import numpy as np
import uvicorn

from kilocam.cameras.simulate.onvif import DeviceProfile, SimulatedDevice
from kilocam.cameras.simulate.onvif.ptz import add_ptz
from kilocam.cameras.simulate.speaker import FEATURE, SimulatedSpeaker
from kilocam.core.network.stream_server import StreamServer
from kilocam.media.rtsp import (
    Credentials,
    Description,
    PlayRequested,
    RtspServer,
    SdpMedia,
    TornDown,
    build_sdp,
)

VIDEO = SdpMedia(media="video", payload_type=96, codec="h264", clock_rate=90000, control="video")
STREAM = Description(sdp=build_sdp([VIDEO]), controls=("video",))
LOGIN = Credentials(user="admin", password="p@ss")


class PtzCamera:
    """`refuses_require`: the methods that fail with a Require header; it then needs none."""

    def __init__(self) -> None:
        self.device = SimulatedDevice(user=LOGIN.user, password=LOGIN.password)
        self.speaker = SimulatedSpeaker()
        self.speaker_path = "/main"
        self.refuses_require: tuple[bytes, ...] = ()
        self.is_busy = False
        self.wanted_tracks = [1]
        self.played = self.torn_down = self.connection_count = 0
        self.writers: set[asyncio.StreamWriter] = set()

    async def __aenter__(self):
        self._server = StreamServer(self._serve)
        self.origin = f"127.0.0.1:{await self._server.listen('127.0.0.1')}"
        self.url = f"rtsp://admin:p%40ss@{self.origin}/main"
        self.device.profiles.append(DeviceProfile("main", f"rtsp://{self.origin}/main"))
        self.head = add_ptz(self.device)
        await self.device.start()
        return self

    async def __aexit__(self, *_):
        await self._server.close()
        await self.device.close()

    def hang_up(self) -> None:
        for writer in self.writers:
            writer.transport.abort()

    async def _serve(self, reader, writer) -> None:
        def resolve(path):
            is_asked = server.required or self.refuses_require
            if path.count("/") > 1:
                return None
            return (
                self.speaker.describe(STREAM) if is_asked and path == self.speaker_path else STREAM
            )

        server = RtspServer(
            resolve,
            session_id="session",
            nonce="nonce",
            credentials=LOGIN,
            features=frozenset({FEATURE}),
            on_frame=lambda _, packet: self.speaker.hear(packet),
        )
        self.writers.add(writer)
        self.connection_count += 1
        with suppress(ConnectionError):
            while data := await reader.read(1 << 16):
                if data.startswith(self.refuses_require):
                    data = data.replace(FEATURE.encode(), b"unknown")
                server.receive_data(data)
                while isinstance(event := server.next_event(), PlayRequested | TornDown):
                    if isinstance(event, TornDown):
                        self.torn_down += 1
                    elif (
                        self.is_busy or [each.index for each in event.tracks] != self.wanted_tracks
                    ):
                        server.refuse(503)
                    else:
                        self.played += 1
                        server.play()
                writer.write(server.data_to_send())
        self.writers.discard(writer)


async def until(condition) -> None:
    async with asyncio.timeout(60):
        while not condition():
            await asyncio.sleep(0.01)


def tone(hertz: float, seconds: float, rate: int = 16_000) -> bytes:
    """At half of the full level."""
    wave = np.sin(2 * np.pi * hertz * np.arange(round(seconds * rate)) / rate)
    return (wave * 16_384).astype("<i2").tobytes()


def decode(payloads, codec="pcm_mulaw", rate=8000, config=None) -> np.ndarray:
    decoder = av.CodecContext.create(codec, "r")
    decoder.sample_rate, decoder.layout, decoder.extradata = rate, "mono", config
    frames = [frame for each in payloads for frame in decoder.decode(av.Packet(each))]
    samples = np.concatenate([each.to_ndarray()[0] for each in frames])
    return samples / 32_768 if samples.dtype == np.int16 else samples


def pitch_of(samples: np.ndarray, rate: int = 8000) -> float:
    return float(np.argmax(np.abs(np.fft.rfft(samples))) * rate / len(samples))


@asynccontextmanager
async def serve(app):
    """Serve a web application; gives `host:port`."""
    config = uvicorn.Config(
        app, log_config=None, lifespan="off", ws="websockets-sansio", timeout_graceful_shutdown=5
    )
    server = uvicorn.Server(config)
    with socket.create_server(("127.0.0.1", 0)) as listener:
        serving = asyncio.create_task(server.serve([listener]))
        try:
            await until(lambda: server.started)
            yield f"127.0.0.1:{listener.getsockname()[1]}"
        finally:
            server.should_exit = True
            await serving
