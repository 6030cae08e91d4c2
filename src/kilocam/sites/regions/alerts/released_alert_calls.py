"""The calls for alerts of release 0.3.0, for a region or a central server that still has it.

Their types never change. They hold fewer conditions, so the central server matches once more.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import Annotated, Literal

from pydantic import BaseModel, Field

from kilocam.alerts.checks import FILTERS, is_parked
from kilocam.alerts.condition import ALL_HOURS, Condition
from kilocam.alerts.match import Watch, Watches
from kilocam.alerts.notifications import Occurrence
from kilocam.alerts.notifications.rules import FaultKind, PresetTurn, RuleLanguage
from kilocam.alerts.released_searches import ReleasedSearch, from_released, released_part
from kilocam.alerts.saved_searches import SavedSearchStore
from kilocam.alerts.types import Alert
from kilocam.core.types.active_hours import ActiveHours
from kilocam.core.types.api_model import Nothing
from kilocam.core.units import find_timezone
from kilocam.fleet import DisplayName, OptionalName, Tags, hash_secret
from kilocam.fleet.access import Caller
from kilocam.sites.calls.camera_ids import site_camera_id
from kilocam.sites.calls.links import LinkedSite
from kilocam.sites.calls.region_calls import Regions
from kilocam.sites.regions.alerts.alert_news import (
    BATCH,
    News,
    NewsReader,
    Position,
    SharedMatch,
    store_copies,
)
from kilocam.sites.regions.alerts.condition_plans import (
    MAX_RELEASED_RULES,
    MAX_RELEASED_SEARCHES,
    RegionPlan,
)


class _Conditions(BaseModel):
    name: DisplayName
    trigger: Literal["event", "search", "health"] = "event"
    classes: Tags = ()
    zones: Tags = ()
    plates: Literal["", "listed", "unlisted"] = ""
    plate_lists: Tags = ()
    search: OptionalName = ""
    faults: Annotated[tuple[FaultKind, ...], Field(max_length=3)] = ()
    cameras: Annotated[tuple[DisplayName, ...], Field(max_length=1000)] = ()
    groups: Tags = ()
    hours: ActiveHours = ALL_HOURS
    mode: Literal["always", "home", "away"] = "always"
    quiet_s: Annotated[int, Field(ge=0, le=900)] = 120
    per_camera: bool = False


class ReleasedRule(_Conditions, RuleLanguage):
    """A notification rule in the call `try_rule`."""

    id: str = ""
    owner: str
    active_from_us: int = 0
    services: tuple[str, ...] = ()
    service_names: tuple[str, ...] = ()
    webhook: str = ""
    webhook_host: str = ""
    turn: PresetTurn | None = None


class _Wanted(BaseModel):
    after: Position
    conditions: Annotated[list[_Conditions], Field(max_length=MAX_RELEASED_RULES)]


class _News(BaseModel):
    occurrences: Annotated[list[Occurrence], Field(max_length=3 * BATCH)]
    alerts: Annotated[list[Alert], Field(max_length=BATCH)]
    after: Position
    has_more: bool
    searches_hash: str


class _Searches(BaseModel):
    items: Annotated[list[ReleasedSearch], Field(max_length=MAX_RELEASED_SEARCHES)]


class ReleasedCalls:
    """Both sides of the calls."""

    def __init__(self, reader: NewsReader, copies: SavedSearchStore, regions: Regions) -> None:
        self._reader = reader
        self._copies = copies
        self._news = regions.share("read_news", _Wanted, _News, self._local_news, longest_s=60)
        self._put = regions.share("copy_searches", _Searches, Nothing, self._store, longest_s=60)

    async def read_news(
        self, caller: Caller, site: LinkedSite, plan: RegionPlan, after: Position
    ) -> News:
        """The region sends the events with the classes and zones of some rule."""
        kinds = {(each.condition.classes, each.condition.zones) for each in plan.rules}
        conditions = [_Conditions(name="event", classes=c, zones=zones) for c, zones in kinds]
        conditions.append(_Conditions(name="health", trigger="health"))
        news = await self._news.at(caller, site, _Wanted(after=after, conditions=conditions))
        await self.send_searches(caller, site, plan, news.searches_hash)
        watches = Watches(plan.rules)
        return News(
            matches=[
                SharedMatch(each, [e.name for e in watches.at(each.camera, ()) if _fits(e, each)])
                for each in news.occurrences
                if each.kind == "event"
            ],
            faults=[each for each in news.occurrences if each.is_fault],
            alerts=news.alerts,
            after=news.after,
            has_more=news.has_more,
        )

    async def send_searches(
        self, caller: Caller, site: LinkedSite, plan: RegionPlan, present_hash: str = ""
    ) -> None:
        """Send a region its searches, unless `present_hash` says that it has them."""
        wanted = [released_part(each) for each in plan.searches]
        there = [
            replace(each, cameras=tuple(site_camera_id(id_, site) for id_ in each.cameras))
            for each in wanted
        ]
        if _hash(there) != present_hash:
            await self._put.at(caller, site, _Searches(items=wanted))

    async def _local_news(self, caller: Caller, given: _Wanted) -> _News:
        watches = Watches(
            Watch(name="", condition=Condition(classes=each.classes, zones=each.zones))
            for each in given.conditions
            if each.trigger == "event"
        )
        news = await self._reader.read(caller, given.after, watches)
        copies = await self._copies.list_searches(caller.tenant)
        return _News(
            occurrences=[*(_as_moving(each.occurrence) for each in news.matches), *news.faults],
            alerts=news.alerts,
            after=news.after,
            has_more=news.has_more,
            searches_hash=_hash([released_part(each) for each in copies]),
        )

    async def _store(self, caller: Caller, given: _Searches) -> Nothing:
        for each in given.items:
            find_timezone(each.timezone)
        await store_copies(self._copies, caller, [from_released(each) for each in given.items])
        return Nothing()


def _fits(watch: Watch, found: Occurrence) -> bool:
    condition, event = watch.condition, found.event
    in_hours = condition.hours.include(found.at_us, find_timezone(condition.timezone))
    return event is not None and in_hours and all(fits(watch, event) for fits in FILTERS)


def _as_moving(found: Occurrence) -> Occurrence:
    """That release expects a parked thing as it was when it last moved."""
    if found.event is None or not is_parked(found.event):
        return found
    return replace(found, event=replace(found.event, still=False, end_us=found.at_us))


def _hash(searches: Sequence[ReleasedSearch]) -> str:
    texts = (repr(replace(each, created_us=0)).replace("Released", "Saved", 1) for each in searches)
    return hash_secret(repr(sorted(texts)))
