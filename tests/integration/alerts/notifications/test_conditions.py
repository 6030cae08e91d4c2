"""Every field of a condition works in rules, saved searches and previews, and ends with them."""

import asyncio
from dataclasses import replace

import pytest
from tests.fakes.push_receiver import push_receiver
from tests.fakes.whole_api import YARD, ok, refused_field
from tests.integration.alerts.notifications.test_alerts_in_words import (
    HELMET,
    LEFT_HALF,
    alerts,
    check,
    confirm,
    model,
    see,
    soon,
    until,
)
from tests.integration.alerts.notifications.test_service import inbox, put_rule

from kilocam.alerts import matcher
from kilocam.alerts.condition import Condition
from kilocam.alerts.match import Check
from kilocam.alerts.notifications.rules import may_notify
from kilocam.alerts.notifications.stored_rules import _search_rule_id
from kilocam.core import format_time, now_us
from kilocam.core.failures import TASK_FAILING, LastingFailure, current_failures
from kilocam.core.units import HOUR_US
from kilocam.fleet.accounts import user_id

__all__ = ["model"]
pytestmark = pytest.mark.asyncio
LINE = {"kind": "line", "line": [[0.5, 0], [0.5, 1]]}


async def save(client, name, **condition):
    return await client.post("/v1/searches", json={"name": name, "condition": condition})


async def preview(client, **rule):
    given = {"rule": {"name": "new", "quiet_s": 0, **rule}}
    return ok(await client.post("/v1/notification-previews", json=given))["messages"]


async def sql(api, statement):
    async with api.stores.database.for_tenant("default") as transaction:
        return await transaction.fetch(statement)


def failure_of(name):
    return " ".join(each.detail for each in current_failures() if each.subject.endswith(name))


async def test_rule_search_and_preview_find_the_same_events(api):
    ann = await api.user("Ann", role="admin")
    ok(
        await ann.put(
            "/v1/plate-lists/staff", json={"name": "S", "entries": [{"plate": "AB 1234"}]}
        )
    )
    conditions = {
        "stays": ({"plates": "unlisted", "min_seconds": 5}, ["stranger"]),
        "staff": ({"plates": "listed", "plate_lists": ["staff"]}, ["staff"]),
        "plate": ({"plate": "xy-9876"}, ["stranger", "passing"]),
        "colour": ({"colours": ["red", "green"], "classes": ["vehicle"]}, ["staff"]),
        "words": ({"words": ["help or fire", "please"]}, ["cry"]),
        "phrase": ({"phrases": ["Help me ("]}, ["cry"]),
        "others": ({"excluded_classes": ["vehicle"]}, ["dog"]),
        "group": ({"groups": ["Front"], "any_event": True, "excluded_classes": ["car"]}, ["cry"]),
    }
    for name, (condition, _) in conditions.items():
        ok(await put_rule(ann, name, quiet_s=0, **condition))
        assert ok(await save(ann, name, **condition))["condition"].items() >= condition.items()
    events = {
        "staff": await see(api, 1, label="car", plate="AB 1234", colours=("red",)),
        "stranger": await see(api, 2, label="car", plate="XY 9876", colours=("blue",)),
        "passing": await see(api, 3, label="car", plate="XY 9876"),
        "cry": await see(api, 4, label="speech", text="Please help me!"),
        "other": await see(api, 5, key=YARD, label="speech", text="help"),
        "dog": await see(api, 6, key=YARD, label="dog"),
    }
    assert ("stays",) not in await inbox(api, ann, "rule_name")
    await see(api, 2, 7, label="car")
    wanted = sorted((events[e], name) for name, (_, found) in conditions.items() for e in found)
    assert await inbox(api, ann, "event_id", "rule_name") == wanted
    assert sorted(await alerts(ann, "search")) == wanted
    for name, (condition, found) in conditions.items():
        ok(await save(ann, f"new {name}", **condition))
        searched = await preview(ann, trigger="search", search=f"new {name}")
        assert (await preview(ann, **condition), searched) == (len(found), len(found)), name
    ok(await ann.delete("/v1/notification-rules/staff"))
    assert (await ann.delete("/v1/plate-lists/staff")).status_code == 409


async def test_rule_tells_no_plate_and_no_caption_behind_a_mask(api):
    admin, ben = api.admin(), await api.user("Ben", role="viewer")
    ann = await api.user("Ann", role="admin")
    ok(await admin.put("/v1/cameras/gate/rules/left", json={"kind": "mask", "polygon": LEFT_HALF}))
    rules = {"plate": {"plate": "AB 1234"}, "words": {"words": ["ladder"]}, "all": {}}
    for name, rule in rules.items():
        ok(await put_rule(ben, name, **rule))
        ok(await put_rule(ann, f"ann-{name}", **rule))
    await see(api, 1, box=(0.45, 0.4, 0.1, 0.1), label="car", plate="AB 1234")
    async with api.stores.database.for_tenant("default") as transaction:
        [row] = await transaction.fetch("delete from event returning to_jsonb(event) as fields")
        caption = {"description": "a ladder", "words": "car a ladder"}
        await transaction.execute(
            "insert into event (tenant, id, start, ends, best, camera, class, still, score, box,"
            " plate, description, words) select tenant, id, start, ends, best, camera, class,"
            " still, score, box, plate, description, words"
            " from jsonb_populate_record(null::event, $1)",
            row["fields"] | caption,
        )

    await until(lambda: inbox(api, ann, "rule_name"))
    assert await inbox(api, ann, "rule_name") == [("ann-all",)]
    assert await inbox(api, ben, "rule_name") == [("all",)]
    assert [await preview(ben, **each) for each in rules.values()] == [0, 0, 1]


async def test_colour_in_words_counts_although_the_caption_is_hidden(api):
    event = await api.stores.events.event("default", await see(api, 1, colours=("red",)))
    captioned = replace(event, description="a ladder")
    assert may_notify(Condition(words=("blue or red",)), captioned, event)
    assert not may_notify(Condition(words=("red", "ladder")), captioned, event)


async def test_description_of_a_rule_is_checked_until_the_rule_or_its_user_goes(api, model):
    ann, ben = await api.user("Ann", role="operator"), await api.user("Ben", role="viewer")
    helmet, now = {"classes": ["person"], "description": "a helmet", "quiet_s": 0}, soon()
    assert (await put_rule(ben, "helmet", **helmet)).status_code == 403
    model.name = ""
    assert refused_field(await put_rule(ann, "helmet", **helmet)) == "description"
    model.name = "scripted"
    ok(await put_rule(ann, "helmet", **helmet))
    events = []
    for n, answer in enumerate((False, True)):
        events.append(await see(api, now + n))
        assert await inbox(api, ann) == []
        await check(api, model, answer)
    assert await inbox(api, ann, "kind", "event_id") == [("event", events[1])]
    assert await alerts(ann) == ok(await ann.get("/v1/searches"))["items"] == []

    await see(api, now + 2)
    await api.stores.searches.catch_up("default")
    ok(await ann.delete("/v1/notification-rules/helmet"))
    for table in ("saved_search", "alert", "alert_check"):
        assert await sql(api, f"select from {table}") == []
    ok(await put_rule(ann, "helmet", **helmet))
    ok(await api.admin().delete(f"/v1/users/{user_id('Ann')}"))
    await api.application.notifications.check_events("default")
    assert await sql(api, "select from saved_search") == []


async def test_paused_rule_checks_no_pictures_until_its_pause_ends(api, model, monkeypatch):
    ann = await api.user("Ann", role="operator")
    helmet, end_us = {"classes": ["person"], "description": "a helmet"}, now_us() + HOUR_US
    ok(await put_rule(ann, "helmet", **helmet))
    ok(await put_rule(ann, "helmet", **helmet, paused_until=format_time(end_us)))
    await see(api, soon())
    assert await inbox(api, ann) == await sql(api, "select from alert_check") == []
    monkeypatch.setattr("kilocam.alerts.notifications.rules.now_us", lambda: end_us)
    await api.application.notifications.check_events("default")
    await see(api, soon() + 1)
    await api.stores.searches.catch_up("default")
    assert len(await sql(api, "select from alert_check")) == 1


async def test_viewer_cannot_remove_a_search_by_a_rule_that_owns_it(api):
    ann, ben = await api.user("Ann", role="admin"), await api.user("Ben", role="viewer")
    ok(await save(ann, "dogs", classes=["dog"]))
    id_ = _search_rule_id(f"user/{user_id('Ben')}", "dogs")
    owning = {"trigger": "search", "search": "dogs"}
    assert (await put_rule(ben, id_, **owning)).status_code == 403
    ok(await put_rule(ben, id_))
    assert (await put_rule(ben, id_, **owning)).status_code == 403
    ok(await put_rule(ann, id_, user=user_id("Ben"), **owning))
    ok(await put_rule(ben, id_, quiet_s=5, **owning))


async def test_removed_rule_leaves_health(api):
    ann = await api.user("Ann", role="admin")
    ok(await put_rule(ann, "dead"))
    LastingFailure(TASK_FAILING, "outputs", "alert dead", tenant="default", after_s=0).report(
        "no answer", valid_s=3600
    )
    assert failure_of("alert dead") == "no answer"
    ok(await ann.delete("/v1/notification-rules/dead"))
    assert failure_of("alert dead") == ""


async def test_alert_in_words_loses_its_search_with_its_last_receiver(api, model):
    ann, ben = await api.user("Ann", role="operator"), await api.user("Ben", role="operator")
    ok(await ann.post("/v1/searches", json={"name": "dogs", "query": "dog"}))
    ok(await put_rule(ann, "dogs", trigger="search", search="dogs"))
    ok(await ann.delete("/v1/notification-rules/dogs"))
    edited = ok(await confirm(ann, "cats", classes=["cat"]))["rule"]
    ok(await put_rule(ann, edited, classes=["cat"]))
    rules = {each: ok(await confirm(each, "helmet", **HELMET))["rule"] for each in (ann, ben)}
    await see(api, soon())
    await api.stores.searches.catch_up("default")
    left = []
    for client, rule in rules.items():
        ok(await client.delete(f"/v1/notification-rules/{rule}"))
        names = [each["name"] for each in ok(await ann.get("/v1/searches"))["items"]]
        left.append((names, len(await sql(api, "select from alert_check"))))
    assert left == [(["dogs", "helmet"], 1), (["dogs"], 0)]


async def test_waiting_message_ends_with_its_rule(api):
    ann = await api.user("Ann", role="admin")
    with push_receiver() as receiver:
        ok(await put_rule(ann, "door", services=[receiver.chat]))
        receiver.status["/chat"] = 503
        await api.see()
        await inbox(api, ann)
    assert len(await sql(api, "select from notification where due is not null")) == 1
    ok(await ann.delete("/v1/notification-rules/door"))
    assert await sql(api, "select from notification where due is not null") == []


async def test_drawn_rule_must_be_on_a_camera_of_the_alert(api):
    ann = await api.user("Ann", role="operator")
    ok(await ann.put("/v1/cameras/gate/rules/way", json=LINE))
    ok(await ann.put("/v1/cameras/gate/rules/bay", json={"kind": "zone", "polygon": LEFT_HALF}))
    for wrong, field in (
        ({"rules": ["other"]}, "rules"),
        ({"rules": ["way"], "cameras": ["yard"]}, "rules"),
        ({"rules": ["bay"], "direction": "left_to_right"}, "direction"),
        ({"words": ["the"]}, "words"),
    ):
        assert refused_field(await put_rule(ann, "x", **wrong)) == field
        assert refused_field(await save(ann, "x", **wrong)) == field
    assert refused_field(await save(ann, "x", absence={"by": "09:00"})) == "absence"
    rule = {"rules": ["way"], "direction": "left_to_right"}
    assert ok(await put_rule(ann, "in", **rule))["obstacle"] is None
    ok(await ann.delete("/v1/cameras/gate/rules/way"))
    assert ok(await put_rule(ann, "in", **rule))["obstacle"] == "no_zone"


async def test_condition_of_a_later_release_is_refused_and_reported(api):
    ann = await api.user("Ann", role="admin")
    later = {"moods": '{"moods": ["Eve"]}', "empty": '{"moods": []}', "version": '{"version": 2}'}
    for name, fields in later.items():
        ok(await put_rule(ann, f"rule-{name}"))
        await sql(api, f"update document set data = data || '{fields}' where id = 'rule-{name}'")
        await sql(
            api,
            "insert into saved_search (tenant, name, query, cameras, labels, words, phrases,"
            f" has_checked_words, plate_keys, condition) values ('default', 'search-{name}', '',"
            f" '{{}}', '{{}}', '', '{{}}', true, '{{}}', '{fields}')",
        )
        ok(await save(ann, "dogs", classes=["dog"]))
    event = await api.see()
    assert await inbox(api, ann, "rule_name") == [("rule-empty",)]
    assert await alerts(ann, "search") == [(event, "search-empty")]
    for kind in ("rule", "search"):
        assert ["upgrade" in failure_of(f"{kind}-{name}") for name in later] == [True, False, True]


@pytest.mark.parametrize(
    "statement",
    ["select 1 / 0", "select pg_sleep(60)"],
    ids=["broken", "slow"],
)
async def test_failing_condition_stops_no_other(api, monkeypatch, statement):
    async def fail(scope, _matches):
        await scope.transaction.execute("set local statement_timeout = 20")
        await scope.transaction.execute(statement)

    failing = Check(lambda condition: condition.min_seconds, fail)
    monkeypatch.setattr(matcher, "CHECKS", (failing, *matcher.CHECKS))
    ann = await api.user("Ann", role="admin")
    for name, condition in (("failing", {"min_seconds": 1}), ("working", {"words": ["person"]})):
        ok(await put_rule(ann, name, **condition))
        ok(await save(ann, name, **condition))
    event = await api.see()
    assert await inbox(api, ann, "rule_name") == [("working",)]
    assert await alerts(ann, "search") == [(event, "working")]
    assert "misses events" in failure_of("failing")


async def test_changed_event_wakes_the_rules_and_a_repeated_step_adds_nothing(api, monkeypatch):
    monkeypatch.setattr("kilocam.alerts.notifications.service._APPLY_S", 3600)
    ann, service = await api.user("Ann", role="viewer"), api.application.notifications
    ok(await put_rule(ann, "door", quiet_s=0))
    rules = await service.rules.load("default")
    [cursor] = await sql(api, "select data::text from document where id = 'cursor'")

    async def has_notified():
        await api.see(window=len(await sql(api, "select from event")))
        return len(await sql(api, "select from notification")) > 1

    async with asyncio.TaskGroup() as tasks:
        running = tasks.create_task(service.run())
        await until(has_notified)
        running.cancel()
    before = await inbox(api, ann, "event_id", "count")
    await sql(api, f"update document set data = '{cursor['data']}' where id = 'cursor'")  # a crash
    assert await inbox(api, ann, "event_id", "count") == before
    assert await service.rules.load("default") is rules
