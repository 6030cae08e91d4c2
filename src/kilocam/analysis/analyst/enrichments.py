"""Declares the enrichments of an analyst, and wires them to footage, workers and the database.

A worker starts with its first task. Installations without audio or text in the pictures do not pay
for them.
"""

import logging
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, Sequence
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import dataclass, replace
from functools import partial
from importlib.metadata import entry_points
from typing import Any

from kilocam.analysis import (
    PIPELINE_VERSION,
    PieceSource,
    PoolOptions,
    WorkerPool,
    models_directory,
)
from kilocam.analysis.analyst.corrections import CorrectionCache
from kilocam.analysis.analyst.enrichment_switches import EnrichmentSwitches
from kilocam.analysis.analyst.faces import face_enrichment
from kilocam.analysis.analyst.sounds import sound_enrichment
from kilocam.analysis.detection.corrections import CameraCorrections
from kilocam.analysis.detection.state_store import DetectionStateStore
from kilocam.analysis.enrichments.audio.service import AudioService
from kilocam.analysis.enrichments.declaration import Enrichment, ErasedTimes
from kilocam.analysis.enrichments.embeddings.image_model import is_joint_model
from kilocam.analysis.enrichments.embeddings.service import EmbeddingService
from kilocam.analysis.enrichments.ocr.service import OcrService
from kilocam.analysis.enrichments.parcels.service import ParcelService
from kilocam.analysis.enrichments.plates.service import PlateService
from kilocam.analysis.enrichments.runner import EnrichmentRunner
from kilocam.analysis.enrichments.second_detector.service import (
    ObjectStorage,
    SecondDetectorService,
)
from kilocam.analysis.enrichments.states.service import StateService
from kilocam.analysis.enrichments.tags.service import TagService
from kilocam.analysis.enrichments.worker import enrichment_command
from kilocam.analysis.enrichments.worker_turns import AlternatingPool, WorkerTurns
from kilocam.analysis.models.manifest import OCR_MODEL, STRONG_MODEL, find_reference, is_installed
from kilocam.analysis.models.speech_models import SpeechModelChoice
from kilocam.core import CameraKey, Clock, Gap
from kilocam.core.database import TenantDatabase
from kilocam.core.settings import Settings
from kilocam.core.types.camera_rules import ParcelArea
from kilocam.enrichments.plugin import ENTRY_POINT_GROUP
from kilocam.events import EnrichmentStore, SimilarityIndex, WindowWriter
from kilocam.events.backfill.skipped_windows import read_objects
from kilocam.events.kinds.model_states import DESCRIPTION_MODEL
from kilocam.events.store.lasting_events import ParcelStore
from kilocam.events.store.past_enrichments import PastAudioStore
from kilocam.events.visual_search.states.encrypted_examples import EncryptedStateBoxStore
from kilocam.events.visual_search.states.period_store import StatePeriodStore
from kilocam.fleet import CameraRuleStore, Keyring, load_camera_rules

_log = logging.getLogger(__name__)

AUDIO, STATES = "audio", "states"
_POOL = PoolOptions(workers=1, idle_s=600.0, start_s=300.0, task_s=120.0)
"""Long timeouts, because these workers get only a tenth of a core while detection is busy."""
_PLUGIN_POOL = replace(_POOL, start_s=120.0, task_s=60.0, max_rss_bytes=3 * 1024**3)
_TEXT_POOL = replace(_POOL, idle_s=300.0)
"""It is large, and a still scene needs it only every ten minutes. But wind needs it every few, and
a start costs as much as five pictures."""
_STORED_POOL = replace(_POOL, idle_s=60.0)
_SETTLE_US, _SHORT_SETTLE_US = 8_000_000, 3_000_000
"""The first picture of an event is seldom its best, and decoding it costs more than a small
model."""


@dataclass(frozen=True, slots=True, kw_only=True)
class EnrichmentParts:
    """What the enrichments need of their analyst."""

    footage: PieceSource
    sound: PieceSource
    database: TenantDatabase
    keyring: Keyring
    clock: Clock
    settings: Settings
    switches: EnrichmentSwitches
    objects: ObjectStorage
    states: DetectionStateStore
    labels: Callable[[CameraKey], frozenset[str] | None]
    corrections: CorrectionCache
    recording_gaps: Callable[[CameraKey, int, int], Sequence[Gap]] = lambda *_: ()
    erased: ErasedTimes = lambda *_: ()
    turns: WorkerTurns | None = None
    """With it, the workers of OCR, speech and embeddings are never in memory together."""


@asynccontextmanager
async def enrichment_runner(parts: EnrichmentParts) -> AsyncIterator[EnrichmentRunner]:
    """Create the runner of all enrichments, and stop their workers afterwards."""
    async with AsyncExitStack() as stack:
        embeddings = list(_embeddings(parts))
        # The worker that holds SigLIP2 for search, unless search has another model or none.
        shared = next(
            (e.workers for e in embeddings if e.models()[0].startswith(DESCRIPTION_MODEL)), None
        )
        declared = [*_text(parts), _audio(parts), *embeddings, _second_detector(parts, shared)]
        footage, database, clock, rules = (
            parts.footage,
            parts.database,
            parts.clock,
            parts.corrections,
        )
        describer = shared or stack.push_async_exit(_pool("embed", DESCRIPTION_MODEL))
        stored_sounds = _pool("stored_sounds", options=_STORED_POOL)
        declared += [
            sound_enrichment(parts.sound, database, clock, _pool("sounds"), stored_sounds),
            face_enrichment(footage, database, parts.keyring, clock, _pool("faces")),
            parcel_enrichment(
                footage,
                database,
                clock,
                describer,
                areas_of=rules.parcel_areas,
                corrections_of=rules.of_camera,
            ),
            _states(parts, describer),
        ]
        declared += (_plugin(parts, name) for name in entry_points(group=ENTRY_POINT_GROUP).names)
        for each in declared:
            each.service.erased = (each.stored_service or each.service).erased = parts.erased
        runner = EnrichmentRunner(declared, models_directory(), parts.clock)
        for pool in runner.pools | runner.stored_pools:
            stack.push_async_exit(pool)  # not entered, because that would start a worker
        yield runner


def _pool(
    kind: str, *names: str, options: PoolOptions = _POOL, turns: WorkerTurns | None = None
) -> WorkerPool[Any, Any]:
    """`Any`: the kind of a worker decides on its tasks."""
    command = enrichment_command(models_directory(), kind, *names)
    return AlternatingPool(command, options, turns) if turns else WorkerPool(command, options)


def _text(parts: EnrichmentParts) -> Iterator[Enrichment]:
    pool = _pool("read", options=_TEXT_POOL, turns=parts.turns)
    store, switches = EnrichmentStore(parts.database), parts.switches
    ocr = OcrService(
        parts.footage,
        parts.clock,
        pool,
        store,
        stored_texts=store.load_ocr_texts,
        is_known_off=switches.is_text_known_off,
    )
    yield Enrichment(
        name="ocr",
        title="OCR",
        service=ocr,
        switch=switches.reads_text,
        share=lambda shares: shares.ocr,
        overload_share=0.01,
        models=lambda: [OCR_MODEL],
        workers=pool,
        feed="windows",
    )
    plates = PlateService(parts.footage, parts.clock, pool, store, switches.masks)
    yield Enrichment(
        name="plates",
        title="reading plates",
        service=plates,
        switch=switches.reads_plates,
        share=lambda shares: shares.plates,
        overload_share=0.02,
        models=lambda: [OCR_MODEL],
        workers=pool,
        feed="tracks",
    )


def _audio(parts: EnrichmentParts) -> Enrichment:
    models, language = models_directory(), parts.settings.site.language
    speech = SpeechModelChoice(models, parts.settings.analysis.speech_model)
    pool = _pool("listen", speech.configured, turns=parts.turns)
    service = AudioService(
        parts.sound,
        parts.clock,
        pool,
        EnrichmentStore(parts.database),
        language=language,
        is_wanted=parts.switches.transcribes,
        find_model=lambda: speech.name,
    )
    return Enrichment(
        name=AUDIO,
        title="audio analysis",
        service=service,
        share=lambda shares: shares.speech,
        models=lambda: [speech.name],
        workers=pool,
        feed="audio",
        stored_service=replace(service, sink=PastAudioStore(parts.database)),
        stored_workers=_pool("loudness", options=_STORED_POOL),
    )


def _states(parts: EnrichmentParts, pool: WorkerPool[Any, Any]) -> Enrichment:
    service = StateService(
        parts.footage,
        parts.clock,
        pool,
        EncryptedStateBoxStore(parts.database, parts.keyring),
        StatePeriodStore(parts.database),
        parts.switches.masks,
        partial(find_reference, DESCRIPTION_MODEL, models_directory()),
        parts.corrections.state_boxes,
        parts.recording_gaps,
    )
    return Enrichment(
        name=STATES,
        title="states",
        service=service,
        share=lambda shares: shares.states,
        overload_share=0.05,
        advance_s=20.0,
        models=lambda: [DESCRIPTION_MODEL],
        workers=pool,
        feed="boxes",
    )


def _embeddings(parts: EnrichmentParts) -> Iterator[Enrichment]:
    """One for similar objects, and one for search by description, unless the first serves both."""
    models, index = models_directory(), SimilarityIndex(parts.database)

    def declare(name: str, title: str, model: str, **options: Any) -> Enrichment:
        pool = _pool("embed", model, turns=parts.turns)
        service = EmbeddingService(parts.footage, parts.clock, pool, index, model, **options)
        return Enrichment(
            name=name,
            title=title,
            service=service,
            models=lambda: [model],
            workers=pool,
            share=lambda shares: shares.embeddings,
            overload_share=0.005,
        )

    if model := parts.settings.analysis.likeness:
        yield declare("embeddings", "embeddings", model, settle_us=_SHORT_SETTLE_US)
    if model and not is_joint_model(model, models):
        yield declare(
            "description_embeddings",
            "embeddings for search by description",
            DESCRIPTION_MODEL,
            is_installed=partial(is_installed, DESCRIPTION_MODEL, models),
            settle_us=_SETTLE_US,
        )


def _second_detector(parts: EnrichmentParts, embedder: WorkerPool[Any, Any] | None) -> Enrichment:
    """It shares the worker that holds SigLIP2 for search, so that the model is loaded once."""
    models = models_directory()
    pool = _pool("strong_look", options=replace(_POOL, max_rss_bytes=3 * 1024**3))
    service = SecondDetectorService(
        footage=parts.footage,
        workers=pool,
        sink=parts.objects,
        states=parts.states,
        clock=parts.clock,
        labels=parts.labels,
        corrections=parts.corrections.of_camera,
        is_installed=partial(is_installed, STRONG_MODEL, models),
        find_embedder=lambda: embedder if is_installed(DESCRIPTION_MODEL, models) else None,
    )
    # `parts.objects` would pass the objects of stored footage on to the live queues.
    writer = WindowWriter(parts.database, PIPELINE_VERSION, rules_of=load_camera_rules)
    return Enrichment(
        name="strong_look",
        title="strong look",
        service=service,
        advance_s=20.0,
        share=lambda shares: shares.second_detector,
        models=lambda: [STRONG_MODEL],
        workers=pool,
        feed="windows",
        stored_service=replace(service, sink=writer),
    )


def parcel_enrichment(
    footage: PieceSource,
    database: TenantDatabase,
    clock: Clock,
    embedder: WorkerPool[Any, Any],
    *,
    areas_of: Callable[[CameraKey], Sequence[ParcelArea]],
    corrections_of: Callable[[CameraKey], Awaitable[CameraCorrections]],
) -> Enrichment:
    """`embedder` holds SigLIP2 for several enrichments. `Any`: it has several tasks."""
    models, rules = models_directory(), CameraRuleStore(database)
    decoder = _pool("grey", options=_STORED_POOL)  # only after a takeover, and for stored footage
    store = ParcelStore(database, load_camera_rules)
    service = ParcelService(
        footage=footage,
        clock=clock,
        embedder=embedder,
        decoder=decoder,
        areas_of=areas_of,
        is_installed=partial(is_installed, DESCRIPTION_MODEL, models),
        masks_of=lambda key: rules.present_masks(*key),
        corrections_of=corrections_of,
        load_objects=partial(read_objects, database),
        sink=store,
    )
    # An area also applies to imported footage from before it was drawn. The worker names a missing
    # model.
    stored = replace(
        service,
        areas_of=lambda key: [replace(each, since_us=0) for each in areas_of(key)],
        is_installed=lambda: True,
    )
    return Enrichment(
        name="parcels",
        title="finding parcels",
        service=service,
        advance_s=20.0,
        share=lambda shares: shares.parcels,
        overload_share=0.02,
        models=lambda: [DESCRIPTION_MODEL],
        workers=decoder,
        feed="windows",
        stored_service=stored,
    )


def _plugin(parts: EnrichmentParts, name: str) -> Enrichment:
    """Its first failure shows in Health, because one that hangs takes minutes for each."""
    pool = _pool("tag", name, options=_PLUGIN_POOL)
    service = TagService(
        parts.footage,
        parts.clock,
        pool,
        EnrichmentStore(parts.database).add_tags,
        parts.switches.masks,
        lambda model: is_installed(model, models_directory()),
        settle_us=_SHORT_SETTLE_US,
    )
    return Enrichment(
        name=f"plugin:{name}",
        title=f"plug-in {name}",
        service=service,
        max_failures=1,
        share=lambda _: service.options.core_share,
        overload_share=0.005,
        models=lambda: [service.options.model],
        workers=pool,
    )
