"""The state boxes that a caller sees. A box is stored where its camera is analysed."""

import asyncio
from collections.abc import Sequence
from dataclasses import replace

from kilocam.api.catalogue import Caller, Nothing
from kilocam.api.regions.site_setups import SiteSetups
from kilocam.api.sites.links import LinkedSite
from kilocam.api.sites.regions import Regions
from kilocam.core.types.state_boxes import PresentState, StateBox
from kilocam.events.state_boxes.store import StateBoxStore
from kilocam.fleet import Fleet


class StateBoxLookup:
    """Reads the boxes of this server, of its regions and of its other sites."""

    def __init__(self, store: StateBoxStore, fleet: Fleet, regions: Regions) -> None:
        self.store = store
        self._fleet = fleet
        self._regions = regions
        self._sites = SiteSetups(
            regions.share("list_state_boxes", Nothing, list[StateBox], self._visible)
        )

    async def boxes(
        self, caller: Caller, cameras: Sequence[str] = (), *, awaits_sites: bool = False
    ) -> list[StateBox]:
        """The boxes of some cameras, or of all; `caller` notes the silent regions.

        A site that sends its events counts as a region only with `awaits_sites`. Questions need
        little but the names of its boxes, so the last known ones will do if it is slow or away.
        """
        wanted = frozenset(caller.narrow(cameras))
        sites = () if caller.is_forwarded else await self._regions.links.sites(caller.tenant)
        asked = (
            self._of_site(caller, each, is_awaited=awaits_sites)
            for each in sites
            if each.allow != "none" and (not wanted or each.cameras & wanted)
        )
        parts = await asyncio.gather(self._visible(caller, Nothing()), *asked)
        return [each for part in parts for each in part if not wanted or each.camera in wanted]

    async def _of_site(
        self, caller: Caller, site: LinkedSite, *, is_awaited: bool
    ) -> list[StateBox]:
        ask = self._sites.ask if is_awaited else self._sites.ask_quickly
        if (found := await ask(caller, site)) is not None:
            return found
        return [replace(e, reported=PresentState()) for e in self._sites.last_known(caller, site)]

    async def _visible(self, caller: Caller, _given: Nothing) -> list[StateBox]:
        """The boxes of a removed camera wait for it to be restored."""
        found = [
            e for e in await self.store.boxes(caller.tenant) if caller.principal.sees(e.camera)
        ]
        cameras = (
            {each.id for each in await self._fleet.camera_names(caller.tenant)} if found else ()
        )
        return [each for each in found if each.camera in cameras]
