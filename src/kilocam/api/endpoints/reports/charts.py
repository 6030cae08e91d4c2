"""Endpoints for counts by hour, and for heat maps."""

import re
from datetime import date, datetime, tzinfo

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
from kilocam.ask.reads.choice import CallerReads
from kilocam.core import format_time, now_us
from kilocam.core.types.object_classes import TEXT
from kilocam.events.kinds.reported_events import FAULT_LABELS
from kilocam.events.reports.charts.caller_charts import HoursRequest
from kilocam.events.reports.charts.hours import ChartHour
from kilocam.events.reports.charts.service import ChartScope
from kilocam.events.search.lexicon import CYCLIST
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.fleet import InvalidField, Role
from kilocam.fleet.access.binary_answer import BinaryAnswer
from kilocam.fleet.access.caller import Caller, Reach

_FIRST_DAY = date(1971, 1, 1)
_NOT_COUNTED = {TEXT, CYCLIST, *FAULT_LABELS}


class ChartEndpoints(EndpointSet):
    """The endpoints for charts."""

    def __init__(self, reads: CallerReads, zone_of: ZoneOf) -> None:
        self._reads, self._zone_of = reads, zone_of
        self._charts, self._cameras = reads.sources.charts, reads.sources.cameras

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
        found = await self._charts.heat_map(scope, day, zone, view.hidden)
        at = None if found.picture_us is None else format_time(found.picture_us)
        return HeatMapOut(cells=found.cells, tracks=found.tracks, drawn=found.drawn, picture_at=at)

    def _day(self, caller: Caller, given: ChartFilter) -> tuple[date, tzinfo]:
        zone = given.zone(caller.tenant, self._zone_of)
        today = datetime.fromtimestamp(now_us() / 1e6, zone).date()
        if given.day and not _FIRST_DAY <= given.day <= today:
            raise InvalidField("day", f"choose a day from {_FIRST_DAY} to {today}")
        return given.day or today, zone

    async def _hours(
        self, caller: Caller, given: CountByHour, day: date, zone: tzinfo
    ) -> list[ChartHour]:
        if given.line and not given.camera:
            raise InvalidField("camera", "a line belongs to a camera: name that too")
        cameras = await self._charts.choose_cameras(caller, given.camera, given.group)
        is_whole = not (given.camera or given.group or given.zone_name)
        request = HoursRequest(
            scope=await _scope(self._cameras, caller, given, cameras, is_whole_tenant=is_whole),
            day=day,
            timezone=str(zone),
            with_usual=given.usual,
            only_with_zone=not given.camera,
        )
        return await (await self._reads.open(caller)).hours(request)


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
