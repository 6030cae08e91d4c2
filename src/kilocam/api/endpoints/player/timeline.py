"""Endpoints on the events of a timeline: marks, the next event, and who passed an area."""

from dataclasses import dataclass, replace
from typing import Annotated, Literal

from pydantic import Field

from kilocam.api.catalogue import EndpointSet, RegionalAnswer, endpoint
from kilocam.api.endpoints.events.events import Limit, Restricted, event_filter
from kilocam.api.endpoints.footage.footage import MAX_FOOTAGE_US, check_picture_part, check_range
from kilocam.api.input_checks import REPEATABLE
from kilocam.core import Span, format_time
from kilocam.core.languages import translate
from kilocam.core.types.api_model import ApiModel, Moment, RangeIn, SpanOut
from kilocam.core.types.camera_rules import touches_mask
from kilocam.core.types.rotation import masks_at
from kilocam.core.types.turned_away import drawn_masks, is_turned_away
from kilocam.events import EventFilter
from kilocam.events.public_event import EventOut, event_out
from kilocam.events.reports.timeline.event_timeline import EventTimeline
from kilocam.events.visibility.camera_lookup import CameraLookup, permitted_cameras
from kilocam.fleet import Role
from kilocam.fleet.access import NO_CAMERA, Caller, Problem, Reach
from kilocam.sites.calls.region_calls import Regions
from kilocam.sites.regions.camera_split import by_owner, split_cameras
from kilocam.sites.regions.event_lookup import RegionEvent

_MAX_CAMERAS = 9


class TimelineCameras(Restricted):
    """The cameras of a timeline."""

    camera: Annotated[str, REPEATABLE, Field(description="One to nine, separated by commas.")]


class TimelineIn(TimelineCameras):
    """Cameras, and a range of up to 7 days."""

    start: Annotated[Moment, Field(alias="from", description="First moment (RFC 3339).")]
    end: Annotated[Moment, Field(alias="to", description="Last moment (RFC 3339).")]
    steps: Annotated[int, Field(ge=1, le=500, description="Number of steps in the range.")] = 300


class TimelineMarkOut(SpanOut):
    """The events of a camera and class that begin in one step."""

    camera: str
    label: Annotated[str, Field(alias="class")]
    events: int


class TimelineOut(RegionalAnswer):
    """Marks in order of time; each event is in exactly one."""

    items: list[TimelineMarkOut]


class AdjacentEventIn(TimelineCameras):
    """Cameras, a moment and a direction."""

    start: Annotated[Moment, Field(alias="from", description="Moment (RFC 3339).")]
    direction: Annotated[
        Literal["next", "previous"],
        Field(description="`next` begins at the moment or later, `previous` before it."),
    ] = "next"


class AdjacentEventOut(RegionalAnswer):
    """The event, if there is one."""

    event: EventOut | None


class AreaSearchIn(RangeIn):
    """A camera, a range of up to 7 days, and a part of the picture."""

    part: Annotated[
        str, Field(max_length=100, description="x,y,width,height as fractions of the picture.")
    ]
    limit: Limit = 100


class AreaPassageOut(EventOut):
    """An event whose object touched the area."""

    at: Annotated[str, Field(description="When it first did in the range.")]


class AreaSearchOut(ApiModel):
    """Passages, newest first. Only analysed footage has tracks."""

    items: list[AreaPassageOut]
    more_before: Annotated[
        str | None,
        Field(description="The search stopped here: send it as `to`. Null: it is complete."),
    ]


@dataclass(frozen=True, slots=True)
class _MarksRequest:
    wanted: EventFilter
    step_s: float


@dataclass(frozen=True, slots=True)
class _AdjacentRequest:
    wanted: EventFilter
    at_us: int
    is_next: bool


class TimelineEndpoints(EndpointSet):
    """The endpoints on the events of a timeline."""

    def __init__(
        self, timeline: EventTimeline, cameras: CameraLookup, regions: Regions | None = None
    ) -> None:
        self._timeline = timeline
        self._cameras = cameras
        self._regions = regions or Regions()
        self._marks = self._regions.share(
            "get_timeline", _MarksRequest, list[TimelineMarkOut], self._marks_here, merge=by_owner
        )
        self._adjacent = self._regions.share(
            "get_adjacent_event",
            _AdjacentRequest,
            list[RegionEvent],
            self._adjacent_here,
            merge=by_owner,
        )

    @endpoint(
        name="get_timeline",
        summary="Get the events of some cameras as marks for a timeline.",
        method="GET",
        path="/v1/timeline",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
    )
    async def marks(self, caller: Caller, given: TimelineIn) -> TimelineOut:
        """Marks, whose number does not grow with that of the events."""
        check_range(given.start, given.end, MAX_FOOTAGE_US)
        wanted = replace(await self._filter(caller, given), from_us=given.start, to_us=given.end)
        step_s = max(1, given.end - given.start) / given.steps / 1e6
        split = await split_cameras(self._regions, caller, wanted.cameras)
        found = await self._marks.ask(
            caller,
            lambda region: _MarksRequest(split.narrow(region, wanted), step_s),
            wanted.cameras,
        )
        marks = [each for each in found if each.camera in wanted.cameras]
        return TimelineOut(items=sorted(marks, key=lambda each: each.start))

    @endpoint(
        name="get_adjacent_event",
        summary="Get the next or previous event of some cameras.",
        method="GET",
        path="/v1/timeline/adjacent",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
    )
    async def adjacent(self, caller: Caller, given: AdjacentEventIn) -> AdjacentEventOut:
        """The nearest event in one direction, however far away it is."""
        wanted, is_next = await self._filter(caller, given), given.direction == "next"
        split = await split_cameras(self._regions, caller, wanted.cameras)
        events = await self._adjacent.ask(
            caller,
            lambda region: _AdjacentRequest(split.narrow(region, wanted), given.start, is_next),
            wanted.cameras,
        )
        found = await self._cameras.redact_events(caller, events)
        nearest = sorted(found, key=lambda each: each.start_us, reverse=not is_next)
        return AdjacentEventOut(event=event_out(nearest[0]) if nearest else None)

    @endpoint(
        name="search_area",
        summary="List the objects that passed a part of the picture.",
        method="GET",
        path="/v1/cameras/{id}/passages",
        needs=Role.VIEWER,
        reach=Reach.CAMERA,
        runs="at_region",
    )
    async def search_area(self, caller: Caller, given: AreaSearchIn) -> AreaSearchOut:
        """Passages by the stored tracks; no footage is read."""
        check_range(given.start, given.end, MAX_FOOTAGE_US)
        area = check_picture_part(given.part)
        key, view = await self._cameras.view(caller, given.id)
        if touches_mask(area, masks_at(drawn_masks(view.hidden), given.start)):
            text = translate("the box touches a hidden part of the picture: draw it beside that")
            raise Problem(403, "forbidden", text)
        span = Span(start_us=given.start, end_us=given.end)
        passages = await self._timeline.passages(key, span, area, given.limit)
        times = {event.id: format_time(at_us) for event, at_us in passages.found}
        shown = [event for event, at_us in passages.found if not is_turned_away(view.hidden, at_us)]
        events = await self._cameras.redact_events(caller, shown)
        return AreaSearchOut(
            items=[AreaPassageOut(**dict(event_out(each)), at=times[each.id]) for each in events],
            more_before=format_time(passages.since_us) if passages.since_us > given.start else None,
        )

    async def _filter(self, caller: Caller, given: TimelineCameras) -> EventFilter:
        wanted = await event_filter(self._cameras, caller, given)
        if not 1 <= len(wanted.cameras) <= _MAX_CAMERAS:
            raise Problem(422, "invalid", f"camera: name 1 to {_MAX_CAMERAS} cameras")
        await permitted_cameras(self._cameras, caller, wanted.cameras)
        return wanted

    async def _marks_here(self, caller: Caller, request: _MarksRequest) -> list[TimelineMarkOut]:
        wanted, masked = await self._restrict(caller, request.wanted)
        return [
            TimelineMarkOut(
                camera=mark.camera,
                label=mark.label,
                start=format_time(mark.start_us),
                end=format_time(mark.end_us),
                events=mark.event_count,
            )
            for mark in await self._timeline.marks(caller.tenant, wanted, request.step_s, masked)
        ]

    async def _adjacent_here(self, caller: Caller, request: _AdjacentRequest) -> list[RegionEvent]:
        wanted, masked = await self._restrict(caller, request.wanted)
        event = await self._timeline.adjacent_event(
            caller.tenant, wanted, request.at_us, masked, is_next=request.is_next
        )
        return [await self._cameras.redact_event(caller, event)] if event else []

    async def _restrict(self, caller: Caller, wanted: EventFilter) -> tuple[EventFilter, list[str]]:
        """The filter for a caller, and those of its cameras whose masks apply to that caller."""
        cameras = caller.narrow(wanted.cameras or [NO_CAMERA])
        views = [await self._cameras.view(caller, each) for each in cameras if each != NO_CAMERA]
        return replace(wanted, cameras=cameras), [key.camera for key, view in views if view.hidden]
