"""One HTTP request, or one WebSocket, over a stream of a tunnel."""

import asyncio
import socket
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from typing import override

import h11
import httpx2
from websockets.asyncio.client import ClientConnection, connect
from websockets.exceptions import ConnectionClosed, InvalidStatus, WebSocketException

from kilocam.fleet.access import Problem
from kilocam.sites.tunnel import TunnelStream

_READ_S = 300.0
"""For a site whose API hangs. A broken link ends its streams much sooner."""
_MAX_MESSAGE_BYTES = 16 << 20
_DROPPED_HEADERS = frozenset({b"set-cookie", b"content-encoding"})
"""No compression is asked for, and a small body could decompress to a very large one."""


class SiteSilent(Problem):
    """A site is not connected, or its answer has broken off."""

    def __init__(self, site: str) -> None:
        detail = f"site {site!r} does not answer: check its connection, and the log of edge-0 there"
        super().__init__(503, "unavailable", detail)


class HttpExchange(httpx2.AsyncByteStream):
    """Sends a request, and is the body of its answer. Both raise `SiteSilent`."""

    def __init__(self, site: str, stream: TunnelStream) -> None:
        self._site = site
        self._stream = stream
        self._http = h11.Connection(h11.CLIENT)

    async def send(self, request: httpx2.Request) -> httpx2.Response:
        """Returns once the headers of the answer have arrived."""
        head = h11.Request(
            method=request.method, target=request.url.raw_path, headers=request.headers.raw
        )
        try:
            async with asyncio.timeout(_READ_S):
                await self._stream.write((self._http.send(head) or b"") + request.content)
        except TimeoutError:
            raise SiteSilent(self._site) from None
        answer = await self._next_event()
        if not isinstance(answer, h11.Response):
            raise SiteSilent(self._site)
        headers = [each for each in answer.headers if each[0] not in _DROPPED_HEADERS]
        return httpx2.Response(answer.status_code, headers=headers, stream=self, request=request)

    @override
    async def __aiter__(self) -> AsyncIterator[bytes]:
        while isinstance(event := await self._next_event(), h11.Data):
            yield bytes(event.data)

    async def _next_event(self) -> object:
        try:
            async with asyncio.timeout(_READ_S):
                while (event := self._http.next_event()) is h11.NEED_DATA:
                    self._http.receive_data(await self._stream.read())
        except h11.RemoteProtocolError, TimeoutError:
            raise SiteSilent(self._site) from None
        return event


@asynccontextmanager
async def open_websocket(
    site: str, stream: TunnelStream, path: str, headers: Sequence[tuple[str, str]]
) -> AsyncIterator[ClientConnection]:
    """A WebSocket client on a stream; the library needs a real socket for it."""
    near, far = socket.socketpair()
    reader, writer = await asyncio.open_connection(sock=far)
    joining = asyncio.create_task(stream.join(reader, writer))
    try:
        connection = await _shake_hands(site, near, path, headers)
        try:
            yield connection
            await connection.close()
        except ConnectionClosed as error:
            if error.rcvd is None:
                raise SiteSilent(site) from None
            raise
        finally:
            connection.transport.abort()
    finally:
        joining.cancel()
        writer.close()


async def _shake_hands(
    site: str, near: socket.socket, path: str, headers: Sequence[tuple[str, str]]
) -> ClientConnection:
    try:
        return await connect(
            f"ws://site{path}",
            sock=near,
            additional_headers=headers,
            proxy=None,
            compression=None,
            ping_interval=None,
            close_timeout=1,
            max_size=_MAX_MESSAGE_BYTES,
            max_queue=4,
        )
    except InvalidStatus as error:
        if error.response.status_code != 403:
            raise SiteSilent(site) from None
        detail = f"site {site!r} refuses this stream: check edge.allow there"
        raise Problem(403, "forbidden", detail) from None
    except OSError, EOFError, ValueError, WebSocketException:  # `ValueError`: a redirect
        raise SiteSilent(site) from None
