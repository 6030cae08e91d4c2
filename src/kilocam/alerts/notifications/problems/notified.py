"""Remembers which problems each notification rule has reported, and stores the notifications."""

from collections import defaultdict
from collections.abc import Collection, Sequence
from dataclasses import replace

from pydantic import BaseModel

from kilocam.alerts.notifications.problems.findings import HealthFinding
from kilocam.alerts.notifications.problems.names import notification_kind, problem_of
from kilocam.alerts.notifications.rules import NotificationRule
from kilocam.core import HOUR_US, SECOND_US, format_time
from kilocam.core.database import Transaction
from kilocam.core.database.named_queries import load_queries

_SQL = load_queries("kilocam.alerts.notifications.problems")

_MAX_SINGLE = 10
_FLOOD_S = 120
"""If more than `_MAX_SINGLE` problems of one kind come within this time, they are one message,
whatever the rule says."""


class NotifiedProblem(BaseModel):
    """The last message that a notification rule has sent about a problem."""

    finding: HealthFinding
    at_us: int = 0
    is_over: bool = False
    returns: int = 0
    """How often the problem has come back within an hour of its end."""
    message: int = 0
    """The id of the notification of its start; 0 if an earlier release has sent that."""


class NotifiedProblems:
    """The problems that a tenant's rules have reported, for one transaction; `load` it first.

    Attributes:
        by_rule: by the id of the rule, and by `key_of`.
        has_news: whether it has stored a notification.
    """

    def __init__(self, transaction: Transaction, tenant: str) -> None:
        self._transaction, self._tenant = transaction, tenant
        self.by_rule = defaultdict[str, dict[str, NotifiedProblem]](dict)
        self.has_news = False

    async def load(self, rules: Collection[str] | None = None, now_us: int = 0) -> None:
        """Lock the tenant's reported problems against other servers, and load them.

        If `rules` lists all rule ids, the problems of other rules and long-ended ones are deleted
        first.
        """
        await self._transaction.execute(_SQL["hold_problems"], self._tenant)
        if rules is not None:
            ended_us = now_us - HOUR_US
            await self._transaction.execute(_SQL["forget"], self._tenant, list(rules), ended_us)
        for row in await self._transaction.fetch(_SQL["problems"], self._tenant):
            notified = NotifiedProblem.model_validate(
                row["problem"] or _of_earlier_release(row["key"])
            )
            self.by_rule[row["rule"]][row["key"]] = notified

    def is_open(self, rule: NotificationRule, finding: HealthFinding) -> bool:
        """Whether the rule has reported the start of this problem, but not its end."""
        notified = self.by_rule[rule.id].get(key_of(finding))
        return notified is not None and not notified.is_over

    async def begin(
        self,
        rule: NotificationRule,
        findings: Sequence[HealthFinding],
        soon: Sequence[HealthFinding] = (),
    ) -> None:
        """Notify of the problems that the rule has not reported yet, and of each fault event once.

        `soon` are problems that may follow shortly; they count towards a flood. A finding's
        `since_us` becomes the time of its notification.
        """
        uncounted = {""}
        if events := [each.event for each in findings if each.event]:
            rows = await self._transaction.fetch(
                _SQL["count_events"], self._tenant, rule.id, events
            )
            uncounted |= {row["key"] for row in rows}
        begun = {}
        for each in findings:
            if each.event in uncounted and not self.is_open(rule, each):
                before = self.by_rule[rule.id].get(key_of(each))
                begun[key_of(each)] = NotifiedProblem(
                    finding=replace(each, detail="", cameras=None),
                    at_us=each.since_us or 0,
                    returns=before.returns + 1 if before else 0,
                )
        await self.notify(rule, begun, soon)

    async def notify(
        self,
        rule: NotificationRule,
        news: dict[str, NotifiedProblem],
        soon: Sequence[HealthFinding],
    ) -> None:
        """Store the notifications for problems that have all begun, or have all ended."""
        for kind in dict.fromkeys(each.finding.kind for each in news.values()):
            alike = {key: each for key, each in news.items() if each.finding.kind == kind}
            self.by_rule[rule.id] |= alike
            oldest = next(iter(alike.values()))
            count = sum(each.kind == kind for each in soon) + sum(
                (each.finding.kind, each.is_over) == (kind, oldest.is_over)
                and each.at_us > oldest.at_us - _FLOOD_S * SECOND_US
                for each in self.by_rule[rule.id].values()
            )
            if count > _MAX_SINGLE:
                flood = rule.replace(per_camera=False, quiet_s=max(rule.quiet_s, _FLOOD_S))
                await self._add(flood, [*alike.values()])
            else:
                for each in alike.values():
                    await self._add(rule, [each])
            await self.remember(rule, alike)
            if oldest.is_over:
                lasting = {e.message for e in self.by_rule[rule.id].values() if not e.is_over}
                closed = [each.message for each in alike.values() if each.message not in lasting]
                ended = format_time(oldest.at_us)
                await self._transaction.execute(_SQL["close"], self._tenant, closed, ended)

    async def _add(self, rule: NotificationRule, group: Sequence[NotifiedProblem]) -> None:
        """Store one notification.

        An end goes to the receivers; in the inbox it closes its start.
        """
        notified = group[0]
        found, is_over, at_us = notified.finding, notified.is_over, notified.at_us
        event = "" if is_over else found.event
        message = await self._transaction.fetchval(
            _SQL["notify"],
            self._tenant,
            rule.id,
            notification_kind(found.kind, is_over=is_over),
            notification_kind(found.kind, is_over=not is_over),
            rule.per_camera,
            found.camera,
            len(group),
            at_us,
            at_us - rule.quiet_s * SECOND_US if rule.quiet_s else None,
            rule.owner,
            rule.name,
            found.kind if event else found.subject,
            event,
            {"cause": found.cause},
            is_over and bool(notified.message),
        )
        for each in () if is_over else group:
            each.message = message or 0  # an erased moment gets none
        self.has_news = True

    async def remember(self, rule: NotificationRule, news: dict[str, NotifiedProblem]) -> None:
        """Store the state of reported problems, without a notification."""
        self.by_rule[rule.id] |= news
        rows = {key: e.model_dump(mode="json", exclude_defaults=True) for key, e in news.items()}
        await self._transaction.execute(_SQL["remember"], self._tenant, rule.id, rows)


def key_of(finding: HealthFinding) -> str:
    """As in earlier releases, so that an upgrade repeats no message."""
    return f"{notification_kind(finding.kind)}/{finding.camera or finding.subject}"


def _of_earlier_release(key: str) -> dict[str, object]:
    kind, _, name = key.partition("/")
    area, field = ("machines", "subject") if kind == "machine_away" else ("cameras", "camera")
    return {"finding": {"kind": problem_of(kind)[0], "area": area, field: name}}
