"""Endpoints that add, remove and list state boxes, and that read their history."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Annotated

from pydantic import BeforeValidator, Field

from kilocam.api.catalogue import EndpointSet, RegionalAnswer, endpoint
from kilocam.api.endpoints.events.events import split_names
from kilocam.api.input_checks import REPEATABLE
from kilocam.core import DAY_US, SECOND_US, CameraKey, format_time, now_us
from kilocam.core.types.api_model import ApiModel, CameraId, Moment, SpanOut, WholeList
from kilocam.core.types.camera_rules import touches_mask
from kilocam.core.types.geometry import Box
from kilocam.core.types.turned_away import drawn_masks
from kilocam.events import EventQueries
from kilocam.events.kinds.state_boxes import UNKNOWN_STATE, BoxState, StateBox
from kilocam.events.public_event import box_out
from kilocam.events.reevaluation.past_states import OneStateBox
from kilocam.events.state_boxes.history import load_history
from kilocam.events.visibility.camera_lookup import CameraLookup, permitted_cameras
from kilocam.fleet import DisplayName, Fleet, InvalidField, OptionalName, Role
from kilocam.fleet.access import Caller, Problem, Reach, check_time_order
from kilocam.sites.calls.links import SiteLinks
from kilocam.sites.regions.state_boxes import StateBoxLookup

BOXES_PATH = "/v1/cameras/{id}/state-boxes"
BOX_PATH = BOXES_PATH + "/{box_id}"
_MAX_NAME_LENGTH = 40
_MIN_SIDE = 0.01
_ROUNDING = 0.002
_Area = Annotated[
    list[float], Field(description="[x, y, width, height] as fractions of the picture.")
]
_State = Annotated[str, Field(description="The name of a state, or `unknown`.")]
_MAX_STATES = 6


class BoxStateIn(ApiModel):
    """One of the states of a box."""

    name: DisplayName
    words: Annotated[
        OptionalName, Field(description="What the box then shows, such as `a parked car`.")
    ] = ""


def _named(value: object) -> object:
    return {"name": value} if isinstance(value, str) else value


class AddStateBox(ApiModel):
    """A part of a camera's picture, and its states."""

    id: CameraId
    name: Annotated[DisplayName, Field(description="Such as `gate`; questions and alerts use it.")]
    box: _Area
    states: Annotated[
        list[Annotated[BoxStateIn, BeforeValidator(_named)]],
        Field(max_length=_MAX_STATES, description="Two or more; their names alone will do."),
    ]


class StateBoxRange(OneStateBox):
    """A state box and a range of time."""

    start: Annotated[Moment | None, Field(alias="from", description="First moment (RFC 3339).")] = (
        None
    )
    end: Annotated[Moment | None, Field(alias="to", description="Last moment. Default: now.")] = (
        None
    )

    def span_us(self, *, default_days: int, max_days: int) -> tuple[int, int]:
        """Start and end; raises if they are in the wrong order or too far apart."""
        end_us = now_us() if self.end is None else self.end
        start_us = end_us - default_days * DAY_US if self.start is None else self.start
        check_time_order(start_us, end_us)
        if end_us - start_us > max_days * DAY_US:
            raise InvalidField("from", f"the range is over {max_days} days: choose a shorter one")
        return start_us, end_us


class ListStateBoxes(ApiModel):
    """Separate several cameras with commas. Default: all."""

    camera: Annotated[str, REPEATABLE] = ""


class BoxStateOut(ApiModel):
    """One of the states of a box."""

    name: str
    words: str
    examples: Annotated[int, Field(description="Number of sorted pictures.")]


class StateBoxOut(ApiModel):
    """A state box, with its present state."""

    id: str
    camera: str
    name: str
    box: _Area
    states: list[BoxStateOut]
    is_taught: Annotated[bool, Field(description="At least two states have an example.")]
    state: _State
    reason: Annotated[
        str,
        Field(
            description="Why it is unknown: `not_taught`, `not_analysed`, `no_model`, `covered`, "
            "`unfamiliar`, `masked` or `camera_fault`."
        ),
    ]
    since: Annotated[str | None, Field(description="Since when it has been seen like this.")]
    doubts: Annotated[int, Field(description="Number of pictures that wait to be sorted.")]


class StateBoxList(WholeList[StateBoxOut], RegionalAnswer):
    """All state boxes, by camera and name."""


class StatePeriodOut(SpanOut):
    """A time in one state."""

    state: _State


class StateTotalOut(ApiModel):
    """All time in one state."""

    state: _State
    seconds: float


class StateHistoryOut(ApiModel):
    """Each moment of the range, up to now, is in one period."""

    periods: list[StatePeriodOut]
    totals: list[StateTotalOut]


@dataclass(eq=False, repr=False)
class StateBoxEndpoints(EndpointSet):
    """The endpoints on boxes that need no model."""

    lookup: StateBoxLookup
    events: EventQueries
    fleet: Fleet
    cameras: CameraLookup
    sites: SiteLinks

    @endpoint(
        name="list_state_boxes",
        summary="List taught gates, doors and bays with their present state, such as open or free.",
        method="GET",
        path="/v1/state-boxes",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
        tool=True,
    )
    async def list_boxes(self, caller: Caller, given: ListStateBoxes) -> StateBoxList:
        """The boxes of the caller's cameras."""
        cameras = await permitted_cameras(self.cameras, caller, split_names(given.camera))
        boxes = await self.lookup.boxes(caller, cameras, awaits_sites=True)
        boxes.sort(key=lambda each: (each.camera, each.name.casefold()))
        return StateBoxList(items=[*map(_box_out, boxes)])

    @endpoint(
        name="add_state_box",
        summary="Add a box whose states you then teach with examples.",
        method="POST",
        path=BOXES_PATH,
        needs=Role.OPERATOR,
        reach=Reach.CAMERA,
        runs="at_site",
        status=201,
    )
    async def add(self, caller: Caller, given: AddStateBox) -> StateBoxOut:
        """Add a box without examples."""
        await self.fleet.camera(caller.tenant, given.id)
        if site := await self.sites.directory.site_of(caller.tenant, given.id):
            detail = f"site {site.name} analyses this camera: sign in there, or set edge.allow"
            raise Problem(409, "conflict", detail)
        box, states = _check_box(given.box), _check_states(given.states)
        _check_name("name", given.name)
        masks = await self.fleet.rules.masks(caller.tenant, given.id)
        if touches_mask(box, drawn_masks(masks)):
            raise InvalidField(
                "box", "it touches a mask, where no state is read: draw it elsewhere"
            )
        key = CameraKey(caller.tenant, given.id)
        return _box_out(await self.lookup.store.add(key, given.name, box, states))

    @endpoint(
        name="remove_state_box",
        summary="Remove a state box with its examples; its events stay.",
        method="DELETE",
        path=BOX_PATH,
        needs=Role.OPERATOR,
        reach=Reach.CAMERA,
        runs="at_site",
    )
    async def remove(self, caller: Caller, given: OneStateBox) -> StateBoxOut:
        """Remove a box, also of a removed camera."""
        box = await self.lookup.store.box(CameraKey(caller.tenant, given.id), given.box_id)
        await self.lookup.store.remove(caller.tenant, box.id)
        return _box_out(box)

    @endpoint(
        name="get_state_history",
        summary="Get when and how long a box had each state: of the last day, or of up to 31 days.",
        method="GET",
        path=BOX_PATH + "/history",
        needs=Role.VIEWER,
        reach=Reach.CAMERA,
        runs="at_site",
        tool=True,
    )
    async def history(self, caller: Caller, given: StateBoxRange) -> StateHistoryOut:
        """The periods and their sums."""
        span_us = given.span_us(default_days=1, max_days=31)
        box = await self.lookup.store.box(CameraKey(caller.tenant, given.id), given.box_id)
        periods = await load_history(self.events, caller.tenant, box, span_us, now_us())
        totals_us = Counter(dict.fromkeys([*(each.name for each in box.states), UNKNOWN_STATE], 0))
        for each in periods:
            totals_us[each.state] += each.end_us - each.start_us
        return StateHistoryOut(
            periods=[
                StatePeriodOut(
                    state=e.state, start=format_time(e.start_us), end=format_time(e.end_us)
                )
                for e in periods
            ],
            totals=[
                StateTotalOut(state=state, seconds=round(total_us / SECOND_US, 1))
                for state, total_us in totals_us.items()
            ],
        )


def _check_box(given: Sequence[float]) -> Box:
    if len(given) != 4 or not all(0 <= each <= 1 for each in given):
        raise InvalidField("box", "give [x, y, width, height] as fractions from 0 to 1")
    x, y, width, height = given
    if max(x + width, y + height) > 1 + _ROUNDING:
        raise InvalidField("box", "it reaches out of the picture: give [x, y, width, height]")
    if min(width, height) < _MIN_SIDE:
        raise InvalidField("box", "it is under 1 % of the picture wide or high: draw a larger one")
    return x, y, min(width, 1 - x), min(height, 1 - y)


def _check_states(given: Sequence[BoxStateIn]) -> list[BoxState]:
    names = {each.name.casefold() for each in given}
    if len(names) < max(2, len(given)):
        raise InvalidField("states", "name two or more different states, such as open, closed")
    if UNKNOWN_STATE in names:
        raise InvalidField("states", "every box has the state unknown already: leave it out")
    return [BoxState(name=_check_name("states", each.name), words=each.words) for each in given]


def _check_name(field: str, name: str) -> str:
    if len(name) > _MAX_NAME_LENGTH:
        raise InvalidField(field, f"a name has at most {_MAX_NAME_LENGTH} characters: shorten it")
    if "," in name:
        raise InvalidField(field, "commas separate names: leave the comma out")
    if not any(map(str.isalnum, name)):
        raise InvalidField(field, "a name needs a letter or a digit, so that you can ask about it")
    return name


def _box_out(box: StateBox) -> StateBoxOut:
    present = box.present(now_us())
    return StateBoxOut(
        id=box.id,
        camera=box.camera,
        name=box.name,
        box=box_out(box.box),
        is_taught=box.is_taught,
        states=[
            BoxStateOut(name=each.name, words=each.words, examples=count)
            for each, count in zip(box.states, box.example_counts, strict=False)
        ],
        state=present.state or UNKNOWN_STATE,
        reason=present.reason,
        doubts=box.doubt_count,
        since=format_time(present.since_us) if present.since_us else None,
    )
