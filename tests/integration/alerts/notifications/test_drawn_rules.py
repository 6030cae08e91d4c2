"""Alerts for the hits of drawn rules, and for objects that are in view together."""

import json
from dataclasses import replace

import pytest
from testlib.sample_windows import VERSION, make_contribution, make_result
from tests.fakes.push_receiver import push_receiver
from tests.fakes.whole_api import T0, YARD, S, ok
from tests.integration.alerts.notifications.scenes import HALL, LINE, draw, film, track
from tests.integration.alerts.notifications.test_service import inbox, put_rule

from kilocam.alerts import simultaneous_objects
from kilocam.analysis import TimedBox
from kilocam.core import format_time
from kilocam.events import WindowWriter
from kilocam.fleet import load_camera_rules

pytestmark = pytest.mark.asyncio
LOOK = bytes([90] * 18)
IN, OUT = [0.3, 0.4, 0.6, 0.7], [0.7, 0.6, 0.4, 0.3]


async def names(api, client):
    return [name for (name,) in await inbox(api, client, "rule_name")]


async def previewed(client, **rule):
    body = {"rule": {"name": "trial", "quiet_s": 0, **rule}}
    return ok(await client.post("/v1/notification-previews", json=body))["messages"]


async def test_each_crossing_notifies_once_in_its_direction(api):
    ann = await api.user("Ann", role="admin")
    await draw(ann, door=LINE)
    ok(await put_rule(ann, "both", rules=["door"], quiet_s=0))
    ok(await put_rule(ann, "out", rules=["door"], direction="right_to_left", quiet_s=0))
    ok(await put_rule(ann, "dogs", rules=["door"], classes=["dog"]))
    walk, other = track("person", 0, [*IN, *OUT, 0.2, 0.1]), track("person", 0, [0.1, 0.2] * 5)
    for window in range(10):
        await film(api, walk, other, only=[window])
        await inbox(api, ann)
    await film(api, walk, key=YARD)
    found = await inbox(api, ann, "rule_name", "at", "count")
    assert found == [
        ("both", format_time(T0 + 3 * S), 1),
        ("both", format_time(T0 + 11 * S), 1),
        ("out", format_time(T0 + 11 * S), 1),
    ]
    newest = ok(await ann.get("/v1/notifications"))["items"][0]
    assert newest["detail"] == {"rule": "door", "kind": "line", "direction": "right_to_left"}
    assert await previewed(ann, rules=["door"]) == 2


async def test_crossing_between_two_events_of_one_person_notifies(api):
    ann = await api.user("Ann", role="admin")
    await draw(ann, door=LINE)
    ok(await put_rule(ann, "door", rules=["door"], quiet_s=0))
    before, after = track("person", 0, [0.25, 0.35, 0.45]), track("person", 3, [0.55, 0.65, 0.75])
    await film(api, before, after, only=range(3), appearance=LOOK)
    assert await names(api, ann) == []
    await film(api, before, after, only=range(3, 6), appearance=LOOK)
    assert len(ok(await ann.get("/v1/cameras/gate/hits"))["items"]) == 1
    assert await names(api, ann) == ["door"]


async def test_messages_say_what_happened(api):
    ann = await api.user("Ann", role="admin")
    drawn = {
        "hall": HALL,
        "door": LINE,
        "stay": {"kind": "loitering", "zone": "hall", "seconds": 9, "classes": ["person"]},
        "full": {"kind": "crowd", "zone": "hall", "count": 2, "classes": ["person"]},
        "bag": {"kind": "left_object", "zone": "hall", "seconds": 10},
    }
    await draw(ann, **drawn)
    with push_receiver() as receiver:
        hook = f"http://127.0.0.1:{receiver.server_port}/chat"
        for name in ("door", "stay", "full", "bag"):
            ok(await put_rule(ann, name, rules=[name], webhook=hook))
        await film(
            api,
            track("person", 0, [0.3] * 8),
            track("person", 2, IN),
            track("backpack", 60, [0.4] * 10, still=True),
        )
        assert await names(api, ann) == ["bag", "door", "full", "stay"]
        texts = {
            json.loads(body)["text"].split(" · gate")[0] for _, body in receiver.received["/chat"]
        }
        stories = [json.loads(e)["text"].splitlines()[1] for _, e in receiver.received["/chat"]]
    assert any('went in through "door"' in each for each in stories)
    assert texts == {
        "Person · Went in at door",
        "Person · Loitering: stay",
        "Crowd: full",
        "Backpack · Left object: bag",
    }


async def test_speeding_notifies_once_although_its_fastest_moment_moves(api):
    ann = await api.user("Ann", role="admin")
    image, ground = [[0, 0], [1, 0], [1, 1], [0, 1]], [[0, 0], [100, 0], [100, 2], [0, 2]]
    await draw(ann, fast={"kind": "speed", "image": image, "ground": ground, "above_kmh": 20})
    ok(await put_rule(ann, "fast", rules=["fast"], quiet_s=0))
    writer = WindowWriter(api.stores.database, VERSION, rules_of=load_camera_rules)
    for window, places in enumerate(([0.05, 0.1, 0.15, 0.2], [0.26, 0.33, 0.41, 0.5])):
        boxes = tuple(
            TimedBox(at_us=T0 + (4 * window + n) * S // 2, box=(x, 0.5, 0.05, 0.05), score=0.8)
            for n, x in enumerate(places)
        )
        car = replace(make_contribution(0, window, label="car"), boxes=boxes)
        await writer.write(make_result(window, car))
        await film(api)
        assert await inbox(api, ann, "rule_name", "count") == [("fast", 1)]


async def test_hit_counts_only_in_the_mode_of_its_time(api):
    ann = await api.user("Ann", role="admin")
    await draw(ann, door=LINE)
    ok(await put_rule(ann, "away", rules=["door"], mode="away"))
    car = track("car", 0, [*IN, 0.7, 0.7])
    await film(api, car, only=range(5))
    assert await names(api, ann) == []
    ok(await ann.put("/v1/mode", json={"mode": "away"}))
    await film(api, car, only=[5])
    assert await names(api, ann) == []


async def test_classes_together_must_be_in_view_at_the_same_time(api):
    ann = await api.user("Ann", role="admin")
    ok(await put_rule(ann, "walk", classes=["person"], with_classes=["dog"], quiet_s=0))
    await film(api, track("person", 0, IN), track("dog", 6, IN), track("person", 12, IN))
    await film(api, track("dog", 0, IN), key=YARD)
    assert await names(api, ann) == []
    await film(api, track("person", 30, IN), track("dog", 33, IN))
    assert await names(api, ann) == ["walk"]
    await film(api, track("dog", 60, [0.2], still=True), track("person", 65, IN))
    assert await names(api, ann) == ["walk"] * 2
    assert await previewed(ann, classes=["person"], with_classes=["dog"]) == 2
    assert await previewed(ann, classes=["person"], with_classes=["dog", "cat"]) == 0


async def test_least_number_counts_those_that_fit_at_once(api):
    ann = await api.user("Ann", role="admin")
    await draw(ann, hall=HALL)
    three = {"classes": ["person"], "min_count": 3}
    ok(await put_rule(ann, "three", **three))
    ok(await put_rule(ann, "hall", **three, zones=["hall"]))
    ok(await put_rule(ann, "long", **three, min_seconds=10))
    relay = [track("person", first, IN) for first in (0, 2, 4)]
    await film(api, *relay, track("dog", 0, IN * 2))
    assert await names(api, ann) == []
    await film(
        api, *(track("person", 20, [x] * 3 + [0.1] * n) for n, x in enumerate((0.1, 0.4, 0.6)))
    )
    assert await names(api, ann) == ["three"]
    await film(api, *(track("person", 200, [x] * 7) for x in (0.3, 0.4, 0.6)))
    assert await names(api, ann) == ["hall", "long", "three", "three"]


async def test_preview_reads_only_the_neighbours_of_its_matches(api, monkeypatch):
    ann = await api.user("Ann", role="admin")
    read, convert = [], simultaneous_objects.event_from_row
    monkeypatch.setattr(
        simultaneous_objects, "event_from_row", lambda row: read.append(row) or convert(row)
    )
    dogs = (track("dog", first, [0.2, 0.3]) for first in (0, 200))
    await film(api, *dogs, *(track("person", first, [0.6, 0.7]) for first in (0, 100)))
    rule = {"name": "walk", "classes": ["dog"], "with_classes": ["person"], "quiet_s": 0}
    assert ok(await ann.post("/v1/notification-previews", json={"rule": rule}))["messages"] == 1
    assert len(read) == 3
