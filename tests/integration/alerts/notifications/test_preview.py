"""A rule tells how often it would have fired, and follows a renamed zone."""

import pytest
from tests.fakes.whole_api import T0, YARD, S, ok
from tests.integration.alerts.notifications.test_rule_targets import ZONE
from tests.integration.alerts.notifications.test_service import inbox, put_rule

from kilocam.alerts.notifications import preview

pytestmark = pytest.mark.asyncio


async def test_preview_counts_what_the_rule_sends_of_the_cameras_of_its_user(api, monkeypatch):
    ann = await api.user("Ann", role="operator")
    ben = await api.user("Ben", grants=[{"cameras": ["yard"]}])
    ok(await ann.post("/v1/searches", json={"name": "cars", "query": "car"}))
    rules = {
        "grouped": {},
        "apart": {"per_camera": True},
        "each": {"quiet_s": 0},
        "front": {"quiet_s": 0, "groups": ["Front"], "classes": ["person"]},
        "nowhere": {"groups": ["Back"]},
        "searched": {"trigger": "search", "search": "cars"},
    }
    for name, rule in rules.items():
        ok(await put_rule(ann, name, **rule))
    await api.see()
    await api.see(YARD, 1)
    await api.see(window=2, label="car")
    await inbox(api, ann)
    sent = [each["rule_name"] for each in ok(await ann.get("/v1/notifications"))["items"]]
    monkeypatch.setattr(api.application.notifications.clock, "wall_us", lambda: T0 + 600 * S)

    async def ask(client, **rule):
        given = {"rule": {"name": "new", **rule}}
        return ok(await client.post("/v1/notification-previews", json=given))

    counts = [(await ask(ann, **rule))["messages"] for rule in rules.values()]
    assert counts == [sent.count(name) for name in rules] == [1, 2, 3, 1, 0, 1]
    early, late = (f"{hour}:{(T0 // S // 60 + 22) % 60:02}" for hour in (10, 22))  # not at T0
    halves = ({"start": early, "end": late}, {"start": late, "end": early})
    assert sum([(await ask(ann, quiet_s=0, hours=each))["messages"] for each in halves]) == 3
    corner = {"polygon": [[0.9, 0], [1, 0], [1, 0.05]]}
    for zone, count in ((ZONE, 2), (ZONE | corner, 0)):  # drawn after the events
        ok(await ann.put("/v1/cameras/gate/rules/door", json=zone))
        assert (await ask(ann, quiet_s=0, zones=["door"]))["messages"] == count
    monkeypatch.setattr("kilocam.alerts.past._PAGE", 2)
    monkeypatch.setattr(preview, "_MAX_EVENTS", 2)
    assert (await ask(ann))["since"]
    whole = {"messages": 1, "since": None, "warning": "", "silent_regions": []}
    assert await ask(ben, quiet_s=0) == whole


async def test_renamed_zone_keeps_its_alerts_and_events_and_is_found_by_its_title(api):
    ann, path = await api.user("Ann", role="operator"), "/v1/cameras/gate/rules/door"
    assert ok(await ann.put(path, json=ZONE))["title"] == "door"
    ok(await put_rule(ann, "front", zones=["door"]))
    event = await api.see()
    await api.see(YARD)
    ok(await ann.put(path, json=ZONE | {"title": "Shop (Entrance"}))
    again = ok(await ann.put(path, json=ZONE))
    assert (again["title"], again["version"]) == ("Shop (Entrance", 1)
    [zone] = ok(await ann.get("/v1/zones"))["items"]
    assert (zone["title"], zone["rules"]) == ("Shop (Entrance", ["front"])
    assert len(await inbox(api, ann)) == 1
    found = ok(await ann.post("/v1/search", json={"query": "person in the Shop Entrance"}))
    assert [each["event_id"] for each in found["items"]] == [event]
    line = {"kind": "line", "line": [[0.5, 0], [0.5, 1]]}
    for name, title in (("one", "Big Barrier"), ("two", "Turnstile")):
        ok(await ann.put(f"/v1/cameras/gate/rules/{name}", json=line | {"title": title}))
    asked = await ann.post("/v1/ask", json={"question": "how many people crossed big barrier?"})
    assert '"rule":"one"' in asked.text, asked.text
    ok(await ann.delete(path))
    assert "removed the rule “Shop (Entrance”" in (await api.audit())[0]["sentence"]
    assert ok(await ann.put(path, json=ZONE))["title"] == "door"
