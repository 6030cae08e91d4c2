"""Applies a rule to the last week, to tell how many messages it would have sent."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import tzinfo
from itertools import groupby

from kilocam.alerts.saved_searches import SavedSearchStore
from kilocam.core.units import DAY_US, MINUTE_US
from kilocam.events import Event, EventFilter, RuleHitStore
from kilocam.fleet import Principal
from kilocam.notifications.inbox import MAX_GROUP_US
from kilocam.notifications.rules import NotificationRule, Occurrence, Presence
from kilocam.notifications.service import NotificationService, alert_occurrence

_WEEK_US = 7 * DAY_US
_PAGE = 500
_MAX_EVENTS = 10_000
_TRACK_COST = 3
"""An event whose track is read counts as this many further ones."""


@dataclass(frozen=True, slots=True)
class RuleTrial:
    """Judges the stored events of `cameras`, or of all. Past modes are unknown, so all count."""

    service: NotificationService
    hits: RuleHitStore
    searches: SavedSearchStore
    user: Principal
    zone: tzinfo
    cameras: tuple[str, ...]
    drawn_us: int
    """When a zone of the rule was last drawn. Earlier events lack it, so their tracks decide."""

    async def run(self, rule: NotificationRule) -> tuple[list[Occurrence], int | None]:
        """The matches of the last week; or those of a shorter time, and its start."""
        rule = rule.replace(active_from_us=0, mode="always")
        now_us = self.service.clock.wall_us()
        load = self._load_alerts if rule.trigger == "search" else self._load_events
        found, since_us = await load(rule, range(now_us - _WEEK_US, now_us))
        return list({each.key: each for each in found}.values()), since_us

    async def _load_events(
        self, rule: NotificationRule, week: range
    ) -> tuple[list[Occurrence], int | None]:
        service, tenant = self.service, self.user.tenant
        found: list[Occurrence] = []
        cost = 0
        for from_us, to_us in _active_times(rule, week, self.zone):
            wanted = EventFilter(
                cameras=self.cameras, labels=rule.classes, from_us=from_us, to_us=to_us,
                zones=rule.zones if self.drawn_us < from_us else (),
            )  # fmt: skip
            cursor = None
            while True:
                page = await service.events.events(tenant, wanted, cursor=cursor, limit=_PAGE)
                earlier = [each for each in page.items if each.end_us < self.drawn_us]
                events = [each for each in page.items if each.end_us >= self.drawn_us]
                events += await self.hits.try_zones(tenant, earlier, rule.zones)
                new = [_first_sight(each, from_us) for each in events]
                new += await service.find_arrivals(tenant, events, from_us)
                found += await service.select_matches(self.user, rule, new, Presence(), self.zone)
                cost += len(page.items) + _TRACK_COST * len(earlier)
                if (cursor := page.next_cursor) is None:
                    break
                if cost >= _MAX_EVENTS:
                    return found, max(from_us, page.items[-1].start_us)
        return found, None

    async def _load_alerts(
        self, rule: NotificationRule, week: range
    ) -> tuple[list[Occurrence], int | None]:
        """A search has matches only from the time when it was saved."""
        store, tenant = self.searches, self.user.tenant
        alerts = await store.alerts_between(
            tenant, week.start, week.stop, self.cameras, limit=_PAGE
        )
        starts = [e.created_us for e in await store.list_searches(tenant) if e.name == rule.search]
        starts += [self.drawn_us, *(each.event.start_us for each in alerts[_PAGE - 1 :])]
        new = [alert_occurrence(each) for each in alerts if each.event.end_us >= self.drawn_us]
        found = await self.service.select_matches(self.user, rule, new, Presence(), self.zone)
        return found, max((each for each in starts if each > week.start), default=None)


def _first_sight(event: Event, from_us: int) -> Occurrence:
    at_us = max(event.start_us, from_us)
    return Occurrence(kind="event", camera=event.camera, event=event, at_us=at_us)


def _active_times(rule: NotificationRule, week: range, zone: tzinfo) -> Iterator[tuple[int, int]]:
    """The ranges within a rule's hours, newest first: a rule for nights reads no busy day."""
    minutes = range(week.stop - week.stop % MINUTE_US, week.start, -MINUTE_US)
    for is_active, group in groupby(minutes, lambda at_us: rule.hours.include(at_us, zone)):
        if is_active:
            times = list(group)
            yield times[-1], times[0] + MINUTE_US


def count_messages(rule: NotificationRule, found: Sequence[Occurrence]) -> int:
    """Group occurrences as `Inbox.add` does."""
    groups: dict[tuple[str, bool], tuple[int, int]] = {}
    count = 0
    for each in sorted(found, key=lambda each: each.at_us):
        key = each.camera if rule.per_camera else "", each.not_checked
        first_us, last_us = groups.get(key, (0, 0))
        if each.at_us >= min(last_us + rule.quiet_s * 1_000_000, first_us + MAX_GROUP_US):
            first_us = each.at_us
            count += 1
        groups[key] = first_us, each.at_us
    return count
