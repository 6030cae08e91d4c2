"""The footage server of a recorder: answers requests on a Unix socket without slowing the writer.

Files are read in threads. `where` has its own thread for cameras with many entries in active files,
because readers of a slow disk may block all others.
"""

import asyncio
import contextlib
import logging
import os
from collections import Counter
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Protocol

from kilocam.core import CameraKey, CameraSession, ConfigError, Piece
from kilocam.core.background import cancel_tasks
from kilocam.core.network.stream_server import StreamServer
from kilocam.core.tasks import supervise
from kilocam.recording.footage_server import protocol
from kilocam.recording.footage_server.errors import FootageServerError, RequestRefusedError
from kilocam.recording.footage_server.live_follower import QUEUE_BYTES, LiveFollower
from kilocam.recording.log import Archive, LogStatus, UnsealedFileList
from kilocam.recording.log.read.batch_reader import CameraRange

_MAX_CONNECTIONS = 256
MAX_INLINE_ENTRIES = 1500
"""Up to this number of index entries are searched in the event loop, as a thread would cost about
as much."""
_PATH_LIMIT = 107
_REQUEST_S = 5.0
_NEXT_REQUEST_S = 60.0
"""Timeout for the next request of a connection."""
_SEND_S = 30.0
_BATCH_BYTES = 1 << 20
WATCH_INTERVAL_S = 4.0
"""Interval of `watch` calls for a followed camera; each call holds for 10 s."""
_log = logging.getLogger(__name__)


class ServedLog(Protocol):
    """The interface of the log writer for this server."""

    def tap(
        self, key: CameraKey, callback: Callable[[CameraSession, Piece], None]
    ) -> CameraSession | None:
        """Call `callback` with each new piece; returns the current session."""

    def untap(self, key: CameraKey, callback: Callable[[CameraSession, Piece], None]) -> None:
        """End a `tap`."""

    def where(self, key: CameraKey, from_us: int, to_us: int) -> UnsealedFileList:
        """Index entries in unsealed files."""

    def camera_keys(self) -> list[CameraKey]:
        """The cameras that the recorder knows."""

    def unsealed(self, key: CameraKey) -> int:
        """Maximum number of these entries."""

    def status(self) -> LogStatus:
        """The state of the writer."""


class FootageServer:
    """Serves the footage of one recorder; runs in the recorder's event loop."""

    def __init__(
        self,
        socket: Path,
        writer: ServedLog,
        archive: Archive,
        watch: Callable[[CameraKey], None] | None = None,
        *,
        follower_bytes: int = QUEUE_BYTES,
        hint_s: float = WATCH_INTERVAL_S,
    ) -> None:
        """Prepare a server.

        Args:
            socket: path of the Unix socket.
            writer: the log writer, for live pieces and active files.
            archive: reads stored footage.
            watch: requests short read intervals for a camera.
            follower_bytes: queue size for each client of live pieces.
            hint_s: interval between calls of `watch`.
        """
        self._socket = socket
        self._writer = writer
        self.archive = archive
        self._watch = watch
        self._follower_bytes = follower_bytes
        self._watch_interval_s = hint_s
        self._followed: Counter[CameraKey] = Counter()
        self._watch_task: asyncio.Task[None] | None = None
        self._server = StreamServer(self._connected)
        self._lookup_thread = ThreadPoolExecutor(1, thread_name_prefix="ranges-where")

    async def start(self) -> None:
        """Start listening; replaces the socket of a dead recorder.

        Raises:
            ConfigError: the path is too long for the kernel.
        """
        if len(os.fsencode(self._socket)) > _PATH_LIMIT:
            raise ConfigError(
                f"socket {self._socket}: the path is longer than {_PATH_LIMIT} bytes, which is all "
                "the kernel accepts; choose a shorter data directory"
            )
        self._socket.unlink(missing_ok=True)
        old_umask = os.umask(0o177)
        try:
            await self._server.listen_unix(self._socket, limit=protocol.LINE_LIMIT)
        finally:
            os.umask(old_umask)
        renewing = supervise("noting which cameras are watched", self._renew_watches)
        self._watch_task = asyncio.create_task(renewing)

    async def close(self) -> None:
        """Stop listening and close all connections."""
        await self._server.close()
        if self._watch_task is not None:
            await cancel_tasks([self._watch_task])
        self._lookup_thread.shutdown(wait=False, cancel_futures=True)
        self._socket.unlink(missing_ok=True)

    async def _connected(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            if self._server.connections > _MAX_CONNECTIONS:
                raise RequestRefusedError(f"{_MAX_CONNECTIONS} connections are open; close some")
            timeout_s = _REQUEST_S
            while await self._answer(reader, writer, timeout_s):
                timeout_s = _NEXT_REQUEST_S
        except FootageServerError as error:
            with contextlib.suppress(OSError):
                writer.write(protocol.encode_line({"ok": False, "error": str(error)}))
                async with asyncio.timeout(_SEND_S):
                    await writer.drain()
        except OSError, TimeoutError, asyncio.IncompleteReadError:
            pass  # the client disconnected or does not read
        except Exception:  # noqa: BLE001 - an error must not end the server
            _log.exception("footage server: internal error while answering a request")

    async def _answer(
        self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, timeout_s: float
    ) -> bool:
        """Answer a request; returns whether the connection may send another one."""
        try:
            async with asyncio.timeout(timeout_s):
                line = await reader.readline()
        except ValueError:
            raise RequestRefusedError("the request is longer than 64 KiB") from None
        if not line:
            return False
        request = protocol.decode_line(line)
        match request.get("op"):
            case "status":
                await self._line(writer, protocol.status_to_json(self._writer.status()))
            case "cameras":
                cameras = [str(key) for key in self._writer.camera_keys()]
                await self._line(writer, {"ok": True, "cameras": cameras})
            case "where":
                ranges = [protocol.range_of(request)]
                line = await self._look_up(ranges, lambda each: protocol.answer_to_json(each[0]))
                await self._send(writer, line)
            case "where_many":
                line = await self._look_up(protocol.ranges_of(request), protocol.answers_to_json)
                await self._send(writer, line)
            case "range":
                await self._range(writer, request)
                return False
            case "follow":
                await self._follow(reader, writer, protocol.key_of(request))
                return False
            case other:
                raise RequestRefusedError(
                    f"unknown op {other!r}; use range, follow, where, where_many, cameras or status"
                )
        return True

    async def _look_up(
        self, ranges: list[CameraRange], to_json: Callable[[list[UnsealedFileList]], protocol.Json]
    ) -> bytes:
        def find() -> bytes:
            return protocol.encode_line(to_json([self._writer.where(*each) for each in ranges]))

        if sum(self._writer.unsealed(key) for key, _, _ in ranges) <= MAX_INLINE_ENTRIES:
            return find()
        return await asyncio.get_running_loop().run_in_executor(self._lookup_thread, find)

    async def _line(self, writer: asyncio.StreamWriter, values: protocol.Json) -> None:
        await self._send(writer, protocol.encode_line(values))

    async def _send(self, writer: asyncio.StreamWriter, data: bytes) -> None:
        writer.write(data)
        if not writer.transport.get_write_buffer_size() and not writer.is_closing():
            return  # the kernel has all of it, and a timer costs as much as a short answer
        async with asyncio.timeout(_SEND_S):
            await writer.drain()

    async def _range(self, writer: asyncio.StreamWriter, request: protocol.Json) -> None:
        is_exact = request.get("exact") is True
        records = self.archive.records(*protocol.range_of(request), exact=is_exact)
        await self._line(writer, {"ok": True})
        while batch := await asyncio.to_thread(_batch, records):
            await self._send(writer, batch)
        await self._send(writer, protocol.end_record())

    async def _follow(
        self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, key: CameraKey
    ) -> None:
        follower = LiveFollower(self._follower_bytes)
        self._writer.tap(key, follower.add)
        self._followed[key] += 1
        if self._watch is not None:
            self._watch(key)
        disconnected = asyncio.create_task(reader.read(1))
        try:
            await self._line(writer, {"ok": True})
            await self._pump(writer, follower, disconnected)
        finally:
            self._writer.untap(key, follower.add)
            self._followed -= Counter([key])
            await cancel_tasks([disconnected])

    async def _pump(
        self,
        writer: asyncio.StreamWriter,
        follower: LiveFollower,
        disconnected: asyncio.Task[bytes],
    ) -> None:
        packer = protocol.LivePacker()
        while not disconnected.done():
            waiting = asyncio.create_task(follower.next())
            try:
                await asyncio.wait({waiting, disconnected}, return_when=asyncio.FIRST_COMPLETED)
            finally:
                waiting.cancel()
            if not waiting.done() or waiting.cancelled():
                return
            await self._send(writer, packer.pack(waiting.result()))

    async def _renew_watches(self) -> None:
        """Repeat the `watch` calls, because they expire and a camera may reconnect."""
        while self._watch is not None:
            await asyncio.sleep(self._watch_interval_s)
            for key in self._followed:
                self._watch(key)


def _batch(records: Iterator[bytes]) -> bytes:
    """Join records for one send, about a megabyte; empty at the end."""
    parts: list[bytes] = []
    size = 0
    for record in records:
        parts.append(record)
        size += len(record)
        if size >= _BATCH_BYTES:
            break
    return b"".join(parts)
