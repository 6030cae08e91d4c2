"""Builds the endpoints on cameras, footage and events from the stores."""

import asyncio
from collections.abc import Callable, Sequence
from contextlib import AsyncExitStack
from functools import partial
from pathlib import Path
from typing import Protocol, TypeVar

from kilocam.alerts.checker import EventJudge
from kilocam.alerts.health.camera_health import CameraHealthMonitor
from kilocam.alerts.notifications.rule_editor import RuleEditor
from kilocam.alerts.notifications.rules import RuleConditions
from kilocam.alerts.notifications.search_editor import SearchEditor
from kilocam.alerts.outputs import OutputStatusReader
from kilocam.analysis.on_demand.camera_probe import PlayingProber
from kilocam.api import ApiServices, Catalogue
from kilocam.api.app import PROBLEMS
from kilocam.api.endpoints.accounts.sign_in_links import SignInLinkEndpoints
from kilocam.api.endpoints.accounts.tokens import TokenEndpoints
from kilocam.api.endpoints.alerts.saved_searches import SavedSearchEndpoints
from kilocam.api.endpoints.ask.ask import AskEndpoints
from kilocam.api.endpoints.camera_setup.camera_csv import CameraCsvEndpoints
from kilocam.api.endpoints.camera_setup.camera_setup import (
    CameraDiscoveryEndpoints,
    CameraSetupEndpoints,
)
from kilocam.api.endpoints.cameras.cameras import CameraEndpoints
from kilocam.api.endpoints.cameras.streams import StreamEndpoints
from kilocam.api.endpoints.events.added_events import ExternalEventEndpoints
from kilocam.api.endpoints.events.backfill import (
    AnalyseWindowEndpoints,
    ApplyRuleEndpoints,
    BackfillEndpoints,
)
from kilocam.api.endpoints.events.events import EventEndpoints
from kilocam.api.endpoints.events.rules import RuleEndpoints
from kilocam.api.endpoints.footage.exports import ExportEndpoints
from kilocam.api.endpoints.footage.fetch_footage import FetchEndpoints
from kilocam.api.endpoints.footage.footage import FootageEndpoints
from kilocam.api.endpoints.outputs import OutputStateEndpoints
from kilocam.api.endpoints.player.analysis_details import AnalysisDetailEndpoints
from kilocam.api.endpoints.player.timeline import TimelineEndpoints
from kilocam.api.endpoints.reports.charts import ChartEndpoints
from kilocam.api.endpoints.reports.digest import DigestEndpoints
from kilocam.api.endpoints.review.corrections import CorrectionEndpoints
from kilocam.api.endpoints.review.crops import CropEndpoints
from kilocam.api.endpoints.review.ignored_areas import IgnoredAreaEndpoints
from kilocam.api.endpoints.review.incidents import IncidentEndpoints
from kilocam.api.endpoints.review.seen_events import SeenEventEndpoints
from kilocam.api.endpoints.search.by_words import SearchEndpoints
from kilocam.api.endpoints.search.similarity import SimilarityEndpoints
from kilocam.api.endpoints.sites.sites import SiteEndpoints
from kilocam.api.endpoints.storage import DefaultRetentionEndpoints, RetentionEndpoints
from kilocam.api.endpoints.system.analysis_stats import AnalysisEndpoints
from kilocam.api.endpoints.system.models import ModelEndpoints
from kilocam.api.endpoints.system.operation_states import OperationStateEndpoints
from kilocam.api.endpoints.system.privacy import PrivacyEndpoints
from kilocam.api.endpoints.system.time_zone import TimeZoneEndpoints
from kilocam.api.input_checks import parse_input
from kilocam.api.problems import ProblemTranslator
from kilocam.ask.caller_data import RequestRules
from kilocam.ask.reads.local_reads import CallerReads, ReadSources
from kilocam.cameras.ingest.tenant_networks import TenantNetworks
from kilocam.cameras.setup.csv_import import CsvImporter
from kilocam.core import SystemClock
from kilocam.events import BackfillRequestStore, ReportedEventStore, RuleHitStore, SiteEventStore
from kilocam.events.cases.exports import Exports
from kilocam.events.corrections.store import CorrectionStore
from kilocam.events.reevaluation.apply_rule import RuleEvaluation
from kilocam.events.reports.charts.caller_charts import CallerCharts
from kilocam.events.reports.charts.service import ChartService
from kilocam.events.reports.digest.daily_digest import DigestService
from kilocam.events.reports.digest.digest_cache import DigestCache
from kilocam.events.reports.review.notes import ReviewDigests
from kilocam.events.reports.review.service import ReviewService
from kilocam.events.reports.story.facts import PathStore
from kilocam.events.reports.timeline.event_timeline import EventTimeline
from kilocam.events.retention.default_rule import DefaultRetention
from kilocam.events.retention.preview import RetentionPreview
from kilocam.events.retention.rule_changes import RetentionRules
from kilocam.events.retention.rule_store import load_default_keep_us
from kilocam.events.retention.storage_reports import StorageReport
from kilocam.events.retention.store_reports import StoreReport
from kilocam.fleet import AddressCipher, SiteCameras, load_camera_rules
from kilocam.fleet.reports import Report, ReportReader
from kilocam.run.installation.installation import Installation
from kilocam.run.roles.api.picture_searches import picture_searches
from kilocam.run.roles.api.question_answering import question_service
from kilocam.run.roles.api.server import ApiServer, site_footage_receiver
from kilocam.run.roles.api.state_boxes import state_box_endpoints
from kilocam.run.roles.api.stores import ApiStores
from kilocam.sites.receiving.fetches import FootageFetches
from kilocam.sites.receiving.receiver import SiteReceiver
from kilocam.sites.regions.alerts.alert_reader import AlertReader
from kilocam.sites.regions.questions.regional_reads import RegionalReadsOpener
from kilocam.sites.review.calls import RegionalReview
from kilocam.sites.review.incidents import Incidents

_R = TypeVar("_R", bound=Report)


class EndpointGroup(Protocol):
    """Endpoints of one subject."""

    def register(self, catalogue: Catalogue) -> None:
        """Add them to the catalogue."""
        ...


def camera_endpoints(
    installation: Installation,
    stores: ApiStores,
    health: CameraHealthMonitor,
    networks: TenantNetworks,
    catalogue: Catalogue,
) -> Sequence[EndpointGroup]:
    """Endpoints that set up cameras and their retention."""
    fleet, storage = stores.fleet, installation.settings.storage
    cameras = CameraEndpoints(fleet, health, stores.users, networks, stores.imported)
    has_copies = installation.is_shared or storage.cold
    copies = report_reader(StoreReport, installation, stores) if has_copies else None
    rules = RetentionRules(fleet, storage)
    preview = RetentionPreview(rules, stores.playback, health)
    reports = report_reader(StorageReport, installation, stores)
    importer = CsvImporter(
        fleet=fleet,
        editor=cameras.editor,
        users=stores.users,
        preview=preview,
        long=stores.operations,
        cipher=AddressCipher(installation.keyring),
        parse=parse_input,
        add_at_site=lambda caller, new: catalogue["add_camera"].call(caller, new),  # noqa: PLW0108 - it is added later
    )
    prober = PlayingProber(installation.data.certificate_pins)
    return (
        cameras,
        CameraSetupEndpoints(fleet, prober, storage, installation.footage, networks),
        CameraDiscoveryEndpoints(fleet),
        CameraCsvEndpoints(importer),
        retention := RetentionEndpoints(rules, preview, reports, copies),
        DefaultRetentionEndpoints(DefaultRetention(fleet, storage, reports, preview), retention),
    )


def report_reader(
    kind: type[_R], installation: Installation, stores: ApiStores
) -> ReportReader[_R]:
    """Reads the reports of this machine, or of all machines."""
    documents = stores.fleet.documents if installation.is_shared else None
    return ReportReader(kind, installation.data.run, documents)


async def event_endpoints(
    installation: Installation,
    stores: ApiStores,
    services: ApiServices,
    server: ApiServer,
    stack: AsyncExitStack,
    *,
    rules: RuleEditor,
    searches: SearchEditor,
    health: CameraHealthMonitor,
    exports: Exports,
) -> tuple[Sequence[EndpointGroup], EventJudge]:
    """Endpoints on footage and events in the order for clients, and their picture check."""
    settings, zone = installation.settings, installation.settings.site.zone
    database, fleet, cameras, events = (
        stores.database,
        stores.fleet,
        stores.cameras,
        stores.events,
    )
    limit, zone_of = services.limit, stores.users.zone
    models = ModelEndpoints(lambda: read_model_status(installation.data.run, server.models))
    descriptions, similarity, pictures, workers = await stack.enter_async_context(
        picture_searches(installation, stores, models.likeness_problem, is_first=server.is_first)
    )
    backfills = BackfillRequestStore(database, installation.limits.shares.divide(1).backfill)
    hits = RuleHitStore(database, load_camera_rules)
    answers = await stack.enter_async_context(
        question_service(installation, is_first=server.is_first)
    )
    sources = ReadSources(
        fleet=fleet,
        statuses=health,
        cameras=cameras,
        events=events,
        descriptions=descriptions,
        similarity=similarity,
        backfills=backfills,
        hits=hits,
        paths=PathStore(database),
        playback=stores.playback,
        digests=DigestCache(DigestService(database, zone), fleet),
        charts=CallerCharts(ChartService(database, SystemClock()), fleet, cameras),
        searches=stores.searches,
        pictures=pictures,
        abilities=searches.service.abilities,
        state_boxes=stores.state_boxes.store,
    )
    across_sites = RegionalReadsOpener(stores.regions, sources, stores.state_boxes)
    reads = CallerReads(sources, stores.site_links.directory.sites, across_sites)
    request_rules = RequestRules(
        limit,
        ProblemTranslator(PROBLEMS).problem,
        lambda caller, alert: rules.preview(caller, RuleConditions(name="preview", **dict(alert))),
    )
    asking = AskEndpoints(answers, reads, request_rules, zone_of)
    return (
        SignInLinkEndpoints(stores.sessions),
        FootageEndpoints(stores.playback, cameras, zone_of, exports),
        ExportEndpoints(exports),
        TimelineEndpoints(EventTimeline(database), cameras, stores.regions),
        AnalysisDetailEndpoints(EventTimeline(database), cameras),
        StreamEndpoints(fleet, stores.statuses, stores.streams, installation.settings.rtsp),
        TokenEndpoints(fleet, stores.sessions),
        models,
        EventEndpoints(events, stores.feed, cameras, stores.regions),
        ChartEndpoints(reads, zone_of),
        SearchEndpoints(reads, zone_of),
        SavedSearchEndpoints(
            searches,
            AlertReader(stores.searches, cameras, stores.regions),
            asking.read_alert,
            has_captions=settings.llm.describes,
        ),
        SimilarityEndpoints(reads),
        AnalysisEndpoints(events, cameras, backfills, stores.regions),
        backfill := BackfillEndpoints(backfills, cameras),
        OperationStateEndpoints(stores.operations, backfill),
        DigestEndpoints(reads, zone_of),
        *_review_endpoints(stores, sources.digests),
        *state_box_endpoints(stores, workers),
        RuleEndpoints(fleet, hits, cameras),
        ApplyRuleEndpoints(RuleEvaluation(fleet, hits, stores.operations)),
        TimeZoneEndpoints(fleet, stores.users, is_in_settings=bool(settings.site.timezone)),
        PrivacyEndpoints(fleet),
        ExternalEventEndpoints(ReportedEventStore(database), events, fleet, stores.regions),
        stores.classes,
        OutputStateEndpoints(OutputStatusReader(database, settings.stream), stores.operations),
        *_site_endpoints(installation, stores, server),
        AnalyseWindowEndpoints(stores.operations, fleet),
        asking,
    ), pictures


def _review_endpoints(stores: ApiStores, digests: DigestCache) -> Sequence[EndpointGroup]:
    database, fleet, cameras = stores.database, stores.fleet, stores.cameras
    corrections = CorrectionStore(database, load_camera_rules)
    review, notes = ReviewService(database), ReviewDigests(digests)
    calls = RegionalReview(
        review, fleet, cameras, stores.users, digests=notes, regions=stores.regions
    )
    incidents = Incidents(calls, review, fleet, cameras, stores.regions)
    return (
        IncidentEndpoints(incidents, cameras, stores.users),
        CropEndpoints(stores.playback, cameras),
        SeenEventEndpoints(calls, stores.users),
        CorrectionEndpoints(corrections, stores.events, stores.playback, cameras, stores.users),
        IgnoredAreaEndpoints(fleet),
    )


def _site_endpoints(
    installation: Installation, stores: ApiStores, server: ApiServer
) -> Sequence[EndpointGroup]:
    database, fleet = stores.database, stores.fleet
    return (
        SiteEndpoints(
            SiteReceiver(
                SiteCameras(database, fleet),
                SiteEventStore(database, load_camera_rules),
                site_footage_receiver(installation),
                stores.statuses,
                partial(load_default_keep_us, fleet.documents, installation.settings.storage),
                peers=server.peers,
                directory=stores.site_links.directory,
            )
        ),
        FetchEndpoints(
            FootageFetches(stores.operations, SiteCameras(database, fleet), stores.regions)
        ),
    )


async def read_model_status(run_dir: Path, of_any_machine: Callable[[], str | None]) -> str | None:
    """The newest model status of an analyst process; all of them have the same canary."""

    def read() -> str | None:
        files = sorted(run_dir.glob("*.models.json"), key=lambda file: file.stat().st_mtime_ns)
        return files[-1].read_text() if files else None

    return of_any_machine() or await asyncio.to_thread(read)
