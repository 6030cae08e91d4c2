"""Begins a search or a question at the regions, and keeps a frozen one from delaying the others.

Such a request needs several calls in turn. If they began only when a region is known to be silent,
their time would add to that wait. So they begin without a late region, and again if it answers.
"""

import asyncio
from collections.abc import Callable, Collection, Coroutine, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from pydantic_core import to_json

from kilocam.ask.reads.caller_reads import ReadPurpose
from kilocam.core import KilocamError
from kilocam.core.background import cancel_tasks
from kilocam.core.languages import translate
from kilocam.core.names import NamedCamera
from kilocam.fleet import CameraZone, Fleet
from kilocam.fleet.access import Caller
from kilocam.fleet.names.zone_name import ZoneName
from kilocam.sites.calls.links import LinkedSite
from kilocam.sites.calls.region_calls import CENTRAL, Regions

_LATE_S = 0.6
_AUDITED_FIELDS = {"search": "query", "ask": "question", "get_route": "id"}


@dataclass(frozen=True, slots=True)
class Inquiry:
    """A search or a question of one caller."""

    caller: Caller
    regions: Sequence[LinkedSite] = ()
    """Those with a camera that it may concern, also the silent ones."""
    zones: Sequence[tuple[str, str]] = ()
    """Camera and name of their zones."""

    def region_of(self, camera: str) -> LinkedSite | None:
        """The region that keeps the events of a camera; None: they are here."""
        return next((each for each in self.regions if camera in each.cameras), None)

    def with_region(self, camera: NamedCamera) -> NamedCamera:
        """The camera with its region as a group: no event there has that name among its words."""
        region = self.region_of(camera.id)
        return replace(camera, groups=(*camera.groups, region.name)) if region else camera

    def concerns_central(self, cameras: Collection[str]) -> bool:
        """Whether the events of one of these cameras are here."""
        return not all(map(self.region_of, cameras))

    def silent_regions(self, cameras: Collection[str] = ()) -> list[str]:
        """The regions with one of these cameras (empty: with any) that have not answered."""
        return sorted(self._concerned(cameras) & self.caller.silent_regions)

    def missing_regions(self, cameras: Collection[str] = ()) -> list[str]:
        """The same, and those that were asked for plates and have switched them off."""
        missing = self.caller.silent_regions | self.caller.regions_without_plates
        return sorted(self._concerned(cameras) & missing)

    def _concerned(self, cameras: Collection[str]) -> set[str]:
        return {e.name for e in self.regions if not cameras or e.cameras.intersection(cameras)}

    def settle(self, cameras: Collection[str]) -> list[str]:
        """The silent regions when the answer is finished; it then names no other one."""
        silent = self.silent_regions(cameras)
        self.caller.silent_regions.intersection_update(silent)
        return silent


class Inquiries:
    """Runs searches and questions; without regions it only calls them."""

    def __init__(self, regions: Regions, fleet: Fleet) -> None:
        self._regions = regions
        self._fleet = fleet
        self._begin = regions.share(
            "begin_inquiry", ReadPurpose, list[CameraZone], self._begin_here
        )

    async def run[Answer](
        self,
        caller: Caller,
        subject: ReadPurpose,
        answer: Callable[[Inquiry], Coroutine[Any, Any, Answer]],
        cameras: Collection[str] = (),
    ) -> Answer:
        """Return the answer. Its function only reads, and may be cancelled and called again."""
        regions = await self._regions.concerned(caller, cameras)
        if not regions:
            return await answer(Inquiry(caller))
        zones: list[tuple[str, str]] = []
        begun: set[str] = set()

        async def begin(region: LinkedSite) -> None:
            try:
                found = await self._begin.at(caller, region, subject)
            except KilocamError:
                return
            begun.add(region.name)
            zones.extend((e.camera, ZoneName(e.name, e.title, (e.camera,))) for e in found)

        waiting = {asyncio.create_task(begin(each)) for each in regions}
        tasks: list[asyncio.Task[object]] = [*waiting]
        try:
            _, waiting = await asyncio.wait(waiting, timeout=_LATE_S)
            while True:
                silent, count = {each.name for each in regions} - begun, len(begun)
                inquiry = Inquiry(replace(caller, silent_regions=silent), regions, tuple(zones))
                tasks.append(attempt := asyncio.create_task(answer(inquiry)))
                while waiting and len(begun) == count:
                    _, waiting = await asyncio.wait(waiting, return_when=asyncio.FIRST_COMPLETED)
                if len(begun) == count:
                    result = await attempt
                    caller.silent_regions.clear()
                    caller.silent_regions.update(silent)
                    return result
                attempt.cancel()
        finally:
            await cancel_tasks(tasks)

    async def _begin_here(self, caller: Caller, subject: ReadPurpose) -> list[CameraZone]:
        if name := _AUDITED_FIELDS.get(subject.operation):
            detail = f"{name}={to_json(subject.text).decode()}" if subject.text else ""
            caller.audit(subject.operation, detail=detail, repeats=True)
        _, zones = await self._fleet.rules.zones(caller.tenant)
        return [e for e in zones if caller.principal.sees(e.camera)]


def join_problems(problems: Mapping[str, str]) -> str:
    """One text for the problems of regions, which it names; empty if none has one."""
    return "; ".join(
        text if name == CENTRAL else translate("region {name}: {problem}", name=name, problem=text)
        for name, text in problems.items()
        if text
    )
