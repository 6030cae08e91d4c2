"""Live view by WebRTC (WHEP, draft-ietf-wish-whep).

POST an offer to start, and DELETE the URL in `Location` to end. PATCH, which adds or restarts ICE,
is not supported: the answer has all addresses. Players on pages of any origin may use an API token.
The session cookie works for this server's own page only.
"""

from contextlib import suppress
from typing import Annotated

from fastapi import FastAPI, Path
from starlette.requests import Request
from starlette.responses import Response

from kilocam.api.authentication import CallerAuthenticator
from kilocam.api.middleware import SDP
from kilocam.api.routes.live_websocket import authorise_viewer
from kilocam.api.routing import RouteSet
from kilocam.core import CameraKey
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.fleet.access import Problem
from kilocam.fleet.access.peers import ApiPeers
from kilocam.recording.playback import NoSuchSession, Playback
from kilocam.sites.forwarding.site_calls import SiteCalls

_PATH = "/v1/cameras/{id}/whep"
_OFFER = {"type": "string", "maxLength": 32 << 10}


class WhepRoutes(RouteSet):
    """Starts and ends sessions; another API server may have the one to end."""

    def __init__(
        self,
        playback: Playback,
        cameras: CameraLookup,
        identity: CallerAuthenticator,
        peers: ApiPeers,
        sites: SiteCalls | None = None,
    ) -> None:
        self._playback, self._cameras, self._identity = playback, cameras, identity
        self._peers, self._sites = peers, sites
        self._elsewhere = peers.topic("end-webrtc", tuple[CameraKey, str], self._end_here)

    @classmethod
    def add_routes(cls, app: FastAPI) -> None:
        """Add the routes."""
        app.add_api_route(
            _PATH,
            cls.handler(app, cls._describe_endpoint),
            methods=["GET", "HEAD", "OPTIONS"],
            include_in_schema=False,
        )
        app.add_api_route(
            _PATH,
            cls.handler(app, cls._watch_by_webrtc),
            methods=["POST"],
            operation_id="watch_by_webrtc",
            summary="Start live view by WebRTC (WHEP).",
            status_code=201,
            response_class=Response,
            responses={201: {"content": {SDP: {"schema": {"type": "string"}}}}},
            openapi_extra={"requestBody": {"required": True, "content": {SDP: {"schema": _OFFER}}}},
        )
        app.add_api_route(
            _PATH + "/{session}",
            cls.handler(app, cls._end_webrtc),
            methods=["DELETE"],
            operation_id="end_webrtc",
            summary="End live view by WebRTC.",
            status_code=204,
        )

    async def _end_here(self, session: tuple[CameraKey, str]) -> bool:
        with suppress(NoSuchSession):
            await self._playback.hang_up(*session)
            return True
        return False

    async def _describe_endpoint(self) -> Response:
        """Players recognise the endpoint by its media type; the camera need not exist."""
        return Response(media_type=SDP)

    async def _watch_by_webrtc(
        self, request: Request, camera: Annotated[str, Path(alias="id")]
    ) -> Response:
        caller, key, view, check_access = await authorise_viewer(
            request, self._identity, self._cameras, camera
        )
        if self._sites and await self._sites.site_of(caller, camera):
            text = f"camera {camera!r} is at a site, which WebRTC does not reach: use the WebSocket"
            raise Problem(409, "not-supported", text)
        if request.headers.get("content-type", "").partition(";")[0].strip().lower() != SDP:
            raise Problem(415, "unsupported", f"send the offer as {SDP}")
        offer = (await request.body()).decode(errors="replace")
        name, answer = await self._playback.answer(key, offer, check_access, view)
        location = f"{request.url.path}/{name}?{request.url.query}"  # which may name a tenant
        headers = {"Location": location.rstrip("?")}
        if self._peers.group is not None and self._peers.group.others():
            headers["Kilocam-Failover"] = "yes"  # the page then gives up sooner on a silent server
        return Response(answer, 201, headers, SDP)

    async def _end_webrtc(
        self, request: Request, camera: Annotated[str, Path(alias="id")], session: str
    ) -> Response:
        caller = (await self._identity.caller(request)).for_camera(camera)
        key = await self._cameras.key(caller.tenant, camera)
        try:
            await self._playback.hang_up(key, session)
        except NoSuchSession:
            if not await self._elsewhere.ask((key, session)):
                raise
        return Response(status_code=204)
