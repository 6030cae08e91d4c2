"""Refuses a condition that names something which does not exist, so that it could never fire."""

from collections.abc import Sequence

from kilocam.alerts.condition import Condition
from kilocam.api.camera_lookup import CameraLookup
from kilocam.api.catalogue import Caller, Nothing
from kilocam.api.operations.events.events import check_labels
from kilocam.api.regions.zones import AllZones, check_zones_known
from kilocam.api.sites.regions import Regions
from kilocam.core.types.model_states import VISION_MODEL
from kilocam.fleet import InvalidField, Principal, Role
from kilocam.fleet.plates.lists import PlateList
from kilocam.fleet.rules import CameraRuleStore, CameraZone
from kilocam.notifications import NotificationService
from kilocam.notifications.rule_targets import RuleTargets

_NOTHING = Condition()


class ConditionTargets:
    """For notification rules and saved searches alike."""

    def __init__(
        self, service: NotificationService, camera_rules: CameraRuleStore, cameras: CameraLookup,
        regions: Regions,
    ) -> None:  # fmt: skip
        self._service = service
        self._cameras = cameras
        self._regions = regions
        self._zones = AllZones(camera_rules, regions)

    async def load(self, caller: Caller, conditions: Sequence[Condition] = ()) -> RuleTargets:
        """What exists; drawn rules are only read if one of the conditions names any."""
        cameras, zones = await self._zones.load(caller)
        searches = await self._service.searches.list_searches(caller.tenant)
        has_drawn = any(each.rules for each in (*conditions, *(e.condition for e in searches)))
        return RuleTargets(
            cameras={id_: self._service.users.groups(caller.tenant, id_) for id_ in cameras},
            zones=zones, searches={each.name: each for each in searches},
            drawn_rules=await self._zones.drawn_rules(caller) if has_drawn else (),
        )  # fmt: skip

    async def watched_cameras(self, user: Principal, condition: Condition) -> list[str]:
        """The cameras of a user at which an event can fit: those with its zones and drawn rules."""
        if condition.cameras and not (condition.groups or condition.zones or condition.rules):
            return [each for each in condition.cameras if user.sees(each)]
        caller = Caller(tenant=user.tenant, principal=user)
        targets = await self.load(caller, [condition])
        cameras = targets.cameras_of(condition, user)
        for names, drawn in (
            (condition.zones, targets.zones),
            (condition.rules, targets.drawn_rules),
        ):
            if names and not caller.silent_regions:  # else any camera may have them
                cameras &= {each.camera for each in drawn if each.name in names}
        return sorted(cameras)

    async def check(self, caller: Caller, given: Condition, before: Condition = _NOTHING) -> None:
        """Check all but its places. What it had `before` may stay, so that a pause always works."""
        for camera in given.cameras:
            caller.for_camera(camera)
        for field in ("classes", "excluded_classes", "with_classes"):
            added = [each for each in getattr(given, field) if each not in getattr(before, field)]
            await check_labels(self._cameras, caller, field, added)
        lists = await self._service.documents.list(caller.tenant, PlateList, given.plate_lists)
        for id_ in sorted({*given.plate_lists} - {each.id for each in lists}):
            raise InvalidField("plate_lists", f"no list of plates has the id {id_!r}: add it first")
        words = " ".join(given.words)
        if words and not await self._service.searches.can_find(caller.tenant, words):
            raise InvalidField("words", "these are too common to be found: make them a phrase")
        if given.description not in ("", before.description):
            caller.need(Role.OPERATOR, "an alert with a description")
            # `create_alert` shares this call; each region checks its pictures itself.
            call = self._regions.calls["has_vision_model"]
            if not any((await call.gather(caller, Nothing(), given.cameras)).values()):
                raise InvalidField(
                    "description",
                    f'it needs a vision model: run "kilocam models add {VISION_MODEL}"',
                )


def check_places(caller: Caller, given: Condition, targets: RuleTargets, user: Principal) -> None:
    """Refuse zones and drawn rules that the cameras of a user's condition lack."""
    drawn = targets.drawn_rules_of(given, user)
    _check_names(caller, "zones", given.zones, targets.zones_of(given, user))
    _check_names(caller, "rules", given.rules, drawn)
    if given.direction and not any(e.kind == "line" and e.name in given.rules for e in drawn):
        raise InvalidField("direction", "only a line has a direction: leave it out")


def _check_names(
    caller: Caller, field: str, names: Sequence[str], present: Sequence[CameraZone]
) -> None:
    known = sorted({each.name for each in present})
    for name in names:
        if name not in known:
            check_zones_known(caller)
            remedy = f"choose from {', '.join(known[:20])}" if known else "draw it first"
            noun = field.removesuffix("s")
            raise InvalidField(
                field, f"the cameras of this alert have no {noun} {name!r}: {remedy}"
            )
