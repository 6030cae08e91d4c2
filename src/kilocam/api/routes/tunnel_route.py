"""At the central server: the WebSocket that a site dials."""

import asyncio
import logging
import secrets
from collections.abc import Callable
from contextlib import suppress
from functools import partial

from fastapi import FastAPI
from starlette.websockets import WebSocket, WebSocketDisconnect

from kilocam.api.authentication import CallerAuthenticator
from kilocam.api.routing import RouteSet
from kilocam.core import KilocamError
from kilocam.fleet import Role, Unauthenticated
from kilocam.fleet.access import Caller
from kilocam.sites.calls.links import SiteLinks
from kilocam.sites.tunnel import HELLO_S, PROTOCOL, TUNNEL_PATH, Tunnel

_log = logging.getLogger(__name__)


class TunnelRoute(RouteSet):
    """Accepts tunnels; `server_count` gives the number of API processes that need one."""

    def __init__(
        self, links: SiteLinks, identity: CallerAuthenticator, server_count: Callable[[], int]
    ) -> None:
        self._links = links
        self._identity = identity
        self._server_count = server_count
        self._id = secrets.token_bytes(8)

    @classmethod
    def add_routes(cls, app: FastAPI) -> None:
        """Add the route."""
        app.router.add_websocket_route(TUNNEL_PATH, cls.handler(app, cls._serve))

    async def _serve(self, socket: WebSocket) -> None:
        with suppress(WebSocketDisconnect, OSError, RuntimeError):  # the site has gone
            try:
                caller = await self._identity.caller(socket)
                caller.need(Role.SITE, "the tunnel")
                if caller.principal.name and await self._greet(socket):
                    await self._carry(socket, caller)
            except KilocamError as error:
                _log.info("the tunnel of a site is closed: %s", error)
            await socket.close()

    async def _greet(self, socket: WebSocket) -> bool:
        """Name this process. The site repeats the name, or hangs up if it has a tunnel here."""
        if PROTOCOL not in socket.scope["subprotocols"]:
            return False
        await socket.accept(PROTOCOL)
        async with asyncio.timeout(HELLO_S):
            await socket.send_bytes(self._id)
            return await _receive(socket) == self._id

    async def _carry(self, socket: WebSocket, caller: Caller) -> None:
        tunnel = Tunnel(socket.send_bytes, partial(_receive, socket))
        check_token = partial(self._identity.check_session, socket)
        try:
            await self._links.carry(caller, tunnel, self._server_count, check_token)
        except Unauthenticated:
            await self._links.directory.reload(caller.tenant)
            raise


async def _receive(socket: WebSocket) -> bytes:
    message = await socket.receive()
    if message["type"] == "websocket.disconnect":
        raise WebSocketDisconnect
    return message.get("bytes") or b""
