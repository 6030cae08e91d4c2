"""Embeds the best picture of each event, and stores the vector."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Protocol, override

from kilocam.analysis.enrichments.best_pictures import BestPicture, BestPictureService
from kilocam.analysis.enrichments.embeddings.types import ObjectEmbeddingTask
from kilocam.analysis.interfaces import TaskWorkers
from kilocam.events.kinds.analysis_results import EmbeddingOutcome, ObjectEmbedding
from kilocam.events.kinds.stored_analysis import StoredEvent


class EmbeddingStorage(Protocol):
    """Stores embeddings; implemented over `events.SimilarityIndex`."""

    async def save(self, embedding: ObjectEmbedding) -> None:
        """Store an embedding. It replaces the event's earlier one by the same model.

        Raises:
            ResultDeferred: The database cannot store embeddings now; the message says why.
            ResultRejected: This embedding cannot be stored.
        """


@dataclass(eq=False)
class EmbeddingService(BestPictureService):
    """Requests (`wished`) end as `replaced`, `crowded_out`, `kept` or a `Failure`.

    What it has no time for, an API server embeds when somebody searches.
    """

    workers: TaskWorkers[ObjectEmbeddingTask, EmbeddingOutcome]
    sink: EmbeddingStorage
    model: str = ""
    """Name or reference of the workers' model."""
    is_installed: Callable[[], bool] = lambda: True
    """For an optional model; the absence of another one is a problem."""

    @override
    def is_available(self) -> bool:
        return self.is_installed()

    @override
    def has_result(self, event: StoredEvent) -> bool:
        return any(self.model in (each, each.partition("@")[0]) for each in event.embedded_by)

    @override
    async def enrich(self, request: BestPicture) -> None:
        key, found, best = request.key, request.contribution, request.contribution.best
        footage = await self.read_picture(key, best.at_us)
        task = ObjectEmbeddingTask(key=key, at_us=best.at_us, box=best.box, footage=footage)
        outcome = await self.compute(self.workers, task)
        self.check_not_erased(key, best.at_us)
        embedding = ObjectEmbedding(
            window=request.window,
            event_id=found.event_id,
            label=found.label,
            at_us=best.at_us,
            model=outcome.model,
            vector=outcome.vector,
        )
        await self.store("storing an embedding", lambda: self.sink.save(embedding))
        self.counts["kept"] += 1
