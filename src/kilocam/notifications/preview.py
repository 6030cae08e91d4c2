"""Applies a rule to the last week, to tell how many messages it would have sent."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import tzinfo
from itertools import groupby

from kilocam.core.units import DAY_US
from kilocam.events import Event, EventFilter
from kilocam.fleet import Principal
from kilocam.notifications.inbox import MAX_GROUP_US
from kilocam.notifications.rules import NotificationRule, Occurrence, Presence
from kilocam.notifications.service import NotificationService, alert_occurrence

_WEEK_US = 7 * DAY_US
_MINUTE_US = 60_000_000
_PAGE = 500
_MAX_EVENTS = 10_000


@dataclass(frozen=True, slots=True)
class RulePreview:
    """The messages of a week; with `since_us`, only of the time since then."""

    message_count: int
    since_us: int | None


async def preview_rule(
    service: NotificationService, user: Principal, rule: NotificationRule, cameras: Sequence[str]
) -> RulePreview:
    """Judge the stored events of `cameras`, or of all. Past modes are unknown, so all count."""
    rule = rule.replace(active_from_us=0, mode="always")
    now_us = service.clock.wall_us()
    load = _load_alerts if rule.trigger == "search" else _load_events
    found, since_us = await load(service, user, rule, cameras, range(now_us - _WEEK_US, now_us))
    return RulePreview(_count_messages(rule, found), since_us)


async def _load_events(
    service: NotificationService,
    user: Principal,
    rule: NotificationRule,
    cameras: Sequence[str],
    week: range,
) -> tuple[list[Occurrence], int | None]:
    found: list[Occurrence] = []
    read_count = 0
    wanted = EventFilter(cameras=tuple(cameras), labels=rule.classes, zones=rule.zones)
    for from_us, to_us in _active_times(rule, week, service.users.zone(user.tenant)):
        wanted, cursor = replace(wanted, from_us=from_us, to_us=to_us), None
        while True:
            page = await service.events.events(user.tenant, wanted, cursor=cursor, limit=_PAGE)
            arrivals = await service.find_arrivals(user.tenant, page.items, from_us)
            new = [*(_first_sight(each, from_us) for each in page.items), *arrivals]
            found += await service.select_matches(user, rule, new, Presence())
            read_count += len(page.items)
            if (cursor := page.next_cursor) is None:
                break
            if read_count >= _MAX_EVENTS:
                return found, max(from_us, page.items[-1].start_us)
    return found, None


def _first_sight(event: Event, from_us: int) -> Occurrence:
    at_us = max(event.start_us, from_us)
    return Occurrence(kind="event", camera=event.camera, event=event, at_us=at_us)


async def _load_alerts(
    service: NotificationService,
    user: Principal,
    rule: NotificationRule,
    cameras: Sequence[str],
    week: range,
) -> tuple[list[Occurrence], int | None]:
    """A search has matches only from the time when it was saved."""
    store = service.searches
    alerts = await store.alerts_between(user.tenant, week.start, week.stop, cameras, limit=_PAGE)
    starts = [e.created_us for e in await store.list_searches(user.tenant) if e.name == rule.search]
    starts += [each.event.start_us for each in alerts[_PAGE - 1 :]]
    found = await service.select_matches(user, rule, [*map(alert_occurrence, alerts)], Presence())
    return found, max((each for each in starts if each > week.start), default=None)


def _active_times(rule: NotificationRule, week: range, zone: tzinfo) -> Iterator[tuple[int, int]]:
    """The ranges within a rule's hours, newest first: a rule for nights reads no busy day."""
    minutes = range(week.stop - week.stop % _MINUTE_US, week.start, -_MINUTE_US)
    for is_active, group in groupby(minutes, lambda at_us: rule.hours.include(at_us, zone)):
        if is_active:
            times = list(group)
            yield times[-1], times[0] + _MINUTE_US


def _count_messages(rule: NotificationRule, found: Sequence[Occurrence]) -> int:
    """Group occurrences as `Inbox.add` does."""
    groups: dict[tuple[str, bool], tuple[int, int]] = {}
    count = 0
    for each in sorted({each.key: each for each in found}.values(), key=lambda each: each.at_us):
        key = each.camera if rule.per_camera else "", each.not_checked
        first_us, last_us = groups.get(key, (0, 0))
        if each.at_us >= min(last_us + rule.quiet_s * 1_000_000, first_us + MAX_GROUP_US):
            first_us = each.at_us
            count += 1
        groups[key] = first_us, each.at_us
    return count
