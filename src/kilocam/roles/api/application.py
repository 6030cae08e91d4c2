"""Puts the web application together: all operations and routes."""

import asyncio
from collections.abc import Callable, Sequence
from contextlib import AsyncExitStack
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import Protocol, TypeVar

from kilocam.accounts import Credentials, OidcClient, Passkeys
from kilocam.api import ApiServices, Catalogue, HealthSources, RateLimit, make_app
from kilocam.api.app import PROBLEMS, WebApp
from kilocam.api.authentication import CallerAuthenticator
from kilocam.api.catalogue import Caller
from kilocam.api.https.listener import HttpsListener
from kilocam.api.link_authors import LinkAuthors
from kilocam.api.operations.access.https import HttpsOperations
from kilocam.api.operations.access.sign_in_links import SignInLinkOperations
from kilocam.api.operations.account import AccountOperations
from kilocam.api.operations.analysis_stats import AnalysisOperations
from kilocam.api.operations.api_servers import ApiServerOperations
from kilocam.api.operations.ask import AskOperations
from kilocam.api.operations.audit.entries import AuditOperations
from kilocam.api.operations.backfill import BackfillOperations
from kilocam.api.operations.caller_data import AnswerSources
from kilocam.api.operations.camera_card import CameraCardOperations
from kilocam.api.operations.camera_controls import CameraControlOperations
from kilocam.api.operations.camera_csv import CameraCsvOperations
from kilocam.api.operations.camera_device import CameraDeviceOperations
from kilocam.api.operations.camera_discovery import CameraDiscoveryOperations
from kilocam.api.operations.camera_setup import CameraSetupOperations
from kilocam.api.operations.cameras import CameraOperations
from kilocam.api.operations.cases import CaseOperations
from kilocam.api.operations.charts.counts import ChartOperations
from kilocam.api.operations.digest import DigestOperations
from kilocam.api.operations.events import EventOperations
from kilocam.api.operations.footage import FootageOperations
from kilocam.api.operations.health.overview import HealthOperations
from kilocam.api.operations.inbox import InboxOperations
from kilocam.api.operations.layouts import LayoutOperations
from kilocam.api.operations.machines import MachineOperations
from kilocam.api.operations.model_catalogue import ModelCatalogueOperations
from kilocam.api.operations.models import ModelOperations
from kilocam.api.operations.notification_rules import NotificationRuleOperations
from kilocam.api.operations.outputs import OutputOperations
from kilocam.api.operations.plate_lists import PlateListOperations
from kilocam.api.operations.player.timeline import TimelineOperations
from kilocam.api.operations.privacy import PrivacyOperations
from kilocam.api.operations.retention import RetentionOperations
from kilocam.api.operations.retention_preview import RetentionPreview
from kilocam.api.operations.review.crops import CropOperations
from kilocam.api.operations.review.incidents import IncidentOperations
from kilocam.api.operations.review.seen_events import SeenEventOperations
from kilocam.api.operations.rules import RuleOperations
from kilocam.api.operations.searches.alerts_in_words import AlertPlanOperations
from kilocam.api.operations.searches.by_words import SearchOperations
from kilocam.api.operations.searches.saved_searches import SavedSearchOperations
from kilocam.api.operations.settings.default_retention import DefaultRetentionOperations
from kilocam.api.operations.settings.outputs import OutputSettingOperations
from kilocam.api.operations.sites import SiteOperations
from kilocam.api.operations.streams import StreamOperations
from kilocam.api.operations.time_zone import TimeZoneOperations
from kilocam.api.operations.tokens import TokenOperations
from kilocam.api.operations.users import UserOperations
from kilocam.api.problems import ProblemTranslator
from kilocam.api.rate_limit import GuessLimit
from kilocam.api.request_tracing import TracingMiddleware
from kilocam.api.routes.alert_stream import AlertStreamRoute
from kilocam.api.routes.event_stream import EventStreamRoutes
from kilocam.api.routes.share_links import ShareLinkRoutes
from kilocam.api.routes.talk_websocket import TalkWebSocket
from kilocam.api.routes.user_sign_in import UserSignInRoutes
from kilocam.camera_setup.discovery import discover_cameras, own_networks
from kilocam.core import SystemClock
from kilocam.core.metrics import Metrics
from kilocam.core.types.geometry import Box
from kilocam.core.types.model_states import VISION_MODEL
from kilocam.database.exclusive_work import ExclusiveLock
from kilocam.events import (
    BackfillRequestStore,
    DigestService,
    Event,
    RuleHitStore,
    SiteEventStore,
)
from kilocam.events.alerts.check_queue import CheckQueue
from kilocam.events.alerts.checker import AlertChecker, EventJudge
from kilocam.events.charts.service import ChartService
from kilocam.events.review.service import ReviewService
from kilocam.events.timeline.event_timeline import EventTimeline
from kilocam.evidence import CaseExporter, ClipFiles
from kilocam.fleet import (
    AddressCipher,
    Principal,
    SiteCameras,
    load_camera_rules,
)
from kilocam.fleet.reports import Report, ReportReader
from kilocam.ingest.tenant_networks import TenantNetworks
from kilocam.installation.installation import Installation
from kilocam.installation.model_manager import ModelManager
from kilocam.machines import MachinesUnavailable
from kilocam.notifications import (
    HealthMonitor,
    Inbox,
    NotificationSender,
    NotificationService,
    PushSender,
)
from kilocam.notifications.apprise_services import ServiceSender
from kilocam.outputs import OutputStatusReader
from kilocam.retention.rule_store import load_default_keep_us
from kilocam.retention.storage_reports import StorageReport, is_short_of_space
from kilocam.retention.store_reports import StoreReport
from kilocam.roles.api.camera_controls import open_camera_controls
from kilocam.roles.api.camera_health import CameraHealthMonitor
from kilocam.roles.api.camera_probe import PlayingProber
from kilocam.roles.api.health_overview import health_operations, wall_operations
from kilocam.roles.api.machine_admin import MachineAdmin
from kilocam.roles.api.picture_searches import picture_searches
from kilocam.roles.api.question_answering import question_service
from kilocam.roles.api.server import ApiServer, open_clip_files, site_footage_receiver
from kilocam.roles.api.stores import ApiStores
from kilocam.supervisor.status import read_readiness
from kilocam.web import page_directory

_R = TypeVar("_R", bound=Report)


class _Operations(Protocol):
    """Operations of one subject."""

    def register(self, catalogue: Catalogue) -> None:
        """Add them to the catalogue."""
        ...


@dataclass(frozen=True, slots=True)
class ApiApplication:
    """The web application, its operations, and the services that must run beside it."""

    app: WebApp
    catalogue: Catalogue
    https: HttpsListener
    notifications: NotificationService
    limit: RateLimit
    servers: ApiServerOperations
    clips: ClipFiles
    health: CameraHealthMonitor
    alerts: AlertChecker
    overview: HealthOperations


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
    servers = ApiServerOperations(installation.machine_name, server.drain, peers)
    catalogue, identity, documents = services.catalogue, services.identity, stores.fleet.documents
    sign_in = _user_sign_in(installation, stores, identity, GuessLimit(peers=peers))
    allowed = installation.settings.security.tenant_networks
    networks = TenantNetworks(allowed, stores.fleet.camera_hosts)
    notifications = _notification_service(installation, stores, networks)
    stores.users.on_administrator = notifications.add_fault_rule
    health = CameraHealthMonitor(
        stores.database, stores.statuses, tenants=stores.fleet.tenant_ids,
        footage=stores.playback.footage, is_checker=notifications.checks_health,
    )  # fmt: skip
    clips = open_clip_files(installation, stores.database)
    exporter = CaseExporter(clips, installation.keyring, installation.settings.site.language)
    controls = open_camera_controls(installation, stores, peers, networks, stack)
    has_several = installation.limits.api_processes > 1
    https = HttpsListener(
        installation.settings.http, installation.data.https, shares_port=has_several
    )
    authors = LinkAuthors(documents, stores.users, stores.fleet.tokens)
    model_manager = await stack.enter_async_context(
        ModelManager(installation.machine_name, server.model_group)
    )
    if installation.settings.llm.is_local and server.is_first:
        model_manager.require(VISION_MODEL)
    on_events, judge = await _operations(
        installation, stores, services, server, stack, notifications=notifications, health=health
    )
    alerts = AlertChecker(
        queue=CheckQueue(stores.database), searches=stores.searches, events=stores.events,
        feed=stores.feed, judge=judge, tenants=stores.fleet.tenant_ids, on_alert=notifications.wake,
    )  # fmt: skip
    overview = health_operations(
        installation, stores, health, models=model_manager,
        model_report=lambda: _models(installation.data.run, server.models),
    )  # fmt: skip
    subjects: Sequence[_Operations] = (
        *_camera_operations(installation, stores, health, networks),
        *on_events,
        UserOperations(
            stores.users, sign_in.credentials, notifications.inbox, authors
        ),
        AuditOperations(stores.audit_log, stores.users, documents),
        AccountOperations(stores.users, sign_in.credentials, sign_in.passkeys, sign_in.guesses),
        HttpsOperations(https, is_shared=installation.is_shared),
        CameraControlOperations(controls),
        LayoutOperations(documents),
        wall_operations(stores, health),
        overview,
        CameraDeviceOperations(stores.fleet, server.devices),
        CameraCardOperations(stores.fleet, server.devices),
        MachineOperations(MachineAdmin(installation, documents)),
        ModelCatalogueOperations(model_manager),
        OutputSettingOperations(
            stores.fleet, installation.keyring, installation.data,
            OutputStatusReader(stores.database, installation.settings.stream), networks,
        ),
        CaseOperations(
            documents=documents, files=clips, playback=stores.playback, cameras=stores.cameras,
            events=stores.events, users=stores.users, authors=authors, exporter=exporter,
        ),
        NotificationRuleOperations(
            notifications, stores.fleet.rules, stores.cameras,
            RuleHitStore(stores.database, load_camera_rules),
        ),
        InboxOperations(notifications.sender),
        PlateListOperations(documents, stores.cameras.plates),
        servers,
    )  # fmt: skip
    for operations in subjects:
        operations.register(catalogue)
    app = make_app(services)
    if installation.settings.tracing.endpoint:
        app.add_middleware(TracingMiddleware)
    EventStreamRoutes(stores.feed, stores.cameras, identity, ProblemTranslator(PROBLEMS)).mount(app)
    AlertStreamRoute(stores.searches, stores.cameras, stores.feed, identity).mount(app)
    TalkWebSocket(controls, identity, ProblemTranslator(PROBLEMS), peers).mount(app)
    sign_in.mount(app)
    ShareLinkRoutes(
        documents=documents, files=clips, sessions=stores.sessions, identity=identity,
        authors=authors, guesses=sign_in.guesses, zone_of=stores.users.zone, exporter=exporter,
    ).mount(app)  # fmt: skip
    return ApiApplication(
        app, catalogue, https, notifications, services.limit, servers, clips, health, alerts,
        overview,
    )  # fmt: skip


def _services(installation: Installation, stores: ApiStores, metrics: Metrics) -> ApiServices:
    return ApiServices(
        catalogue=Catalogue(),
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


def _notification_service(
    installation: Installation, stores: ApiStores, networks: TenantNetworks
) -> NotificationService:
    async def visible(user: Principal, events: Sequence[Event]) -> Sequence[Event]:
        return await stores.cameras.redact_events(
            Caller(tenant=user.tenant, principal=user), events
        )

    async def shows_picture(user: Principal, camera: str, box: Box) -> bool:
        caller = Caller(tenant=user.tenant, principal=user)
        return await stores.cameras.shows_picture(caller, camera, box)

    async def event(user: Principal, id_: str) -> Event:
        found = await stores.events.event(user.tenant, id_)
        return await stores.cameras.redact_event(Caller(tenant=user.tenant, principal=user), found)

    async def picture(user: Principal, camera: str, at_us: int) -> bytes:
        key, view = await stores.cameras.view(Caller(tenant=user.tenant, principal=user), camera)
        return (await stores.playback.snapshot(key, at_us, max_width=1280, view=view)).data

    settings, keyring = installation.settings, installation.keyring
    documents, inbox = stores.fleet.documents, Inbox(stores.database)
    sender = NotificationSender(
        documents=documents, users=stores.users, inbox=inbox, picture=picture, event=event,
        push=PushSender(keyring, settings.push), cipher=AddressCipher(keyring),
        services=ServiceSender(networks.service_rule),
        public_url=settings.http.public_url,
    )  # fmt: skip
    lock = ExclusiveLock(installation.database_url, installation.database_secrets, "health checks")
    return NotificationService(
        documents=documents, users=stores.users, events=stores.events, searches=stores.searches,
        health=HealthMonitor(
            stores.fleet, stores.events, stores.statuses.figures,
            partial(is_short_of_space, _reports(StorageReport, installation, stores)),
            partial(_away_machines, MachineAdmin(installation, documents)),
        ),
        inbox=inbox, sender=sender, visible=visible, shows_picture=shows_picture,
        language=settings.site.language,
        health_lock=lock if installation.has_api_peers else None,
    )  # fmt: skip


async def _away_machines(machines: MachineAdmin) -> list[str]:
    """The machines that are away, except drained ones: an administrator has planned that."""
    try:
        states = await machines.states()
    except MachinesUnavailable:
        return []
    return [each.name for each in states.machines if each.state == "away" and not each.is_drained]


def _camera_operations(
    installation: Installation,
    stores: ApiStores,
    health: CameraHealthMonitor,
    networks: TenantNetworks,
) -> Sequence[_Operations]:
    fleet, storage = stores.fleet, installation.settings.storage
    cameras = CameraOperations(fleet, health, stores.users, networks)
    has_copies = installation.is_shared or storage.cold
    copies = _reports(StoreReport, installation, stores) if has_copies else None
    retention = RetentionOperations(
        fleet, storage, _reports(StorageReport, installation, stores), copies
    )
    preview = RetentionPreview(fleet, retention, stores.playback, health)
    prober = PlayingProber(installation.data.certificate_pins)
    return (
        cameras,
        CameraSetupOperations(fleet, prober, storage, installation.footage, networks),
        CameraDiscoveryOperations(fleet, discover_cameras, own_networks),
        CameraCsvOperations(fleet, cameras, stores.users, preview),
        retention,
        preview,
        DefaultRetentionOperations(
            fleet, storage, _reports(StorageReport, installation, stores), retention, preview
        ),
    )


def _reports(kind: type[_R], installation: Installation, stores: ApiStores) -> ReportReader[_R]:
    documents = stores.fleet.documents if installation.is_shared else None
    return ReportReader(kind, installation.data.run, documents)


async def _operations(
    installation: Installation,
    stores: ApiStores,
    services: ApiServices,
    server: ApiServer,
    stack: AsyncExitStack,
    *,
    notifications: NotificationService,
    health: CameraHealthMonitor,
) -> tuple[Sequence[_Operations], EventJudge]:
    """Operations on footage and events in the order for clients, and their picture check."""
    settings, zone = installation.settings, installation.settings.site.zone
    database, fleet, cameras, events = (
        stores.database, stores.fleet, stores.cameras, stores.events
    )  # fmt: skip
    limit, zone_of = services.limit, stores.users.zone
    models = ModelOperations(lambda: _models(installation.data.run, server.models))
    hybrid, similarity, pictures = await stack.enter_async_context(
        picture_searches(installation, stores, models.likeness_problem, is_first=server.is_first)
    )
    backfills = BackfillRequestStore(database, installation.limits.shares.divide(1).backfill)
    hits = RuleHitStore(database, load_camera_rules)
    importer = site_footage_receiver(installation)
    answers = await stack.enter_async_context(question_service(settings.llm, settings.site))
    digests = DigestOperations(DigestService(database, zone), fleet, cameras, zone_of=zone_of)
    sources = AnswerSources(
        fleet=fleet, statuses=health, cameras=cameras, events=events,
        similarity=similarity, backfills=backfills, hits=hits,
        playback=stores.playback, digests=digests, searches=stores.searches, pictures=pictures,
    )  # fmt: skip
    return (
        SignInLinkOperations(stores.sessions),
        FootageOperations(stores.playback, cameras, zone_of),
        TimelineOperations(EventTimeline(database), cameras),
        StreamOperations(fleet, stores.statuses, stores.streams),
        TokenOperations(fleet, stores.sessions),
        models,
        EventOperations(events, stores.feed, cameras),
        ChartOperations(ChartService(database, SystemClock()), fleet, cameras, zone_of),
        SearchOperations(events, cameras, hybrid, zone_of),
        SavedSearchOperations(
            stores.searches,
            cameras,
            has_captions=settings.llm.describes,
            remove_rules=notifications.remove_alert_rules,
        ),
        AlertPlanOperations(notifications, fleet.rules, cameras, pictures),
        similarity,
        AnalysisOperations(events, cameras, backfills),
        BackfillOperations(backfills, cameras),
        digests,
        IncidentOperations(ReviewService(database), fleet, cameras, stores.users, digests),
        CropOperations(stores.playback, cameras),
        SeenEventOperations(ReviewService(database), stores.users),
        RuleOperations(fleet, hits, cameras),
        TimeZoneOperations(fleet, stores.users, is_in_settings=bool(settings.site.timezone)),
        PrivacyOperations(fleet),
        OutputOperations(OutputStatusReader(database, settings.stream)),
        SiteOperations(
            SiteCameras(database, fleet),
            SiteEventStore(database, load_camera_rules),
            importer,
            stores.statuses,
            partial(load_default_keep_us, fleet.documents, settings.storage),
            peers=server.peers,
        ),
        AskOperations(answers, sources, ProblemTranslator(PROBLEMS), limit, zone_of=zone_of),
    ), pictures


async def _models(run_dir: Path, of_any_machine: Callable[[], str | None]) -> str | None:
    """The newest model status of an analyst process; all of them have the same canary."""

    def read() -> str | None:
        files = sorted(run_dir.glob("*.models.json"), key=lambda file: file.stat().st_mtime_ns)
        return files[-1].read_text() if files else None

    return of_any_machine() or await asyncio.to_thread(read)
