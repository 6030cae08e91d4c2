"""Shows in Health that the messages of a notification rule do not arrive, until one does."""

from dataclasses import dataclass, field

from kilocam.alerts.notifications.rules import NotificationRule, delivery_failure
from kilocam.fleet import DocumentStore

_VALID_S = 86_400.0
"""Health shows a failed delivery for this time at most. The rule may have little to send, and its
next success may happen on another server."""


@dataclass(slots=True)
class DeliveryHealth:
    """Remembers the notification rules whose last message from this process has failed."""

    _failing: dict[str, dict[str, NotificationRule]] = field(default_factory=dict)

    def note(self, tenant: str, rule: NotificationRule, problem: str) -> None:
        """Note the result of an attempt; an empty `problem` is a success."""
        failing = self._failing.setdefault(tenant, {})
        earlier = failing.pop(rule.id, rule)
        if problem:
            failing[rule.id] = rule
            delivery_failure(tenant, rule).report(problem, valid_s=_VALID_S)
        # Health knows an alert by its name, which the alerts of several users may have.
        names = {each.name for each in failing.values()}
        for ended in (each for each in (earlier, rule) if each.name not in names):
            delivery_failure(tenant, ended).clear()

    async def forget_changed(self, tenant: str, documents: DocumentStore) -> None:
        """Clear the failures of notification rules that were changed or removed, on any server."""
        if not (failing := dict(self._failing.get(tenant, {}))):
            return
        stored = await documents.list(tenant, NotificationRule, list(failing))
        for rule in failing.values():
            if rule not in stored:
                self.note(tenant, rule, "")
