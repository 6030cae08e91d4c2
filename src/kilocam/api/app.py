"""The web application: all routes, and the services that answer them."""

import sys
from collections.abc import Callable, Collection, Iterable
from dataclasses import dataclass, field
from datetime import UTC, tzinfo
from pathlib import Path
from typing import Any, override

from fastapi import Depends, FastAPI
from starlette.types import ASGIApp

from kilocam import __version__
from kilocam.api.access_log import AccessLogMiddleware, RequestMetrics
from kilocam.api.authentication import CallerAuthenticator
from kilocam.api.catalogue import Catalogue, Endpoint, NarrowToRegion
from kilocam.api.draining import Drain
from kilocam.api.endpoints.ask.ask import AskEndpoints
from kilocam.api.endpoints.cameras.camera_controls import CONTROL_PROBLEMS
from kilocam.api.endpoints.events.events import EVENT_PROBLEMS
from kilocam.api.endpoints.footage.imports import IMPORT_PROBLEMS
from kilocam.api.endpoints.outputs import OUTPUT_PROBLEMS
from kilocam.api.mcp_endpoint import McpEndpoint
from kilocam.api.media_links import MediaLinks
from kilocam.api.middleware import (
    BodyLimitMiddleware,
    DrainMiddleware,
    GzipRequestMiddleware,
    HeadRequestMiddleware,
    PrivateByDefaultMiddleware,
    WhepCorsMiddleware,
)
from kilocam.api.openapi import PROBLEM_RESPONSE, OpenApiDocument
from kilocam.api.problems import ProblemTranslator, install_error_handlers
from kilocam.api.rest import RestRoutes, add_endpoint_routes
from kilocam.api.routes.alert_stream import AlertStreamRoute
from kilocam.api.routes.event_hook import EventHookRoutes
from kilocam.api.routes.event_stream import EventStreamRoutes
from kilocam.api.routes.live_websocket import LiveWebSocket
from kilocam.api.routes.operation_socket import OperationSocket
from kilocam.api.routes.page import mount_page
from kilocam.api.routes.probes import HealthSources, ProbeRoutes
from kilocam.api.routes.region_route import RegionCallRoute
from kilocam.api.routes.share_links import ShareLinkRoutes
from kilocam.api.routes.sign_in import SignInRoutes
from kilocam.api.routes.site_media import SiteSegments
from kilocam.api.routes.talk_websocket import TalkWebSocket
from kilocam.api.routes.tunnel_route import TunnelRoute
from kilocam.api.routes.user_sign_in import UserSignInRoutes
from kilocam.api.routes.whep import WhepRoutes
from kilocam.api.routing import LazyRoute, RouteSet
from kilocam.api.text_limits import RequestTextLimits
from kilocam.core import KilocamError
from kilocam.core.metrics import Metrics
from kilocam.core.operations import (
    OperationConflict,
    OperationFailed,
    OperationNotFound,
    OperationRefused,
    OperationsUnavailable,
)
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.fleet import (
    AuditLog,
    DecryptionFailed,
    FleetConflict,
    FleetNotFound,
    FleetUnavailable,
    Forbidden,
    InvalidFleetRequest,
    TokenStore,
    Unauthenticated,
)
from kilocam.fleet.access.peers import ApiPeers
from kilocam.fleet.access.rate_limit import RateLimit
from kilocam.fleet.accounts import ProviderFailed, UserDirectory
from kilocam.fleet.accounts.sessions import SessionManager
from kilocam.fleet.machines import MachineConflict, MachineError, MachineNotFound
from kilocam.recording.evidence import ClipUnavailable
from kilocam.recording.log import FootageAway, FootageLocked, FormatError
from kilocam.recording.playback import (
    Busy,
    MediaUrlRefused,
    NoPicture,
    NoSuchSegment,
    NoSuchSession,
    NotPlayable,
    OfferRefused,
    Playback,
    PlaybackError,
)
from kilocam.sites.calls.region_calls import CALL_PATH
from kilocam.sites.forwarding.site_calls import SiteCalls

WebApp = FastAPI
"""For callers, which do not import the framework."""

PROBLEMS: dict[type[KilocamError], tuple[int, str]] = {
    FleetNotFound: (404, "not-found"),
    FleetConflict: (409, "conflict"),
    InvalidFleetRequest: (422, "invalid"),
    Unauthenticated: (401, "unauthenticated"),
    Forbidden: (403, "forbidden"),
    FleetUnavailable: (503, "unavailable"),
    DecryptionFailed: (500, "unsealable"),
    FootageLocked: (409, "no-key"),
    NoPicture: (404, "no-picture"),
    NoSuchSegment: (404, "not-found"),
    NoSuchSession: (404, "not-found"),
    OfferRefused: (422, "invalid"),
    MediaUrlRefused: (403, "forbidden"),
    NotPlayable: (409, "not-playable"),
    Busy: (503, "busy"),
    FootageAway: (503, "unavailable"),
    PlaybackError: (503, "no-pictures"),
    ProviderFailed: (503, "unavailable"),
    ClipUnavailable: (507, "storage"),
    FormatError: (422, "invalid"),
    MachineNotFound: (404, "not-found"),
    MachineConflict: (409, "conflict"),
    MachineError: (503, "unavailable"),
    OperationNotFound: (404, "not-found"),
    OperationRefused: (422, "invalid"),
    OperationConflict: (409, "conflict"),
    OperationFailed: (409, "failed"),
    OperationsUnavailable: (503, "unavailable"),
    **CONTROL_PROBLEMS,
    **EVENT_PROBLEMS,
    **IMPORT_PROBLEMS,
    **OUTPUT_PROBLEMS,
}
"""HTTP status and problem type for errors of other packages."""
_LATER_ROUTES = (
    McpEndpoint,
    MediaLinks,
    LiveWebSocket,
    WhepRoutes,
    SiteSegments,
    EventStreamRoutes,
    AlertStreamRoute,
    TalkWebSocket,
    OperationSocket,
    EventHookRoutes,
    RegionCallRoute,
    TunnelRoute,
    UserSignInRoutes,
    ShareLinkRoutes,
)
"""They follow those of the endpoints, in this order."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ApiServices:
    """Everything that the application needs.

    Attributes:
        catalogue: All endpoints.
        tokens, sessions: Authenticate callers.
        limit: The rate limit of each caller.
        playback, cameras: For live pictures and media segments.
        health: For `/readyz` and `/metrics`.
        metrics: The gateway's own metrics.
        page: Directory of the built page.
        zone_of: Gives the time zone of a tenant.
        users, audit_log: Named users, and the log of all callers' actions.
        peers, drain: The other API servers, and whether this one wants new requests.
        narrow: Applies `?region=`.
        sites: For the live video of sites.
        asking, question_s: The compact tools of MCP, and the time of a language model's answer.
    """

    catalogue: Catalogue
    tokens: TokenStore
    sessions: SessionManager
    limit: RateLimit
    playback: Playback
    cameras: CameraLookup
    health: HealthSources
    metrics: Metrics
    page: Path
    zone_of: Callable[[str], tzinfo] = lambda _tenant: UTC
    users: UserDirectory | None = None
    audit_log: AuditLog | None = None
    peers: ApiPeers = field(default_factory=ApiPeers)
    drain: Drain = field(default_factory=Drain)
    narrow: NarrowToRegion | None = None
    sites: SiteCalls | None = None
    asking: AskEndpoints | None = None
    question_s: float = 0.0

    @property
    def identity(self) -> CallerAuthenticator:
        """Authenticates callers."""
        return CallerAuthenticator(
            self.tokens, self.sessions, self.limit, self.users, self.audit_log
        )

    @property
    def media_links(self) -> MediaLinks:
        """Ties the links of playlists to their viewers."""
        return MediaLinks(
            sessions=self.sessions,
            identity=self.identity,
            cameras=self.cameras,
            limit=self.limit,
            playback=self.playback,
        )


class _PrivateApp(FastAPI):
    @override
    def build_middleware_stack(self) -> ASGIApp:
        """The framework sends status 500 from outside all middleware that `add_middleware` adds."""
        return PrivateByDefaultMiddleware(super().build_middleware_stack())


def build_routes(
    endpoints: Collection[Endpoint[Any, Any]], kinds: Collection[type[RouteSet]] = _LATER_ROUTES
) -> FastAPI:
    """An application with the routes of these endpoints and classes. It needs no service."""
    app = _PrivateApp(
        title="Kilocam",
        version=__version__,
        openapi_url=None,  # `ProbeRoutes` serves it, with authentication
        docs_url=None,
        redoc_url=None,
        redirect_slashes=False,
        responses={"default": PROBLEM_RESPONSE},
    )
    app.router.route_class = LazyRoute
    app.state.document = document = OpenApiDocument(app)
    app.router.dependencies.append(Depends(RequestTextLimits(document.get)))
    install_error_handlers(app, ProblemTranslator(PROBLEMS))
    large = {each.path: each.body_bytes for each in endpoints if each.accepts}
    large |= {each.path: sys.maxsize for each in endpoints if each.streams_body}
    large[CALL_PATH + "{name}"] = 16 << 20  # a picture in Base64, or all lists of plates
    app.add_middleware(BodyLimitMiddleware, others=large)
    app.add_middleware(GzipRequestMiddleware)
    app.add_middleware(HeadRequestMiddleware)
    ProbeRoutes.add_routes(app)
    SignInRoutes.add_routes(app)
    add_endpoint_routes(app, endpoints)
    for routes in _LATER_ROUTES:
        if routes in kinds:
            routes.add_routes(app)
    return app


def make_app(services: ApiServices, others: Iterable[RouteSet] = ()) -> FastAPI:
    """Build the routes, and bind the services. `others` have services that only they need."""
    catalogue, identity, links = services.catalogue, services.identity, services.media_links
    playback, cameras, sites = services.playback, services.cameras, services.sites
    translator = ProblemTranslator(PROBLEMS)
    later = (
        McpEndpoint(
            catalogue, identity, translator, asking=services.asking, question_s=services.question_s
        ),
        links,
        LiveWebSocket(playback, cameras, identity, translator, sites=sites),
        WhepRoutes(playback, cameras, identity, services.peers, sites),
        *others,
    )
    app = build_routes([*catalogue], {*map(type, later)})
    for routes in (
        ProbeRoutes(identity, services.health, services.drain, app.state.document),
        SignInRoutes(
            services.tokens, services.sessions, identity, services.limit, services.zone_of
        ),
        RestRoutes(map(links.name_viewers, catalogue), identity, services.narrow),
        *later,
    ):
        routes.serve(app)
    app.add_middleware(DrainMiddleware, drain=services.drain)
    app.add_middleware(AccessLogMiddleware, meter=RequestMetrics(services.metrics))
    app.add_middleware(WhepCorsMiddleware)
    mount_page(app, services.page)
    return app
