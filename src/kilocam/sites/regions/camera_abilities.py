"""Asks this server, its regions and its sites what their cameras are set up to recognise."""

import asyncio
from collections.abc import Awaitable, Callable, Collection, Sequence

from kilocam.alerts.abilities import AbilityReader, CameraAbility
from kilocam.core.types.api_model import Nothing
from kilocam.events.visibility.picture_checks import PictureChecks
from kilocam.fleet.access import Caller
from kilocam.sites.calls.links import LinkedSite
from kilocam.sites.calls.region_calls import Regions
from kilocam.sites.regions.site_setups import SiteSetups, copy_caller


class AllAbilities:
    """Models, boxes and parcel areas are those of the Kilocam that analyses a camera."""

    def __init__(self, reader: AbilityReader, regions: Regions) -> None:
        self._reader = reader
        self._regions = regions
        self._sites = SiteSetups(
            regions.share("list_abilities", Nothing, list[CameraAbility], self._own)
        )

    async def load(self, caller: Caller) -> tuple[Sequence[CameraAbility], frozenset[str]]:
        """Those of the caller's cameras, and the cameras of the sites that did not answer."""
        return await self._load(copy_caller(caller), self._sites.ask)

    async def load_quickly(self, caller: Caller) -> tuple[Sequence[CameraAbility], frozenset[str]]:
        """The same for a question; `caller` notes the silent regions."""
        return await self._load(caller, self._sites.ask_quickly)

    async def _load(
        self,
        caller: Caller,
        ask: Callable[[Caller, LinkedSite], Awaitable[list[CameraAbility] | None]],
    ) -> tuple[Sequence[CameraAbility], frozenset[str]]:
        sites = (
            () if caller.is_forwarded else await self._regions.links.directory.sites(caller.tenant)
        )
        sites = [each for each in sites if any(map(caller.principal.sees, each.cameras))]
        own = await self._own(caller, Nothing())
        found = [each for each in own if not any(each.camera in site.cameras for site in sites)]
        unanswered: set[str] = set()
        parts = await asyncio.gather(*(ask(caller, each) for each in sites))
        for site, part in zip(sites, parts, strict=True):
            found += self._sites.last_known(caller, site) if part is None else part
            unanswered.update(site.cameras if part is None else ())
        return found, frozenset(unanswered)

    async def _own(self, caller: Caller, _given: Nothing) -> list[CameraAbility]:
        found = await self._reader.load(caller.tenant)
        return [each for each in found if caller.principal.sees(each.camera)]


def share_vision_check(
    regions: Regions, judge: Callable[[], PictureChecks]
) -> Callable[[Caller, Collection[str]], Awaitable[bool]]:
    """Tells whether this server, or a region with one of some cameras, has a vision model."""

    async def has_own(_caller: Caller, _given: Nothing) -> bool:
        return bool((await judge().models()).vision)

    call = regions.share("has_vision_model", Nothing, bool, has_own)

    async def has_any(caller: Caller, cameras: Collection[str]) -> bool:
        return any((await call.gather(caller, Nothing(), cameras)).values())

    return has_any
