"""The public names of this package. Import them from `kilocam.analysis`."""

from kilocam.analysis.backfill.service import BackfillOptions, BackfillService
from kilocam.analysis.canary.service import CanaryOptions, CanaryService
from kilocam.analysis.canary.store import TRIAL_BUCKET, BusTrialStore, CanaryTrial
from kilocam.analysis.canary.verdict import CanaryCounts, CanaryLimits, CanaryVerdict
from kilocam.analysis.detection.plugins import check_detector
from kilocam.analysis.detection.redaction import RedactionDetector
from kilocam.analysis.errors import AnalysisError, FootageError, ModelError, WorkerError
from kilocam.analysis.interfaces import (
    AnalysisObserver,
    AnalysisSummary,
    ResultStorage,
    TaskWorkers,
    WindowSource,
)
from kilocam.analysis.models.manifest import (
    DETECTOR_MODEL,
    EMBEDDING_MODEL,
    FLOAT_DETECTOR_MODEL,
    OCR_MODEL,
    SPEECH_MODEL,
    Model,
    ModelManifest,
    cache_directory,
    list_manifests,
    load_manifest,
    load_model,
    models_directory,
)
from kilocam.analysis.pictures import PieceSource, StoredPieces
from kilocam.analysis.scheduling.options import SchedulerOptions
from kilocam.analysis.scheduling.types import ActivityBaseline, WindowCounts
from kilocam.analysis.service import AnalysisOptions, AnalysisService, AnalysisStatus
from kilocam.analysis.types import PIPELINE_VERSION, event_id
from kilocam.analysis.window_source import LEASE_GROUP, BusWindowSource
from kilocam.analysis.workers.worker_pool import (
    AnalysisPool,
    ComparisonPool,
    PoolCounts,
    PoolOptions,
    WorkerPool,
    worker_command,
)
from kilocam.core.types.analysis_results import (
    SPEECH,
    TEXT,
    BackfillResult,
    Contribution,
    EmbeddingOutcome,
    ObjectEmbedding,
    ResultDeferred,
    ResultRejected,
    ResumePoint,
    SkippedWindow,
    SkipReason,
    StageCount,
    TimedBox,
    WindowResult,
)
from kilocam.core.types.object_classes import KINDS

__all__ = [
    "DETECTOR_MODEL",
    "EMBEDDING_MODEL",
    "FLOAT_DETECTOR_MODEL",
    "KINDS",
    "LEASE_GROUP",
    "OCR_MODEL",
    "PIPELINE_VERSION",
    "SPEECH",
    "SPEECH_MODEL",
    "TEXT",
    "TRIAL_BUCKET",
    "ActivityBaseline",
    "AnalysisError",
    "AnalysisObserver",
    "AnalysisOptions",
    "AnalysisPool",
    "AnalysisService",
    "AnalysisStatus",
    "AnalysisSummary",
    "BackfillOptions",
    "BackfillResult",
    "BackfillService",
    "BusTrialStore",
    "BusWindowSource",
    "CanaryCounts",
    "CanaryLimits",
    "CanaryOptions",
    "CanaryService",
    "CanaryTrial",
    "CanaryVerdict",
    "ComparisonPool",
    "Contribution",
    "EmbeddingOutcome",
    "FootageError",
    "Model",
    "ModelError",
    "ModelManifest",
    "ObjectEmbedding",
    "PieceSource",
    "PoolCounts",
    "PoolOptions",
    "RedactionDetector",
    "ResultDeferred",
    "ResultRejected",
    "ResultStorage",
    "ResumePoint",
    "SchedulerOptions",
    "SkipReason",
    "SkippedWindow",
    "StageCount",
    "StoredPieces",
    "TaskWorkers",
    "TimedBox",
    "WindowCounts",
    "WindowResult",
    "WindowSource",
    "WorkerError",
    "WorkerPool",
    "cache_directory",
    "check_detector",
    "event_id",
    "list_manifests",
    "load_manifest",
    "load_model",
    "models_directory",
    "worker_command",
]
