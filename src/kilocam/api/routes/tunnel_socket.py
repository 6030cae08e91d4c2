"""At a site: the Unix socket on which `edge-0` passes on requests of the central server.

Only here is the caller's header believed, and only the paths of `check_path` can be reached.
"""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, nullcontext
from pathlib import Path

import uvicorn
from starlette.datastructures import Headers
from starlette.types import ASGIApp, Receive, Scope, Send
from uvicorn.protocols.http.h11_impl import H11Protocol
from uvicorn.server import ServerState

from kilocam.api.authentication import FORWARDED_PRINCIPAL
from kilocam.api.problems import problem_response
from kilocam.core import CameraKey
from kilocam.core.settings import EdgeSettings
from kilocam.events.visibility.audience import for_outside
from kilocam.fleet.access import Problem
from kilocam.fleet.access.added_masks import adding_masks
from kilocam.fleet.privacy import switching_off
from kilocam.sites.calls.admission import CALLER_HEADER, CentralCaller, check_path
from kilocam.sites.tunnel import MAX_STREAMS

_DROPPED_HEADERS = frozenset({b"authorization", b"cookie", CALLER_HEADER.encode()})
_MAX_HEAD_BYTES = 4 << 20


class _TunnelGate:
    """ASGI middleware: refuses a request, or marks it with its principal at this site."""

    def __init__(self, app: ASGIApp, settings: EdgeSettings) -> None:
        self._app = app
        self._settings = settings

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        try:
            check_path(scope.get("method", "GET"), scope["path"], self._settings)
            caller = CentralCaller.from_headers(Headers(scope=scope).getlist(CALLER_HEADER))
        except Problem as problem:
            await problem_response(problem)(scope, receive, send)
            return
        scope[FORWARDED_PRINCIPAL] = caller.principal(self._settings)
        scope["client"] = (caller.address, 0)
        scope["headers"] = [each for each in scope["headers"] if each[0] not in _DROPPED_HEADERS]
        tenant = self._settings.tenant
        masks = {CameraKey(tenant, id_): each for id_, each in caller.masks.items()}
        times = {CameraKey(tenant, id_): each for id_, each in caller.masks_us.items()}
        audience = for_outside(tenant) if caller.is_for_outside else nullcontext()
        with adding_masks(masks, times), switching_off(caller.switched_off), audience:
            await self._app(scope, receive, send)


@asynccontextmanager
async def serve_tunnel_socket(
    app: ASGIApp, settings: EdgeSettings, path: Path
) -> AsyncIterator[None]:
    """Serve `app` to the central server during the block, if the site has a tunnel."""
    if not settings.has_tunnel:
        yield
        return
    config = uvicorn.Config(
        _TunnelGate(app, settings),
        log_config=None,
        access_log=False,
        proxy_headers=False,
        ws="websockets-sansio",
        ws_max_size=64 << 10,
        ws_per_message_deflate=False,
        ws_ping_interval=None,
        h11_max_incomplete_event_size=_MAX_HEAD_BYTES,
    )
    config.load()
    state = ServerState()
    server = await asyncio.get_running_loop().create_unix_server(
        lambda: H11Protocol(config, state, {}), path, backlog=4 * MAX_STREAMS, start_serving=False
    )
    try:
        await asyncio.to_thread(path.chmod, 0o600)
        await server.start_serving()
        yield
    finally:
        server.close()
        for connection in list(state.connections):
            connection.transport.abort()
        if state.tasks:
            await asyncio.wait(state.tasks, timeout=1)
