"""The public names of this package. Import them from `kilocam.analysis`."""

from kilocam.analysis.backfill.service import BackfillService
from kilocam.analysis.canary.service import CanaryOptions, CanaryService
from kilocam.analysis.canary.store import TRIAL_BUCKET, BusTrialStore, CanaryTrial
from kilocam.analysis.canary.verdict import CanaryCounts, CanaryLimits, CanaryVerdict
from kilocam.analysis.detection.plugins import check_detector
from kilocam.analysis.detection.redaction import RedactionDetector
from kilocam.analysis.errors import FootageError, ModelError, WorkerError
from kilocam.analysis.interfaces import AnalysisSummary, TaskWorkers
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
from kilocam.analysis.options import AnalysisOptions
from kilocam.analysis.pictures import PieceSource, StoredPieces
from kilocam.analysis.scheduling.options import SchedulerOptions
from kilocam.analysis.service import AnalysisService
from kilocam.analysis.types import PIPELINE_VERSION, event_id
from kilocam.analysis.window_source import LEASE_GROUP, BusWindowSource
from kilocam.analysis.workers.worker_pool import (
    AnalysisPool,
    ComparisonPool,
    PoolOptions,
    WorkerPool,
    worker_command,
)
from kilocam.core.types.object_classes import KINDS
from kilocam.events.kinds.analysis_results import (
    Contribution,
    EmbeddingOutcome,
    ResultDeferred,
    ResultRejected,
    ResumePoint,
    SkippedWindow,
    SkipReason,
    StageCount,
    TimedBox,
    WindowResult,
)

__all__ = [
    "DETECTOR_MODEL",
    "EMBEDDING_MODEL",
    "FLOAT_DETECTOR_MODEL",
    "KINDS",
    "LEASE_GROUP",
    "OCR_MODEL",
    "PIPELINE_VERSION",
    "SPEECH_MODEL",
    "TRIAL_BUCKET",
    "AnalysisOptions",
    "AnalysisPool",
    "AnalysisService",
    "AnalysisSummary",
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
    "PieceSource",
    "PoolOptions",
    "RedactionDetector",
    "ResultDeferred",
    "ResultRejected",
    "ResumePoint",
    "SchedulerOptions",
    "SkipReason",
    "SkippedWindow",
    "StageCount",
    "StoredPieces",
    "TaskWorkers",
    "TimedBox",
    "WindowResult",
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
