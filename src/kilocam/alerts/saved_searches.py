"""Stores saved searches and their matches, which the API calls alerts.

Each read of alerts first searches the events that changed since the last read. So no alert is lost,
and each event gives at most one alert for each search. Only pictures are checked in the background.
"""

from collections.abc import Sequence
from contextlib import suppress
from copy import copy
from dataclasses import replace
from uuid import UUID

from kilocam.alerts.check_queue import queue_checks, release_checks
from kilocam.alerts.checks import mark_plate
from kilocam.alerts.masked_alerts import drop_hidden_matches
from kilocam.alerts.match import Match
from kilocam.alerts.matcher import Matcher
from kilocam.alerts.old_searches import repair_old_searches
from kilocam.alerts.search_rows import Origin, parse_search, search_key, search_values
from kilocam.alerts.types import AlertReference, SavedSearch, SavedSearchMatch, reference_from_row
from kilocam.alerts.watch_cache import WatchCache
from kilocam.core import now_us
from kilocam.core.database import Row, TenantDatabase, Transaction, delete_in_batches
from kilocam.events.columns import load_event_queries
from kilocam.events.errors import EventsNotFound, InvalidEventRequest
from kilocam.events.search.event_queries import EventQueries, check_limit
from kilocam.events.search.query_parser import LONG_EVENT_US
from kilocam.events.search.ranking import fetch_events
from kilocam.events.transactions import (
    custom_plan_transaction,
    event_transaction,
    map_event_errors,
    use_custom_plans,
)
from kilocam.events.types import event_from_row
from kilocam.events.visibility.audience import for_everybody, for_outside, show_to_audience

_SQL = load_event_queries("kilocam.alerts", "saved_searches.sql")

MAX_SAVED_SEARCHES = 2000
"""Saved searches of a tenant, at most."""
_BATCH = 1_000
"""Maximum number of changed events that are matched in one transaction."""
_MAX_BATCHES = 10
"""Maximum number of transactions in which one read catches up; the next read continues."""
_ZERO_ID = str(UUID(int=0))


class SavedSearchStore:
    """Stores the searches and alerts of a tenant, which is the first argument.

    Every operation raises `EventsUnavailable` if the database cannot be reached, and
    `EventsNotFound` if the tenant does not exist.
    """

    def __init__(
        self,
        database: TenantDatabase,
        event_queries: EventQueries,
        *,
        matcher: Matcher | None = None,
    ) -> None:
        self.matcher = matcher or Matcher(database)
        self._origin: Origin = "local"
        self._database = database
        self._event_queries = event_queries
        self._cache = WatchCache(_SQL["version"], _SQL["saved"], parse_search)
        self._updated_tenants: set[str] = set()
        """Tenants whose searches from earlier releases are up to date."""

    @property
    def of_central(self) -> SavedSearchStore:
        """The store for a region's copies of the central server's searches."""
        return self._of_origin("central")

    @property
    def of_rules(self) -> SavedSearchStore:
        """The store for the hidden searches that run picture checks for notification rules.

        Each is named by its rule's id.
        """
        return self._of_origin("rule")

    def _of_origin(self, origin: Origin) -> SavedSearchStore:
        view = copy(self)
        view._origin = origin
        return view

    async def add(self, tenant: str, search: SavedSearch) -> tuple[SavedSearch, bool]:
        """Store a search unless the same one exists; return it, and whether it is new.

        Raises:
            InvalidEventRequest: another search has its name, or the tenant has too many.
        """
        async with event_transaction(self._database, tenant) as transaction:
            await transaction.execute(_SQL["begin"], tenant, _ZERO_ID)
            others = await self._own_searches(transaction, tenant)
            if search in others:
                return others[others.index(search)], False
            if len(others) >= MAX_SAVED_SEARCHES:
                raise InvalidEventRequest(
                    f"there are {MAX_SAVED_SEARCHES} saved searches already: remove one first"
                )
            key = search_key(self._origin, search.name)
            saved = await transaction.fetchval(_SQL["save"], tenant, key, *search_values(search))
        if not saved:
            raise InvalidEventRequest(describe_taken_name(search.name))
        return replace(search, created_us=now_us()), True

    async def change(self, tenant: str, search: SavedSearch) -> None:
        """Give the search with this name another condition; its alerts stay."""
        key = search_key(self._origin, search.name)
        async with event_transaction(self._database, tenant) as transaction:
            await transaction.execute(_SQL["change"], tenant, key, *search_values(search))

    async def replace_all(self, tenant: str, wanted: Sequence[SavedSearch]) -> None:
        """Have exactly these searches; those that stay the same keep their alerts."""
        present = set(await self.list_searches(tenant))
        for search in present.difference(wanted):
            with suppress(EventsNotFound):  # another server has removed it
                await self.delete(tenant, search.name)
        for search in set(wanted) - present:
            await self.add(tenant, search)

    async def can_find(self, tenant: str, words: str) -> bool:
        """Whether full-text search can find these words; it ignores some, such as "no"."""
        async with event_transaction(self._database, tenant) as transaction:
            return bool(await transaction.fetchval(_SQL["can_find"], words))

    async def list_searches(self, tenant: str) -> tuple[SavedSearch, ...]:
        """Return all searches, sorted by name."""
        async with event_transaction(self._database, tenant) as transaction:
            return await self._own_searches(transaction, tenant)

    async def _own_searches(self, transaction: Transaction, tenant: str) -> tuple[SavedSearch, ...]:
        watches = await self._cache.load(transaction, tenant)
        return tuple(each.search for each in watches.all if each.origin == self._origin)

    async def has_descriptions(self, tenant: str) -> bool:
        """Whether a search of the tenant has a description, and so needs picture checks."""
        async with event_transaction(self._database, tenant) as transaction:
            return bool(await transaction.fetchval(_SQL["has_descriptions"], tenant))

    async def delete(self, tenant: str, name: str) -> None:
        """Delete a search and its alerts.

        Raises:
            EventsNotFound: there is no search with this name.
        """
        key = search_key(self._origin, name)
        queries = (_SQL["forget_checks"], _SQL["forget_alerts"])
        for query in queries:
            await delete_in_batches(
                lambda: event_transaction(self._database, tenant), query, tenant, key
            )
        async with event_transaction(self._database, tenant) as transaction:
            await transaction.execute(_SQL["place"], tenant)  # nobody applies the search meanwhile
            if not await transaction.fetchval(_SQL["forget"], tenant, key):
                raise EventsNotFound(f"no search is saved as {name!r}: GET /v1/searches lists them")
            for query in queries:
                await transaction.execute(query, tenant, key, None)  # newer ones

    async def alerts(
        self, tenant: str, after: int | None = None, *, limit: int = 100
    ) -> tuple[tuple[SavedSearchMatch, ...], int]:
        """Return the alerts after a number, or the newest ones, and the number to continue from.

        Alerts whose event was deleted are left out, and so are those of regions.
        """
        found, _, last = await self.alerts_and_references(tenant, after, limit=limit)
        return found, last

    async def alerts_and_references(
        self, tenant: str, after: int | None, *, limit: int
    ) -> tuple[tuple[SavedSearchMatch, ...], list[AlertReference], int]:
        """Like `alerts`, but also return the references to matches that regions keep."""
        check_limit(limit)
        await self.catch_up(tenant)
        # Only custom plans use a partial index.
        async with custom_plan_transaction(self._database, tenant) as transaction:
            if after is None:
                rows = await transaction.fetch(_SQL["newest_alerts"], tenant, limit, self._origin)
            else:
                rows = await transaction.fetch(_SQL["alerts"], tenant, after, limit, self._origin)
            local = [row for row in rows if not row["region_camera"]]
            found = await self._load_alerts(transaction, tenant, local)
        references = [reference_from_row(row) for row in rows if row["region_camera"]]
        return found, references, rows[-1]["number"] if rows else after or 0

    async def numbered_alerts(
        self, tenant: str, numbers: Sequence[int]
    ) -> tuple[SavedSearchMatch, ...]:
        """Return those alerts with these numbers that still exist."""
        async with custom_plan_transaction(self._database, tenant) as transaction:
            query = _SQL["numbered_alerts"]
            rows = await transaction.fetch(query, tenant, list(numbers), self._origin)
            return await self._load_alerts(transaction, tenant, rows)

    async def add_references(self, tenant: str, alerts: Sequence[SavedSearchMatch]) -> None:
        """Store a reference to each of a region's matches, once, with a number of this server."""
        if rows := [(e.search, e.event_hash, e.event.camera, e.number) for e in alerts]:
            async with event_transaction(self._database, tenant) as transaction:
                await transaction.execute(_SQL["place"], tenant)
                await transaction.execute(_SQL["add_references"], tenant, *zip(*rows, strict=True))

    async def alerts_between(
        self, tenant: str, from_us: int, to_us: int, cameras: Sequence[str], *, limit: int
    ) -> tuple[SavedSearchMatch, ...]:
        """Return the alerts of events that began in [from, to), newest first; no cameras: all."""
        check_limit(limit)
        await self.catch_up(tenant)
        async with custom_plan_transaction(self._database, tenant) as transaction:
            rows = await transaction.fetch(
                _SQL["alerts_between"], tenant, from_us, to_us, list(cameras), limit, self._origin
            )
            return await self._load_alerts(transaction, tenant, rows)

    async def catch_up(self, tenant: str) -> None:
        """Apply the searches to the events that have changed, and end the checks that are due."""
        if tenant not in self._updated_tenants:
            with map_event_errors():
                await repair_old_searches(self._database, self._event_queries, tenant)
            self._updated_tenants.add(tenant)
        with for_everybody():
            for _ in range(_MAX_BATCHES):
                async with event_transaction(self._database, tenant) as transaction:
                    if not await self._search_changes(transaction, tenant):
                        break

    async def _search_changes(self, transaction: Transaction, tenant: str) -> bool:
        """Apply all searches to changed events; return whether there are more."""
        position = await transaction.fetchrow(_SQL["place"], tenant)
        if position is None:
            return False
        await use_custom_plans(transaction)
        start = (position["changed"], position["event"], position["looked_us"])
        rows = await transaction.fetch(_SQL["fresh"], tenant, *start, _BATCH, position["upto"])
        if events := [event_from_row(row) for row in rows]:
            watches = await self._cache.load(transaction, tenant)
            matches = await self.matcher.match_in(transaction, tenant, watches, events)
            await _store_matches(transaction, tenant, matches)
            last, is_done = events[-1].changed, len(events) < _BATCH
            await transaction.execute(
                _SQL["move_place"], tenant, last.transaction, last.event, is_done
            )
        has_more = position["has_due_checks"] and await release_checks(transaction, tenant, _BATCH)
        return bool(has_more or len(events) == _BATCH)

    async def _load_alerts(
        self, transaction: Transaction, tenant: str, rows: Sequence[Row]
    ) -> tuple[SavedSearchMatch, ...]:
        if not rows:
            return ()
        searches = (await self._cache.load(transaction, tenant)).by_name
        # The start of an event may have changed since the alert.
        starts = {
            r["event"]: (r["start_us"] - LONG_EVENT_US, r["start_us"] + LONG_EVENT_US) for r in rows
        }
        events = {each.id: each for each in await fetch_events(transaction, tenant, starts)}
        alerts = [
            SavedSearchMatch(
                number=row["number"],
                search=watch.search.name,
                at_us=row["at_us"],
                event=mark_plate(events[row["event"]], watch.condition),
                not_checked=row["not_checked"],
                detail=row["detail"],
                checked_box=row["checked_box"] and tuple(row["checked_box"]),
            )
            for row in rows
            if row["event"] in events and (watch := searches.get(row["search"]))
        ]
        watches = {
            each.search.name: each for each in searches.values() if each.origin == self._origin
        }
        return await drop_hidden_matches(transaction, tenant, alerts, watches)


async def _store_matches(transaction: Transaction, tenant: str, matches: Sequence[Match]) -> None:
    """Store each match, or queue its picture check; once for each search and event."""
    first = {(each.watch, each.event.id): each for each in reversed(matches)}
    plain = [each for each in reversed(first.values()) if not each.condition.description]
    if rows := [(e.watch.name, e.event.id, e.event.start_us, {**e.detail}) for e in plain]:
        await transaction.execute(_SQL["add_alerts"], tenant, *map(list, zip(*rows, strict=True)))
    if described := [each for each in first.values() if each.condition.description]:
        with for_outside(tenant):  # a model gets only pictures with masks
            events = list({each.event.id: each.event for each in described}.values())
            shown = {e.id: e for e in await show_to_audience(transaction, tenant, events)}
        if due := [replace(e, event=shown[e.event.id]) for e in described if e.event.id in shown]:
            await queue_checks(transaction, tenant, due)


def describe_taken_name(name: str) -> str:
    """The text of the error for a second search with this name."""
    return f"a search is saved as {name!r} already: remove it or take another name"
