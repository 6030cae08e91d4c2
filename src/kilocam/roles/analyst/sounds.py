"""Declares the enrichment that recognises sounds."""

import asyncio
from pathlib import Path

from kilocam.analysis import PieceSource, WorkerPool, models_directory
from kilocam.analysis.models.install_state import install_problem
from kilocam.analysis.models.manifest import FORMER_SOUND_MODEL, SOUND_MODEL, has_sound_model
from kilocam.core import CameraKey, Clock
from kilocam.core.failures import task_failure
from kilocam.database import TenantDatabase
from kilocam.enrichments.audio.service import SOUND_OPTIONS, AudioService
from kilocam.enrichments.audio.types import AudioOutcome, AudioTask
from kilocam.enrichments.declaration import Enrichment
from kilocam.events.store.enrichments import SoundStore

_TITLE = "sound recognition"
_FAILURE_VALID_S = 30.0


def sound_enrichment(
    footage: PieceSource,
    database: TenantDatabase,
    clock: Clock,
    pool: WorkerPool[AudioTask, AudioOutcome],
) -> Enrichment:
    """It runs for each camera with audio, also if its speech is not transcribed."""
    models = models_directory()

    async def has_model(_key: CameraKey) -> bool:
        if not (is_installed := has_sound_model(models)):
            await asyncio.to_thread(_report_missing_model, models)
        return is_installed

    service = AudioService(footage, clock, pool, SoundStore(database), SOUND_OPTIONS, has_model)
    return Enrichment(
        name="sounds", title=_TITLE, service=service, share=lambda shares: shares.speech / 2,
        models=lambda: [SOUND_MODEL, FORMER_SOUND_MODEL], workers=pool,
    )  # fmt: skip


def _report_missing_model(models: Path) -> None:
    """A failed installation shows in Health. A model that was removed is not wanted."""
    if problem := install_problem(SOUND_MODEL, models):
        task_failure(_TITLE, "models").report(problem, valid_s=_FAILURE_VALID_S)
