"""Embeds the texts of searches in a worker process, if the embedding model is a joint one."""

import logging
import time
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager

from kilocam.analysis import (
    EmbeddingOutcome,
    ModelError,
    PoolOptions,
    TextEmbeddingPool,
    TextEmbeddingTask,
    WorkerError,
    load_manifest,
    models_directory,
    worker_command,
)

_log = logging.getLogger(__name__)
_OPTIONS = PoolOptions(workers=1, task_s=5.0)
RETRY_S = 15.0
"""After a failure, searches match only words for this long."""


class TextEncoder:
    """Embeds texts. The first search starts the worker and waits for it."""

    def __init__(
        self, pool: TextEmbeddingPool, now_s: Callable[[], float] = time.monotonic
    ) -> None:
        self.pool = pool
        self._now_s = now_s
        self._paused_until_s = now_s()

    async def encode(self, text: str) -> EmbeddingOutcome | None:
        """Embed a text. Returns None after a failure, which is logged."""
        if self._now_s() < self._paused_until_s:
            return None
        try:
            return await self.pool.do(TextEmbeddingTask(text=text))
        except (ModelError, WorkerError) as error:
            self._paused_until_s = self._now_s() + RETRY_S
            _log.warning("text embedding failed, searches match only words: %s", error)
            return None


@asynccontextmanager
async def text_encoder(reference: str) -> AsyncIterator[TextEncoder | None]:
    """Create the encoder and stop its worker afterwards; None if the model is not a joint one."""
    if not reference or not _is_joint_model(reference):
        yield None
        return
    pool = TextEmbeddingPool(worker_command(models_directory(), "embed_text", reference), _OPTIONS)
    try:
        yield TextEncoder(pool)
    finally:
        await pool.__aexit__()


def _is_joint_model(reference: str) -> bool:
    try:
        vectors = load_manifest(reference, models_directory()).vectors
    except ModelError as error:
        _log.warning("no text embedding, searches match only words: %s", error)
        return False
    return vectors is not None and bool(vectors.text)
