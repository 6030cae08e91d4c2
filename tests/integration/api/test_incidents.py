"""Incidents, their pages and counts, and the marks that a team shares."""

import random
from dataclasses import replace
from datetime import UTC, datetime
from unittest.mock import AsyncMock

import pytest
from testlib.many_events import EventSeed, seed_events
from testlib.sample_windows import NOW_US, VERSION, make_contribution, make_result
from tests.fakes.whole_api import GATE, SPAN, VAULT, YARD, ok, refused_field

from kilocam.core.units import DAY_US
from kilocam.events import WindowWriter
from kilocam.events.reports.review import incident_scan

pytestmark = pytest.mark.asyncio

MIDNIGHT_US = NOW_US // DAY_US * DAY_US
DAY = {"day": str(datetime.fromtimestamp(NOW_US / 1e6, UTC).date()), "timezone": "UTC"}


async def seed(api, camera, minute, count=1, label="person", **more):
    """One visit, that many minutes after midnight."""
    from_us = MIDNIGHT_US + int(minute * 60e6)
    await seed_events(
        api.stores.database,
        EventSeed(
            cameras=[camera],
            count=count,
            per_visit=count,
            from_us=from_us,
            to_us=from_us + count * 12_000_000,
            labels=[label],
            **more,
        ),
    )


async def get(client, path="", **given):
    return ok(await client.get(f"/v1/incidents{path}", params=DAY | given))


async def mark(client, **given):
    return ok(await client.post("/v1/incidents/marks", json=DAY | given))["id"]


async def unseen(client, **given):
    return (await get(client, "/count", unseen=True, **given))["count"]


async def test_card_tells_events_from_people_and_unfolds(api):
    admin = api.admin()
    await seed(api, "gate", 60, 5, zones=["door"])
    await seed(api, "gate", 60.5, label="dog")
    await seed(api, "gate", 90, label="text")
    await seed(api, "yard", 120, label="car")
    car, visit = (await get(admin))["items"]
    assert visit["classes"] == [
        {"class": "person", "events": 5, "at_once": 2},
        {"class": "dog", "events": 1, "at_once": 1},
    ]
    assert (visit["zones"], visit["pictures"][0]["class"]) == (["door"], "person")
    first = await get(admin, "/events", incident=visit["id"], limit=4)
    rest = await get(admin, "/events", incident=visit["id"], cursor=first["next_cursor"])
    assert len({each["id"] for each in first["items"] + rest["items"]}) == 6
    assert (await get(admin, **{"class": "vehicle"}))["items"] == [car]
    assert (await get(admin, group="Front"))["items"] == [visit]
    assert [e["classes"] for e in (await get(admin, zone="door"))["items"]] == [
        visit["classes"][:1]
    ]
    assert (await get(admin, "/days", days=31))["days"] == [DAY["day"]]
    assert (await admin.get("/v1/incidents?group=Nowhere")).status_code == 404
    for field, value in {
        "day": "9999-12-31",
        "class": "text",
        "cursor": "x",
        "as_of": "-1",
    }.items():
        assert refused_field(await admin.get("/v1/incidents", params={field: value})) == field


async def test_marks_are_shared_and_spare_what_arrived_later(api):
    ann, ben = [await api.user(name, role="viewer") for name in ("Ann", "Ben")]
    await api.see(GATE, 2)
    await api.see(YARD, 2)
    shown = await get(ann)
    yard = shown["items"][0]["id"]
    await api.see(GATE, 3, opened_in=2)  # goes on
    await api.see(GATE, 0, label="dog")  # earlier, but analysed late
    assert await unseen(ann, since=shown["as_of"]) == 1
    await mark(ben, incidents=[yard], as_of=shown["as_of"])
    everything = await mark(ann, as_of=shown["as_of"])
    assert [each["seen_by"] for each in (await get(ben))["items"]] == ["Ben", "Ann", ""]
    ok(await ben.delete(f"/v1/incidents/marks/{everything}"))  # not his
    assert await unseen(ben) == 1
    ok(await ann.delete(f"/v1/incidents/marks/{everything}"))
    assert [each["seen_by"] for each in (await get(ben))["items"]] == ["Ben", ""]
    await mark(ann, as_of="9" * 18)
    assert (await unseen(ben), (await get(ben, "/days", unseen=True))["days"]) == (0, [])
    await mark(ben, incidents=[yard], seen=False)
    assert [each["id"] for each in (await get(ann, unseen=True))["items"]] == [yard]
    await api.see(GATE, 9)
    assert await unseen(ann) == 2


async def test_count_does_not_read_marked_events_again(api, monkeypatch):
    admin = api.admin()
    await seed(api, "gate", 60, zones=["door"])
    await seed(api, "gate", 180)
    event = await api.see(YARD)
    by_zone = await mark(admin, zone="door")
    await mark(admin, incidents=[(await get(admin, camera="gate"))["items"][0]["id"]])
    count = await unseen(admin)
    load = AsyncMock(wraps=incident_scan.load_parts)
    monkeypatch.setattr(incident_scan, "load_parts", load)
    assert await unseen(admin) == count
    ok(await admin.post("/v1/seen", json={"events": [event]}))
    assert await unseen(admin) == count - 1
    assert "gate" not in {each.camera for call in load.await_args_list for each in call.args[2]}
    ok(await admin.delete(f"/v1/incidents/marks/{by_zone}"))
    assert await unseen(admin) == count


async def test_count_that_was_cut_off_finds_older_incidents_later(api, monkeypatch):
    monkeypatch.setattr("kilocam.sites.review.calls.MAX_COUNT", 1)
    admin = api.admin()
    for minute in (60, 180, 300):
        await seed(api, "gate", minute)
    for card in (await get(admin))["items"]:
        assert await unseen(admin) == 1
        await mark(admin, incidents=[card["id"]])
    assert await unseen(admin) == 0


async def test_parked_car_is_unseen_again_when_it_leaves(api):
    admin, writer = api.admin(), WindowWriter(api.stores.database, VERSION)
    counts = []
    for number, still in enumerate((False, True, True, False, False)):
        car = replace(make_contribution(0, number, label="car"), still=still)
        await writer.write(make_result(number, car))
        counts.append(await unseen(admin))
        await mark(admin)
    assert counts == [1, 0, 0, 1, 0]


async def test_user_of_one_camera_neither_counts_nor_marks_others(api):
    admin, ben = api.admin(), await api.user("Ben", grants=[{"cameras": ["gate"]}])
    nobody = await api.user("Cy", grants=[{"groups": ["Empty"]}])
    ok(await admin.patch("/v1/cameras/yard", json={"groups": ["Front"]}))
    for key in (GATE, YARD, VAULT):
        await api.see(key)
    await seed(api, "yard", 0, label="offline")
    (both,) = (await get(admin))["items"]
    assert both["cameras"] == ["gate", "yard"]
    for path in ("", "/notes"):
        answers = [str(await get(each, path)) for each in (admin, ben, nobody)]
        assert ["yard" in each for each in answers] == [True, False, False]
    refused = await ben.post("/v1/incidents/marks", json=DAY | {"incidents": [both["id"]]})
    assert refused.status_code == 404
    await mark(ben)
    await mark(nobody)
    assert [await unseen(each) for each in (ben, nobody, admin, api.admin("other"))] == [0, 0, 1, 1]


async def test_marks_of_single_events_are_those_of_review(api):
    admin, ben = api.admin(), await api.user("Ben", grants=[{"cameras": ["gate"]}])
    events = [await api.see(key) for key in (GATE, YARD)]
    ok(await ben.post("/v1/seen", json={"events": events}))
    assert [each["seen_by"] for each in (await get(admin))["items"]] == ["", "Ben"]
    await mark(admin)
    ok(await ben.post("/v1/seen", json={"events": events, "seen": False}))
    assert await unseen(admin) == 1
    url = f"/v1/seen?events={','.join(events)}"
    assert [ok(await each.get(url))["events"] for each in (admin, ben)] == [events[1:], []]
    assert refused_field(await ben.get("/v1/seen?events=x")) == "events"


async def test_neighbours_join_only_for_a_short_visit_of_the_same_class(api):
    ok(await api.admin().patch("/v1/cameras/yard", json={"groups": ["Front"]}))
    for camera, minute, label in [
        ("gate", 10, "person"),
        ("yard", 10.3, "person"),
        ("gate", 30, "person"),
        ("yard", 30, "car"),
        ("gate", 64.5, "person"),
    ]:
        await seed(api, camera, minute, label=label)
    await seed(api, "yard", 60, 45)
    cards = (await get(api.admin()))["items"]
    assert [len(each["pictures"]) for each in cards] == [1, 1, 1, 1, 2]


async def test_pages_and_the_unseen_list_agree_with_the_whole_list(api):
    admin, rng = api.admin(), random.Random(4)
    await seed(api, "gate", 3, 500)  # 50 minutes without a pause
    for round_ in range(8):
        for _ in range(6):
            camera, label = rng.choice(["gate", "yard", "shed"]), rng.choice(["person", "car"])
            await seed(api, camera, rng.uniform(0, 120), rng.randint(1, 20), label)
        narrowed = [{"class": "car"}, {"camera": "yard"}, {"days": 1, "class": "person"}, {}]
        await mark(admin, **narrowed[round_ % 4])
        card = rng.choice((await get(admin, limit=200))["items"])
        await mark(admin, incidents=[card["id"]], seen=not card["seen"])
        whole = (await get(admin, limit=200))["items"]
        left = [each for each in whole if not each["seen"]]
        assert await all_pages(admin, unseen=True) == left
        assert await unseen(admin) == len(left)
    assert await all_pages(admin) == whole


async def all_pages(client, **given):
    page = await get(client, limit=3, **given)
    rest = page["next_cursor"] and await all_pages(
        client, **given | {"cursor": page["next_cursor"]}
    )
    return page["items"] + (rest or [])


async def test_cached_crop_obeys_a_new_mask(api):
    viewer = await api.user("Ann", role="viewer")
    url = f"/v1/cameras/gate/crop.jpg?at={SPAN['from']}&part=0,0,0.5,0.5"
    before = await viewer.get(url)
    assert "private, max-age" in before.headers["Cache-Control"]
    mask = {"kind": "mask", "polygon": [[0, 0], [1, 0], [1, 1]]}
    ok(await api.admin().put("/v1/cameras/gate/rules/window", json=mask))
    assert (await api.admin().get(url)).content == before.content
    masked = await viewer.get(url.replace("crop", "snapshot"))
    assert (await viewer.get(url)).content == masked.content != before.content
    assert refused_field(await viewer.get(f"{url}x")) == "part"


@pytest.mark.parametrize(
    ("label", "last_window", "shown"),
    [("person", 4, 0.92), ("person", 1800, 0.92), ("car", 4, 0.53)],
)
async def test_cover_is_the_surest_person_or_the_thing_that_moved(api, label, last_window, shown):
    writer = WindowWriter(api.stores.database, VERSION)
    for window in (0, last_window):
        resting = replace(make_contribution(0, window, label=label, score=0.92), still=True)
        await writer.write(make_result(window, resting))
    await writer.write(make_result(2, make_contribution(2, 2, label=label, score=0.53)))
    await api.see(YARD)  # waits until lists show all of them
    [card] = (await get(api.admin(), camera="gate"))["items"]
    assert card["classes"][0]["events"] == (2 if label == "person" else 1)
    assert card["pictures"][0]["score"] == pytest.approx(shown)
