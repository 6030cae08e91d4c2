"""Reads events: lists, search, counts and changes."""

from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from dataclasses import replace
from datetime import UTC, tzinfo
from functools import partial
from uuid import UUID

from kilocam.core import Clock, Span, SystemClock, group_values, now_us
from kilocam.core.database import Row, TenantDatabase, Transaction, repeat_on_primary
from kilocam.core.names import NamedCamera
from kilocam.events.columns import load_event_queries
from kilocam.events.errors import EventsNotFound, InvalidEventRequest
from kilocam.events.imported_ranges import ImportedRanges
from kilocam.events.kinds.analysis_results import StageCount, TimedBox
from kilocam.events.partitions import earliest_row_us
from kilocam.events.search.cyclists import exclude_parked_bicycles
from kilocam.events.search.event_search import (
    NO_CONTEXT,
    EventSearch,
    PlanStep,
    SearchStep,
    pass_all,
)
from kilocam.events.search.facets import Facets, MatchScope, count_facets
from kilocam.events.search.merging import merge_zone_names
from kilocam.events.search.phrase_search import longest_phrase, search_phrases
from kilocam.events.search.plate_lookup import fetch_named_events
from kilocam.events.search.query_parser import (
    QueryContext,
    SearchQuery,
    asks_for_cyclists,
    earliest_event_start,
    filter_parameters,
    parse_query,
)
from kilocam.events.search.ranking import (
    CandidateStarts,
    fetch_events,
    find_candidate_starts,
    find_misspelt,
    rank_events,
)
from kilocam.events.transactions import (
    custom_plan_transaction,
    event_transaction,
    fetch_event_rows,
    use_custom_plans,
)
from kilocam.events.types import (
    ANALYSED,
    MAX_PAGE_SIZE,
    AccessFilter,
    CameraWindowCounts,
    ChangeCursor,
    Event,
    EventFilter,
    ResultPage,
    SearchMatch,
    WithdrawnEvent,
    check_limit,
    count_extra_reads,
    event_from_row,
)

__all__ = ["MAX_PAGE_SIZE", "EventQueries", "check_limit"]

_SQL = load_event_queries()
_SEARCH_SQL = load_event_queries("kilocam.events.search")
_CURSOR_SQL = load_event_queries("kilocam.events.search", "cursor_at.sql")

_MAX_READS = 20
"""Maximum number of queries to fill one page, if the caller may see only few of the events."""
PageStart = tuple[int | None, str | None]
"""Where a page begins: the start time and id of the event before it; None for the first page."""


class EventQueries(EventSearch):
    """Reads the events of a tenant, which is the first argument.

    Days and hours in questions are those of their context, or else of `zone`. Every operation
    raises `EventsUnavailable` if the database cannot be reached, and `EventsNotFound` if the tenant
    does not exist.
    """

    def __init__(
        self,
        database: TenantDatabase,
        clock: Clock | None = None,
        zone: tzinfo = UTC,
        zone_names: Callable[[Transaction, Sequence[str]], Awaitable[Sequence[str]]] | None = None,
    ) -> None:
        """`zone_names` loads the names of the zones of some cameras, which searches can name."""
        self._zone_names = zone_names
        self.database = database
        self._clock = clock or SystemClock()
        self._zone = zone
        self._trigrams: bool | None = None
        self.imported = ImportedRanges(database)

    async def events(
        self,
        tenant: str,
        wanted: EventFilter,
        *,
        cursor: str | None = None,
        limit: int = 100,
        access_filter: AccessFilter[Event] | None = None,
    ) -> ResultPage[Event]:
        """Return a page of events, newest first.

        Only events that pass `access_filter` count, so pages do not show how many others there are.

        Raises:
            InvalidEventRequest: the cursor or the limit is not valid.
        """
        if wanted.plates is not None and not wanted.attributes.person_ids:
            access_filter = _only_plate_matches(access_filter)
        if wanted.attributes:
            access_filter = _only_shown_attributes(wanted, access_filter or pass_all)
        return await _page(
            lambda after, most: self._events(tenant, wanted, after, most),
            cursor,
            limit,
            self._with_cyclist_filter(tenant, wanted, access_filter),
        )

    @repeat_on_primary
    async def _events(
        self, tenant: str, wanted: EventFilter, after: PageStart, most: int
    ) -> list[Event]:
        parameters = (
            tenant,
            *filter_parameters(wanted),
            wanted.text or None,
            *after,
            list(wanted.zones) or None,
            most,
            earliest_event_start(wanted),
        )
        async with custom_plan_transaction(self.database, tenant, replica=True) as transaction:
            if wanted.plates is not None or wanted.attributes.person_ids:
                return (await fetch_named_events(transaction, wanted, parameters))[:most]
            attributes = wanted.attributes.by_attribute() or None
            rows = await transaction.fetch(_SQL["events"], *parameters, attributes)
        return [event_from_row(row) for row in rows]

    async def event(self, tenant: str, id_: str) -> Event:
        """Return one event.

        Raises:
            EventsNotFound: there is no event with this id, or it was deleted.
        """
        rows = await fetch_event_rows(
            self.database, _SQL["event"], tenant, *_id_and_earliest_row(id_)
        )
        if not rows:
            raise EventsNotFound(
                f"event {id_!r} does not exist; its footage may be over its retention"
            )
        return event_from_row(rows[0])

    async def object_positions(self, tenant: str, id_: str) -> tuple[TimedBox, ...]:
        """Return the positions of the event's object, in order of time."""
        rows = await fetch_event_rows(
            self.database, _SQL["sights"], tenant, *_id_and_earliest_row(id_)
        )
        return tuple(
            TimedBox(at_us=at, score=score, box=tuple(box))
            for at, score, box in sorted(each for row in rows for each in row["sights"])
        )

    async def events_by_id(self, tenant: str, starts: Mapping[str, int]) -> list[Event]:
        """Load events by id, skipping missing ones. `starts` gives each id's `start_us`."""
        async with event_transaction(self.database, tenant) as transaction:
            between = {id_: (start_us, start_us) for id_, start_us in starts.items()}
            found = {each.id: each for each in await fetch_events(transaction, tenant, between)}
        return [found[id_] for id_ in starts if id_ in found]

    @repeat_on_primary
    async def _begin_search(
        self, tenant: str, text: str, context: QueryContext, only: Sequence[str], plan: PlanStep
    ) -> tuple[SearchQuery, Sequence[SearchMatch]]:
        """Parse the question and find its best matches in one transaction, which is faster."""
        async with event_transaction(self.database, tenant, replica=True) as transaction:
            query = await self._parse_query(transaction, tenant, text, context, only)
            step = plan(query)
            return query, await _find_best(transaction, tenant, step) if step else ()

    @repeat_on_primary
    async def find_matches(self, tenant: str, step: SearchStep) -> Sequence[SearchMatch]:
        """Run one step of a search and return its matches, in no order."""
        if step.kind == "newest":
            events = await self._events(tenant, step.wanted, (None, None), step.most)
            return [SearchMatch(event=each, score=0, matched=frozenset()) for each in events]
        async with event_transaction(self.database, tenant, replica=True) as transaction:
            if step.kind == "best":
                return await _find_best(transaction, tenant, step)
            if not await self._has_trigrams(transaction):
                return []
            return await find_misspelt(transaction, tenant, step.query, step.wanted)

    @repeat_on_primary
    async def candidate_starts(
        self, tenant: str, step: SearchStep, cameras_without_text: Sequence[str]
    ) -> CandidateStarts:
        """Return the start times of the events that a search step would rank, to merge regions."""
        async with event_transaction(self.database, tenant, replica=True) as transaction:
            return await find_candidate_starts(
                transaction, tenant, step.query, step.wanted, cameras_without_text
            )

    @repeat_on_primary
    async def page_matches(
        self,
        tenant: str,
        scope: MatchScope,
        cursor: str | None,
        limit: int,
        access_filter: AccessFilter[Event] | None,
    ) -> ResultPage[Event]:
        """Return a page in order of time; events that began before the searched time come last."""

        async def read(after: PageStart, most: int) -> list[Event]:
            async with event_transaction(self.database, tenant, replica=True) as transaction:
                return await _fetch_in_time_order(transaction, tenant, scope, after, most)

        return await _page(
            read, cursor, limit, self._with_cyclist_filter(tenant, scope.wanted, access_filter)
        )

    async def parse_query(
        self, tenant: str, text: str, context: QueryContext = NO_CONTEXT, only: Sequence[str] = ()
    ) -> SearchQuery:
        """Parse a question into a search, for the cameras `only` or for all.

        Raises:
            InvalidEventRequest: the question has a time that cannot be read, or excludes something.
        """
        async with event_transaction(self.database, tenant) as transaction:
            return await self._parse_query(transaction, tenant, text, context, only)

    @repeat_on_primary
    async def count_matches(
        self,
        tenant: str,
        scope: MatchScope,
        cameras_without_text: Sequence[str],
        zone: tzinfo | None,
    ) -> Facets:
        """Count the events in `scope` by class, camera, colour and hour."""
        async with event_transaction(self.database, tenant, replica=True) as transaction:
            return await count_facets(
                transaction, tenant, scope, zone or self._zone, cameras_without_text
            )

    async def cameras(self, tenant: str) -> list[str]:
        """Return the cameras that were ever offered for analysis, even if removed."""
        return [
            row["camera"]
            for row in await fetch_event_rows(self.database, _SQL["cameras"], tenant, 0)
        ]

    async def known_cameras(self, tenant: str, cameras: Collection[str]) -> frozenset[str]:
        """Return those of `cameras` that have events or analysis statistics, even if removed."""
        rows = await fetch_event_rows(self.database, _SQL["seen"], tenant, list(cameras))
        return frozenset(row["camera"] for row in rows)

    async def window_counts(
        self, tenant: str, *, since_us: int, cameras: Sequence[str] = ()
    ) -> tuple[CameraWindowCounts, ...]:
        """Count each camera's windows: analysed ones by stage, skipped ones by reason.

        The counts are for whole hours, from the hour of `since_us` on.
        """
        parameters = (tenant, since_us, list(cameras) or None)
        async with event_transaction(self.database, tenant) as transaction:
            rows = await transaction.fetch(_SQL["counts"], *parameters)
            stage_rows = await transaction.fetch(_SQL["stages"], *parameters)
        by_camera = group_values((row["camera"], row) for row in rows if row["windows"])
        stages: dict[str, dict[str, StageCount]] = {}
        for row in stage_rows:
            stages.setdefault(row["camera"], {})[row["stage"]] = StageCount(
                seen=row["seen"], passed=row["passed"], cost_us=row["cost_us"]
            )
        return tuple(
            _window_counts(camera, camera_rows, stages.get(camera, {}))
            for camera, camera_rows in by_camera.items()
        )

    async def unanalysed_audio(
        self, tenant: str, cameras: Sequence[str]
    ) -> Mapping[str, Sequence[Span]]:
        """Return the times up to now whose sound is not analysed yet, by camera and in order."""
        parameters = (tenant, list(cameras), self._clock.wall_us())
        rows = await fetch_event_rows(self.database, _SQL["unheard"], *parameters)
        found: dict[str, list[Span]] = {camera: [] for camera in cameras}
        for row in rows:
            found[row["camera"]].append(Span(start_us=row["start_us"], end_us=row["end_us"]))
        return found

    async def latest_cursor(self, tenant: str) -> ChangeCursor:
        """Return the cursor after all committed changes."""
        async with event_transaction(self.database, tenant) as transaction:
            return ChangeCursor.before(await transaction.fetchval(_SQL["now_at"]))

    async def cursor_at(self, tenant: str, at_us: int) -> ChangeCursor:
        """Return a cursor from which `changes` gives all events that ended at `at_us` or later."""
        async with event_transaction(self.database, tenant) as transaction:
            first = await transaction.fetchval(_CURSOR_SQL["cursor_at"], tenant, at_us)
        return ChangeCursor.before(first)

    async def changes(
        self, tenant: str, after: ChangeCursor, *, limit: int = 100
    ) -> tuple[Event, ...]:
        """Return events that are new or changed after a cursor, in their present state.

        They are in the order of changes; continue after the `changed` of the last one. No event is
        left out: changes wait until older transactions have ended.
        """
        rows = await fetch_event_rows(
            self.database,
            _SQL["changes"],
            tenant,
            after.transaction,
            after.event,
            check_limit(limit),
        )
        return tuple(event_from_row(row) for row in rows)

    async def changes_and_withdrawals(
        self, tenant: str, after: ChangeCursor, *, limit: int = 100
    ) -> tuple[Event | WithdrawnEvent, ...]:
        """Return `changes` and deleted events in one order, for outputs that keep a copy."""
        position = (after.transaction, after.event)
        async with event_transaction(self.database, tenant) as transaction:
            # Each statement sees more than the one before. Changes that the first one could not see
            # wait for the next call.
            bound = await transaction.fetchval(_SQL["now_at"])
            withdrawals = await transaction.fetch(
                _SQL["withdrawals"], tenant, *position, bound, limit
            )
            rows = await transaction.fetch(_SQL["changes"], tenant, *position, check_limit(limit))
        events = {e.changed: e for e in map(event_from_row, rows) if e.changed.transaction < bound}
        # An event that one transaction deleted and created again exists.
        withdrawn = (w for w in map(_withdrawn_from_row, withdrawals) if w.changed not in events)
        found: list[Event | WithdrawnEvent] = [*events.values(), *withdrawn]
        return tuple(sorted(found, key=lambda each: each.changed)[:limit])

    async def former_labels(
        self, tenant: str, events: Sequence[Event | WithdrawnEvent], labels: Collection[str]
    ) -> dict[str, str]:
        """For each of these events that once had one of `labels`: that label, by event id."""
        if not events:
            return {}
        ids, since_us = [each.id for each in events], min(each.start_us for each in events)
        rows = await fetch_event_rows(
            self.database, _SQL["former_classes"], tenant, ids, since_us, [*labels]
        )
        return {row["id"]: row["label"] for row in rows}

    def _with_cyclist_filter(
        self, tenant: str, wanted: EventFilter, access_filter: AccessFilter[Event] | None
    ) -> AccessFilter[Event] | None:
        """Return the access filter, extended to remove parked bicycles if cyclists are wanted."""
        if not asks_for_cyclists(wanted.labels):
            return access_filter

        async def filter_events(events: Sequence[Event]) -> Sequence[Event]:
            async with event_transaction(self.database, tenant) as transaction:
                ridden = await exclude_parked_bicycles(transaction, tenant, events)
            remaining = [event for event in events if event.id in ridden]
            return await access_filter(remaining) if access_filter else remaining

        return filter_events

    async def _parse_query(
        self,
        transaction: Transaction,
        tenant: str,
        text: str,
        context: QueryContext,
        only: Sequence[str] = (),
    ) -> SearchQuery:
        now_us = self._clock.wall_us()
        cameras = await self._cameras(transaction, tenant, context)
        zone = context.zone or self._zone
        parse = partial(parse_query, text, cameras=cameras, now_us=now_us, zone=zone)

        async def zone_names(ids: Sequence[str]) -> Sequence[str]:
            own = await self._zone_names(transaction, ids) if self._zone_names else ()
            others = [name for id_, name in context.region_zones if not ids or id_ in ids]
            return merge_zone_names(own, others) if others else own

        query = parse(zone_names=await zone_names(only))
        if query.zones and query.cameras:  # the name of a zone on another camera is only a word
            again = parse(zone_names=await zone_names(query.cameras))
            query = replace(again, cameras=query.cameras) if again.zones else again
        if query.exclusion_word:
            raise InvalidEventRequest(
                "a search finds what it names and leaves nothing out: ask without "
                f"{query.exclusion_word!r}, or put words that were said or read in quotation marks"
            )
        if not query.words:
            return query
        known_rows = await transaction.fetch(_SQL["meant"], list(query.words))
        known = {row["word"] for row in known_rows}
        # English words without a meaning of their own ("very") are dropped; words of other scripts
        # never are.
        words = tuple(word for word in query.words if word in known or not word.isascii())
        return replace(query, words=words)

    async def _cameras(
        self, transaction: Transaction, tenant: str, context: QueryContext
    ) -> list[NamedCamera]:
        """Return the cameras that a question can name; the id of any other is only a word."""
        present = [each.id for each in context.cameras]
        rows = await transaction.fetch(_SQL["other_cameras"], tenant, present)
        cameras = [*context.cameras, *(NamedCamera(id=e["camera"], name=e["name"]) for e in rows)]
        return [e for e in cameras if context.permitted is None or e.id in context.permitted]

    async def _has_trigrams(self, transaction: Transaction) -> bool:
        if self._trigrams is None:
            self._trigrams = bool(await transaction.fetchval(_SQL["has_trigrams"]))
        return self._trigrams


async def _find_best(transaction: Transaction, tenant: str, step: SearchStep) -> list[SearchMatch]:
    query, wanted = step.query, step.wanted
    most = MAX_PAGE_SIZE if asks_for_cyclists(wanted.labels) else step.most
    if query.phrases:
        found = await search_phrases(transaction, tenant, query, wanted, most)
    else:
        found = await rank_events(
            transaction, tenant, query, wanted, most, candidates=step.candidates
        )
    if not asks_for_cyclists(wanted.labels):
        return found
    ridden = await exclude_parked_bicycles(transaction, tenant, [each.event for each in found])
    return [each for each in found if each.event.id in ridden]


async def _fetch_in_time_order(
    transaction: Transaction, tenant: str, scope: MatchScope, after: PageStart, most: int
) -> list[Event]:
    """Return the next events that match as well as the best result, from the searched time on."""
    cameras, labels, from_us, to_us = filter_parameters(scope.wanted)
    await use_custom_plans(transaction)
    rows = await transaction.fetch(
        _SEARCH_SQL["in_order"],
        tenant,
        cameras,
        labels,
        from_us or 0,
        now_us() if to_us is None else to_us,
        earliest_event_start(scope.wanted) or 0,
        scope.words or None,
        longest_phrase(scope.phrases).spellings if scope.phrases else None,
        [each.pattern for each in scope.phrases],
        *after,
        most,
        list(scope.wanted.zones) or None,
    )
    return [event_from_row(row) for row in rows]


async def _page(
    read: Callable[[PageStart, int], Awaitable[list[Event]]],
    cursor: str | None,
    limit: int,
    access_filter: AccessFilter[Event] | None,
) -> ResultPage[Event]:
    """Read events after a cursor until a page is full."""
    after = _parse_page_start(cursor) if cursor else (None, None)
    most = check_limit(limit) + 1 + count_extra_reads(access_filter)
    access_filter = access_filter or pass_all
    found: list[Event] = []
    for _ in range(_MAX_READS):
        events = await read(after, most)
        found += await access_filter(events)
        if len(found) > limit:
            return ResultPage(
                items=tuple(found[:limit]), next_cursor=_encode_page_start(found[limit - 1])
            )
        if len(events) < most:
            return ResultPage(items=tuple(found), next_cursor=None)
        after, most = (events[-1].start_us, events[-1].id), MAX_PAGE_SIZE
    return ResultPage(items=tuple(found), next_cursor=_encode_page_start(events[-1]))


def _only_plate_matches(access_filter: AccessFilter[Event] | None) -> AccessFilter[Event]:
    async def filter_events(events: Sequence[Event]) -> Sequence[Event]:
        return await (access_filter or pass_all)([each for each in events if each.plate_match])

    return filter_events


def _window_counts(
    camera: str, rows: Sequence[Row], stages: Mapping[str, StageCount]
) -> CameraWindowCounts:
    analysed = next((row for row in rows if row["outcome"] == ANALYSED), None)
    return CameraWindowCounts(
        camera=camera,
        looked=int(analysed["windows"]) if analysed else 0,
        skipped={r["outcome"]: int(r["windows"]) for r in rows if r["outcome"] != ANALYSED},
        last_look_us=analysed["last_us"] if analysed else None,
        stages=stages,
    )


def _withdrawn_from_row(row: Row) -> WithdrawnEvent:
    return WithdrawnEvent(
        id=row["id"],
        camera=row["camera"],
        label=row["label"],
        start_us=row["start_us"],
        changed=ChangeCursor(row["changed"], row["id"]),
    )


def _encode_page_start(event: Event) -> str:
    """Return the cursor after an event."""
    return f"{event.start_us}-{UUID(event.id).hex}"


def _parse_page_start(text: str) -> tuple[int, str]:
    position = ChangeCursor.parse(text)  # both consist of a number and an id
    return position.transaction, position.event


def _id_and_earliest_row(text: str) -> tuple[str, int | None]:
    """Return an event's id as the database writes it, and its earliest possible start."""
    try:
        id_ = str(UUID(text))
    except ValueError:
        raise EventsNotFound(f"event {text[:80]!r} does not exist") from None
    return id_, earliest_row_us([id_])


def _only_shown_attributes(wanted: EventFilter, shown: AccessFilter[Event]) -> AccessFilter[Event]:
    """Extend an access filter to drop events that match only by an attribute that it hides."""

    async def keep(events: Sequence[Event]) -> list[Event]:
        return [each for each in await shown(events) if wanted.accepts_attributes(each)]

    return keep
