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
from typing import Protocol

from kilocam.cameras.restream.recorded_gop import read_recorded_gop
from kilocam.core import SECOND_US, CameraKey, CameraSession, KilocamError, Piece, url_scheme
from kilocam.core.background import cancel_tasks
from kilocam.fleet.access import Problem
from kilocam.media.rtsp import ChannelMap, RelayedMedia, map_channels
from kilocam.recording.footage_server import FollowPieces
from kilocam.recording.log import Archive

MAX_STREAMS = 128
"""Half of a recorder's connections; live view and analysis need the others."""
MAX_UNSENT_BYTES = 4 << 20
MAX_BEHIND_S = 30.0
MAX_SILENCE_S = 35.0
"""The slowest cameras send a picture every 30 s."""
UNUSED_S = 10.0
"""A stream is still read for this time after its last client left, as clients often come back at
once."""
MAX_GOP_BYTES = 8 << 20
"""Of a larger GOP, a new client gets the beginning, and then waits for the next key frame."""
_MAX_GOP_S = 2.5
"""A longer GOP is played in this time, or the player would stay that far behind."""
_FOLLOW_AGAIN_S = 0.25
_log = logging.getLogger(__name__)


@dataclass(slots=True)
class RestreamCounts:
    """Totals for the metrics."""

    sent_bytes: int = 0
    skips: int = 0
    refusals: Counter[str] = field(default_factory=Counter)


class PacketSink(Protocol):
    """Takes framed packets without waiting: a TCP transport or a `UdpSender`."""

    def write(self, data: bytes, /) -> None:
        """Queue frames."""

    def get_write_buffer_size(self) -> int:
        """The bytes that wait."""

    def is_closing(self) -> bool:
        """Whether it takes no more."""


@dataclass(slots=True, eq=False)
class StreamClient:
    """A client of a stream; `end` disconnects it for a reason."""

    transport: PacketSink
    end: Callable[[str], None]
    media: RelayedMedia | None = None
    """What the client was told; None while it waits for that."""
    channels: ChannelMap = ()
    """Empty until it plays."""
    needs_key_frame: bool = True
    behind_since_s: float = math.inf
    gop_bytes: int = 0
    """Of the GOP that it got first; they may wait in addition until it has caught up."""


class SharedStream:
    """The main or sub stream of one camera, across its sessions and recorders."""

    def __init__(
        self, key: CameraKey, follow: FollowPieces, archive: Archive | None, counts: RestreamCounts
    ) -> None:
        self.clients: set[StreamClient] = set()
        self._key = key
        self._counts = counts
        self._session: CameraSession | None = None
        self._relayed_session: CameraSession | None = None
        """The last one of which packets were relayed."""
        self._archive = archive
        self._media = RelayedMedia(key.camera, (), time.monotonic())
        self._gop: bytearray | None = None
        """The relayed packets from the last key frame on; None until the session has one."""
        self._is_gop_whole = False
        self._gop_from_us = self._gop_to_us = 0
        self._piece_s = -math.inf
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
        if self._session and _has_snapshots(self._session):
            text = "this is a snapshot address, not a stream: get its pictures from the HTTP API"
            raise Problem(415, "not-playable", f"camera {self._key.camera!r}: {text}")

    def first_frames(self) -> bytes:
        """What a new client gets at once: the packets from the last key frame on."""
        times = self._gop_from_us, self._gop_to_us
        if self._archive and self._archive.erasures.current().within(self._key, *times):
            return b""
        gop = bytes(self._gop or b"")
        return self._media.shorten(gop, _MAX_GOP_S, is_whole=self._is_gop_whole)

    def play(self, client: StreamClient, channels: ChannelMap, first_frames: bytes) -> None:
        """Start a client with the result of `first_frames`."""
        client.channels, client.gop_bytes = channels, len(first_frames)
        if first_frames:
            self._write(client, map_channels(first_frames, channels))
        client.needs_key_frame = not (first_frames and self._is_gop_whole)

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
            await self._read_recorder(follow)
            while self._session is not None:  # clients outlast the restart of a recorder
                self._gop = None
                await asyncio.sleep(_FOLLOW_AGAIN_S)
                await self._read_recorder(follow)
        except Exception:  # noqa: BLE001 - the edge of a task
            _log.exception("camera %s: the restream failed", self._key)
        finally:
            self._end_clients("the recorder has ended the stream")
            self._changed.set()

    async def _read_recorder(self, follow: FollowPieces) -> None:
        is_first = True
        try:
            async with aclosing(follow(self._key)) as pieces:
                async for session, piece in pieces:
                    at_s = time.monotonic() - piece.duration_us / SECOND_US * bool(piece.payload)
                    if session is not self._session:
                        self._begin(session)
                    if is_first and piece.payload:
                        is_first = False
                        await self._read_recorded(piece, at_s)
                    self._publish(piece, at_s)
                    self._piece_s = time.monotonic()
                    self._changed.set()
        except (KilocamError, OSError) as error:
            if self._session is None or not is_first:
                _log.info("camera %s: live video cannot be read: %s", self._key, error)

    async def _read_recorded(self, live: Piece, at_s: float) -> None:
        """Begin at the last recorded key frame, if no client has seen this session before."""
        is_unseen = self._session != self._relayed_session
        if self._archive and is_unseen and self._media.has_key_frames and live.key_offset < 0:
            gop = await read_recorded_gop(self._archive, self._key, live, MAX_GOP_BYTES)
            for piece in gop.pieces:
                self._publish(piece, at_s - (live.wall_us - piece.wall_us) / SECOND_US)
            if not gop.is_whole:
                self._is_gop_whole = False
                for client in self.clients:
                    client.needs_key_frame = True

    def _begin(self, session: CameraSession) -> None:
        """Clients play on, unless their codec has changed, which RTSP cannot tell them."""
        if session != self._session:
            media = RelayedMedia(self._key.camera, session.tracks, time.monotonic(), self._media)
            self._media, self._gop = media, None
            for client in self.clients:
                if client.media is not None and (
                    _has_snapshots(session) or not media.continues(client.media, client.channels)
                ):
                    client.end("the camera has changed its codec")
        self._session = session

    def _end_clients(self, reason: str) -> None:
        for client in self.clients:
            if client.media is not None:
                client.end(reason)

    def _publish(self, piece: Piece, at_s: float) -> None:
        """Relay a piece that began to arrive at `at_s`; a session begins at a key frame."""
        key_offset = piece.key_offset if self._media.has_key_frames else 0
        self._gop_to_us = max(self._gop_to_us, piece.wall_us + piece.duration_us)
        before_key = piece.payload if key_offset < 0 else piece.payload[:key_offset]
        if self._gop is not None and before_key:
            frames = self._media.relay(before_key, at_s)
            self._send(frames, is_key=False)
            if self._is_gop_whole and len(self._gop) + len(frames) <= MAX_GOP_BYTES:
                self._gop += frames
            else:
                self._is_gop_whole = False
        if key_offset >= 0:
            frames = self._media.relay(piece.payload[key_offset:], at_s)
            self._send(frames, is_key=True)
            self._gop, self._is_gop_whole = bytearray(frames), True
            self._gop_from_us = piece.key_us or piece.wall_us
            self._relayed_session = self._session

    def _send(self, frames: bytes, *, is_key: bool) -> None:
        mapped: dict[ChannelMap, bytes] = {}
        for client in self.clients:
            if (
                client.channels
                and (is_key or not client.needs_key_frame)
                and self._keeps_up(client)
            ):
                if (data := mapped.get(client.channels)) is None:
                    data = mapped[client.channels] = map_channels(frames, client.channels)
                self._write(client, data)

    def _keeps_up(self, client: StreamClient) -> bool:
        """A client that has fallen behind must first take all that waits for it."""
        if client.transport.is_closing():
            return False
        unsent = client.transport.get_write_buffer_size()
        if client.behind_since_s < math.inf:
            return not unsent
        client.gop_bytes = min(client.gop_bytes, unsent)
        if unsent <= MAX_UNSENT_BYTES + client.gop_bytes:
            return True
        client.needs_key_frame, client.behind_since_s = True, time.monotonic()
        self._counts.skips += 1
        return False

    def _write(self, client: StreamClient, data: bytes) -> None:
        client.needs_key_frame, client.behind_since_s = False, math.inf
        client.transport.write(data)
        self._counts.sent_bytes += len(data)


def _has_snapshots(session: CameraSession) -> bool:
    """Their packets hold whole files (`packetize_jpeg_file`), which only Kilocam reads."""
    is_jpeg = any(track.codec == "jpeg" for track in session.tracks)
    return is_jpeg and url_scheme(session.source) in ("http", "https")


class SharedStreams:
    """The streams that are read now; without `archive`, each begins at its next key frame."""

    def __init__(self, follow: FollowPieces, archive: Archive | None = None) -> None:
        self._archive = archive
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
            stream = self._streams[key] = SharedStream(
                key, self._follow, self._archive, self.counts
            )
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
        await cancel_tasks([self._streams.pop(key).reading for key in keys])
