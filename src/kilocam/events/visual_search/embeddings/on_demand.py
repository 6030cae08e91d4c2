"""Makes the embeddings that a search misses, and stores them.

A search leaves a request with the events that it lacks. One worker serves the tenants in turn, and
of each tenant the newest request first. A request ends soon after its search was last repeated, so
that nobody's CPU works for a search that was given up.
"""

import asyncio
import logging
from collections import OrderedDict, deque
from collections.abc import Sequence
from contextlib import AbstractAsyncContextManager
from dataclasses import dataclass, field, replace
from typing import Protocol

from kilocam.core import Clock, KilocamError, Window
from kilocam.core.background import in_background, wait_for_event
from kilocam.core.database import TenantDatabase
from kilocam.core.tasks import supervise
from kilocam.events.errors import EventsNotFound
from kilocam.events.kinds.analysis_results import EmbeddingOutcome, ObjectEmbedding, ResultRejected
from kilocam.events.search.event_queries import EventQueries
from kilocam.events.search.similarity import SimilarityIndex
from kilocam.events.types import EmbeddingProgress, Event, EventFilter
from kilocam.events.visual_search.embeddings.missing import (
    MAX_LISTED,
    EventWithoutEmbedding,
    MissingEmbeddingFinder,
)

_log = logging.getLogger(__name__)

REQUEST_LIFETIME_US = 30_000_000
MAX_REQUESTS_PER_TENANT = 4
"""More drop the oldest."""
UNREADABLE_US = 600_000_000
"""An event without a picture is tried again after this time: its machine may have been away."""
MAX_UNREADABLE = 20_000
"""Events of one tenant and model that are remembered so."""
PAUSE_US = 15_000_000
"""After a model has failed, it is not tried for this time."""


class EventEmbedder(Protocol):
    """Runs embedding models on the footage of events."""

    def appearance_model(self) -> str:
        """Reference of the model that embeds every object; empty if there is none."""

    def description_model(self) -> str:
        """Reference of the model that embeds objects and texts; empty if there is none."""

    async def embed(self, tenant: str, event: Event, model: str, /) -> EmbeddingOutcome | None:
        """Embed the object of an event; None if its picture cannot be read.

        Raises:
            EventsUnavailable: the model does not work.
        """


@dataclass(slots=True)
class _Request:
    model: str
    events: deque[EventWithoutEmbedding]
    until_us: int
    done: asyncio.Event = field(default_factory=asyncio.Event)
    settled: set[str] = field(default_factory=set)
    """The events that have got an embedding, or cannot get one."""


@dataclass(frozen=True, slots=True, eq=False)
class _Counting:
    """A search that looks for missing embeddings, and the events that are settled meanwhile."""

    tenant: str
    model: str
    settled: set[str] = field(default_factory=set)


@dataclass(frozen=True, slots=True)
class EmbeddingOrder:
    """What one search waits for."""

    _request: _Request
    _missing: EmbeddingProgress
    _counted: frozenset[str]

    @property
    def has_progress(self) -> bool:
        """Whether an event was dealt with."""
        return bool(self._request.settled)

    @property
    def progress(self) -> EmbeddingProgress:
        """How many events are left."""
        settled = len(self._counted & self._request.settled)
        return replace(self._missing, unchecked=self._missing.unchecked - settled)

    @property
    def pending(self) -> frozenset[str]:
        """The ids of the events that may still get an embedding."""
        return frozenset() if self._request.done.is_set() else self._counted - self._request.settled

    def withdraw(self) -> None:
        """End the request after the present event: its worker takes CPU time from live analysis."""
        self._request.until_us = 0

    async def wait(self, longest_s: float) -> None:
        """Wait until the request has ended, or for a time."""
        await wait_for_event(self._request.done, longest_s)


class OnDemandEmbeddings:
    """The requests of one API server."""

    def __init__(self, database: TenantDatabase, embedder: EventEmbedder, clock: Clock) -> None:
        self.embedder = embedder
        self._clock = clock
        self._finder = MissingEmbeddingFinder(database, clock)
        self._index = SimilarityIndex(database, clock)
        self._events = EventQueries(database, clock)
        self._requests: OrderedDict[str, deque[_Request]] = OrderedDict()
        """By tenant, whose turn is next first."""
        self._unreadable: dict[tuple[str, str], dict[str, tuple[EventWithoutEmbedding, int]]] = {}
        """By tenant and model, then by id: the event, and when to try it again."""
        self._failures: dict[str, tuple[str, int]] = {}
        """By model: why it failed, and when to try it again."""
        self._countings: set[_Counting] = set()
        self._wake = asyncio.Event()

    def problem(self, model: str) -> str:
        """Why a model makes no embeddings now; empty if it does."""
        text, until_us = self._failures.get(model, ("", 0))
        return text if self._clock.monotonic_us() < until_us else ""

    async def order_missing(
        self,
        tenant: str,
        model: str,
        wanted: EventFilter,
        first: Sequence[Event] = (),
        earlier: Sequence[EventFilter] = (),
    ) -> EmbeddingOrder:
        """Request the embeddings that the events of a filter lack: `first`, then the newest.

        `earlier` has the same filter for further times.

        Raises:
            EventsUnavailable: the database cannot be reached.
        """
        unreadable = self._unreadable_events(tenant, model)
        counting = _Counting(tenant, model)
        self._countings.add(counting)
        try:
            missing = await self._finder.find(tenant, model, wanted, set(unreadable), earlier)
        finally:
            self._countings.remove(counting)
        unreadable = self._unreadable_events(tenant, model)
        progress = EmbeddingProgress(
            unchecked=missing.count,
            is_whole=missing.is_whole,
            without_picture=sum(event.passes(wanted) for event, _ in unreadable.values()),
        )
        events = {each.id: each for each in (*map(_without_embedding, first), *missing.newest)}
        settled = counting.settled & events.keys()
        left = [e for e in events.values() if e.id not in unreadable and e.id not in settled]
        request = self._add(tenant, model, left)
        request.settled |= settled
        return EmbeddingOrder(request, progress, frozenset(events))

    def order_one(self, tenant: str, model: str, event: Event) -> EmbeddingOrder:
        """Request the embedding of one event."""
        request = self._add(tenant, model, [_without_embedding(event)])
        return EmbeddingOrder(request, EmbeddingProgress(unchecked=1), frozenset([event.id]))

    def order_events(self, tenant: str, model: str, events: Sequence[Event]) -> EmbeddingOrder:
        """Request the embeddings of events in their order, except those without a picture."""
        unreadable = self._unreadable_events(tenant, model)
        left = [_without_embedding(each) for each in events if each.id not in unreadable]
        request, ids = self._add(tenant, model, left[:MAX_LISTED]), frozenset(e.id for e in left)
        return EmbeddingOrder(request, EmbeddingProgress(unchecked=len(left)), ids)

    def serving(self) -> AbstractAsyncContextManager[None]:
        """Serve requests until the context ends."""
        return in_background(supervise("making missing embeddings", self._run))

    async def _run(self) -> None:
        while True:
            await self._wake.wait()
            self._wake.clear()
            while self._requests:
                tenant, requests = next(iter(self._requests.items()))
                self._requests.move_to_end(tenant)
                await self._serve(tenant, requests[0])
                self._drop_ended(tenant)

    def _add(self, tenant: str, model: str, events: Sequence[EventWithoutEmbedding]) -> _Request:
        request = _Request(model, deque(events), self._clock.monotonic_us() + REQUEST_LIFETIME_US)
        if not events or self.problem(model):
            request.done.set()
            return request
        requests = self._requests.setdefault(tenant, deque())
        requests.appendleft(request)
        if len(requests) > MAX_REQUESTS_PER_TENANT:
            requests.pop().done.set()
        self._wake.set()
        return request

    async def _serve(self, tenant: str, request: _Request) -> None:
        """Deal with the first event of a request, for all requests that have it."""
        event, model = request.events[0], request.model
        try:
            is_stored = await self._embed(tenant, event.id, model)
        except (KilocamError, OSError) as error:
            if str(error) != self._failures.get(model, ("", 0))[0]:
                _log.warning("missing embeddings cannot be made: %s", error)
            self._failures[model] = str(error), self._clock.monotonic_us() + PAUSE_US
            return
        self._failures.pop(model, None)
        if not is_stored:
            unreadable = self._unreadable.setdefault((tenant, model), {})
            unreadable[event.id] = event, self._clock.monotonic_us() + UNREADABLE_US
            if len(unreadable) > MAX_UNREADABLE:
                del unreadable[next(iter(unreadable))]
        for counting in self._countings:
            if (counting.tenant, counting.model) == (tenant, model):
                counting.settled.add(event.id)
        for each in self._requests[tenant]:
            if each.model == model and any(other.id == event.id for other in each.events):
                each.events = deque(other for other in each.events if other.id != event.id)
                each.settled.add(event.id)

    async def _embed(self, tenant: str, id_: str, model: str) -> bool:
        """Make and store an embedding; False if the event or its picture is gone."""
        try:
            event = await self._events.event(tenant, id_)
            if (outcome := await self.embedder.embed(tenant, event, model)) is None:
                return False
            window = Window(
                tenant=tenant, camera=event.camera, start_us=event.start_us, end_us=event.end_us
            )
            await self._index.save(
                ObjectEmbedding(
                    window=window,
                    event_id=event.id,
                    label=event.label,
                    at_us=event.best_us,
                    model=outcome.model,
                    vector=outcome.vector,
                )
            )
        except EventsNotFound, ResultRejected:
            return False
        return True

    def _drop_ended(self, tenant: str) -> None:
        requests, now_us = self._requests[tenant], self._clock.monotonic_us()
        for request in list(requests):
            if not request.events or request.until_us < now_us or self.problem(request.model):
                requests.remove(request)
                request.done.set()
        if not requests:
            del self._requests[tenant]

    def _unreadable_events(
        self, tenant: str, model: str
    ) -> dict[str, tuple[EventWithoutEmbedding, int]]:
        now_us = self._clock.monotonic_us()
        known = self._unreadable.pop((tenant, model), {})
        if left := {id_: each for id_, each in known.items() if each[1] > now_us}:
            self._unreadable[tenant, model] = left
        return left


def _without_embedding(event: Event) -> EventWithoutEmbedding:
    return EventWithoutEmbedding(event.id, event.camera, event.label, event.zones, event.start_us)
