"""Declares the enrichment that finds parcels."""

from collections.abc import Awaitable, Callable, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from kilocam.analysis import PieceSource, PoolOptions, WorkerPool, models_directory
from kilocam.analysis.detection.corrections import CameraCorrections
from kilocam.analysis.enrichments.declaration import Enrichment
from kilocam.analysis.enrichments.parcels.service import ParcelService
from kilocam.analysis.enrichments.worker import enrichment_command
from kilocam.analysis.models.manifest import is_installed
from kilocam.core import CameraKey, Clock
from kilocam.core.database import TenantDatabase
from kilocam.core.types.camera_rules import ParcelArea
from kilocam.events.backfill.skipped_windows import read_objects
from kilocam.events.kinds.model_states import DESCRIPTION_MODEL
from kilocam.events.store.lasting_events import ParcelStore
from kilocam.fleet.rules import CameraRuleStore, load_camera_rules

_DECODER = PoolOptions(workers=1, idle_s=60.0, start_s=300.0, task_s=120.0)
"""It works only after a takeover, and for stored footage."""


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
    decoder = WorkerPool[Any, Any](enrichment_command(models, "grey"), _DECODER)

    store = ParcelStore(database, load_camera_rules)
    service = ParcelService(
        footage=footage,
        clock=clock,
        embedder=embedder,
        decoder=decoder,
        areas_of=areas_of,
        is_installed=partial(is_installed, DESCRIPTION_MODEL, models),
        masks_of=lambda key: rules.masks(*key),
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
