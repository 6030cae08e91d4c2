"""Compares notification rules with the cameras, zones, drawn rules and searches that exist."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import Literal

from kilocam.alerts.abilities import CameraAbility
from kilocam.alerts.condition import Condition
from kilocam.alerts.notifications.rules import RuleConditions
from kilocam.alerts.types import SavedSearch
from kilocam.core.types.object_classes import PACKAGE, UNKNOWN
from kilocam.events import stored_labels
from kilocam.fleet import CameraZone, Principal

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
            if obstacle := find_zone_obstacle(names, own, objects.wanted_classes):
                return obstacle
        return None

    def _watches(self, rule: Condition, user: Principal, camera: str) -> bool:
        return user.sees(camera) and rule.covers(camera, self.cameras.get(camera, ()))


def find_zone_obstacle(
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
