"""Decides what a region gets of this server's rules and saved searches. Pure functions."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Any

from pydantic import BaseModel

from kilocam.alerts.condition import ALL_HOURS, ANY_NAME, CONDITION_VERSION, Condition
from kilocam.alerts.match import Watch
from kilocam.alerts.notifications import NotificationRule
from kilocam.alerts.types import SavedSearch
from kilocam.fleet import hash_secret

RULE_PREFIX = "\x1drule/"
"""Begins the name of a search that stands for a rule at a region."""
_MAX_CAMERAS = 1000
Json = dict[str, Any]  # `Any`: JSON


class Vocabulary(BaseModel):
    """What a region can check."""

    version: int = 0
    fields: frozenset[str] = frozenset()

    def has(self, condition: Condition) -> bool:
        """Whether the region reads all of a condition."""
        is_known = self.version >= CONDITION_VERSION and len(condition.cameras) <= _MAX_CAMERAS
        return is_known and self.fields.issuperset(condition.filled_fields())


@dataclass(frozen=True, slots=True)
class RegionView:
    """What only this server knows: the groups of a region's cameras, and the time zone."""

    groups: Mapping[str, Collection[str]]
    timezone: str

    def resolve(self, given: Condition) -> Condition | None:
        """The condition as the region can check it alone; None if it has no camera there."""
        named, groups = {*given.cameras}, {*given.groups}
        cameras = sorted(
            camera
            for camera, own in (self.groups.items() if named or groups else ())
            if camera in named or not groups.isdisjoint(own)
        )
        if (named or groups) and not cameras:
            return None
        timezone = given.timezone or (self.timezone if given.times != ALL_HOURS else "")
        changes = {"cameras": tuple(cameras), "groups": (), "timezone": timezone, "absence": None}
        return given.plain_condition().model_copy(update=changes | any_list(given))


def any_list(given: Condition) -> Json:
    """Changes for a region: every plate and known face fits, and this server has the names."""
    plates = {"plates": "unlisted", "plate_lists": ("(none)",)} if given.plates else {}
    return plates | ({"names": (ANY_NAME,)} if given.names else {})


def condition_json(condition: Condition) -> Json:
    """Without empty fields, which a region need not know."""
    return {"version": CONDITION_VERSION} | condition.model_dump(mode="json", exclude_defaults=True)


@dataclass(frozen=True)
class RegionPlan:
    """A region matches `rules` when it is asked, and stores `searches` with their alerts."""

    vocabulary: Vocabulary
    rules: list[Watch] = field(default_factory=list)
    searches: list[SavedSearch] = field(default_factory=list)
    unchecked: dict[str, str] = field(default_factory=dict)
    """The titles of what it cannot check, by the name of the search that it would get."""

    def lacks(self, rule: NotificationRule) -> bool:
        """Whether a rule cannot fire for the region's cameras."""
        name = rule.search if rule.trigger == "search" else RULE_PREFIX + rule.id
        return name in self.unchecked

    @cached_property
    def hash(self) -> str:
        """Stays the same while the region needs no new conditions."""
        rules = [(each.name, each.since_us, condition_json(each.condition)) for each in self.rules]
        searches = [(e.name, e.query, condition_json(e.condition)) for e in self.searches]
        return hash_secret(repr((rules, searches)))


def make_plan(
    vocabulary: Vocabulary,
    view: RegionView,
    rules: Sequence[NotificationRule],
    searches: Sequence[SavedSearch],
) -> RegionPlan:
    """A region gets all of a condition or nothing."""
    plan = RegionPlan(vocabulary)
    for search in searches:
        if condition := view.resolve(search.condition):
            _add_search(plan, replace(search, condition=condition), search.name)
    for rule in rules:
        if rule.trigger != "event" or not (condition := view.resolve(rule)):
            continue
        if rule.absence:  # `absence_evidence.py` asks for it
            if not vocabulary.has(condition):
                plan.unchecked[RULE_PREFIX + rule.id] = rule.name
        elif vocabulary.has(condition) and not condition.description:
            since_us = rule.active_from_us
            plan.rules.append(Watch(name=rule.id, condition=condition, since_us=since_us))
        else:
            search = SavedSearch(name=RULE_PREFIX + rule.id, query="", condition=condition)
            _add_search(plan, search, rule.name)
    return plan


def _add_search(plan: RegionPlan, search: SavedSearch, title: str) -> None:
    if plan.vocabulary.has(search.condition):
        plan.searches.append(search)
    else:
        plan.unchecked[search.name] = title
