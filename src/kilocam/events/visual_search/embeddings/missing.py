"""Finds and counts the events that have no embedding of a model.

Comparing a month of events with their embeddings takes a second. So the result of a past day is
kept in memory, for as long as the day has been over: only late footage can add to it.
"""

from collections.abc import Collection, Hashable, Iterator, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from kilocam.core import DAY_US, HOUR_US, Clock
from kilocam.core.cache import Cache
from kilocam.core.database import TenantDatabase, Transaction
from kilocam.core.database.transaction import views_key
from kilocam.core.types.object_classes import SEEN_LABELS
from kilocam.events.columns import load_event_queries
from kilocam.events.imported_ranges import load_last_imports
from kilocam.events.search.query_parser import stored_labels
from kilocam.events.transactions import custom_plan_transaction
from kilocam.events.types import EventFilter

_SQL = load_event_queries("kilocam.events.visual_search.embeddings")

MAX_COUNTED = 20_000
"""Counting ends here."""
MAX_COUNTING_US = 2_000_000
"""No further day is begun after this time; the next search finds the earlier ones in memory."""
MAX_LISTED = 500
_MAX_CACHED_OF_DAY = 1_000
_MAX_CACHED = 100_000
"""Events, of all days and tenants."""
_NO_FILTER = EventFilter()


class EventWithoutEmbedding(NamedTuple):
    """What filters need to know of an event."""

    id: str
    camera: str
    label: str
    zones: Sequence[str]
    start_us: int

    def passes(self, wanted: EventFilter) -> bool:
        """Whether it passes a filter, which has both times."""
        return (
            self.start_us in range(*wanted.times_us)
            and (not wanted.cameras or self.camera in wanted.cameras)
            and (not wanted.labels or self.label in stored_labels(wanted.labels))
            and (not wanted.zones or not set(wanted.zones).isdisjoint(self.zones))
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class MissingEmbeddings:
    """The events that pass a filter and have no embedding."""

    newest: Sequence[EventWithoutEmbedding] = ()
    """At most `MAX_LISTED`, the newest first."""
    count: int = 0
    """At most `MAX_COUNTED`."""
    is_whole: bool = True
    """Whether all days were counted."""


class MissingEmbeddingFinder:
    """Looks through the days of a search, the newest first."""

    def __init__(self, database: TenantDatabase, clock: Clock) -> None:
        self._database = database
        self._clock = clock
        self._days = Cache[tuple[str, str, int, Hashable], MissingEmbeddings](_MAX_CACHED, clock)

    async def find(
        self,
        tenant: str,
        model: str,
        wanted: EventFilter,
        excluded: Collection[str] = (),
        earlier: Sequence[EventFilter] = (),
    ) -> MissingEmbeddings:
        """Find events of objects; `wanted` has both times, and `excluded` ids do not count.

        Raises:
            EventsUnavailable: the database cannot be reached.
        """
        found: list[EventWithoutEmbedding] = []
        count, until_us = 0, self._clock.monotonic_us() + MAX_COUNTING_US
        async with custom_plan_transaction(self._database, tenant) as transaction:
            query = _DayQuery(transaction, tenant, model)
            imports, now_us = await load_last_imports(transaction, tenant), self._clock.wall_us()
            for part, day_us in ((e, day) for e in (wanted, *earlier) for day in _days(e, now_us)):
                if count >= MAX_COUNTED or self._clock.monotonic_us() > until_us:
                    count = min(count, MAX_COUNTED)
                    return MissingEmbeddings(newest=found, count=count, is_whole=False)
                may_grow = now_us - imports.get(day_us, 0) < DAY_US  # an import is being analysed
                if may_grow or (known := await self._of_past_day(query, day_us)) is None:
                    of_day = await query.fetch(day_us, part, excluded, MAX_COUNTED - count)
                else:
                    passed = [e for e in known if e.id not in excluded and e.passes(part)]
                    of_day = await query.recheck(day_us, passed)
                found += of_day.newest[: MAX_LISTED - len(found)]
                count += of_day.count
        is_whole = count < MAX_COUNTED
        return MissingEmbeddings(newest=found, count=min(count, MAX_COUNTED), is_whole=is_whole)

    async def _of_past_day(
        self, query: _DayQuery, day_us: int
    ) -> Sequence[EventWithoutEmbedding] | None:
        """All that a day lacked when it was last read; None if it is not over, or lacks many."""
        over_us = self._clock.wall_us() - day_us - DAY_US
        if over_us < HOUR_US:
            return None
        key = (query.tenant, query.model, day_us, await views_key(query.transaction))
        if (missing := self._days.get(key)) is None:
            await query.transaction.execute(_SQL["allow_nested_loops"], "off")
            missing = await query.fetch(
                day_us, _NO_FILTER, (), _MAX_CACHED_OF_DAY, listed=_MAX_CACHED_OF_DAY
            )
            await query.transaction.execute(_SQL["allow_nested_loops"], "on")
            if missing.count == _MAX_CACHED_OF_DAY:
                missing = MissingEmbeddings(count=missing.count)
            size = len(missing.newest) + 1
            self._days.put(key, missing, size=size, lifetime_us=min(over_us, DAY_US))
        return missing.newest if missing.count < _MAX_CACHED_OF_DAY else None


@dataclass(frozen=True, slots=True)
class _DayQuery:
    transaction: Transaction
    tenant: str
    model: str

    async def fetch(
        self,
        day_us: int,
        wanted: EventFilter,
        excluded: Collection[str],
        counted: int,
        listed: int = MAX_LISTED,
    ) -> MissingEmbeddings:
        end_us = day_us + DAY_US
        labels = [e for e in stored_labels(wanted.labels) or SEEN_LABELS if e in SEEN_LABELS]
        rows = await self.transaction.fetch(
            _SQL["without_embedding"],
            self.tenant,
            self.model,
            list(wanted.cameras) or None,
            labels,
            max(day_us, wanted.from_us or day_us),
            min(end_us, wanted.to_us or end_us),
            list(wanted.zones) or None,
            list(excluded),
            counted,
            listed,
            day_us - HOUR_US,
            end_us + HOUR_US,
        )
        return MissingEmbeddings(
            newest=[
                EventWithoutEmbedding(*(row[name] for name in EventWithoutEmbedding._fields))
                for row in rows
            ],
            count=rows[0]["total"] if rows else 0,
        )

    async def recheck(
        self, day_us: int, events: Sequence[EventWithoutEmbedding]
    ) -> MissingEmbeddings:
        """Those of a day's events that still have no embedding."""
        if events:
            ids = [each.id for each in events]
            rows = await self.transaction.fetch(
                _SQL["with_embedding"], self.tenant, self.model, ids, day_us - HOUR_US
            )
            done = {row["id"] for row in rows}
            events = [each for each in events if each.id not in done]
        return MissingEmbeddings(newest=events, count=len(events))


def _days(wanted: EventFilter, now_us: int) -> Iterator[int]:
    """The start of each day of a filter, the newest first."""
    from_us, to_us = wanted.times_us
    last_us = min(to_us - 1, now_us + HOUR_US)
    return (day * DAY_US for day in range(last_us // DAY_US, from_us // DAY_US - 1, -1))
