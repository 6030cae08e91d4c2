"""Reads each watched stream once, and writes the same bytes to all of its clients.

No write waits. A client that falls behind continues at a later key frame, or is disconnected.
"""

import asyncio
import logging
import math
import time
from collections import Counter
from collections.abc import Callable
from contextlib import aclosing, suppress
from dataclasses import dataclass, field

from kilocam.api import Problem
from kilocam.core import CameraKey, CameraSession, KilocamError, Piece, url_scheme
from kilocam.core.background import cancel_tasks
from kilocam.footage_server import FollowPieces
from kilocam.rtsp import ChannelMap, RelayedMedia, map_channels

MAX_STREAMS = 128
"""Half of a recorder's connections; live view and analysis need the others."""
MAX_UNSENT_BYTES = 4 << 20
MAX_BEHIND_S = 30.0
MAX_SILENCE_S = 35.0
"""The slowest cameras send a picture every 30 s."""
UNUSED_S = 10.0
"""A stream is read for so long after its last client, who often comes back at once."""
_MAX_GOP_BYTES = 3 << 20
_MAX_GOP_S = 2.5
"""Players that begin with an older key frame would stay that far behind."""
_log = logging.getLogger(__name__)


@dataclass(slots=True)
class RestreamCounts:
    """Totals for the metrics."""

    sent_bytes: int = 0
    skips: int = 0
    refusals: Counter[str] = field(default_factory=Counter)


@dataclass(slots=True, eq=False)
class StreamClient:
    """A client of a stream; `end` disconnects it for a reason."""

    transport: asyncio.WriteTransport
    end: Callable[[str], None]
    media: RelayedMedia | None = None
    """What the client was told; None while it waits for that."""
    channels: ChannelMap = ()
    """Empty until it plays."""
    needs_key_frame: bool = True
    behind_since_s: float = math.inf


class SharedStream:
    """The main or sub stream of one camera."""

    def __init__(self, key: CameraKey, follow: FollowPieces, counts: RestreamCounts) -> None:
        self.clients: set[StreamClient] = set()
        self._key = key
        self._counts = counts
        self._session: CameraSession | None = None
        self._media = RelayedMedia(key.camera, ())
        self._gop = bytearray()
        """The packets from the last key frame on; empty if they are too many."""
        self._key_frame_s = self._piece_s = -math.inf
        self.used_s = time.monotonic()
        self._changed = asyncio.Event()
        self.reading = asyncio.create_task(self._read(follow), name=f"restream {key}")

    async def describe(self, within_s: float) -> RelayedMedia | None:
        """The media, if a piece has come within this time or comes within it; raises `Problem`."""
        with suppress(TimeoutError):
            async with asyncio.timeout(within_s):
                while not self.reading.done():
                    if time.monotonic() - self._piece_s < within_s:
                        self._refuse_snapshots()
                        return self._media
                    self._changed.clear()
                    await self._changed.wait()
        return None

    def _refuse_snapshots(self) -> None:
        """Their packets hold whole files (`packetize_jpeg_file`), which only Kilocam reads."""
        session = self._session
        is_jpeg = session and any(track.codec == "jpeg" for track in session.tracks)
        if session and is_jpeg and url_scheme(session.source) in ("http", "https"):
            text = "this is a snapshot address, not a stream: get its pictures from the HTTP API"
            raise Problem(415, "not-playable", f"camera {self._key.camera!r}: {text}")

    def play(self, client: StreamClient, channels: ChannelMap) -> None:
        """Start at the last key frame if it is recent, else at the next one."""
        client.channels, client.needs_key_frame = channels, True
        if self._gop and time.monotonic() - self._key_frame_s < _MAX_GOP_S:
            self._write(client, map_channels(bytes(self._gop), channels))

    def check_deadlines(self, now_s: float) -> None:
        """Disconnect stalled clients, and all clients of a silent camera."""
        if now_s - self._piece_s > MAX_SILENCE_S:
            self._end_clients("the camera sends no video")
        for client in self.clients:
            self.used_s = now_s
            if now_s - client.behind_since_s > MAX_BEHIND_S:
                client.end("the client reads too slowly; give it the sub stream")

    async def _read(self, follow: FollowPieces) -> None:
        try:
            async with aclosing(follow(self._key)) as pieces:
                async for session, piece in pieces:
                    if session is not self._session:
                        self._begin(session)
                    self._publish(piece)
        except (KilocamError, OSError) as error:
            _log.info("camera %s: live video cannot be read: %s", self._key, error)
        except Exception:  # noqa: BLE001 - the edge of a task
            _log.exception("camera %s: the restream failed", self._key)
        finally:
            self._end_clients("the recorder has ended the stream")
            self._changed.set()

    def _begin(self, session: CameraSession) -> None:
        """A new session has other timestamps and maybe other codecs, which RTSP cannot tell."""
        if session != self._session:
            self._end_clients("the camera has connected again")
            self._media = RelayedMedia(self._key.camera, session.tracks)
        self._session = session
        self._gop.clear()

    def _end_clients(self, reason: str) -> None:
        for client in self.clients:
            if client.media is not None:
                client.end(reason)

    def _publish(self, piece: Piece) -> None:
        self._piece_s = time.monotonic()
        self._changed.set()
        key_offset = piece.key_offset if self._media.has_key_frames else 0
        self._remember(piece.payload, key_offset)
        mapped: dict[tuple[ChannelMap, int], bytes] = {}
        for client in self.clients:
            start = key_offset if client.needs_key_frame else 0
            if client.channels and start >= 0 and self._keeps_up(client):
                wanted = client.channels, start
                if (data := mapped.get(wanted)) is None:
                    data = mapped[wanted] = map_channels(piece.payload[start:], client.channels)
                self._write(client, data)

    def _remember(self, payload: bytes, key_offset: int) -> None:
        if key_offset >= 0:
            self._gop[:], self._key_frame_s = payload[key_offset:], self._piece_s
        elif self._gop:
            self._gop += payload
        if len(self._gop) > _MAX_GOP_BYTES:
            self._gop.clear()

    def _keeps_up(self, client: StreamClient) -> bool:
        """A client that has fallen behind must first take all that waits for it."""
        if client.transport.is_closing():
            return False
        unsent = client.transport.get_write_buffer_size()
        if client.behind_since_s < math.inf:
            return not unsent
        if unsent > MAX_UNSENT_BYTES:
            client.needs_key_frame, client.behind_since_s = True, self._piece_s
            self._counts.skips += 1
        return unsent <= MAX_UNSENT_BYTES

    def _write(self, client: StreamClient, data: bytes) -> None:
        client.needs_key_frame, client.behind_since_s = False, math.inf
        client.transport.write(data)
        self._counts.sent_bytes += len(data)


class SharedStreams:
    """The streams that are read now."""

    def __init__(self, follow: FollowPieces) -> None:
        self.counts = RestreamCounts()
        self._follow = follow
        self._streams: dict[CameraKey, SharedStream] = {}

    def __len__(self) -> int:
        return len(self._streams)

    def open(self, key: CameraKey) -> SharedStream:
        """The stream with a name in the log; raises a `Problem` if there are too many."""
        stream = self._streams.get(key)
        if stream is None and len(self._streams) >= MAX_STREAMS:
            text = f"this server restreams {MAX_STREAMS} streams already: end one, or ask another"
            raise Problem(503, "busy", text)
        if stream is None or stream.reading.done():
            stream = self._streams[key] = SharedStream(key, self._follow, self.counts)
        return stream

    async def check_deadlines(self) -> None:
        """Check all streams, and stop reading the unused ones."""
        now_s = time.monotonic()
        for stream in self._streams.values():
            stream.check_deadlines(now_s)
        await self._stop([k for k, each in self._streams.items() if now_s - each.used_s > UNUSED_S])

    async def close(self) -> None:
        """Stop reading."""
        await self._stop(list(self._streams))

    async def _stop(self, keys: list[CameraKey]) -> None:
        tasks = [self._streams.pop(key).reading for key in keys]
        await cancel_tasks(tasks)
