"""An `RtspSession` with a socket and a clock that the test controls."""

import socket
from collections import deque
from typing import cast

from tests.fakes.memory_sink import MemoryPieceSink
from tests.unit.cameras.ingest.rtp_frames import RATE

from kilocam.cameras.ingest.connect import CameraConnection
from kilocam.cameras.ingest.errors import ConnectFailed
from kilocam.cameras.ingest.media_clock import ArrivalClock
from kilocam.cameras.ingest.rtsp_session import RtspSession
from kilocam.core import CameraSession, Track
from kilocam.media.rtsp import (
    NEED_DATA,
    Description,
    Handshake,
    Playing,
    PlayRequested,
    RtspServer,
    SdpMedia,
    build_sdp,
)

SECOND = 1_000_000
BOOT_US = 50 * SECOND
WALL_US = 1_790_000_000 * SECOND
VIDEO = Track(
    index=0,
    media="video",
    codec="h264",
    payload_type=96,
    clock_rate=RATE,
    channels=1,
    rtp_channel=0,
    rtcp_channel=1,
    fmtp="",
)
SOUND = Track(
    index=1,
    media="audio",
    codec="pcma",
    payload_type=8,
    clock_rate=8000,
    channels=1,
    rtp_channel=2,
    rtcp_channel=3,
    fmtp="",
)


class FakeSocket:
    """Both directions of a connection; `room` is the free space of the send buffer."""

    def __init__(self, capacity: int = 131_072) -> None:
        self.coming: deque[bytes] = deque()
        self.sent = b""
        self.room = 1 << 30
        self.capacity = capacity
        self.hung_up = self.closed = False
        self.reset_after = b""
        """Data that arrives before a reset, between read and send."""

    def recv_into(self, buffer: memoryview) -> int:
        if not self.coming:
            if self.hung_up:
                return 0
            raise BlockingIOError
        data = self.coming.popleft()
        taken = min(len(data), len(buffer))
        buffer[:taken] = data[:taken]
        if taken < len(data):
            self.coming.appendleft(data[taken:])
        return taken

    def send(self, data: bytes) -> int:
        if self.reset_after:
            self.coming.append(self.reset_after)
            raise ConnectionResetError(104, "Connection reset by peer")
        if not self.room:
            raise BlockingIOError
        taken = min(self.room, len(data))
        self.room -= taken
        self.sent += data[:taken]
        return taken

    def getsockopt(self, level: int, option: int) -> int:
        return self.capacity

    def close(self) -> None:
        self.closed = True


def playing_handshake(timeout_s: int = 60) -> Handshake:
    """A handshake after a successful PLAY."""
    media = SdpMedia(
        media="video", payload_type=96, codec="H264", clock_rate=RATE, control="track1"
    )
    description = Description(sdp=build_sdp([media]), controls=("track1",))
    server = RtspServer(
        lambda path: description, session_id="1", nonce="n", session_timeout_s=timeout_s
    )
    client = Handshake("rtsp://camera/cam", cnonce="c")
    server.receive_data(client.start())
    while True:
        event = server.next_event()
        if isinstance(event, PlayRequested):
            server.play()
        client.receive_data(server.data_to_send())
        answer = client.next_event()
        if isinstance(answer, Playing):
            return client
        assert answer is NEED_DATA
        server.receive_data(client.data_to_send())


class SessionOnFakeSocket:
    """An `RtspSession` that the test polls."""

    def __init__(
        self,
        *,
        tracks: tuple[Track, ...] = (VIDEO,),
        sink: MemoryPieceSink | None = None,
        capacity: int = 131_072,
        buffer: int = 1 << 20,
        timeout_s: int = 60,
    ) -> None:
        self.wire = FakeSocket(capacity)
        self.sink = sink or MemoryPieceSink()
        self.now_us = BOOT_US
        self.froze_us = (0, 0)
        self.session_count = 1
        self.ends: list[ConnectFailed] = []
        self._buffer = memoryview(bytearray(buffer))
        handshake = playing_handshake(timeout_s)
        self.arrival = ArrivalClock(WALL_US, BOOT_US)
        self.stream = RtspSession(
            session=CameraSession(
                tenant="default",
                camera="c",
                session=1,
                epoch=1,
                started_us=WALL_US,
                source="rtsp://camera/cam",
                sdp=b"",
                tracks=tracks,
                quirks=(),
            ),
            connected=CameraConnection(
                connection=cast("socket.socket", self.wire),
                handshake=handshake,
                source="rtsp://camera/cam",
                sdp=b"",
                tracks=tracks,
                rest=b"",
            ),
            sink=self.sink,
            arrival_clock=self.arrival,
            now_us=BOOT_US,
            last_freeze=lambda: self.froze_us,
            on_end=lambda _, failure: self.ends.append(failure),
            session_count=lambda: self.session_count,
        )

    def poll(self, *data: bytes, after_us: int = 0) -> int:
        """Advance the clock, add received `data`, and poll once."""
        self.now_us += after_us
        self.wire.coming.extend(part for part in data if part)
        return self.stream.poll(self.now_us, self._buffer)
