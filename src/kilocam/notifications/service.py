"""Applies the rules of all users to new events, to alerts of saved searches, and to faults."""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import tzinfo
from functools import partial

from kilocam.accounts import UserDirectory
from kilocam.alerts.saved_searches import SavedSearchStore
from kilocam.alerts.types import Alert
from kilocam.core import Clock, SystemClock
from kilocam.core.languages import ENGLISH
from kilocam.core.retry import RetryDelay
from kilocam.core.types.geometry import Box
from kilocam.core.types.reported_events import FAULT_LABELS
from kilocam.core.units import HOUR_US
from kilocam.database.exclusive_work import ExclusiveLock
from kilocam.events import ChangeCursor, Event, EventQueries
from kilocam.fleet import (
    Document,
    DocumentStore,
    InvalidField,
    InvalidFleetRequest,
    Principal,
    hash_secret,
)
from kilocam.notifications.health import HealthMonitor
from kilocam.notifications.inbox import Inbox
from kilocam.notifications.muted_cameras import drop_muted
from kilocam.notifications.rules import NotificationRule, Occurrence, Presence, is_parked
from kilocam.notifications.sender import NotificationSender

_BATCH = 500
_MAX_AGE_US = 6 * HOUR_US
"""Older events, such as those of a backfill, are no news."""
_APPLYING, _SENDING = "applying notification rules", "sending notifications"
_log = logging.getLogger(__name__)


class _Cursor(Document):
    """Up to where the rules of a tenant have been applied."""

    KIND = "notification cursor"

    id: str = "cursor"
    events: str
    alerts: int


@dataclass(frozen=True, slots=True, kw_only=True)
class NotificationService:
    """Fills the inboxes; `visible` removes the events that a user may not see.

    Any number of API servers may run it. They then share a `health_lock`, and its holder looks for
    faults: servers that see a camera differently would report and forget its fault in turns.
    """

    documents: DocumentStore
    users: UserDirectory
    events: EventQueries
    searches: SavedSearchStore
    health: HealthMonitor
    inbox: Inbox
    sender: NotificationSender
    visible: Callable[[Principal, Sequence[Event]], Awaitable[Sequence[Event]]]
    shows_picture: Callable[[Principal, str, Box], Awaitable[bool]]
    """Whether a user may see an object of a camera, and its surroundings."""
    language: str = ENGLISH
    """Of rules that name none."""
    health_lock: ExclusiveLock | None = None
    clock: Clock = field(default_factory=SystemClock)
    _news: dict[tuple[str, str], asyncio.Event] = field(default_factory=dict, init=False)
    """By tenant and step; ends the pause before the step."""

    async def run(self) -> None:
        """Work until cancelled. Each tenant has its own tasks, so that none holds up another."""
        steps = {
            _APPLYING: (self.check_events, 1),
            "checking the health of cameras": (self.check_health, 10),
            _SENDING: (self.sender.send_due, 1),
            "deleting old notifications": (self.inbox.prune, 3600),
        }
        started: dict[str, list[asyncio.Task[None]]] = {}
        async with asyncio.TaskGroup() as tasks:
            if self.health_lock is not None:
                tasks.create_task(self.health_lock.run())
            while True:
                tenants = set(self.users.tenants())
                for tenant in started.keys() - tenants:  # it has no users any more, or was erased
                    for task in started.pop(tenant):
                        task.cancel()
                for tenant in tenants - started.keys():
                    started[tenant] = []
                    for name, (step, every_s) in steps.items():
                        work = self._repeat(tenant, name, step, every_s)
                        started[tenant].append(tasks.create_task(work))
                await asyncio.sleep(1)

    async def run_sender(self, tenant: str, region: str) -> None:
        """Send the notifications of a region until cancelled; no others wait for its pictures."""
        await self._repeat(
            tenant, _sending(region), partial(self.sender.send_due, region=region), 5
        )

    async def _repeat(
        self, tenant: str, name: str, step: Callable[[str], Awaitable[None]], every_s: float
    ) -> None:
        news = self._news[tenant, name] = asyncio.Event()

        async def step_and_pause() -> None:
            news.clear()
            await step(tenant)
            with suppress(TimeoutError):
                async with asyncio.timeout(every_s):
                    await news.wait()

        retry = RetryDelay(_log, f"tenant {tenant}: {name}", first_s=1, longest_s=10, tenant=tenant)
        try:
            await retry.repeat(step_and_pause, every_s=0)
        finally:
            if self._news.get((tenant, name)) is news:
                del self._news[tenant, name]

    def wake(self, tenant: str, step: str = _APPLYING) -> None:
        """Apply the rules of a tenant now, because it has a new alert."""
        if news := self._news.get((tenant, step)):
            news.set()

    def receiver(self, tenant: str, user_id: str) -> Principal:
        """The user whom a rule is for; raises `InvalidField` unless that is a person."""
        user = self.users.principal(tenant, user_id)
        if user is None or user.live_only:
            raise InvalidField("user", "notifications need a person: sign in as one, or name one")
        return user

    async def add_alert_rule(self, user: Principal, search: str, language: str) -> str:
        """Give a user a rule that belongs to a saved search, unless it exists; return its id."""
        rule = NotificationRule(
            id=_alert_rule_id(user.subject, search), owner=user.subject, name=search,
            trigger="search", search=search,
        ).with_language(language)  # fmt: skip
        before = await self.documents.get_or(user.tenant, rule)
        await self.put_rule(user.tenant, before if _belongs_to(before, search) else rule)
        return rule.id

    async def remove_alert_rules(self, tenant: str, search: str) -> None:
        """Remove the rules that `add_alert_rule` has made for a saved search."""
        for rule in await self.documents.list(tenant, NotificationRule):
            if _belongs_to(rule, search):
                await self.documents.remove(tenant, NotificationRule, rule.id)

    async def put_rule(self, tenant: str, rule: NotificationRule) -> None:
        """Store a rule; the first one of a tenant begins with the next event."""
        if not await self.documents.list(tenant, NotificationRule):
            _, alerts = await self.searches.alerts(tenant, limit=1)
            events = str(await self.events.latest_cursor(tenant))
            await self.documents.put(tenant, _Cursor(events=events, alerts=alerts))
        await self.documents.put(tenant, rule)

    async def add_fault_rule(self, tenant: str, user: str) -> None:
        """Give a new administrator a rule for all faults, unless the user has a rule for faults."""
        owner = f"user/{user}"
        rules = await self.documents.list(tenant, NotificationRule)
        id_ = f"faults-{user}"
        if not any(r.id == id_ or (r.owner, r.trigger) == (owner, "health") for r in rules):
            rule = NotificationRule(id=id_, owner=owner, name="A camera fails", trigger="health")
            with suppress(InvalidFleetRequest):  # the tenant has too many rules
                await self.put_rule(tenant, rule.with_language(self.language))

    async def check_events(self, tenant: str) -> None:
        """Apply the rules to everything since the last call."""
        while rules := await self.documents.list(tenant, NotificationRule):
            cursor = await self.documents.get(tenant, _Cursor, "cursor")
            events = await self.events.changes(
                tenant, ChangeCursor.parse(cursor.events), limit=_BATCH
            )
            alerts, last_alert = await self.searches.alerts(tenant, cursor.alerts, limit=_BATCH)
            found = [*await self.find_occurrences(tenant, events), *map(alert_occurrence, alerts)]
            await self.apply(tenant, rules, found)
            moved = _Cursor(
                events=str(events[-1].changed) if events else cursor.events, alerts=last_alert
            )
            if moved != cursor:
                await self.documents.put(tenant, moved)
            if len(events) + len(alerts) < _BATCH:
                return

    async def find_occurrences(self, tenant: str, events: Sequence[Event]) -> list[Occurrence]:
        """All that rules can ask for in some changed events."""
        arrivals = await self.find_arrivals(tenant, events, self.clock.wall_us() - _MAX_AGE_US)
        return [*map(_occurrence, events), *_faults(events), *arrivals]

    async def find_arrivals(
        self, tenant: str, events: Sequence[Event], since_us: int
    ) -> list[Occurrence]:
        """Parked things as they were when they last moved, which these rules may have missed."""
        parked = {each.id: each for each in events if is_parked(each)}
        moved = await self.events.last_movements(tenant, list(parked), since_us) if parked else {}
        return [
            _occurrence(replace(parked[id_], still=False, end_us=at_us))
            for id_, at_us in moved.items()
        ]

    async def checks_health(self, tenant: str) -> bool:
        """Whether this API server is the one that looks for the faults of a tenant now."""
        if self.health_lock is None:
            return True
        return self.health_lock.is_held and not await self.inbox.is_health_check_leased(tenant)

    async def check_health(self, tenant: str) -> None:
        """Apply the rules to the present faults."""
        rules = await self.documents.list(tenant, NotificationRule)
        if any(rule.trigger == "health" for rule in rules):
            if not await self.checks_health(tenant):
                return
            present, lasting = await self.health.check(tenant, self.clock.wall_us())
            await self.inbox.forget_faults(tenant, present)
            await self.apply(tenant, rules, lasting)

    async def apply(
        self, tenant: str, rules: Sequence[NotificationRule], found: Sequence[Occurrence],
        region: str = "",
    ) -> None:  # fmt: skip
        """Notify of the occurrences of this server or a region; a repeated call adds nothing."""
        oldest_us = self.clock.wall_us() - _MAX_AGE_US
        found = [each for each in found if each.at_us > oldest_us]
        if not found:
            return
        found = await drop_muted(self.documents, tenant, found)
        presence = await self.documents.get_or(tenant, Presence())
        for rule in rules:
            user = self.users.principal(tenant, rule.user)
            if user and (matching := await self.select_matches(user, rule, found, presence)):
                await self.inbox.add(tenant, rule, matching, region)
                self.wake(tenant, _sending(region))

    async def select_matches(
        self,
        user: Principal,
        rule: NotificationRule,
        found: Sequence[Occurrence],
        presence: Presence,
        zone: tzinfo | None = None,
    ) -> list[Occurrence]:
        """The occurrences that a rule asks for, and that its user may know of."""
        zone, cameras = zone or self.users.zone(user.tenant), self.users.cameras(user.tenant)
        matching = [
            each
            for each in found
            if user.sees(each.camera)
            and rule.matches(each, cameras[each.camera].groups if each.camera in cameras else ())
            and rule.is_active(each.at_us, presence, zone)
            and (
                each.checked_box is None
                or await self.shows_picture(user, each.camera, each.checked_box)
            )
        ]
        shown = await self.visible(user, [each.event for each in matching if each.event])
        visible = {each.id for each in shown if rule.accepts_plate(each)}
        return [each for each in matching if not each.event or each.key in visible]


def _sending(region: str) -> str:
    return f"{_SENDING} of region {region}" if region else _SENDING


def _alert_rule_id(owner: str, search: str) -> str:
    return f"alert-{hash_secret(f'{owner}/{search}')[:24]}"


def _belongs_to(rule: NotificationRule, search: str) -> bool:
    is_for_search = (rule.trigger, rule.search) == ("search", search)
    return is_for_search and rule.id == _alert_rule_id(rule.owner, search)


def alert_occurrence(alert: Alert) -> Occurrence:
    """The match of a saved search."""
    return replace(
        _occurrence(alert.event), kind="search", search=alert.search,
        not_checked=alert.not_checked, checked_box=alert.checked_box,
    )  # fmt: skip


def _occurrence(event: Event) -> Occurrence:
    """Its time is the newest one of the event, which is when an object has just entered a zone.

    That of a fault is its start, so a fault that lasts for days does not become news again.
    """
    return Occurrence(
        kind="event", camera=event.camera, event=event,
        at_us=event.start_us if event.is_fault else event.end_us,
    )  # fmt: skip


def _faults(events: Sequence[Event]) -> list[Occurrence]:
    """Faults for `health` rules. These know of offline cameras from `HealthMonitor` already."""
    return [
        Occurrence(kind=kind, camera=event.camera, at_us=event.start_us, event=event)
        for event in events
        if event.is_fault
        for kind in FAULT_LABELS
        if kind == event.label != "offline"
    ]
