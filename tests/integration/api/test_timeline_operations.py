"""Marks, adjacent events, the search of an area, and pictures for the pointer."""

import pytest
from testlib.sample_windows import T0, S
from tests.fakes.whole_api import YARD, ok
from tests.integration.alerts.notifications.recognised_scenes import hold_state
from tests.integration.api.test_masks import NUMBER, check, pictures

from kilocam.core import format_time, parse_time
from kilocam.events.reports.timeline import event_timeline

pytestmark = pytest.mark.asyncio


def at(seconds):
    return format_time(T0 + round(seconds * S))


def get(client, path, from_s=0, to_s=100, **given):
    return client.get(f"/v1/{path}", params={"from": at(from_s), "to": at(to_s), **given})


async def adjacent(client, from_s, **given):
    given = {"camera": "gate", "from": at(from_s)} | given
    event = ok(await client.get("/v1/timeline/adjacent", params=given))["event"]
    return event and event["id"]


async def test_marks_count_each_event_once_and_jumps_go_by_start(api):
    first, second, _ = [await api.see(window=n) for n in (0, 1, 40)]
    car, other = await api.see(window=2, label="car"), await api.see(YARD, window=3)
    await api.see(window=20, label="car", opened_in=2)
    admin = api.admin()
    # Steps count from 1970: take a length of which no step ends between the first two events.
    step_s = next(each for each in range(10, 70) if T0 % (each * S) < (each - 3) * S)
    marks = ok(await get(admin, "timeline", 0, 10 * step_s, camera="gate,yard", steps=10))["items"]
    assert [(m["camera"], m["class"], m["start"], m["end"], m["events"]) for m in marks] == [
        ("gate", "person", at(0), at(3), 2),
        ("gate", "car", at(4), at(41), 1),
        ("yard", "person", at(6), at(7), 1),
        ("gate", "person", at(80), at(81), 1),
    ]
    (lasting,) = ok(await get(admin, "timeline", 10, 20, camera="gate"))["items"]
    assert lasting["class"] == "car"
    assert await adjacent(admin, -30 * 86_400) == first
    assert await adjacent(admin, 0.001) == second
    assert await adjacent(admin, 0, **{"class": "vehicle"}) == car
    assert await adjacent(admin, 80, direction="previous", camera="gate,yard") == other
    assert await adjacent(admin, 0, direction="previous") is None
    for wrong in ({"camera": ""}, {"camera": ",".join("abcdefghij")}, {"to_s": 8 * 86_400}):
        assert (await get(admin, "timeline", **{"camera": "gate"} | wrong)).status_code == 422


async def test_of_a_state_only_the_change_is_marked(api):
    await hold_state(api, "closed", 0, 9, is_change=False)
    await hold_state(api, "open", 10, 40)
    admin = api.admin()
    marks = ok(await get(admin, "timeline", camera="gate"))["items"]
    assert [(m["class"], m["start"], m["end"]) for m in marks] == [("state", at(20), at(20))]
    assert not ok(await get(admin, "timeline", 30, camera="gate"))["items"]
    assert await adjacent(admin, 0) == await adjacent(admin, 90, direction="previous") is not None
    assert await adjacent(admin, 19, direction="previous") is None
    assert not ok(await get(admin, "cameras/gate/passages", part="0,0,1,1"))["items"]


async def test_area_finds_tracks_that_touch_it_and_says_where_it_stopped(api, monkeypatch):
    """Each object is seen at x from 0.1 to 0.35, and a second later from 0.5 to 0.75."""
    ids = [await api.see(window=n) for n in (0, 2, 4)][::-1]
    await api.see(YARD)

    async def search(part, **given):
        found = ok(await get(api.admin(), "cameras/gate/passages", part=part, **given))
        return [(each["id"], each["at"]) for each in found["items"]], found["more_before"]

    left, between = "0,0.6,0.15,0.3", "0.4,0.3,0.02,0.02"
    assert await search(left) == ([(ids[0], at(8)), (ids[1], at(4)), (ids[2], at(0))], None)
    assert await search(between, from_s=3, to_s=7) == ([(ids[1], at(5))], None)
    assert await search("0.8,0,0.2,1") == await search("0,0.75,1,0.25") == ([], None)
    assert await search(left, limit=1) == ([(ids[0], at(8))], at(8))
    monkeypatch.setattr(event_timeline, "MAX_CONTRIBUTIONS", 1)
    assert await search("0.8,0,0.2,1") == ([], at(4))
    assert (await get(api.admin(), "cameras/gate/passages", part="nan,0,1,1")).status_code == 422


async def test_masks_hold_for_marks_areas_and_key_frames(api):
    text, person = await api.see(label="text"), await api.see(window=1)
    mask = {"kind": "mask", "polygon": NUMBER[0]}
    ok(await api.admin().put("/v1/cameras/gate/rules/number", json=mask))
    viewer = await api.user("Tom", grants=[{"cameras": ["gate"]}])
    assert (await get(viewer, "timeline", camera="gate,yard")).status_code == 404
    for client, hidden in ((api.admin(), False), (viewer, True)):
        marks = ok(await get(client, "timeline", camera="gate"))["items"]
        assert [each["class"] for each in marks] == (["person"] if hidden else ["text", "person"])
        assert await adjacent(client, 0) == (person if hidden else text)
        answer = await get(client, "cameras/gate/passages", part="0,0,1,1")
        assert answer.status_code == (403 if hidden else 200)
        beside = ok(await get(client, "cameras/gate/passages", part="0,0.5,1,0.5"))
        assert [each["id"] for each in beside["items"]] == [person]
        answer = await client.get(f"/v1/cameras/gate/snapshot.jpg?key_frame=true&at={at(5.5)}")
        check(pictures(answer.content), hidden=hidden)
        assert abs(parse_time(answer.headers["Kilocam-Taken"]) - T0 - 4 * S) < S / 20
        assert answer.headers["Cache-Control"] == "private, max-age=300"
        assert "Cookie" in answer.headers["Vary"]
    after_the_end = await viewer.get(f"/v1/cameras/gate/snapshot.jpg?key_frame=true&at={at(15)}")
    assert after_the_end.status_code == 404
