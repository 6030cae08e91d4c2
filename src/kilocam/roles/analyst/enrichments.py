"""Wires OCR, plates, audio analysis, captions and embeddings to the database.

Each model has a worker of its own, which starts with the first task. Installations without audio
or text in the pictures do not pay for them.
"""

import asyncio
import logging
from collections.abc import AsyncIterator, Sequence
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import replace
from functools import partial
from typing import Any

from kilocam.analysis import (
    AnalysisObserver,
    Contribution,
    PieceSource,
    PoolOptions,
    models_directory,
    worker_command,
)
from kilocam.analysis.models.manifest import has_sound_model
from kilocam.analysis.models.speech_models import SpeechModelChoice
from kilocam.analysis.workers.worker_pool import WorkerPool
from kilocam.core import Clock, Window
from kilocam.core.machine.limits import CoreShares
from kilocam.core.metrics import counts_by_label
from kilocam.core.settings import Settings
from kilocam.database import TenantDatabase
from kilocam.enrichments.audio.service import AudioService
from kilocam.enrichments.captions.service import CaptionService
from kilocam.enrichments.embeddings.service import EmbeddingService
from kilocam.enrichments.ocr.service import OcrService
from kilocam.enrichments.plates.service import PlateService
from kilocam.enrichments.pools import AudioPool, ObjectEmbeddingPool
from kilocam.events import EnrichmentStore, SimilarityIndex
from kilocam.roles.analyst.captions import caption_service
from kilocam.roles.analyst.description_embeddings import (
    DescriptionEmbeddings,
    needs_description_embeddings,
)
from kilocam.roles.analyst.enrichment_switches import EnrichmentSwitches
from kilocam.roles.analyst.machine_share import BusyWorkers
from kilocam.supervisor.role_process import RoleProcess

_log = logging.getLogger(__name__)

_OPTIONS = PoolOptions(workers=1, start_s=300.0, task_s=120.0)
"""Long timeouts, because these workers get only a tenth of a core while detection is busy."""


class Enrichments:
    """The enrichment services of one analysis process. Captions and embeddings are optional."""

    def __init__(
        self,
        ocr: OcrService,
        plates: PlateService,
        audio: AudioService,
        captions: CaptionService | None,
        embeddings: EmbeddingService | None,
        *,
        descriptions: EmbeddingService | None,
        switches: EnrichmentSwitches,
        pools: Sequence[BusyWorkers] = (),
    ) -> None:
        self.pools = pools
        self.switches = switches
        self._ocr = ocr
        self._plates = plates
        self._audio = audio
        self._captions = captions
        self.embeddings = embeddings
        self.descriptions = descriptions
        services = (ocr, plates, audio, captions, embeddings, descriptions)
        self._all: list[
            OcrService | PlateService | AudioService | CaptionService | EmbeddingService
        ] = [each for each in services if each is not None]
        self.companions: Sequence[AnalysisObserver] = self._all

    def add_objects(self, window: Window, objects: Sequence[Contribution]) -> None:
        """Queue the objects of a stored window for their plates and embeddings."""
        self._plates.add_objects(window, objects)
        for service in self.embeddings, self.descriptions:
            if service is not None:
                service.add_objects(window, objects)

    def set_shares(self, shares: CoreShares) -> None:
        """Give each service its share of a core."""
        self._ocr.options = replace(self._ocr.options, core_share=shares.ocr)
        self._plates.options = replace(self._plates.options, core_share=shares.plates)
        self._audio.options = replace(self._audio.options, core_share=shares.speech)
        for service in self.embeddings, self.descriptions:
            if service is not None:
                service.options = replace(service.options, core_share=shares.embeddings)

    async def run(self) -> None:
        """Run all services until cancelled."""
        async with asyncio.TaskGroup() as tasks:
            for each in self._all:
                tasks.create_task(each.run())

    def show_metrics(self, child: RoleProcess) -> None:
        """Publish the counters of all services."""
        metrics, ocr, audio = child.metrics("analyse"), self._ocr, self._audio
        metrics.watch_counters(
            "reading",
            "OCR: pictures by result, lines of text, and CPU time.",
            ("what",),
            lambda: counts_by_label(ocr.counts),
        )
        metrics.watch_counters(
            "plates",
            "Number plates: vehicles and pictures by result, and CPU time.",
            ("what",),
            lambda: counts_by_label(self._plates.counts),
        )
        metrics.watch_counters(
            "listening",
            "Audio analysis: runs by result, audio for each stage, and CPU time.",
            ("what",),
            lambda: counts_by_label(audio.counts),
        )
        metrics.watch_gauge(
            "listening_lag_seconds", "Longest delay of audio analysis.", audio.lag_s
        )
        metrics.watch_counter(
            "listening_unheard_seconds",
            "Audio that was not analysed, because it was too old or unreadable.",
            audio.skipped_s,
        )
        if (captions := self._captions) is not None:
            metrics.watch_counters(
                "describing",
                "Captions: events by result, and CPU time for their pictures.",
                ("what",),
                lambda: counts_by_label(captions.counts),
            )
        if (embeddings := self.embeddings) is not None:
            metrics.watch_counters(
                "likeness",
                "Embeddings: pictures of objects by result, and CPU time.",
                ("what",),
                lambda: counts_by_label(embeddings.counts),
            )
        if (descriptions := self.descriptions) is not None:
            metrics.watch_counters(
                "description_embeddings",
                "Embeddings for search by description: pictures by result, and CPU time.",
                ("what",),
                lambda: counts_by_label(descriptions.counts),
            )

    @property
    def likeness_problem(self) -> str:
        """Why no embeddings are stored; empty if they are, or if they are disabled."""
        return self.embeddings.problem if self.embeddings else ""

    @property
    def problem(self) -> str:
        """Why services do not work; empty if all do."""
        return "; ".join(filter(None, (each.problem_report for each in self._all)))


@asynccontextmanager
async def enrichment_services(
    footage: PieceSource,
    sound: PieceSource,
    database: TenantDatabase,
    clock: Clock,
    settings: Settings,
) -> AsyncIterator[Enrichments]:
    """Create the enrichment services and stop their workers afterwards."""
    store, models = EnrichmentStore(database), models_directory()
    embedding_model = settings.analysis.likeness
    speech = SpeechModelChoice(models, settings.analysis.speech_model)
    if problem := speech.language_problem(settings.site.language):
        _log.warning("%s", problem)
    async with AsyncExitStack() as stack:
        # `Any`: this worker takes the tasks of OCR and those of plates.
        ocr_pool = WorkerPool[Any, Any](worker_command(models, "read"), _OPTIONS)
        audio_pool = AudioPool(worker_command(models, "listen", speech.configured), _OPTIONS)
        embedding_pool = ObjectEmbeddingPool(
            worker_command(models, "embed", embedding_model), _OPTIONS
        )
        # Not entered, because the workers start with the first task.
        stack.push_async_exit(ocr_pool)
        stack.push_async_exit(audio_pool)
        stack.push_async_exit(embedding_pool)
        captions = await stack.enter_async_context(
            caption_service(settings.llm, footage, store, clock)
        )
        index, switches = SimilarityIndex(database), EnrichmentSwitches(database, clock)
        pools: list[BusyWorkers] = [ocr_pool, audio_pool, embedding_pool]
        descriptions = None
        if needs_description_embeddings(embedding_model, models):
            descriptions = DescriptionEmbeddings(models, footage, index, clock)
            stack.push_async_exit(descriptions.pool)
            pools.append(descriptions.pool)
        yield Enrichments(
            OcrService(
                footage, ocr_pool, store, clock, is_on=switches.reads_text,
                stored_texts=store.load_ocr_texts,
            ),
            PlateService(footage, ocr_pool, store, clock, switches.reads_plates, switches.masks),
            AudioService(
                sound, audio_pool, store, clock, transcribes=switches.transcribes,
                finds_sounds=partial(has_sound_model, models), language=settings.site.language,
            ),
            captions,
            EmbeddingService(footage, embedding_pool, index, clock) if embedding_model else None,
            descriptions=descriptions, switches=switches, pools=pools,
        )  # fmt: skip
