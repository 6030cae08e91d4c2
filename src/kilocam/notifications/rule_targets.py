"""Compares notification rules with the cameras, zones and searches that exist."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import Literal

from kilocam.alerts.types import SavedSearch
from kilocam.core.types.object_classes import UNKNOWN
from kilocam.events import stored_labels
from kilocam.fleet import Principal
from kilocam.fleet.rules import CameraZone
from kilocam.notifications.rules import RuleConditions

Obstacle = Literal["no_camera", "no_zone", "other_objects", "no_search"]


@dataclass(frozen=True, slots=True, kw_only=True)
class RuleTargets:
    """What the rules of a tenant can name; `cameras` has the groups of each camera."""

    cameras: Mapping[str, Collection[str]]
    zones: Sequence[CameraZone]
    searches: Sequence[SavedSearch]

    def cameras_of(self, rule: RuleConditions, user: Principal) -> set[str]:
        """The cameras that a rule of this user watches."""
        return {camera for camera in self.cameras if self._watches(rule, user, camera)}

    def zones_of(self, rule: RuleConditions, user: Principal) -> list[CameraZone]:
        """The zones that a rule can name: those of its cameras."""
        return [zone for zone in self.zones if self._watches(rule, user, zone.camera)]

    def find_obstacle(self, rule: RuleConditions, user: Principal) -> Obstacle | None:
        """Why nothing can match a rule of this user, if that is so."""
        cameras = self.cameras_of(rule, user)
        if (rule.cameras or rule.groups) and not cameras:
            return "no_camera"
        if rule.trigger == "health":
            return None
        classes, zones = rule.classes, self.zones_of(rule, user)
        if rule.trigger == "search":
            search = next((each for each in self.searches if each.name == rule.search), None)
            if search is None:
                return "no_search"
            if search.cameras and cameras.isdisjoint(search.cameras):
                return "no_camera"
            classes = search.labels
            searched = [each for each in zones if each.camera in (search.cameras or cameras)]
            if obstacle := find_zone_obstacle(search.zones, searched, classes):
                return obstacle
        return find_zone_obstacle(rule.zones, zones, classes)

    def _watches(self, rule: RuleConditions, user: Principal, camera: str) -> bool:
        named = camera in rule.cameras or any(
            group in rule.groups for group in self.cameras.get(camera, ())
        )
        return user.sees(camera) and (named or not (rule.cameras or rule.groups))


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
    """Only objects of a zone's classes get the zone, and unknown things."""
    if UNKNOWN in labels:
        return True
    return not (zone.classes and labels) or not {*stored_labels(zone.classes)}.isdisjoint(labels)
