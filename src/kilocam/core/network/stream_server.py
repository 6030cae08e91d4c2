"""A stream server that owns its connections: `asyncio.Server.close` leaves them open."""

import asyncio
import contextlib
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import Any

from kilocam.core.background import cancel_tasks

Serve = Callable[[asyncio.StreamReader, asyncio.StreamWriter], Awaitable[None]]


class StreamServer:
    """Runs `serve` for each connection, and closes the connection when it returns."""

    def __init__(self, serve: Serve) -> None:
        self.connections = 0
        """How many are being served."""
        self._serve = serve
        self._server: asyncio.Server | None = None
        self._is_closed = False
        self._tasks: set[asyncio.Task[None]] = set()

    async def listen(self, host: str, port: int = 0, **options: Any) -> int:
        """Listen on TCP, with the options of `asyncio.start_server`; returns the port.

        Raises:
            OSError: the address cannot be used.
        """
        self._is_closed = False
        self._server = await asyncio.start_server(self._accept, host, port, **options)
        return int(self._server.sockets[0].getsockname()[1])

    async def listen_unix(self, path: Path, **options: Any) -> None:
        """Listen on a Unix socket, with the options of `asyncio.start_unix_server`.

        Raises:
            OSError: the socket cannot be created.
        """
        self._is_closed = False
        self._server = await asyncio.start_unix_server(self._accept, path, **options)

    async def close(self) -> None:
        """Stop listening and break all connections."""
        self._is_closed = True
        if server := self._server:
            # asyncio leaks a socket that it accepted in the loop's turn before `close`.
            for listening in server.sockets:
                asyncio.get_running_loop().remove_reader(listening.fileno())
            try:
                await asyncio.sleep(0)
            finally:
                server.close()
        await cancel_tasks(self._tasks)

    def _accept(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        if self._is_closed:  # its TLS handshake may have begun before
            writer.transport.abort()
            return
        socket = writer.get_extra_info("socket")

        def ended(task: asyncio.Task[None]) -> None:
            self._tasks.discard(task)
            if socket.fileno() >= 0:
                writer.transport.abort()

        task = asyncio.create_task(self._run(reader, writer))
        self._tasks.add(task)
        task.add_done_callback(ended)

    async def _run(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.connections += 1
        try:
            await self._serve(reader, writer)
        finally:
            self.connections -= 1
        if not writer.is_closing():
            writer.close()
        with contextlib.suppress(OSError):
            await writer.wait_closed()
