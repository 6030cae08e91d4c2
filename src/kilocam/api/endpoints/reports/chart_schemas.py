"""Inputs and outputs of the endpoints for charts."""

import csv
import io
from collections.abc import Sequence
from datetime import datetime, tzinfo
from typing import Annotated

from pydantic import Field

from kilocam.api.catalogue import RegionalAnswer
from kilocam.api.endpoints.reports.digest import Day
from kilocam.api.endpoints.typed_times import TypedTimes
from kilocam.core import format_time
from kilocam.core.types.api_model import ApiModel
from kilocam.events.reports.charts.hours import ChartHour, HourState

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


class ChartHourOut(ApiModel):
    """One hour."""

    start: str
    end: str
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


def chart_hour_out(hour: ChartHour) -> ChartHourOut:
    """An hour in the form of the API."""
    return ChartHourOut(
        start=format_time(hour.start_us),
        end=format_time(hour.end_us),
        state=hour.state,
        count=hour.count,
        parts=dict(hour.parts),
        analysed=round(hour.analysed, 3),
        usual=None if hour.usual is None else round(hour.usual, 1),
    )


def write_hours_csv(hours: Sequence[ChartHour], zone: tzinfo, silent: Sequence[str] = ()) -> bytes:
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
    writer.writerow([*columns, *(f"count_{name}" for name in names), *remark])
    for hour in hours:
        out = chart_hour_out(hour)
        writer.writerow(
            [
                f"{datetime.fromtimestamp(hour.start_us / 1e6, zone):%Y-%m-%d %H:%M}",
                out.start,
                out.state,
                round(100 * out.analysed),
                out.usual,
                out.count,
                *(None if out.count is None else out.parts.get(part, 0) for part in parts),
                *remark.values(),
            ]
        )
    return text.getvalue().encode("utf-8-sig")
