"""Endpoints on rules of cameras, and on their results."""

from collections.abc import Sequence
from dataclasses import asdict
from functools import partial
from typing import Annotated, Any, Literal
from urllib.parse import quote

from pydantic import Field

from kilocam.api.catalogue import EndpointSet, endpoint
from kilocam.api.endpoints.cameras.cameras import OneCamera
from kilocam.api.endpoints.events.events import Limit
from kilocam.core import CameraKey, format_time
from kilocam.core.types.api_model import ApiModel, CameraId, Moment, PagedList, RangeIn, WholeList
from kilocam.core.types.camera_rules import IGNORE_KIND
from kilocam.core.types.object_classes import PACKAGE
from kilocam.core.types.rotation import SWITCH_US
from kilocam.events import RuleHit, RuleHitStore, explain_unknown_class
from kilocam.events.rules.line_direction import follow_line_direction
from kilocam.events.rules.uncounted import UNCOUNTED
from kilocam.events.visibility.camera_lookup import CameraLookup, refuse_unknown_cameras
from kilocam.fleet import Fleet, OptionalName, Role, RuleTitle, StoredRule, load_rule_titles
from kilocam.fleet.access import Caller, Problem, Reach, check_time_order

Name = Annotated[str, Field(description="Name of the rule, unique for its camera.")]
Points = Annotated[
    list[tuple[float, float]],
    Field(
        max_length=64, description="[x, y] as fractions of the picture, from the top left corner."
    ),
]
Day = Literal["mon", "tue", "wed", "thu", "fri", "sat", "sun"]
CLIP_MARGIN_US = 5_000_000
"""A clip starts and ends with this margin around the result."""
KIND = "`zone`, `line`, `loitering`, `left_object`, `crowd`, `speed`, `mask` or `blur`."
HIDES = (
    "For `blur`: objects that viewers do not see. The detector misses some. Where nobody may be "
    "visible, use a mask."
)


class Hours(ApiModel):
    """A range of time on some weekdays; if `to` is before `from`, it ends on the next day."""

    days: Annotated[list[Day], Field(min_length=1, max_length=7)]
    start: Annotated[str, Field(alias="from", description="Such as 08:00.")]
    end: Annotated[
        str, Field(alias="to", description="Such as 18:30. 24:00 is the end of the day.")
    ]


class Schedule(ApiModel):
    """Times at which a rule applies; without hours: always."""

    time_zone: Annotated[
        str, Field(max_length=64, description="Time zone, such as Europe/Berlin.")
    ] = "UTC"
    hours: Annotated[tuple[Hours, ...], Field(max_length=32)] = ()


class Definition(ApiModel):
    """A rule. Its kind decides which fields it needs."""

    kind: Annotated[
        Literal["zone", "line", "loitering", "left_object", "crowd", "speed", "mask", "blur"],
        Field(description=KIND),
    ]
    polygon: Annotated[Points | None, Field(description="Corners of a zone or mask.")] = None
    hides: Annotated[
        tuple[Literal["heads", "people", "plates", "vehicles"], ...] | None,
        Field(description=HIDES),
    ] = None
    line: Annotated[
        Points | None,
        Field(
            description="Two points of a line. Left and right are as seen from the first point to "
            "the second."
        ),
    ] = None
    zone: Annotated[
        str | None, Field(description="For `loitering`, `left_object` and `crowd`: name of a zone.")
    ] = None
    seconds: Annotated[
        float | None, Field(description="For `loitering` and `left_object`: shortest duration.")
    ] = None
    reach: Annotated[
        float | None,
        Field(
            description="For `left_object`: distance without any person, in widths of a person. "
            "Default: 3."
        ),
    ] = None
    count: Annotated[
        int | None, Field(description="For `crowd`: number of objects at the same time.")
    ] = None
    image: Annotated[
        Points | None, Field(description="For `speed`: four points around an area on the ground.")
    ] = None
    ground: Annotated[
        list[tuple[float, float]] | None,
        Field(max_length=64, description="For `speed`: positions of these points in metres."),
    ] = None
    above_kmh: Annotated[float | None, Field(description="For `speed`: lowest speed in km/h.")] = (
        None
    )
    classes: Annotated[
        tuple[str, ...],
        Field(
            max_length=32,
            description="Classes or groups. Default: all, and bags for `left_object`. A zone with "
            "`package` is watched for parcels.",
        ),
    ] = ()
    schedule: Schedule | None = None


class PutRule(Definition):
    """A rule of a camera."""

    id: CameraId
    name: Name
    title: Annotated[
        OptionalName, Field(description="Its name for people, in any script. Empty: unchanged.")
    ] = ""


class RuleOut(Definition):
    """A rule; fields that its kind does not have are null."""

    name: str
    title: str
    version: int
    updated: str


class RuleList(WholeList[RuleOut]):
    """All rules of a camera, by name."""

    rotated: Annotated[
        str | None,
        Field(description="Before this time, pictures may have another rotation than the rules."),
    ] = None


class OneRule(ApiModel):
    """A rule."""

    id: CameraId
    name: Name


class ListHits(ApiModel):
    """Filters for results, and a page."""

    id: CameraId
    rule: str = ""
    start: Annotated[Moment | None, Field(alias="from", description="First moment (RFC 3339).")] = (
        None
    )
    end: Annotated[Moment | None, Field(alias="to", description="Last moment (RFC 3339).")] = None
    limit: Limit = 100
    cursor: str | None = None


class HitOut(ApiModel):
    """A result of a rule; links need authentication."""

    rule: str
    kind: Annotated[str, Field(description=KIND)]
    version: Annotated[int, Field(description="Version of the rule.")]
    camera: str
    at: str
    event_id: Annotated[str | None, Field(description="Null: several objects together.")]
    label: Annotated[str, Field(alias="class")]
    direction: Annotated[
        str | None, Field(description="`left_to_right` or `right_to_left` across the line.")
    ]
    value: Annotated[
        float | None,
        Field(description="Seconds (`zone`, `loitering`), km/h (`speed`), or a number of objects."),
    ]
    uncertainty: Annotated[
        float | None,
        Field(description="For `speed`: 95 % confidence, without the error of the calibration."),
    ]
    snapshot_url: str
    clip_url: str


class HitList(PagedList[HitOut]):
    """A page of results, newest first."""


class CountHits(RangeIn):
    """A rule and a range of time."""

    rule: str = ""


class CountOut(ApiModel):
    """A number of results."""

    rule: str
    kind: str
    direction: str | None
    label: Annotated[str, Field(alias="class")]
    hits: int


class CountList(WholeList[CountOut]):
    """Numbers of results by rule, direction and class."""

    uncountable: Annotated[
        list[str],
        Field(
            default_factory=list,
            description="Lines whose numbers mean `at least`: much has moved across them that the "
            "detector did not find. A lower view or a larger detector helps.",
        ),
    ]


class RuleEndpoints(EndpointSet):
    """The endpoints on rules and their results."""

    def __init__(self, fleet: Fleet, hits: RuleHitStore, cameras: CameraLookup) -> None:
        self._rules = fleet.rules
        self._documents = fleet.documents
        self._hits = hits
        self._cameras = cameras

    @endpoint(
        name="list_rules",
        summary="List the lines, zones, masks and other rules of a camera.",
        method="GET",
        path="/v1/cameras/{id}/rules",
        needs=Role.VIEWER,
        reach=Reach.CAMERA,
        runs="rule_list",
        tool=True,
    )
    async def list(self, caller: Caller, given: OneCamera) -> RuleList:
        """All rules of a camera."""
        every = await self._rules.rules(caller.tenant, given.id)
        stored = [rule for rule in every if rule.definition["kind"] != IGNORE_KIND]
        rotated_us = await self._rules.rotated_us(caller.tenant, given.id)
        rotated = format_time(rotated_us + SWITCH_US) if rotated_us else None
        return RuleList(items=[*await self._out(caller, stored)], rotated=rotated)

    @endpoint(
        name="get_rule",
        summary="Get a rule of a camera.",
        method="GET",
        path="/v1/cameras/{id}/rules/{name}",
        needs=Role.VIEWER,
        reach=Reach.CAMERA,
        runs="rule",
    )
    async def get(self, caller: Caller, given: OneRule) -> RuleOut:
        """One rule."""
        rule = await self._rules.rule(caller.tenant, given.id, given.name)
        if rule.definition["kind"] == IGNORE_KIND:
            raise Problem(404, "not-found", f"{given.name!r} is an ignored area, and no rule")
        return (await self._out(caller, [rule]))[0]

    @endpoint(
        name="put_rule",
        summary="Create or change a rule; it applies to new footage.",
        method="PUT",
        path="/v1/cameras/{id}/rules/{name}",
        needs=Role.OPERATOR,
        reach=Reach.CAMERA,
        runs="rule",
    )
    async def put(self, caller: Caller, given: PutRule) -> RuleOut:
        """Create or change a rule."""
        if PACKAGE in given.classes and given.kind != "zone":
            raise Problem(422, "invalid", f"only a zone can have the class {PACKAGE}: draw a zone")
        check_classes(given.classes, also=[PACKAGE])
        definition = _definition(given)
        follow = partial(follow_line_direction, CameraKey(caller.tenant, given.id), given.name)
        put = await self._rules.put(
            caller.tenant, given.id, given.name, definition, actor=caller.actor, on_change=follow
        )
        await self._cameras.refresh_masks(caller.tenant, given.id)
        if given.title:
            title = RuleTitle(id=f"{given.id}/{given.name}", title=given.title)
            await self._documents.put(caller.tenant, title)
        return (await self._out(caller, [put]))[0]

    async def _out(self, caller: Caller, rules: Sequence[StoredRule]) -> Sequence[RuleOut]:
        titles = await load_rule_titles(self._documents, caller.tenant, rules)
        return [_rule_out(rule, titles.get(rule.name, rule.name)) for rule in rules]

    @endpoint(
        name="remove_rule",
        summary="Remove a rule; its earlier results stay.",
        method="DELETE",
        path="/v1/cameras/{id}/rules/{name}",
        needs=Role.OPERATOR,
        reach=Reach.CAMERA,
        runs="rule",
        status=204,
        subject=lambda rule: rule.title,
    )
    async def remove(self, caller: Caller, given: OneRule) -> RuleTitle:
        """Remove a rule; its earlier results stay. The result is for the audit log."""
        untitled = RuleTitle(id=f"{given.id}/{given.name}", title=given.name)
        title = await self._documents.get_or(caller.tenant, untitled)
        await self._rules.remove(caller.tenant, given.id, given.name, actor=caller.actor)
        await self._cameras.refresh_masks(caller.tenant, given.id)
        return title

    @endpoint(
        name="list_hits",
        summary="List the results of a camera's rules, newest first.",
        method="GET",
        path="/v1/cameras/{id}/hits",
        needs=Role.VIEWER,
        reach=Reach.CAMERA,
        runs="at_region",
        tool=True,
    )
    async def hits(self, caller: Caller, given: ListHits) -> HitList:
        """A page of results."""
        check_time_order(given.start, given.end)
        page = await self._hits.hits(
            caller.tenant,
            given.id,
            rule=given.rule or None,
            from_us=given.start,
            to_us=given.end,
            cursor=given.cursor,
            limit=given.limit,
        )
        if not page.items:
            await self._refuse_unknown(caller.tenant, given.id, given.rule)
        items = [_hit(given.id, hit) for hit in page.items]
        return HitList(items=items, next_cursor=page.next_cursor)

    @endpoint(
        name="count_hits",
        summary="Count the results of a camera's rules by direction and class.",
        method="GET",
        path="/v1/cameras/{id}/counts",
        needs=Role.VIEWER,
        reach=Reach.CAMERA,
        runs="at_region",
        tool=True,
    )
    async def counts(self, caller: Caller, given: CountHits) -> CountList:
        """Numbers of results, of one rule or of all."""
        check_time_order(given.start, given.end)
        counts = await self._hits.counts(
            caller.tenant, given.id, rule=given.rule or None, from_us=given.start, to_us=given.end
        )
        if not counts:
            await self._refuse_unknown(caller.tenant, given.id, given.rule)
        return CountList(
            items=[CountOut(**asdict(each)) for each in counts if each.kind != UNCOUNTED],
            uncountable=[each.rule for each in counts if each.kind == UNCOUNTED],
        )

    async def _refuse_unknown(self, tenant: str, camera: str, rule: str) -> None:
        """Raise 404 for an unknown rule or camera: an empty answer would be misleading."""
        if rule:
            await self._rules.rule(tenant, camera, rule)
        else:
            refuse_unknown_cameras(tenant, await self._cameras.find_unknown(tenant, (camera,)))


def check_classes(classes: Sequence[str], also: Sequence[str] = ()) -> None:
    """Raise 422 for the first name that is no class, no group, and not in `also`."""
    for each in classes:
        if each not in also and (why := explain_unknown_class(each)):
            raise Problem(422, "invalid", ", ".join([f"class {why}", *also]))


def _definition(given: PutRule) -> dict[str, Any]:
    """The rule for the database, without empty fields."""
    fields = given.model_dump(
        mode="json", by_alias=True, exclude_none=True, exclude={"id", "name", "title"}
    )
    return {field: value for field, value in fields.items() if value != []}


def _rule_out(rule: StoredRule, title: str) -> RuleOut:
    return RuleOut(
        name=rule.name,
        title=title,
        version=rule.version,
        updated=format_time(rule.updated_us),
        **rule.definition,
    )


def _hit(camera: str, hit: RuleHit) -> HitOut:
    at, name = format_time(hit.at_us), quote(camera)
    start, end = format_time(hit.at_us - CLIP_MARGIN_US), format_time(hit.at_us + CLIP_MARGIN_US)
    span = f"from={start}&to={end}"
    return HitOut(
        rule=hit.rule,
        kind=hit.kind,
        version=hit.version,
        camera=camera,
        at=at,
        event_id=hit.event,
        label=hit.label,
        direction=hit.direction,
        value=_rounded(hit.value),
        uncertainty=_rounded(hit.uncertainty),
        snapshot_url=f"/v1/cameras/{name}/snapshot.jpg?at={at}",
        clip_url=f"/v1/cameras/{name}/clip.mp4?{span}",
    )


def _rounded(value: float | None) -> float | None:
    return None if value is None else round(value, 2)
