"""Applies the rules of all users to new events, to alerts of saved searches, and to faults."""

import asyncio
import logging
from collections import defaultdict
from collections.abc import Awaitable, Callable, Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import partial

from kilocam.accounts import UserDirectory
from kilocam.alerts.condition import Condition
from kilocam.alerts.match import Watches
from kilocam.alerts.matcher import Matcher
from kilocam.alerts.past import PastMatcher
from kilocam.alerts.saved_searches import SavedSearchStore
from kilocam.alerts.types import Alert
from kilocam.core import Clock, SystemClock
from kilocam.core.languages import ENGLISH
from kilocam.core.retry import RetryDelay
from kilocam.core.types.event_attributes import ATTRIBUTES, UNSEARCHED_ATTRIBUTES
from kilocam.core.types.geometry import Box
from kilocam.core.types.reported_events import FAULT_LABELS
from kilocam.core.units import HOUR_US, find_timezone
from kilocam.database.exclusive_work import ExclusiveLock
from kilocam.events import ChangeCursor, ChangeFeed, Event, EventQueries, EventsNotFound
from kilocam.fleet import (
    Document,
    DocumentStore,
    InvalidField,
    InvalidFleetRequest,
    Principal,
    hash_secret,
)
from kilocam.notifications.inbox import Inbox, RuleMatch
from kilocam.notifications.muted_cameras import load_muted_cameras
from kilocam.notifications.problems.notifier import ProblemNotifier
from kilocam.notifications.rules import (
    NotificationRule,
    Occurrence,
    Presence,
    alert_occurrence,
    match_occurrence,
)
from kilocam.notifications.sender import NotificationSender
from kilocam.notifications.stored_rules import RuleWatch, StoredRules

_BATCH = 500
MAX_AGE_US = 6 * HOUR_US
"""Older events, such as those of a backfill, are no news."""
_APPLY_S = 2
"""Changed events wake the rules. Only a picture check that is late ends without one."""
_APPLYING, _SENDING = "applying notification rules", "sending notifications"
_Step = Callable[[str], Awaitable[None]]
_log = logging.getLogger(__name__)


class _Cursor(Document):
    """Up to where the rules of a tenant have been applied."""

    KIND = "notification cursor"

    id: str = "cursor"
    events: str
    alerts: int
    checked: int = 0
    """The last alert of the searches that check pictures for rules."""


@dataclass(frozen=True, slots=True, kw_only=True)
class NotificationService:
    """Fills the inboxes; `visible` removes the events that a user may not see.

    Any number of API servers may run it. They then share a `health_lock`, and its holder looks for
    faults: servers that see a camera differently would report and forget its fault in turns.
    """

    documents: DocumentStore
    users: UserDirectory
    events: EventQueries
    feed: ChangeFeed
    searches: SavedSearchStore
    stored_rules: StoredRules
    past: PastMatcher
    problems: ProblemNotifier
    inbox: Inbox
    sender: NotificationSender
    visible: Callable[[Principal, Sequence[Event]], Awaitable[Sequence[Event]]]
    shows_picture: Callable[[Principal, str, Box], Awaitable[bool]]
    """Whether a user may see an object of a camera, and its surroundings."""
    language: str = ENGLISH
    """Of rules that name none."""
    health_lock: ExclusiveLock | None = None
    clock: Clock = field(default_factory=SystemClock)
    further_steps: dict[str, tuple[_Step, float]] = field(default_factory=dict)
    """By name, with their pauses in seconds; `run` repeats them for each tenant."""
    _news: dict[tuple[str, str], asyncio.Event] = field(default_factory=dict, init=False)
    """By tenant and step; ends the pause before the step."""

    @property
    def matcher(self) -> Matcher:
        """The same as that of the saved searches."""
        return self.searches.matcher

    async def run(self) -> None:
        """Work until cancelled. Each tenant has its own tasks, so that none holds up another."""
        steps = {
            _APPLYING: (self.check_events, _APPLY_S),
            "waiting for events to notify of": (self._wake_on_changes, 1),
            "notifying of problems": (self.check_health, 10),
            _SENDING: (self.sender.keep_sending, 0),
            "deleting old notifications": (self.inbox.prune, 3600),
            **self.further_steps,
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
            tenant, _sending(region), partial(self.sender.keep_sending, region=region), 0
        )

    async def _repeat(self, tenant: str, name: str, step: _Step, every_s: float) -> None:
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

    async def _wake_on_changes(self, tenant: str) -> None:
        cursor = await self.feed.latest_cursor(tenant)
        while not self.feed.stopped:
            if events := await self.feed.next(tenant, cursor, 60):
                cursor = events[-1].changed
                self.wake(tenant)

    def wake(self, tenant: str, step: str = _APPLYING) -> None:
        """Apply the rules of a tenant now, because it has a changed event or a new alert."""
        if news := self._news.get((tenant, step)):
            news.set()

    def receiver(self, tenant: str, user_id: str) -> Principal:
        """The user whom a rule is for; raises `InvalidField` unless that is a person."""
        user = self.users.principal(tenant, user_id)
        if user is None or user.live_only:
            raise InvalidField("user", "notifications need a person: sign in as one, or name one")
        return user

    async def add_alert_rule(
        self, user: Principal, search: str, language: str, condition: Condition | None = None
    ) -> str:
        """Give a user a rule that belongs to a saved search, unless it exists; return its id.

        With a `condition` that no search can have, the rule has it itself, under that name.
        """
        rule = NotificationRule(
            id=_alert_rule_id(user.subject, search), owner=user.subject, name=search,
            trigger="search", search=search,
        ).with_language(language)  # fmt: skip
        before = await self.documents.get_or(user.tenant, rule)
        if condition is not None:
            if before is not rule and any(getattr(before, n) != v for n, v in condition):
                raise InvalidFleetRequest(
                    f"you have an alert {search!r} already: take another name"
                )
            trigger = "health" if condition.problems else "event"
            rule = before.replace(**dict(condition), trigger=trigger, search="")
        await self.put_rule(
            user.tenant, before if condition is None and _belongs_to(before, search) else rule
        )
        return rule.id

    async def remove_alert_rules(self, tenant: str, search: str) -> None:
        """Remove the rules that `add_alert_rule` has made for a saved search."""
        for each in (await self.rules(tenant)).all:
            if _belongs_to(each.condition, search):
                await self._drop_rule(tenant, each.name)

    async def rules(self, tenant: str) -> Watches[RuleWatch]:
        """The present rules of a tenant, from memory unless one has changed."""
        return await self.stored_rules.load(tenant)

    async def put_rule(self, tenant: str, rule: NotificationRule) -> None:
        """Store a rule; the first one of a tenant begins with the next event."""
        rules = await self.rules(tenant)
        if not rules.all:
            _, alerts = await self.searches.alerts(tenant, limit=1)
            events = str(await self.events.latest_cursor(tenant))
            await self.documents.put(tenant, _Cursor(events=events, alerts=alerts))
        await self.documents.put(tenant, rule)
        await self.rules(tenant)  # its picture checks begin or end now
        if before := rules.by_name.get(rule.id):
            await self._drop_own_search(tenant, before.condition, is_removed=False)

    async def remove_rule(self, tenant: str, rule: NotificationRule) -> None:
        """End all work of a rule. Its search goes first, so that a crash leaves none unseen."""
        await self._drop_own_search(tenant, rule, is_removed=True)
        await self._drop_rule(tenant, rule.id)
        await self.rules(tenant)

    async def _drop_rule(self, tenant: str, id_: str) -> None:
        await self.documents.remove(tenant, NotificationRule, id_)
        await self.inbox.cancel(tenant, id_)

    async def _drop_own_search(
        self, tenant: str, rule: NotificationRule, *, is_removed: bool
    ) -> None:
        """Remove the search that was made together with a rule, unless a rule still needs it."""
        if not _belongs_to(rule, rule.search):
            return
        rules = [each.condition for each in (await self.rules(tenant)).all]
        users = {
            each.id for each in rules if (each.trigger, each.search) == ("search", rule.search)
        }
        if not users - ({rule.id} if is_removed else set()):
            with suppress(EventsNotFound):
                await self.searches.delete(tenant, rule.search)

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
        while (rules := await self.rules(tenant)).all:
            cursor = await self.documents.get(tenant, _Cursor, "cursor")
            events = await self.events.changes(
                tenant, ChangeCursor.parse(cursor.events), limit=_BATCH
            )
            await self.deliver(tenant, await self._match(tenant, rules, events))
            alerts, last_alert = await self.searches.alerts(tenant, cursor.alerts, limit=_BATCH)
            await self.apply(tenant, [*fault_occurrences(events), *map(alert_occurrence, alerts)])
            checked: Sequence[Alert] = ()
            last_checked = cursor.checked
            if any(each.condition.description for each in rules.all):
                store = self.searches.of_rules
                checked, last_checked = await store.alerts(tenant, cursor.checked, limit=_BATCH)
                await self.deliver_checked(tenant, checked)
            moved = _Cursor(
                events=str(events[-1].changed) if events else cursor.events, alerts=last_alert,
                checked=last_checked,
            )  # fmt: skip
            if moved != cursor:
                await self.documents.put(tenant, moved)
            if len(events) + len(alerts) + len(checked) < _BATCH:
                return

    async def _match(
        self, tenant: str, rules: Watches[RuleWatch], events: Sequence[Event]
    ) -> list[RuleMatch]:
        oldest_us = self.clock.wall_us() - MAX_AGE_US
        matches = await self.matcher.match(tenant, rules, events, from_us=oldest_us)
        return [(rules.by_name[e.watch.name].condition, match_occurrence(e)) for e in matches]

    async def checks_health(self, tenant: str) -> bool:
        """Whether this API server is the one that looks for the faults of a tenant now."""
        if self.health_lock is None:
            return True
        return self.health_lock.is_held and not await self.inbox.is_health_check_leased(tenant)

    async def check_health(self, tenant: str) -> None:
        """Apply the rules to the present problems."""
        await self.problems.check(tenant, self.clock.wall_us(), self.checks_health)

    async def apply(self, tenant: str, found: Sequence[Occurrence], region: str = "") -> None:
        """Give faults and the alerts of saved searches to the rules for them."""
        if not found:
            return
        oldest_us = self.clock.wall_us() - MAX_AGE_US
        await self.problems.add_faults(tenant, [e for e in found if e.at_us > oldest_us])
        rules, cameras = await self.rules(tenant), self.users.cameras(tenant)
        matches: list[RuleMatch] = []
        for each in found:
            groups = cameras[each.camera].groups if each.camera in cameras else ()
            for rule in (watch.condition for watch in rules.at(each.camera, groups)):
                if rule.wants_alert(each):
                    zone = (
                        find_timezone(rule.timezone) if rule.timezone else self.users.zone(tenant)
                    )
                    if rule.hours.include(each.at_us, zone):
                        matches.append((rule, each))
        await self.deliver(tenant, matches, region)

    async def deliver_checked(self, tenant: str, alerts: Sequence[Alert], region: str = "") -> None:
        """Notify of the alerts of the searches that check pictures for rules."""
        rules = (await self.rules(tenant)).by_name
        matches = [
            (rules[each.search].condition, replace(alert_occurrence(each), kind="event", search=""))
            for each in alerts
            if each.search in rules
        ]
        await self.deliver(tenant, matches, region)

    async def deliver(self, tenant: str, matches: Iterable[RuleMatch], region: str = "") -> None:
        """Notify of matches, as mode, pause and permissions allow; a repeat adds nothing."""
        oldest_us = self.clock.wall_us() - MAX_AGE_US
        if not (recent := [(rule, each) for rule, each in matches if each.at_us > oldest_us]):
            return
        muted = await load_muted_cameras(self.documents, tenant)
        presence = await self.documents.get_or(tenant, Presence())
        by_user = defaultdict[str, list[RuleMatch]](list)
        for rule, each in recent:
            if rule.is_active(each.at_us, presence) and each.camera not in muted:
                by_user[rule.user].append((rule, each))
        allowed: list[RuleMatch] = []
        for user_id, own in by_user.items():
            if user := self.users.principal(tenant, user_id):
                allowed += await self.select_visible(user, own)
        if allowed:
            await self.inbox.add(tenant, allowed, region)
            self.sender.wake(tenant, region)

    async def select_visible(
        self, user: Principal, matches: Sequence[RuleMatch]
    ) -> list[RuleMatch]:
        """The matches that a user may know of."""
        # Two rules may have found one event: one by its plate, which is hidden, and one by class.
        events = {_view_key(each.event): each.event for _, each in matches if each.event}
        shown = {_view_key(each): each for each in await self.visible(user, [*events.values()])}
        return [
            (rule, each)
            for rule, each in matches
            if user.sees(each.camera)
            and (not each.event or may_know(rule, each.event, shown.get(_view_key(each.event))))
            and (
                each.checked_box is None
                or await self.shows_picture(user, each.camera, each.checked_box)
            )
        ]


def _view_key(event: Event) -> tuple[str, str]:
    return event.id, event.plate_match


def may_know(rule: Condition, event: Event, shown: Event | None) -> bool:
    """A match must not tell a user a plate or a caption that is hidden in the user's view."""
    if shown is None or not rule.accepts_plate(shown):
        return False
    searched = ("description", *(ATTRIBUTES.keys() - UNSEARCHED_ATTRIBUTES))
    return not rule.words or all(getattr(event, each) == getattr(shown, each) for each in searched)


def _sending(region: str) -> str:
    return f"{_SENDING} of region {region}" if region else _SENDING


def _alert_rule_id(owner: str, search: str) -> str:
    return f"alert-{hash_secret(f'{owner}/{search}')[:24]}"


def _belongs_to(rule: NotificationRule, search: str) -> bool:
    is_for_search = (rule.trigger, rule.search) == ("search", search)
    return is_for_search and rule.id == _alert_rule_id(rule.owner, search)


def fault_occurrences(events: Sequence[Event]) -> list[Occurrence]:
    """Faults for `health` rules. These know of offline cameras from Health."""
    return [
        Occurrence(kind=kind, camera=event.camera, at_us=event.start_us, event=event)
        for event in events
        if event.is_fault
        for kind in FAULT_LABELS
        if kind == event.label != "offline"
    ]
