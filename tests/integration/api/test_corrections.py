"""Corrections of events, and ignored areas, through the whole API."""

import asyncio

import pytest
from testlib.clock import FakeClock
from testlib.sample_windows import VERSION, make_result
from tests.fakes.linked_sites import linked_sites
from tests.fakes.push_receiver import push_receiver
from tests.fakes.whole_api import GATE, T0, VAULT, YARD, S, ok, refused_field
from tests.integration.alerts.notifications.test_service import inbox, put_rule
from tests.integration.events.rules.test_hits import HALL, LINE, at, walk

from kilocam.analysis.analyst.corrections import CorrectionCache
from kilocam.core import format_time
from kilocam.events import WindowWriter
from kilocam.events.types import WithdrawnEvent
from kilocam.fleet import load_camera_rules

pytestmark = pytest.mark.asyncio
CORRECTIONS, DISMISS = "/v1/cameras/gate/corrections", {"dismissed": True}
MINUTE = {"from": format_time(T0), "to": format_time(T0 + 60 * S)}
AREA = {"polygon": [[0, 0], [1, 0], [1, 1]], "classes": ["vehicle"]}


@pytest.fixture
def api_settings():
    return {"push": {"hosts": ["127.0.0.1"]}}


async def write(api, *results):
    writer = WindowWriter(api.stores.database, VERSION, rules_of=load_camera_rules)
    for each in results:
        await writer.write(each)


async def classes(client):
    """Of the events, of what search finds, and of the counts of rules."""
    events = ok(await client.get("/v1/events"))["items"]
    found = ok(await client.post("/v1/search", json={"query": "person or dog"}))["items"]
    counts = ok(await client.get("/v1/cameras/gate/counts", params=MINUTE))["items"]
    return (
        [e["class"] for e in events],
        [e["title"].split()[0].lower() for e in found],
        [e["class"] for e in counts],
    )


async def test_readers_follow_a_correction_that_later_writes_keep_and_undo_removes(api):
    ann = await api.user("Ann", role="operator")
    for name, rule in (("door", LINE), ("hall", HALL)):
        ok(await ann.put(f"/v1/cameras/gate/rules/{name}", json=rule))
    await write(api, *walk()[:4])
    event = at(0, 0).event_id
    made = ok(await ann.put(f"{CORRECTIONS}/{event}", json={"class": " Dog"}))
    assert (made["detected"], made["class"], made["by"]) == ("person", "dog", "Ann")
    assert not made["is_remembered"]  # it moved
    await write(api, *walk()[3:5])
    assert await classes(ann) == (["dog"], ["dog"], ["dog", "dog"])

    before = await api.stores.events.latest_cursor("default")
    ok(await ann.put(f"{CORRECTIONS}/{event}", json=DISMISS))
    await write(api, *walk())
    assert await classes(ann) == ([], [], [])
    assert ok(await ann.get("/v1/incidents"))["items"] == []
    assert (await ann.get(f"/v1/events/{event}")).status_code == 404
    async with asyncio.timeout(60):  # changes wait until older transactions have ended
        while not (sent := await api.stores.events.changes_and_withdrawals("default", before)):
            await asyncio.sleep(0.01)
    assert [(type(each), each.id) for each in sent] == [(WithdrawnEvent, event)]
    assert (await ann.get(f"{CORRECTIONS}/{event}/picture.jpg")).content.startswith(b"\xff\xd8")

    ok(await ann.delete(f"{CORRECTIONS}/{event}"))
    assert await classes(ann) == (["person"], ["person"], ["person", "person"])
    restored = ok(await ann.get(f"/v1/events/{event}"))
    assert (len(restored["sights"]), restored["zones"]) == (len(walk()), ["hall"])
    assert ok(await ann.get(CORRECTIONS))["items"] == []
    audited = [each["action"] for each in await api.audit(event) if "picture" not in each["action"]]
    assert sorted(audited) == ["correct_event", "correct_event", "undo_correction"]


async def test_only_operators_of_the_camera_correct_and_list(api):
    mine, other, foreign = [await api.see(key) for key in (GATE, YARD, VAULT)]
    grants = [{"role": "operator", "groups": ["Front"]}]
    ann, viewer = (
        await api.user("Ann", role="viewer", grants=grants),
        await api.user("Ben", role="viewer"),
    )
    for event in (other, foreign):
        assert (await ann.put(f"{CORRECTIONS}/{event}", json=DISMISS)).status_code == 404
    assert (await ann.put(f"/v1/cameras/yard/corrections/{other}", json=DISMISS)).status_code == 403
    ok(await ann.put(f"{CORRECTIONS}/{mine}", json=DISMISS))
    for client, status in ((viewer, 403), (api.admin("other"), 404)):
        one = f"/{mine}"
        for method, path in (
            ("GET", ""),
            ("GET", f"{one}/picture.jpg"),
            ("PUT", one),
            ("DELETE", one),
        ):
            body = DISMISS if method == "PUT" else None
            assert (
                await client.request(method, CORRECTIONS + path, json=body)
            ).status_code == status
    assert (await api.admin().delete(f"/v1/cameras/yard/corrections/{mine}")).status_code == 404


async def test_bad_corrections_are_refused_and_the_list_has_pages(api):
    admin, events = api.admin(), [await api.see(window=number) for number in range(3)]
    path = f"{CORRECTIONS}/{events[0]}"
    for body in ({}, {"class": "dragon"}, {"class": ""}, {"class": "dog", **DISMISS}):
        assert refused_field(await admin.put(path, json=body)) == "class"
    assert (await admin.put(path, json={"class": "person"})).status_code == 422
    bell = ok(await admin.post("/v1/events", json={"camera": "gate", "class": "doorbell"}))
    assert refused_field(await admin.put(f"{CORRECTIONS}/{bell['id']}", json=DISMISS)) == "event_id"
    for event in (*events, events[0]):
        ok(await admin.put(f"{CORRECTIONS}/{event}", json=DISMISS))
    first = ok(await admin.get(CORRECTIONS, params={"limit": 2}))
    rest = ok(await admin.get(CORRECTIONS, params={"cursor": first["next_cursor"]}))
    assert [each["event_id"] for each in first["items"] + rest["items"]] == events[::-1]
    assert (await admin.get(CORRECTIONS, params={"cursor": "1.x"})).status_code == 422


async def test_notifications_follow_and_no_visitor_joins_a_dismissed_one(api):
    ann = await api.user("Ann", role="admin")
    with push_receiver() as receiver:
        ok(await ann.post("/v1/push", json=receiver.subscription))
        ok(await put_rule(ann, "people", classes=["person"], quiet_s=60))
        for window, said in enumerate((DISMISS, {"class": "dog"})):
            event = await api.see(window=window)
            await api.application.notifications.check_events("default")
            ok(await ann.put(f"{CORRECTIONS}/{event}", json=said))
        assert await inbox(api, ann, "event_id") == [(event,)]
        assert receiver.received["/push"] == []
        visitor = await api.see(window=2)
        assert (visitor, 1) in await inbox(api, ann, "event_id", "count")
        assert len(receiver.received["/push"]) == 1


async def test_analysts_get_places_and_areas_of_their_camera(api):
    admin, clock = api.admin(), FakeClock()
    cache = CorrectionCache(api.stores.database, clock)
    assert not await cache.of_camera(GATE)
    await write(api, *(make_result(n, at(n, 0.5)) for n in range(3)))
    event = at(0, 0).event_id
    assert ok(await admin.put(f"{CORRECTIONS}/{event}", json=DISMISS))["is_remembered"]
    ok(await admin.put("/v1/cameras/gate/ignored-areas/street", json=AREA))
    clock.advance(2 * S)
    known = await cache.of_camera(GATE)
    assert [(each.event_id, bool(each.pattern)) for each in known.events] == [(event, True)]
    assert {"car", "bus"} <= known.areas[0].labels
    assert not await cache.of_camera(YARD)
    ok(await admin.delete(f"{CORRECTIONS}/{event}"))
    ok(await admin.delete("/v1/cameras/gate/ignored-areas/street"))
    clock.advance(2 * S)
    assert not await cache.of_camera(GATE)


@pytest.mark.parametrize(("age_s", "waits"), [(3, False), (5, True)])
async def test_other_tasks_wait_for_the_database_only_with_old_corrections(api, age_s, waits):
    cache = CorrectionCache(api.stores.database, clock := FakeClock())
    assert not await cache.of_camera(GATE)
    ok(await api.admin().put("/v1/cameras/gate/ignored-areas/street", json=AREA))
    clock.advance(age_s * S)
    first, other = await asyncio.gather(cache.of_camera(GATE), cache.of_camera(GATE))
    assert first.areas
    assert bool(other.areas) == waits


async def test_site_gets_the_corrections_and_areas_of_its_cameras(postgres, tmp_path, ten_seconds):
    async with linked_sites(postgres, tmp_path, ten_seconds, north={"events": "send"}) as linked:
        site, ann = linked.sites["north"].api, await linked.centre.user("Ann", role="operator")
        event, here = await site.see(), "/v1/cameras/north-gate"
        assert ok(await ann.put(f"{here}/corrections/{event}", json=DISMISS))["class"] is None
        assert ok(await site.admin().get("/v1/events"))["items"] == []
        assert ok(await ann.get(f"{here}/corrections"))["items"][0]["camera"] == "north-gate"
        assert (await ann.get(f"{here}/corrections/{event}/picture.jpg")).is_success
        ok(await ann.delete(f"{here}/corrections/{event}"))
        assert len(ok(await site.admin().get("/v1/events"))["items"]) == 1
        tried = ok(await ann.get(f"{here}/filter-preview", params={"min_score": "person=1"}))
        assert [each["id"] for each in tried["left_out"]] == [event]
        ok(await ann.patch(here, json={"min_score": {"person": 1}}))
        assert ok(await site.admin().get("/v1/cameras/gate"))["min_score"] == {"person": 1}

        ok(await ann.put(f"{here}/ignored-areas/street", json=AREA))
        for client, camera in ((ann, here), (site.admin(), "/v1/cameras/gate")):
            [area] = ok(await client.get(f"{camera}/ignored-areas"))["items"]
            assert (area["name"], area["classes"]) == ("street", ["vehicle"])
            assert ok(await client.get(f"{camera}/rules"))["items"] == []  # for released clients
        ok(await ann.delete(f"{here}/ignored-areas/street"))
        assert ok(await site.admin().get("/v1/cameras/gate/ignored-areas"))["items"] == []


async def test_object_filters_reach_analysis_and_a_csv_file_and_are_removed(api):
    clock, admin, path = FakeClock(), api.admin(), "/v1/cameras/gate"
    cache = CorrectionCache(api.stores.database, clock)

    async def limits():
        clock.advance(5 * S)
        return (await cache.of_camera(GATE)).filters.limits_of("car")

    assert await limits() == (0, 0)
    ok(await admin.patch(path, json={"min_score": {"car": 0.6}, "min_area": "Vehicle = 0.01"}))
    assert await limits() == (0.6, 0.01)
    exported = (await admin.get("/v1/cameras.csv")).content
    ok(await admin.patch(path, json={"min_score": {}}))
    assert await limits() == (0, 0.01)
    ok(await admin.patch(path, json={"min_area": {}}))
    assert await limits() == (0, 0)
    ok(await admin.post("/v1/cameras.csv", content=exported, headers={"Content-Type": "text/csv"}))
    assert ok(await admin.get(path))["min_area"] == {"vehicle": 0.01}
    assert await limits() == (0.6, 0.01)
    for wrong in ("0.6", "cart=0.6", "car=60", "car=nan", "unknown=0.5"):
        limit = {"min_score": wrong}
        for answer in (
            await admin.patch(path, json=limit),
            await admin.get(f"{path}/filter-preview", params=limit),
        ):
            assert refused_field(answer).startswith("min_score")


async def test_preview_has_only_the_cameras_own_events_of_limited_classes(api):
    mine, _ = [await api.see(key) for key in (GATE, YARD)]

    async def preview(**limits):
        found = ok(await api.admin().get("/v1/cameras/gate/filter-preview", params=limits))
        return found["checked"], [each["id"] for each in found["left_out"]]

    assert await preview(min_score="person=1") == (1, [mine])
    assert await preview(min_score="person=0.3", min_area="person=0.001") == (1, [])
    assert await preview(min_score="dog=1") == await preview() == (0, [])
