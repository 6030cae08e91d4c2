"""Puts the web application together: all endpoints and routes."""

import asyncio
from collections.abc import Sequence
from contextlib import AsyncExitStack
from dataclasses import dataclass, replace
from functools import partial

from kilocam.alerts.check_queue import CheckQueue
from kilocam.alerts.checker import AlertChecker
from kilocam.alerts.health.camera_health import CameraHealthMonitor
from kilocam.alerts.health.service import HealthService
from kilocam.alerts.notifications import NotificationService
from kilocam.alerts.outputs import OutputStatusReader
from kilocam.alerts.outputs.output_editor import OutputEditor
from kilocam.analysis.machine_models.model_manager import ModelManager
from kilocam.api import ApiServices, Catalogue, HealthSources, make_app
from kilocam.api.app import PROBLEMS, WebApp
from kilocam.api.authentication import CallerAuthenticator
from kilocam.api.endpoints.accounts.account import AccountEndpoints
from kilocam.api.endpoints.accounts.https import HttpsEndpoints
from kilocam.api.endpoints.accounts.site_list import SiteListEndpoints
from kilocam.api.endpoints.accounts.users import UserEndpoints
from kilocam.api.endpoints.alerts.muted_cameras import MutedCameraEndpoints
from kilocam.api.endpoints.audit import AuditEndpoints
from kilocam.api.endpoints.cameras.camera_card import CameraCardEndpoints
from kilocam.api.endpoints.cameras.camera_controls import CameraControlEndpoints
from kilocam.api.endpoints.cameras.camera_device import CameraDeviceEndpoints
from kilocam.api.endpoints.cameras.layouts import LayoutEndpoints
from kilocam.api.endpoints.cases.cases import CaseEndpoints
from kilocam.api.endpoints.erasure import SiteErasureEndpoints
from kilocam.api.endpoints.events.event_addresses import EventAddressEndpoints
from kilocam.api.endpoints.events.plate_lists import PlateListEndpoints
from kilocam.api.endpoints.health.overview import HealthEndpoints
from kilocam.api.endpoints.outputs import OutputSettingEndpoints
from kilocam.api.endpoints.system.api_servers import ApiServerEndpoints
from kilocam.api.endpoints.system.machines import MachineEndpoints
from kilocam.api.endpoints.system.models import ModelCatalogueEndpoints
from kilocam.api.forwarding.ways import make_dispatcher
from kilocam.api.https.listener import HttpsListener
from kilocam.api.problems import ProblemTranslator
from kilocam.api.request_tracing import TracingMiddleware
from kilocam.api.routes.alert_stream import AlertStreamRoute
from kilocam.api.routes.event_hook import EventHookRoutes
from kilocam.api.routes.event_stream import EventStreamRoutes
from kilocam.api.routes.operation_socket import OperationSocket
from kilocam.api.routes.region_route import RegionCallRoute
from kilocam.api.routes.share_links import ShareLinkRoutes
from kilocam.api.routes.site_media import SiteSegments
from kilocam.api.routes.talk_websocket import TalkWebSocket
from kilocam.api.routes.tunnel_route import TunnelRoute
from kilocam.api.routes.user_sign_in import UserSignInRoutes
from kilocam.api.routing import RouteSet
from kilocam.api.web import page_directory
from kilocam.cameras.ingest.tenant_networks import TenantNetworks
from kilocam.cameras.onvif.controls import CameraControls
from kilocam.core import SystemClock
from kilocam.core.metrics import Metrics
from kilocam.events.cases.exports import Exports
from kilocam.events.cases.keep_footage import KeepSteps
from kilocam.events.cases.store import CaseStore
from kilocam.events.kinds.model_states import VISION_MODEL
from kilocam.fleet import AddressCipher, SiteCameras
from kilocam.fleet.access.rate_limit import GuessLimit, RateLimit
from kilocam.fleet.accounts import Credentials, OidcClient, Passkeys
from kilocam.fleet.event_addresses import EventAddressStore
from kilocam.recording.evidence import CaseExporter, ClipFiles, OperationFiles
from kilocam.run.installation.installation import Installation
from kilocam.run.roles.api.camera_controls import open_camera_controls
from kilocam.run.roles.api.endpoint_groups import (
    EndpointGroup,
    camera_endpoints,
    event_endpoints,
    read_model_status,
)
from kilocam.run.roles.api.footage_changes import erasure_endpoints, import_endpoints
from kilocam.run.roles.api.health_overview import build_health, machine_admin, wall_endpoints
from kilocam.run.roles.api.known_people import people_endpoints
from kilocam.run.roles.api.notifying import build_notifying
from kilocam.run.roles.api.server import ApiServer, open_clip_files
from kilocam.run.roles.api.stores import ApiStores, media_url_keys
from kilocam.run.supervisor.status import read_readiness
from kilocam.sites.calls.region_calls import narrow_to_region
from kilocam.sites.erasure.site_erasures import SiteErasures
from kilocam.sites.erasure.steps import ErasureSteps
from kilocam.sites.forwarding.site_calls import SiteCalls
from kilocam.sites.people.copies import SitePeople
from kilocam.sites.regions.alerts.notification_feed import RegionFollower


@dataclass(frozen=True, slots=True)
class ApiApplication:
    """The web application, its endpoints, and the services that must run beside it."""

    app: WebApp
    catalogue: Catalogue
    https: HttpsListener
    notifications: NotificationService
    limit: RateLimit
    servers: ApiServerEndpoints
    clips: ClipFiles
    health: CameraHealthMonitor
    alerts: AlertChecker
    overview: HealthService
    follower: RegionFollower
    site_people: SitePeople
    site_erasures: SiteErasures
    erasures: ErasureSteps


async def build_application(
    installation: Installation,
    stores: ApiStores,
    metrics: Metrics,
    stack: AsyncExitStack,
    server: ApiServer | None = None,
) -> ApiApplication:
    """Build the application; its models and connections stay open until `stack` closes."""
    server = server or ApiServer()
    peers = server.peers
    services = replace(_services(installation, stores, metrics), peers=peers, drain=server.drain)
    services.limit.share(peers, "requests")
    servers = ApiServerEndpoints(installation.machine_name, server.drain, peers)
    catalogue, identity, documents = services.catalogue, services.identity, stores.fleet.documents
    sign_in = _user_sign_in(installation, stores, identity, GuessLimit(peers=peers))
    allowed = installation.settings.security.tenant_networks
    networks = TenantNetworks(allowed, stores.fleet.camera_hosts)
    notifying = build_notifying(installation, stores, catalogue, networks, lambda: judge)
    notifications, health = notifying.service, notifying.health
    clips = open_clip_files(installation, stores.database)
    written, sites = OperationFiles(clips), SiteCameras(stores.database, stores.fleet)
    cases = CaseStore(documents, clips, stores.users, stores.fleet.tokens)
    keeping = KeepSteps(
        stores.operations, written, stores.playback, stores.cameras, sites, cases, stores.events
    )
    exports = Exports(stores.operations, written, stores.cameras, cases)
    exporter = CaseExporter(clips, installation.keyring, installation.settings.site.language)
    controls = open_camera_controls(installation, stores, peers, networks, stack)
    has_several = installation.limits.api_processes > 1
    https = HttpsListener(
        installation.settings.http, installation.data.https, shares_port=has_several
    )
    model_manager = await stack.enter_async_context(
        ModelManager(installation.machine_name, documents, server.model_group)
    )
    if server.is_first:
        model_manager.keep_orders(is_shared=installation.is_shared)
    if installation.settings.llm.is_local and server.is_first:
        model_manager.require(VISION_MODEL)
    on_events, judge = await event_endpoints(
        installation,
        stores,
        services,
        server,
        stack,
        rules=notifying.rules,
        searches=notifying.searches,
        health=health,
        exports=exports,
    )
    alerts = AlertChecker(
        queue=CheckQueue(stores.database),
        searches=stores.searches,
        events=stores.events,
        feed=stores.feed,
        judge=judge,
        tenants=stores.fleet.tenant_ids,
        on_alert=notifications.wake,
    )
    overview = build_health(
        installation,
        stores,
        notifying,
        model_states=model_manager.machines,
        model_report=lambda: read_model_status(installation.data.run, server.models),
        efforts=server.efforts,
        clock=SystemClock(),
    )
    on_people, site_people = await people_endpoints(
        installation.keyring, stores, notifications.rules, stack
    )
    erasing, site_erasures, erasures = erasure_endpoints(installation, stores, clips, server.bus)
    subjects: Sequence[EndpointGroup] = (
        *camera_endpoints(installation, stores, health, networks, catalogue),
        *on_events,
        *import_endpoints(installation, stores, server.bus, stack),
        UserEndpoints(stores.users, sign_in.credentials, notifications.inbox, cases),
        AuditEndpoints(stores.audit_log, stores.users, documents),
        AccountEndpoints(stores.users, sign_in.credentials, sign_in.passkeys, sign_in.guesses),
        HttpsEndpoints(https, is_shared=installation.is_shared),
        CameraControlEndpoints(controls),
        LayoutEndpoints(documents),
        wall_endpoints(stores, health),
        HealthEndpoints(overview),
        *_settings_endpoints(installation, stores, server, model_manager, networks),
        CaseEndpoints(cases, exporter, keeping, exports),
        *notifying.endpoints,
        EventAddressEndpoints(stores.fleet),
        PlateListEndpoints(documents, stores.cameras.plates, stores.users.zone, stores.searches),
        *on_people,
        servers,
        SiteListEndpoints(stores.site_links),
        erasing,
        SiteErasureEndpoints(site_erasures),
    )
    for operations in subjects:
        operations.register(catalogue)
    exports.set_call("clip", catalogue["get_clip"].takes, catalogue["get_clip"].call)
    exports.set_call("timelapse", catalogue["get_timelapse"].takes, catalogue["get_timelapse"].call)
    share_links = ShareLinkRoutes(
        cases=cases,
        sessions=stores.sessions,
        identity=identity,
        guesses=sign_in.guesses,
        zone_of=stores.users.zone,
        exporter=exporter,
    )
    tunnels = TunnelRoute(stores.site_links, identity, servers.process_count)
    streams = _stream_routes(installation, stores, services, controls)
    app = make_app(services, (*streams, tunnels, sign_in, share_links))
    if installation.settings.tracing.endpoint:
        app.add_middleware(TracingMiddleware)
    return ApiApplication(
        app,
        catalogue,
        https,
        notifications,
        services.limit,
        servers,
        clips,
        health,
        alerts,
        overview,
        notifying.follower,
        site_people,
        site_erasures,
        erasures,
    )


def _settings_endpoints(
    installation: Installation,
    stores: ApiStores,
    server: ApiServer,
    model_manager: ModelManager,
    networks: TenantNetworks,
) -> Sequence[EndpointGroup]:
    documents = stores.fleet.documents
    return (
        CameraDeviceEndpoints(stores.fleet, server.devices),
        CameraCardEndpoints(stores.fleet, server.devices),
        MachineEndpoints(machine_admin(installation, documents)),
        ModelCatalogueEndpoints(model_manager, stores.operations),
        MutedCameraEndpoints(stores.fleet),
        OutputSettingEndpoints(
            OutputEditor(
                stores.fleet,
                AddressCipher(installation.keyring),
                installation.data,
                OutputStatusReader(stores.database, installation.settings.stream),
                networks,
            )
        ),
    )


def _stream_routes(
    installation: Installation, stores: ApiStores, services: ApiServices, controls: CameraControls
) -> Sequence[RouteSet]:
    """What answers the routes of streams and devices; all of them reach sites, too."""
    identity, errors, peers = services.identity, ProblemTranslator(PROBLEMS), services.peers
    cameras, regions, site_calls = stores.cameras, stores.regions, SiteCalls(stores.site_links)
    addresses = EventAddressStore(stores.fleet.documents)
    return (
        SiteSegments(
            site_calls, cameras, media_url_keys(installation.keyring), services.media_links
        ),
        EventStreamRoutes(
            stores.feed, cameras, identity, errors, regions=regions, narrow=services.narrow
        ),
        AlertStreamRoute(stores.searches, cameras, stores.feed, identity, regions),
        TalkWebSocket(controls, identity, errors, peers, site_calls),
        EventHookRoutes(addresses, services.catalogue, identity, services.limit, peers),
        RegionCallRoute(regions, identity, errors),
        OperationSocket(services.catalogue, identity, errors),
    )


def _services(installation: Installation, stores: ApiStores, metrics: Metrics) -> ApiServices:
    sites, keys = SiteCameras(stores.database, stores.fleet), media_url_keys(installation.keyring)
    return ApiServices(
        catalogue=Catalogue(make_dispatcher(stores.regions, stores.cameras, sites, keys)),
        tokens=stores.fleet.tokens,
        sessions=stores.sessions,
        limit=RateLimit(),
        playback=stores.playback,
        cameras=stores.cameras,
        health=HealthSources(
            roles=lambda: asyncio.to_thread(read_readiness, installation.data.run),
            metrics_dir=installation.data.run / "metrics",
            outputs={each.name: each.tenant for each in installation.settings.stream},
        ),
        metrics=metrics,
        page=page_directory(),
        zone_of=stores.users.zone,
        users=stores.users,
        audit_log=stores.audit_log,
        narrow=partial(narrow_to_region, stores.site_links, stores.fleet),
        sites=SiteCalls(stores.site_links),
    )


def _user_sign_in(
    installation: Installation, stores: ApiStores, identity: CallerAuthenticator, limit: GuessLimit
) -> UserSignInRoutes:
    users, sessions, oidc = stores.users, stores.sessions, installation.settings.oidc
    return UserSignInRoutes(
        users=users,
        credentials=Credentials(users, sessions, AddressCipher(installation.keyring)),
        passkeys=Passkeys(users, sessions),
        oidc=OidcClient(oidc, users, sessions) if oidc.issuer else None,
        sessions=sessions,
        identity=identity,
        guesses=limit,
        public_url=installation.settings.http.public_url,
    )
