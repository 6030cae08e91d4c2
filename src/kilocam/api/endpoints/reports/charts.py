"""Endpoints for counts by hour, and for heat maps."""

import csv
import io
import re
from collections.abc import Sequence
from datetime import date, datetime, tzinfo
from typing import Annotated

from pydantic import Field

from kilocam.api.catalogue import EndpointSet, RegionalAnswer, endpoint
from kilocam.api.endpoints.events.events import split_names
from kilocam.api.endpoints.reports.digest import Day
from kilocam.api.endpoints.typed_times import TypedTimes, ZoneOf
from kilocam.ask.reads.caller_reads import CallerReads
from kilocam.core import format_time, now_us
from kilocam.core.types.api_model import ApiModel, SpanOut
from kilocam.core.types.object_classes import TEXT
from kilocam.events.kinds.reported_events import FAULT_LABELS
from kilocam.events.reports.charts.caller_charts import HoursRequest
from kilocam.events.reports.charts.hours import ChartHour, HourState
from kilocam.events.reports.charts.service import ChartScope
from kilocam.events.search.lexicon import CYCLIST
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.fleet import InvalidField, Role
from kilocam.fleet.access import BinaryAnswer, Caller, Reach

_FIRST_DAY = date(1971, 1, 1)
_NOT_COUNTED = {TEXT, CYCLIST, *FAULT_LABELS}

_Name = Annotated[str, Field(max_length=200)]


class ChartFilter(TypedTimes):
    """A day, and the events to count."""

    day: Annotated[Day | None, Field(description="Such as 2026-12-18. Default: today.")] = None
    label: Annotated[_Name, Field(alias="class", description="Separate several with commas.")] = ""
    zone_name: Annotated[_Name, Field(alias="zone", description="Only objects in this zone.")] = ""
    line: Annotated[_Name, Field(description="Only crossings of this line of the camera.")] = ""


class CountByHour(ChartFilter):
    """A day of one camera, of a group, or of all cameras that you may see."""

    camera: _Name = ""
    group: _Name = ""
    usual: Annotated[bool, Field(description="False: no usual day, which is faster.")] = True


class HeatMapOf(ChartFilter):
    """A day of one camera."""

    id: str


class ChartHourOut(SpanOut):
    """One hour."""

    state: Annotated[
        HourState,
        Field(
            description="`partial`: under 90 % were analysed. `running`: the hour is not over. "
            "`no_data`: nothing was recorded, or analysis did not run. `no_rule`: the zone or line "
            "did not exist yet."
        ),
    ]
    count: Annotated[int | None, Field(description="Null: not known; `state` says why.")]
    parts: Annotated[dict[str, int], Field(description="By class; for a line by direction.")]
    analysed: Annotated[float, Field(description="Estimated share of the cameras' time.")]
    usual: Annotated[
        float | None,
        Field(description="Mean of the 7 days before. Null: fewer than 3 of them were analysed."),
    ]
    uncountable: Annotated[
        bool,
        Field(description="`count` means `at least`: much crossed the line that was not detected."),
    ] = False


class HourlyCountsOut(RegionalAnswer):
    """The 23 to 25 hours of a day."""

    day: str
    hours: list[ChartHourOut]


class HeatMapOut(ApiModel):
    """Where objects went."""

    cells: Annotated[
        list[list[int]],
        Field(description="A grid over the picture, row by row: the tracks through each cell."),
    ]
    tracks: Annotated[int, Field(description="All tracks of the day.")]
    drawn: Annotated[int, Field(description="Those in `cells`: a sample of up to 1000.")]
    picture_at: Annotated[str | None, Field(description="A time for the picture below it.")]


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
        return HourlyCountsOut(day=str(day), hours=[_chart_hour_out(each) for each in hours])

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
            body=_write_hours_csv(hours, zone, sorted(caller.silent_regions)),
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
        return await self._reads.run(caller, lambda reads: reads.hours(request))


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


def _chart_hour_out(hour: ChartHour) -> ChartHourOut:
    """An hour in the form of the API."""
    return ChartHourOut(
        start=format_time(hour.start_us),
        end=format_time(hour.end_us),
        state=hour.state,
        count=hour.count,
        parts=dict(hour.parts),
        analysed=round(hour.analysed, 3),
        usual=None if hour.usual is None else round(hour.usual, 1),
        uncountable=hour.is_uncountable,
    )


def _write_hours_csv(hours: Sequence[ChartHour], zone: tzinfo, silent: Sequence[str] = ()) -> bytes:
    """A row for each hour; unknown numbers are empty cells. A last column names `silent` regions.

    No cell begins with a sign or with foreign text, so a spreadsheet finds no formula. Excel needs
    the byte order mark to read UTF-8.
    """
    parts = sorted({part for hour in hours for part in hour.parts})
    text = io.StringIO()
    writer = csv.writer(text)
    columns = ["hour", "utc", "state", "analysed_percent", "usual", "count"]
    names = ("".join(each if each.isalnum() else "_" for each in part) for part in parts)
    remark = {"silent_regions": " ".join(silent)} if silent else {}
    doubt = ["at_least"] * any(hour.is_uncountable for hour in hours)
    writer.writerow([*columns, *(f"count_{name}" for name in names), *doubt, *remark])
    for hour in hours:
        out = _chart_hour_out(hour)
        writer.writerow(
            [
                f"{datetime.fromtimestamp(hour.start_us / 1e6, zone):%Y-%m-%d %H:%M}",
                out.start,
                out.state,
                round(100 * out.analysed),
                out.usual,
                out.count,
                *(None if out.count is None else out.parts.get(part, 0) for part in parts),
                *[int(out.uncountable)] * len(doubt),
                *remark.values(),
            ]
        )
    return text.getvalue().encode("utf-8-sig")
