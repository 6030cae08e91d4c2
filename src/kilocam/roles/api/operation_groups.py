"""Builds the operations on cameras, footage and events from the stores."""

import asyncio
from collections.abc import Callable, Sequence
from contextlib import AsyncExitStack
from functools import partial
from pathlib import Path
from typing import Protocol, TypeVar

from kilocam.alerts.checker import EventJudge
from kilocam.api import ApiServices, Catalogue
from kilocam.api.app import PROBLEMS
from kilocam.api.operations.accounts.sign_in_links import SignInLinkOperations
from kilocam.api.operations.accounts.tokens import TokenOperations
from kilocam.api.operations.alerts.alerts_in_words import AlertPlanOperations
from kilocam.api.operations.alerts.camera_abilities import AllAbilities
from kilocam.api.operations.alerts.condition_targets import ConditionTargets
from kilocam.api.operations.alerts.saved_searches import SavedSearchOperations
from kilocam.api.operations.ask.ask import AskOperations
from kilocam.api.operations.ask.reads import AnswerSources
from kilocam.api.operations.camera_setup.camera_csv import CameraCsvOperations
from kilocam.api.operations.camera_setup.camera_discovery import CameraDiscoveryOperations
from kilocam.api.operations.camera_setup.camera_setup import CameraSetupOperations
from kilocam.api.operations.cameras.cameras import CameraOperations
from kilocam.api.operations.cameras.streams import StreamOperations
from kilocam.api.operations.events.added_events import ExternalEventOperations
from kilocam.api.operations.events.analyse_windows import SkippedWindowOperations
from kilocam.api.operations.events.apply_rule import RuleEvaluation
from kilocam.api.operations.events.backfill import BackfillOperations
from kilocam.api.operations.events.events import EventOperations
from kilocam.api.operations.events.rules import RuleOperations
from kilocam.api.operations.footage.exports import ExportOperations
from kilocam.api.operations.footage.fetch_footage import FetchOperations
from kilocam.api.operations.footage.footage import FootageOperations
from kilocam.api.operations.outputs.outputs import OutputOperations
from kilocam.api.operations.player.analysis_details import AnalysisDetailOperations
from kilocam.api.operations.player.timeline import TimelineOperations
from kilocam.api.operations.reports.charts import ChartOperations
from kilocam.api.operations.reports.digest import DigestOperations
from kilocam.api.operations.review.corrections import CorrectionOperations
from kilocam.api.operations.review.crops import CropOperations
from kilocam.api.operations.review.ignored_areas import IgnoredAreaOperations
from kilocam.api.operations.review.incidents import IncidentOperations
from kilocam.api.operations.review.seen_events import SeenEventOperations
from kilocam.api.operations.search.by_words import SearchOperations
from kilocam.api.operations.sites.sites import SiteOperations
from kilocam.api.operations.storage.default_retention import DefaultRetentionOperations
from kilocam.api.operations.storage.retention import RetentionOperations
from kilocam.api.operations.storage.retention_preview import RetentionPreview
from kilocam.api.operations.system.analysis_stats import AnalysisOperations
from kilocam.api.operations.system.models import ModelOperations
from kilocam.api.operations.system.operation_states import StateOperations
from kilocam.api.operations.system.privacy import PrivacyOperations
from kilocam.api.operations.system.time_zone import TimeZoneOperations
from kilocam.api.picture_checks import PictureChecks
from kilocam.api.problems import ProblemTranslator
from kilocam.api.regions.object_paths import PathLookup
from kilocam.api.regions.questions.queries import SharedQueries
from kilocam.api.regions.sent_conditions import RegionConditions
from kilocam.camera_setup.discovery import discover_cameras, own_networks
from kilocam.core import SystemClock
from kilocam.events import BackfillRequestStore, ReportedEventStore, RuleHitStore, SiteEventStore
from kilocam.events.corrections.store import CorrectionStore
from kilocam.fleet import (
    AddressCipher,
    SiteCameras,
    load_camera_rules,
)
from kilocam.fleet.reports import Report, ReportReader
from kilocam.ingest.tenant_networks import TenantNetworks
from kilocam.installation.installation import Installation
from kilocam.notifications import (
    NotificationService,
)
from kilocam.outputs import OutputStatusReader
from kilocam.reports.charts.service import ChartService
from kilocam.reports.digest.daily_digest import DigestService
from kilocam.reports.review.service import ReviewService
from kilocam.reports.story.facts import PathStore
from kilocam.reports.timeline.event_timeline import EventTimeline
from kilocam.retention.rule_store import load_default_keep_us
from kilocam.retention.storage_reports import StorageReport
from kilocam.retention.store_reports import StoreReport
from kilocam.roles.api.camera_health import CameraHealthMonitor
from kilocam.roles.api.camera_probe import PlayingProber
from kilocam.roles.api.picture_searches import picture_searches
from kilocam.roles.api.question_answering import question_service
from kilocam.roles.api.server import ApiServer, site_footage_receiver
from kilocam.roles.api.state_boxes import state_box_operations
from kilocam.roles.api.stores import ApiStores

_R = TypeVar("_R", bound=Report)


class OperationGroup(Protocol):
    """Operations of one subject."""

    def register(self, catalogue: Catalogue) -> None:
        """Add them to the catalogue."""
        ...


def camera_operations(
    installation: Installation,
    stores: ApiStores,
    health: CameraHealthMonitor,
    networks: TenantNetworks,
) -> Sequence[OperationGroup]:
    """Operations that set up cameras and their retention."""
    fleet, storage = stores.fleet, installation.settings.storage
    cameras = CameraOperations(fleet, health, stores.users, networks, stores.imported)
    has_copies = installation.is_shared or storage.cold
    copies = report_reader(StoreReport, installation, stores) if has_copies else None
    retention = RetentionOperations(
        fleet, storage, report_reader(StorageReport, installation, stores), copies
    )
    preview = RetentionPreview(fleet, retention, stores.playback, health)
    cipher = AddressCipher(installation.keyring)
    prober = PlayingProber(installation.data.certificate_pins)
    return (
        cameras,
        CameraSetupOperations(fleet, prober, storage, installation.footage, networks),
        CameraDiscoveryOperations(fleet, discover_cameras, own_networks),
        CameraCsvOperations(
            fleet, cameras, stores.users, preview, long=stores.operations, cipher=cipher
        ),
        retention,
        preview,
        DefaultRetentionOperations(
            fleet, storage, report_reader(StorageReport, installation, stores), retention, preview
        ),
    )


def report_reader(
    kind: type[_R], installation: Installation, stores: ApiStores
) -> ReportReader[_R]:
    """Reads the reports of this machine, or of all machines."""
    documents = stores.fleet.documents if installation.is_shared else None
    return ReportReader(kind, installation.data.run, documents)


async def event_operations(
    installation: Installation,
    stores: ApiStores,
    services: ApiServices,
    server: ApiServer,
    stack: AsyncExitStack,
    *,
    notifications: NotificationService,
    conditions: RegionConditions,
    health: CameraHealthMonitor,
    exports: ExportOperations,
) -> tuple[Sequence[OperationGroup], EventJudge]:
    """Operations on footage and events in the order for clients, and their picture check."""
    settings, zone = installation.settings, installation.settings.site.zone
    database, fleet, cameras, events = (
        stores.database,
        stores.fleet,
        stores.cameras,
        stores.events,
    )
    limit, zone_of = services.limit, stores.users.zone
    models = ModelOperations(lambda: read_model_status(installation.data.run, server.models))
    queries = SharedQueries(stores.regions, events, cameras, fleet)
    hybrid, similarity, pictures, workers = await stack.enter_async_context(
        picture_searches(
            installation, stores, models.likeness_problem, is_first=server.is_first, queries=queries
        )
    )
    backfills = BackfillRequestStore(database, installation.limits.shares.divide(1).backfill)
    hits = RuleHitStore(database, load_camera_rules)
    answers = await stack.enter_async_context(
        question_service(installation, is_first=server.is_first)
    )
    digests = DigestOperations(
        DigestService(database, zone), fleet, cameras, zone_of=zone_of, regions=stores.regions
    )
    sources = AnswerSources(
        fleet=fleet,
        statuses=health,
        cameras=cameras,
        events=events,
        similarity=similarity,
        backfills=backfills,
        hits=hits,
        paths=PathLookup(PathStore(stores.database), stores.regions),
        playback=stores.playback,
        digests=digests,
        searches=stores.searches,
        pictures=pictures,
        abilities=AllAbilities(notifications.abilities, stores.regions).load_quickly,
        state_boxes=stores.state_boxes.boxes,
        imported=stores.imported,
    )
    asking = AskOperations(
        answers, sources, ProblemTranslator(PROBLEMS), limit, zone_of=zone_of, queries=queries
    )
    return (
        SignInLinkOperations(stores.sessions),
        FootageOperations(stores.playback, cameras, zone_of, exports),
        exports,
        TimelineOperations(EventTimeline(database), cameras, stores.regions),
        AnalysisDetailOperations(EventTimeline(database), cameras),
        StreamOperations(fleet, stores.statuses, stores.streams, installation.settings.rtsp),
        TokenOperations(fleet, stores.sessions),
        models,
        EventOperations(events, stores.feed, cameras, stores.regions),
        ChartOperations(
            ChartService(database, SystemClock()), fleet, cameras, zone_of, stores.regions
        ),
        SearchOperations(events, cameras, hybrid, zone_of, queries),
        *_alert_operations(
            installation,
            stores,
            asking,
            pictures,
            notifications=notifications,
            conditions=conditions,
        ),
        similarity,
        AnalysisOperations(events, cameras, backfills, stores.regions),
        backfill := BackfillOperations(backfills, cameras),
        StateOperations(stores.operations, backfill),
        digests,
        *_review_operations(stores, digests),
        *state_box_operations(stores, workers),
        RuleOperations(fleet, hits, cameras),
        RuleEvaluation(fleet, hits, stores.operations),
        TimeZoneOperations(fleet, stores.users, is_in_settings=bool(settings.site.timezone)),
        PrivacyOperations(fleet),
        ExternalEventOperations(ReportedEventStore(database), events, fleet, stores.regions),
        stores.classes,
        OutputOperations(OutputStatusReader(database, settings.stream), stores.operations),
        *_site_operations(installation, stores, server),
        SkippedWindowOperations(stores.operations, fleet),
        asking,
    ), pictures


def _alert_operations(
    installation: Installation,
    stores: ApiStores,
    asking: AskOperations,
    pictures: PictureChecks,
    *,
    notifications: NotificationService,
    conditions: RegionConditions,
) -> Sequence[OperationGroup]:
    rules, regions = stores.fleet.rules, stores.regions
    targets = ConditionTargets(notifications, rules, stores.cameras, regions)
    return (
        SavedSearchOperations(
            stores.searches,
            stores.cameras,
            asking.read_alert,
            remove_rules=notifications.rules.remove_alert_rules,
            regions=regions,
            targets=targets,
            conditions=conditions,
            has_captions=installation.settings.llm.describes,
        ),
        AlertPlanOperations(
            notifications,
            rules,
            asking.read_alert,
            pictures,
            regions,
            conditions=conditions,
            targets=targets,
        ),
    )


def _review_operations(stores: ApiStores, digests: DigestOperations) -> Sequence[OperationGroup]:
    database, fleet, cameras = stores.database, stores.fleet, stores.cameras
    corrections = CorrectionStore(database, load_camera_rules)
    return (
        IncidentOperations(
            ReviewService(database), fleet, cameras, stores.users, digests, regions=stores.regions
        ),
        CropOperations(stores.playback, cameras),
        SeenEventOperations(ReviewService(database), stores.users, stores.regions),
        CorrectionOperations(corrections, stores.events, stores.playback, cameras, stores.users),
        IgnoredAreaOperations(fleet),
    )


def _site_operations(
    installation: Installation, stores: ApiStores, server: ApiServer
) -> Sequence[OperationGroup]:
    database, fleet = stores.database, stores.fleet
    return (
        SiteOperations(
            SiteCameras(database, fleet),
            SiteEventStore(database, load_camera_rules),
            site_footage_receiver(installation),
            stores.statuses,
            partial(load_default_keep_us, fleet.documents, installation.settings.storage),
            peers=server.peers,
            directory=stores.site_links.directory,
        ),
        FetchOperations(stores.operations, SiteCameras(database, fleet), stores.regions),
    )


async def read_model_status(run_dir: Path, of_any_machine: Callable[[], str | None]) -> str | None:
    """The newest model status of an analyst process; all of them have the same canary."""

    def read() -> str | None:
        files = sorted(run_dir.glob("*.models.json"), key=lambda file: file.stat().st_mtime_ns)
        return files[-1].read_text() if files else None

    return of_any_machine() or await asyncio.to_thread(read)
