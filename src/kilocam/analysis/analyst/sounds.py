"""Declares the enrichment that recognises sounds."""

from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import override

from kilocam.analysis import AnalysisSummary, PieceSource, WorkerPool, models_directory
from kilocam.analysis.enrichments.audio.service import SOUND_OPTIONS, AudioService
from kilocam.analysis.enrichments.audio.sound_events import MAX_PAUSE_US
from kilocam.analysis.enrichments.audio.types import AudioOutcome, AudioTask
from kilocam.analysis.enrichments.declaration import Enrichment
from kilocam.analysis.models.install_state import install_problem
from kilocam.analysis.models.manifest import SOUND_MODEL, has_sound_model
from kilocam.core import CameraKey, Clock
from kilocam.core.database import TenantDatabase
from kilocam.core.failures import task_failure
from kilocam.core.types.object_classes import SOUND
from kilocam.events.store.enrichments import SoundStore
from kilocam.events.store.past_enrichments import PastAudioStore

SOUNDS = "sounds"
_TITLE = "sound recognition"
_FAILURE_VALID_S = 30.0


@dataclass(eq=False, kw_only=True)
class SoundService(AudioService):
    """Without its model no camera gets turns, and answers say that nobody listened."""

    models: Path
    _has_model: bool = field(init=False, default=False)
    _audible: set[CameraKey] = field(init=False, default_factory=set)

    def __post_init__(self) -> None:
        super().__post_init__()
        self.is_wanted = self._can_listen

    async def _can_listen(self, _key: CameraKey) -> bool:
        return self._has_model

    @override
    def is_available(self) -> bool:
        """A failed installation shows in Health. A model that was removed is not wanted."""
        self._has_model = has_sound_model(self.models)
        is_missed = self._audible and not self._has_model
        if is_missed and (problem := install_problem(SOUND_MODEL, self.models)):
            task_failure(_TITLE, "models").report(problem, valid_s=_FAILURE_VALID_S)
        return True

    @override
    def on_analysed(self, summary: AnalysisSummary) -> None:
        if summary.has_audio:
            self._audible.add(summary.key)
            summary = replace(summary, has_audio=self._has_model)
        else:
            self._audible.discard(summary.key)
        super().on_analysed(summary)

    @override
    def dropped(self, partition: int) -> None:
        super().dropped(partition)
        self._audible = {each for each in self._audible if not each.is_in(partition)}

    @override
    def disabled_of(self, key: CameraKey) -> frozenset[str]:
        return frozenset([SOUND] if key in self._audible and not self._has_model else ())


def sound_enrichment(
    footage: PieceSource,
    database: TenantDatabase,
    clock: Clock,
    pool: WorkerPool[AudioTask, AudioOutcome],
    stored_pool: WorkerPool[AudioTask, AudioOutcome],
) -> Enrichment:
    """It runs for each camera with audio, also if its speech is not transcribed.

    `stored_pool` has a low priority, because `pool` comes even before object detection.
    """
    store, models = SoundStore(database), models_directory()
    service = SoundService(
        footage, clock, pool, store, SOUND_OPTIONS, models=models, find_model=lambda: SOUND_MODEL
    )
    past = PastAudioStore(database, MAX_PAUSE_US)
    return Enrichment(
        name=SOUNDS,
        title=_TITLE,
        service=service,
        share=lambda shares: shares.speech / 2,
        models=lambda: [SOUND_MODEL],
        workers=pool,
        feed="audio",
        stored_service=AudioService(
            footage, clock, stored_pool, past, find_model=service.find_model
        ),
        stored_workers=stored_pool,
    )
