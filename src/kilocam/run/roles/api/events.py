"""Wires the endpoints on events and their footage."""

from collections.abc import Sequence
from functools import partial

from kilocam.alerts.notifications.search_editor import SearchEditor
from kilocam.alerts.outputs import OutputStatusReader
from kilocam.analysis.on_demand.embedding_workers import EmbeddingWorkers
from kilocam.api.catalogue import EndpointSet
from kilocam.api.endpoints.accounts.sign_in_links import SignInLinkEndpoints
from kilocam.api.endpoints.accounts.tokens import TokenEndpoints
from kilocam.api.endpoints.alerts.saved_searches import SavedSearchEndpoints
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
from kilocam.api.endpoints.states.boxes import StateBoxEndpoints
from kilocam.api.endpoints.states.examples import StateExampleEndpoints
from kilocam.api.endpoints.system.analysis_stats import AnalysisEndpoints
from kilocam.api.endpoints.system.operation_states import OperationStateEndpoints
from kilocam.api.endpoints.system.privacy import PrivacyEndpoints
from kilocam.api.endpoints.system.time_zone import TimeZoneEndpoints
from kilocam.events import ReportedEventStore, SiteEventStore
from kilocam.events.cases.exports import Exports
from kilocam.events.corrections.store import CorrectionStore
from kilocam.events.reevaluation.apply_rule import RuleEvaluation
from kilocam.events.reevaluation.past_states import PastStates
from kilocam.events.reports.review.notes import ReviewDigests
from kilocam.events.reports.review.service import ReviewService
from kilocam.events.reports.timeline.event_timeline import EventTimeline
from kilocam.events.retention.rule_store import load_default_keep_us
from kilocam.events.visual_search.state_teaching.service import StateTeaching
from kilocam.fleet import SiteCameras, load_camera_rules
from kilocam.run.roles.api.questions import Questions
from kilocam.run.roles.api.server import site_footage_receiver
from kilocam.run.roles.api.stores import ApiStores
from kilocam.run.roles.api.wiring import ApiWiring
from kilocam.sites.receiving.fetches import FootageFetches
from kilocam.sites.receiving.receiver import SiteReceiver
from kilocam.sites.regions.alerts.alert_reader import AlertReader
from kilocam.sites.review.calls import RegionalReview
from kilocam.sites.review.incidents import Incidents


def event_endpoints(
    wiring: ApiWiring, questions: Questions, searches: SearchEditor, exports: Exports
) -> Sequence[EndpointSet]:
    """They are in the order for clients."""
    stores, settings, reads = wiring.stores, wiring.installation.settings, questions.reads
    database, fleet, cameras, events = stores.database, stores.fleet, stores.cameras, stores.events
    backfills, hits, zone_of = (
        questions.sources.backfills,
        questions.sources.hits,
        stores.users.zone,
    )
    return (
        SignInLinkEndpoints(stores.sessions),
        FootageEndpoints(stores.playback, cameras, zone_of, exports),
        ExportEndpoints(exports),
        TimelineEndpoints(EventTimeline(database), cameras, stores.regions),
        AnalysisDetailEndpoints(EventTimeline(database), cameras),
        StreamEndpoints(fleet, stores.statuses, stores.streams, settings.rtsp),
        TokenEndpoints(fleet, stores.sessions),
        questions.models,
        EventEndpoints(events, stores.feed, cameras, stores.regions),
        ChartEndpoints(reads, zone_of),
        SearchEndpoints(reads, zone_of),
        SavedSearchEndpoints(
            searches,
            AlertReader(stores.searches, cameras, stores.regions),
            questions.asking.read_alert,
        ),
        SimilarityEndpoints(reads),
        AnalysisEndpoints(events, cameras, backfills, stores.regions),
        backfill := BackfillEndpoints(backfills, cameras),
        OperationStateEndpoints(stores.operations, backfill),
        DigestEndpoints(reads, zone_of),
        *_review_endpoints(stores, questions),
        *_state_box_endpoints(stores, questions.workers),
        RuleEndpoints(fleet, hits, cameras),
        ApplyRuleEndpoints(RuleEvaluation(fleet, hits, stores.operations)),
        TimeZoneEndpoints(fleet, stores.users, is_in_settings=bool(settings.site.timezone)),
        PrivacyEndpoints(fleet),
        ExternalEventEndpoints(ReportedEventStore(database), events, fleet, stores.regions),
        stores.classes,
        OutputStateEndpoints(OutputStatusReader(database, settings.stream), stores.operations),
        *_site_endpoints(wiring),
        AnalyseWindowEndpoints(stores.operations, fleet),
        questions.asking,
    )


def _review_endpoints(stores: ApiStores, questions: Questions) -> Sequence[EndpointSet]:
    database, fleet, cameras = stores.database, stores.fleet, stores.cameras
    corrections = CorrectionStore(database, load_camera_rules)
    review, notes = ReviewService(database), ReviewDigests(questions.sources.digests)
    calls = RegionalReview(
        review,
        fleet,
        cameras,
        stores.users,
        digests=notes,
        regions=stores.regions,
        describer=questions.describer,
    )
    incidents = Incidents(calls, review, fleet, cameras, stores.regions)
    return (
        IncidentEndpoints(incidents, cameras, stores.users),
        CropEndpoints(stores.playback, cameras),
        SeenEventEndpoints(calls, stores.users),
        CorrectionEndpoints(corrections, stores.events, stores.playback, cameras, stores.users),
        IgnoredAreaEndpoints(fleet),
    )


def _state_box_endpoints(stores: ApiStores, workers: EmbeddingWorkers) -> list[EndpointSet]:
    """They share the worker processes of searches, so the model is loaded once."""
    lookup = stores.state_boxes
    teaching = StateTeaching(lookup.store, workers, stores.events, stores.playback, stores.database)
    return [
        StateBoxEndpoints(lookup, stores.events, stores.fleet, stores.cameras, stores.site_links),
        StateExampleEndpoints(teaching, PastStates(lookup.store, stores.operations)),
    ]


def _site_endpoints(wiring: ApiWiring) -> Sequence[EndpointSet]:
    stores = wiring.stores
    database, fleet = stores.database, stores.fleet
    return (
        SiteEndpoints(
            SiteReceiver(
                SiteCameras(database, fleet),
                SiteEventStore(database, load_camera_rules),
                site_footage_receiver(wiring.installation),
                stores.statuses,
                partial(
                    load_default_keep_us, fleet.documents, wiring.installation.settings.storage
                ),
                peers=wiring.server.peers,
                directory=stores.site_links.directory,
                regions=stores.regions,
            )
        ),
        FetchEndpoints(
            FootageFetches(stores.operations, SiteCameras(database, fleet), stores.regions)
        ),
    )
