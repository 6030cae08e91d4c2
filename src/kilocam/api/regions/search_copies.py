"""Copies saved searches to the regions, which apply them to their own events and pictures."""

import asyncio
from collections.abc import Collection, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Annotated

from pydantic import BaseModel, Field
from pydantic_core import to_json

from kilocam.alerts.released_searches import (
    ReleasedSearch,
    from_released,
    released_part,
    to_released,
)
from kilocam.alerts.saved_searches import SavedSearchStore
from kilocam.alerts.types import SavedSearch
from kilocam.api.catalogue import Caller, Nothing
from kilocam.api.sites.camera_ids import site_camera_id
from kilocam.api.sites.links import LinkedSite
from kilocam.api.sites.regions import Regions
from kilocam.core import KilocamError
from kilocam.core.languages import translate
from kilocam.events import EventsNotFound
from kilocam.fleet import hash_secret

_MAX_RELEASED = 100


class _Searches(BaseModel):
    items: Annotated[list[ReleasedSearch], Field(max_length=_MAX_RELEASED)]


class SearchCopies:
    """A copy only reads events, so `edge.allow = "view"` is enough for it."""

    def __init__(self, searches: SavedSearchStore, regions: Regions) -> None:
        self._searches = searches
        self._regions = regions
        self._put = regions.share("copy_searches", _Searches, Nothing, self._store, longest_s=60)

    async def publish(self, caller: Caller, cameras: Collection[str] = ()) -> str:
        """Update the regions of some cameras now; return a sentence about silent ones."""
        late: list[str] = []

        async def send(site: LinkedSite) -> None:
            try:
                await self.update(caller, site)
            except KilocamError:
                late.append(site.name)

        await asyncio.gather(*map(send, await self._regions.concerned(caller, cameras)))
        if not (regions := ", ".join(sorted(late))):
            return ""
        return translate("In {regions}, it begins when the region answers again.", regions=regions)

    async def update(self, caller: Caller, site: LinkedSite, present_hash: str = "") -> None:
        """Send a region its searches, unless `present_hash` says that it has them."""
        wanted = [
            replace(each, cameras=tuple(sorted(site.cameras.intersection(each.cameras))))
            for each in map(to_released, await self._searches.list_searches(caller.tenant))
            if each and (not each.cameras or not site.cameras.isdisjoint(each.cameras))
        ][:_MAX_RELEASED]
        there = [
            replace(each, cameras=tuple(site_camera_id(id_, site) for id_ in each.cameras))
            for each in wanted
        ]
        if _hash(there) != present_hash:
            await self._put.at(caller, site, _Searches(items=wanted))

    async def present_hash(self, tenant: str) -> str:
        """At a region: the hash of its copies."""
        return _hash([*map(released_part, await self._searches.of_central.list_searches(tenant))])

    async def _store(self, caller: Caller, given: _Searches) -> Nothing:
        copies = self._searches.of_central
        present = await copies.list_searches(caller.tenant)
        wanted = [from_released(each) for each in given.items]
        for search in present:
            if search not in wanted:
                with suppress(EventsNotFound):  # a parallel call has removed it
                    await copies.delete(caller.tenant, search.name)
                    caller.audit("remove_search", detail=_audited(search))
        for search in wanted:
            if search not in present:
                await copies.add(caller.tenant, search)
                caller.audit("save_search", detail=_audited(search))
        return Nothing()


async def drop_copies(searches: SavedSearchStore, tenant: str, delay_s: float = 60) -> None:
    """At the start of a server that is no region: nobody else could remove copies of before."""
    await asyncio.sleep(delay_s)  # the database may still be starting
    with suppress(KilocamError):  # the next start tries again
        for search in await searches.of_central.list_searches(tenant):
            await searches.of_central.delete(tenant, search.name)


def _hash(searches: Sequence[ReleasedSearch]) -> str:
    texts = (repr(replace(each, created_us=0)).replace("Released", "Saved", 1) for each in searches)
    return hash_secret(repr(sorted(texts)))


def _audited(search: SavedSearch) -> str:
    return f"name={to_json(search.name).decode()} query={to_json(search.query).decode()}"
