"""Talking through the speaker of a camera, over a WebSocket.

The client sends binary messages with mono sound: 16-bit little-endian samples at 16 kHz. The server
sends `{"max_s": …}` when the camera listens, and reads only as fast as the sound plays. A problem
is sent as its JSON object, then the socket closes with 4000 + its status.
"""

import asyncio
import random
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import AbstractAsyncContextManager, asynccontextmanager, suppress

from fastapi import FastAPI
from starlette.websockets import WebSocket, WebSocketDisconnect

from kilocam.api.authentication import CallerAuthenticator
from kilocam.api.problems import ProblemTranslator
from kilocam.api.routes.websocket import RECHECK_S, close_socket, close_with_problem
from kilocam.api.routing import RouteSet
from kilocam.cameras.onvif.controls import CameraControls
from kilocam.cameras.onvif.speaker import CameraSpeaker
from kilocam.core import CameraKey, KilocamError, check_id
from kilocam.fleet import Role
from kilocam.fleet.access import Caller, Problem, Reach
from kilocam.fleet.access.peers import ApiPeers
from kilocam.sites.forwarding.site_calls import SiteCalls
from kilocam.sites.forwarding.talk import SiteSpeaker, open_site_speaker

MAX_TALK_S = 120.0
"""A stuck key must not leave a microphone on."""
MAX_SILENCE_S = 5.0
"""A client that sends no audio for this time loses the speaker, so that others can talk."""
TURN_WAIT_S = 2.0
"""The end of the previous sentence may still be playing."""
_MAX_TALKS = 50
_Speaker = CameraSpeaker | SiteSpeaker


class TalkWebSocket(RouteSet):
    """Push-to-talk; one caller at a time for each camera, on all API servers together."""

    def __init__(
        self,
        controls: CameraControls,
        identity: CallerAuthenticator,
        translator: ProblemTranslator,
        peers: ApiPeers,
        sites: SiteCalls | None = None,
    ) -> None:
        self._sites = sites
        self._controls = controls
        self._identity = identity
        self._translator = translator
        self._talking: set[CameraKey] = set()
        self._elsewhere = peers.topic("talking", CameraKey, self._is_talking)

    @classmethod
    def add_routes(cls, app: FastAPI) -> None:
        """Add the route."""
        app.add_api_websocket_route(
            "/v1/cameras/{id}/talk", cls.handler(app, cls.talk), name="talk"
        )

    async def talk(self, socket: WebSocket) -> None:
        """Talk through the speaker of a camera (WebSocket)."""
        await socket.accept()
        try:
            await self._serve(socket)
            await close_socket(socket, 1000)
        except KilocamError as error:
            await close_with_problem(socket, self._translator.problem(error))

    async def _serve(self, socket: WebSocket) -> None:
        camera = str(socket.path_params["id"])
        caller = (await self._identity.caller(socket)).for_camera(camera)
        caller.need(Role.OPERATOR, "talk", reach=Reach.CAMERA)
        key = CameraKey(caller.tenant, check_id("camera", camera))
        async with self._turn(key), await self._open_speaker(caller, key) as speaker:
            caller.audit("talk", camera)
            # A client that has left may have sent a short word before.
            with suppress(WebSocketDisconnect, RuntimeError):
                await socket.send_json({"max_s": MAX_TALK_S})
            await _forward_while_allowed(
                socket, speaker, lambda: self._identity.check_session(socket)
            )

    async def _open_speaker(
        self, caller: Caller, key: CameraKey
    ) -> AbstractAsyncContextManager[_Speaker]:
        if self._sites and (site := await self._sites.site_of(caller, key.camera)):
            return open_site_speaker(self._sites, caller, site, key.camera)
        return self._controls.open_speaker(key)

    async def _is_talking(self, key: CameraKey) -> bool:
        return key in self._talking

    @asynccontextmanager
    async def _turn(self, key: CameraKey) -> AsyncIterator[None]:
        """Reserve the speaker here, then ask the other servers: two never both get it."""
        if len(self._talking) >= _MAX_TALKS:
            raise Problem(503, "busy", f"{_MAX_TALKS} people talk already; try again in a moment")
        loop = asyncio.get_running_loop()
        deadline = loop.time() + TURN_WAIT_S
        while loop.time() < deadline:
            if key not in self._talking:
                self._talking.add(key)
                try:
                    if not await self._elsewhere.ask(key):
                        yield
                        return
                finally:
                    self._talking.discard(key)
            await asyncio.sleep(random.uniform(0.05, 0.15))  # noqa: S311 - parts two rivals
        text = f"somebody else is talking through camera {key.camera!r}; try again in a moment"
        raise Problem(409, "conflict", text)


async def _forward_while_allowed(
    socket: WebSocket, speaker: _Speaker, check_access: Callable[[], Awaitable[None]]
) -> None:
    forwarding = asyncio.create_task(_forward(socket, speaker))
    try:
        async with asyncio.timeout(MAX_TALK_S):
            while not (await asyncio.wait({forwarding}, timeout=RECHECK_S))[0]:
                await check_access()
    except TimeoutError:
        text = f"talking is limited to {MAX_TALK_S:g} s at a time; begin again"
        raise Problem(408, "too-long", text) from None
    finally:
        forwarding.cancel()
        await asyncio.wait({forwarding})
    forwarding.result()


async def _forward(socket: WebSocket, speaker: _Speaker) -> None:
    while True:
        try:
            async with asyncio.timeout(MAX_SILENCE_S):
                message = await socket.receive()
        except TimeoutError:
            text = f"no sound arrived for {MAX_SILENCE_S:g} s; check microphone and network"
            raise Problem(408, "no-sound", text) from None
        if message["type"] == "websocket.disconnect":
            await speaker.finish()
            return
        sound = message.get("bytes")
        if not sound or len(sound) % 2:
            text = "send binary messages with 16-bit little-endian samples, mono, at 16 kHz"
            raise Problem(422, "invalid", text)
        await speaker.play(sound)
