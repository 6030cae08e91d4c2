"""Saved searches, and alerts for new events that match them.

Each read of alerts first searches the events that changed since the last read. So no alert is lost,
and each event gives at most one alert for each search. Only pictures are checked in the background.
"""

from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager, suppress
from dataclasses import replace
from functools import cached_property
from uuid import UUID

from kilocam.alerts.check_queue import release_checks
from kilocam.alerts.conditions import apply_conditions
from kilocam.alerts.search_terms import (
    check_scope,
    find_plate_keys,
    mark_plate,
    search_words,
)
from kilocam.alerts.types import (
    Alert,
    AlertReference,
    SavedSearch,
    reference_from_row,
    search_from_row,
)
from kilocam.core import Clock, SystemClock
from kilocam.core.types.analysis_results import TEXT
from kilocam.core.types.object_classes import CAMERA_GROUPS
from kilocam.core.types.reported_events import FAULT_LABELS
from kilocam.database import Row, TenantDatabase, Transaction, delete_in_batches
from kilocam.database.named_queries import load_queries
from kilocam.events.errors import EventsNotFound, InvalidEventRequest, map_event_errors
from kilocam.events.search.alert_requests import (
    alert_condition,
    check_alert,
    mend_words,
    plain_condition,
    without_fillers,
)
from kilocam.events.search.cyclists import find_ridden
from kilocam.events.search.event_queries import EventQueries, check_limit
from kilocam.events.search.plate_mentions import names_lists
from kilocam.events.search.query_parser import (
    QueryContext,
    SearchQuery,
)
from kilocam.events.search.ranking import LONG_EVENT_US, fetch_events, use_custom_plans

_SQL = load_queries("kilocam.alerts", "saved_searches.sql")

MAX_SAVED_SEARCHES = 100
"""Saved searches of a tenant, at most."""
_BATCH = 1_000
"""Changed events that are searched in one transaction."""
_MAX_BATCHES = 10
"""Transactions of one read; the next read continues."""
_ZERO_ID = str(UUID(int=0))
_CENTRAL_MARK = chr(30)
"""At a region, it begins the stored names of the central server's searches."""
_ASK_FIRST = (
    'For hours, a duration or what only pictures show, ask "Tell me when …" (POST /v1/ask) and '
    "confirm the proposal (POST /v1/alerts)"
)


class SavedSearchStore:
    """Stores the searches and alerts of a tenant, which is the first argument.

    Every operation raises `EventsUnavailable` if the database cannot be reached, and
    `EventsNotFound` if the tenant does not exist.
    """

    def __init__(
        self, database: TenantDatabase, event_queries: EventQueries, clock: Clock | None = None,
        *, is_central: bool = False,
    ) -> None:  # fmt: skip
        self._is_central = is_central
        self._mark = _CENTRAL_MARK if is_central else ""
        self._database = database
        self._event_queries = event_queries
        self._clock = clock or SystemClock()
        self._updated_tenants: set[str] = set()
        """Tenants whose searches from earlier releases are up to date."""

    @cached_property
    def of_central(self) -> "SavedSearchStore":
        """A region's copies of the central server's searches. Each store shows only its own."""
        return SavedSearchStore(self._database, self._event_queries, self._clock, is_central=True)

    async def save(
        self,
        tenant: str,
        name: str,
        text: str,
        context: QueryContext | None = None,
        *,
        has_captions: bool = False,
    ) -> SavedSearch:
        """Save a question; events that are new from now on give alerts.

        `has_captions` says whether a language model describes events.

        Raises:
            InvalidEventRequest: the question names a time or nothing at all, no event can match
                it, or the name is taken.
        """
        context = context or QueryContext()
        condition, is_request = alert_condition(text)
        condition = plain_condition(condition, is_request=is_request)
        if names_lists(condition):
            raise InvalidEventRequest(
                "a saved search does not know the lists of plates: choose known or unknown plates "
                "in a notification rule"
            )
        try:
            parsed = await self._event_queries.parse_query(tenant, condition, context)
            query = without_fillers(parsed)
            check_scope(query)
            plates = find_plate_keys(query, condition)
            note = check_alert(
                replace(query, labels=(TEXT,)) if plates else query, condition,
                [each.id for each in context.cameras], is_request=is_request,
                has_captions=has_captions,
            )  # fmt: skip
        except InvalidEventRequest as error:
            raise InvalidEventRequest(f"{str(error).rstrip('.')}. {_ASK_FIRST}") from error
        search = SavedSearch(
            name=name, query=text, cameras=query.cameras, labels=query.labels, zones=query.zones,
            words=search_words(query, text), patterns=tuple(each.pattern for each in query.phrases),
            plate_keys=tuple(plates), note=note,
        )  # fmt: skip
        saved, is_new = await self.add(tenant, search)
        if not is_new:
            raise _name_taken(name)
        return saved

    async def add(self, tenant: str, search: SavedSearch) -> tuple[SavedSearch, bool]:
        """Store a search unless the same one exists; return it, and whether it is new.

        Raises:
            InvalidEventRequest: another search has its name, or the tenant has too many.
        """
        async with self._for(tenant) as transaction:
            await transaction.fetch(_SQL["try_patterns"], list(search.patterns))
            await transaction.execute(_SQL["begin"], tenant, _ZERO_ID)
            others = await self._own_searches(transaction, tenant)
            if search in others:
                return others[others.index(search)], False
            if len(others) >= MAX_SAVED_SEARCHES:
                raise InvalidEventRequest(
                    f"there are {MAX_SAVED_SEARCHES} saved searches already: remove one first"
                )
            saved = await transaction.fetchval(
                _SQL["save"], tenant, self._stored(search.name), search.query, list(search.cameras),
                list(search.labels), search.words, list(search.patterns), list(search.zones),
                list(search.plate_keys), search.hours and search.hours.model_dump(mode="json"),
                search.timezone, search.min_seconds, search.description,
            )  # fmt: skip
        if not saved:
            raise _name_taken(search.name)
        return replace(search, created_us=self._clock.wall_us()), True

    async def can_find(self, tenant: str, words: str) -> bool:
        """Whether an event can have these words; full-text search ignores "no" and "out"."""
        async with self._for(tenant) as transaction:
            return bool(await transaction.fetchval(_SQL["can_find"], words))

    async def list_searches(self, tenant: str) -> tuple[SavedSearch, ...]:
        """Return all searches, sorted by name."""
        async with self._for(tenant) as transaction:
            return await self._own_searches(transaction, tenant)

    async def _own_searches(self, transaction: Transaction, tenant: str) -> tuple[SavedSearch, ...]:
        return tuple(
            replace(each, name=each.name.removeprefix(self._mark))
            for each in await _load_searches(transaction, tenant)
            if each.name.startswith(_CENTRAL_MARK) == self._is_central
        )

    def _stored(self, name: str) -> str:
        if name.startswith(_CENTRAL_MARK):
            raise InvalidEventRequest("the name begins with a control character: leave it out")
        return self._mark + name

    async def has_descriptions(self, tenant: str) -> bool:
        """Whether some alerts wait for a model, so that they come while no event changes."""
        async with self._for(tenant) as transaction:
            return bool(await transaction.fetchval(_SQL["has_descriptions"], tenant))

    async def delete(self, tenant: str, name: str) -> None:
        """Delete a search and its alerts.

        Raises:
            EventsNotFound: there is no search with this name.
        """
        name = self._stored(name)
        queries = (_SQL["forget_checks"], _SQL["forget_alerts"])
        for query in queries:
            await delete_in_batches(lambda: self._for(tenant), query, tenant, name)
        async with self._for(tenant) as transaction:
            await transaction.execute(_SQL["place"], tenant)  # nobody applies the search meanwhile
            if not await transaction.fetchval(_SQL["forget"], tenant, name):
                raise EventsNotFound(f"no search is saved as {name!r}: GET /v1/searches lists them")
            for query in queries:
                await transaction.execute(query, tenant, name, None)  # newer ones

    async def alerts(
        self, tenant: str, after: int | None = None, *, limit: int = 100
    ) -> tuple[tuple[Alert, ...], int]:
        """Return the alerts after a number, or the newest ones, and the number to continue from.

        Alerts whose event was deleted are left out, and so are those of regions.
        """
        found, _, last = await self.alerts_and_references(tenant, after, limit=limit)
        return found, last

    async def alerts_and_references(
        self, tenant: str, after: int | None, *, limit: int
    ) -> tuple[tuple[Alert, ...], list[AlertReference], int]:
        """The same, with the references to the alerts of regions."""
        check_limit(limit)
        await self.catch_up(tenant)
        async with self._for(tenant) as transaction:
            await use_custom_plans(transaction)  # only they use a partial index
            if after is None:
                rows = await transaction.fetch(
                    _SQL["newest_alerts"], tenant, limit, self._is_central
                )
            else:
                rows = await transaction.fetch(
                    _SQL["alerts"], tenant, after, limit, self._is_central
                )
            local = [row for row in rows if not row["region_camera"]]
            found = await _load_alerts(transaction, tenant, local)
        references = [reference_from_row(row) for row in rows if row["region_camera"]]
        return found, references, rows[-1]["number"] if rows else after or 0

    async def numbered_alerts(self, tenant: str, numbers: Sequence[int]) -> tuple[Alert, ...]:
        """Return those alerts with these numbers that still exist."""
        async with self._for(tenant) as transaction:
            await use_custom_plans(transaction)
            query = _SQL["numbered_alerts"]
            rows = await transaction.fetch(query, tenant, list(numbers), self._is_central)
            return await _load_alerts(transaction, tenant, rows)

    async def add_references(self, tenant: str, alerts: Sequence[Alert]) -> None:
        """Give each of a region's alerts a number here, once."""
        if rows := [(e.search, e.event_hash, e.event.camera, e.number) for e in alerts]:
            async with self._for(tenant) as transaction:
                await transaction.execute(_SQL["place"], tenant)
                await transaction.execute(_SQL["add_references"], tenant, *zip(*rows, strict=True))

    async def alerts_between(
        self, tenant: str, from_us: int, to_us: int, cameras: Sequence[str], *, limit: int
    ) -> tuple[Alert, ...]:
        """Return the alerts of events that began in [from, to), newest first; no cameras: all."""
        check_limit(limit)
        await self.catch_up(tenant)
        async with self._for(tenant) as transaction:
            await use_custom_plans(transaction)
            rows = await transaction.fetch(
                _SQL["alerts_between"], tenant, from_us, to_us, list(cameras), limit,
                self._is_central,
            )  # fmt: skip
            return await _load_alerts(transaction, tenant, rows)

    async def catch_up(self, tenant: str) -> None:
        """Apply the searches to the events that have changed, and end the checks that are due."""
        if tenant not in self._updated_tenants:
            await self._update_old_searches(tenant)
        for _ in range(_MAX_BATCHES):
            async with self._for(tenant) as transaction:
                if not await self._search_changes(transaction, tenant):
                    break

    async def _update_old_searches(self, tenant: str) -> None:
        """Correct the words of searches that earlier releases saved."""
        async with self._for(tenant) as transaction:
            rows = await transaction.fetch(_SQL["saved_unchecked"], tenant)
        for row in rows:
            words = await self._corrected_words(tenant, row)
            if words != row["words"]:
                async with self._for(tenant) as transaction:
                    await transaction.execute(_SQL["mend_words"], tenant, row["name"], words)
        await self._add_plates_to_old_searches(tenant)
        self._updated_tenants.add(tenant)

    async def _add_plates_to_old_searches(self, tenant: str) -> None:
        async with self._for(tenant) as transaction:
            rows = await transaction.fetch(_SQL["saved_without_plates"], tenant)
        for row in rows:
            condition, keys = alert_condition(row["query"])[0], []
            with suppress(InvalidEventRequest):
                query = await self._event_queries.parse_query(tenant, condition)
                keys = find_plate_keys(without_fillers(query), condition)
            async with self._for(tenant) as transaction:
                await transaction.execute(_SQL["set_plates"], tenant, row["name"], keys)

    async def _corrected_words(self, tenant: str, row: Row) -> str:
        """Earlier releases dropped words of other scripts, and kept those of "tell me when"."""
        text, stored = row["query"], str(row["words"])
        words = tuple(word for word in stored.split() if word != "or")
        if not text.isascii():
            parsed = await self._event_queries.parse_query(tenant, text)
            words += tuple(w for w in parsed.words if not w.isascii() and w not in words)
        mended = mend_words(text, row["labels"], words)
        if not mended and not row["labels"] and not row["cameras"]:
            return stored  # it would match every event
        return search_words(SearchQuery(words=mended), text)

    async def _search_changes(self, transaction: Transaction, tenant: str) -> bool:
        """Apply all searches to changed events; return whether there are more."""
        position = await transaction.fetchrow(_SQL["place"], tenant)
        if position is None:
            return False
        await use_custom_plans(transaction)
        # Both queries see the same events, even if others are written in between.
        start = (position["changed"], position["event"], position["looked_us"])
        batch = (tenant, *start, _BATCH, position["upto"])
        bicycles = await transaction.fetch(_SQL["fresh_bicycles"], *batch)
        ridden = await find_ridden(
            transaction, tenant, [(b["id"], b["start_us"]) for b in bicycles]
        )
        rows = await transaction.fetch(
            _SQL["look"], *batch, sorted(ridden), list(FAULT_LABELS), dict(CAMERA_GROUPS)
        )
        if rows[0]["search"] is not None:
            searches = await _load_searches(transaction, tenant)
            await apply_conditions(transaction, tenant, searches, rows)
        has_more = position["has_due_checks"] and await release_checks(transaction, tenant, _BATCH)
        return bool(has_more or rows[0]["searched_count"] == _BATCH)

    @asynccontextmanager
    async def _for(self, tenant: str) -> AsyncIterator[Transaction]:
        with map_event_errors():
            async with self._database.for_tenant(tenant) as transaction:
                yield transaction


async def _load_searches(transaction: Transaction, tenant: str) -> tuple[SavedSearch, ...]:
    return tuple(map(search_from_row, await transaction.fetch(_SQL["saved"], tenant)))


async def _load_alerts(
    transaction: Transaction, tenant: str, rows: Sequence[Row]
) -> tuple[Alert, ...]:
    # The start of an event may have changed since the alert.
    start_ranges = {
        r["event"]: (r["start_us"] - LONG_EVENT_US, r["start_us"] + LONG_EVENT_US) for r in rows
    }
    events = {each.id: each for each in await fetch_events(transaction, tenant, start_ranges)}
    return tuple(
        Alert(
            number=row["number"], search=row["search"].removeprefix(_CENTRAL_MARK),
            at_us=row["at_us"], event=mark_plate(events[row["event"]], row["plate_key"]),
            not_checked=row["not_checked"],
            checked_box=row["checked_box"] and tuple(row["checked_box"]),
        )
        for row in rows
        if row["event"] in events
    )  # fmt: skip


def _name_taken(name: str) -> InvalidEventRequest:
    return InvalidEventRequest(
        f"a search is saved as {name!r} already: remove it or take another name"
    )
