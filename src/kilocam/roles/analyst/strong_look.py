"""Wires the strong look to its worker, and publishes its state."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from kilocam.analysis import PoolOptions, models_directory, worker_command
from kilocam.analysis.strong_look.engine import StrongLookOutcome, StrongLookTask
from kilocam.analysis.strong_look.service import StrongLookService
from kilocam.analysis.workers.worker_pool import WorkerPool
from kilocam.core.metrics import counts_by_label
from kilocam.supervisor.role_process import RoleProcess

_OPTIONS = PoolOptions(workers=1, start_s=300.0, task_s=120.0, max_rss_bytes=3 * 1024**3)
"""Long timeouts, because the worker has a low priority."""


@asynccontextmanager
async def strong_look_workers() -> AsyncIterator[WorkerPool[StrongLookTask, StrongLookOutcome]]:
    """The one worker that holds the strong detector; it starts with the first task."""
    command = worker_command(models_directory(), "strong_look")
    pool = WorkerPool[StrongLookTask, StrongLookOutcome](command, _OPTIONS)
    try:
        yield pool
    finally:
        await pool.__aexit__()


def show_strong_look_metrics(child: RoleProcess, service: StrongLookService) -> None:
    """Publish the counters of the strong look."""
    child.metrics("analyse").watch_counters(
        "strong_look",
        "Strong look: pictures by result, objects found, and CPU time.",
        ("what",),
        lambda: counts_by_label(service.counts),
    )
