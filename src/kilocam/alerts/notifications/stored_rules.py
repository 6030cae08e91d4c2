"""Stores notification rules, with the searches that belong to them, and keeps them in memory."""

import asyncio
import re
from collections import defaultdict
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, replace

from kilocam.alerts.condition import MAX_NAMES, Condition, is_same_name
from kilocam.alerts.match import Watch, Watches
from kilocam.alerts.notifications.inbox import Inbox
from kilocam.alerts.notifications.rules import NotificationRule, delivery_failure
from kilocam.alerts.saved_searches import SavedSearchStore
from kilocam.alerts.types import SavedSearch
from kilocam.alerts.watch_cache import Json, WatchCache, known_fields
from kilocam.core.cache import Cache
from kilocam.core.database import TenantDatabase
from kilocam.core.database.named_queries import load_queries
from kilocam.events import EventQueries, EventsNotFound
from kilocam.fleet import (
    Document,
    DocumentStore,
    InvalidFleetRequest,
    Principal,
    hash_secret,
    tenant_transaction,
)
from kilocam.fleet.names.known_names import KnownNames
from kilocam.fleet.plates.lists import PlateDirectory

_SQL = load_queries("kilocam.alerts.notifications")
_MAX_TITLE_LENGTH = 100


@dataclass(frozen=True, slots=True)
class NameChange:
    """The renaming of a known person, to apply to conditions; `new` is empty for a removal."""

    old: str
    new: str
    keeps_old: bool
    """Whether conditions keep the old name too, because a listed plate still has it."""

    def concerns(self, condition: Condition) -> bool:
        """Whether a condition has to change."""
        return self.names(condition) != condition.names

    def names(self, condition: Condition) -> tuple[str, ...]:
        """The `names` of a condition after this change."""
        others = [each for each in condition.names if not is_same_name(each, self.old)]
        if len(others) == len(condition.names):
            return condition.names
        names = filter(None, [*(condition.names if self.keeps_old else others), self.new])
        return tuple(dict.fromkeys(names))[:MAX_NAMES]

    def title(self, text: str) -> str:
        """A rule's or search's title with the old name replaced, also a single word of it.

        Most titles have only the first name.
        """
        if self.keeps_old:
            return text
        old = "|".join(map(re.escape, [self.old, *self.old.split()]))
        changed = re.sub(rf"(?i)(?<!\w)(?:{old})(?!\w)", lambda _: self.new or "…", text)
        return changed[:_MAX_TITLE_LENGTH].strip()


@dataclass(frozen=True, eq=False, kw_only=True)
class RuleWatch(Watch):
    """A stored notification rule as the matcher uses it; `name` is the rule's id."""

    condition: NotificationRule


class RuleCursor(Document):
    """Up to which event change and search match a tenant's notification rules were applied."""

    KIND = "notification cursor"

    id: str = "cursor"
    events: str
    alerts: int
    checked: int = 0
    """The number of the last handled match of the hidden searches that run picture checks for
    rules."""


class StoredRules:
    """Stores a tenant's notification rules, and caches them for the matcher.

    A rule with a description is matched through a hidden saved search, which this class maintains.
    """

    def __init__(
        self, database: TenantDatabase, searches: SavedSearchStore, events: EventQueries
    ) -> None:
        self._database = database
        self._documents = DocumentStore(database)
        self._inbox = Inbox(database)
        self._searches = searches
        self._events = events
        self._cache = WatchCache(_SQL["rules_version"], _SQL["rules"], _parse_rule)
        self._checked = Cache[str, list[RuleWatch]](10_000)
        """By tenant: the rules for which a hidden search with picture checks exists now."""
        self._locks = defaultdict[str, asyncio.Lock](asyncio.Lock)

    async def load(self, tenant: str) -> Watches[RuleWatch]:
        """Load a tenant's notification rules, and bring their hidden searches up to date."""
        async with self._locks[tenant]:  # an older list must not undo the searches of a newer one
            async with tenant_transaction(self._database, tenant) as transaction:
                rules = await self._cache.load(transaction, tenant)
            wanted = [each for each in rules.all if each.condition.needs_picture_checks]
            if self._checked.get(tenant) != wanted:
                await self._searches.of_rules.replace_all(
                    tenant,
                    [
                        SavedSearch(name=e.name, query="", condition=e.condition.plain_condition())
                        for e in wanted
                    ],
                )
                self._checked.put(tenant, wanted)
        return rules

    async def add_search_rule(
        self, user: Principal, search: str, language: str, condition: Condition | None = None
    ) -> str:
        """Give a user a notification rule for a saved search, unless it exists; return its id.

        With `condition`, for an absence or a problem, there is no saved search. The rule then holds
        the condition itself, and is named `search`.
        """
        rule = NotificationRule(
            id=_search_rule_id(user.subject, search),
            owner=user.subject,
            name=search,
            trigger="search",
            search=search,
        ).with_language(language)
        before = await self._documents.get_or(user.tenant, rule)
        if condition is not None:
            if before is not rule and any(getattr(before, n) != v for n, v in condition):
                raise InvalidFleetRequest(
                    f"you have an alert {search!r} already: take another name"
                )
            trigger = "health" if condition.problems else "event"
            rule = before.replace(**dict(condition), trigger=trigger, search="")
        elif before.search == search and owns_search(before):
            rule = before
        await self.put(user.tenant, rule)
        return rule.id

    async def remove_search_rules(self, tenant: str, search: str) -> None:
        """Remove the notification rules that `add_search_rule` has made for a saved search."""
        for each in (await self.load(tenant)).all:
            if each.condition.search == search and owns_search(each.condition):
                await self._drop(tenant, each.condition)

    async def put(self, tenant: str, rule: NotificationRule) -> None:
        """Store a notification rule. A tenant's first rule applies only to events from now on."""
        rules = await self.load(tenant)
        if not rules.all:
            _, alerts = await self._searches.alerts(tenant, limit=1)
            events = str(await self._events.latest_cursor(tenant))
            await self._documents.put(tenant, RuleCursor(events=events, alerts=alerts))
        await self._documents.put(tenant, rule)
        await self.load(tenant)  # its picture checks begin or end now
        if before := rules.by_name.get(rule.id):
            await self._drop_own_search(tenant, before.condition, is_removed=False)

    async def remove(self, tenant: str, rule: NotificationRule) -> None:
        """Remove a notification rule, its pending deliveries and the search that it owns.

        The search goes first, so that a crash leaves none without its rule.
        """
        await self._drop_own_search(tenant, rule, is_removed=True)
        await self._drop(tenant, rule)
        await self.load(tenant)

    async def _drop(self, tenant: str, rule: NotificationRule) -> None:
        await self._documents.remove(tenant, NotificationRule, rule.id)
        await self._inbox.cancel(tenant, rule.id)
        delivery_failure(tenant, rule).clear()

    async def _drop_own_search(
        self, tenant: str, rule: NotificationRule, *, is_removed: bool
    ) -> None:
        """Remove the search that was made together with a rule, unless a rule still needs it."""
        if not owns_search(rule):
            return
        rules = [each.condition for each in (await self.load(tenant)).all]
        users = {
            each.id for each in rules if (each.trigger, each.search) == ("search", rule.search)
        }
        if not users - ({rule.id} if is_removed else set()):
            with suppress(EventsNotFound):
                await self._searches.delete(tenant, rule.search)

    async def forget_person(self, tenant: str, name: str) -> None:
        """Remove a person's name from all rules and searches; delete those with none left."""
        await self.rename_person(tenant, name, "")

    async def rename_person(self, tenant: str, old: str, new: str) -> None:
        """Rename a person in all rules and searches.

        The old name stays if a listed plate has it.
        """
        plates = KnownNames(plates=await PlateDirectory(self._documents).load(tenant))
        change = NameChange(old, new, keeps_old=plates.find(old) is not None)
        rules = [each.condition for each in (await self.load(tenant)).all]
        for rule in filter(change.concerns, rules):
            if names := change.names(rule):
                await self.put(tenant, rule.replace(names=names, name=change.title(rule.name)))
            else:
                await self.remove(tenant, rule)
        for search in await self._searches.list_searches(tenant):
            if change.concerns(search.condition):
                users = [e for e in rules if (e.trigger, e.search) == ("search", search.name)]
                await self._rename_in_search(tenant, search, users, change)

    async def _rename_in_search(
        self, tenant: str, old: SavedSearch, rules: Sequence[NotificationRule], change: NameChange
    ) -> None:
        """Apply a name change to a saved search and to its notification rules.

        Programs know a search by its title, so the title changes only when the person is removed.
        """
        condition = old.condition.model_copy(update={"names": change.names(old.condition)})
        new = replace(old, query="", condition=condition)
        if not change.new and (title := change.title(old.name)) != old.name:
            new = replace(new, name=f"{title[:90]} ({old.created_us % 10_000})")  # it must be free
        if condition.names and new.name != old.name:
            await self._searches.add(tenant, new)
        for rule in rules:
            id_ = _search_rule_id(rule.owner, new.name) if owns_search(rule) else rule.id
            if condition.names:
                moved = rule.replace(id=id_, search=new.name, name=change.title(rule.name))
                await self._documents.put(tenant, moved)
            if id_ != rule.id or not condition.names:
                await self._drop(tenant, rule)
        # The old search goes last, so that a second call completes an interrupted one.
        if condition.names and new.name == old.name:
            await self._searches.change(tenant, new)
        else:
            await self._searches.delete(tenant, old.name)

    async def add_fault_rule(self, tenant: str, user: str, language: str) -> None:
        """Give a new administrator a rule for all faults, unless the user has a rule for faults."""
        owner = f"user/{user}"
        rules = await self._documents.list(tenant, NotificationRule)
        id_ = f"faults-{user}"
        if not any(r.id == id_ or (r.owner, r.trigger) == (owner, "health") for r in rules):
            rule = NotificationRule(id=id_, owner=owner, name="Something fails", trigger="health")
            with suppress(InvalidFleetRequest):  # the tenant has too many rules
                await self.put(tenant, rule.with_language(language))


def owns_search(rule: NotificationRule) -> bool:
    """Whether a rule was made together with its saved search, so that both are removed together."""
    return rule.trigger == "search" and rule.id == _search_rule_id(rule.owner, rule.search)


def _search_rule_id(owner: str, search: str) -> str:
    return f"alert-{hash_secret(f'{owner}/{search}')[:24]}"


def _parse_rule(stored: Json) -> RuleWatch:
    rule = NotificationRule.model_validate(known_fields(stored, NotificationRule.model_fields))
    return RuleWatch(
        name=rule.id,
        title=rule.name,
        condition=rule,
        since_us=rule.active_from_us,
        is_for_events=rule.trigger == "event" and not rule.description,
    )
