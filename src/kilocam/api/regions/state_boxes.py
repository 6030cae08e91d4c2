"""The state boxes that a caller sees. A box is stored where its camera is analysed."""

import asyncio
from collections.abc import Sequence
from dataclasses import replace

from kilocam.api.catalogue import Caller, Nothing
from kilocam.api.problems import Problem
from kilocam.api.sites.links import LinkedSite
from kilocam.api.sites.regions import Regions
from kilocam.core import KilocamError
from kilocam.core.types.state_boxes import StateBox
from kilocam.events.state_boxes.store import StateBoxStore
from kilocam.fleet import Fleet


class StateBoxLookup:
    """Reads the boxes of this server, of its regions and of its other sites."""

    def __init__(self, store: StateBoxStore, fleet: Fleet, regions: Regions) -> None:
        self.store = store
        self._fleet = fleet
        self._regions = regions
        self._call = regions.share("list_state_boxes", Nothing, list[StateBox], self._visible)

    async def boxes(self, caller: Caller, cameras: Sequence[str] = ()) -> list[StateBox]:
        """The boxes of some cameras, or of all; `caller` notes the silent regions."""
        return (await self.gather(caller, cameras))[0]

    async def gather(
        self, caller: Caller, cameras: Sequence[str] = ()
    ) -> tuple[list[StateBox], list[str]]:
        """The same, and the names of all sites that did not answer."""
        wanted = frozenset(caller.narrow(cameras))
        sites = [
            each
            for each in (
                () if caller.is_forwarded else await self._regions.links.sites(caller.tenant)
            )
            if each.allow != "none" and (not wanted or each.cameras & wanted)
        ]
        found = await self._visible(caller, Nothing())
        answers = await asyncio.gather(*(self._of_site(caller, each) for each in sites))
        found += [each for answer in answers for each in answer or ()]
        silent = [site for site, answer in zip(sites, answers, strict=True) if answer is None]
        # The events of other sites are here, so answers about events lack nothing.
        caller.silent_regions.update(each.name for each in silent if each.events == "stay")
        return [e for e in found if not wanted or e.camera in wanted], [e.name for e in silent]

    async def _of_site(self, caller: Caller, site: LinkedSite) -> list[StateBox] | None:
        apart = replace(caller, asked_regions=set(), silent_regions=set(caller.silent_regions))
        try:
            found = await self._call.at(apart, site, Nothing())
        except KilocamError as error:
            is_older_release = isinstance(error, Problem) and error.status == 501
            return [] if is_older_release else None
        return [each for each in found if each.camera in site.cameras]

    async def _visible(self, caller: Caller, _given: Nothing) -> list[StateBox]:
        """The boxes of a removed camera wait for it to be restored."""
        found = [
            e for e in await self.store.boxes(caller.tenant) if caller.principal.sees(e.camera)
        ]
        cameras = (
            {each.id for each in await self._fleet.camera_names(caller.tenant)} if found else ()
        )
        return [each for each in found if each.camera in cameras]
