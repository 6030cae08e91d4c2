"""The footage server of a machine: answers other machines over TCP.

It runs in a process of its own, so readers never slow a recorder. Files are read in threads.
"""

import asyncio
import contextlib
import logging
import socket
import ssl
import time
from collections import Counter
from collections.abc import Awaitable, Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from kilocam.core import CameraKey, now_us
from kilocam.core.background import cancel_tasks
from kilocam.core.network.stream_server import StreamServer
from kilocam.recording.footage_server import protocol
from kilocam.recording.footage_server.camera_follower import FollowPieces
from kilocam.recording.footage_server.errors import FootageServerError, RequestRefusedError
from kilocam.recording.footage_server.network import frames
from kilocam.recording.footage_server.network.footage_map import FootageMap
from kilocam.recording.footage_server.network.frames import Frame, ListedFile
from kilocam.recording.log.format import RecordKind
from kilocam.recording.log.read.local_files import LocalFiles

_MAX_CONNECTIONS = 4096
_THREADS = 32
_HANDSHAKE_S = 5.0
_IDLE_S = 60.0
_SEND_S = 30.0
_KEEPALIVE = {socket.TCP_KEEPIDLE: 10, socket.TCP_KEEPINTVL: 5, socket.TCP_KEEPCNT: 3}
"""Ends the connection of a dead machine that follows a silent camera."""
_log = logging.getLogger(__name__)


class MachineServer:
    """Serves the footage of one machine.

    Args:
        name: of this machine.
        files: its log.
        follow: the live pieces of a camera.
        map_of: the map of this machine or another one, by name; None if it is not known.
        run_dir: has the camera states of the recorders.
    """

    def __init__(
        self,
        name: str,
        files: LocalFiles,
        *,
        follow: FollowPieces,
        map_of: Callable[[str], FootageMap | None],
        run_dir: Path,
    ) -> None:
        self.requests = Counter[str]()
        """By operation."""
        self.sent_bytes = 0
        self.upload: Callable[[Frame], Frame] | None = None
        """Stores a part of a site's footage; blocks."""
        self.imports: Callable[[Frame], Awaitable[Frame]] | None = None
        """Takes uploads of video files, and imports them."""
        self._name = name
        self._files = files
        self._follow = follow
        self._map_of = map_of
        self._run_dir = run_dir
        self._server = StreamServer(self._connected)
        self._threads = ThreadPoolExecutor(_THREADS, thread_name_prefix="footage-read")

    @property
    def connections(self) -> int:
        """Open connections of other processes."""
        return self._server.connections

    async def start(self, host: str, port: int, tls: ssl.SSLContext) -> int:
        """Start listening; returns the port.

        Raises:
            OSError: the address cannot be used.
        """
        return await self._server.listen(
            host, port, ssl=tls, ssl_handshake_timeout=_HANDSHAKE_S, backlog=1024
        )

    async def close(self) -> None:
        """Stop listening and close all connections."""
        await self._server.close()
        self._threads.shutdown(wait=False, cancel_futures=True)

    async def _connected(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            await self._serve(reader, writer)
        except OSError, EOFError:
            pass  # the client disconnected, does not read, or has no further request
        except Exception:  # noqa: BLE001 - an error must not end the server
            _log.exception("footage server: internal error while answering another machine")
        finally:
            writer.transport.abort()

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        while True:
            async with asyncio.timeout(_IDLE_S):
                request = await frames.read_frame(reader, frames.MAX_REQUEST_BYTES)
            try:
                self._check(request.head)
                if request.head.get("op") == "follow":
                    await self._send_live(reader, writer, protocol.key_of(request.head))
                    return
                answer = await self._answer(request)
            except FootageServerError as error:
                answer = Frame({"ok": False, "error": str(error)})
            await self._send(writer, answer.encode())

    def _check(self, head: protocol.Json) -> None:
        if head.get("version") != frames.VERSION:
            raise RequestRefusedError(
                f"it serves footage with version {frames.VERSION} of the protocol, not "
                f"{head.get('version')}; run the same release of Kilocam on all machines"
            )
        if head.get("machine") != self._name:
            raise RequestRefusedError(
                f"machine {self._name} answers at its address; check machine.listen on both"
            )
        if self.connections > _MAX_CONNECTIONS:
            raise RequestRefusedError(f"it has {_MAX_CONNECTIONS} connections; close live views")

    async def _answer(self, request: Frame) -> Frame:
        run = asyncio.get_running_loop().run_in_executor
        match request.head.get("op"):
            case "map":
                answer = self._map(request.head)
            case "states":
                answer = await asyncio.to_thread(self._states)
            case "entries":
                answer = await run(self._threads, self._entries, request.head)
            case "read":
                answer = await run(self._threads, self._read, request)
            case "upload" if self.upload:
                answer = await run(self._threads, self.upload, request)
            case "import" if self.imports:
                answer = await self.imports(request)
            case other:
                raise RequestRefusedError(
                    f"it does not know the request {other!r}; upgrade Kilocam there"
                )
        self.requests[request.head["op"]] += 1
        return answer

    def _map(self, head: protocol.Json) -> Frame:
        found = self._map_of(str(head.get("of")))
        if found is None:
            return Frame({"ok": True})
        body = b"" if head.get("known") == found.digest else found.encoded
        return Frame({"ok": True, "as_of_us": found.as_of_us}, body)

    def _states(self) -> Frame:
        texts, ages = [], []
        for file in sorted(self._run_dir.glob("*.cameras.json")):
            with contextlib.suppress(OSError):
                age_s, text = time.time() - file.stat().st_mtime, file.read_bytes()
                texts.append(text.rstrip())
                ages.append(round(age_s))
        return frames.parts_to_frame(texts, ages_s=ages)

    def _entries(self, head: protocol.Json) -> Frame:
        (key, *times), outline = protocol.range_of(head), head.get("outline") is True
        listed = []
        for file in self._files.entries(key, *times, outline=outline):
            # A timeline reads each gap, which would take a request for each file.
            gaps = [entry for entry in file.entries if outline and entry.kind == RecordKind.GAP]
            read = zip(gaps, self._files.read(key, file.path, gaps), strict=True)
            records = {gap.offset: record for gap, record in read if record}
            listed.append(
                ListedFile(path=file.path, epoch=file.epoch, entries=file.entries, records=records)
            )
        return frames.files_to_frame(listed, now_us())

    def _read(self, request: Frame) -> Frame:
        key, entries = protocol.key_of(request.head), frames.entries_of(request.body)
        if sum(entry.length for entry in entries) > frames.MAX_ANSWER_BYTES // 2:
            raise RequestRefusedError("the records are too large for one request")
        path = Path(str(request.head.get("path")))
        return frames.parts_to_frame(self._files.read(key, path, entries))

    async def _send_live(
        self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, key: CameraKey
    ) -> None:
        self.requests["follow"] += 1
        connection = writer.get_extra_info("socket")
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        for option, value in _KEEPALIVE.items():
            connection.setsockopt(socket.IPPROTO_TCP, option, value)
        await self._send(writer, Frame({"ok": True}).encode())
        tasks = asyncio.create_task(self._relay(writer, key)), asyncio.create_task(reader.read(1))
        try:
            await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        finally:
            await cancel_tasks(tasks)

    async def _relay(self, writer: asyncio.StreamWriter, key: CameraKey) -> None:
        packer = protocol.LivePacker()
        async with contextlib.aclosing(self._follow(key)) as pieces:
            async for live in pieces:
                await self._send(writer, packer.pack([live]))

    async def _send(self, writer: asyncio.StreamWriter, data: bytes) -> None:
        writer.write(data)
        self.sent_bytes += len(data)
        async with asyncio.timeout(_SEND_S):
            await writer.drain()
