"""Compares conditions with the cameras, zones, drawn rules and searches that exist.

A condition that names something else could never match, and is refused.
"""

from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import Literal

from kilocam.alerts.abilities import CameraAbility
from kilocam.alerts.condition import Condition
from kilocam.alerts.notifications.masked_signals import MaskedSignals
from kilocam.alerts.notifications.rules import RuleConditions
from kilocam.alerts.notifications.service import NotificationService
from kilocam.alerts.recognised_targets import RecognisedTargets, may_see_names
from kilocam.alerts.types import SavedSearch
from kilocam.core.languages import translate
from kilocam.core.types.object_classes import PACKAGE, UNKNOWN
from kilocam.events import InvalidEventRequest, stored_labels
from kilocam.events.kinds.model_states import VISION_MODEL
from kilocam.fleet import CameraZone, InvalidField, Principal, Role
from kilocam.fleet.access import Caller, Problem, Reach
from kilocam.fleet.plates.lists import PlateList

_NOTHING = Condition()
Obstacle = Literal["no_camera", "no_zone", "other_objects", "no_search"]


@dataclass(frozen=True, slots=True, kw_only=True)
class RuleTargets:
    """The cameras, zones, drawn rules and searches that a tenant's conditions can name.

    `cameras` has the groups of each camera.
    """

    cameras: Mapping[str, Collection[str]]
    zones: Sequence[CameraZone]
    drawn_rules: Sequence[CameraZone]
    searches: Mapping[str, SavedSearch]
    abilities: Sequence[CameraAbility]
    unanswered_cameras: frozenset[str]
    """Cameras whose site has not reported their abilities, so any condition may match there."""

    def cameras_of(self, rule: Condition, user: Principal) -> set[str]:
        """The cameras that a condition of this user watches."""
        named = self.cameras if rule.groups else rule.cameras or self.cameras
        return {each for each in named if each in self.cameras and self._watches(rule, user, each)}

    def zones_of(self, rule: Condition, user: Principal) -> list[CameraZone]:
        """The zones that a condition can name: those of the cameras that it watches."""
        return [zone for zone in self.zones if self._watches(rule, user, zone.camera)]

    def drawn_rules_of(self, rule: Condition, user: Principal) -> list[CameraZone]:
        """The drawn rules that a condition can name: those of the cameras that it watches."""
        return [each for each in self.drawn_rules if self._watches(rule, user, each.camera)]

    def find_obstacle(self, rule: RuleConditions, user: Principal) -> Obstacle | None:
        """Why no event can ever match a user's notification rule; None if one can."""
        cameras = self.cameras_of(rule, user) if rule.cameras or rule.groups else None
        if cameras == set():
            return "no_camera"
        if rule.trigger != "search":
            return None if rule.trigger == "health" else self._missing(rule, user, cameras, rule)
        if (search := self.searches.get(rule.search)) is None:
            return "no_search"
        wanted, searched = search.condition, cameras
        if wanted.cameras or wanted.groups:
            searched = {e for e in self.cameras_of(wanted, user) if not cameras or e in cameras}
            if not searched:
                return "no_camera"
        missing = self._missing(wanted, user, searched, wanted)
        return missing or self._missing(rule, user, cameras, wanted)

    def _missing(
        self, places: Condition, user: Principal, cameras: set[str] | None, objects: Condition
    ) -> Obstacle | None:
        """Why the zones or drawn rules of `places` cannot match the classes of `objects`, or None.

        It looks at `cameras`, or else at all cameras that the user sees.
        """
        for names, present in ((places.zones, self.zones), (places.rules, self.drawn_rules)):
            own = [
                each
                for each in (present if names else ())
                if (each.camera in cameras if cameras else user.sees(each.camera))
            ]
            if obstacle := _find_zone_obstacle(names, own, objects.wanted_classes):
                return obstacle
        return None

    def _watches(self, rule: Condition, user: Principal, camera: str) -> bool:
        return user.sees(camera) and rule.covers(camera, self.cameras.get(camera, ()))


def _find_zone_obstacle(
    names: Collection[str], zones: Sequence[CameraZone], classes: Collection[str]
) -> Obstacle | None:
    """Why no object of these classes can be in one of the named `zones`, if that is so."""
    if not names:
        return None
    named, labels = [zone for zone in zones if zone.name in names], stored_labels(classes)
    if not named:
        return "no_zone"
    return None if any(_counts(zone, labels) for zone in named) else "other_objects"


def _counts(zone: CameraZone, labels: Collection[str]) -> bool:
    """Whether events with one of these labels can be in a zone.

    A zone applies only to its own classes, and to unknown things and parcels.
    """
    if UNKNOWN in labels or PACKAGE in labels:
        return True
    return not (zone.classes and labels) or not {*stored_labels(zone.classes)}.isdisjoint(labels)


@dataclass(frozen=True, slots=True, kw_only=True)
class ConditionTargets:
    """Checks the conditions of notification rules and saved searches against what exists.

    The functions that it is given also ask the regions.
    """

    service: NotificationService
    load_zones: Callable[
        [Caller, Collection[str]], Awaitable[tuple[Sequence[str], Sequence[CameraZone]]]
    ]
    load_drawn_rules: Callable[[Caller], Awaitable[Sequence[CameraZone]]]
    load_abilities: Callable[[Caller], Awaitable[tuple[Sequence[CameraAbility], frozenset[str]]]]
    has_vision_model: Callable[[Caller, Collection[str]], Awaitable[bool]]
    masked_signals: MaskedSignals

    async def load(self, caller: Caller, conditions: Sequence[Condition] = ()) -> RuleTargets:
        """Load what conditions can name.

        Drawn rules and abilities are read only if one needs them.
        """
        cameras, zones = await self.load_zones(caller, ())
        searches = await self.service.searches.list_searches(caller.tenant)
        conditions = [*conditions, *(each.condition for each in searches)]
        has_drawn = any(each.rules for each in conditions)
        needs_abilities = any(each.implied_classes for each in conditions)
        abilities, unanswered = await self.load_abilities(caller) if needs_abilities else ((), ())
        return RuleTargets(
            cameras={id_: self.service.users.groups(caller.tenant, id_) for id_ in cameras},
            zones=zones,
            searches={each.name: each for each in searches},
            drawn_rules=await self.load_drawn_rules(caller) if has_drawn else (),
            abilities=abilities,
            unanswered_cameras=frozenset(unanswered),
        )

    async def watched_cameras(self, user: Principal, condition: Condition) -> list[str]:
        """The user's cameras at which an event can match a condition: those set up for it."""
        needs_setup = condition.zones or condition.rules or condition.implied_classes
        silent = await self.service.cameras.without_address(user.tenant)
        if condition.cameras and not (condition.groups or needs_setup):
            return [each for each in condition.cameras if user.sees(each) and each not in silent]
        caller = Caller.of(user)
        targets = await self.load(caller, [condition])
        cameras = targets.cameras_of(condition, user) - silent
        for names, drawn in (
            (condition.zones, targets.zones),
            (condition.rules, targets.drawn_rules),
        ):
            if names and not caller.silent_regions:  # else any camera may have them
                cameras &= {each.camera for each in drawn if each.name in names}
        if condition.implied_classes:  # without any, an absence must still say "could not see"
            recognised = await self._recognised(targets, user)
            cameras = recognised.able_cameras(condition, cameras) or cameras
        return sorted(cameras)

    async def check_recognised(
        self, caller: Caller, given: Condition, targets: RuleTargets, before: Condition = _NOTHING
    ) -> None:
        """Refuse new boxes, states and names that are unknown, and faces without permission."""
        if not given.implied_classes:
            return
        recognised = await self._recognised(targets, caller.principal.as_member_of(caller.tenant))
        known = recognised.names
        is_shown = known.people.cameras if given.faces else may_see_names(given, known)
        if not is_shown and (given.faces, given.names) != (before.faces, before.names):
            caller.need(Role.OPERATOR, "an alert for faces or names", reach=Reach.PERMITTED)
        recognised.check(given, before, targets.cameras_of(given, caller.principal))

    async def warning(self, given: Condition, targets: RuleTargets, user: Principal) -> str:
        """A warning if a condition's sounds, states, parcels or faces are not set up."""
        if not given.implied_classes:
            return ""
        recognised = await self._recognised(targets, user)
        return recognised.warning(given, targets.cameras_of(given, user))

    async def review(self, caller: Caller, given: Condition, user: Principal | None = None) -> str:
        """Check a new condition of the caller, or of `user`, and return its warning."""
        user = user or caller.principal.as_member_of(caller.tenant)
        if not given.implied_classes:
            return await self.masked_signals.warning([given], user)
        targets = await self.load(caller, [given])
        await self.check_recognised(caller, given, targets)
        return await self.warning(given, targets, user)

    async def _recognised(self, targets: RuleTargets, user: Principal) -> RecognisedTargets:
        return RecognisedTargets(
            abilities=targets.abilities,
            unanswered_cameras=targets.unanswered_cameras,
            names=await self.service.cameras.known_names(Caller.of(user)),
        )

    async def check(self, caller: Caller, given: Condition, before: Condition = _NOTHING) -> None:
        """Refuse a condition with unknown cameras, classes, plate lists or unusable words.

        Values that it had `before` are accepted, so that an existing rule can always be paused.
        Zones and drawn rules are left to `check_places`.
        """
        for camera in given.cameras:
            caller.for_camera(camera)
        for field in ("classes", "excluded_classes", "with_classes"):
            added = [each for each in getattr(given, field) if each not in getattr(before, field)]
            await self.service.cameras.check_labels(caller, field, added)
        lists = await self.service.documents.list(caller.tenant, PlateList, given.plate_lists)
        for id_ in sorted({*given.plate_lists} - {each.id for each in lists}):
            raise InvalidField("plate_lists", f"no list of plates has the id {id_!r}: add it first")
        words = " ".join(given.words)
        if words and not await self.service.searches.can_find(caller.tenant, words):
            raise InvalidField("words", "these are too common to be found: make them a phrase")
        if given.description not in ("", before.description):
            caller.need(Role.OPERATOR, "an alert with a description")
            if not await self.has_vision_model(caller, given.cameras):
                raise InvalidField(
                    "description",
                    f'it needs a vision model: run "kilocam models add {VISION_MODEL}"',
                )

    async def check_zone_objects(self, caller: Caller, condition: Condition) -> None:
        """Refuse a condition read from a sentence if its zones are missing or for other classes."""
        cameras = () if condition.groups else condition.cameras
        _, zones = await self.load_zones(caller, cameras)
        zones = [each for each in zones if not cameras or each.camera in cameras]
        for name in condition.zones:
            if _find_zone_obstacle([name], zones, condition.wanted_classes):
                _check_zones_known(caller)
                raise InvalidEventRequest(
                    translate(
                        'The cameras of this alert have no zone "{zone}" for these objects. Draw '
                        "it first.",
                        zone=name,
                    )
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
            _check_zones_known(caller)
            remedy = f"choose from {', '.join(known[:20])}" if known else "draw it first"
            noun = field.removesuffix("s")
            raise InvalidField(
                field, f"the cameras of this alert have no {noun} {name!r}: {remedy}"
            )


def _check_zones_known(caller: Caller) -> None:
    """Raise 503 if a region did not answer, because a zone that was not found may be there."""
    if silent := sorted(caller.silent_regions):
        detail = f"region {silent[0]} did not answer, so its zones are unknown: try again later"
        raise Problem(503, "unavailable", detail, silent_regions=silent)
