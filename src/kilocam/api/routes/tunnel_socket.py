"""At a site: the Unix socket on which `edge-0` passes on requests of the central server.

Only here is the caller's header believed, and only the paths that are listed here can be reached.
"""

import asyncio
import re
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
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
from kilocam.fleet.access.added_masks import adding_masks
from kilocam.fleet.access.caller import ROLE_RANK
from kilocam.fleet.access.problem import Problem
from kilocam.fleet.privacy import switching_off
from kilocam.sites.calls.identity import CALLER_HEADER, CentralCaller
from kilocam.sites.tunnel import MAX_STREAMS

_CAMERA = "/v1/cameras/[^/]+"
_USE = re.compile(
    rf"GET /v1/(cameras|events|incidents|timeline|operations)(/.*)?"
    rf"|GET /v1/(status|health|active-cameras|brands|zones)"
    rf"|(POST|DELETE) {_CAMERA}/(ptz/[^/]+|presets(/.*)?|rules/[^/]+/evaluate)"
    rf"|(PUT|DELETE) {_CAMERA}/corrections/[^/]+"
    rf"|(POST|PUT|DELETE) {_CAMERA}/state-boxes(/.+)?"
    rf"|POST /v1/(search|events|site/calls/[^/]+)"
    rf"|DELETE /v1/operations/[^/]+"
)
"""Requests that the caller's role decides about."""
_SET_UP = re.compile(
    rf"POST /v1/(probe|cameras|cameras\.csv|cameras/(probe|discover))"
    rf"|(PATCH|DELETE) {_CAMERA}|POST {_CAMERA}/(sub-stream|restore)"
    rf"|(PUT|DELETE) {_CAMERA}/(rules|ignored-areas)/[^/]+"
)
"""Requests that also need `allow = "admin"`: they change masks, or reach the site's network."""
_CASES = re.compile("(GET|DELETE) /v1/cases/.+|POST /v1/cases(/[^/]+/notes)?")
"""Only a region keeps cases for the central server. Share links would be lasting access."""
_SEGMENT = re.compile("GET /v1/media/[^/]+/(?P<tenant>[^/]+)/[^/]+/[^/]+")
_DROPPED_HEADERS = frozenset({b"authorization", b"cookie", CALLER_HEADER.encode()})
_MAX_HEAD_BYTES = 4 << 20


class _TunnelGate:
    """ASGI middleware: refuses a request, or marks it with its principal at this site."""

    def __init__(self, app: ASGIApp, settings: EdgeSettings) -> None:
        self._app = app
        self._settings = settings

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        try:
            self._check_path(scope)
            caller = _read_caller(scope)
        except Problem as problem:
            await problem_response(problem)(scope, receive, send)
            return
        scope[FORWARDED_PRINCIPAL] = caller.principal(self._settings)
        scope["client"] = (caller.address, 0)
        scope["headers"] = [each for each in scope["headers"] if each[0] not in _DROPPED_HEADERS]
        tenant = self._settings.tenant
        masks = {CameraKey(tenant, id_): each for id_, each in caller.masks.items()}
        with adding_masks(masks), switching_off(caller.switched_off):
            await self._app(scope, receive, send)

    def _check_path(self, scope: Scope) -> None:
        method = scope.get("method", "GET")
        request = f"{'GET' if method == 'HEAD' else method} {scope['path']}"
        segment = _SEGMENT.fullmatch(request)
        if _USE.fullmatch(request) or (segment and segment["tenant"] == self._settings.tenant):
            return
        if self._settings.events == "stay" and _CASES.fullmatch(request):
            return
        if not _SET_UP.fullmatch(request):
            detail = "a site never lets the central server do this: sign in at the site"
            raise Problem(403, "forbidden", detail)
        if self._settings.allow != "admin":
            detail = 'the site does not allow the set-up of cameras: set edge.allow = "admin" there'
            raise Problem(403, "forbidden", detail)


def _read_caller(scope: Scope) -> CentralCaller:
    try:
        caller = CentralCaller.from_headers(Headers(scope=scope).getlist(CALLER_HEADER))
    except ValueError:
        detail = "the site cannot read who is asking: give it the release of the central server"
        raise Problem(400, "bad-request", detail) from None
    if caller.role not in ROLE_RANK:
        raise Problem(403, "forbidden", f"the role {caller.role} cannot reach a site")
    return caller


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
