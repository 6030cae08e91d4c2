"""Vacuums the partitions of past days, builds indexes for searches, and folds their windows.

The control process runs this for each day that ended two hours ago, the newest first.

1. Vacuum and analyse the tables, so that index-only scans work and the planner has statistics.
2. For a day with many events, build an index by camera and class, and sums for counts.
3. For a model with many vectors, build an index by class that holds copies of the vectors. An exact
   search then reads only the wanted class, from neighbouring pages.
4. Build a vector index (HNSW) for each tenant with many vectors of one model.
5. Mark the vectors that this index does not find. In its graph, no link may lead to one that is far
   from all others.

Then it folds the windows of all such days, also those that came late (`window_folding.py`).

Today's tables have none of these indexes, so they cost the writers of new events nothing. Builds
run concurrently with writers, one at a time, with a pause as long as the build after each.

An index that a crash left half built is dropped and built again. A failed build shows in Health,
and is repeated after some hours. Each tenant has a vector index of its own: in a shared graph a
search for one tenant in a hundred found only 9 of 20 results.
"""

import asyncio
import logging
import math
import time
from datetime import date, timedelta

from blake3 import blake3

from kilocam.core.database import ControlDatabase, DatabaseError, Row, SchemaLocation, Transaction
from kilocam.core.failures import TASK_FAILING, LastingFailure
from kilocam.core.units import HOUR_US, SECOND_US
from kilocam.events.columns import load_event_queries
from kilocam.events.partitions import day_of, day_start_us
from kilocam.events.store.event_counts import sum_up_day
from kilocam.events.store.window_folding import fold_closed_days

_SQL = load_event_queries()
_IMPORT_SQL = load_event_queries(file="imported_days.sql")

_log = logging.getLogger(__name__)

MIN_INDEXED_VECTORS = 2_000
"""Minimum number of vectors of one tenant, model and day for an index. Fewer are compared within a
millisecond, and each additional index slows down all queries of that day."""
MIN_COPIED_VECTORS = 5_000
"""Minimum number of vectors of one model and day for the index by class."""
MIN_INDEXED_EVENTS = 50_000
"""Minimum number of events of a day for the index by camera and class."""
_MAX_COPIED_DIMENSIONS = 1_024
"""Longer vectors get no index by class: a B-tree entry has at most 2704 bytes, and a dimension
takes two."""
_MAX_ISOLATED_SHARE = 0.02
"""At most this share of an index's vectors is marked as unreachable, because each search compares
the marked ones one by one."""
_SAME_DISTANCE = 1e-4
_WRITE_GRACE_US = 2 * HOUR_US
"""A day is maintained this long after its end, as its windows are still written for an hour."""
_VACUUMED_TABLES = ("event", "contribution", "window_count", "likeness")
_STATEMENT_S = 3_600.0
_LOCK = 0x6B_63_76_78  # "kcvx"
_MEMORY = "128MB"
"""The memory that Postgres may use to build an index; builds that need more take longer."""
_LONGEST_PAUSE_S = 60.0
REBUILD_AFTER_US = 6 * HOUR_US
"""A failed index build is repeated after this time, not at each run: it may have taken an hour."""
_MAX_INDEXED_DIMENSIONS = 4_000
"""The limit of pgvector for indexed halfvec columns."""


class PartitionMaintenance:
    """Maintains past days, and remembers the finished ones so that repeated runs are cheap."""

    def __init__(self, control: ControlDatabase, *, pausing: bool = True) -> None:
        self._control = control
        self._pausing = pausing
        self._due_us: dict[tuple[SchemaLocation, object, date], float] = {}
        """When each maintained day is due again; never, unless a build has failed."""
        self._build_error = ""
        """The error of a failed build for the day that is being maintained; empty without one."""

    async def run(self, now_us: int, since_us: int) -> int:
        """Maintain the past days between two times; returns the number of new vector indexes.

        The windows of earlier days are folded too.

        Raises:
            DatabaseError: the database is unavailable or a step failed; call it again later.
        """
        made, first_open = 0, _first_open_day(now_us)
        for place in await self._control.schema_locations():
            async with self._control.session(place, statement_s=_STATEMENT_S) as session:
                if not await session.fetchval(_SQL["try_lock"], _LOCK):
                    continue  # another control process does it
                await session.execute(_SQL["limit_memory"], _MEMORY)
                moves = await session.fetchval(_SQL["moves_seen"])  # they add rows to past days
                days = dict.fromkeys(await _days_over(session, now_us, since_us), 0)
                for day, imported_us in (days | await _imported_days(session, now_us)).items():
                    key = place, (moves, imported_us), day
                    if now_us >= self._due_us.get(key, 0):
                        self._build_error = ""
                        made += await self._maintain_day(place, session, day)
                        self._finish_day(key, now_us)
                await fold_closed_days(
                    self._control, place, session, first_open, pausing=self._pausing
                )
        return made

    def _finish_day(self, key: tuple[SchemaLocation, object, date], now_us: int) -> None:
        failure = LastingFailure(TASK_FAILING, "database", f"indexing the day {key[2]}", after_s=0)
        if self._build_error:
            valid_s = 2 * REBUILD_AFTER_US / SECOND_US
            failure.report(f"search is slower: {self._build_error}", valid_s=valid_s)
        elif key in self._due_us:  # only its own failure: other schemas have the same day
            failure.clear()
        self._due_us[key] = now_us + REBUILD_AFTER_US if self._build_error else math.inf

    async def _maintain_day(self, place: SchemaLocation, session: Transaction, day: date) -> int:
        from_us, until_us = day_start_us(day), day_start_us(day + timedelta(days=1))
        for name in [f"{table}_{day:%Y%m%d}" for table in _VACUUMED_TABLES]:
            if (
                await session.fetchval(_SQL["is_vacuumed"], name, until_us + _WRITE_GRACE_US)
                is False
            ):
                await session.execute(f"vacuum (analyze) {name}")
        await self._index_events(session, day)
        await self._sum_up(place, session, from_us)
        if not await session.fetchval(_SQL["has_vectors"]):
            return 0
        await self._index_labels(session, day, (from_us, until_us))
        groups = await session.fetch(
            _SQL["groups_to_index"], from_us, until_us, MIN_INDEXED_VECTORS
        )
        made = 0
        for group in groups:
            made += await self._index_vectors(
                session, day, group["tenant"], group["model"], (from_us, until_us)
            )
            await self._mark_isolated(session, day, group)
        return made

    async def _index_events(self, session: Transaction, day: date) -> None:
        table = f"event_{day:%Y%m%d}"
        if await session.fetchval(_SQL["has_rows"], table, MIN_INDEXED_EVENTS):
            name = f"{table}_camera_class"
            statement = await session.fetchval(_SQL["camera_class_index"], name, table)
            await self._build(session, name, statement)

    async def _sum_up(self, place: SchemaLocation, session: Transaction, day_us: int) -> None:
        started = time.monotonic()
        try:
            async for _ in sum_up_day(self._control, place, session, day_us):
                await self._pause(started)
                started = time.monotonic()
        except DatabaseError as error:
            _log.warning("summing up a day's events failed, so counts are slower: %s", error)
            self._build_error = str(error)

    async def _index_labels(self, session: Transaction, day: date, within: tuple[int, int]) -> None:
        table = f"likeness_{day:%Y%m%d}"
        for row in await session.fetch(_SQL["models_to_index"], *within, MIN_COPIED_VECTORS):
            if row["length"] <= _MAX_COPIED_DIMENSIONS:
                name = f"{table}_label_{blake3(row['model'].encode()).hexdigest(8)}"
                statement = await session.fetchval(_SQL["label_index"], name, table, row["model"])
                await self._build(session, name, statement)

    async def _index_vectors(
        self, session: Transaction, day: date, tenant: str, model: str, within: tuple[int, int]
    ) -> bool:
        length = await session.fetchval(_SQL["vector_length"], tenant, model, *within)
        if length > _MAX_INDEXED_DIMENSIONS:
            return False
        name, table = index_name(day, tenant, model), f"likeness_{day:%Y%m%d}"
        statement = await session.fetchval(_SQL["vector_index"], name, table, length, tenant, model)
        return await self._build(session, name, statement)

    async def _mark_isolated(self, session: Transaction, day: date, group: Row) -> None:
        """Mark the vectors that their own index cannot find, by searching for each.

        The index's comment stores how many vectors were checked, so the work is not repeated.
        """
        owner, count = (group["tenant"], group["model"]), group["vectors"]
        name, started = index_name(day, *owner), time.monotonic()
        checked_count = await session.fetchval(_SQL["checked_vectors"], name)
        if checked_count is None or checked_count >= count:
            return
        within = day_start_us(day), day_start_us(day + timedelta(days=1))
        length = await session.fetchval(_SQL["vector_length"], *owner, *within)
        sql = _SQL["find_isolated"].replace("@day", f"likeness_{day:%Y%m%d}")
        try:
            rows = await session.fetch(
                sql.replace("halfvec(0)", f"halfvec({length})"),
                *owner,
                _SAME_DISTANCE,
                math.ceil(count * _MAX_ISOLATED_SHARE),
            )
            starts, ids = [row["start_us"] for row in rows], [row["id"] for row in rows]
            await session.execute(_SQL["mark_isolated"], *owner, starts, ids)
            await session.execute(f"comment on index {name} is '{count}'")
        except DatabaseError as error:
            _log.warning("checking the index %s failed: %s", name, error)
            self._build_error = str(error)
        await self._pause(started)

    async def _pause(self, started: float) -> None:
        if self._pausing:
            await asyncio.sleep(min(time.monotonic() - started, _LONGEST_PAUSE_S))

    async def _build(self, session: Transaction, name: str, statement: str) -> bool:
        """Build an index unless it is complete; returns whether it is new."""
        whole = await session.fetchval(_SQL["is_index_whole"], name)
        if whole:
            return False
        if whole is False:
            await session.execute(f"drop index concurrently {name}")
        started = time.monotonic()
        try:
            await session.execute(statement)
        except DatabaseError as error:
            # A failed build leaves an invalid index, which would only slow down writers.
            await session.execute(f"drop index concurrently if exists {name}")
            _log.warning("building the index %s failed, so search is slower: %s", name, error)
            self._build_error, is_built = str(error), False
        else:
            is_built = True
        await self._pause(started)
        return is_built


def index_name(day: date, tenant: str, model: str) -> str:
    """The name of the index for a tenant's vectors of one day and model."""
    of = blake3(f"{tenant}\0{model}".encode()).hexdigest(8)
    return f"likeness_{day:%Y%m%d}_near_{of}"


async def _imported_days(session: Transaction, now_us: int) -> dict[date, int]:
    """Past days of any age that got rows from an import, with the time of the last one."""
    before_us = day_start_us(_first_open_day(now_us))
    rows = await session.fetch(_IMPORT_SQL["settled_days"], before_us, now_us - _WRITE_GRACE_US)
    return {day_of(row["day_us"]).date(): row["imported_us"] for row in rows}


def _first_open_day(now_us: int) -> date:
    return day_of(now_us - _WRITE_GRACE_US).date()


async def _days_over(session: Transaction, now_us: int, since_us: int) -> list[date]:
    """Stored days that get no more windows, the newest first; `since_us` may be decades ago."""
    before = _first_open_day(now_us).isoformat()
    rows = await session.fetch(_SQL["old_days"], list(_VACUUMED_TABLES), before)
    days = {date.fromisoformat(row["name"][-8:]) for row in rows}
    return sorted((each for each in days if each >= day_of(since_us).date()), reverse=True)
