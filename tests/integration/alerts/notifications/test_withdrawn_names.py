"""A message that waits for another attempt obeys the permission for names as it is then."""

from unittest.mock import AsyncMock

import pytest
from tests.fakes.known_people import know_people
from tests.fakes.whole_api import ok
from tests.integration.alerts.notifications.recognised_scenes import (
    BOB,
    PEOPLE,
    missing_models,
    show_face,
)
from tests.integration.alerts.notifications.test_alerts_in_words import see
from tests.integration.alerts.notifications.test_conditions import save, sql
from tests.integration.alerts.notifications.test_recognised import put_rules, receiver, told

from kilocam.events import EventsUnavailable

__all__ = ["missing_models", "receiver"]


@pytest.mark.asyncio
@pytest.mark.parametrize("has_event", [True, False])
async def test_retry_ends_with_the_permission(api, receiver, monkeypatch, has_event):
    ida, documents = await api.user("Ida", role="admin"), api.stores.fleet.documents
    await know_people(documents, "default", ["gate"], PEOPLE)
    ok(await save(ida, "bob", names=["Bob"]))
    chat = {"services": [receiver.chat]}
    await put_rules(
        ida,
        search={"trigger": "search", "search": "bob", **chat},
        known={"faces": ["known"], **chat},
        anybody={"classes": ["person"], **chat},
    )
    receiver.status["/chat"] = 500
    await show_face(api, await see(api, 0), "known", BOB)
    assert len(await told(api, ida)) == 3
    if not has_event:
        away = AsyncMock(side_effect=EventsUnavailable("away"))
        monkeypatch.setattr(api.stores.events, "event", away)
    for cameras, count in ((["gate"], 3), (["yard"], 1)):
        await know_people(documents, "default", cameras, PEOPLE)
        receiver.status["/chat"], receiver.received["/chat"] = 200, []
        await sql(api, "update notification set due = now(), reached = '{}'")
        await api.application.notifications.sender.send_due("default")
        assert len(receiver.received["/chat"]) == count
