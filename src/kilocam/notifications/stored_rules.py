"""The notification rules of each tenant in memory, and the searches that check their pictures."""

import asyncio
from collections import defaultdict
from dataclasses import dataclass

from kilocam.alerts.match import Watch, Watches
from kilocam.alerts.saved_searches import SavedSearchStore
from kilocam.alerts.types import SavedSearch
from kilocam.alerts.watch_cache import Json, WatchCache, known_fields
from kilocam.core.cache import Cache
from kilocam.database import TenantDatabase
from kilocam.database.named_queries import load_queries
from kilocam.fleet import tenant_transaction
from kilocam.notifications.rules import NotificationRule

_SQL = load_queries("kilocam.notifications")


@dataclass(frozen=True, eq=False, kw_only=True)
class RuleWatch(Watch):
    """A stored rule; `name` is its id."""

    condition: NotificationRule


class StoredRules:
    """A rule with a description is matched through a saved search that no user sees."""

    def __init__(self, database: TenantDatabase, searches: SavedSearchStore) -> None:
        self._database = database
        self._searches = searches.of_rules
        self._cache = WatchCache(_SQL["rules_version"], _SQL["rules"], _parse_rule)
        self._followed = Cache[str, Watches[RuleWatch]](10_000)
        self._locks = defaultdict[str, asyncio.Lock](asyncio.Lock)

    async def load(self, tenant: str) -> Watches[RuleWatch]:
        """The present rules. Their searches follow each change, also the removal of a user."""
        async with self._locks[tenant]:  # an older list must not undo the searches of a newer one
            async with tenant_transaction(self._database, tenant) as transaction:
                rules = await self._cache.load(transaction, tenant)
            if self._followed.get(tenant) is not rules:
                await self._searches.replace_all(tenant, [
                    SavedSearch(name=e.name, query="", condition=e.condition.plain_condition())
                    for e in rules.all
                    if e.condition.description
                ])  # fmt: skip
                self._followed.put(tenant, rules)
        return rules


def _parse_rule(stored: Json) -> RuleWatch:
    rule = NotificationRule.model_validate(known_fields(stored, NotificationRule.model_fields))
    return RuleWatch(
        name=rule.id, title=rule.name, condition=rule, since_us=rule.active_from_us,
        is_for_events=rule.trigger == "event" and not rule.description,
    )  # fmt: skip
