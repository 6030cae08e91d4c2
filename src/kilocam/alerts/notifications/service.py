"""Applies all users' notification rules to new events, saved-search matches and faults."""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Iterable, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from typing import TYPE_CHECKING

from kilocam.alerts.abilities import AbilityReader
from kilocam.alerts.match import Watches
from kilocam.alerts.notifications.inbox import Inbox, RuleMatch
from kilocam.alerts.notifications.muted_cameras import load_mutes
from kilocam.alerts.notifications.problems.notifier import ProblemNotifier
from kilocam.alerts.notifications.rules import (
    Occurrence,
    Presence,
    fault_occurrences,
    match_occurrence,
    may_notify,
    search_match_occurrence,
)
from kilocam.alerts.notifications.sender import NotificationSender
from kilocam.alerts.notifications.stored_rules import RuleCursor, RuleWatch, StoredRules
from kilocam.alerts.past import PastMatcher
from kilocam.alerts.saved_searches import SavedSearchStore
from kilocam.alerts.types import SavedSearchMatch
from kilocam.core import HOUR_US, Clock, RetryDelay, SystemClock, group_values
from kilocam.core.background import align_pause, wait_for_event
from kilocam.core.database.exclusive_work import ExclusiveLock
from kilocam.core.languages import ENGLISH
from kilocam.events import ChangeCursor, ChangeFeed, Event, EventQueries
from kilocam.events.visibility.audience import for_outside
from kilocam.fleet import DocumentStore, InvalidField, Principal
from kilocam.fleet.access import Caller
from kilocam.fleet.accounts import UserDirectory

if TYPE_CHECKING:  # it loads the decoders, and the control process imports this package
    from kilocam.events.visibility.camera_lookup import CameraLookup

_BATCH = 500
MAX_AGE_US = 6 * HOUR_US
"""Events older than this cause no notification, such as those that a back-fill finds."""
_APPLY_S = 2
"""Notification rules are applied at least at this interval. Changed events trigger them at once;
the interval is for picture checks that time out."""
_APPLYING, _SENDING = "applying notification rules", "sending notifications"
_Step = Callable[[str], Awaitable[None]]
_log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True, kw_only=True)
class NotificationService:
    """Applies notification rules, and fills each user's inbox with what that user may see.

    Any number of API servers may run it. They then share a `health_lock`, and only its holder
    checks for problems. Otherwise servers that see a camera differently would report and clear its
    fault in turns.
    """

    documents: DocumentStore
    users: UserDirectory
    events: EventQueries
    feed: ChangeFeed
    searches: SavedSearchStore
    rules: StoredRules
    past: PastMatcher
    problems: ProblemNotifier
    inbox: Inbox
    sender: NotificationSender
    cameras: CameraLookup
    abilities: AbilityReader
    language: str = ENGLISH
    """The language of the notification rules that name none."""
    health_lock: ExclusiveLock | None = None
    clock: Clock = field(default_factory=SystemClock)
    further_steps: dict[str, tuple[_Step, float]] = field(default_factory=dict)
    """Further work that `run` repeats for each tenant: by name, the function and its pause in
    seconds."""
    _news: dict[tuple[str, str], asyncio.Event] = field(default_factory=dict, init=False)
    """By tenant and step name: setting one ends the step's pause, so that it runs at once."""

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
                await asyncio.sleep(align_pause(1))

    async def run_sender(self, tenant: str, region: str) -> None:
        """Send the notifications of a region until cancelled; no others wait for its pictures."""
        step = partial(self.sender.keep_sending, region=region)
        await self._repeat(tenant, f"{_SENDING} of region {region}", step, 0)

    async def _repeat(self, tenant: str, name: str, step: _Step, every_s: float) -> None:
        news = self._news[tenant, name] = asyncio.Event()

        async def step_and_pause() -> None:
            news.clear()
            await step(tenant)
            await wait_for_event(news, every_s)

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

    def wake(self, tenant: str) -> None:
        """Apply a tenant's notification rules now: an event changed, or a search has a match."""
        if news := self._news.get((tenant, _APPLYING)):
            news.set()

    def receiver(self, tenant: str, user_id: str) -> Principal:
        """The user whom a rule is for; raises `InvalidField` unless that is a person."""
        user = self.users.principal(tenant, user_id)
        if user is None or user.live_only:
            raise InvalidField("user", "notifications need a person: sign in as one, or name one")
        return user

    async def check_events(self, tenant: str) -> None:
        """Apply the notification rules to the events and search matches since the stored cursor."""
        while (rules := await self.rules.load(tenant)).all:
            cursor = await self.documents.get(tenant, RuleCursor, "cursor")
            events = await self.events.changes(
                tenant, ChangeCursor.parse(cursor.events), limit=_BATCH
            )
            await self.deliver(tenant, await self._match(tenant, rules, events))
            alerts, last_alert = await _read_alerts(self.searches, tenant, cursor.alerts)
            await self.apply(
                tenant, [*fault_occurrences(events), *map(search_match_occurrence, alerts)]
            )
            checked: Sequence[SavedSearchMatch] = ()
            last_checked = cursor.checked
            if any(each.condition.description for each in rules.all):
                store = self.searches.of_rules
                checked, last_checked = await _read_alerts(store, tenant, cursor.checked)
                await self.deliver_checked(tenant, checked)
            moved = RuleCursor(
                events=str(events[-1].changed) if events else cursor.events,
                alerts=last_alert,
                checked=last_checked,
            )
            if moved != cursor:
                await self.documents.put(tenant, moved)
            if len(events) < _BATCH and (last_alert, last_checked) == (
                cursor.alerts,
                cursor.checked,
            ):
                return

    async def _match(
        self, tenant: str, rules: Watches[RuleWatch], events: Sequence[Event]
    ) -> list[RuleMatch]:
        oldest_us = self.clock.wall_us() - MAX_AGE_US
        matches = await self.searches.matcher.match(tenant, rules, events, from_us=oldest_us)
        return [(rules.by_name[e.watch.name].condition, match_occurrence(e)) for e in matches]

    def checks_health(self) -> bool:
        """Whether this API server is the one that looks for faults now."""
        return self.health_lock is None or self.health_lock.is_held

    async def check_health(self, tenant: str) -> None:
        """Apply the notification rules for `health` to the tenant's present problems."""
        await self.problems.check(tenant, self.clock.wall_us(), self.checks_health)

    async def apply(self, tenant: str, found: Sequence[Occurrence], region: str = "") -> None:
        """Notify of faults and of saved-search matches, by the rules that wait for them."""
        if not found:
            return
        oldest_us = self.clock.wall_us() - MAX_AGE_US
        await self.problems.add_faults(tenant, [e for e in found if e.at_us > oldest_us])
        searches = {each.name: each.condition for each in await self.searches.list_searches(tenant)}
        rules = [watch.condition for watch in (await self.rules.load(tenant)).all]
        by_search = group_values(
            (e.search, e.for_search(searches[e.search])) for e in rules if e.search in searches
        )
        zone = self.users.zone(tenant)
        matches = [
            (rule, each)
            for each in found
            for rule in (by_search[each.search] if each.search else ())
            if rule.wants_search_match(each) and rule.is_in_hours(each.at_us, zone)
            if rule.covers(each.camera, self.users.groups(tenant, each.camera))
        ]
        await self.deliver(tenant, matches, region)

    async def deliver_checked(
        self, tenant: str, alerts: Sequence[SavedSearchMatch], region: str = ""
    ) -> None:
        """Notify of the matches that passed the picture check of a rule's description."""
        rules = (await self.rules.load(tenant)).by_name
        matches = [
            (
                rules[each.search].condition,
                replace(search_match_occurrence(each), kind="event", search=""),
            )
            for each in alerts
            if each.search in rules
        ]
        await self.deliver(tenant, matches, region)

    async def deliver(self, tenant: str, matches: Iterable[RuleMatch], region: str = "") -> None:
        """Store notifications for matches, if mode, pause, mutes and permissions allow them.

        Repeating the call adds nothing.
        """
        oldest_us = self.clock.wall_us() - MAX_AGE_US
        if not (recent := [(rule, each) for rule, each in matches if each.at_us > oldest_us]):
            return
        mutes = await load_mutes(self.documents, tenant)
        presence = await self.documents.get_or(tenant, Presence())
        by_user = group_values(
            (rule.user, (rule, each))
            for rule, each in recent
            if rule.is_active(each.at_us, presence, is_state=each.is_state)
            and not mutes.silences(each.camera, each.at_us)
        )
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
        """The matches that a user may be notified of.

        Masks apply here, whatever the user's role.
        """
        # Two rules may have found one event: one by its plate, which is hidden, and one by class.
        events = {_view_key(each.event): each.event for _, each in matches if each.event}
        with for_outside(user.tenant):
            visible = await self.cameras.redact_events(Caller.of(user), [*events.values()])
        shown = {_view_key(each): each for each in visible}
        return [
            (rule, each)
            for rule, each in matches
            if user.sees(each.camera)
            and (
                not each.event
                or may_notify(rule, each.event, shown.get(_view_key(each.event)), each.detail)
            )
            and (
                each.checked_box is None
                or await self.cameras.shows_picture(Caller.of(user), each.camera, each.checked_box)
            )
        ]


async def _read_alerts(
    searches: SavedSearchStore, tenant: str, after: int
) -> tuple[Sequence[SavedSearchMatch], int]:
    with for_outside(tenant):
        return await searches.alerts(tenant, after, limit=_BATCH)


def _view_key(event: Event) -> tuple[str, str]:
    return event.id, event.plate_match
