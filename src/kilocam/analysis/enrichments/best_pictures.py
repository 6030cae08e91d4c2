"""Selects the best picture of each event, for enrichments that look at one object.

An event gets a request when it opens, and another when a much better picture of its object appears.
"""

from abc import abstractmethod
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from typing import override

from kilocam.analysis.enrichments.declaration import EnrichmentService
from kilocam.analysis.enrichments.work_queue import WorkQueue
from kilocam.core import CameraKey, Window
from kilocam.core.cache import Cache
from kilocam.core.types.object_classes import label_precision
from kilocam.events.kinds.analysis_results import Contribution
from kilocam.events.kinds.stored_analysis import StoredAnalysis, StoredEvent

MAX_WAITING = 1_000
MAX_KNOWN_EVENTS = 50_000
"""Events whose result is remembered. Older events are treated as new."""
MIN_QUALITY_GAIN = 1.5
"""An event gets a new request when the quality of its best picture rises by this factor ..."""
MIN_SCORE_GAIN = 0.1
"""... or, if that was not measured, when the detection score rises by this much."""

_Rank = tuple[int, float, float]


@dataclass(frozen=True, slots=True, kw_only=True)
class BestPicture:
    """A picture of an event's object that waits."""

    window: Window
    contribution: Contribution
    requested_us: int = 0
    """When the event began to wait, on the monotonic clock."""

    @property
    def key(self) -> CameraKey:
        """The camera."""
        return self.window.key

    @property
    def score(self) -> float:
        """Detection score of the best picture."""
        return self.contribution.best.score

    @property
    def rank(self) -> _Rank:
        """Precision of the label, and quality and score of the best picture."""
        return label_precision(self.contribution.label), self.contribution.best.quality, self.score


class BestPictureQueue(WorkQueue[BestPicture]):
    """Requests in order of arrival, one for each event."""

    def __init__(self, counts: Counter[str], most: int = MAX_WAITING) -> None:
        super().__init__(counts, lambda each: each.contribution.event_id, max_size=most)
        self._known = Cache[str, _Rank](MAX_KNOWN_EVENTS)
        """Rank of the picture that has a result, by event."""

    def add(self, request: BestPicture) -> None:
        """Add a request if the event has no result yet or the picture is much better."""
        event = request.contribution.event_id
        known, before = self._known.get(event), self.get(request.key, event)
        if known is not None and not _is_much_better(request.rank, known):
            return
        if before is not None:
            if request.rank <= before.rank:
                return
            request = replace(request, requested_us=before.requested_us)
        self.put(request, request.requested_us)

    def take(self, requested_until_us: int | None = None) -> BestPicture | None:
        """Remove and return the oldest request, unless it is newer than a time."""
        oldest = next(self.ready(), None)
        if oldest is None or (requested_until_us or oldest.requested_us) < oldest.requested_us:
            return None
        return self.remove(oldest)

    def mark_saved(self, request: BestPicture) -> None:
        """Remember that the result is stored."""
        self._known.put(request.contribution.event_id, request.rank)


def _is_much_better(rank: _Rank, known: _Rank) -> bool:
    (precision, quality, score), (known_precision, known_quality, known_score) = rank, known
    if precision != known_precision:
        return precision > known_precision
    if quality:
        return quality >= known_quality * MIN_QUALITY_GAIN
    return not known_quality and score >= known_score + MIN_SCORE_GAIN


@dataclass(eq=False)
class BestPictureService(EnrichmentService[BestPicture]):
    """Base of the enrichments that look at the best picture of each event."""

    settle_us: int = field(default=0, kw_only=True)
    """A request waits so long for a better picture, which saves a dear model a second run."""

    def __post_init__(self) -> None:
        self._queue = BestPictureQueue(self.counts)
        self.queues = (self._queue,)

    def wants(self, _contribution: Contribution, /) -> bool:
        """Whether an object gets a request."""
        return True

    def has_result(self, _event: StoredEvent, /) -> bool:
        """Whether an earlier analyst has stored the result; else storing must be repeatable."""
        return False

    @abstractmethod
    async def enrich(self, request: BestPicture) -> None:
        """Compute, store and count the result."""

    @override
    def add_objects(self, window: Window, objects: Sequence[Contribution]) -> None:
        now_us = self.clock.monotonic_us()
        for each in filter(self.wants, objects):
            self._queue.add(BestPicture(window=window, contribution=each, requested_us=now_us))
        if self._queue:
            self.wake.set()

    @override
    def catch_up(self, stored: StoredAnalysis) -> Iterator[None]:
        for each in stored.events:
            if self.wants(each.contribution) and not self.has_result(each):
                self.add_objects(each.window, [each.contribution])
                yield

    @override
    async def take(self) -> BestPicture | None:
        return self._queue.take(self.clock.monotonic_us() - self.settle_us)

    @override
    async def run(self, request: BestPicture) -> None:
        await self.enrich(request)
        self._queue.mark_saved(request)
