"""Events of a central server and two regions, beside one installation with the same events."""

import asyncio
import json
from contextlib import asynccontextmanager
from dataclasses import replace
from uuid import uuid4

import httpx
import pytest
import pytest_asyncio
from tests.fakes.linked_sites import linked_sites
from tests.fakes.whole_api import ok, whole_api
from websockets.asyncio.client import connect

from kilocam.core import format_time, now_us
from kilocam.core.ids import make_timed_id
from kilocam.core.units import DAY_US, HOUR_US, MINUTE_US
from kilocam.events import HourlyWindowCount, SiteEvent, SiteEventStore
from kilocam.events.kinds.analysis_results import TimedBox
from kilocam.fleet import Role

pytestmark = pytest.mark.asyncio(loop_scope="module")

CAMERAS = ["gate", "north-gate", "north-yard", "south-gate"]
NOON_US = (now_us() // DAY_US - 1) * DAY_US + 12 * HOUR_US
NOON, LATER = format_time(NOON_US), format_time(NOON_US + HOUR_US)
DAY = {"day": NOON[:10], "timezone": "UTC"}
REVIEW = DAY | {"days": 1}


def make_event(camera, at_us, **more):
    box = TimedBox(at_us=at_us, score=0.8, box=(0.1, 0.1, 0.2, 0.2))
    id_ = make_timed_id(at_us, uuid4().bytes)
    return SiteEvent(**{"label": "car"} | more, event_id=id_, camera=camera, boxes=[box])


EVENTS = [  # three at each time
    make_event(CAMERAS[n % 4], NOON_US + n // 3 * 5 * MINUTE_US, plate=f"AB 123{n % 3}")
    for n in range(12)
]


async def store(api, events):
    cameras = {each.camera for each in events}
    hour = {"hour_us": NOON_US, "last_us": NOON_US, "outcome": "looked", "windows": 1800}
    events_store = SiteEventStore(api.stores.database)
    await events_store.save_window_counts(
        "default", [HourlyWindowCount(camera=each, **hour) for each in cameras]
    )
    await events_store.save("default", events)
    last = await api.stores.events.event("default", events[-1].event_id)
    async with asyncio.timeout(60):  # changes wait until older transactions have ended
        while await api.stores.events.latest_cursor("default") < last.changed:
            await asyncio.sleep(0.01)


async def happen(linked, event):
    region, _, camera = event.camera.rpartition("-")
    await store(
        linked.sites[region].api if region else linked.centre, [replace(event, camera=camera)]
    )
    return event.event_id


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def linked(postgres, tmp_path_factory, ten_seconds):
    folder, stay = tmp_path_factory.mktemp("regions"), {"events": "stay", "allow": "view"}
    async with linked_sites(postgres, folder, ten_seconds, north=stay, south=stay) as made:
        for event in EVENTS:
            await happen(made, event)
        await store(made.centre, EVENTS[1:3])  # sent before `north` became a region
        yield made


@pytest.fixture(autouse=True)
def short_waits(monkeypatch):
    monkeypatch.setattr("kilocam.sites.calls.links._REDIAL_S", 0)
    monkeypatch.setattr("kilocam.sites.regions.event_feed.RETRY_S", 0.05)
    monkeypatch.setattr("kilocam.events.store.change_feed.POLL_S", 0.05)


@asynccontextmanager
async def away(site):
    await site.disconnect()
    try:
        yield
    finally:
        await site.connect()


async def get(client, path, **params):
    return ok(await client.get(f"/v1/{path}", params=params))


async def all_pages(client, path, **params):
    pages = [await get(client, path, **params)]
    while cursor := pages[-1].get("next_cursor"):
        pages.append(await get(client, path, **params | {"cursor": cursor}))
    return [each | {"as_of": "", "next_cursor": ""} for each in pages]


def ids(*pages):
    return [each["id"] for page in pages for each in page["items"]]


async def test_answers_equal_those_of_one_installation(linked, postgres, tmp_path, ten_seconds):
    timeline = {"camera": "gate,north-gate", "from": NOON}
    requests = [
        ("events", {"to": LATER, "limit": 5}),
        ("events", {"plate": "AB 1231", "limit": 4}),
        ("events", {"plate_list": "any", "camera": "north-gate"}),
        (f"events/{EVENTS[1].event_id}", {}),
        (f"events/{EVENTS[7].event_id}", {}),
        ("incidents", REVIEW | {"limit": 4}),
        ("incidents/count", REVIEW),
        ("incidents/days", DAY | {"camera": "south-gate"}),
        ("incidents/events", REVIEW | {"incident": f"north-gate.{NOON_US}.0"}),
        ("incidents/notes", REVIEW | {"camera": "north-gate"}),
        ("timeline", timeline | {"to": LATER}),
        ("timeline/adjacent", timeline | {"from": LATER, "direction": "previous"}),
        ("charts/hours", DAY | {"usual": False}),
        ("charts/hours", DAY | {"camera": "south-gate", "timezone": "Asia/Kolkata"}),
        ("analysis", {"from": NOON}),
    ]
    family = {"name": "Family", "entries": [{"plate": "AB 1232", "name": "Anna"}]}
    async with whole_api(postgres, tmp_path / "one", ten_seconds) as one:
        await store(one, EVENTS)
        for camera in CAMERAS[1:]:
            body = {"id": camera, "url": f"rtsp://127.0.0.1:9/{camera}", "groups": [camera[:5]]}
            ok(await one.admin().post("/v1/cameras", json=body))
        for api in (one, linked.centre):
            ok(await api.admin().put("/v1/plate-lists/family", json=family))
        for path, params in requests:
            expected = await all_pages(one.admin(), path, **params)
            assert await all_pages(linked.centre.admin(), path, **params) == expected, path


async def test_user_gets_only_the_permitted_cameras(linked):
    ben = await linked.centre.user("Ben", grants=[{"cameras": ["north-yard"]}])
    assert {each["camera"] for each in (await get(ben, "events"))["items"]} == {"north-yard"}
    assert (await get(ben, "incidents/count", **REVIEW))["count"] == 3
    assert (await ben.get(f"/v1/events/{EVENTS[5].event_id}")).status_code == 404
    assert "south" not in (await get(ben, "events/poll", wait=0))["after"]


async def test_silent_region_is_named_and_its_events_come_on_later_pages(linked):
    admin = linked.centre.admin()
    async with away(linked.sites["north"]):
        first = await get(admin, "events", to=LATER, limit=4)
        lost = await admin.get(f"/v1/events/{EVENTS[5].event_id}")
        await get(admin, f"events/{EVENTS[3].event_id}")
        table = await admin.get("/v1/charts/hours.csv", params=DAY | {"usual": False})
    assert first["silent_regions"] == lost.json()["silent_regions"] == ["north"]
    assert lost.status_code == 503
    assert table.text.splitlines()[13].endswith(",partial,50,,6,6,north")
    rest = await all_pages(admin, "events", to=LATER, limit=4, cursor=first["next_cursor"])
    assert sorted(ids(first, *rest)) == sorted(each.event_id for each in EVENTS)


async def test_mark_covers_only_the_regions_that_its_list_showed(linked):
    ann = await linked.centre.user("Ann", role="viewer")
    async with away(linked.sites["north"]):
        as_of = (await get(ann, "incidents", **REVIEW))["as_of"]
    assert (await get(ann, "incidents/count", **REVIEW, since=as_of))[
        "count"
    ] == 4  # two are joined
    whole = ok(await ann.post("/v1/incidents/marks", json=REVIEW | {"as_of": as_of}))
    assert whole["silent_regions"] == ["north"]
    cards = (await get(ann, "incidents", **REVIEW))["items"]
    assert {e["cameras"][0] for e in cards if e["seen_by"] == "Ann"} == {"gate", "south-gate"}

    one = {"incidents": [f"north-gate.{NOON_US}.0"]}
    card = ok(await ann.post("/v1/incidents/marks", json=REVIEW | one))
    event = ok(await ann.post("/v1/seen", json={"events": [EVENTS[5].event_id]}))
    seen = await get(ann, "seen", events=[each.event_id for each in EVENTS])
    assert seen["seen_by"] == ["Ann"] * 8
    for mark in (whole, card, event):
        ok(await ann.delete(f"/v1/incidents/marks/{mark['id']}"))
    assert (await get(ann, "incidents/count", **REVIEW, unseen=True))["count"] == 10


async def test_poll_with_a_released_cursor_misses_nothing_of_a_silent_region(linked):
    admin, sent = linked.centre.admin(), make_event("south-gate", now_us())
    await store(linked.centre, [sent])
    await happen(linked, sent)
    released = str(await linked.centre.stores.events.latest_cursor("default"))
    async with away(linked.sites["south"]):
        first = await get(admin, "events/poll", after=released)
        missed = await happen(linked, make_event("south-gate", now_us()))
    second = await get(admin, "events/poll", after=first["after"])
    assert (first["silent_regions"], second["silent_regions"]) == (["south"], [])
    if not second["items"]:  # the region's feed had not read it yet
        second = await get(admin, "events/poll", after=second["after"])
    assert ids(first, second) == [missed]
    assert not ids(await get(admin, "events/poll", after=second["after"], wait=0))
    for path in (f"events/poll?after={released}~south.1", f"events?cursor={released}~south.1"):
        assert (await admin.get(f"/v1/{path}")).status_code == 422


@pytest.mark.parametrize("long_polls", [10, pytest.param(0, marks=pytest.mark.full)])
async def test_streams_name_a_silent_region_and_catch_up(linked, monkeypatch, long_polls):
    monkeypatch.setattr("kilocam.sites.regions.event_feed._MAX_LONG_POLLS", long_polls)
    token = await linked.centre.stores.fleet.tokens.create("default", Role.VIEWER, actor="test")
    headers = {"Authorization": f"Bearer {token.secret}"}
    url = linked.url.replace("http", "ws") + "/v1/events/ws"
    async with asyncio.timeout(60), connect(url, additional_headers=headers) as socket:

        async def receive(is_wanted):
            while not is_wanted(message := json.loads(await socket.recv())):
                assert message["event"] is None
            return message

        await receive(lambda each: each["silent_regions"] == [])
        async with away(linked.sites["north"]), httpx.AsyncClient(headers=headers) as client:
            await receive(lambda each: each["silent_regions"] == ["north"])
            missed = await happen(linked, make_event("north-gate", now_us()))
            async with client.stream("GET", f"{linked.url}/v1/events/stream", timeout=60) as stream:
                assert await anext(stream.aiter_lines()) == ': silent_regions ["north"]'
        assert (await receive(lambda each: each["event"]))["event"]["id"] == missed


async def test_wall_screen_gets_the_active_cameras_of_all_regions(linked):
    await happen(linked, make_event("north-yard", now_us() + MINUTE_US, label="person"))
    await happen(linked, make_event("gate", now_us() + 2 * MINUTE_US))
    screen = await linked.centre.user("Wall", kind="screen", grants=[{"cameras": CAMERAS}])
    assert (await get(screen, "active-cameras"))["items"][:2] == ["north-yard", "gate"]
