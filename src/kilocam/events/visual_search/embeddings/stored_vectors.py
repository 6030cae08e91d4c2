"""Reads stored embeddings as arrays, for the comparisons that the database cannot make."""

from collections.abc import AsyncIterator, Collection, Mapping, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass
from typing import NamedTuple, Self

import numpy as np

from kilocam.core.database import Row, TenantDatabase, Transaction
from kilocam.core.units import DAY_US, HOUR_US
from kilocam.events.columns import load_event_queries
from kilocam.events.errors import NoVectorSupport
from kilocam.events.partitions import earliest_row_us
from kilocam.events.search.query_parser import filter_parameters
from kilocam.events.search.similarity import (
    MAX_RANGE_US,
    NO_VECTORS_MESSAGE,
    fetch_embedded_events,
    index_candidates,
    vector_literal,
)
from kilocam.events.transactions import event_transaction, use_custom_plans
from kilocam.events.types import Event, EventFilter
from kilocam.events.visual_search.embeddings.camera_means import CameraSample, Floats

_SQL = load_event_queries("kilocam.events.visual_search.embeddings")
_EVENT_SQL = load_event_queries()

MEAN_SAMPLE = 50
"""A camera's mean is taken over this number of embeddings before a time, and as many after it. They
were mostly made in the same light."""
_MEAN_RANGE_US = MAX_RANGE_US // 2 - DAY_US
_HEADER_BYTES = 4
"""`halfvec_send` writes the length and an unused number, then 16-bit floats, all big-endian."""


@dataclass(frozen=True, slots=True, kw_only=True)
class StoredVector:
    """The embedding of an event."""

    id: str
    camera: str
    label: str
    start_us: int
    """Of the window that contains its picture."""
    vector: Floats

    @classmethod
    def from_row(cls, row: Row) -> Self:
        """Create it from a row of this package's queries."""
        return cls(
            id=row["id"],
            camera=row["camera"],
            label=row["label"],
            start_us=row["start_us"],
            vector=_decode(row["vector"]),
        )


class VectorPage(NamedTuple):
    """Many embeddings in order of time, as columns."""

    ids: Sequence[bytes]
    cameras: Sequence[str]
    labels: Sequence[str]
    starts_us: Sequence[int]
    sent: Sequence[bytes]

    def vectors(self) -> Floats:
        """One in each row."""
        numbers = np.frombuffer(b"".join(self.sent), ">f2").reshape(len(self.sent), -1)
        return numbers[:, _HEADER_BYTES // 2 :].astype(np.float32)


@dataclass(eq=False, repr=False)
class VectorReader:
    """Reads the embeddings of one tenant, in one transaction."""

    transaction: Transaction
    tenant: str

    async def of_event(self, id_: str) -> dict[str, StoredVector]:
        """The embeddings of an event by model, the newest first."""
        since_us = earliest_row_us([id_])
        rows = await self.transaction.fetch(_SQL["of_event"], self.tenant, id_, since_us)
        return {row["model"]: StoredVector.from_row(row) for row in rows}

    async def nearest(
        self, model: str, vector: Floats, wanted: EventFilter, limit: int
    ) -> list[StoredVector]:
        """The embeddings with the largest cosine to a vector; `wanted` has both times."""
        await use_custom_plans(self.transaction, index_candidates(wanted))
        sql = _SQL["nearest"].replace("halfvec(0)", f"halfvec({len(vector)})")
        return await self._fetch(sql, model, wanted, vector_literal(vector.tolist()), limit)

    async def of_events(
        self, model: str, starts: Mapping[str, int], wanted: EventFilter
    ) -> list[StoredVector]:
        """The embeddings of events that pass a filter; `starts` has each one's `start_us`."""
        await use_custom_plans(self.transaction)
        return await self._fetch(_SQL["of_events"], model, wanted, [*starts], [*starts.values()])

    async def by_id(self, model: str, events: Sequence[Event]) -> dict[str, tuple[int, Floats]]:
        """The embeddings of one or more events, each with the time of its picture."""
        await use_custom_plans(self.transaction)
        rows = await self.transaction.fetch(
            _SQL["by_id"],
            self.tenant,
            model,
            [each.id for each in events],
            min(each.start_us for each in events) - HOUR_US,
            max(each.end_us for each in events),
        )
        return {row["id"]: (row["at_us"], _decode(row["vector"])) for row in rows}

    async def count_new(self, model: str, since: Mapping[int, int], most: int) -> dict[int, int]:
        """How many embeddings were stored since a time; both by the start of the day, without 0."""
        rows = await self.transaction.fetch(
            _SQL["count_new"], self.tenant, model, [*since], [*since.values()], most
        )
        return {row["day_us"]: row["count"] for row in rows}

    async def nearest_new(
        self, model: str, vector: Floats, since: Mapping[int, int], wanted: EventFilter, limit: int
    ) -> list[StoredVector]:
        """Like `nearest`, among those that `count_new` counts."""
        if not since:
            return []
        days, literal = ([*since], [*since.values()]), vector_literal(vector.tolist())
        return await self._fetch(_SQL["nearest_new"], model, wanted, *days, literal, limit)

    async def page(
        self, model: str, after: tuple[int, bytes], to_us: int, limit: int
    ) -> VectorPage | None:
        """The embeddings that follow a start and an id; None if there are no more before a time."""
        await use_custom_plans(self.transaction)
        rows = await self.transaction.fetch(_SQL["page"], self.tenant, model, *after, to_us, limit)
        return VectorPage(*zip(*(row.values() for row in rows), strict=True)) if rows else None

    async def now_us(self) -> int:
        """The database's time."""
        return int(await self.transaction.fetchval(_SQL["now"]))

    async def around(
        self, model: str, at_us: int, wanted: EventFilter, limit: int
    ) -> list[StoredVector]:
        """Up to `limit` embeddings right before a time, and as many right after it."""
        await use_custom_plans(self.transaction)
        return await self._fetch(_SQL["around"], model, wanted, at_us, limit)

    async def camera_samples(
        self, model: str, at_us: int, cameras: Collection[str], labels: Sequence[str]
    ) -> dict[str, CameraSample]:
        """What objects of some classes usually look like on some cameras, around a time."""
        await use_custom_plans(self.transaction)
        wanted = EventFilter(
            cameras=tuple(cameras),
            labels=tuple(labels),
            from_us=at_us - _MEAN_RANGE_US,
            to_us=at_us + _MEAN_RANGE_US,
        )
        rows = await self.transaction.fetch(
            _SQL["camera_means"], self.tenant, model, *filter_parameters(wanted), at_us, MEAN_SAMPLE
        )
        return {row["camera"]: CameraSample(row["count"], _decode(row["vector"])) for row in rows}

    async def events(self, embeddings: Sequence[StoredVector]) -> dict[str, Event]:
        """The events of embeddings, by id."""
        starts = {each.id: each.start_us for each in embeddings}
        found = await fetch_embedded_events(self.transaction, self.tenant, starts)
        return {event.id: event for event in found}

    async def _fetch(
        self, sql: str, model: str, wanted: EventFilter, *more: object
    ) -> list[StoredVector]:
        rows = await self.transaction.fetch(
            sql, self.tenant, model, *filter_parameters(wanted), *more
        )
        return [StoredVector.from_row(row) for row in rows]


@asynccontextmanager
async def read_vectors(database: TenantDatabase, tenant: str) -> AsyncIterator[VectorReader]:
    """Open a transaction to read embeddings.

    Raises:
        EventsUnavailable: the database cannot be reached, or cannot store vectors.
    """
    async with event_transaction(database, tenant) as transaction:
        if not await transaction.fetchval(_EVENT_SQL["has_vectors"]):
            raise NoVectorSupport(NO_VECTORS_MESSAGE)
        yield VectorReader(transaction, tenant)


def _decode(data: bytes) -> Floats:
    return np.frombuffer(data, ">f2", offset=_HEADER_BYTES).astype(np.float32)
