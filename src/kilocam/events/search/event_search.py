"""The steps of a search, which are the same for one database and for several regions."""

from abc import ABC, abstractmethod
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from datetime import tzinfo
from typing import Literal

from kilocam.events.search.facets import Facets, MatchScope
from kilocam.events.search.query_parser import QueryContext, SearchQuery
from kilocam.events.search.ranking import ALL_CANDIDATES, CandidateLimits
from kilocam.events.search.text_matches import (
    add_text_matches,
    box_filter,
    text_filter,
    use_box_matches,
)
from kilocam.events.types import (
    AccessFilter,
    Event,
    EventFilter,
    ResultPage,
    SearchMatch,
    SearchResult,
    check_limit,
    count_extra_reads,
)

NO_CONTEXT = QueryContext()


@dataclass(frozen=True, slots=True, kw_only=True)
class SearchStep:
    """One database read of a search: the best matches, similar spellings, or the newest matches."""

    kind: Literal["best", "misspelt", "newest"]
    query: SearchQuery
    wanted: EventFilter
    most: int
    candidates: CandidateLimits = ALL_CANDIDATES


PlanStep = Callable[[SearchQuery], SearchStep | None]
"""Returns the first step for a question; None if no event can match it."""


class EventSearch(ABC):
    """Lists and searches the events of a tenant, which is the first argument."""

    @abstractmethod
    async def events(
        self,
        tenant: str,
        wanted: EventFilter,
        *,
        cursor: str | None = None,
        limit: int = 100,
        access_filter: AccessFilter[Event] | None = None,
    ) -> ResultPage[Event]:
        """Return a page of events, newest first."""

    @abstractmethod
    async def event(self, tenant: str, id_: str) -> Event:
        """Return one event."""

    @abstractmethod
    async def parse_query(
        self, tenant: str, text: str, context: QueryContext = NO_CONTEXT, only: Sequence[str] = ()
    ) -> SearchQuery:
        """Parse a question into a search, for the cameras `only` or for all."""

    @abstractmethod
    async def find_matches(self, tenant: str, step: SearchStep) -> Sequence[SearchMatch]:
        """Run one step of a search and return its matches, in no order."""

    @abstractmethod
    async def page_matches(
        self,
        tenant: str,
        scope: MatchScope,
        cursor: str | None,
        limit: int,
        access_filter: AccessFilter[Event] | None,
    ) -> ResultPage[Event]:
        """Return a page in order of time; events that began before the searched time come last."""

    @abstractmethod
    async def count_matches(
        self,
        tenant: str,
        scope: MatchScope,
        cameras_without_text: Sequence[str],
        zone: tzinfo | None,
    ) -> Facets:
        """Count the events in `scope` by class, camera, colour and hour."""

    async def _begin_search(
        self, tenant: str, text: str, context: QueryContext, only: Sequence[str], plan: PlanStep
    ) -> tuple[SearchQuery, Sequence[SearchMatch]]:
        query = await self.parse_query(tenant, text, context, only)
        return query, await self.find_matches(tenant, step) if (step := plan(query)) else ()

    async def search(
        self,
        tenant: str,
        text: str,
        wanted: EventFilter,
        *,
        limit: int = 20,
        access_filter: AccessFilter[SearchMatch] | None = None,
        on_parsed: Callable[[SearchQuery, EventFilter], None] | None = None,
        context: QueryContext = NO_CONTEXT,
    ) -> SearchResult:
        """Return the events that match a question best; `wanted` restricts them further.

        Only events that pass `access_filter` count. Otherwise missing results would show that
        hidden text contains a word. `on_parsed` gets the question and all filters before events are
        read, unless no event can pass them.

        Raises:
            InvalidEventRequest: the question has a time that cannot be read, or excludes something.
        """
        most = check_limit(limit) + count_extra_reads(access_filter)
        access_filter = access_filter or pass_all

        def plan(query: SearchQuery) -> SearchStep | None:
            if (narrowed := query.narrow(wanted)) is None:
                return None
            if on_parsed:
                on_parsed(query, narrowed)
            return SearchStep(kind="best", query=query, wanted=narrowed, most=most)

        query, found = await self._begin_search(tenant, text, context, wanted.cameras, plan)
        narrowed = query.narrow(wanted)
        found = await access_filter(found)
        if narrowed is not None and not found and query.has_only_words:
            step = SearchStep(kind="misspelt", query=query, wanted=narrowed, most=most)
            found = await access_filter(await self.find_matches(tenant, step))
        best = sorted(found, key=lambda each: (-each.score, -each.event.start_us, each.event.id))
        answer = SearchResult(
            found=tuple(best[:limit]),
            words=query.words,
            phrases=query.phrases,
            wanted=narrowed,
            names_time=query.from_us is not None,
        )

        async def newest(only: EventFilter) -> Sequence[SearchMatch]:
            step = SearchStep(kind="newest", query=query, wanted=only, most=most)
            return await access_filter(await self.find_matches(tenant, step))

        if in_texts := text_filter(query, wanted, answer):
            return add_text_matches(answer, query, in_texts, await newest(in_texts), limit)
        if answer.unmatched_words and (of_box := box_filter(text, query, wanted, context)):
            return use_box_matches(answer, of_box, await newest(of_box), limit)
        return answer

    async def matches_in_time_order(
        self,
        tenant: str,
        answer: SearchResult,
        *,
        cursor: str | None = None,
        limit: int = 20,
        access_filter: AccessFilter[Event] | None = None,
    ) -> ResultPage[Event]:
        """Return a page of all events that match as well as the best result.

        They are in order of time if the question names a time, otherwise newest first.

        Raises:
            InvalidEventRequest: the cursor or the limit is not valid.
        """
        if (scope := MatchScope.of(answer)) is None:
            return ResultPage(items=(), next_cursor=None)
        if scope.wanted.from_us is None and not scope.phrases:
            with_words = replace(scope.wanted, text=scope.words)
            return await self.events(
                tenant, with_words, cursor=cursor, limit=limit, access_filter=access_filter
            )
        return await self.page_matches(tenant, scope, cursor, limit, access_filter)

    async def facets(
        self,
        tenant: str,
        answer: SearchResult,
        cameras_without_text: Sequence[str] = (),
        zone: tzinfo | None = None,
    ) -> Facets:
        """Count the events that match as well as the best result, by class, camera and so on.

        OCR text of `cameras_without_text` does not count. Hours are those of `zone`.
        """
        if (scope := MatchScope.of(answer)) is None:
            return Facets()
        return await self.count_matches(tenant, scope, cameras_without_text, zone)


async def pass_all[Item](items: Sequence[Item]) -> Sequence[Item]:
    """The `AccessFilter` that hides nothing."""
    return items
