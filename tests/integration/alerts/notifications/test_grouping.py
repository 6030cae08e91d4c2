"""Which events share a message, and which a mute or a schedule holds back."""

from datetime import UTC, datetime

import pytest
from tests.fakes.whole_api import GATE, T0, YARD, S, ok, refused_field
from tests.integration.alerts.notifications.test_service import inbox, put_rule

from kilocam.alerts.notifications.muted_cameras import set_muted
from kilocam.core import format_time, now_us

pytestmark = pytest.mark.asyncio


async def test_lesser_classes_neither_swallow_a_person_nor_keep_its_group_open(api):
    ann = await api.user("Ann", role="admin")
    ok(await put_rule(ann, "all", quiet_s=20))
    labels = {0: "car", 1: "truck", 2: "cat", 3: "bear", 4: "person", 9: "bicycle", 16: "person"}
    for window, label in labels.items():
        await api.see(YARD if label == "person" else GATE, window, label)
    expected = [("bear", 1), ("car", 2), ("cat", 1), ("person", 1), ("person", 2)]
    assert await inbox(api, ann, "label", "count") == expected
    rule = {"name": "all", "quiet_s": 20}
    assert ok(await ann.post("/v1/notification-previews", json={"rule": rule}))["messages"] == 5


async def test_unknown_thing_in_a_group_notifies_when_it_is_a_person(api):
    ann = await api.user("Ann", role="admin")
    ok(await put_rule(ann, "all", classes=["person", "car", "unknown"]))
    await api.see(YARD, 0, "car")
    await api.see(GATE, 1, "unknown")
    assert await inbox(api, ann, "label") == [("car",)]
    await api.see(GATE, 2, "person", opened_in=1)
    assert await inbox(api, ann, "label") == [("car",), ("person",)]


async def test_event_must_lie_in_a_range_of_the_schedule(api):
    ann = await api.user("Ann", role="admin")
    today = datetime.fromtimestamp(T0 // S, UTC).weekday()
    dusk = {"days": [(today + 3) % 7], "start": "sunset"}
    for name, day in {"in": today, "out": (today + 2) % 7}.items():
        schedule = {"ranges": [dusk, {"days": [day]}]}
        assert "18:00" in ok(await put_rule(ann, name, schedule=schedule, timezone="UTC"))["note"]
    await api.see()
    assert await inbox(api, ann, "rule_name") == [("in",)]


async def test_mute_ends_by_itself(api):
    ann = await api.user("Ann", role="admin")
    ok(await put_rule(ann, "all", quiet_s=0))
    path, end = "/v1/muted-cameras/gate", format_time(now_us() + 3600 * S)
    assert refused_field(await ann.put(path, json={"until": format_time(T0)})) == "until"
    ok(await ann.put(path, json={"until": end}))
    assert ok(await ann.get("/v1/muted-cameras"))["until"] == {"gate": end}
    await set_muted(api.stores.fleet.documents, "default", "gate", muted=True, until_us=T0 + 10 * S)
    assert ok(await ann.get("/v1/muted-cameras"))["items"] == []
    await api.see(window=0, label="car")  # it is matched only after the end
    await api.see(window=10)
    assert await inbox(api, ann, "label") == [("person",)]
