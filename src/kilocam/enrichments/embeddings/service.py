"""Selects objects for embedding, runs the model and stores the vectors.

An event gets an embedding when it opens, and another when a much better picture of its object
appears. Requests come from stored results, of live analysis and of back-fill.
One worker embeds pictures for a share of one core. The queue is bounded: when it is full, the
oldest request is dropped and counted.
"""

import asyncio
import logging
from collections import Counter, OrderedDict
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from typing import ClassVar, Protocol

from kilocam.analysis.errors import FootageError, ModelError, WorkerError
from kilocam.analysis.interfaces import AnalysisSummary, TaskWorkers
from kilocam.analysis.pictures import PieceSource
from kilocam.analysis.retry import FAILED, Retry, read_footage
from kilocam.analysis.throttled_service import ThrottledService
from kilocam.core import Clock, Window
from kilocam.core.cache import Cache
from kilocam.core.types.analysis_results import (
    Contribution,
    EmbeddingOutcome,
    ObjectEmbedding,
    ResultDeferred,
    ResultRejected,
)
from kilocam.core.types.object_classes import label_precision
from kilocam.enrichments.embeddings.types import ObjectEmbeddingTask

_log = logging.getLogger(__name__)
MAX_WAITING = 1_000
MAX_KNOWN_EVENTS = 50_000
"""Events whose embedding is remembered. Older events are treated as new."""
MIN_QUALITY_GAIN = 1.5
"""An event gets a new embedding when the quality of its best picture rises by this factor ..."""
MIN_SCORE_GAIN = 0.1
"""... or, if that was not measured, when the detection score rises by this much."""


class EmbeddingStorage(Protocol):
    """Stores embeddings; implemented over `events.SimilarityIndex`."""

    async def save(self, embedding: ObjectEmbedding) -> None:
        """Store an embedding. It replaces the event's earlier one by the same model.

        Raises:
            ResultDeferred: The database cannot store embeddings now; the message says why.
            ResultRejected: This embedding cannot be stored.
        """
        ...


@dataclass(frozen=True, slots=True, kw_only=True)
class EmbeddingOptions:
    """CPU share and limits of embedding."""

    core_share: float = 0.1
    """Share of one core."""
    min_core_share: float = 0.005
    """Share of one core while detection is overloaded."""
    settle_us: int = 0
    """A request waits so long for a better picture, which saves a dear model a second run."""
    read_us: int = 600_000
    """Length of footage to fetch, from the time of the picture."""
    read_timeout_s: float = 10.0


_Rank = tuple[int, float, float]


@dataclass(frozen=True, slots=True, kw_only=True)
class EmbeddingRequest:
    """A picture of an event's object that waits for embedding."""

    window: Window
    contribution: Contribution
    requested_us: int = 0
    """When the event began to wait, on the monotonic clock."""

    @property
    def score(self) -> float:
        """Detection score of the best picture."""
        return self.contribution.best.score

    @property
    def rank(self) -> _Rank:
        """Precision of the label, and quality and score of the best picture."""
        return label_precision(self.contribution.label), self.contribution.best.quality, self.score


class EmbeddingQueue:
    """Requests in order of arrival, one for each event. Does no I/O."""

    def __init__(self, counts: Counter[str], most: int = MAX_WAITING) -> None:
        self._counts = counts
        self._most = most
        self._waiting: OrderedDict[str, EmbeddingRequest] = OrderedDict()
        self._known = Cache[str, _Rank](MAX_KNOWN_EVENTS)
        """Rank of the picture that was embedded, by event."""

    def __len__(self) -> int:
        return len(self._waiting)

    def add(self, request: EmbeddingRequest) -> None:
        """Add a request if the event has no embedding yet or the picture is much better."""
        event = request.contribution.event_id
        known, before = self._known.get(event), self._waiting.get(event)
        if known is not None and not _is_much_better(request.rank, known):
            return
        if before is not None:
            if request.rank <= before.rank:
                return
            request = replace(request, requested_us=before.requested_us)
        self._counts["wished"] += 1
        self._counts["replaced"] += before is not None
        self._waiting[event] = request  # keeps the place of the request it replaces
        if len(self._waiting) > self._most:
            self._waiting.popitem(last=False)
            self._counts["crowded_out"] += 1

    @property
    def oldest_us(self) -> int:
        """When the oldest request began to wait; 0 without one."""
        return next((each.requested_us for each in self._waiting.values()), 0)

    def take(self) -> EmbeddingRequest | None:
        """Remove and return the oldest request."""
        return self._waiting.popitem(last=False)[1] if self._waiting else None

    def mark_saved(self, request: EmbeddingRequest) -> None:
        """Remember that the embedding is stored."""
        self._known.put(request.contribution.event_id, request.rank)


def _is_much_better(rank: _Rank, known: _Rank) -> bool:
    (precision, quality, score), (known_precision, known_quality, known_score) = rank, known
    if precision != known_precision:
        return precision > known_precision
    if quality:
        return quality >= known_quality * MIN_QUALITY_GAIN
    return not known_quality and score >= known_score + MIN_SCORE_GAIN


@dataclass(slots=True)
class EmbeddingService(ThrottledService[EmbeddingRequest]):
    """Embeds the objects of stored windows. An `AnalysisObserver`."""

    name: ClassVar[str] = "embeddings"
    footage: PieceSource
    workers: TaskWorkers[ObjectEmbeddingTask, EmbeddingOutcome]
    sink: EmbeddingStorage
    clock: Clock
    options: EmbeddingOptions = field(default_factory=EmbeddingOptions)
    counts: Counter[str] = field(default_factory=Counter)
    """Requests (`wished`) end as `replaced`, `crowded_out`, `unreadable`, `failed`, `refused`,
    `unkept` or `kept`. `cost_us` is a total."""
    problem: str = ""
    """Why no embeddings are stored; empty if they are."""
    _key_frames_only: bool = field(init=False, default=False)
    _queue: EmbeddingQueue = field(init=False)
    _wake: asyncio.Event = field(init=False, default_factory=asyncio.Event)
    _retry: Retry = field(init=False)

    def __post_init__(self) -> None:
        self._queue = EmbeddingQueue(self.counts)
        self._retry = Retry(self.options.read_timeout_s)

    def looked(self, summary: AnalysisSummary) -> None:
        """Note whether detection is overloaded."""
        self._key_frames_only = summary.key_frames_only

    def dropped(self, partition: int) -> None:
        """Keep the requests: the new owner of the partition does not have them."""

    def add_objects(self, window: Window, objects: Sequence[Contribution]) -> None:
        """Queue the objects of a stored window."""
        now_us = self.clock.monotonic_us()
        for each in objects:
            self._queue.add(EmbeddingRequest(window=window, contribution=each, requested_us=now_us))
        if self._queue:
            self._wake.set()

    @property
    def _core_share(self) -> float:
        return self.options.min_core_share if self._key_frames_only else self.options.core_share

    async def _next_request(self) -> EmbeddingRequest | None:
        wait_us = self._queue.oldest_us + self.options.settle_us - self.clock.monotonic_us()
        if self._queue and wait_us > 0:
            await asyncio.sleep(wait_us / 1e6)
        return self._queue.take()

    async def _process(self, request: EmbeddingRequest) -> int | None:
        """Embed and store. Returns the CPU time, or None after a failure."""
        try:
            outcome = await self._embed(request)
        except FootageError:
            self.counts["unreadable"] += 1
        except WorkerError as error:
            self.counts["failed"] += 1
            _log.warning("embedding failed, the picture is skipped: %s", error)
        except ModelError as error:
            self.counts["failed"] += 1
            await self._pause(error)
        else:
            self.counts["cost_us"] += outcome.cost_us
            await self._store(request, outcome)
            return outcome.cost_us
        return None

    async def _embed(self, request: EmbeddingRequest) -> EmbeddingOutcome:
        best, key = request.contribution.best, request.window.key
        to_us = best.at_us + self.options.read_us
        footage = await read_footage(
            self.footage, key, best.at_us, to_us, self.options.read_timeout_s
        )
        return await self.workers.do(
            ObjectEmbeddingTask(key=key, at_us=best.at_us, box=best.box, footage=footage)
        )

    async def _store(self, request: EmbeddingRequest, outcome: EmbeddingOutcome) -> None:
        embedding = ObjectEmbedding(
            window=request.window,
            event_id=request.contribution.event_id,
            label=request.contribution.label,
            at_us=request.contribution.best.at_us,
            model=outcome.model,
            vector=outcome.vector,
        )
        try:
            stored = await self._retry.attempt_repeatedly(
                "storing an embedding", lambda: self.sink.save(embedding)
            )
        except ResultDeferred as error:
            self.counts["unkept"] += 1
            await self._pause(error)
        except ResultRejected as error:
            self.counts["refused"] += 1
            _log.warning("camera %s: an embedding was not stored: %s", request.window.camera, error)
        else:
            if stored is FAILED:
                self.counts["unkept"] += 1
                return
            self.counts["kept"] += 1
            self.problem = ""
            self._queue.mark_saved(request)
