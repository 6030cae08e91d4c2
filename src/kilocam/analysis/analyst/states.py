"""Wires the enrichment that follows the states of taught boxes."""

from collections.abc import Awaitable, Callable, Sequence
from functools import partial
from pathlib import Path

from kilocam.analysis import ModelError, PieceSource, WorkerPool, load_manifest, models_directory
from kilocam.analysis.enrichments.declaration import Enrichment
from kilocam.analysis.enrichments.states.engine import BoxView, BoxViewTask
from kilocam.analysis.enrichments.states.service import StateService
from kilocam.analysis.models.manifest import is_installed
from kilocam.core import CameraKey, Clock, Gap
from kilocam.core.database import TenantDatabase
from kilocam.core.types.camera_rules import Redactions
from kilocam.events.kinds.model_states import DESCRIPTION_MODEL
from kilocam.events.kinds.state_boxes import StateBox
from kilocam.events.visual_search.states.encrypted_examples import EncryptedStateBoxStore
from kilocam.events.visual_search.states.period_store import StatePeriodStore
from kilocam.fleet import Keyring

STATES = "states"


def state_enrichment(
    footage: PieceSource,
    database: TenantDatabase,
    clock: Clock,
    masks_of: Callable[[CameraKey], Awaitable[Redactions]],
    pool: WorkerPool[BoxViewTask, BoxView],
    *,
    keyring: Keyring,
    boxes_of: Callable[[CameraKey], Sequence[StateBox]],
    gaps_of: Callable[[CameraKey, int, int], Sequence[Gap]],
) -> Enrichment:
    """`pool` is the worker that holds SigLIP2."""
    boxes = EncryptedStateBoxStore(database, keyring)
    service = StateService(
        footage,
        clock,
        pool,
        boxes,
        StatePeriodStore(database),
        masks_of,
        partial(_find_model, models_directory()),
        boxes_of,
        gaps_of,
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


def _find_model(models: Path) -> str:
    if not is_installed(DESCRIPTION_MODEL, models):
        return ""  # quicker than the error, which lists all models
    try:
        return load_manifest(DESCRIPTION_MODEL, models).reference
    except ModelError:
        return ""
