"""Keeps a tunnel open to each API process of the central server, and joins it to the site's API.

A load balancer or the kernel chooses the process. So the site dials until it has met them all.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable
from functools import partial
from pathlib import Path
from typing import Any, override
from urllib.parse import urlsplit

from websockets.asyncio.client import ClientConnection, connect
from websockets.exceptions import InvalidStatus, ProxyError, WebSocketException
from websockets.typing import Subprotocol

from kilocam.alerts.outputs.errors import OutputUnavailable
from kilocam.core import RetryDelay, backoff
from kilocam.core.background import wait_for_event
from kilocam.core.errors import undo_on_error
from kilocam.core.settings import EdgeSettings
from kilocam.sites.bandwidth import BandwidthLimiter
from kilocam.sites.central_route import CentralRoute
from kilocam.sites.tunnel import (
    HELLO_S,
    MAX_FRAME_BYTES,
    PROTOCOL,
    TUNNEL_PATH,
    Tunnel,
    TunnelClosed,
    TunnelStream,
)

_MAX_TUNNELS = 64
_MAX_DIALS_AT_ONCE = 8
_QUICK_ROUNDS = 10
"""Rounds of dialling that may meet no new process before the pauses grow."""
_HANDSHAKE_BYTES = 1500
_REMEDY = "; check edge.token, and that each proxy on the way passes WebSockets on"
_log = logging.getLogger(__name__)


class _DirectConnect(connect):
    """Follows no redirect, which could take the token and the tunnel to another server."""

    @override
    def process_redirect(self, exc: Exception) -> Exception:
        return exc


class TunnelDialler:
    """The site's ends of the tunnels.

    Args:
        settings: address and token.
        api_socket: where the site's API takes requests of the central server.
        limiter: applies `edge.rate`.
        accepted: waits until the central server accepts this machine's reports.
    """

    def __init__(
        self,
        settings: EdgeSettings,
        api_socket: Path,
        limiter: BandwidthLimiter,
        accepted: Callable[[], Awaitable[object]],
    ) -> None:
        self._settings = settings
        self._api_socket = api_socket
        self._limiter = limiter
        self._accepted = accepted
        self._route = CentralRoute(settings)
        self._needed_by: dict[bytes, int] = {}
        """For each process with a tunnel, the number of processes that it knows."""
        self._changed = asyncio.Event()
        self._rounds = 0
        self._retry = RetryDelay(
            _log, "opening the tunnel", first_s=0.5, longest_s=4, is_reported=False
        )
        self._api_problem = ""

    @property
    def count(self) -> int:
        """Open tunnels."""
        return len(self._needed_by)

    @property
    def problem(self) -> str:
        """Why the central server cannot reach this site; empty if it can."""
        return self.link_problem or self._api_problem

    @property
    def link_problem(self) -> str:
        """Why tunnels are missing; empty if none is."""
        if not self.count:
            return f"the tunnel is closed: {self._retry.problem or 'connecting'}"
        if self.count < self._needed and self._rounds > _QUICK_ROUNDS:
            return (
                f"the tunnel reaches {self.count} of {self._needed} API servers: their load "
                f"balancer must spread {TUNNEL_PATH} over all of them"
            )
        return ""

    @property
    def _needed(self) -> int:
        return min(_MAX_TUNNELS, max([1, *self._needed_by.values()]))

    async def run(self) -> None:
        """Dial whenever a tunnel is missing, until cancelled."""
        async with asyncio.TaskGroup() as self._tasks:
            while True:
                self._changed.clear()
                pause_s = await self._dial_round() if self.count < self._needed else None
                if await wait_for_event(self._changed, pause_s):
                    self._rounds = 0
                await asyncio.sleep(0.05)

    async def _dial_round(self) -> float:
        """Dial once for each process; returns the pause before the next round."""
        await self._accepted()
        self._rounds += 1
        dials = [self._dial() for _ in range(min(self._needed, _MAX_DIALS_AT_ONCE))]
        problems = await asyncio.gather(*dials)
        if all(problems):
            return self._retry.failed(TunnelClosed(problems[0]))
        self._retry.succeeded()
        return backoff(max(1, self._rounds - _QUICK_ROUNDS), 0.05, 30)

    async def _dial(self) -> str:
        """Open a tunnel, unless the process that answers has one; returns the problem."""
        await self._limiter.wait_for_frame(_HANDSHAKE_BYTES)
        try:
            socket, server = await _connect(self._settings, self._route)
        except OutputUnavailable as error:
            return str(error)
        if server in self._needed_by:
            self._tasks.create_task(socket.close())
        else:
            self._needed_by[server] = 1
            self._tasks.create_task(self._carry(server, socket))
        return ""

    async def _carry(self, server: bytes, socket: ClientConnection) -> None:
        tunnel = Tunnel(
            socket.send,
            lambda: socket.recv(decode=False),
            limiter=self._limiter,
            on_stream=lambda stream: self._tasks.create_task(self._join(stream)),
            on_ping=partial(self._note_servers, server),
        )
        try:
            await socket.send(server)
            await tunnel.run()
        except (TunnelClosed, OSError, WebSocketException) as error:
            _log.info("a tunnel to the central server has ended, dialling again: %s", error)
        finally:
            socket.transport.abort()
            del self._needed_by[server]
            self._changed.set()

    def _note_servers(self, server: bytes, count: int) -> None:
        if self._needed_by[server] != count:
            self._needed_by[server] = count
            self._changed.set()

    async def _join(self, stream: TunnelStream) -> None:
        try:
            reader, writer = await asyncio.open_unix_connection(self._api_socket)
        except OSError:
            self._api_problem = "the last request through the tunnel failed: api-0 was not running"
            stream.close()
            return
        self._api_problem = ""
        await stream.join(reader, writer)


async def probe_tunnel(settings: EdgeSettings, route: CentralRoute) -> None:
    """Raise `OutputUnavailable` unless a tunnel can be opened. It replaces none that is in use."""
    socket, _ = await _connect(settings, route)
    await socket.close()


async def _connect(settings: EdgeSettings, route: CentralRoute) -> tuple[ClientConnection, bytes]:
    """A WebSocket, and the id of the process that has answered; raises `OutputUnavailable`."""
    address = urlsplit(settings.centre.rstrip("/") + TUNNEL_PATH)
    context, is_secure = await asyncio.to_thread(route.load_context), address.scheme == "https"
    # `Any`: the library takes the options for the proxy as further keywords.
    to_proxy: dict[str, Any] = {"proxy_ssl": context} if route.has_tls_proxy else {}
    try:
        socket = await _DirectConnect(
            address._replace(scheme="wss" if is_secure else "ws").geturl(),
            additional_headers={"Authorization": f"Bearer {settings.token}"},
            subprotocols=[Subprotocol(PROTOCOL)],
            ssl=context if is_secure else None,
            proxy=settings.proxy or None,
            compression=None,
            open_timeout=HELLO_S,
            close_timeout=1,
            ping_interval=None,
            max_size=2 * MAX_FRAME_BYTES,
            user_agent_header="kilocam",
            **to_proxy,
        )
        return socket, await _read_hello(socket)
    except InvalidStatus as error:
        status = error.response.status_code
        text = f"{route.shown} answered with status {status}{_REMEDY if status < 500 else ''}"
        raise OutputUnavailable(text) from None
    except ProxyError as error:
        raise OutputUnavailable(route.explain_proxy_refusal(error)) from None
    except (OSError, EOFError, WebSocketException) as error:
        raise OutputUnavailable(route.explain(error)) from None


async def _read_hello(socket: ClientConnection) -> bytes:
    """The id of the process that has answered."""
    with undo_on_error(socket.transport.abort):
        async with asyncio.timeout(HELLO_S):
            return await socket.recv(decode=False)
