"""The state boxes that a caller sees. A box is stored where its camera is analysed."""

import asyncio
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace

from kilocam.ask.reads.local_reads import load_visible_boxes
from kilocam.core import MINUTE_US, KilocamError, SystemClock
from kilocam.core.cache import Cache
from kilocam.core.types.api_model import Nothing
from kilocam.events.kinds.state_boxes import PresentState, StateBox
from kilocam.events.state_boxes.store import StateBoxStore
from kilocam.fleet import Document, Fleet
from kilocam.fleet.access import Caller
from kilocam.sites.calls.links import LinkedSite
from kilocam.sites.calls.region_calls import Regions
from kilocam.sites.regions.site_setups import SiteSetups


class SiteBoxes(Document):
    """The boxes that a site has last named, without their states; its id is the site's name."""

    KIND = "state boxes of a site"
    MAX_COUNT = 10_000

    boxes: tuple[StateBox, ...] = ()


class StateBoxLookup:
    """Reads the boxes of this server, of its regions and of its other sites."""

    def __init__(self, store: StateBoxStore, fleet: Fleet, regions: Regions) -> None:
        self.store = store
        self._fleet = fleet
        self._regions = regions
        self._sites = SiteSetups(
            regions.share("list_state_boxes", Nothing, list[StateBox], self._visible), self._save
        )
        self._saved = Cache[tuple[str, str], tuple[StateBox, ...]](
            SiteBoxes.MAX_COUNT, SystemClock()
        )

    async def boxes(
        self, caller: Caller, cameras: Sequence[str] = (), *, awaits_sites: bool = False
    ) -> list[StateBox]:
        """The boxes of some cameras, or of all; `caller` notes the silent regions.

        A site that sends its events counts as a region only with `awaits_sites`. Questions need
        little but the names of its boxes, so the last known ones will do if it is slow or away.
        """
        wanted = frozenset(caller.narrow(cameras))
        sites = (
            () if caller.is_forwarded else await self._regions.links.directory.sites(caller.tenant)
        )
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
        if site.events != "send":
            return []
        known = await self._fleet.documents.get_or(site.tenant, SiteBoxes(id=site.name))
        return [
            e for e in known.boxes if e.camera in site.cameras and caller.principal.sees(e.camera)
        ]

    async def _save(self, caller: Caller, site: LinkedSite, found: Sequence[StateBox]) -> None:
        """Store the boxes that a site has named for the caller's cameras, if they have changed."""
        boxes = tuple(replace(each, reported=PresentState(), doubt_count=0) for each in found)
        key, documents = (site.tenant, site.name), self._fleet.documents
        if self._saved.get(key) == boxes:
            return
        with suppress(KilocamError):  # the next answer is stored
            known = await documents.get_or(site.tenant, SiteBoxes(id=site.name))
            boxes += tuple(e for e in known.boxes if not caller.principal.sees(e.camera))
            if {*boxes} != {*known.boxes}:
                await documents.put(site.tenant, known.replace(boxes=boxes))
            self._saved.put(key, boxes, lifetime_us=MINUTE_US)

    async def _visible(self, caller: Caller, _given: Nothing) -> list[StateBox]:
        return await load_visible_boxes(self.store, self._fleet, caller)
