"""Sends this server's conditions to its regions as JSON, so a new field needs no code here."""

import asyncio
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Annotated

from pydantic import BaseModel, Field

from kilocam.alerts.condition import CONDITION_VERSION, Condition
from kilocam.alerts.match import Watch, Watches
from kilocam.alerts.notifications import NotificationRule, NotificationService
from kilocam.alerts.saved_searches import MAX_SAVED_SEARCHES
from kilocam.alerts.types import SavedSearch
from kilocam.alerts.watch_cache import parse_condition, report_condition
from kilocam.core import SECOND_US, ConfigError, KilocamError
from kilocam.core.cache import Cache
from kilocam.core.languages import translate
from kilocam.core.types.api_model import Nothing
from kilocam.fleet.access import Caller, Problem
from kilocam.sites.calls.links import LinkedSite
from kilocam.sites.calls.region_calls import Regions
from kilocam.sites.regions.alerts.alert_news import News, NewsReader, Position
from kilocam.sites.regions.alerts.condition_plans import (
    RULE_PREFIX,
    Json,
    RegionPlan,
    RegionView,
    Vocabulary,
    condition_json,
    make_plan,
)
from kilocam.sites.regions.alerts.search_copies import store_copies

_MAX_REGIONS = 1000
_VOCABULARY_US = 10 * SECOND_US
"""After this time, the upgrade of a region is noticed."""


@dataclass(frozen=True, slots=True)
class _Named:
    name: str
    condition: Json
    query: str = ""
    since_us: int = 0


class _Conditions(BaseModel):
    hash: str
    rules: Annotated[list[_Named], Field(max_length=NotificationRule.MAX_COUNT)]
    searches: Annotated[
        list[_Named], Field(max_length=MAX_SAVED_SEARCHES + NotificationRule.MAX_COUNT)
    ]


class _Wanted(BaseModel):
    after: Position
    hash: str


class _Answer(BaseModel):
    news: News | None
    """None: the region has other conditions than those with the hash."""


@dataclass(frozen=True, slots=True)
class _Received:
    """What a region keeps in memory. After a restart it gets it again."""

    hash: str = ""
    rules: Watches[Watch] = field(default_factory=Watches)
    refused: Sequence[str] = ()


class RegionConditions:
    """Conditions only read events, so `edge.allow = "view"` is enough for them."""

    def __init__(self, service: NotificationService, regions: Regions) -> None:
        self._service = service
        self._regions = regions
        self._reader = NewsReader(service)
        share = regions.share
        self._vocabulary = share("get_vocabulary", Nothing, Vocabulary, _own_vocabulary)
        self._put = share("put_conditions", _Conditions, Nothing, self._store, longest_s=60)
        self._news = share("read_matches", _Wanted, _Answer, self._local_news, longest_s=60)
        self._vocabularies = Cache[tuple[str, str], Vocabulary](_MAX_REGIONS)
        self._plans = Cache[tuple[str, str], tuple[object, RegionPlan]](_MAX_REGIONS)
        self._received: dict[str, _Received] = {}
        self._storing = asyncio.Lock()

    async def plan(self, caller: Caller, site: LinkedSite) -> RegionPlan:
        """What a region should check now; raises `Problem` if it is silent."""
        key, users = (site.tenant, site.name), self._service.users
        groups = {id_: users.groups(site.tenant, id_) for id_ in site.cameras}
        view = RegionView(groups, str(users.zone(site.tenant)))
        vocabulary = self._vocabularies.get(key) or await self._ask_vocabulary(caller, site)
        stored = (each.condition for each in (await self._service.rules.load(site.tenant)).all)
        rules = [each for each in stored if not each.description or each.needs_picture_checks]
        searches = await self._service.searches.list_searches(site.tenant)
        sources = vocabulary, view, rules, searches
        if (known := self._plans.get(key)) is None or known[0] != sources:
            known = self._plans.put(key, (sources, await asyncio.to_thread(make_plan, *sources)))
        return known[1]

    async def _ask_vocabulary(self, caller: Caller, site: LinkedSite) -> Vocabulary:
        found = await self._vocabulary.at(caller, site, Nothing())
        return self._vocabularies.put((site.tenant, site.name), found, lifetime_us=_VOCABULARY_US)

    async def find_outdated(
        self, caller: Caller, rules: Sequence[NotificationRule]
    ) -> dict[str, tuple[str, ...]]:
        """By the id of each rule: the caller's regions that answer, and cannot check it."""
        plans = {}

        async def ask(site: LinkedSite) -> None:
            with suppress(Problem):
                plans[site.name] = await self.plan(caller, site)

        await asyncio.gather(*map(ask, await self._regions.concerned(caller)))
        return {e.id: tuple(sorted(name for name in plans if plans[name].lacks(e))) for e in rules}

    async def read_news(
        self, caller: Caller, site: LinkedSite, plan: RegionPlan, after: Position
    ) -> News:
        """What fits a plan at its region. Its conditions use the link only when they change."""
        wanted = _Wanted(after=after, hash=plan.hash)
        if (news := (await self._news.at(caller, site, wanted)).news) is None:
            await self._send(caller, site, plan)
        return news or News(matches=[], faults=[], alerts=[], after=after, has_more=True)

    async def publish(self, caller: Caller, search: SavedSearch | None = None) -> str:
        """Update the regions now; return sentences about those that lack a new search."""
        late: list[str] = []
        outdated: list[str] = []

        async def send(site: LinkedSite) -> None:
            try:
                await self._send(caller, site, plan := await self.plan(caller, site))
            except KilocamError:
                late.append(site.name)
            else:
                outdated.extend([site.name] if search and search.name in plan.unchecked else [])

        cameras = search.condition.cameras if search and not search.condition.groups else ()
        await asyncio.gather(*map(send, await self._regions.concerned(caller, cameras)))
        notes = []
        if regions := ", ".join(sorted(late)):
            notes.append(
                translate("In {regions}, it begins when the region answers again.", regions=regions)
            )
        if regions := ", ".join(sorted(outdated)):
            notes.append(
                translate("In {regions}, it begins when the region is upgraded.", regions=regions)
            )
        return " ".join(notes)

    async def _send(self, caller: Caller, site: LinkedSite, plan: RegionPlan) -> None:
        rules = [_Named(e.name, condition_json(e.condition), "", e.since_us) for e in plan.rules]
        searches = [_Named(e.name, condition_json(e.condition), e.query) for e in plan.searches]
        await self._put.at(
            caller, site, _Conditions(hash=plan.hash, rules=rules, searches=searches)
        )

    async def _store(self, caller: Caller, given: _Conditions) -> Nothing:
        refused: list[str] = []

        def readable(sent: Sequence[_Named]) -> Iterator[tuple[_Named, Condition]]:
            for each in sent:
                try:
                    yield each, parse_condition(each.condition)
                except ConfigError, ValueError:  # it must not stop the others
                    refused.append(each.name)

        rules = Watches(
            Watch(name=each.name, condition=condition, since_us=each.since_us)
            for each, condition in readable(given.rules)
        )
        searches = [
            SavedSearch(name=each.name, query=each.query, condition=condition)
            for each, condition in readable(given.searches)
        ]
        async with self._storing:  # the hash must be that of the stored searches
            self._received.pop(caller.tenant, None)
            await store_copies(self._service.searches.of_central, caller, searches)
            self._received[caller.tenant] = _Received(given.hash, rules, refused)
        return Nothing()

    async def _local_news(self, caller: Caller, given: _Wanted) -> _Answer:
        received = self._received.get(caller.tenant, _Received())
        if received.hash != given.hash:
            return _Answer(news=None)
        for name in received.refused:
            problem = "it is switched off here, as it has an unknown value: upgrade this region"
            report_condition(caller.tenant, name.removeprefix(RULE_PREFIX), problem)
        return _Answer(news=await self._reader.read(caller, given.after, received.rules))


async def _own_vocabulary(_caller: Caller, _given: Nothing) -> Vocabulary:
    return Vocabulary(version=CONDITION_VERSION, fields=frozenset(Condition.model_fields))
