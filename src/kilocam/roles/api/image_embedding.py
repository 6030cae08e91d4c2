"""Embeds uploaded pictures for similarity search, in a worker process that stops when idle."""

import asyncio
import logging
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from kilocam.analysis import (
    EmbeddingOutcome,
    FootageError,
    ImageEmbeddingPool,
    ImageEmbeddingTask,
    ModelError,
    PoolOptions,
    WorkerError,
    models_directory,
    worker_command,
)
from kilocam.core.types.geometry import Box
from kilocam.events import EncodeImage, EventsUnavailable, InvalidEventRequest

_log = logging.getLogger(__name__)
_OPTIONS = PoolOptions(workers=1, task_s=10.0)
IDLE_S = 120.0
"""The worker stops after one to two times this long without a picture."""


class ImageEncoder:
    """Embeds pictures. The first picture starts the worker and waits for it."""

    def __init__(self, pool: ImageEmbeddingPool, idle_s: float = IDLE_S) -> None:
        self.pool = pool
        self._idle_s = idle_s
        self._used = asyncio.Event()

    async def encode(self, data: bytes, box: Box) -> EmbeddingOutcome:
        """Embed a part of a picture.

        Raises:
            InvalidEventRequest: The file cannot be decoded.
            EventsUnavailable: The model or its worker does not work.
        """
        try:
            return await self.pool.do(ImageEmbeddingTask(data=data, box=box))
        except FootageError as error:
            raise InvalidEventRequest(str(error)) from None
        except ModelError as error:
            raise EventsUnavailable(f"search by picture does not work: {error}") from None
        except WorkerError as error:
            _log.warning("embedding an uploaded picture failed: %s", error)
            raise EventsUnavailable(
                "the picture could not be processed; try again, or save it in another format"
            ) from None
        finally:
            self._used.set()

    async def stop_when_idle(self) -> None:
        """Stop the worker whenever it is idle, until cancelled."""
        while True:
            await self._used.wait()
            while self._used.is_set():
                self._used.clear()
                await asyncio.sleep(self._idle_s)
            await self.pool.stop_idle()


@asynccontextmanager
async def image_encoder(reference: str) -> AsyncIterator[EncodeImage]:
    """Create an encoder with the model that embeds objects, and stop its worker afterwards."""
    if not reference:
        yield _disabled
        return
    command = worker_command(models_directory(), "embed_picture", reference)
    encoder = ImageEncoder(ImageEmbeddingPool(command, _OPTIONS))
    stopping = asyncio.create_task(encoder.stop_when_idle())
    try:
        yield encoder.encode
    finally:
        stopping.cancel()
        await asyncio.wait([stopping])
        await encoder.pool.__aexit__()


async def _disabled(_data: bytes, _box: Box) -> EmbeddingOutcome:
    raise EventsUnavailable("similarity search is disabled; set analysis.likeness to a model")
