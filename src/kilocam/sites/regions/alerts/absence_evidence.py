"""Asks regions and sites what an alert for an absence needs. One that does not answer is blind."""

import asyncio
from collections.abc import Sequence
from dataclasses import dataclass, replace

from kilocam.alerts.absence.evidence import AbsenceEvidence, Fit, FitPage
from kilocam.alerts.condition import Condition
from kilocam.alerts.notifications.rules import may_notify
from kilocam.alerts.watch_cache import parse_condition
from kilocam.core import SECOND_US, ConfigError
from kilocam.core.cache import Cache
from kilocam.events import EventQueries, EventsNotFound
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.fleet.access import Caller, Problem
from kilocam.sites.calls.links import LinkedSite
from kilocam.sites.calls.region_calls import RegionCall, Regions
from kilocam.sites.regions.alerts.condition_plans import Json, any_list, condition_json
from kilocam.sites.regions.alerts.notification_feed import server_caller

_SILENT_US = 10 * SECOND_US
"""After a failure. So no absence rests on a missing answer, and one wait serves for all rules."""


@dataclass(frozen=True, slots=True)
class _Question:
    condition: Json
    cameras: tuple[str, ...]
    from_us: int
    to_us: int


@dataclass(frozen=True, slots=True)
class _Blind:
    cameras: Sequence[str]


class RegionEvidence:
    """The `AbsenceEvidence` for all cameras. Only a site knows what it has analysed, and when."""

    def __init__(
        self, local: AbsenceEvidence, events: EventQueries, cameras: CameraLookup, regions: Regions
    ) -> None:
        self._local = local
        self._events = events
        self._cameras = cameras
        self._regions = regions
        self._fits = regions.share("find_fits", _Question, FitPage, self._own_fits, longest_s=30)
        self._blind = regions.share(
            "list_blind_cameras", _Question, _Blind, self._own_blind, longest_s=30
        )
        self._silent = Cache[tuple[str, str], bool](10_000)

    async def fits(
        self, tenant: str, condition: Condition, cameras: Sequence[str], from_us: int, to_us: int
    ) -> FitPage:
        """See `AbsenceEvidence`."""
        regions = await self._regions.concerned(server_caller(tenant), cameras)
        question = _question(condition, cameras, from_us, to_us)
        answers = await asyncio.gather(*(self._ask(self._fits, e, question) for e in regions))
        pages = [
            replace(page, fits=[each for each in page.fits if each.event.camera in site.cameras])
            for site, page in zip(regions, answers, strict=True)
            if page
        ]
        if own := _not_at(regions, cameras):
            pages.append(await self._local.fits(tenant, condition, own, from_us, to_us))
        since_us = min(max((each.since_us for each in pages), default=from_us), to_us - 1)
        return FitPage([fit for page in pages for fit in page.fits], since_us)

    async def blind_cameras(
        self, tenant: str, condition: Condition, cameras: Sequence[str], from_us: int, to_us: int
    ) -> list[str]:
        """See `AbsenceEvidence`."""
        sites = [
            e for e in await self._regions.links.directory.sites(tenant) if e.cameras & {*cameras}
        ]

        async def ask(site: LinkedSite) -> frozenset[str]:
            # The zones of a site that sends its events are drawn here.
            asked = condition if site.events == "stay" else _without_places(condition)
            question = _question(asked, cameras, from_us, to_us)
            blind = await self._ask(self._blind, site, question)
            if blind is None or (site.events == "send" and await self._is_behind(site, question)):
                return site.cameras.intersection(cameras)
            return site.cameras.intersection(cameras, blind.cameras)

        found = {camera for each in await asyncio.gather(*map(ask, sites)) for camera in each}
        if own := _not_at(sites, cameras):
            found.update(await self._local.blind_cameras(tenant, condition, own, from_us, to_us))
        return sorted(found)

    async def _is_behind(self, site: LinkedSite, question: _Question) -> bool:
        """Whether the newest event that could fit has not arrived from a site yet."""
        unchecked = {name: e for name, e in question.condition.items() if name != "description"}
        question = replace(question, condition=unchecked)  # its pictures are checked here
        if (page := await self._ask(self._fits, site, question)) is None:
            return True
        try:
            for each in page.fits[:1]:
                await self._events.event(site.tenant, each.event.id)
        except EventsNotFound:
            return True
        return False

    async def _ask[Answer](
        self, call: RegionCall[_Question, Answer], site: LinkedSite, question: _Question
    ) -> Answer | None:
        if (key := (site.tenant, site.name)) in self._silent:
            return None
        question = replace(question, cameras=tuple(site.cameras.intersection(question.cameras)))
        try:
            return await call.at(server_caller(site.tenant), site, question)
        except Problem as problem:
            if problem.status != 422:  # that concerns only one condition, and each time
                self._silent.put(key, True, lifetime_us=_SILENT_US)
            return None

    async def _own_fits(self, caller: Caller, given: _Question) -> FitPage:
        condition, cameras = _parse(caller, given)
        page = await self._local.fits(caller.tenant, condition, cameras, given.from_us, given.to_us)
        visible = await self._cameras.redact_events(caller, [each.event for each in page.fits])
        shown = {each.id: each for each in visible}
        judged = (each.event for each in page.fits if each.verdict is not None)
        clear = {e.id for e in judged if await self._cameras.shows_picture(caller, e.camera, e.box)}
        return replace(
            page,
            fits=[
                Fit(
                    shown[each.event.id],
                    each.times,
                    each.verdict if each.event.id in clear else None,
                )
                for each in page.fits
                if may_notify(condition, each.event, shown.get(each.event.id))
            ],
        )

    async def _own_blind(self, caller: Caller, given: _Question) -> _Blind:
        condition, cameras = _parse(caller, given)
        span = given.from_us, given.to_us
        return _Blind(await self._local.blind_cameras(caller.tenant, condition, cameras, *span))


def _question(given: Condition, cameras: Sequence[str], from_us: int, to_us: int) -> _Question:
    central = {"cameras": (), "groups": (), "timezone": "", "absence": None, **any_list(given)}
    return _Question(condition_json(given.model_copy(update=central)), (*cameras,), from_us, to_us)


def _parse(caller: Caller, given: _Question) -> tuple[Condition, Sequence[str]]:
    try:
        return parse_condition(given.condition), caller.narrow(given.cameras)
    except ConfigError, ValueError:
        raise Problem(422, "invalid", "it cannot check this condition: upgrade it") from None


def _without_places(condition: Condition) -> Condition:
    return condition.model_copy(update={"zones": (), "rules": (), "direction": ""})


def _not_at(sites: Sequence[LinkedSite], cameras: Sequence[str]) -> list[str]:
    return [each for each in cameras if not any(each in site.cameras for site in sites)]
