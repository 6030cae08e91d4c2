"""A rule that cannot fire is refused, or says so; administrators hear of faults from the start."""

from dataclasses import replace

import pytest
from testlib.clock import FakeClock
from tests.fakes.whole_api import GATE, T0, S, ok, refused_field
from tests.integration.alerts.health.test_health_overview import DEAD, report, start_server
from tests.integration.alerts.notifications.test_service import inbox, put_rule

from kilocam.core import now_us, parse_time
from kilocam.fleet.accounts import user_id

pytestmark = pytest.mark.asyncio
ZONE = {"kind": "zone", "polygon": [[0, 0], [1, 0], [1, 1], [0, 1]]}


async def listed(client, field):
    items = ok(await client.get("/v1/notification-rules"))["items"]
    return {each["name"]: each[field] for each in items}


async def test_zone_must_be_on_a_camera_of_the_rule(api):
    admin, ann = api.admin(), await api.user("Ann", role="operator")
    ben = await api.user("Ben", grants=[{"cameras": ["yard"]}])
    ok(await admin.put("/v1/cameras/gate/rules/door", json=ZONE))
    hedge = {"kind": "mask", "polygon": [[0.9, 0], [1, 0], [1, 0.1]]}
    ok(await admin.put("/v1/cameras/gate/rules/hedge", json=hedge))
    for client, rule in [
        (ann, {"zones": ["Entrance"]}),
        (ann, {"zones": ["door", "hedge"]}),
        (ann, {"zones": ["door"], "cameras": ["yard"]}),
        (ben, {"zones": ["door"]}),
    ]:
        assert refused_field(await put_rule(client, "wrong", **rule)) == "zones"
    assert ok(await ben.get("/v1/zones"))["items"] == []

    ok(await put_rule(ann, "front", zones=["door"], groups=["Front"]))
    ok(await put_rule(await api.user("Cem", role="viewer"), "other", zones=["door"]))
    assert ok(await ann.get("/v1/zones"))["items"] == [
        {"camera": "gate", "name": "door", "title": "door", "rules": ["front"], "other_rules": 1}
    ]
    assert await listed(ann, "last_fired") == {"front": None}
    await api.see()
    await inbox(api, ann)
    assert T0 <= parse_time((await listed(ann, "last_fired"))["front"]) <= T0 + 2 * S

    ok(await admin.delete("/v1/cameras/gate/rules/door"))
    paused = await put_rule(ann, "front", zones=["door"], groups=["Front"])
    assert ok(paused)["obstacle"] == "no_zone"


async def test_rule_says_why_it_cannot_fire(api):
    ann = await api.user("Ann", role="operator")
    ok(await ann.put("/v1/cameras/gate/rules/bay", json=ZONE | {"classes": ["vehicle"]}))
    await api.see()
    for name in ("dog", "person at gate"):
        ok(await ann.post("/v1/searches", json={"name": name, "query": name}))
    rules = {
        "cars": ({"zones": ["bay"], "classes": ["car"]}, None),
        "people": ({"zones": ["bay"], "classes": ["person"]}, "other_objects"),
        "group": ({"groups": ["Back"]}, "no_camera"),
        "camera": ({"trigger": "health", "cameras": ["Gate"]}, "no_camera"),
        "apart": (
            {"trigger": "search", "search": "person at gate", "cameras": ["yard"]},
            "no_camera",
        ),
        "dog": ({"trigger": "search", "search": "dog"}, "no_search"),
    }
    for name, (rule, _) in rules.items():
        ok(await put_rule(ann, name, **rule))
    ok(await ann.delete("/v1/searches/dog"))
    assert await listed(ann, "obstacle") == {name: why for name, (_, why) in rules.items()}


async def test_new_administrator_hears_of_faults_until_the_rule_is_removed(api):
    ann, ben = await api.user("Ann", role="admin"), await api.user("Ben", role="viewer")
    clock = FakeClock(now_us())
    service = replace(api.application.notifications, clock=clock)
    service.problems.read_report = start_server(api, clock).report
    report(api, {GATE: DEAD})
    for _ in range(2):
        await service.check_health("default")
        clock.advance(130 * S)
    assert await inbox(api, ann, "rule_name", "kind") == [("Something fails", "offline")]
    assert await listed(ben, "trigger") == {}

    ok(await ann.delete(f"/v1/notification-rules/faults-{user_id('Ann')}"))
    for name in ("Ann", "Ben"):
        ok(await api.admin().patch(f"/v1/users/{user_id(name)}", json={"role": "admin"}))
    assert await listed(ann, "user") == {"Something fails": user_id("Ben")}
