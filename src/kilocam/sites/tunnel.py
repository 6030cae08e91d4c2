"""Many byte streams over one WebSocket; the site and the central server both run this.

A message is one frame: its kind, the number of a stream, and a payload. Only the central server
opens streams. Each stream has its own credit, so a slow reader holds up no other one.
"""

import asyncio
import struct
from collections import deque
from collections.abc import Awaitable, Callable, Coroutine
from contextlib import suppress
from enum import IntEnum
from typing import Any

from kilocam.core import KilocamError, SystemClock
from kilocam.core.background import cancel_tasks
from kilocam.sites.bandwidth import BandwidthLimiter, SendWindow

TUNNEL_PATH = "/v1/site/tunnel"
PROTOCOL = "kilocam.tunnel.1"
HELLO_S = 10.0
HEARTBEAT_S = 5.0
MAX_STREAMS = 256
MAX_FRAME_BYTES = 32 << 10
CREDIT_BYTES = 512 << 10
"""Unread bytes of a stream: enough for 30 Mbit/s at a round trip of 100 ms."""
_SILENCE_S = 3 * HEARTBEAT_S
_SMALL_BYTES = 64 << 10
_DOWNLOAD_COST = 8
"""Live views and small answers get this many times the bandwidth of a download."""
_MAX_WAITING_FRAMES = 10_000
_HEAD = struct.Struct("!BQ")


class TunnelClosed(KilocamError):
    """The connection between a site and the central server has ended."""


class _Kind(IntEnum):
    OPEN = 1
    DATA = 2
    CLOSE = 3
    CREDIT = 4
    """The reader of a stream has taken this many bytes."""
    ACK = 5
    """One frame of data has arrived."""
    PING = 6
    """In place of a stream, it has the number of API processes at the central server."""
    PONG = 7


class TunnelStream:
    """One connection through the tunnel, for one reading and one writing task."""

    def __init__(self, tunnel: Tunnel, number: int, *, is_live: bool) -> None:
        self._tunnel = tunnel
        self.number = number
        self.is_live = is_live
        self.is_closed = False
        self.incoming, self.outgoing = bytearray(), bytearray()
        self.credit = CREDIT_BYTES
        self.sent_bytes = 0
        self.turn = 0
        """Its virtual time in start-time fair queuing: the lowest sends next."""
        self.changed = asyncio.Event()
        self._read_bytes = 0

    async def read(self, size: int = _SMALL_BYTES) -> bytes:
        """The next bytes; none once the stream or the tunnel has ended."""
        await self._wait(lambda: bool(self.incoming))
        data = bytes(self.incoming[:size])
        del self.incoming[:size]
        self._read_bytes += len(data)
        if self._read_bytes >= _SMALL_BYTES and not self.is_closed:
            self._tunnel.grant(self, self._read_bytes)
            self._read_bytes = 0
        return data

    async def write(self, data: bytes) -> None:
        """Queue bytes, and wait while many are queued. A closed stream drops them."""
        if data and not self.is_closed:
            self.outgoing += data
            self._tunnel.schedule(self)
            await self._wait(lambda: len(self.outgoing) < _SMALL_BYTES)

    def close(self) -> None:
        """End both directions; bytes that are still queued are dropped."""
        self._tunnel.close_stream(self)

    async def join(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Copy between this stream and a socket until one of them ends, then close both."""

        async def send() -> None:
            with suppress(OSError):
                while not self.is_closed and (data := await reader.read(_SMALL_BYTES)):
                    await self.write(data)
            await self._wait(lambda: not self.outgoing)
            self.close()

        sending = asyncio.create_task(send())
        try:
            while data := await self.read():
                with suppress(OSError):  # the socket's last bytes still have to be sent
                    if not writer.is_closing():
                        writer.write(data)
                        await writer.drain()
        finally:
            sending.cancel()
            self.close()
            writer.close()

    async def _wait(self, is_ready: Callable[[], bool]) -> None:
        while not (self.is_closed or is_ready()):
            self.changed.clear()
            await self.changed.wait()


class Tunnel:
    """One end of a tunnel.

    Args:
        send: sends a message of the WebSocket.
        receive: waits for one.
        on_stream: at the site, takes each new stream.
        on_ping: at the site, gets the number of API processes at the central server.
        limiter: at the site, applies `edge.rate`.
    """

    def __init__(
        self,
        send: Callable[[bytes], Awaitable[None]],
        receive: Callable[[], Awaitable[bytes]],
        *,
        on_stream: Callable[[TunnelStream], object] | None = None,
        on_ping: Callable[[int], None] = lambda _count: None,
        limiter: BandwidthLimiter | None = None,
    ) -> None:
        self._send, self._receive = send, receive
        self._on_stream, self._on_ping = on_stream, on_ping
        self._limiter = limiter or BandwidthLimiter(0, SystemClock())
        self._window = SendWindow(SystemClock())
        self._streams: dict[int, TunnelStream] = {}
        self._control = deque[bytes]()
        self._has_work = asyncio.Event()
        self._last_number = 0
        self._turn = 0
        self.is_closed = False

    @property
    def stream_count(self) -> int:
        """Open streams."""
        return len(self._streams)

    async def run(self, *beside: Coroutine[Any, Any, None]) -> None:
        """Carry the streams until the connection fails, or until a task `beside` ends.

        Raises:
            TunnelClosed: the other end is silent or breaks the protocol.
        """
        tasks = [asyncio.create_task(e) for e in (self._receive_all(), self._send_all(), *beside)]
        try:
            done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
            done.pop().result()
        finally:
            self.is_closed = True
            for stream in list(self._streams.values()):
                self._forget(stream)
            await cancel_tasks(tasks)

    def open(self, *, is_live: bool = False) -> TunnelStream:
        """A new stream, which can be written at once: it costs no round trip."""
        self._last_number += 1
        stream = TunnelStream(self, self._last_number, is_live=is_live)
        self._streams[stream.number] = stream
        self._queue(_Kind.OPEN, stream.number, bytes([is_live]))
        return stream

    def ping(self, server_count: int) -> None:
        """Ask the site for a sign of life, and tell it how many tunnels are needed."""
        self._queue(_Kind.PING, server_count)

    def schedule(self, stream: TunnelStream) -> None:
        """Note that a stream can send. It has saved up no turns while it could not."""
        stream.turn = max(stream.turn, self._turn)
        self._has_work.set()

    def grant(self, stream: TunnelStream, size: int) -> None:
        """Let the other end send more bytes of a stream."""
        self._queue(_Kind.CREDIT, stream.number, size.to_bytes(4))

    def close_stream(self, stream: TunnelStream) -> None:
        """See `TunnelStream.close`."""
        if not stream.is_closed:
            self._forget(stream)
            self._queue(_Kind.CLOSE, stream.number)

    def _forget(self, stream: TunnelStream) -> None:
        del self._streams[stream.number]
        stream.is_closed = True
        stream.changed.set()

    def _queue(self, kind: _Kind, number: int = 0, payload: bytes = b"") -> None:
        self._control.append(_HEAD.pack(kind, number) + payload)
        self._has_work.set()

    async def _send_all(self) -> None:
        while True:
            self._has_work.clear()
            frame = self._control.popleft() if self._control else self._next_data()
            if frame is None:
                await self._has_work.wait()
                continue
            await self._limiter.wait_for_frame(len(frame))
            if frame[0] == _Kind.DATA:
                self._window.note_sent(len(frame))
            await self._send(frame)

    def _next_data(self) -> bytes | None:
        ready = [each for each in self._streams.values() if each.outgoing and each.credit]
        if not ready or self._window.is_full:
            return None
        stream = min(ready, key=lambda each: (each.turn, len(each.outgoing)))
        largest = min(MAX_FRAME_BYTES, self._window.size // 4, self._limiter.largest // 4)
        data = bytes(stream.outgoing[: min(largest, stream.credit)])
        del stream.outgoing[: len(data)]
        is_download = not stream.is_live and stream.sent_bytes >= _SMALL_BYTES
        self._turn = stream.turn
        stream.turn += len(data) * (_DOWNLOAD_COST if is_download else 1)
        stream.credit -= len(data)
        stream.sent_bytes += len(data)
        stream.changed.set()
        return _HEAD.pack(_Kind.DATA, stream.number) + data

    async def _receive_all(self) -> None:
        while True:
            try:
                async with asyncio.timeout(_SILENCE_S):
                    frame = await self._receive()
            except TimeoutError:
                raise TunnelClosed(f"nothing has arrived for {_SILENCE_S:g} s") from None
            if len(frame) < _HEAD.size or len(self._control) > _MAX_WAITING_FRAMES:
                raise TunnelClosed("the other end does not follow the protocol")
            kind, number = _HEAD.unpack_from(frame)
            self._take(kind, number, frame[_HEAD.size :])

    def _take(self, kind: int, number: int, payload: bytes) -> None:
        """Frames of closed streams are ignored, and so are kinds of later releases."""
        stream = self._streams.get(number)
        if kind == _Kind.OPEN:
            self._accept(TunnelStream(self, number, is_live=any(payload)))
        elif kind == _Kind.DATA:
            self._queue(_Kind.ACK)
            if stream:
                if len(stream.incoming) + len(payload) > CREDIT_BYTES:
                    raise TunnelClosed("the other end sends more than it may")
                stream.incoming += payload
                stream.changed.set()
        elif kind == _Kind.ACK:
            self._window.note_arrival()
            self._has_work.set()
        elif kind == _Kind.PING:
            self._queue(_Kind.PONG)
            self._on_ping(number)
        elif kind == _Kind.CREDIT and stream:
            stream.credit += int.from_bytes(payload[:4])
            self.schedule(stream)
        elif kind == _Kind.CLOSE and stream:
            self._forget(stream)

    def _accept(self, stream: TunnelStream) -> None:
        is_full = len(self._streams) >= MAX_STREAMS
        if self._on_stream is None or is_full or stream.number in self._streams:
            raise TunnelClosed("the other end opens a stream that it may not open")
        self._streams[stream.number] = stream
        self._on_stream(stream)
