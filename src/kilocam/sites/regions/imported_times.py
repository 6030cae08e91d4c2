"""From when to when cameras have imported footage, here or in their region."""

import asyncio
from collections.abc import Collection, Mapping
from contextlib import suppress
from dataclasses import dataclass

from kilocam.core import KilocamError
from kilocam.core.types.api_model import Nothing
from kilocam.events.imported_ranges import ImportedExtent, ImportedRanges
from kilocam.fleet.access import Caller
from kilocam.sites.calls.links import LinkedSite
from kilocam.sites.calls.region_calls import Regions
from kilocam.sites.regions.site_setups import copy_caller

EXTENTS_CALL = "imported_extents"


@dataclass(frozen=True, slots=True)
class _Extents:
    by_camera: Mapping[str, ImportedExtent]


class ImportedTimes:
    """The times for which cameras have imported footage. A silent region tells none."""

    def __init__(self, ranges: ImportedRanges, regions: Regions) -> None:
        self._ranges, self._regions = ranges, regions
        self._call = regions.share(EXTENTS_CALL, Nothing, _Extents, self._extents_here)

    async def extents(
        self, caller: Caller, cameras: Collection[str], without_address: Collection[str]
    ) -> dict[str, ImportedExtent]:
        """By camera. Only regions with a camera `without_address` are asked."""
        found = await self._ranges.extents(caller.tenant, cameras)

        async def ask(region: LinkedSite) -> None:
            with suppress(KilocamError):
                told = (await self._call.at(copy_caller(caller), region, Nothing())).by_camera
                found.update({e: told[e] for e in cameras if e in told and e in region.cameras})

        regions = await self._regions.concerned(caller, without_address) if without_address else ()
        await asyncio.gather(*(ask(e) for e in regions if self._regions.links.is_connected(e)))
        return found

    async def _extents_here(self, caller: Caller, _: Nothing) -> _Extents:
        if caller.principal.live_only:
            return _Extents({})
        return _Extents(await self._ranges.extents(caller.tenant, caller.principal.cameras))
