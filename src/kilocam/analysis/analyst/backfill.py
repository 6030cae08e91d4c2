"""Wires the back-fill service of the analysis role to the database."""

from collections.abc import AsyncIterator, Callable, Collection, Sequence
from contextlib import asynccontextmanager

from kilocam.analysis import (
    AnalysisPool,
    BackfillService,
    Contribution,
    PoolOptions,
)
from kilocam.analysis.analyst.corrections import CorrectingWorkers, CorrectionCache
from kilocam.core import Clock, Window
from kilocam.core.database import TenantDatabase
from kilocam.core.metrics import counts_by_label
from kilocam.events import BackfillQueue
from kilocam.fleet import load_camera_rules
from kilocam.run.supervisor.role_process import RoleProcess

_OPTIONS = PoolOptions(workers=1, idle_s=120.0, start_s=300.0, task_s=120.0)
"""Long timeouts, because the worker has the lowest priority."""


@asynccontextmanager
async def backfill_service(
    command: Sequence[str],
    database: TenantDatabase,
    clock: Clock,
    partitions: Callable[[], Collection[int]],
    on_saved: Callable[[Window, Sequence[Contribution]], None],
    *,
    on_created: Callable[[AnalysisPool], None] = lambda _: None,
) -> AsyncIterator[BackfillService]:
    """Create the back-fill service and stop its worker afterwards.

    Args:
        command: Starts the worker, when there is a request.
        database: Stores requests and results.
        clock: Tells which ranges are over.
        partitions: Returns the partitions that this process owns.
        on_saved: Called with each window whose objects are stored.
        on_created: Called with the pool of the worker, whose detector may change later.
    """
    workers = AnalysisPool(command, _OPTIONS)
    on_created(workers)
    queue = BackfillQueue(database, clock, load_camera_rules)
    try:
        correcting = CorrectingWorkers(workers, CorrectionCache(database, clock))
        yield BackfillService(
            workers=correcting, sink=queue, partitions=partitions, on_saved=on_saved
        )
    finally:
        await workers.__aexit__()


def show_metrics(child: RoleProcess, service: BackfillService) -> None:
    """Publish the counters of back-fill."""
    child.metrics("analyse").watch_counters(
        "seeking",
        "Back-fill: ranges by result, their windows, and CPU time.",
        ("what",),
        lambda: counts_by_label(service.counts),
    )
