"""Live view over a WebSocket: JSON with the MIME type, then fragmented MP4.

Each JSON message, `{"mime": …}`, starts a new MP4; the first binary message after it is the init
segment. `?sound=no` leaves out the audio, and `?h265=yes` leaves H.265 unchanged. A problem is sent
as its JSON object, then the socket closes with 4000 + its status.

A central server asks with `?key_frames=announce`, and gets `{"key": true}` before each fragment at
which a further viewer can start.
"""

import asyncio
from collections.abc import AsyncIterator
from contextlib import aclosing
from functools import partial

from fastapi import FastAPI
from starlette.requests import HTTPConnection, Request
from starlette.websockets import WebSocket

from kilocam.api.authentication import CallerAuthenticator
from kilocam.api.input_checks import parse_input
from kilocam.api.problems import ProblemTranslator
from kilocam.api.routes.websocket import (
    SEND_TIMEOUT_S,
    close_socket,
    closing_on_error,
    send_until_disconnect,
)
from kilocam.api.routing import RouteSet
from kilocam.api.view_params import ViewParams
from kilocam.core import CameraKey
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.events.visibility.stream_choice import StreamRequest
from kilocam.fleet import Role
from kilocam.fleet.access import Caller, Problem, Reach
from kilocam.fleet.access.rate_limit import ConcurrencyLimit
from kilocam.recording.playback import AccessCheck, LiveInit, LiveMessage, Playback, ViewOptions
from kilocam.sites.forwarding.live import LiveAdmission, SiteLiveStreams
from kilocam.sites.forwarding.site_calls import SiteCalls

MAX_VIEWERS = 500


class LiveWebSocket(RouteSet):
    """Live view over a WebSocket.

    Args:
        playback: muxes; for a slow viewer, it drops frames up to the next key frame.
        cameras: the existing cameras.
        identity: authenticates callers, and refuses pages of other sites.
        translator: translates errors to problems.
        sites: reaches the cameras of sites.
    """

    def __init__(
        self,
        playback: Playback,
        cameras: CameraLookup,
        identity: CallerAuthenticator,
        translator: ProblemTranslator,
        *,
        sites: SiteCalls | None = None,
    ) -> None:
        self._playback = playback
        self._cameras = cameras
        self._identity = identity
        self._translator = translator
        self._sites = SiteLiveStreams(sites) if sites else None
        busy = f"{MAX_VIEWERS} viewers watch already; try again in a moment"
        self._viewers = ConcurrencyLimit(MAX_VIEWERS, partial(Problem, 503, "busy", busy))

    @classmethod
    def add_routes(cls, app: FastAPI) -> None:
        """Add the routes."""
        app.add_api_websocket_route(
            "/v1/cameras/{id}/live", cls.handler(app, cls.watch), name="watch_live"
        )
        app.add_api_route(
            "/v1/cameras/{id}/live/admission", cls.handler(app, cls._admit), include_in_schema=False
        )

    async def _admit(self, request: Request) -> LiveAdmission:
        """Authorise and audit a viewer who shares a stream at the central server."""
        camera = str(request.path_params["id"])
        _, _, view, _ = await authorise_viewer(request, self._identity, self._cameras, camera)
        return LiveAdmission(masks=view.masks)

    async def watch(self, socket: WebSocket) -> None:
        """Follow the live view of a camera (WebSocket)."""
        await socket.accept()
        async with closing_on_error(socket, self._translator, "pictures"):
            with self._viewers.hold():
                await self._serve(socket)
                await close_socket(socket, 1000)

    async def _serve(self, socket: WebSocket) -> None:
        camera = str(socket.path_params["id"])
        query = socket.query_params.items()
        params = parse_input(ViewParams, {n: v for n, v in query if n in ViewParams.model_fields})
        caller, key, view, check_access = await authorise_viewer(
            socket, self._identity, self._cameras, camera
        )
        sound = _sound(socket)
        pictures: AsyncIterator[LiveMessage]
        if self._sites and (site := await self._sites.calls.site_of(caller, camera)):
            options = params.model_dump() | {"sound": "yes" if sound else "no"}
            if "stream" not in params.model_fields_set:
                options["stream"] = "auto"  # the sub stream spares the link
            pictures = self._sites.watch(caller, site, camera, view, options)
        else:
            stream, shown = await self._cameras.stream(
                StreamRequest(
                    key=key,
                    view=params.shown(view),
                    stream=params.stream,
                    with_sound=sound,
                    takes_h265=params.h265 == "yes",
                )
            )
            pictures = self._playback.live(stream, shown, sound=sound)
        await send_until_disconnect(socket, _send(socket, pictures), check_access)


def _sound(socket: WebSocket) -> bool:
    wanted = socket.query_params.get("sound", "yes")
    if wanted not in {"yes", "no"}:
        raise Problem(422, "invalid", f"sound: {wanted[:20]!r} is neither 'yes' nor 'no'")
    return wanted == "yes"


async def authorise_viewer(
    request: HTTPConnection, identity: CallerAuthenticator, cameras: CameraLookup, camera: str
) -> tuple[Caller, CameraKey, ViewOptions, AccessCheck]:
    """The caller, the camera's key, the view, and a check that raises when the access ends."""
    caller = (await identity.caller(request)).for_camera(camera)
    caller.need(Role.VIEWER, "watch_live", reach=Reach.CAMERA)
    key, view = await cameras.view(caller, camera)
    await cameras.check_live(key)
    caller.audit("watch_live", camera, repeats=True)

    async def check_access() -> None:
        await identity.check_session(request)
        await cameras.check_view(caller, key, view)

    return caller, key, view, check_access


async def _send(socket: WebSocket, messages: AsyncIterator[LiveMessage]) -> None:
    announces = socket.query_params.get("key_frames") == "announce"
    async with aclosing(messages):  # type: ignore[type-var]  # a generator, declared by its use
        async for message in messages:
            async with asyncio.timeout(SEND_TIMEOUT_S):
                if isinstance(message, LiveInit):
                    await socket.send_json({"mime": message.mime})
                elif announces and message.key:
                    await socket.send_json({"key": True})
                await socket.send_bytes(message.data)
