"""Finds the embeddings that are nearest to a text's, in copies of their days in memory.

The database's vector index suits a picture as the question. A text is far from all pictures, so the
index misses many, and it reads much from disk. A copy is compared whole, and only its best
candidates are read. The database answers for what was stored after a copy was made, and for days
without one; a search has those copied in the background.
"""

import asyncio
import logging
from collections.abc import AsyncIterator, Collection, Iterator
from contextlib import AbstractAsyncContextManager, suppress
from dataclasses import dataclass, replace
from itertools import groupby
from typing import NamedTuple

from kilocam.core import DAY_US, HOUR_US, Clock, KilocamError
from kilocam.core.background import in_background, wait_for_event
from kilocam.core.database import TenantDatabase
from kilocam.core.failures import TASK_FAILING, LastingFailure
from kilocam.core.tasks import supervise
from kilocam.events.erased_times import load_erasure_version
from kilocam.events.types import EventFilter
from kilocam.events.visual_search.embeddings.coded_vectors import Floats
from kilocam.events.visual_search.embeddings.day_copy import DayCopy, best_candidates
from kilocam.events.visual_search.embeddings.stored_vectors import (
    StoredVector,
    VectorPage,
    VectorReader,
    read_vectors,
)

_log = logging.getLogger(__name__)

CANDIDATES_PER_RESULT = 3
MAX_NEW = 1_000
"""A day's copy of the embeddings is made anew once it lacks this number of them."""
PAGE = 4_096
COMMIT_US = 30_000_000
"""An embedding is visible at most this long after the time that is stored with it."""
_UNUSED_US = HOUR_US
"""A copy that was not used for this time gives way to others."""
ERASURE_CHECK_S = 10.0
_FAILURE_SHOWN_S = 3_600.0
"""Only a search asks for a copy, so no further attempt may come."""


class _Day(NamedTuple):
    tenant: str
    model: str
    start_us: int


@dataclass(slots=True)
class _Kept:
    copy: DayCopy
    made_us: int
    used_us: int
    erasure_version: str


class NearestVectors:
    """The copies of one API server; they are made only within `copying`."""

    def __init__(self, database: TenantDatabase, clock: Clock, max_bytes: int) -> None:
        self._database = database
        self._clock = clock
        self._max_bytes = max_bytes
        self._kept: dict[_Day, _Kept] = {}
        self._wanted: dict[_Day, None] = {}
        self._wake = asyncio.Event()
        self._full_until_us = 0

    @property
    def size(self) -> int:
        """Of all copies, in bytes."""
        return sum(each.copy.size for each in self._kept.values())

    @property
    def is_copying(self) -> bool:
        """Whether days wait for their copy."""
        return bool(self._wanted)

    async def find(
        self, vectors: VectorReader, model: str, vector: Floats, wanted: EventFilter, limit: int
    ) -> list[StoredVector]:
        """The embeddings with the largest product with a vector; `wanted` has both times."""
        days = [_Day(vectors.tenant, model, start_us) for start_us in _day_starts(wanted)]
        copies = self._use(days)
        found = await self._find_in_copies(vectors, model, vector, wanted, limit, copies=copies)
        if found is None:
            found, copies = [], {}
        for part in _without_days(wanted, copies):
            found += await vectors.nearest(model, vector, part, limit)
        self._want([day for day in reversed(days) if day.start_us not in copies])
        once = {each.id: each for each in found}.values()
        return sorted(once, key=lambda each: -float(each.vector @ vector))[:limit]

    def copying(self) -> AbstractAsyncContextManager[None]:
        """Copy the days that searches want, until the context ends."""
        return in_background(supervise("copying embeddings for search", self._run))

    def _use(self, days: list[_Day]) -> dict[int, DayCopy]:
        now_us = self._clock.monotonic_us()
        kept = {day: self._kept[day] for day in days if day in self._kept}
        for each in kept.values():
            each.used_us = now_us
        self._want([day for day, each in kept.items() if now_us - each.made_us > DAY_US])
        return {day.start_us: each.copy for day, each in kept.items()}

    async def _find_in_copies(
        self,
        vectors: VectorReader,
        model: str,
        vector: Floats,
        wanted: EventFilter,
        limit: int,
        *,
        copies: dict[int, DayCopy],
    ) -> list[StoredVector] | None:
        """None if too many of the candidates were deleted since they were copied."""
        if not copies:
            return []
        since = {start_us: copy.whole_until_us for start_us, copy in copies.items()}
        count = CANDIDATES_PER_RESULT * limit
        choosing = asyncio.get_running_loop().run_in_executor(
            None, best_candidates, list(copies.values()), vector, wanted, count
        )
        new = await vectors.count_new(model, since, MAX_NEW)
        self._want([_Day(vectors.tenant, model, day) for day in new if new[day] == MAX_NEW])
        candidates = await choosing
        found = await vectors.of_events(model, candidates, wanted)
        if len(candidates) == count and len(found) < count / 2:
            return None
        since = {day: since[day] for day in new}
        return found + await vectors.nearest_new(model, vector, since, wanted, limit)

    def _want(self, days: list[_Day]) -> None:
        if days and self._clock.monotonic_us() >= self._full_until_us:
            self._wanted.update(dict.fromkeys(days))
            self._wake.set()

    async def _run(self) -> None:
        while True:
            await wait_for_event(self._wake, ERASURE_CHECK_S)
            self._wake.clear()
            await self._drop_erased()
            while day := next(iter(self._wanted), None):
                failure = LastingFailure(
                    TASK_FAILING,
                    "database",
                    "copying embeddings for search",
                    tenant=day.tenant,
                    clock=self._clock,
                )
                try:
                    await self._copy(day)
                except (KilocamError, OSError) as error:
                    _log.warning("embeddings cannot be copied, so search is slower: %s", error)
                    failure.report(f"search is slower: {error}", valid_s=_FAILURE_SHOWN_S)
                    self._wanted = {e: None for e in self._wanted if e.tenant != day.tenant}
                else:
                    failure.clear()
                self._wanted.pop(day, None)

    async def _drop_erased(self) -> None:
        """No search returns erased vectors from a copy, but they must leave the memory too."""
        for tenant in {day.tenant for day in self._kept}:
            with suppress(KilocamError):  # the next round tries again
                version = await load_erasure_version(self._database, tenant)
                self._kept = {
                    day: each
                    for day, each in self._kept.items()
                    if day.tenant != tenant or each.erasure_version == version
                }

    async def _copy(self, day: _Day) -> None:
        now_us = self._clock.monotonic_us()
        room = self._room(day, DAY_US)
        async with read_vectors(self._database, day.tenant) as vectors:
            copy = DayCopy(await vectors.now_us() - COMMIT_US)
        version = await load_erasure_version(self._database, day.tenant)
        async for page in self._pages(day):
            await asyncio.to_thread(copy.add, page)
            if copy.size > room and copy.size > (room := self._room(day, _UNUSED_US)):
                _log.info("the memory for copies of embeddings is full, so search is slower")
                self._full_until_us = now_us + _UNUSED_US
                self._wanted.clear()
                return
        self._kept[day] = _Kept(copy, now_us, now_us, version)

    async def _pages(self, day: _Day) -> AsyncIterator[VectorPage]:
        after = day.start_us, bytes(16)
        while True:
            async with read_vectors(self._database, day.tenant) as vectors:
                page = await vectors.page(day.model, after, day.start_us + DAY_US, PAGE)
            if page is None:
                return
            yield page
            after = page.starts_us[-1], page.ids[-1]

    def _room(self, day: _Day, unused_us: int) -> int:
        """Drop the copies that were not used for a time; returns the bytes left for a day."""
        since_us = self._clock.monotonic_us() - unused_us
        self._kept = {key: each for key, each in self._kept.items() if each.used_us > since_us}
        return self._max_bytes - sum(e.copy.size for key, e in self._kept.items() if key != day)


def _day_starts(wanted: EventFilter) -> range:
    from_us, to_us = wanted.times_us
    return range(from_us // DAY_US * DAY_US, to_us, DAY_US)


def _without_days(wanted: EventFilter, starts_us: Collection[int]) -> Iterator[EventFilter]:
    """The parts of a filter's time that are outside some days."""
    first_us, end_us = wanted.times_us
    for is_left_out, run in groupby(_day_starts(wanted), starts_us.__contains__):
        if not is_left_out:
            days = list(run)
            from_us, to_us = max(first_us, days[0]), min(end_us, days[-1] + DAY_US)
            yield replace(wanted, from_us=from_us, to_us=to_us)
