"""Lists and searches the events of all regions as those of one database.

This server reads the query, so its names of cameras and its time zone count. Regions get filters
and words, and never an event of another region.
"""

import asyncio
import math
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import UTC, tzinfo
from typing import Annotated, override
from uuid import UUID
from zoneinfo import ZoneInfo

from pydantic import Field

from kilocam.core import KilocamError
from kilocam.events import (
    AccessFilter,
    ChangeCursor,
    Event,
    EventFilter,
    EventQueries,
    Facets,
    QueryContext,
    ResultPage,
    SearchMatch,
)
from kilocam.events.search.event_search import NO_CONTEXT, EventSearch, SearchStep, pass_all
from kilocam.events.search.facets import MatchScope, merge_facets
from kilocam.events.search.merging import divide_candidates, keep_best_matches
from kilocam.events.search.query_parser import SearchQuery
from kilocam.events.search.ranking import ALL_CANDIDATES, CandidateLimits, CandidateStarts
from kilocam.events.types import EXTRA_READS, MAX_PAGE_SIZE
from kilocam.events.visibility.camera_lookup import CameraLookup, access_filter
from kilocam.fleet.access import Caller
from kilocam.sites.calls.region_calls import CENTRAL, Regions
from kilocam.sites.regions.camera_split import CameraSplit, split_cameras
from kilocam.sites.regions.event_list import refuse_unread_plates, without_names
from kilocam.sites.regions.event_lookup import EventLookup, RegionEvent
from kilocam.sites.regions.pages import PageOrder, SortKey, merge_pages, page_start
from kilocam.sites.regions.questions.inquiries import Inquiry

LONGEST_COMPARISON_S = 90.0
"""For a region to load its model, and to wait for embeddings."""


@dataclass(frozen=True, slots=True)
class _PageRequest:
    scope: MatchScope
    is_newest_first: bool
    """Then only the filter of the scope counts."""
    cursor: str | None
    limit: int


@dataclass(frozen=True, slots=True)
class _Page:
    events: Sequence[RegionEvent]
    next_cursor: Annotated[str | None, Field(pattern="^[0-9]{1,18}-[0-9a-f]{32}$")]


@dataclass(frozen=True, slots=True)
class _FacetRequest:
    scope: MatchScope
    timezone: ZoneInfo


@dataclass(frozen=True, slots=True)
class _Matches:
    found: Sequence[SearchMatch]
    starts: CandidateStarts


class SharedQueries:
    """The reads of a search, as each region and this server make them."""

    def __init__(self, regions: Regions, events: EventQueries, cameras: CameraLookup) -> None:
        self.regions = regions
        self.local = events
        self._cameras = cameras
        self.lookup = EventLookup(events, cameras, regions)
        self.matches = regions.share("search_step", SearchStep, _Matches, self._matches)
        self.page = regions.share("search_page", _PageRequest, _Page, self._page)
        self.facets = regions.share("search_facets", _FacetRequest, Facets, self._facets)

    async def narrow(self, caller: Caller, wanted: EventFilter) -> EventFilter:
        """The filter for the cameras that the caller sees, and for which no region answers."""
        await refuse_unread_plates(self._cameras, caller, wanted)
        cameras, split = caller.narrow(wanted.cameras), await split_cameras(self.regions, caller)
        if not split.sites:
            return replace(wanted, cameras=cameras)
        if not cameras:
            present = (await self._cameras.query_context(caller)).cameras
            cameras = tuple({e.id for e in present}.union(await self.local.cameras(caller.tenant)))
        return split.narrow(CENTRAL, replace(wanted, cameras=cameras))

    async def _matches(self, caller: Caller, step: SearchStep) -> _Matches:
        most = min(step.most, MAX_PAGE_SIZE + EXTRA_READS)
        step = replace(step, wanted=await self.narrow(caller, step.wanted), most=most)
        found = await self.local.find_matches(caller.tenant, step)
        starts = CandidateStarts()
        if step.kind == "best" and step.candidates == ALL_CANDIDATES and not step.query.phrases:
            masked = self._cameras.partly_masked_cameras(caller)
            starts = await self.local.candidate_starts(caller.tenant, step, masked)
        visible = await self._cameras.redact_results(caller, found)
        return _Matches(keep_best_matches(step, visible), starts)

    async def _page(self, caller: Caller, request: _PageRequest) -> _Page:
        scope = replace(request.scope, wanted=await self.narrow(caller, request.scope.wanted))
        tenant, cursor, limit = caller.tenant, request.cursor, request.limit
        visible = access_filter(caller, self._cameras.redact_events)
        if request.is_newest_first:
            page = await self.local.events(
                tenant, scope.wanted, cursor=cursor, limit=limit, access_filter=visible
            )
        else:
            page = await self.local.page_matches(tenant, scope, cursor, limit, visible)
        return _Page(page.items, page.next_cursor)

    async def _facets(self, caller: Caller, request: _FacetRequest) -> Facets:
        scope = replace(request.scope, wanted=await self.narrow(caller, request.scope.wanted))
        masked = self._cameras.partly_masked_cameras(caller)
        return await self.local.count_matches(caller.tenant, scope, masked, request.timezone)


class RegionalSearch(EventSearch):
    """Access filters run here once more: they add the names of plates, which no region gets."""

    def __init__(self, shared: SharedQueries, inquiry: Inquiry) -> None:
        self._shared = shared
        self._inquiry = inquiry
        self._caller = inquiry.caller
        self._split = CameraSplit(inquiry.regions)

    @override
    async def events(
        self,
        tenant: str,
        wanted: EventFilter,
        *,
        cursor: str | None = None,
        limit: int = 100,
        access_filter: AccessFilter[Event] | None = None,
    ) -> ResultPage[Event]:
        scope = MatchScope(wanted=without_names(wanted), words="", phrases=())
        request = _PageRequest(scope, is_newest_first=True, cursor=cursor, limit=limit)
        return await self._read_page(request, access_filter or pass_all)

    @override
    async def event(self, tenant: str, id_: str) -> Event:
        return (await self._shared.lookup.find(self._caller, id_)).event

    @override
    async def parse_query(
        self, tenant: str, text: str, context: QueryContext = NO_CONTEXT, only: Sequence[str] = ()
    ) -> SearchQuery:
        cameras = [self._inquiry.with_region(each) for each in context.cameras]
        context = replace(context, cameras=cameras, region_zones=self._inquiry.zones)
        return await self._shared.local.parse_query(tenant, text, context, only)

    @override
    async def find_matches(self, tenant: str, step: SearchStep) -> Sequence[SearchMatch]:
        answers = await self._shared.matches.gather(self._caller, step, step.wanted.cameras)
        limits = divide_candidates({name: each.starts for name, each in answers.items()})
        again = await asyncio.gather(*(self._rank_again(step, *each) for each in limits.items()))
        found = {name: each.found for name, each in answers.items()}
        found.update(zip(limits, again, strict=True))
        region_of = self._split.region_of
        own = (e for name, its in found.items() for e in its if region_of(e.event.camera) == name)
        return keep_best_matches(step, own)

    async def _rank_again(
        self, step: SearchStep, name: str, limits: CandidateLimits
    ) -> Sequence[SearchMatch]:
        call, step = self._shared.matches, replace(step, candidates=limits)
        if (region := self._split.sites.get(name)) is None:
            return (await call.function(self._caller, step)).found
        with suppress(KilocamError):
            return (await call.at(self._caller, region, step)).found
        self._caller.silent_regions.add(name)
        return ()

    @override
    async def page_matches(
        self,
        tenant: str,
        scope: MatchScope,
        cursor: str | None,
        limit: int,
        access_filter: AccessFilter[Event] | None,
    ) -> ResultPage[Event]:
        request = _PageRequest(scope, is_newest_first=False, cursor=cursor, limit=limit)
        return await self._read_page(request, access_filter or pass_all)

    async def _read_page(
        self, request: _PageRequest, visible: AccessFilter[Event]
    ) -> ResultPage[Event]:
        cursor, cameras, order = request.cursor, request.scope.wanted.cameras, _page_order(request)
        for region in self._inquiry.regions:
            order.key(page_start(cursor, region.name))  # a bad cursor is not the region's fault
        parts = await self._shared.page.gather(
            self._caller, lambda name: replace(request, cursor=page_start(cursor, name)), cameras
        )
        fits = request.scope.wanted.accepts_attributes  # this server may hide more than a region
        pages = {
            name: ResultPage(
                items=tuple(filter(fits, await visible(self._split.join({name: each.events})))),
                next_cursor=each.next_cursor,
            )
            for name, each in parts.items()
        }
        return merge_pages(
            pages, self._inquiry.silent_regions(cameras), order, cursor, request.limit
        )

    @override
    async def count_matches(
        self,
        tenant: str,
        scope: MatchScope,
        cameras_without_text: Sequence[str],
        zone: tzinfo | None,
    ) -> Facets:
        request = _FacetRequest(scope, ZoneInfo(str(zone or UTC)))
        parts = await self._shared.facets.gather(self._caller, request, scope.wanted.cameras)
        return merge_facets(parts.values())


def _page_order(request: _PageRequest) -> PageOrder[Event]:
    def key(position: str) -> SortKey:
        if not position:
            return (math.inf,)
        parsed = ChangeCursor.parse(position)  # both consist of a number and an id
        start_us, number = parsed.transaction, UUID(parsed.event).int
        if request.is_newest_first:
            return start_us, number
        return start_us >= (request.scope.wanted.from_us or 0), -start_us, -number

    return PageOrder(lambda event: [str(ChangeCursor(event.start_us, event.id))], key)
