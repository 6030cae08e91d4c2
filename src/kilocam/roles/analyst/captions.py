"""Wires the caption service of the analysis role to the database and the language model."""

import logging
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from kilocam.analysis import PieceSource, PoolOptions, models_directory, worker_command
from kilocam.core import Clock
from kilocam.core.settings import LlmSettings
from kilocam.enrichments.captions.service import CaptionOptions, CaptionService
from kilocam.enrichments.pools import CropPool
from kilocam.events import EnrichmentStore
from kilocam.llm import llm_endpoint
from kilocam.llm.client import LanguageModel

_log = logging.getLogger(__name__)
_OPTIONS = PoolOptions(workers=1)


@asynccontextmanager
async def caption_service(
    settings: LlmSettings, footage: PieceSource, store: EnrichmentStore, clock: Clock
) -> AsyncIterator[CaptionService | None]:
    """Create the caption service and stop its worker afterwards; None if captions are disabled."""
    if not settings.describes:
        yield None
        return
    endpoint = llm_endpoint(settings)
    _log.info("%s creates captions for new events", endpoint.label)
    if endpoint.is_unencrypted:
        _log.warning("pictures are sent to %s without encryption; use https", endpoint.label)
    workers = CropPool(worker_command(models_directory(), "cut"), _OPTIONS)
    async with LanguageModel(endpoint, use="captions") as model:
        try:
            yield CaptionService(
                footage=footage,
                cutters=workers,
                teller=model,
                sink=store,
                clock=clock,
                options=CaptionOptions(budget=settings.descriptions_per_day, model=settings.model),
            )
        finally:
            await workers.__aexit__()  # not entered, because the worker starts with the first task
