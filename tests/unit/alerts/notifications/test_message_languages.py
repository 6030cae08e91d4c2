"""A message has the language of its rule."""

from datetime import UTC

import pytest

from kilocam.alerts.notifications import Notification
from kilocam.alerts.notifications.message import compose_message


@pytest.mark.parametrize(
    ("language", "begins"),
    [("de", "Hund · nicht geprüft"), ("es", "Perro · sin comprobar"), ("xx", "Dog · not checked")],
)
def test_class_and_mark_are_translated(language, begins):
    notification = Notification(
        id=1,
        rule="r",
        kind="search",
        label="dog",
        camera="gate",
        at_us=0,
        count=1,
        event="",
        rule_name="r",
        not_checked=True,
    )
    assert compose_message(notification, "Gate", language, UTC).body == f"{begins} · Gate · 00:00"
