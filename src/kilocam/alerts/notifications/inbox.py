"""Stores the notifications of each user, and groups them."""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from kilocam.alerts.notifications.rules import NotificationRule, Occurrence
from kilocam.core.database import Row, TenantDatabase
from kilocam.core.database.named_queries import load_queries
from kilocam.core.types.object_classes import UNKNOWN
from kilocam.fleet import Principal, fetch_tenant_rows, tenant_transaction

_SQL = load_queries("kilocam.alerts.notifications")

_BATCH = 200
"""Maximum number of occurrences stored in one transaction, which locks their rules."""
MAX_GROUP_US = 900_000_000
"""A message collects occurrences for at most this time, so steady traffic gives a new one."""
_MAX_SINGLE_FAULTS = 10
_FLOOD_QUIET_US = 120_000_000
"""More than `_MAX_SINGLE_FAULTS` faults of one kind at once have one cause. They are grouped over
this time into one message, whatever the rule says."""


RuleMatch = tuple[NotificationRule, Occurrence]


@dataclass(frozen=True, slots=True, kw_only=True)
class Notification:
    """A stored message for a user: the first occurrence of its group, and its delivery state."""

    id: int
    rule: str
    rule_name: str
    """The title of the notification rule. It is not stored for a rule with `names`, because it may
    contain a person's name; the sender reads it from the rule then."""
    kind: str
    camera: str
    label: str
    event: str
    at_us: int
    count: int = 1
    acknowledged: bool = False
    attempts: int = 0
    reached: Sequence[str] = ()
    problem: str = ""
    not_checked: bool = False
    """Whether no model judged the picture in time. Such occurrences are not grouped with checked
    ones."""
    region: str = ""
    """The region that keeps the event; empty for a local one. For a region no `label` is stored."""
    detail: Mapping[str, str] = field(default_factory=dict)
    """Facts for the message, such as the drawn rule that was hit. Only equal ones are grouped."""

    @property
    def subject(self) -> str:
        """The notification's label, or a general word if only a region knows the label."""
        if self.label or not self.region:
            return self.label
        return "event" if self.kind == "search" else self.kind


class Inbox:
    """The notifications of all users; methods raise `FleetUnavailable` without the database."""

    def __init__(self, database: TenantDatabase) -> None:
        self._database = database

    async def add(self, tenant: str, found: Sequence[RuleMatch], region: str = "") -> None:
        """Store each occurrence once per rule: in a recent notification, or in a new one."""
        prefix = f"{region}/" if region else ""
        by_key = {(rule.id, prefix + each.key): (rule, each) for rule, each in found}
        keys = sorted(by_key, key=lambda key: (key[0], by_key[key][1].at_us, key[1]))
        for at in range(0, len(keys), _BATCH):
            await self._add(tenant, {key: by_key[key] for key in keys[at : at + _BATCH]}, region)

    async def _add(
        self, tenant: str, by_key: Mapping[tuple[str, str], RuleMatch], region: str
    ) -> None:
        rules, keys = map(list, zip(*by_key, strict=True))
        async with tenant_transaction(self._database, tenant) as transaction:
            await transaction.execute(_SQL["hold_rules"], tenant, rules)
            rows = await transaction.fetch(_SQL["count_once"], tenant, rules, keys)
            counted = {(row["rule"], row["key"]) for row in rows}
            new = [each for key, each in by_key.items() if key in counted]
            faults = Counter((rule.id, e.kind) for rule, e in new if e.event and e.event.is_fault)
            values = []
            for rule, each in new:
                is_flood = faults[rule.id, each.kind] > _MAX_SINGLE_FAULTS
                quiet_us = max(rule.quiet_s * 1_000_000, _FLOOD_QUIET_US if is_flood else 0)
                label = each.event.label if each.event else ""
                title = "" if rule.names else rule.name
                values.append(
                    (
                        tenant,
                        rule.owner,
                        rule.id,
                        title,
                        each.kind,
                        each.camera,
                        "" if region else label,
                        each.event.id if each.event else "",
                        each.at_us,
                        each.not_checked,
                        region,
                        {**each.detail},
                        quiet_us,
                        MAX_GROUP_US,
                        rule.per_camera and not is_flood,
                        rule.topics_of(each),
                        None if each.match_key else rule.hash_topic(UNKNOWN),
                    )
                )
            await transaction.execute_many(_SQL["add"], values)

    async def cancel(self, tenant: str, rule: str) -> None:
        """Stop all further attempts to send the notifications of a notification rule."""
        await self._run("cancel", tenant, rule)

    async def newest(
        self, tenant: str, user: Principal, before: int | None, limit: int, about: str | None = None
    ) -> list[Notification]:
        """The notifications of a user, of the cameras that the user still may see."""
        cameras = None if user.cameras is None else list(user.cameras)
        rows = await self._run("newest", tenant, user.subject, cameras, before, limit, about)
        return [Notification(**row) for row in rows]

    async def last_fired(self, tenant: str, rules: Sequence[str]) -> dict[str, int]:
        """When each of these rules has last notified, within the 30 days that are stored."""
        return {row["rule"]: row["last"] for row in await self._run("last_fired", tenant, rules)}

    async def acknowledge(self, tenant: str, owner: str, ids: Sequence[int]) -> None:
        """Mark notifications of a user as seen."""
        await self._run("acknowledge", tenant, owner, ids)

    async def prune(self, tenant: str) -> None:
        """Delete notifications after 30 days."""
        await self._run("prune", tenant)

    async def clear(self, tenant: str, owner: str) -> None:
        """Delete the notifications of a user."""
        await self._run("clear", tenant, owner)

    async def _run(self, query: str, tenant: str, *values: object) -> list[Row]:
        return await fetch_tenant_rows(self._database, _SQL[query], tenant, *values)
