"""The public names of this package. Import them from `kilocam.events`."""

from kilocam.events.backfill.disabled_classes import OBJECT_LABELS, DisabledClassLog, enabled_labels
from kilocam.events.backfill.queue import BackfillQueue
from kilocam.events.backfill.requests import (
    Backfill,
    BackfillEstimate,
    BackfillRequestStore,
    BackfillScope,
)
from kilocam.events.contributions import EVENTS_TOPIC
from kilocam.events.errors import (
    DayNotStored,
    EventsError,
    EventsNotFound,
    EventsUnavailable,
    InvalidEventRequest,
    NoEmbedding,
)
from kilocam.events.partitions import (
    create_partitions,
    create_requested_partitions,
    drop_partitions,
)
from kilocam.events.rules.hits import HitCount, RuleHitStore
from kilocam.events.rules.track_rules import RuleHit
from kilocam.events.search.event_queries import EventQueries
from kilocam.events.search.facets import Facets
from kilocam.events.search.hybrid import HybridSearch
from kilocam.events.search.incidents import Incident, group_incidents
from kilocam.events.search.lexicon import CYCLIST, TEXT_AND_AUDIO_CLASSES
from kilocam.events.search.query_parser import (
    QueryContext,
    explain_unknown_class,
    labels_of_class,
    matches_filter,
    stored_labels,
)
from kilocam.events.search.similarity import SimilarityIndex
from kilocam.events.search.warm_up import warm_up_search
from kilocam.events.store.camera_faults import CameraFaultStore
from kilocam.events.store.change_feed import ChangeFeed, ChangeNotifications
from kilocam.events.store.change_numbers import continue_change_numbers
from kilocam.events.store.enrichments import EnrichmentStore
from kilocam.events.store.partition_maintenance import PartitionMaintenance
from kilocam.events.store.reported_events import ReportedEventStore
from kilocam.events.store.site_events import (
    HourlyWindowCount,
    SiteEvent,
    SiteEventStore,
    hourly_window_counts,
    thin_positions,
)
from kilocam.events.store.stage_stats import AUDIT, GATE, estimate_miss_rate, total_stages
from kilocam.events.store.window_writer import WindowWriter
from kilocam.events.types import (
    AccessFilter,
    AttributeFilter,
    CameraWindowCounts,
    ChangeCursor,
    EditingFilter,
    EncodeImage,
    Event,
    EventChange,
    EventFilter,
    ResultPage,
    SearchMatch,
    SearchResult,
    SimilarEvent,
    WithdrawnEvent,
)

__all__ = [
    "AUDIT",
    "CYCLIST",
    "EVENTS_TOPIC",
    "GATE",
    "OBJECT_LABELS",
    "TEXT_AND_AUDIO_CLASSES",
    "AccessFilter",
    "AttributeFilter",
    "Backfill",
    "BackfillEstimate",
    "BackfillQueue",
    "BackfillRequestStore",
    "BackfillScope",
    "CameraFaultStore",
    "CameraWindowCounts",
    "ChangeCursor",
    "ChangeFeed",
    "ChangeNotifications",
    "DayNotStored",
    "DisabledClassLog",
    "EditingFilter",
    "EncodeImage",
    "EnrichmentStore",
    "Event",
    "EventChange",
    "EventFilter",
    "EventQueries",
    "EventsError",
    "EventsNotFound",
    "EventsUnavailable",
    "Facets",
    "HitCount",
    "HourlyWindowCount",
    "HybridSearch",
    "Incident",
    "InvalidEventRequest",
    "NoEmbedding",
    "PartitionMaintenance",
    "QueryContext",
    "ReportedEventStore",
    "ResultPage",
    "RuleHit",
    "RuleHitStore",
    "SearchMatch",
    "SearchResult",
    "SimilarEvent",
    "SimilarityIndex",
    "SiteEvent",
    "SiteEventStore",
    "WindowWriter",
    "WithdrawnEvent",
    "continue_change_numbers",
    "create_partitions",
    "create_requested_partitions",
    "drop_partitions",
    "enabled_labels",
    "estimate_miss_rate",
    "explain_unknown_class",
    "group_incidents",
    "hourly_window_counts",
    "labels_of_class",
    "matches_filter",
    "stored_labels",
    "thin_positions",
    "total_stages",
    "warm_up_search",
]
