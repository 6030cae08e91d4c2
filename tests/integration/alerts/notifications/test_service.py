"""From events and faults to the inbox, to a phone and to a chat."""

import base64
import json

import pytest
from tests.fakes.push_receiver import push_receiver
from tests.fakes.whole_api import GATE, T0, YARD, ok, refused_field

from kilocam.core import format_time, now_us
from kilocam.core.failures import current_failures
from kilocam.fleet.accounts import user_id

pytestmark = pytest.mark.asyncio


@pytest.fixture
def api_settings():
    return {"push": {"hosts": ["127.0.0.1"]}, "http": {"public_url": "https://cams.example.org"}}


@pytest.fixture
def receiver():
    with push_receiver() as server:
        yield server


async def put_rule(client, name, **rule):
    """A rule that applies from `T0` on, where the events of the tests are."""
    given = {"name": name, "paused_until": format_time(T0), **rule}
    return await client.put(f"/v1/notification-rules/{name}", json=given)


async def inbox(api, client, *fields):
    await api.application.notifications.check_events("default")
    await api.application.notifications.sender.send_due("default")
    items = ok(await client.get("/v1/notifications"))["items"]
    return sorted(tuple(each[field] for field in fields) for each in items)


async def test_only_matching_rules_notify(api):
    ann = await api.user("Ann", role="admin")
    ok(
        await ann.put(
            "/v1/cameras/gate/rules/door",
            json={"kind": "zone", "polygon": [[0, 0], [1, 0], [1, 1], [0, 1]]},
        )
    )
    lawn = {"kind": "zone", "polygon": [[0, 0], [1, 0], [1, 1]]}
    ok(await ann.put("/v1/cameras/yard/rules/lawn", json=lawn))
    for query in ("person", "dog"):
        ok(await ann.post("/v1/searches", json={"name": query, "query": query}))
    ok(await ann.put("/v1/mode", json={"mode": "away"}))
    pairs = {
        "classes": (["person"], ["vehicle"]),
        "cameras": (["gate"], ["yard"]),
        "groups": (["Front"], ["Back"]),
        "zones": (["door"], ["lawn"]),
        "mode": ("away", "home"),
        "paused_until": (format_time(T0), format_time(now_us())),
        "search": ("person", "dog"),
    }
    for field, values in pairs.items():
        for name, value in zip((field, f"not-{field}"), values, strict=True):
            ok(
                await put_rule(
                    ann, name, trigger="search" if field == "search" else "event", **{field: value}
                )
            )
    await api.see()
    assert await inbox(api, ann, "rule_name") == [(name,) for name in sorted(pairs)]


async def test_one_visitor_is_one_message_for_each_user_who_may_see_it(api):
    ann, ben = (
        await api.user("Ann", role="viewer"),
        await api.user("Ben", grants=[{"cameras": ["yard"]}]),
    )
    ok(await put_rule(ann, "ann"))
    ok(await put_rule(ben, "ben"))
    assert (await put_rule(ben, "ann")).status_code == 404
    await api.see(GATE, 0)
    assert await inbox(api, ann, "count") == [(1,)]
    await api.see(GATE, 1, opened_in=0)
    await api.see(YARD, 5)
    await api.see(GATE, 100)  # after more than two quiet minutes
    assert await inbox(api, ann, "camera", "count") == [("gate", 1), ("gate", 2)]
    ok(await ann.post("/v1/notifications/acknowledge", json={"ids": list(range(10))}))
    assert await inbox(api, ann, "acknowledged") == [(True,), (True,)]
    assert await inbox(api, ben, "camera", "count", "acknowledged") == [("yard", 1, False)]


async def test_phone_and_chat_get_picture_and_link_and_a_failure_is_retried(api, receiver, caplog):
    ann = await api.user("Ann", role="admin")
    ok(await ann.post("/v1/push", json=receiver.subscription))
    rule = ok(await put_rule(ann, "door", services=[receiver.chat], language="de"))
    receiver.status["/chat"] = 503
    await api.see(label="dog")
    [(problem,)] = await inbox(api, ann, "problem")
    assert "JSON" in problem
    receiver.status["/chat"] = 200
    async with api.stores.database.for_tenant("default") as transaction:
        assert (
            await transaction.execute("update notification set due = now() where due is not null")
            == 1
        )
    assert await inbox(api, ann, "problem") == [("",)]

    [(headers, body)] = receiver.received["/push"]
    assert headers["Authorization"].endswith(ok(await ann.get("/v1/push"))["key"])
    pushed, chat = receiver.decrypt(body), json.loads(receiver.received["/chat"][-1][1])
    assert pushed["body"].startswith("Hund · gate")
    assert (await ann.get(pushed["picture"])).headers["content-type"] == "image/jpeg"
    assert chat["message"].endswith(f"https://cams.example.org{pushed['link']}")
    assert base64.b64decode(chat["attachments"][0]["base64"]).startswith(b"\xff\xd8")
    assert "hidden" not in f"{rule} {caplog.text} {await api.audit()}"


async def test_refusing_phone_is_reported_and_disabled_user_gets_nothing(api, receiver):
    ann, test = await api.user("Ann", role="viewer"), "/v1/notification-rules/door/test"
    ok(await put_rule(ann, "door"))
    ok(await ann.post("/v1/push", json=receiver.subscription))
    receiver.status["/push"] = 410
    assert "refuses" in ok(await ann.post(test))["problem"]
    assert ok(await ann.post(test)) == {"reached": 0, "problem": ""}
    ok(await ann.post("/v1/push", json=receiver.subscription))
    ok(await api.admin().patch(f"/v1/users/{user_id('Ann')}", json={"enabled": False}))
    await api.see()
    await inbox(api, api.admin())
    assert len(receiver.received["/push"]) == 1


async def test_unsuitable_receivers_are_refused_at_their_field(api, receiver):
    ann, ben = await api.user("Ann", role="admin"), await api.user("Ben", role="operator")
    for change in ({"endpoint": f"https://localhost:{receiver.server_port}/"}, {"p256dh": "AAAA"}):
        assert (
            refused_field(await ben.post("/v1/push", json=receiver.subscription | change))
            == "endpoint"
        )
    assert (await put_rule(ben, "door", services=[receiver.chat])).status_code == 403
    for url in ("nonsense", "syslog://", f"{receiver.chat}&%74emplate=notes.txt"):
        assert refused_field(await put_rule(ann, "door", services=[url])) == "services"


async def test_late_event_has_its_own_message_and_the_inbox_goes_with_its_user(api):
    ann = await api.user("Ann", role="viewer")
    ok(await put_rule(ann, "door"))
    await api.see(GATE, 200)
    await inbox(api, ann)
    await api.see(YARD, 0)
    assert await inbox(api, ann, "camera") == [("gate",), ("yard",)]
    ok(await api.admin().delete(f"/v1/users/{user_id('Ann')}"))
    assert await inbox(api, await api.user("Ann", role="viewer")) == []


async def test_receiver_that_fails_is_in_health_until_it_works(api, receiver, monkeypatch):
    monkeypatch.setattr("kilocam.alerts.notifications.rules.FAILING_AFTER_S", 0)
    ann = await api.user("Ann", role="admin")
    ok(await put_rule(ann, "porch", services=[receiver.chat]))
    await api.see()
    for status, tenants in ((503, ["default"]), (200, [])):
        receiver.status["/chat"] = status
        async with api.stores.database.for_tenant("default") as transaction:
            await transaction.execute("update notification set due = now() where due is not null")
        await inbox(api, ann)
        assert [each.tenant for each in current_failures() if "porch" in each.subject] == tenants
