"""Serves the segments of sites, by the links that `rewrite_playlist` has made."""

from fastapi import FastAPI
from starlette.requests import Request
from starlette.responses import Response

from kilocam.api.authentication import client_address
from kilocam.api.media_links import MediaLinks
from kilocam.api.rest import binary_response
from kilocam.api.routing import RouteSet
from kilocam.core import CameraKey, now_us
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.fleet import Principal, Role
from kilocam.fleet.access import BinaryAnswer, Caller
from kilocam.recording.playback import (
    MEDIA_PATH,
    UNMASKED_VIEW,
    MediaUrlKeys,
    MediaUrlRefused,
    NoSuchSegment,
    verify_media_url,
)
from kilocam.sites.forwarding.site_answers import SAFE_HEADERS
from kilocam.sites.forwarding.site_calls import SiteCalls, SiteRequest

_MAX_SEGMENT_BYTES = 256 << 20
_HEADERS = SAFE_HEADERS | {"Cache-Control": "private, max-age=300"}


class SiteSegments(RouteSet):
    """Checks a link, and passes the segment on."""

    def __init__(
        self, calls: SiteCalls, cameras: CameraLookup, keys: MediaUrlKeys, links: MediaLinks
    ) -> None:
        self._calls = calls
        self._cameras = cameras
        self._keys, self._links = keys, links

    @classmethod
    def add_routes(cls, app: FastAPI) -> None:
        """Add the route. Both tokens are in the part of its path that the access log hides."""
        app.add_api_route(
            MEDIA_PATH + "{tokens}/{tenant}/{camera}/site/{rest:path}",
            cls.handler(app, cls._get_site_media),
            include_in_schema=False,
        )

    async def _get_site_media(
        self, request: Request, tokens: str, tenant: str, camera: str, rest: str
    ) -> Response:
        key, address = CameraKey(tenant, camera), client_address(request)
        token, _, signed = tokens.partition("~")
        resource = f"{signed}/{tenant}/{camera}/site/{rest}"
        try:
            verify_media_url(self._keys, token, resource, now_us())
        except MediaUrlRefused:
            self._links.limit.take(address)
            raise
        self._links.limit.take(f"{address} {key}")
        await self._links.check(request)
        site_token, _, masks = signed.partition("~")
        return await self._serve(request, key, masks, f"{MEDIA_PATH}{site_token}/{rest}")

    async def _serve(self, request: Request, key: CameraKey, masks: str, path: str) -> Response:
        role = Role.OPERATOR if masks == UNMASKED_VIEW.masks else Role.VIEWER
        caller = Caller(
            tenant=key.tenant,
            principal=Principal(
                tenant=key.tenant, role=role, subject="link/media", cameras=frozenset({key.camera})
            ),
        )
        site = await self._calls.site_of(caller, key.camera)
        _, view = await self._cameras.view(caller, key.camera)
        if site is None or (role is Role.VIEWER and view.masks != masks):
            raise NoSuchSegment(
                f"camera {key}: its masks or its site have changed; reload the page"
            )
        body = self._calls.stream(caller, site, SiteRequest("GET", path), _MAX_SEGMENT_BYTES)
        answer = BinaryAnswer(content_type="video/mp4", body=body, headers=_HEADERS)
        return await binary_response(
            request, answer, lambda: self._cameras.check_view(caller, key, view)
        )
