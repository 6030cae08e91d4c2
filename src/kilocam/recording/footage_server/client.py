"""Clients of the footage server: with asyncio for programs, with blocking sockets for `Archive`."""

import asyncio
import contextlib
import math
import socket as sockets
import time
import weakref
from collections import defaultdict
from collections.abc import AsyncGenerator, AsyncIterator, Iterable, Sequence
from pathlib import Path

from kilocam.core import CameraKey, CameraSession, Piece, group_values
from kilocam.core.errors import undo_on_error
from kilocam.recording.footage_server import protocol
from kilocam.recording.footage_server.errors import (
    FootageServerError,
    InvalidResponseError,
    RecorderUnreachableError,
)
from kilocam.recording.log import FormatError, LogStatus, UnsealedFileList
from kilocam.recording.log.format import (
    HEADER_MIN,
    RecordHeader,
    RecordKind,
    checked_piece,
    session_of,
    unpack_header,
)
from kilocam.recording.log.read.batch_reader import CameraRange, UnsealedEntries

_RECEIVE = 1 << 16
_OWNERS_S, _UNKNOWN_OWNER_S = 60.0, 5.0
"""The recorders are asked for their cameras again after these times; sooner for an unknown one."""
type _Socket = sockets.socket


class FootageClient:
    """Client of one recorder. Each call uses its own connection, and each wait has a timeout."""

    def __init__(self, socket: Path, timeout_s: float = 5.0) -> None:
        self._socket = socket
        self._timeout = timeout_s

    async def range(
        self, key: CameraKey, from_us: int, to_us: int, *, exact: bool = False
    ) -> AsyncGenerator[tuple[CameraSession, Piece]]:
        """Yield the pieces of [from_us, to_us), like `Archive.pieces`.

        Raises:
            FootageServerError: the recorder cannot be reached, refused, or ended the connection.
        """
        request = _request("range", key, from_us=from_us, to_us=to_us, exact=exact)
        async with self._ask(request) as (reader, _):
            async for part in self._records(reader, self._timeout):
                yield part

    async def follow(self, key: CameraKey) -> AsyncGenerator[tuple[CameraSession, Piece]]:
        """Yield new pieces as they arrive; waits while the camera is silent.

        A client that reads too slowly continues at a later key frame with the flag DISCONTINUITY.

        Raises:
            FootageServerError: the recorder cannot be reached, refused, or ended the connection.
        """
        async with self._ask(_request("follow", key)) as (reader, _):
            async for part in self._records(reader, None):
                yield part

    async def where(self, key: CameraKey, from_us: int, to_us: int) -> UnsealedFileList:
        """Index entries of a camera in the recorder's unsealed files."""
        request = _request("where", key, from_us=from_us, to_us=to_us)
        async with self._ask(request) as (_, values):
            return protocol.answer_from_json(values)

    async def status(self) -> LogStatus:
        """The state of the recorder."""
        async with self._ask({"op": "status"}) as (_, values):
            return protocol.status_from_json(values)

    @contextlib.asynccontextmanager
    async def _ask(
        self, request: protocol.Json
    ) -> AsyncIterator[tuple[asyncio.StreamReader, protocol.Json]]:
        try:
            async with asyncio.timeout(self._timeout):
                reader, writer = await asyncio.open_unix_connection(
                    self._socket, limit=16 * protocol.LINE_LIMIT
                )
        except (OSError, TimeoutError) as error:
            raise self._unreachable(error) from None
        try:
            try:
                async with asyncio.timeout(self._timeout):
                    writer.write(protocol.encode_line(request))
                    line = await reader.readline()
            except (OSError, TimeoutError, ValueError) as error:
                raise self._unreachable(error) from None
            yield reader, protocol.check_response(protocol.decode_line(line))
        finally:
            writer.close()
            with contextlib.suppress(OSError):
                await writer.wait_closed()

    def _unreachable(self, error: Exception) -> RecorderUnreachableError:
        reason = str(error) or "no answer in time"
        return RecorderUnreachableError(
            f"recorder at {self._socket}: {reason}; is `kilocam up` running?"
        )

    async def _records(
        self, reader: asyncio.StreamReader, timeout_s: float | None
    ) -> AsyncIterator[tuple[CameraSession, Piece]]:
        try:
            async for part in read_pieces(reader, timeout_s, self._timeout):
                yield part
        except (OSError, asyncio.IncompleteReadError) as error:
            raise self._unreachable(error) from None


async def read_pieces(
    reader: asyncio.StreamReader, first_s: float | None, rest_s: float
) -> AsyncIterator[tuple[CameraSession, Piece]]:
    """Yield the pieces of a stream of records, until its end record.

    `first_s` is the longest wait for a record, and `rest_s` the time in which it must arrive.

    Raises:
        InvalidResponseError: a record is not valid.
        OSError, EOFError: the connection has ended or is too slow.
    """
    session: CameraSession | None = None
    while True:
        try:
            header, payload = await _record(reader, first_s, rest_s)
            if header.kind == RecordKind.SESSION:
                session = session_of(payload)
        except FormatError as error:
            raise InvalidResponseError(str(error)) from None
        if header.kind == RecordKind.END:
            return
        if header.kind == RecordKind.PIECE:
            if session is None:
                raise InvalidResponseError("a piece came before its session")
            yield session, checked_piece(header, payload)


async def _record(
    reader: asyncio.StreamReader, first_s: float | None, rest_s: float
) -> tuple[RecordHeader, bytes]:
    async with asyncio.timeout(first_s):
        head = await reader.readexactly(HEADER_MIN)
    async with asyncio.timeout(rest_s):
        length = int.from_bytes(head[6:8], "little")
        head += await reader.readexactly(max(0, length - HEADER_MIN))
        header = unpack_header(head)
        if header.payload_length > protocol.PAYLOAD_LIMIT:
            raise FormatError(f"a record of {header.payload_length} bytes is over the limit")
        return header, await reader.readexactly(header.payload_length)


def _request(op: str, key: CameraKey, **values: object) -> protocol.Json:
    return {"op": op, "tenant": key.tenant, "camera": key.camera, **values}


class UnsealedFileClient:
    """Finds records in unsealed files for `Archive`, through the sockets of local recorders.

    Recorders that do not answer in time are left out, and `Archive` scans their files.
    """

    def __init__(self, sockets: Sequence[Path], timeout_s: float = 2.0) -> None:
        self._sockets = list(sockets)
        self._timeout = timeout_s
        self._idle_connections: dict[Path, list[_Socket]] = defaultdict(list)
        """Unused connections. Taking and returning one is atomic."""
        self._owners: dict[str, list[Path]] = {}
        self._owners_s = -math.inf
        weakref.finalize(self, _close_all, self._idle_connections)

    def where(self, key: CameraKey, from_us: int, to_us: int) -> UnsealedFileList | None:
        """Index entries from all recorders that answer; None if none does."""
        request = protocol.encode_line(_request("where", key, from_us=from_us, to_us=to_us))
        answers = []
        for answer in self._ask(self._sockets, request).values():
            with contextlib.suppress(FootageServerError):
                answers.append(protocol.answer_from_json(answer))
        if not answers:
            return None
        return UnsealedFileList(files=tuple(file for answer in answers for file in answer.files))

    def where_many(self, ranges: Sequence[CameraRange]) -> dict[str, UnsealedEntries]:
        """`where` for several ranges in one request; see `BatchLookup`."""
        asked = [
            {"tenant": key.tenant, "camera": key.camera, "from_us": from_us, "to_us": to_us}
            for key, from_us, to_us in ranges
        ]
        request = protocol.encode_line({"op": "where_many", "ranges": asked})
        files: dict[str, UnsealedEntries] = {}
        recorders = {path for key, _, _ in ranges for path in self._recorders_of(str(key))}
        for answer in self._ask(recorders, request).values():
            with contextlib.suppress(FootageServerError):
                files |= protocol.answers_from_json(answer, len(ranges))
        return files

    def _recorders_of(self, camera: str) -> list[Path]:
        """Those that know a camera; otherwise each recorder would answer for every window."""
        max_age_s = _OWNERS_S if camera in self._owners else _UNKNOWN_OWNER_S
        if len(self._sockets) > 1 and time.monotonic() - self._owners_s > max_age_s:
            answers = self._ask(self._sockets, protocol.encode_line({"op": "cameras"}))
            self._owners_s = time.monotonic()
            self._owners = group_values(
                (each, path)
                for path, answer in answers.items()
                for each in answer.get("cameras", ())
            )
        return self._owners.get(camera, self._sockets)

    def _ask(self, recorders: Iterable[Path], request: bytes) -> dict[Path, protocol.Json]:
        """The answers of the recorders. All are asked first, so that their delays do not add up."""
        asked: list[tuple[Path, _Socket]] = []
        for path in recorders:
            with contextlib.suppress(OSError):
                asked.append((path, self._send(path, request)))
        answers = {}
        for path, connection in asked:
            with contextlib.suppress(OSError, FootageServerError):
                try:
                    values = self._receive(path, connection)
                except ConnectionError:  # it has closed an unused connection just now
                    values = self._receive(path, _send(_connect(path, self._timeout), request))
                answers[path] = protocol.check_response(values)
        return answers

    def _send(self, path: Path, request: bytes) -> _Socket:
        # The recorder may have closed an unused connection, or was restarted.
        with contextlib.suppress(IndexError, ConnectionError):
            return _send(self._idle_connections[path].pop(), request)
        return _send(_connect(path, self._timeout), request)

    def _receive(self, path: Path, connection: _Socket) -> protocol.Json:
        """After an error the connection is closed, so that no later request gets this answer."""
        with undo_on_error(connection.close):
            answer = bytearray()
            while not answer.endswith(b"\n"):
                part = connection.recv(_RECEIVE)
                if not part:
                    raise ConnectionResetError(f"recorder at {path}: it closed the connection")
                answer += part
            values = protocol.decode_line(answer)
        self._idle_connections[path].append(connection)
        return values


def _send(connection: _Socket, request: bytes) -> _Socket:
    with undo_on_error(connection.close):
        connection.sendall(request)
    return connection


def _close_all(idle: dict[Path, list[_Socket]]) -> None:
    for connections in idle.values():
        for connection in connections:
            connection.close()


def _connect(path: Path, timeout_s: float) -> _Socket:
    connection = sockets.socket(sockets.AF_UNIX)
    with undo_on_error(connection.close):
        connection.settimeout(timeout_s)
        connection.connect(str(path))
    return connection
