"""Finds an event by its id, which does not tell the region."""

import asyncio
from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Annotated
from uuid import UUID

from pydantic import AfterValidator

from kilocam.core import KilocamError
from kilocam.core.background import cancel_tasks
from kilocam.events import Event, EventQueries, EventsNotFound
from kilocam.events.kinds.analysis_results import TimedBox
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.fleet.access import Caller, Problem
from kilocam.sites.calls.links import LinkedSite
from kilocam.sites.calls.region_calls import Regions
from kilocam.sites.regions.camera_split import refuse_if_silent

_MAX_TRANSACTION = 10**18


def _check_event(event: Event) -> Event:
    if event.changed.event != event.id or not 0 <= event.changed.transaction < _MAX_TRANSACTION:
        raise ValueError("its position is not valid")
    return replace(event, id=str(UUID(event.id)))


RegionEvent = Annotated[Event, AfterValidator(_check_event)]
"""An event in a region's answer. A bad one makes that region silent, and spoils no other's part."""


@dataclass(frozen=True, slots=True)
class FoundEvent:
    """An event as its caller may see it, with the track of its object."""

    event: RegionEvent
    sights: tuple[TimedBox, ...]


class EventLookup:
    """Looks here first, then in all regions at once."""

    def __init__(self, events: EventQueries, cameras: CameraLookup, regions: Regions) -> None:
        self._events = events
        self._cameras = cameras
        self._regions = regions
        self._call = regions.share("get_event", str, FoundEvent, self._find_here)

    async def find(self, caller: Caller, id_: str) -> FoundEvent:
        """The event with an id.

        Raises:
            EventsNotFound: no region has it.
            Problem: 403 or 404 if it is hidden; 503 if a silent region may have it.
        """
        try:
            here = await self._find_here(caller, id_)
        except EventsNotFound:
            if found := await self._ask(caller, await self._regions.concerned(caller), id_):
                return found
            refuse_if_silent(caller, f"event {id_!r} was not found")
            raise
        # If a site sent it before it became a region, that has the newer version.
        sites = await self._regions.concerned(caller, [here.event.camera])
        return await self._ask(caller, sites, id_) or here

    async def _find_here(self, caller: Caller, id_: str) -> FoundEvent:
        stored = await self._events.event(caller.tenant, id_)
        event = await self._cameras.redact_event(caller, stored)
        return FoundEvent(event, await self._events.object_positions(caller.tenant, event.id))

    async def _ask(
        self, caller: Caller, sites: Sequence[LinkedSite], id_: str
    ) -> FoundEvent | None:
        """The first find counts, so that a frozen region delays no other's events."""
        tasks = [asyncio.create_task(self._ask_one(caller, site, id_)) for site in sites]
        refusal = None
        try:
            for task in asyncio.as_completed(tasks):
                try:
                    if found := await task:
                        return found
                except Problem as problem:
                    refusal = problem
        finally:
            await cancel_tasks(tasks)
        if refusal:
            raise refusal
        return None

    async def _ask_one(self, caller: Caller, site: LinkedSite, id_: str) -> FoundEvent | None:
        try:
            found = await self._call.at(caller, site, id_)
        except KilocamError as error:
            status = error.status if isinstance(error, Problem) else 503
            if status == 403 and site.allow != "none":
                raise
            if status != 404:
                caller.silent_regions.add(site.name)
            return None
        if found.event.camera not in site.cameras:
            return None
        return replace(found, event=await self._cameras.redact_event(caller, found.event))
