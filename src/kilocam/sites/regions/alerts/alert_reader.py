"""Reads the alerts of this server and of its regions in one order.

This server numbers a reference to each alert of a region, so one number is the cursor for all.
"""

import asyncio
from collections.abc import Sequence
from dataclasses import replace
from typing import Annotated

from pydantic import BaseModel, Field

from kilocam.alerts.saved_searches import SavedSearchStore
from kilocam.alerts.types import AlertReference, SavedSearchMatch
from kilocam.alerts.visibility import visible_matches
from kilocam.core import HOUR_US, KilocamError, now_us
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.fleet.access import Caller
from kilocam.sites.calls.links import LinkedSite
from kilocam.sites.calls.region_calls import Regions

_MAX_HOLD_US = HOUR_US
"""A region that never returns must not hold the cursors of clients for good."""
AlertNumber = Annotated[int, Field(ge=0, lt=2**63)]


class _Numbers(BaseModel):
    numbers: Annotated[list[AlertNumber], Field(max_length=500)]


class AlertReader:
    """Gives the alerts that a caller may see, and the references that no region has answered."""

    def __init__(self, searches: SavedSearchStore, cameras: CameraLookup, regions: Regions) -> None:
        self._searches = searches
        self._cameras = cameras
        self._regions = regions
        self._get = regions.share("get_alerts", _Numbers, list[SavedSearchMatch], self._numbered)

    async def read(
        self, caller: Caller, after: int | None, limit: int
    ) -> tuple[list[SavedSearchMatch], list[AlertReference], int]:
        """Those after a number, or the newest ones; and the last number."""
        local, references, last = await self._searches.alerts_and_references(
            caller.tenant, after, limit=limit
        )
        found, unread = await self.resolve(caller, references)
        await self._regions.note_disconnected(caller)
        found += await visible_matches(self._searches, self._cameras, caller, local)
        return sorted(found, key=lambda each: each.number), unread, last

    async def resolve(
        self, caller: Caller, references: Sequence[AlertReference]
    ) -> tuple[list[SavedSearchMatch], list[AlertReference]]:
        """Those of some references."""
        references = [each for each in references if caller.principal.sees(each.camera)]
        found: list[SavedSearchMatch] = []
        unread: list[AlertReference] = []

        async def ask(site: LinkedSite) -> None:
            own = {(e.search, e.event_hash): e for e in references if e.camera in site.cameras}
            numbers = _Numbers(numbers=[each.region_number for each in own.values()])
            try:
                alerts = await self._get.at(caller, site, numbers)
            except KilocamError:
                caller.silent_regions.add(site.name)
                unread.extend(own.values())
                return
            numbered = [
                replace(each, number=reference.number)
                for each in alerts
                if (reference := own.pop((each.search, each.event_hash), None))
            ]
            found.extend(await visible_matches(self._searches, self._cameras, caller, numbered))

        if cameras := {each.camera for each in references}:
            await asyncio.gather(*map(ask, await self._regions.concerned(caller, cameras)))
        return sorted(found, key=lambda each: each.number), unread

    async def _numbered(self, caller: Caller, given: _Numbers) -> list[SavedSearchMatch]:
        copies = self._searches.of_central
        alerts = await copies.numbered_alerts(caller.tenant, given.numbers)
        return list(await visible_matches(copies, self._cameras, caller, alerts))


def resume_number(last: int, unread: Sequence[AlertReference]) -> int:
    """Where a client has to continue, so that it still gets the unread alerts."""
    recent_us = now_us() - _MAX_HOLD_US
    return min([last, *(each.number - 1 for each in unread if each.at_us > recent_us)])
