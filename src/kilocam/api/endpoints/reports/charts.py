"""Endpoints for counts by hour, and for heat maps."""

import re
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from datetime import UTC, date, datetime, tzinfo

from kilocam.api.catalogue import EndpointSet, endpoint
from kilocam.api.endpoints.events.events import split_names
from kilocam.api.endpoints.reports.chart_schemas import (
    ChartFilter,
    CountByHour,
    HeatMapOf,
    HeatMapOut,
    HourlyCountsOut,
    chart_hour_out,
    write_hours_csv,
)
from kilocam.api.endpoints.typed_times import ZoneOf
from kilocam.core import format_time, now_us
from kilocam.core.types.object_classes import TEXT
from kilocam.core.units import find_timezone
from kilocam.events.kinds.reported_events import FAULT_LABELS
from kilocam.events.reports.charts.hours import ChartHour, add_hours
from kilocam.events.reports.charts.service import ChartScope, ChartService
from kilocam.events.search.lexicon import CYCLIST
from kilocam.events.visibility.camera_lookup import CameraLookup, permitted_cameras
from kilocam.fleet import Fleet, FleetNotFound, InvalidField, Role
from kilocam.fleet.access.binary_answer import BinaryAnswer
from kilocam.fleet.access.caller import NO_CAMERA, Caller, Reach
from kilocam.fleet.access.problem import Problem
from kilocam.sites.calls.region_calls import CENTRAL, Regions
from kilocam.sites.regions.camera_split import refuse_if_silent, split_cameras

_MAX_REQUESTS = 16
"""Of one tenant at once."""
_FIRST_DAY = date(1971, 1, 1)
_NOT_COUNTED = {TEXT, CYCLIST, *FAULT_LABELS}


@dataclass(frozen=True, slots=True, kw_only=True)
class _HoursRequest:
    scope: ChartScope
    day: date
    timezone: str
    with_usual: bool
    only_with_zone: bool
    """Cameras that lack the scope's zone are left out; only their region knows which."""


@dataclass(frozen=True, slots=True)
class _Hours:
    hours: list[ChartHour]
    has_any_camera: bool


class ChartEndpoints(EndpointSet):
    """The endpoints for charts."""

    def __init__(
        self,
        charts: ChartService,
        fleet: Fleet,
        cameras: CameraLookup,
        zone_of: ZoneOf,
        regions: Regions | None = None,
    ) -> None:
        self._charts = charts
        self._fleet = fleet
        self._cameras = cameras
        self._zone_of = zone_of
        self._requests: Counter[str] = Counter()
        self._regions = regions or Regions()
        self._call = self._regions.share(
            "count_by_hour", _HoursRequest, _Hours, self._hours_here, longest_s=30
        )

    @endpoint(
        name="count_by_hour",
        summary="Count a day's events by hour, beside a usual day.",
        method="GET",
        path="/v1/charts/hours",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
        takes_region=True,
    )
    async def count(self, caller: Caller, given: CountByHour) -> HourlyCountsOut:
        """The hours of a day."""
        day, zone = self._day(caller, given)
        hours = await self._hours(caller, given, day, zone)
        return HourlyCountsOut(day=str(day), hours=[chart_hour_out(each) for each in hours])

    @endpoint(
        name="export_counts",
        summary="Get a day's counts by hour as CSV.",
        method="GET",
        path="/v1/charts/hours.csv",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
        takes_region=True,
        media_type="text/csv",
    )
    async def export(self, caller: Caller, given: CountByHour) -> BinaryAnswer:
        """The same as a file, whose name says what was counted."""
        day, zone = self._day(caller, given)
        filters = f"{given.group} {given.camera} {given.zone_name} {given.line} {given.label}"
        name = "-".join(["counts", *re.findall("[A-Za-z0-9]+", filters[:150]), str(day)])
        hours = await self._hours(caller, given, day, zone)
        return BinaryAnswer(
            content_type="text/csv; charset=utf-8",
            body=write_hours_csv(hours, zone, sorted(caller.silent_regions)),
            headers={"Content-Disposition": f'attachment; filename="{name}.csv"'},
        )

    @endpoint(
        name="get_heat_map",
        summary="Count a day's tracks in each part of a camera's picture.",
        method="GET",
        path="/v1/cameras/{id}/heat-map",
        needs=Role.VIEWER,
        reach=Reach.CAMERA,
        runs="at_region",
    )
    async def heat_map(self, caller: Caller, given: HeatMapOf) -> HeatMapOut:
        """The heat map, without the areas that are masked for the caller."""
        day, zone = self._day(caller, given)
        _, view = await self._cameras.view(caller, given.id)
        scope = await _scope(self._cameras, caller, given, (given.id,))
        await self._check_rule(scope)
        with self._count_request(caller.tenant):
            found = await self._charts.heat_map(scope, day, zone, view.hidden)
        at = None if found.picture_us is None else format_time(found.picture_us)
        return HeatMapOut(cells=found.cells, tracks=found.tracks, drawn=found.drawn, picture_at=at)

    def _day(self, caller: Caller, given: ChartFilter) -> tuple[date, tzinfo]:
        zone = given.zone(caller.tenant, self._zone_of) or UTC
        today = datetime.fromtimestamp(now_us() / 1e6, zone).date()
        if given.day and not _FIRST_DAY <= given.day <= today:
            raise InvalidField("day", f"choose a day from {_FIRST_DAY} to {today}")
        return given.day or today, zone

    async def _hours(
        self, caller: Caller, given: CountByHour, day: date, zone: tzinfo
    ) -> list[ChartHour]:
        if given.line and not given.camera:
            raise InvalidField("camera", "a line belongs to a camera: name that too")
        cameras = await self._choose_cameras(caller, given)
        present, is_whole = cameras, not (given.camera or given.group or given.zone_name)
        if is_whole and (sites := await self._regions.concerned(caller)):
            offered = await self._charts.offered_cameras(caller.tenant)
            every = {*cameras, *offered}.union(*(site.removed for site in sites))
            cameras, is_whole = tuple(sorted(filter(caller.principal.sees, every))), False
        split = await split_cameras(self._regions, caller, cameras or [NO_CAMERA])
        scope = await _scope(self._cameras, caller, given, cameras, is_whole_tenant=is_whole)

        def request_for(region: str) -> _HoursRequest:
            return _HoursRequest(
                scope=replace(scope, cameras=split.select(region, cameras)),
                day=day,
                timezone=str(zone),
                with_usual=given.usual,
                only_with_zone=not given.camera,
            )

        if site := split.sites.get(split.region_of(given.camera)):  # it may refuse the zone or line
            return (await self._call.at(caller, site, request_for(site.name))).hours
        answers = await self._call.gather(caller, request_for, cameras or [NO_CAMERA])
        if given.zone_name and not any(each.has_any_camera for each in answers.values()):
            refuse_if_silent(caller, f"zone {given.zone_name!r} was not found")
            raise FleetNotFound(f"zone {given.zone_name!r} does not exist")
        here = answers[CENTRAL].hours
        if not split.sites:
            return here
        days = {region: e.hours for region, e in answers.items() if len(e.hours) == len(here)}
        caller.silent_regions.update(answers.keys() - days)
        unknown = sum(split.region_of(each) not in days for each in present)
        return [add_hours(hours, unknown) for hours in zip(*days.values(), strict=True)]

    async def _hours_here(self, caller: Caller, request: _HoursRequest) -> _Hours:
        scope = request.scope
        cameras = set(filter(caller.principal.sees, scope.cameras))
        with self._count_request(caller.tenant):
            if scope.zone and request.only_with_zone:
                _, zones = await self._fleet.rules.zones(caller.tenant)
                cameras &= {each.camera for each in zones if each.name == scope.zone}
            scope = replace(
                scope,
                tenant=caller.tenant,
                cameras=tuple(sorted(cameras)),
                is_whole_tenant=scope.is_whole_tenant and caller.principal.cameras is None,
            )
            hours = await self._charts.hours(
                scope,
                request.day,
                find_timezone(request.timezone),
                with_usual=request.with_usual,
                rule_changed_us=await self._check_rule(scope),
                expected=await self._fleet.enabled_cameras(caller.tenant),
            )
        return _Hours(hours, has_any_camera=bool(cameras))

    async def _choose_cameras(self, caller: Caller, given: CountByHour) -> tuple[str, ...]:
        """A group of hidden cameras is refused like one that does not exist."""
        if given.camera and given.group:
            raise InvalidField("group", "name a camera or a group, not both")
        if given.camera:
            return await permitted_cameras(self._cameras, caller, [given.camera])
        visible = (await self._cameras.query_context(caller)).cameras
        ids = {each.id for each in visible if not given.group or given.group in each.groups}
        if given.group and not ids:
            raise FleetNotFound(f"group {given.group!r} does not exist")
        return tuple(sorted(ids))

    async def _check_rule(self, scope: ChartScope) -> int | None:
        """Refuse a zone or line that a single camera lacks; return when it was last changed."""
        kind, name = ("line", scope.line) if scope.line else ("zone", scope.zone)
        if not name or len(scope.cameras) != 1:
            return None
        rule = await self._fleet.rules.rule(scope.tenant, scope.cameras[0], name)
        if rule.definition["kind"] != kind:
            raise InvalidField(kind, f"the rule {name!r} is no {kind}: choose another")
        return rule.updated_us

    @contextmanager
    def _count_request(self, tenant: str) -> Iterator[None]:
        if self._requests[tenant] >= _MAX_REQUESTS:
            raise Problem(503, "busy", "too many charts are being counted; try again in a moment")
        self._requests[tenant] += 1
        try:
            yield
        finally:
            self._requests -= Counter([tenant])


async def _scope(
    known: CameraLookup,
    caller: Caller,
    given: ChartFilter,
    cameras: tuple[str, ...],
    *,
    is_whole_tenant: bool = False,
) -> ChartScope:
    labels = split_names(given.label)
    await known.check_labels(caller, "class", labels)
    if refused := _NOT_COUNTED.intersection(labels):
        raise InvalidField("class", f"charts do not count {min(refused)!r}: search for it instead")
    if given.zone_name and given.line:
        raise InvalidField("line", "name a zone or a line, not both")
    return ChartScope(
        tenant=caller.tenant,
        cameras=cameras,
        is_whole_tenant=is_whole_tenant,
        labels=labels,
        zone=given.zone_name,
        line=given.line,
    )
