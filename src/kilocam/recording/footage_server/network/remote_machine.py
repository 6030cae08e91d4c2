"""One other machine as its readers see it: connections, whether it answers, and its map.

The texts of problems reach viewers in the timeline, so they name no address.
"""

import asyncio
import contextlib
import logging
import os
import socket
import ssl
import time
from collections.abc import AsyncGenerator, AsyncIterator

from kilocam.core import CameraKey, CameraSession, Piece
from kilocam.core.errors import undo_on_error
from kilocam.recording.footage_server.client import read_pieces
from kilocam.recording.footage_server.errors import FootageServerError, RecorderUnreachableError
from kilocam.recording.footage_server.network import frames
from kilocam.recording.footage_server.network.footage_map import FootageMap
from kilocam.recording.footage_server.network.frames import Frame
from kilocam.recording.footage_server.protocol import decode_line

CONNECTION_ERRORS = (OSError, EOFError, FootageServerError)
Connection = tuple[asyncio.StreamReader, asyncio.StreamWriter]
_ANSWER_S = 30.0
"""A week's timeline reads many files. A machine that is gone is noticed sooner, by its probe."""
_CHECK_S = 0.2
_REST_S = 1.0
"""After a failed request the machine stays away this long, so that its caller learns why."""
_MAX_IDLE = 8
_NOT_ASKED = "it has not been asked yet"
_log = logging.getLogger(__name__)


class RemoteMachine:
    """The client of one machine's footage server; `ask` can be used from several threads.

    Attributes:
        problem: why the machine is away; empty while it answers.
        map: its last known map.
        states: the camera states of each of its recorders, with the monotonic time of writing.
    """

    def __init__(
        self, name: str, address: str, tls: ssl.SSLContext, *, is_local: bool, timeout_s: float
    ) -> None:
        self.name = name
        self.address = address
        self.is_local = is_local
        self.problem = _NOT_ASKED
        self.map: FootageMap | None = None
        self.states: list[tuple[bytes, float]] = []
        self._tls = tls
        self._timeout_s = timeout_s
        self._rests_until_s = 0.0
        self._idle: list[ssl.SSLSocket] = []
        """Unused connections. Taking and returning one is atomic."""

    @property
    def has_failed(self) -> bool:
        """Whether it was asked and is away."""
        return self.problem not in ("", _NOT_ASKED)

    def may_record(self, key: CameraKey) -> bool:
        """Whether it has stored records of a camera lately, or its map is not known."""
        if (found := self.map) is None:
            return True
        return key in found.cameras and found.cameras[key].last_us is None

    def answered(self) -> None:
        """Note that a probe has succeeded."""
        if time.monotonic() >= self._rests_until_s:
            if self.has_failed and not self.is_local:
                _log.info("machine %s answers, its footage can be read", self.name)
            self.problem = ""

    def failed(self, error: BaseException) -> None:
        """Note a failure; requests end at once until a probe succeeds."""
        problem = _describe(error)
        # One line for an outage, although connections end in several ways.
        is_news = not self.has_failed or (
            problem != self.problem and isinstance(error, FootageServerError | ssl.SSLError)
        )
        if is_news and not self.is_local:
            _log.warning(
                "footage of machine %s at %s is away: %s", self.name, self.address, problem
            )
        self.problem = problem
        self.close()

    def close(self) -> None:
        """Close the unused connections."""
        with contextlib.suppress(IndexError):
            while True:
                self._idle.pop().close()

    def request(self, op: str, body: bytes = b"", **values: object) -> bytes:
        """Encode a request to this machine."""
        head = {"version": frames.VERSION, "machine": self.name, "op": op, **values}
        return Frame(head, body).encode()

    def ask(self, request: bytes) -> Frame | None:
        """Send a request and wait for its answer; None if the machine is away."""
        if self.problem:
            return None
        try:
            with contextlib.suppress(IndexError):
                idle = self._idle.pop()
                # The server may have closed an unused connection, or was restarted.
                with contextlib.suppress(ConnectionError, ssl.SSLError):
                    return self._exchange(idle, request).checked()
            return self._exchange(self._connect(), request).checked()
        except CONNECTION_ERRORS as error:
            self.request_failed(error)
            return None

    def request_failed(self, error: BaseException) -> None:
        """Note that a request has failed, or that its answer was not valid."""
        if not self.problem:
            self._rests_until_s = time.monotonic() + _REST_S
            self.failed(error)

    def _connect(self) -> ssl.SSLSocket:
        with socket.create_connection(self._host_and_port(), self._timeout_s) as plain:
            plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            return self._tls.wrap_socket(plain)

    def _host_and_port(self) -> tuple[str, int]:
        host, _, port = self.address.rpartition(":")
        if not (port.isdecimal() and int(port) < 1 << 16):
            raise RecorderUnreachableError("its address has no port; check machine.listen there")
        return host.strip("[]"), int(port)

    def _exchange(self, connection: ssl.SSLSocket, request: bytes) -> Frame:
        """After an error the connection is closed, so that no later request gets this answer."""
        with undo_on_error(connection.close):
            connection.settimeout(self._timeout_s)
            connection.sendall(request)
            connection.settimeout(_CHECK_S)
            deadline_s = time.monotonic() + _ANSWER_S
            prefix = self._receive(connection, frames.PREFIX.size, deadline_s)
            head, body = frames.frame_lengths(prefix, frames.MAX_ANSWER_BYTES)
            values = decode_line(self._receive(connection, head, deadline_s))
            answer = Frame(values, self._receive(connection, body, deadline_s))
        if len(self._idle) < _MAX_IDLE:
            self._idle.append(connection)
        else:
            connection.close()
        return answer

    def _receive(self, connection: ssl.SSLSocket, length: int, deadline_s: float) -> bytes:
        data = memoryview(bytearray(length))
        received = 0
        while received < length:
            if self.problem or time.monotonic() > deadline_s:
                raise TimeoutError
            with contextlib.suppress(TimeoutError):
                if not (count := connection.recv_into(data[received:])):
                    raise ConnectionResetError
                received += count
        return bytes(data)

    @contextlib.asynccontextmanager
    async def connection(self) -> AsyncIterator[Connection]:
        """A connection for an event loop; raises one of `CONNECTION_ERRORS`."""
        async with asyncio.timeout(self._timeout_s):
            reader, writer = await asyncio.open_connection(*self._host_and_port(), ssl=self._tls)
        try:
            yield reader, writer
        finally:
            writer.transport.abort()

    async def ask_on(self, connection: Connection, request: bytes) -> Frame:
        """Send a request that is answered from memory; raises one of `CONNECTION_ERRORS`."""
        reader, writer = connection
        async with asyncio.timeout(self._timeout_s):
            writer.write(request)
            return (await frames.read_frame(reader, frames.MAX_ANSWER_BYTES)).checked()

    async def follow(self, key: CameraKey) -> AsyncGenerator[tuple[CameraSession, Piece]]:
        """Yield the new pieces of a camera; raises one of `CONNECTION_ERRORS`."""
        request = self.request("follow", tenant=key.tenant, camera=key.camera)
        async with self.connection() as connection:
            await self.ask_on(connection, request)
            async for live in read_pieces(connection[0], None, _ANSWER_S):
                yield live


def _describe(error: BaseException) -> str:
    if isinstance(error, FootageServerError):
        return str(error)
    if isinstance(error, ssl.SSLCertVerificationError):
        return "it has another key file; give all machines the same keys.json"
    cause = "the connection ended"
    if isinstance(error, TimeoutError):
        cause = "it does not answer"
    elif isinstance(error, socket.gaierror):
        cause = "its host name is not known"
    elif isinstance(error, ssl.SSLError):
        cause = "no secure connection is possible"
    elif isinstance(error, OSError) and error.errno:
        cause = os.strerror(error.errno).lower()
    return f"{cause}; check that it runs and that its machine.listen can be reached"
