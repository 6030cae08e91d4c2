"""The web application: REST, MCP, sign-in, health, metrics and the page."""

import asyncio
import logging
import re
import sys
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass, field
from datetime import UTC, tzinfo
from pathlib import Path
from typing import Any

from fastapi import Depends, FastAPI
from starlette.requests import Request
from starlette.responses import FileResponse, JSONResponse, PlainTextResponse, Response
from starlette.staticfiles import StaticFiles
from starlette.types import ASGIApp, Scope
from typing_extensions import override

from kilocam import __version__
from kilocam.api.access_log import AccessLogMiddleware, RequestMetrics
from kilocam.api.authentication import CallerAuthenticator
from kilocam.api.catalogue import Catalogue, NarrowToRegion
from kilocam.api.draining import Drain, DrainMiddleware
from kilocam.api.endpoints.alerts.outputs import OUTPUT_PROBLEMS
from kilocam.api.endpoints.cameras.camera_controls import CONTROL_PROBLEMS
from kilocam.api.endpoints.events.events import EVENT_PROBLEMS
from kilocam.api.endpoints.footage.imports import IMPORT_PROBLEMS
from kilocam.api.endpoints.sites.sites import SITE_PROBLEMS
from kilocam.api.lazy_route import LazyRoute
from kilocam.api.mcp_endpoint import McpEndpoint
from kilocam.api.media_links import MediaLinks
from kilocam.api.middleware import (
    BodyLimitMiddleware,
    GzipRequestMiddleware,
    HeadRequestMiddleware,
    PrivateByDefaultMiddleware,
)
from kilocam.api.openapi import PROBLEM_RESPONSE, OpenApiDocument
from kilocam.api.problems import ProblemTranslator, install_error_handlers
from kilocam.api.rest import mount_endpoints
from kilocam.api.routes.live_websocket import LiveWebSocket
from kilocam.api.routes.sign_in import mount_sign_in
from kilocam.api.routes.whep import mount_whep
from kilocam.api.text_limits import RequestTextLimits
from kilocam.core import KilocamError
from kilocam.core.metrics import Metrics, collect_metrics
from kilocam.core.operations import (
    OperationConflict,
    OperationFailed,
    OperationNotFound,
    OperationRefused,
    OperationsUnavailable,
)
from kilocam.core.types.api_model import ApiModel
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.fleet import (
    DEFAULT_TENANT,
    SYSTEM,
    AuditLog,
    DecryptionFailed,
    FleetConflict,
    FleetNotFound,
    FleetUnavailable,
    Forbidden,
    InvalidFleetRequest,
    Role,
    TokenStore,
    Unauthenticated,
)
from kilocam.fleet.access.peers import ApiPeers
from kilocam.fleet.access.problem import Problem
from kilocam.fleet.access.rate_limit import RateLimit
from kilocam.fleet.accounts import ProviderFailed, UserDirectory
from kilocam.fleet.accounts.sessions import SessionManager
from kilocam.fleet.machines import MachineConflict, MachineError, MachineNotFound
from kilocam.recording.evidence import ClipUnavailable
from kilocam.recording.log import FootageAway, FootageLocked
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

_log = logging.getLogger(__name__)
WebApp = FastAPI
"""For callers, which do not import the framework."""
_CACHE_FOREVER = "public, max-age=31536000, immutable"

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
    **SITE_PROBLEMS,
}
"""HTTP status and problem type for errors of other packages."""


@dataclass(frozen=True, slots=True, kw_only=True)
class HealthSources:
    """Sources for `/readyz` and `/metrics`.

    Attributes:
        roles: Readiness of each role, by process name.
        metrics_dir: Where the processes write their metrics.
        outputs: The tenant of each output, by name.
    """

    roles: Callable[[], Awaitable[Mapping[str, bool]]]
    metrics_dir: Path
    outputs: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True, slots=True, kw_only=True)
class ApiServices:
    """Everything that the application needs.

    Attributes:
        catalogue: All operations.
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
            sessions=self.sessions, identity=self.identity, cameras=self.cameras, limit=self.limit
        )


class _PrivateApp(FastAPI):
    @override
    def build_middleware_stack(self) -> ASGIApp:
        """The framework sends status 500 from outside all middleware that `add_middleware` adds."""
        return PrivateByDefaultMiddleware(super().build_middleware_stack())


def make_app(services: ApiServices, sites: SiteCalls | None = None) -> FastAPI:
    """Build the web application; `sites` gives it the live video of sites."""
    app = _PrivateApp(
        title="Kilocam",
        version=__version__,
        openapi_url=None,  # served below, with authentication
        docs_url=None,
        redoc_url=None,
        redirect_slashes=False,
        responses={"default": PROBLEM_RESPONSE},
    )
    app.router.route_class = LazyRoute
    document = OpenApiDocument(app)
    app.router.dependencies.append(Depends(RequestTextLimits(document.get)))
    translator = ProblemTranslator(PROBLEMS)
    identity = services.identity
    install_error_handlers(app, translator)
    large = {each.path: each.body_bytes for each in services.catalogue if each.accepts}
    large |= {each.path: sys.maxsize for each in services.catalogue if each.streams_body}
    large[CALL_PATH + "{name}"] = 16 << 20  # a picture in Base64, or all lists of plates
    app.add_middleware(BodyLimitMiddleware, others=large)
    app.add_middleware(GzipRequestMiddleware)
    app.add_middleware(HeadRequestMiddleware)
    app.add_middleware(DrainMiddleware, drain=services.drain)
    app.add_middleware(AccessLogMiddleware, meter=RequestMetrics(services.metrics))
    _mount_serving(app, services.drain)
    _mount_health(app, identity, services.health)
    _mount_openapi(app, identity, document)
    mount_sign_in(
        app, services.tokens, services.sessions, identity, services.limit, zone_of=services.zone_of
    )
    endpoints = map(services.media_links.name_viewers, services.catalogue)
    mount_endpoints(app, endpoints, identity, services.narrow)
    McpEndpoint(services.catalogue, identity, translator).mount(app)
    services.media_links.mount(app, services.playback)
    LiveWebSocket(services.playback, services.cameras, identity, translator, sites=sites).mount(app)
    mount_whep(app, services.playback, services.cameras, identity, services.peers, sites=sites)
    _mount_page(app, services.page)
    return app


class RolesOut(ApiModel):
    """Readiness of each process."""

    roles: dict[str, bool]


def _mount_serving(app: FastAPI, drain: Drain) -> None:
    @app.get(
        "/servingz",
        operation_id="serving",
        summary="For load balancers: check that this server wants requests.",
        response_class=PlainTextResponse,
    )
    async def serving() -> Response:
        drain.note_check()
        if drain.is_draining:
            raise Problem(503, "draining", "this server is draining: use another one")
        return PlainTextResponse("ok\n")


def _mount_health(app: FastAPI, identity: CallerAuthenticator, health: HealthSources) -> None:
    @app.get(
        "/healthz",
        operation_id="alive",
        summary="Check that the API process answers.",
        response_class=PlainTextResponse,
    )
    async def alive() -> Response:
        return PlainTextResponse("ok\n")

    @app.get(
        "/readyz",
        operation_id="ready",
        summary="Get the readiness of each process.",
        response_model=RolesOut,
    )
    async def ready() -> Response:
        try:
            roles = await health.roles()
        except (OSError, ValueError, KeyError) as error:
            _log.warning("the state of the processes cannot be read: %s", error)
            raise Problem(
                503,
                "unavailable",
                "the state of the processes cannot be read: see the server's log",
            ) from None
        if all(roles.values()):
            return JSONResponse({"roles": dict(roles)})
        waiting = ", ".join(sorted(name for name, is_ready in roles.items() if not is_ready))
        raise Problem(503, "not-ready", f"not ready: {waiting}", roles=dict(roles))

    @app.get(
        "/metrics",
        operation_id="metrics",
        summary="Get the metrics of all processes for Prometheus.",
        response_class=PlainTextResponse,
    )
    async def metrics(request: Request) -> Response:
        caller = await identity.caller(request)
        caller.need(Role.VIEWER, "metrics", in_system=True)

        def collect() -> str:
            text = collect_metrics(health.metrics_dir)
            if caller.principal.tenant == SYSTEM:
                return text
            return filter_metrics(caller.tenant, text, health.outputs)

        text = await asyncio.to_thread(collect)
        return PlainTextResponse(text, media_type="text/plain; version=0.0.4; charset=utf-8")


def _mount_openapi(app: FastAPI, identity: CallerAuthenticator, document: OpenApiDocument) -> None:
    @app.get(
        "/v1/openapi.json",
        operation_id="openapi",
        summary="Get the OpenAPI description of all operations.",
        response_model=dict[str, Any],
    )
    async def openapi(request: Request) -> Response:
        await identity.caller(request)
        return JSONResponse(await document.get())


def filter_metrics(tenant: str, text: str, outputs: Mapping[str, str]) -> str:
    """The metrics of a tenant's own outputs; `default` also gets those of the installation."""
    lines = text.splitlines(keepends=True)

    def shown(line: str) -> bool:
        found = _OUTPUT.search(line)
        if not found:
            return tenant == DEFAULT_TENANT
        return outputs.get(found[1], found[1].rpartition("/")[0]) == tenant  # or TENANT/NAME

    names = {line.partition("{")[0] for line in lines if shown(line)}
    return "".join(
        line
        for line in lines
        if shown(line) or (line.startswith(("# HELP ", "# TYPE ")) and line.split()[2] in names)
    )


_OUTPUT = re.compile(r'^[^#].*[{,]stream="([^"]*)"')


class _Assets(StaticFiles):
    """Files of the page; their names contain a hash of their content."""

    @override
    async def get_response(self, path: str, scope: Scope) -> Response:
        response = await super().get_response(path, scope)
        response.headers["Cache-Control"] = _CACHE_FOREVER
        response.headers["Service-Worker-Allowed"] = "/"
        return response


def _mount_page(app: FastAPI, page: Path) -> None:
    """Serve the page without sign-in; other unknown paths give a 404 problem."""

    @app.get("/", include_in_schema=False)
    async def index() -> Response:
        file = page / "index.html"
        if not file.is_file():
            raise Problem(404, "not-found", "the page is not built; reinstall Kilocam")
        return FileResponse(file, headers={"Cache-Control": "no-cache", **_PAGE_HEADERS})

    if (page / "assets").is_dir():
        app.mount("/assets", _Assets(directory=page / "assets"), name="assets")


_PAGE_HEADERS = {
    # The page loads nothing from other servers; media sources need blob: URLs.
    "Content-Security-Policy": (
        "default-src 'self'; media-src 'self' blob:; worker-src 'self' blob:; "
        "img-src 'self' blob: data:; style-src 'self' 'unsafe-inline'; frame-ancestors 'none'"
    ),
    "Permissions-Policy": "microphone=(self), camera=()",
    "X-Content-Type-Options": "nosniff",
    "Referrer-Policy": "no-referrer",
}
