"""Lists the events of this server and its regions as those of one installation."""

import math
from dataclasses import dataclass, replace
from typing import Annotated
from uuid import UUID

from pydantic import Field

from kilocam.events import ChangeCursor, Event, EventFilter, EventQueries, ResultPage
from kilocam.events.plates.search import PlateSearch
from kilocam.events.search.event_queries import MAX_PAGE_SIZE
from kilocam.events.visibility.camera_lookup import CameraLookup, access_filter
from kilocam.fleet.access import Caller, Problem
from kilocam.sites.calls.region_calls import CENTRAL, PLATES_OFF, Regions
from kilocam.sites.regions.camera_split import CameraSplit, split_cameras
from kilocam.sites.regions.event_lookup import RegionEvent
from kilocam.sites.regions.pages import PageOrder, SortKey, merge_pages, page_start

_NEAR = "near-"
"""Begins the cursors of `PlateSearch.page` after the last exact match."""


@dataclass(frozen=True, slots=True)
class _PageRequest:
    wanted: EventFilter
    cursor: str
    limit: int


@dataclass(frozen=True, slots=True)
class _Page:
    events: Annotated[tuple[RegionEvent, ...], Field(max_length=MAX_PAGE_SIZE)]
    next_cursor: Annotated[
        str | None, Field(pattern=f"^({_NEAR})?([0-9]{{1,18}}-[0-9a-f]{{32}})?$")
    ]


class RegionalEventList:
    """Pages of events, newest first; near matches of plates come last."""

    def __init__(self, events: EventQueries, cameras: CameraLookup, regions: Regions) -> None:
        self._events = events
        self._cameras = cameras
        self._regions = regions
        self._call = regions.share("list_events", _PageRequest, _Page, self._read_here)

    async def page(
        self, caller: Caller, wanted: EventFilter, cursor: str | None, limit: int
    ) -> ResultPage[Event]:
        """A page as the caller may see it; raises `InvalidEventRequest` for a bad cursor."""
        split = await split_cameras(self._regions, caller, wanted.cameras)
        if not split.sites:
            request = _PageRequest(wanted, page_start(cursor, CENTRAL), limit)
            here = await self._read_here(caller, request)
            return ResultPage(items=here.events, next_cursor=here.next_cursor)
        for region in split.sites:
            _sort_key(page_start(cursor, region))  # a bad cursor is not the region's fault
        cameras = caller.narrow(wanted.cameras) or await self._all_cameras(caller, split)
        named = replace(without_names(wanted), cameras=tuple(cameras))

        def request_for(region: str) -> _PageRequest:
            return _PageRequest(split.narrow(region, named), page_start(cursor, region), limit)

        pages = {}
        for region, page in (await self._call.gather(caller, request_for, wanted.cameras)).items():
            shown = await self._cameras.redact_events(caller, split.join({region: page.events}))
            # This server may hide a face that the region has matched.
            shown = tuple(filter(wanted.accepts_attributes, shown))
            pages[region] = ResultPage(items=shown, next_cursor=page.next_cursor)
        order = PageOrder(_positions, _sort_key)
        return merge_pages(pages, split.sites.keys() - pages, order, cursor, limit)

    async def _all_cameras(self, caller: Caller, split: CameraSplit) -> set[str]:
        present = (await self._cameras.query_context(caller)).cameras
        at_regions = (site.cameras for site in split.sites.values())
        return {e.id for e in present}.union(await self._events.cameras(caller.tenant), *at_regions)

    async def _read_here(self, caller: Caller, request: _PageRequest) -> _Page:
        await refuse_unread_plates(self._cameras, caller, request.wanted)
        wanted = replace(request.wanted, cameras=caller.narrow(request.wanted.cameras))
        tenant, cursor, limit = caller.tenant, request.cursor, request.limit
        visible = access_filter(caller, self._cameras.redact_events)
        if wanted.plates:
            plates = PlateSearch(events=self._events, tenant=tenant, access_filter=visible)
            page = await plates.page(wanted, cursor, limit)
        else:
            page = await self._events.events(
                tenant, wanted, cursor=cursor, limit=limit, access_filter=visible
            )
        return _Page(page.items, page.next_cursor)


async def refuse_unread_plates(cameras: CameraLookup, caller: Caller, wanted: EventFilter) -> None:
    """A region that reads no plates cannot tell that a vehicle was not there."""
    if caller.is_forwarded and wanted.plates and await cameras.plates.load(caller.tenant) is None:
        raise Problem(403, "forbidden", PLATES_OFF)


def without_names(wanted: EventFilter) -> EventFilter:
    """A region needs the plates of the lists to compare them, but not whose they are."""
    if wanted.plates is None:
        return wanted
    known = wanted.plates.known
    entries = [replace(each, name="", list_id="", list_name="") for each in known.entries]
    return replace(wanted, plates=replace(wanted.plates, known=replace(known, entries=entries)))


def _positions(event: Event) -> list[str]:
    return [f"{_NEAR if event.plate_match == 'near' else ''}{event.start_us}-{UUID(event.id).hex}"]


def _sort_key(position: str) -> SortKey:
    is_exact = not position.startswith(_NEAR)
    if not (rest := position.removeprefix(_NEAR)):
        return is_exact, math.inf
    parsed = ChangeCursor.parse(rest)  # both consist of a number and an id
    return is_exact, parsed.transaction, parsed.event
