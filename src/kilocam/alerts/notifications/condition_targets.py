"""Compares conditions with the cameras, zones, drawn rules and searches that exist.

A condition that names something else could never match, and is refused.
"""

from collections.abc import Awaitable, Callable, Collection, Sequence
from dataclasses import dataclass

from kilocam.alerts.abilities import CameraAbility
from kilocam.alerts.condition import Condition
from kilocam.alerts.notifications.masked_signals import MaskedSignals
from kilocam.alerts.notifications.rule_targets import RuleTargets, find_zone_obstacle
from kilocam.alerts.notifications.service import NotificationService
from kilocam.alerts.recognised_targets import RecognisedTargets, may_see_names
from kilocam.core.languages import translate
from kilocam.events import InvalidEventRequest
from kilocam.events.kinds.model_states import VISION_MODEL
from kilocam.fleet import CameraZone, InvalidField, Principal, Role
from kilocam.fleet.access import Caller, Problem, Reach
from kilocam.fleet.plates.lists import PlateList

_NOTHING = Condition()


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
            if find_zone_obstacle([name], zones, condition.wanted_classes):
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
