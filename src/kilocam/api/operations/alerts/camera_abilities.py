"""Asks this server, its regions and its sites what their cameras are set up to recognise."""

import asyncio
from collections.abc import Sequence
from dataclasses import replace

from kilocam.alerts.abilities import AbilityReader, CameraAbility
from kilocam.api.catalogue import Caller, Nothing
from kilocam.api.problems import Problem
from kilocam.api.sites.links import LinkedSite
from kilocam.api.sites.regions import Regions


class AllAbilities:
    """Models, boxes and parcel areas are those of the Kilocam that analyses a camera."""

    def __init__(self, reader: AbilityReader, regions: Regions) -> None:
        self._reader = reader
        self._regions = regions
        self._call = regions.share("list_abilities", Nothing, list[CameraAbility], self._own)

    async def load(self, caller: Caller) -> tuple[Sequence[CameraAbility], frozenset[str]]:
        """Those of the caller's cameras, and the cameras of the sites that did not answer."""
        sites = () if caller.is_forwarded else await self._regions.links.sites(caller.tenant)
        sites = [each for each in sites if any(map(caller.principal.sees, each.cameras))]
        unanswered: set[str] = set()

        async def ask(site: LinkedSite) -> list[CameraAbility]:
            # A site that lacks this call still answers the caller's other ones.
            apart = replace(caller, silent_regions={*caller.silent_regions}, asked_regions=set())
            try:
                found = await self._call.at(apart, site, Nothing())
            except Problem:
                unanswered.update(site.cameras)
                return []
            return [each for each in found if each.camera in site.cameras]

        own = await self._own(caller, Nothing())
        found = [each for each in own if not any(each.camera in site.cameras for site in sites)]
        for part in await asyncio.gather(*map(ask, sites)):
            found += part
        return found, frozenset(unanswered)

    async def _own(self, caller: Caller, _given: Nothing) -> list[CameraAbility]:
        found = await self._reader.load(caller.tenant)
        return [each for each in found if caller.principal.sees(each.camera)]
