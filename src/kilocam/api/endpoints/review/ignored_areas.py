"""Endpoints on the areas that detection ignores. They are stored as rules."""

from collections.abc import Sequence
from typing import Annotated

from pydantic import Field

from kilocam.api.catalogue import EndpointSet, endpoint
from kilocam.api.endpoints.cameras.cameras import OneCamera
from kilocam.api.endpoints.events.rules import (
    OneRule,
    Points,
    Schedule,
    check_classes,
)
from kilocam.core.types.api_model import ApiModel, Nothing, WholeList
from kilocam.core.types.camera_rules import IGNORE_KIND
from kilocam.core.types.object_classes import PACKAGE
from kilocam.fleet import (
    Fleet,
    FleetConflict,
    FleetNotFound,
    OptionalName,
    Role,
    RuleTitle,
    StoredRule,
    load_rule_titles,
)
from kilocam.fleet.access import Caller, Reach

_PATH = "/v1/cameras/{id}/ignored-areas"


class AreaDefinition(ApiModel):
    """An object is ignored while the middle of the lower edge of its box is in the polygon."""

    polygon: Points
    classes: Annotated[
        tuple[str, ...], Field(max_length=32, description="Classes or groups. Default: all.")
    ] = ()
    schedule: Schedule | None = None


class PutIgnoredArea(AreaDefinition, OneRule):
    """An ignored area of a camera."""

    title: Annotated[OptionalName, Field(description="Its name for people. Empty: unchanged.")] = ""


class IgnoredAreaOut(AreaDefinition):
    """An area in which objects are not detected."""

    name: str
    title: str


class IgnoredAreaList(WholeList[IgnoredAreaOut]):
    """All ignored areas of a camera, by name."""


class IgnoredAreaEndpoints(EndpointSet):
    """The endpoints on ignored areas."""

    def __init__(self, fleet: Fleet) -> None:
        self._rules = fleet.rules
        self._documents = fleet.documents

    @endpoint(
        name="list_ignored_areas",
        summary="List the areas of a camera that detection ignores.",
        method="GET",
        path=_PATH,
        needs=Role.VIEWER,
        reach=Reach.CAMERA,
        runs="at_site",
    )
    async def list(self, caller: Caller, given: OneCamera) -> IgnoredAreaList:
        """All ignored areas of a camera."""
        areas = [*filter(_is_area, await self._rules.rules(caller.tenant, given.id))]
        return IgnoredAreaList(items=[*await self._out(caller, areas)])

    @endpoint(
        name="put_ignored_area",
        summary="Create or change an area that detection ignores.",
        method="PUT",
        path=_PATH + "/{name}",
        needs=Role.OPERATOR,
        reach=Reach.CAMERA,
        runs="at_site",
    )
    async def put(self, caller: Caller, given: PutIgnoredArea) -> IgnoredAreaOut:
        """Create or change an area."""
        check_classes(given.classes, also=[PACKAGE])
        for rule in await self._rules.rules(caller.tenant, given.id):
            if rule.name == given.name and not _is_area(rule):
                raise FleetConflict(f"a rule has the name {given.name!r}: choose another name")
        fields = given.model_dump(
            mode="json",
            by_alias=True,
            exclude_defaults=True,
            include={*AreaDefinition.model_fields},
        )
        put = await self._rules.put(
            caller.tenant, given.id, given.name, {"kind": IGNORE_KIND, **fields}, actor=caller.actor
        )
        if given.title:
            title = RuleTitle(id=f"{given.id}/{given.name}", title=given.title)
            await self._documents.put(caller.tenant, title)
        return (await self._out(caller, [put]))[0]

    @endpoint(
        name="remove_ignored_area",
        summary="Detect objects in an ignored area again.",
        method="DELETE",
        path=_PATH + "/{name}",
        needs=Role.OPERATOR,
        reach=Reach.CAMERA,
        runs="at_site",
        status=204,
    )
    async def remove(self, caller: Caller, given: OneRule) -> Nothing:
        """Remove an area."""
        if not _is_area(await self._rules.rule(caller.tenant, given.id, given.name)):
            raise FleetNotFound(f"camera {given.id!r} has no ignored area {given.name!r}")
        await self._rules.remove(caller.tenant, given.id, given.name, actor=caller.actor)
        return Nothing()

    async def _out(self, caller: Caller, areas: Sequence[StoredRule]) -> Sequence[IgnoredAreaOut]:
        titles = await load_rule_titles(self._documents, caller.tenant, areas)
        return [
            IgnoredAreaOut(
                name=each.name,
                title=titles.get(each.name, each.name),
                **{field: value for field, value in each.definition.items() if field != "kind"},
            )
            for each in areas
        ]


def _is_area(rule: StoredRule) -> bool:
    return bool(rule.definition["kind"] == IGNORE_KIND)
