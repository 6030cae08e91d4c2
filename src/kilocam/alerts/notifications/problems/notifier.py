"""Decides when a problem has lasted long enough for a message, and when it is over."""

from collections import defaultdict
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass, field, replace

from kilocam.alerts.notifications.problems.findings import HealthFinding, HealthReport
from kilocam.alerts.notifications.problems.names import KINDS_OF_FAULTS
from kilocam.alerts.notifications.problems.notified import NotifiedProblem, NotifiedProblems, key_of
from kilocam.alerts.notifications.rules import NotificationRule, Occurrence, Presence
from kilocam.alerts.notifications.stored_rules import StoredRules
from kilocam.core.database import TenantDatabase
from kilocam.core.types.reported_status import OFFLINE_AFTER_US
from kilocam.core.units import MINUTE_US, SECOND_US
from kilocam.events.kinds.reported_events import FAULT_LABELS
from kilocam.fleet import DocumentStore, FleetUnavailable, Principal, tenant_transaction
from kilocam.fleet.accounts import UserDirectory

_PATIENCE_US = OFFLINE_AFTER_US
"""A problem must last this time for a message, and be gone this time to count as over."""
_GENERAL_PATIENCE_US = 2 * MINUTE_US
"""For a notification rule that names no kind and no camera, a problem must last this time. A
restart or an update heals within it."""
_URGENT = frozenset({"covered", "black", "frozen", "moved", "out_of_focus", "not_stored"})
"""Problems that every rule reports after the short wait: somebody may be tampering with a camera,
or footage is about to be lost."""
_FAILURE_GONE_US = 150 * SECOND_US
"""A process's failure must be gone this time to count as over: after a restart, the process reports
it again only after a minute of attempts."""
_SPACE_GONE_US = 15 * MINUTE_US
"""A lack of disk space must be gone this time to count as over: after a start, the forecast needs
minutes until it warns again."""
_MAX_GONE_US = 30 * MINUTE_US


@dataclass(slots=True)
class _TenantState:
    """This server's timers for a tenant's problems. A server that takes over starts them anew."""

    since_us: int = 0
    gone_us: dict[tuple[str, str], int] = field(default_factory=dict)
    """By rule id and problem key: since when a notified problem has no longer been found."""
    outage_us: tuple[int, int] = (0, 0)
    """The first and the last time at which the database did not answer."""


class ProblemNotifier:
    """Notifies users of the problems that Health shows them, by their rules of trigger `health`.

    Attributes:
        read_report: gives the findings for a tenant; set it once the checks exist.
    """

    def __init__(
        self,
        database: TenantDatabase,
        users: UserDirectory,
        rules: StoredRules,
        on_news: Callable[[str], None],
    ) -> None:
        self._rules = rules
        self._database = database
        self._documents = DocumentStore(database)
        self._users = users
        self._on_news = on_news
        self._states = defaultdict[str, _TenantState](_TenantState)
        self.read_report: Callable[[str], Awaitable[HealthReport]]

    async def check(self, tenant: str, now_us: int, is_checker: Callable[[], bool]) -> None:
        """Notify of problems that began or ended; call it every few seconds on each API server."""
        state = self._states[tenant]
        state.since_us = state.since_us or now_us
        first_us, last_us = state.outage_us
        is_recent = now_us - last_us <= _PATIENCE_US
        try:
            rules = await self._health_rules(tenant)
        except FleetUnavailable:
            state.outage_us = first_us if is_recent else now_us, now_us
            raise
        if not is_checker():
            state.gone_us = {}
            return
        findings = [*(await self.read_report(tenant)).findings] if rules else []
        if is_recent and last_us - first_us >= _PATIENCE_US:  # only now can it be stored
            findings.append(HealthFinding(kind="database_away", area="database", since_us=first_us))
        report, presence = HealthReport(findings), await self._documents.get_or(tenant, Presence())
        gone_us: dict[tuple[str, str], int] = {}
        async with tenant_transaction(self._database, tenant) as transaction:
            notified = NotifiedProblems(transaction, tenant)
            await notified.load([rule.id for rule in rules], now_us)
            for rule in rules:
                user = self._users.principal(tenant, rule.user)
                if not user or not self._is_active(tenant, rule, presence, now_us):
                    continue
                await self._notify_starts(notified, rule, report.shown_to(user), user, now_us)
                for key, each in notified.by_rule[rule.id].items():
                    if not each.is_over and not report.may_last(each.finding):
                        gone_us[rule.id, key] = state.gone_us.get((rule.id, key), now_us)
                await self._notify_ends(notified, rule, gone_us, user, now_us)
        state.gone_us = gone_us
        if notified.has_news:
            self._on_news(tenant)

    async def add_faults(self, tenant: str, found: Sequence[Occurrence]) -> None:
        """Notify of urgent fault events at once: Health could miss a briefly covered lens."""
        faults = [
            HealthFinding(
                kind=e.kind, area="cameras", camera=e.camera, event=e.event.id, since_us=e.at_us
            )
            for e in sorted(found, key=lambda each: each.at_us)
            if e.is_fault and e.event
        ]
        if not faults or not (rules := await self._health_rules(tenant)):
            return
        presence = await self._documents.get_or(tenant, Presence())
        async with tenant_transaction(self._database, tenant) as transaction:
            notified = NotifiedProblems(transaction, tenant)
            await notified.load()
            for rule in rules:
                if user := self._users.principal(tenant, rule.user):
                    active = [
                        e
                        for e in faults
                        if self._is_active(tenant, rule, presence, e.since_us or 0)
                        and _is_urgent(rule, e)
                    ]
                    await notified.begin(rule, self._wanted(rule, user, active))
        self._on_news(tenant)

    async def _notify_starts(
        self,
        notified: NotifiedProblems,
        rule: NotificationRule,
        shown: Sequence[HealthFinding],
        user: Principal,
        now_us: int,
    ) -> None:
        watched_us = self._states[user.tenant].since_us
        lasting, soon = list[HealthFinding](), list[HealthFinding]()
        for each in self._wanted(rule, user, shown):
            if each.is_problem and not notified.is_open(rule, each):
                patience_us = _PATIENCE_US if _is_urgent(rule, each) else _GENERAL_PATIENCE_US
                has_lasted = now_us - max(each.since_us or 0, watched_us) >= patience_us
                (lasting if has_lasted else soon).append(replace(each, since_us=now_us))
        await notified.begin(rule, lasting, soon)

    async def _notify_ends(
        self,
        notified: NotifiedProblems,
        rule: NotificationRule,
        gone_us: dict[tuple[str, str], int],
        user: Principal,
        now_us: int,
    ) -> None:
        ended, soon = dict[str, NotifiedProblem](), []
        for key, each in notified.by_rule[rule.id].items():
            if now_us - gone_us.get((rule.id, key), now_us) >= _needed_pause_us(each):
                ended[key] = each.model_copy(update={"is_over": True, "at_us": now_us})
            elif (rule.id, key) in gone_us:
                soon.append(each.finding)
        if ended:  # since the start, the user may have lost a permission, or changed the rule
            await notified.remember(rule, ended)
            shown = HealthReport([each.finding for each in ended.values()]).shown_to(user)
            keys = {key_of(each) for each in self._wanted(rule, user, shown)}
            await notified.notify(rule, {key: e for key, e in ended.items() if key in keys}, soon)

    async def _health_rules(self, tenant: str) -> list[NotificationRule]:
        rules = (each.condition for each in (await self._rules.load(tenant)).all)
        return [rule for rule in rules if rule.trigger == "health"]

    def _is_active(
        self, tenant: str, rule: NotificationRule, presence: Presence, at_us: int
    ) -> bool:
        return rule.is_active(at_us, presence) and rule.is_in_hours(at_us, self._users.zone(tenant))

    def _wanted(
        self, rule: NotificationRule, user: Principal, findings: Sequence[HealthFinding]
    ) -> list[HealthFinding]:
        """The findings that a notification rule asks for and its user may see.

        A rule for certain cameras gets a problem without a camera only if it names that kind.
        """
        faults = {*rule.faults, *(each for each in rule.classes if each in FAULT_LABELS)}
        kinds = {*rule.problems, *(kind for e in faults for kind in KINDS_OF_FAULTS.get(e, (e,)))}
        return [
            each
            for each in findings
            if (not kinds or each.kind in kinds) and (not each.camera or user.sees(each.camera))
            if rule.covers(each.camera, self._users.groups(user.tenant, each.camera))
            or (not each.camera and each.kind in rule.problems)
        ]


def _is_urgent(rule: NotificationRule, finding: HealthFinding) -> bool:
    """Whether a problem gets the short wait: it is urgent, or the rule names kinds or cameras."""
    is_chosen = rule.problems or rule.faults or rule.classes or rule.cameras or rule.groups
    return bool(is_chosen) or finding.kind in _URGENT


def _needed_pause_us(notified: NotifiedProblem) -> int:
    """How long a problem must be gone to count as over; four times longer after each return."""
    usual_us = _FAILURE_GONE_US if notified.finding.is_failure else _PATIENCE_US
    if notified.finding.kind == "short_of_space":
        usual_us = _SPACE_GONE_US
    return min(usual_us << 2 * notified.returns, _MAX_GONE_US)
