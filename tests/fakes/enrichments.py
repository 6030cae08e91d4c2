"""Runs enrichments outside an analyst."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

from kilocam.analysis import PieceSource
from kilocam.analysis.analyst.corrections import CorrectionCache
from kilocam.analysis.analyst.enrichment_switches import EnrichmentSwitches
from kilocam.analysis.analyst.enrichments import EnrichmentParts, enrichment_runner
from kilocam.analysis.analyst.live_results import LiveResultStorage
from kilocam.analysis.detection.state_store import DetectionStateStore
from kilocam.analysis.enrichments.declaration import Enrichment, EnrichmentService
from kilocam.analysis.enrichments.runner import EnrichmentRunner
from kilocam.core import Clock, SystemClock
from kilocam.core.database import TenantDatabase
from kilocam.core.settings import Settings
from kilocam.events import DisabledClassLog
from kilocam.fleet import Keyring


def runner_of(service: EnrichmentService, share: float = 1.0, **declared: Any) -> EnrichmentRunner:
    """A runner with one enrichment."""
    one = Enrichment(name="one", title="one", service=service, share=lambda _: share, **declared)
    return EnrichmentRunner([one], Path("no-models"), service.clock)


@asynccontextmanager
async def analyst_enrichments(
    footage: PieceSource,
    database: TenantDatabase,
    clock: Clock | None = None,
    settings: Settings | None = None,
) -> AsyncIterator[tuple[EnrichmentRunner, LiveResultStorage]]:
    """An analyst's enrichments, not yet running, and the storage that feeds them."""
    clock = clock or SystemClock()
    storage = LiveResultStorage(database, DisabledClassLog(database, lambda _: ()))
    parts = EnrichmentParts(
        footage=footage,
        sound=footage,
        database=database,
        clock=clock,
        settings=settings or Settings(),
        switches=EnrichmentSwitches(database, clock),
        objects=storage,
        states=DetectionStateStore(),
        labels=lambda _: None,
        keyring=Keyring([]),
        corrections=CorrectionCache(database, clock),
    )
    async with enrichment_runner(parts) as runner:
        storage.on_saved = runner.add_objects
        yield runner, storage
