"""Applies a notification rule to the last week, to tell how many messages it would have sent."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import tzinfo

from kilocam.alerts.condition import Condition
from kilocam.alerts.notifications.inbox import MAX_GROUP_US
from kilocam.alerts.notifications.rules import (
    NotificationRule,
    Occurrence,
    match_occurrence,
    search_match_occurrence,
)
from kilocam.alerts.notifications.service import NotificationService
from kilocam.alerts.saved_searches import SavedSearchStore
from kilocam.alerts.types import SavedSearch
from kilocam.core.units import DAY_US
from kilocam.fleet import Principal

_WEEK_US = 7 * DAY_US
_MAX_ALERTS = 500
_MAX_EVENTS = 10_000
_Found = tuple[list[Occurrence], int | None]
"""The matches of the last week and None; or the matches of a shorter time, and that time's
start."""


@dataclass(frozen=True, slots=True)
class RuleTrial:
    """Tries a notification rule on the stored events of `cameras`, or of all cameras.

    The rule's home or away mode is ignored, because past modes are not stored.
    """

    service: NotificationService
    searches: SavedSearchStore
    user: Principal
    zone: tzinfo
    cameras: tuple[str, ...]
    drawn_us: int
    """When a zone that the rule names was last drawn or changed. Earlier events lack that zone."""

    async def run(self, rule: NotificationRule) -> _Found:
        """Find what the rule would have notified its user of last week, without picture checks."""
        now_us = self.service.clock.wall_us()
        week = range(now_us - _WEEK_US, now_us)
        if rule.trigger == "search":
            searches = await self.searches.list_searches(self.user.tenant)
            if (search := next((e for e in searches if e.name == rule.search), None)) is None:
                return [], None
            rule = rule.for_search(search.condition)
            found, since_us = await self._try_search(rule, search, week)
        else:
            found, since_us = await self._try_condition(rule, week, self.drawn_us)
        visible = await self.service.select_visible(self.user, [(rule, each) for each in found])
        return list({each.key: each for _, each in visible}.values()), since_us

    async def _try_condition(self, condition: Condition, week: range, drawn_us: int) -> _Found:
        condition = condition.model_copy(update={"timezone": condition.timezone or str(self.zone)})
        found: list[Occurrence] = []
        cost = 0
        async for page in self.service.past.pages(
            self.user.tenant, condition, self.cameras, week.start, week.stop, drawn_us=drawn_us
        ):
            found += map(match_occurrence, page.matches)
            cost += page.cost
            if cost >= _MAX_EVENTS and page.since_us > week.start:
                return found, page.since_us
        return found, None

    async def _try_search(self, rule: NotificationRule, search: SavedSearch, week: range) -> _Found:
        """Try a rule for a saved search. Events before its zones were drawn do not count."""
        span = range(max(week.start, self.drawn_us), week.stop)
        if search.condition.description:
            found, since_us = await self._load_alerts(search, span)
        else:
            found, since_us = await self._try_condition(search.condition, span, 0)
            found = [replace(each, kind="search", search=search.name) for each in found]
        since_us = max(since_us or 0, span.start)
        return (
            [
                e
                for e in found
                if rule.wants_search_match(e) and rule.is_in_hours(e.at_us, self.zone)
            ],
            since_us if since_us > week.start else None,
        )

    async def _load_alerts(self, search: SavedSearch, span: range) -> _Found:
        """Load the stored matches of a search with a description, and since when they are complete.

        A model has checked pictures only since the search was saved.
        """
        alerts = await self.searches.alerts_between(
            self.user.tenant, span.start, span.stop, self.cameras, limit=_MAX_ALERTS
        )
        starts = [search.created_us, *(each.event.start_us for each in alerts[_MAX_ALERTS - 1 :])]
        return [search_match_occurrence(each) for each in alerts], max(starts)


def count_messages(rule: NotificationRule, found: Sequence[Occurrence]) -> int:
    """Count the messages that occurrences would give, grouped as `Inbox.add` groups them."""
    groups: dict[tuple[object, ...], tuple[int, int]] = {}

    def is_open(key: tuple[object, ...], at_us: int) -> bool:
        first_us, last_us = groups.get(key, (0, 0))
        return at_us < min(last_us + rule.quiet_s * 1_000_000, first_us + MAX_GROUP_US)

    count = 0
    for each in sorted(found, key=lambda each: each.at_us):
        camera = each.camera if rule.per_camera else ""
        own, *others = (
            (camera, each.not_checked, topic, *sorted(each.detail.items()))
            for topic in rule.topics_of(each)
        )
        if is_open(own, each.at_us):
            groups[own] = groups[own][0], each.at_us
        elif not any(is_open(key, each.at_us) for key in others):
            groups[own] = each.at_us, each.at_us
            count += 1
    return count
