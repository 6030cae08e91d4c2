"""The zones that rules and saved searches can name. Those of a region are stored there."""

import asyncio
from collections.abc import Awaitable, Callable, Collection, Sequence

from kilocam.ask.reads.local_reads import load_drawn_rules
from kilocam.core import KilocamError
from kilocam.core.types.api_model import Nothing
from kilocam.fleet.access import Caller, Problem
from kilocam.fleet.rules import CameraRuleStore, CameraZone
from kilocam.sites.calls.links import LinkedSite
from kilocam.sites.calls.region_calls import Regions


class AllZones:
    """Reads the zones of this server and of its regions."""

    def __init__(self, rules: CameraRuleStore, regions: Regions) -> None:
        self._rules = rules
        self._regions = regions
        self._call = regions.share("list_zones", Nothing, list[CameraZone], self._visible)
        self._drawn = regions.share(
            "list_drawn_rules",
            Nothing,
            list[CameraZone],
            lambda caller, _: load_drawn_rules(rules, caller),
        )

    async def load(
        self, caller: Caller, cameras: Collection[str] = ()
    ) -> tuple[Sequence[str], Sequence[CameraZone]]:
        """As `CameraRuleStore.zones`; it asks the caller's regions that have one of `cameras`."""
        ids, zones = await self._rules.zones(caller.tenant)
        if sites := await self._regions.concerned(caller, cameras):
            zones = [each for each in zones if not any(each.camera in s.cameras for s in sites)]
            zones += await self.of_regions(caller, cameras)
            zones.sort(key=lambda each: (each.name, each.camera))
        return ids, zones

    async def of_regions(self, caller: Caller, cameras: Collection[str] = ()) -> list[CameraZone]:
        """Only the zones of those regions."""
        sites = await self._regions.concerned(caller, cameras)
        answers = await self._call.gather(caller, Nothing(), cameras) if sites else {}
        return [e for site in sites for e in answers.get(site.name, ()) if e.camera in site.cameras]

    async def refuse_unknown(
        self,
        caller: Caller,
        names: Collection[str],
        cameras: Collection[str],
        has_events: Callable[[str], Awaitable[bool]],
    ) -> None:
        """Raise 404 for a zone that does not exist: an empty answer would say that nobody came.

        A removed zone is known while it has events. A silent region may have any zone.
        """
        unknown = set(names)
        if unknown:
            unknown -= {each.name for each in await self._visible(caller, Nothing())}
        if unknown:
            unknown -= {each.name for each in await self.of_regions(caller, cameras)}
        for name in sorted(unknown):
            if not await has_events(name) and not caller.silent_regions:
                remedy = "GET /v1/cameras/ID/rules lists the zones of a camera"
                raise Problem(404, "not-found", f"zone {name[:80]!r} does not exist: {remedy}")

    async def drawn_rules(self, caller: Caller) -> list[CameraZone]:
        """The rules with hits, of the cameras that the caller sees."""

        async def ask(site: LinkedSite) -> list[CameraZone]:
            try:
                return await self._drawn.at(caller, site, Nothing())
            except KilocamError:
                caller.silent_regions.add(site.name)
                return []

        asked = map(ask, await self._regions.concerned(caller))
        parts = await asyncio.gather(load_drawn_rules(self._rules, caller), *asked)
        return [each for part in parts for each in part]

    async def _visible(self, caller: Caller, _given: Nothing) -> list[CameraZone]:
        _, zones = await self._rules.zones(caller.tenant)
        return [each for each in zones if caller.principal.sees(each.camera)]
