"""Embeds new objects for search by description, whenever the model for it is installed."""

import asyncio
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import ClassVar

from typing_extensions import override

from kilocam.analysis import Contribution, PieceSource, PoolOptions, worker_command
from kilocam.analysis.models.manifest import is_installed
from kilocam.core import Clock, Window
from kilocam.core.types.model_states import DESCRIPTION_MODEL
from kilocam.enrichments.embeddings.image_model import is_joint_model
from kilocam.enrichments.embeddings.service import (
    EmbeddingOptions,
    EmbeddingRequest,
    EmbeddingService,
    EmbeddingStorage,
)
from kilocam.enrichments.pools import ObjectEmbeddingPool

_OPTIONS = EmbeddingOptions(settle_us=8_000_000)
_POOL_OPTIONS = PoolOptions(workers=1, start_s=300.0, task_s=120.0)
_CHECK_S = 15.0
"""The worker of a removed model stops within this time."""


class DescriptionEmbeddings(EmbeddingService):
    """What it has no time for, an API server embeds when somebody searches."""

    name: ClassVar[str] = "embeddings for search by description"

    def __init__(
        self, models: Path, footage: PieceSource, sink: EmbeddingStorage, clock: Clock
    ) -> None:
        command = worker_command(models, "embed", DESCRIPTION_MODEL)
        self.pool = ObjectEmbeddingPool(command, _POOL_OPTIONS)
        self._models = models
        super().__init__(footage, self.pool, sink, clock, _OPTIONS)

    @override
    def add_objects(self, window: Window, objects: Sequence[Contribution]) -> None:
        """Queue the objects of a stored window, if the model is installed."""
        if objects and self._is_installed():
            super().add_objects(window, objects)

    @override
    async def _process(self, request: EmbeddingRequest) -> int | None:
        return await super()._process(request) if self._is_installed() else 0

    @override
    async def _wait_for_request(self) -> None:
        with suppress(TimeoutError):
            async with asyncio.timeout(_CHECK_S):
                await self._wake.wait()
        if not self._is_installed():
            self.problem = ""
            await self.pool.stop_idle()

    def _is_installed(self) -> bool:
        return is_installed(DESCRIPTION_MODEL, self._models)


def needs_description_embeddings(appearance_model: str, models: Path) -> bool:
    """Whether embeddings are switched on, and their model does not embed texts itself."""
    return bool(appearance_model) and not is_joint_model(appearance_model, models)
