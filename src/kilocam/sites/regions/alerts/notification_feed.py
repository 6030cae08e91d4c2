"""Follows each region for the notification rules, the alerts and the faults of this server.

A region sends what fits the conditions. This server applies permissions and lists of plates in
memory, stores references, and only then moves its cursor. A repeated step adds nothing.
"""

import asyncio
import logging
import re
from collections.abc import Awaitable, Callable, Collection, Sequence
from dataclasses import replace
from functools import partial
from itertools import chain, filterfalse

from pydantic import BaseModel

from kilocam.alerts.notifications import NotificationService, Occurrence
from kilocam.alerts.notifications.rules import search_match_occurrence
from kilocam.alerts.types import SavedSearchMatch
from kilocam.core import DAY_US, RetryDelay, now_us, skip_partial_outage
from kilocam.core.failures import TASK_FAILING, LastingFailure
from kilocam.core.types.api_model import Nothing
from kilocam.core.types.reported_status import CameraFault
from kilocam.events import CameraFaultStore
from kilocam.events.kinds.reported_events import FAULT_LABELS
from kilocam.fleet import Document, Principal, Role
from kilocam.fleet.access import Caller
from kilocam.sites.calls.links import LinkedSite
from kilocam.sites.calls.region_calls import Regions
from kilocam.sites.regions.alerts.alert_news import News, Position
from kilocam.sites.regions.alerts.condition_plans import RULE_PREFIX, RegionPlan
from kilocam.sites.regions.alerts.sent_conditions import RegionConditions

_NEWS_S, _FAULTS_S, _REGIONS_S = 1.0, 5.0, 5.0
_EVENT_ID = re.compile(r"[0-9a-f-]{36}")
_SHORT_TEXT = re.compile(r"[^\x00]{0,1000}")
_log = logging.getLogger(__name__)


class _RegionCursor(Document):
    """Up to where the news of the region `id` have been read."""

    KIND = "region cursor"

    after: Position = Position()


class _Faults(BaseModel):
    lasting: list[CameraFault]
    unanalysed_cameras: list[str]


class RegionFollower:
    """Each region has tasks of its own, so that a silent one delays nothing else."""

    def __init__(
        self,
        service: NotificationService,
        faults: CameraFaultStore,
        regions: Regions,
        conditions: RegionConditions,
    ) -> None:
        self._service = service
        self._fault_store = faults
        self._regions = regions
        self._conditions = conditions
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
            caller, cursor = (
                server_caller(tenant),
                await documents.get_or(tenant, _RegionCursor(id=region)),
            )
            plan = await self._conditions.plan(caller, site)
            _report_unchecked(site, plan)
            news = await self._conditions.read_news(caller, site, plan, cursor.after)
            await self._deliver(site, news)
            if news.after != cursor.after:
                await documents.put(tenant, cursor.replace(after=news.after))
            if not news.has_more:
                return

    async def _deliver(self, site: LinkedSite, news: News) -> None:
        service, tenant = self._service, site.tenant
        rules = (await service.rules.load(tenant)).by_name
        matches = [
            (rules[id_].condition, each.occurrence)
            for each in news.matches
            if each.occurrence.kind == "event" and _is_valid(each.occurrence, site)
            for id_ in each.rules
            if id_ in rules
        ]
        await service.deliver(tenant, matches, site.name)
        alerts = [each for each in news.alerts if _is_valid(search_match_occurrence(each), site)]
        of_rules = [
            replace(each, search=each.search.removeprefix(RULE_PREFIX))
            for each in alerts
            if each.search.startswith(RULE_PREFIX)
        ]
        await service.deliver_checked(tenant, of_rules, site.name)
        alerts = await self._with_known_names(tenant, alerts)
        await service.searches.add_references(tenant, alerts)
        faults = [each for each in news.faults if each.is_fault and _is_valid(each, site)]
        await service.apply(tenant, [*faults, *map(search_match_occurrence, alerts)], site.name)

    async def _with_known_names(
        self, tenant: str, alerts: Sequence[SavedSearchMatch]
    ) -> list[SavedSearchMatch]:
        """The alerts of present searches that fit the lists and the names of this server."""
        searches = await self._service.searches.list_searches(tenant) if alerts else ()
        conditions = {each.name: each.condition for each in searches}
        return [
            each
            for each in await self._service.cameras.redact_results(server_caller(tenant), alerts)
            if each.search in conditions and conditions[each.search].accepts_plate(each.event)
            if conditions[each.search].accepts_name(each.event)
        ]

    async def read_faults(self, tenant: str, region: str) -> None:
        """Ask a region what is wrong with its cameras now."""
        if site := (await self._sites(tenant)).get(region):
            found = await self._lasting.at(server_caller(tenant), site, Nothing())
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
        sites = await self._regions.concerned(server_caller(tenant))
        return {each.name: each for each in sites if each.allow != "none"}

    async def _local_faults(self, caller: Caller, _given: Nothing) -> _Faults:
        lasting = await self._fault_store.lasting(caller.tenant)
        unanalysed = await self.find_unanalysed(caller.tenant)
        return _Faults(
            lasting=[each for each in lasting if caller.principal.sees(each.camera)],
            unanalysed_cameras=[*filter(caller.principal.sees, unanalysed)],
        )


def server_caller(tenant: str) -> Caller:
    """This server itself. It sees as much of a region as any of its users may."""
    principal = Principal(
        tenant=tenant, role=Role.OPERATOR, subject="server/notifications", name="Notifications"
    )
    return Caller(tenant=tenant, principal=principal)


def _report_unchecked(site: LinkedSite, plan: RegionPlan) -> None:
    if titles := sorted(plan.unchecked.values()):
        subject = f"checking alerts in region {site.name}"
        failure = LastingFailure(TASK_FAILING, "sites", subject, tenant=site.tenant, after_s=0)
        failure.report(f"upgrade it: it cannot check {', '.join(titles)}", valid_s=_REGIONS_S)


def _is_valid(found: Occurrence, site: LinkedSite) -> bool:
    """A region is believed only about the events of its own cameras."""
    return (
        found.event is not None
        and found.event.camera == found.camera in site.cameras
        and found.kind in ("event", "search", *FAULT_LABELS)
        and found.at_us < now_us() + DAY_US
        and all(map(_SHORT_TEXT.fullmatch, (found.match_key, *chain(*found.detail.items()))))
        and bool(_EVENT_ID.fullmatch(found.event.id))
    )


async def _repeat(
    name: str, step: Callable[[], Awaitable[None]], every_s: float, tenant: str = ""
) -> None:
    retry = RetryDelay(_log, name, first_s=1, longest_s=5, tenant=tenant)
    await retry.repeat(step, every_s=every_s)
