"""From a confirmed plan to alerts and messages. The tests choose what the vision model says."""

import asyncio
import json
from contextlib import aclosing
from dataclasses import replace
from datetime import datetime
from zoneinfo import ZoneInfo

import pytest
from testlib.sample_windows import VERSION, make_contribution, make_result
from tests.fakes.push_receiver import push_receiver
from tests.fakes.whole_api import GATE, T0, VAULT, YARD, S, ok, refused_field
from tests.integration.alerts.notifications.test_service import inbox, put_rule

from kilocam.alerts.notifications import NotificationRule
from kilocam.alerts.outputs.sources import AlertSource
from kilocam.api.routes.alert_stream import AlertStreamRoute
from kilocam.core import KilocamError, now_us
from kilocam.events import WindowWriter
from kilocam.events.visual_search.picture_checks.types import PictureModels
from kilocam.fleet import Role, load_camera_rules
from kilocam.fleet.access import Caller
from kilocam.fleet.accounts import user_id

pytestmark = pytest.mark.asyncio
HELMET = {"classes": ["person"], "words": ["with", "a", "helmet"]}
LEFT, RIGHT = (0.1, 0.4, 0.05, 0.1), (0.8, 0.4, 0.05, 0.1)
LEFT_HALF = [[0, 0], [0.5, 0], [0.5, 1], [0, 1]]


@pytest.fixture
def api_settings():
    return {"push": {"hosts": ["127.0.0.1"]}, "site": {"language": "de"}}


class ScriptedModel:
    def __init__(self):
        self.name, self.asked, self.answers = "scripted", [], asyncio.Queue()

    async def models(self):
        return PictureModels(vision=self.name)

    async def keep_loaded(self):
        pass

    async def check_event(self, _tenant, event, _description, _limit_s):
        self.asked.append(event)
        answer = await self.answers.get()
        if isinstance(answer, Exception):
            raise answer
        return answer


@pytest.fixture
def model(api, monkeypatch):
    scripted = ScriptedModel()
    for name in ("models", "keep_loaded", "check_event"):
        monkeypatch.setattr(type(api.application.alerts.judge), name, getattr(scripted, name))
    return scripted


async def confirm(client, name, timezone="", user="", **plan):
    given = {"name": name, "timezone": timezone, "user": user, "plan": {"intent": "alert", **plan}}
    return await client.post("/v1/alerts", json=given)


def soon():
    """A window after the alerts of a test are confirmed."""
    return (now_us() - T0) // (2 * S) + 300


async def until(condition):
    async with asyncio.timeout(60):
        while not await condition():
            await asyncio.sleep(0.01)


async def see(api, opened, window=None, *, key=GATE, box=RIGHT, score=0.5, **fields):
    found = make_contribution(opened, window or opened, key=key, score=score)
    found = replace(found, boxes=tuple(replace(each, box=box) for each in found.boxes), **fields)
    writer = WindowWriter(api.stores.database, VERSION, rules_of=load_camera_rules)
    await writer.write(make_result(window or opened, found, key=key))
    changed = (await api.stores.events.event(key.tenant, found.event_id)).changed
    await until(lambda: api.stores.events.changes(key.tenant, changed.before(changed.transaction)))
    return found.event_id


async def check(api, model, answer):
    model.answers.put_nowait(answer)
    assert await api.application.alerts.check_next("default")


async def let_pass(api, seconds):
    await api.stores.searches.catch_up("default")
    async with api.stores.database.for_tenant("default") as transaction:
        await transaction.execute(
            "update alert_check set due = due - t, ready = ready - t, queued = queued - t"
            " from make_interval(secs => $1) t",
            seconds,
        )


async def alerts(client, field="not_checked", after=0):
    items = ok(await client.get("/v1/alerts", params={"after": after}))["items"]
    return [(each["event"]["id"], each[field]) for each in items]


async def test_confirming_is_repeatable_and_removing_leaves_no_rule(api, model, monkeypatch):
    ann, ben = await api.user("Ann", role="operator"), await api.user("Ben", role="viewer")
    plan = {**HELMET, "hours": {"start": "22:00", "end": "06:00"}, "language": "es"}
    made = ok(await confirm(ann, "helmet", "Asia/Tokyo", **plan))
    assert ok(await confirm(ann, "helmet", "Asia/Tokyo", **plan))["rule"] == made["rule"]
    ok(await confirm(api.admin(), "helmet", "Asia/Tokyo", user_id("Ben"), **plan))
    assert ok(await confirm(api.admin(), "helmet", "Asia/Tokyo", **plan))["rule"] is None
    assert len(await api.audit("create_alert")) == 4
    [saved] = ok(await ben.get("/v1/searches"))["items"]
    assert (saved["description"], saved["timezone"]) == ("a person with a helmet", "Asia/Tokyo")

    [rule] = ok(await ann.get("/v1/notification-rules"))["items"]
    assert (rule["language"], rule["other_language"], rule["obstacle"]) == ("en", "es", None)
    for given, stored in (("en", ("en", "es")), ("de", ("de", ""))):
        rule = ok(await put_rule(ann, "own", language=given, other_language="es"))
        assert (rule["language"], rule["other_language"]) == stored
    assert ok(await put_rule(ann, "own"))["language"] == "de"
    assert refused_field(await put_rule(ann, "own", language="xx")) == "language"

    assert (await confirm(ben, "x", **HELMET)).status_code == 403
    assert (await confirm(ann, "x", user=user_id("Ben"), **HELMET)).status_code == 403
    assert "already" in (await confirm(ann, "helmet", classes=["dog"])).text
    model.name = ""
    for refused, why in (
        (HELMET, "models add smolvlm-256m"),
        ({}, "waits for"),
        ({"zones": ["lawn"]}, "lawn"),
        ({"cameras": ["vault"]}, "vault"),
        ({"classes": ["dragon"]}, "dragon"),
        ({"classes": ["speech"], "words": ["out"]}, "never"),
    ):
        answer = await confirm(ann, "x", language="en", **refused)
        assert (answer.status_code, why in answer.text) == (422, True), answer.text
    sentence = {"name": "x", "query": "tell me when a worker has no helmet after 10 pm"}
    assert "models add smolvlm-256m" in (await ann.post("/v1/searches", json=sentence)).text
    monkeypatch.setattr(NotificationRule, "MAX_COUNT", 3)
    assert (await confirm(ann, "x", classes=["dog"])).status_code == 422

    ok(await ann.delete("/v1/searches/helmet"))
    assert ok(await ann.get("/v1/searches"))["items"] == []
    rules = ok(await api.admin().get("/v1/notification-rules"))["items"]
    assert [each["id"] for each in rules] == ["own"]


async def test_mcp_offers_the_tool_to_operators_only(api):
    async def call(role, method, **params):
        token = await api.stores.fleet.tokens.create("default", role, actor="test")
        headers = {"Authorization": f"Bearer {token.secret}", "Accept": "application/json"}
        message = {"jsonrpc": "2.0", "id": 1, "method": method, "params": params}
        return ok(await api.client().post("/mcp", json=message, headers=headers))["result"]

    given = {"name": "dogs", "plan": {"intent": "alert", "classes": ["dog"]}}
    for role, writing in ((Role.VIEWER, []), (Role.OPERATOR, ["create_alert"])):
        tools = (await call(role, "tools/list"))["tools"]
        assert [e["name"] for e in tools if not e["annotations"]["readOnlyHint"]] == writing
        await call(role, "tools/call", name="create_alert", arguments=given)
        assert len(await api.stores.searches.list_searches("default")) == len(writing)


async def test_sentences_fire_for_their_own_events_only(api):
    admin, now = api.admin(), soon()
    sentences = {
        "Tell me when a red or blue car is at the gate": {"label": "car", "colours": ("blue",)},
        'Alert me if someone says "help me"': {"label": "speech", "text": "Please help me!"},
        "Notify me when someone mentions the police": {"label": "speech", "text": "Call police"},
        'Tell me when the car "ABC 123" comes': {"label": "car", "plate": "ABC 123"},
        "Let me know when a dog barks": {"label": "sound", "text": "barking"},
    }
    for sentence in sentences:
        answer = ok(await admin.post("/v1/ask", json={"question": sentence, "language": "en"}))
        assert not answer["refused"], answer["answer"]
        ok(await confirm(admin, sentence, **answer["plan"]))
    await see(api, now - 1, label="car", colours=("green",))
    await see(api, now - 2, label="dog")
    events = [await see(api, now + n, **each) for n, each in enumerate(sentences.values())]
    assert await alerts(admin, "search") == list(zip(events, sentences, strict=True))
    between = api.stores.searches.alerts_between
    span = ("default", T0 + (now + 1) * 2 * S, T0 + (now + 3) * 2 * S)
    assert [e.event.id for e in await between(*span, ["gate"], limit=9)] == [events[2], events[1]]
    assert await between(*span, ["yard"], limit=9) == ()


async def test_hours_are_those_of_the_alerts_time_zone(api):
    admin, now = api.admin(), soon()
    start, end = (
        f"{datetime.fromtimestamp(T0 // S + 2 * (now + n), ZoneInfo('Asia/Kolkata')):%H:%M}"
        for n in (60, 120)
    )
    for zone in ("Asia/Kolkata", "UTC"):
        ok(await confirm(admin, zone, zone, cameras=["gate"], hours={"start": start, "end": end}))
    await see(api, now, label="car")
    await see(api, now + 1)
    assert await alerts(admin) == []
    await see(api, now, now + 70, label="car", still=True)
    staying = await see(api, now + 1, now + 71)
    await see(api, now + 130)
    assert await alerts(admin, "search") == [(staying, "Asia/Kolkata")]


async def test_duration_fires_once_and_counts_one_visit_to_the_zone(api):
    ann, now, zone = await api.user("Ann", role="operator"), soon(), "/v1/cameras/gate/rules/bay"
    ok(await api.admin().put(zone, json={"kind": "zone", "polygon": LEFT_HALF}))
    ok(await confirm(ann, "anywhere", classes=["person"], min_seconds=5))
    ok(await confirm(ann, "bay", classes=["person"], zones=["bay"], min_seconds=5))
    counts = []
    for n, box in enumerate((LEFT, LEFT, RIGHT, LEFT, LEFT, LEFT, LEFT)):
        await see(api, now, now + n, box=box)
        counts.append(len(await alerts(ann)))
    assert counts == [0, 0, 1, 1, 1, 2, 2]
    ok(await api.admin().delete(zone))
    rules = ok(await ann.get("/v1/notification-rules"))["items"]
    assert [each["obstacle"] for each in rules] == [None, "no_zone"]


async def test_no_is_checked_again_only_for_better_pictures_and_twice_at_most(api, model):
    admin, now, checker = api.admin(), soon(), api.application.alerts
    ok(await confirm(admin, "helmet", **HELMET))
    for n, answer in enumerate((False, None, False)):
        await see(api, now, now + 2 * n, score=0.5 + n / 10)
        await let_pass(api, 10)
        await check(api, model, answer)
        await see(api, now, now + 2 * n + 1, score=0.1)
        await let_pass(api, 10)
        assert not await checker.check_next("default")
    await see(api, now, now + 6, score=0.9)
    await let_pass(api, 60)
    assert not await checker.check_next("default")

    entering = await see(api, now + 10)
    await api.stores.searches.catch_up("default")
    claimed = await checker.queue.claim("default")
    poor = await api.stores.events.event("default", entering)
    await see(api, now + 10, now + 11, score=0.9)  # while the first check runs
    assert await alerts(admin) == []
    await checker.queue.settle("default", claimed, poor, fits=False)
    await check(api, model, True)
    await let_pass(api, 3 * 86_400)
    assert await alerts(admin) == [(entering, False)]
    async with api.stores.database.for_tenant("default") as transaction:
        assert await transaction.fetchval("select count(*) from alert_check") == 0


async def test_unclear_first_picture_waits_for_a_better_one(api, model, monkeypatch):
    monkeypatch.setattr("kilocam.alerts.check_queue._UNCLEAR_S", 100)
    admin, now = api.admin(), soon()
    ok(await confirm(admin, "helmet", **HELMET))
    for n, answer in enumerate((None, False)):
        await see(api, now, now + n, score=0.5 + n / 10)
        await check(api, model, answer)
        assert await alerts(admin) == []
    await let_pass(api, 200)
    assert await alerts(admin) == []


async def test_failed_and_late_checks_are_marked_everywhere(api, model):
    ann, now = await api.user("Ann", role="admin"), soon()
    rule = ok(await confirm(ann, "helmet", **HELMET))["rule"]
    with push_receiver() as receiver:
        ok(await ann.post("/v1/push", json=receiver.subscription))
        chat = {"services": [receiver.chat], "language": "en"}
        ok(await put_rule(ann, rule, trigger="search", search="helmet", **chat))
        events = [await see(api, now)]
        await let_pass(api, 31)
        for n, answer in enumerate((None, KilocamError("the worker died"), True), 1):
            events.append(await see(api, now + n))
            await check(api, model, answer)
            await let_pass(api, 11)
        assert await inbox(api, ann, "not_checked", "count") == [(False, 1), (True, 3)]
        pushed = [receiver.decrypt(body)["body"] for _, body in receiver.received["/push"]]
        chats = [json.loads(body)["message"] for _, body in receiver.received["/chat"]]
    for texts in (pushed, chats):
        assert sorted("not checked" in each for each in texts) == [False, True]
    marks = [True, True, True, False]
    assert await alerts(ann) == list(zip(events, marks, strict=True))
    sent = await AlertSource(api.stores.searches, "default").read("0", 10)
    assert [each.body["not_checked"] for each in sent.items] == marks


async def test_check_of_a_dead_process_holds_up_nothing_and_gives_one_alert(api, model):
    ann, now, queue = await api.user("Ann", role="operator"), soon(), api.application.alerts.queue
    ok(await confirm(ann, "helmet", **HELMET))
    ok(await confirm(ann, "dogs", classes=["dog"]))
    person = await see(api, now)
    await api.stores.searches.catch_up("default")
    [lost] = filter(None, await asyncio.gather(*(queue.claim("default") for _ in range(3))))
    await see(api, now + 1, label="dog")
    assert await inbox(api, ann, "rule_name") == [("dogs",)]
    [(_, number)] = await alerts(ann, "id")
    async with api.stores.database.for_tenant("default") as transaction:
        await transaction.execute("update alert_check set ready = now()")  # the claim ends
    await check(api, model, True)
    await queue.settle("default", lost, model.asked[0], fits=False)
    readers = await asyncio.gather(*(alerts(ann, after=number) for _ in range(3)))
    assert readers == [[(person, False)]] * 3
    await see(api, now, now + 2, score=0.9)
    assert not await api.application.alerts.check_next("default")
    assert await inbox(api, ann, "rule_name", "count") == [("dogs", 1), ("helmet", 1)]


async def test_stream_gets_a_late_alert_while_no_event_changes(api, model, monkeypatch):
    monkeypatch.setattr("kilocam.api.routes.alert_stream.KEEPALIVE_S", 1000)
    ok(await confirm(await api.user("Ann", role="operator"), "helmet", **HELMET))
    await see(api, soon())
    stores = api.stores
    caller = Caller(tenant="default", principal=stores.users.principal("default", user_id("Ann")))
    route = AlertStreamRoute(stores.searches, stores.cameras, stores.feed, None)
    async with asyncio.timeout(60), aclosing(route._alerts(caller, 0)) as stream:
        assert "helmet" not in await anext(stream)
        await let_pass(api, 31)
        assert '"not_checked":true' in await anext(stream)


async def test_cameras_and_tenants_take_turns(api, model):
    now, checker = soon(), api.application.alerts
    for tenant in ("default", "other"):
        ok(await confirm(api.admin(tenant), "helmet", **HELMET))
    for n, key in enumerate((GATE, GATE, GATE, YARD, VAULT)):
        await see(api, now + n, key=key)
        await api.stores.searches.catch_up(key.tenant)

    async def both_want_the_model():
        return model.asked and checker._turn._waiters

    async def all_are_done():
        return len(await alerts(api.admin()) + await alerts(api.admin("other"))) == 5

    async with asyncio.TaskGroup() as tasks:
        running = tasks.create_task(checker.run())
        await until(both_want_the_model)
        for _ in range(5):
            model.answers.put_nowait(True)
        await until(all_are_done)
        running.cancel()
    cameras = [each.camera for each in model.asked]
    assert (sorted(cameras[:2]), cameras[2:]) == (["gate", "vault"], ["yard", "gate", "gate"])


async def test_viewer_learns_nothing_of_a_masked_picture(api, model):
    admin, ben, now = api.admin(), await api.user("Ben", role="viewer"), soon()
    ok(await confirm(admin, "helmet", user=user_id("Ben"), **HELMET))
    masked = await see(api, now, box=LEFT)
    await check(api, model, True)
    await see(api, now, now + 1, score=0.9)  # its best picture is outside the mask now
    shown = await see(api, now + 2)
    await check(api, model, True)
    ok(
        await admin.put(
            "/v1/cameras/gate/rules/next-door", json={"kind": "mask", "polygon": LEFT_HALF}
        )
    )
    assert await alerts(admin) == [(masked, False), (shown, False)]
    assert await alerts(ben) == [(shown, False)]
    assert await inbox(api, ben, "event_id", "count") == [(shown, 1)]
