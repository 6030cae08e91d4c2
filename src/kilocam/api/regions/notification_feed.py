"""Follows each region for the notification rules, the alerts and the faults of this server.

A region sends the occurrences that some rule may ask for. This server applies its rules to them in
memory, stores references, and only then moves its cursor. A repeated step adds nothing.
"""

import asyncio
import logging
import re
from collections.abc import Awaitable, Callable, Collection, Sequence
from dataclasses import replace
from functools import partial
from itertools import filterfalse
from typing import Annotated

from pydantic import BaseModel, Field

from kilocam.alerts.checks import is_parked
from kilocam.alerts.match import Watch
from kilocam.alerts.types import Alert
from kilocam.api.camera_lookup import CameraLookup
from kilocam.api.catalogue import Caller, Nothing
from kilocam.api.regions.alerts import AlertNumber, visible_alerts
from kilocam.api.regions.search_copies import SearchCopies
from kilocam.api.sites.links import LinkedSite
from kilocam.api.sites.regions import Regions
from kilocam.core import RetryDelay, now_us
from kilocam.core.errors import skip_partial_outage
from kilocam.core.types.reported_events import FAULT_LABELS
from kilocam.core.types.reported_status import CameraFault
from kilocam.core.units import DAY_US, HOUR_US
from kilocam.events import CameraFaultStore, ChangeCursor
from kilocam.fleet import Document, Principal, Role
from kilocam.notifications import NotificationRule, NotificationService, Occurrence, RuleConditions
from kilocam.notifications.rules import alert_occurrence, match_occurrence
from kilocam.notifications.service import fault_occurrences

_BATCH = 500
_NEWS_S, _FAULTS_S, _REGIONS_S = 1.0, 5.0, 5.0
_EVENT_ID = re.compile(r"[0-9a-f-]{36}")
_log = logging.getLogger(__name__)


class _Position(BaseModel):
    events: Annotated[str, Field(pattern=r"^[0-9a-f-]{0,60}$")] = ""
    alerts: AlertNumber = 0


class _RegionCursor(Document):
    """Up to where the news of the region `id` have been read."""

    KIND = "region cursor"

    after: _Position = _Position()


class _Wanted(BaseModel):
    after: _Position
    conditions: Annotated[list[RuleConditions], Field(max_length=500)]


class _News(BaseModel):
    occurrences: Annotated[list[Occurrence], Field(max_length=3 * _BATCH)]
    alerts: Annotated[list[Alert], Field(max_length=_BATCH)]
    after: _Position
    has_more: bool
    searches_hash: str


class _Faults(BaseModel):
    lasting: list[CameraFault]
    unanalysed_cameras: list[str]


class RegionFollower:
    """Each region has tasks of its own, so that a silent one delays nothing else."""

    def __init__(
        self, service: NotificationService, faults: CameraFaultStore, cameras: CameraLookup,
        regions: Regions,
    ) -> None:  # fmt: skip
        self._service = service
        self._fault_store = faults
        self._cameras = cameras
        self._regions = regions
        self._copies = SearchCopies(service.searches, regions)
        self._news = regions.share("read_news", _Wanted, _News, self._local_news, longest_s=60)
        self._lasting = regions.share("list_faults", Nothing, _Faults, self._local_faults)
        self._faults: dict[tuple[str, str], _Faults] = {}
        self.find_unanalysed: Callable[[str], Awaitable[Collection[str]]]
        """Gives a tenant's cameras here that are not analysed; set it once Health exists."""

    async def run(self, tenants: Callable[[], Awaitable[Collection[str]]]) -> None:
        """Work until cancelled."""
        started: dict[tuple[str, str], asyncio.Task[None]] = {}

        async def follow_regions() -> None:
            present = set()
            for tenant in filterfalse(self._regions.links.directory.had_none, await tenants()):
                with skip_partial_outage():
                    present |= {(tenant, name) for name in await self._sites(tenant)}
            for key in started.keys() - present:
                started.pop(key).cancel()
                self._faults.pop(key, None)
            for key in present - started.keys():
                started[key] = tasks.create_task(self._follow(*key))

        async with asyncio.TaskGroup() as tasks:
            await _repeat("listing regions for notifications", follow_regions, _REGIONS_S)

    async def _follow(self, tenant: str, region: str) -> None:
        reading = f"tenant {tenant}, region {region}: reading"
        await asyncio.gather(
            _repeat(f"{reading} events", partial(self.read_news, tenant, region), _NEWS_S, tenant),
            _repeat(
                f"{reading} faults", partial(self.read_faults, tenant, region), _FAULTS_S, tenant
            ),
            self._service.run_sender(tenant, region),
        )

    async def read_news(self, tenant: str, region: str) -> None:
        """Apply the rules to all that is new at a region. Of several API servers, one does it."""
        service, documents = self._service, self._service.documents
        if service.health_lock is not None and not service.health_lock.is_held:
            return
        while site := (await self._sites(tenant)).get(region):
            caller, rules = (
                _server(tenant),
                [e.condition for e in (await service.rules(tenant)).all],
            )
            cursor = await documents.get_or(tenant, _RegionCursor(id=region))
            wanted = _Wanted(after=cursor.after, conditions=_conditions(rules, site))
            news = await self._news.at(caller, site, wanted)
            alerts = [each for each in news.alerts if _is_valid(alert_occurrence(each), site)]
            found = [each for each in news.occurrences if _is_valid(each, site)]
            await service.searches.add_references(tenant, alerts)
            await service.apply(tenant, [*found, *map(alert_occurrence, alerts)], region)
            if news.after != cursor.after:
                await documents.put(tenant, cursor.replace(after=news.after))
            await self._copies.update(caller, site, news.searches_hash)
            if not news.has_more:
                return

    async def read_faults(self, tenant: str, region: str) -> None:
        """Ask a region what is wrong with its cameras now."""
        if site := (await self._sites(tenant)).get(region):
            found = await self._lasting.at(_server(tenant), site, Nothing())
            lasting = [
                replace(each, of_site=True)
                for each in found.lasting
                if each.camera in site.cameras
                and each.label in FAULT_LABELS
                and 0 <= each.start_us <= each.end_us < now_us() + DAY_US
            ]
            unanalysed = [each for each in found.unanalysed_cameras if each in site.cameras]
            self._faults[tenant, region] = _Faults(lasting=lasting, unanalysed_cameras=unanalysed)

    def faults(self, tenant: str) -> list[CameraFault]:
        """The lasting faults that the regions have last reported; they are only in memory."""
        return [fault for each in self._reported(tenant) for fault in each.lasting]

    def unanalysed(self, tenant: str) -> set[str]:
        """The cameras that the regions have last reported as not analysed."""
        return {camera for each in self._reported(tenant) for camera in each.unanalysed_cameras}

    def _reported(self, tenant: str) -> list[_Faults]:
        return [faults for (owner, _), faults in self._faults.items() if owner == tenant]

    async def _sites(self, tenant: str) -> dict[str, LinkedSite]:
        sites = await self._regions.concerned(_server(tenant))
        return {each.name: each for each in sites if each.allow != "none"}

    async def _local_news(self, caller: Caller, given: _Wanted) -> _News:
        service, tenant, copies = self._service, caller.tenant, self._service.searches.of_central
        # The cursor may be ahead, if this region was restored or installed again.
        after = await service.events.latest_cursor(tenant)
        if given.after.events:
            after = min(after, ChangeCursor.parse(given.after.events))
        alerts, last_alert = await self._alerts_after(tenant, given.after.alerts)
        events = await service.events.changes(tenant, after, limit=_BATCH)
        visible = await self._cameras.redact_events(caller, events)
        watches = [
            Watch(name=e.name, condition=e) for e in given.conditions if e.trigger == "event"
        ]
        matches = await service.matcher.match(tenant, watches, visible, from_us=now_us() - DAY_US)
        # The central server matches them again, and cannot know when a parked thing has moved.
        moved = {
            e.event.id: replace(e, event=replace(e.event, still=False, end_us=e.at_us))
            if is_parked(e.event)
            else e
            for e in matches
        }
        faults = [
            e for e in fault_occurrences(visible) if any(c.wants_fault(e) for c in given.conditions)
        ]
        return _News(
            occurrences=[*map(match_occurrence, moved.values()), *faults],
            alerts=list(await visible_alerts(copies, self._cameras, caller, alerts)),
            after=_Position(events=str(events[-1].changed if events else after), alerts=last_alert),
            has_more=_BATCH in (len(events), len(alerts)),
            searches_hash=await self._copies.present_hash(tenant),
        )

    async def _alerts_after(self, tenant: str, after: int) -> tuple[Sequence[Alert], int]:
        copies = self._service.searches.of_central
        _, newest = await copies.alerts(tenant, limit=1)
        if newest == after:
            return (), after
        if newest > after:
            return await copies.alerts(tenant, after, limit=_BATCH)
        # A search was removed, or a restore has set the numbers back. Repeats do no harm.
        alerts, newest = await copies.alerts(tenant, limit=_BATCH)
        return [each for each in alerts if each.at_us > now_us() - HOUR_US], newest

    async def _local_faults(self, caller: Caller, _given: Nothing) -> _Faults:
        lasting = await self._fault_store.lasting(caller.tenant)
        unanalysed = await self.find_unanalysed(caller.tenant)
        return _Faults(
            lasting=[each for each in lasting if caller.principal.sees(each.camera)],
            unanalysed_cameras=[*filter(caller.principal.sees, unanalysed)],
        )


def _server(tenant: str) -> Caller:
    """This server itself. It sees as much of a region as any of its users may."""
    principal = Principal(
        tenant=tenant, role=Role.OPERATOR, subject="server/notifications", name="Notifications"
    )
    return Caller(tenant=tenant, principal=principal)


def _conditions(rules: Sequence[NotificationRule], site: LinkedSite) -> list[RuleConditions]:
    """What the rules ask for, without their users, places and times."""
    kinds = {
        (each.trigger, each.classes, each.zones, each.faults)
        for each in rules
        if each.groups or not each.cameras or not site.cameras.isdisjoint(each.cameras)
    }
    return [
        RuleConditions(name=trigger, trigger=trigger, classes=classes, zones=zones, faults=faults)
        for trigger, classes, zones, faults in kinds
        if trigger != "search"
    ]


def _is_valid(found: Occurrence, site: LinkedSite) -> bool:
    """A region is believed only about the events of its own cameras."""
    return (
        found.event is not None
        and found.event.camera == found.camera in site.cameras
        and found.kind in ("event", "search", *FAULT_LABELS)
        and found.at_us < now_us() + DAY_US
        and bool(_EVENT_ID.fullmatch(found.event.id))
    )


async def _repeat(
    name: str, step: Callable[[], Awaitable[None]], every_s: float, tenant: str = ""
) -> None:
    retry = RetryDelay(_log, name, first_s=1, longest_s=5, tenant=tenant)
    await retry.repeat(step, every_s=every_s)
