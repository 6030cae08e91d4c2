"""Wires the strong look to its workers, and publishes its state."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from kilocam.analysis import PoolOptions, models_directory, worker_command
from kilocam.analysis.interfaces import TaskWorkers
from kilocam.analysis.models.manifest import is_installed
from kilocam.analysis.workers.worker_pool import WorkerPool
from kilocam.core.metrics import counts_by_label
from kilocam.core.types.analysis_results import EmbeddingOutcome
from kilocam.core.types.model_states import DESCRIPTION_MODEL
from kilocam.enrichments.embeddings.types import ObjectEmbeddingTask
from kilocam.enrichments.strong_look.engine import StrongLookOutcome, StrongLookTask
from kilocam.enrichments.strong_look.service import StrongLookService
from kilocam.roles.analyst.enrichments import Enrichments
from kilocam.supervisor.role_process import RoleProcess

_OPTIONS = PoolOptions(workers=1, start_s=300.0, task_s=120.0, max_rss_bytes=3 * 1024**3)
"""Long timeouts, because the worker has a low priority."""
_Pool = WorkerPool[StrongLookTask | ObjectEmbeddingTask, StrongLookOutcome]


@asynccontextmanager
async def strong_look_workers() -> AsyncIterator[_Pool]:
    """The one worker that holds the strong detector; it starts with the first task."""
    command = worker_command(models_directory(), "strong_look")
    pool = _Pool(command, _OPTIONS)
    try:
        yield pool
    finally:
        await pool.__aexit__()


def find_embedder(
    enrichments: Enrichments, appearance_model: str
) -> TaskWorkers[ObjectEmbeddingTask, EmbeddingOutcome] | None:
    """The worker that holds SigLIP2 for search, so that the model is loaded once."""
    is_main_model = appearance_model.startswith(DESCRIPTION_MODEL)
    service = enrichments.embeddings if is_main_model else enrichments.descriptions
    if service is None or not is_installed(DESCRIPTION_MODEL, models_directory()):
        return None
    return service.workers


def show_strong_look_metrics(child: RoleProcess, service: StrongLookService) -> None:
    """Publish the counters of the strong look."""
    child.metrics("analyse").watch_counters(
        "strong_look",
        "Strong look: pictures by result, objects found, unknown things named, and CPU time.",
        ("what",),
        lambda: counts_by_label(service.counts),
    )
