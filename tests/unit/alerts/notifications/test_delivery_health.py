"""What Health shows of alerts whose messages do not arrive."""

import pytest

from kilocam.alerts.notifications.delivery.health import DeliveryHealth
from kilocam.alerts.notifications.rules import NotificationRule
from kilocam.core.failures import current_failures


@pytest.fixture
def health(monkeypatch):
    monkeypatch.setattr("kilocam.core.failures._episodes", {})
    monkeypatch.setattr("kilocam.alerts.notifications.rules.FAILING_AFTER_S", 0)
    return DeliveryHealth()


def test_success_of_an_alert_with_the_same_name_ends_no_failure(health):
    ann, tom = (NotificationRule(id=e, owner=f"user/{e}", name="People") for e in ("ann", "tom"))
    health.note("default", ann, "ntfy did not take the message")
    health.note("default", tom, "")
    assert [each.subject for each in current_failures()] == ["alert People"]
    health.note("default", ann, "")
    assert current_failures() == []


def test_failure_ends_under_the_former_name_of_a_renamed_alert(health):
    rule = NotificationRule(id="ann", owner="user/ann", name="People")
    health.note("default", rule, "refused")
    health.note("default", rule.replace(name="Visitors"), "refused")
    assert [each.subject for each in current_failures()] == ["alert Visitors"]
