"""Reads the paths of objects for stories, each at the region that has its event."""

import asyncio
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Annotated

from pydantic import Field

from kilocam.core import KilocamError
from kilocam.events import Event
from kilocam.events.reports.story.facts import ObjectPath, PathStore
from kilocam.fleet.access import Caller
from kilocam.sites.calls.links import LinkedSite
from kilocam.sites.calls.region_calls import Regions

_Paths = dict[str, ObjectPath]


@dataclass(frozen=True, slots=True)
class _Wanted:
    starts: Annotated[Mapping[str, int], Field(max_length=200)]
    """`start_us` of each event, by its id."""


class PathLookup:
    """A story is true without its path, so an older or silent region only makes it shorter."""

    def __init__(self, store: PathStore, regions: Regions) -> None:
        self._store = store
        self._regions = regions
        self._call = regions.share("object_paths", _Wanted, _Paths, self._load_here)

    async def find(self, caller: Caller, events: Sequence[Event]) -> _Paths:
        """The paths of events by id, with one call for each region."""
        caller = replace(caller, silent_regions=set(caller.silent_regions))
        sites = await self._regions.concerned(caller, {e.camera for e in events}) if events else ()
        own = [e for e in events if not any(e.camera in site.cameras for site in sites)]
        found = await self._load_here(caller, _wanted(own)) if own else {}
        for part in await asyncio.gather(*(self._ask(caller, each, events) for each in sites)):
            found |= part
        return found

    async def _ask(self, caller: Caller, site: LinkedSite, events: Sequence[Event]) -> _Paths:
        wanted = _wanted([each for each in events if each.camera in site.cameras])
        with suppress(KilocamError):
            found = await self._call.at(caller, site, wanted)
            return {id_: path for id_, path in found.items() if id_ in wanted.starts}
        return {}

    async def _load_here(self, caller: Caller, wanted: _Wanted) -> _Paths:
        return await self._store.load(caller.tenant, wanted.starts, caller.principal.sees)


def _wanted(events: Sequence[Event]) -> _Wanted:
    return _Wanted({each.id: each.start_us for each in events})
