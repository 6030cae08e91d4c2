"""Events from outside: every reader of events treats them like its own."""

import asyncio

import pytest
from tests.fakes.linked_sites import linked_sites
from tests.fakes.whole_api import SPAN, T0, S, ok, refused_field

from kilocam.alerts.outputs.interfaces import BEGINNING
from kilocam.alerts.outputs.sources import EventChangeSource
from kilocam.core import format_time, now_us
from kilocam.sites.event_deliveries import SiteEventSource

pytestmark = pytest.mark.asyncio
TILL = {"camera": "gate", "class": "till", "start": SPAN["from"], "text": "Refund\nreceipt 4711"}


async def add(client, label="till", **changes):
    return await client.post("/v1/events", json={**TILL, "class": label, **changes})


async def items(client, path, label="", **params):
    params |= {"class": label} if label else {}
    return ok(await client.get(path, params=params))["items"]


async def changes(source, count):
    async with asyncio.timeout(60):  # changes wait until older transactions have ended
        while len(found := (await source.read(BEGINNING, 10)).items) < count:
            await asyncio.sleep(0.01)
    return [each.body for each in found]


async def test_repeated_requests_are_one_event_and_bad_ones_are_refused(api):
    admin = api.admin()
    first, *others = map(ok, await asyncio.gather(*(add(admin) for _ in range(3))))
    assert others == [first] * 2
    assert (first["source"], first["text"]) == ("external", ["Refund receipt 4711"])
    longer = ok(await add(admin, end=SPAN["to"]))
    assert (longer["id"], longer["end"]) == (first["id"], SPAN["to"])
    assert ok(await add(admin)) == longer
    ok(await add(admin, text="another receipt"))
    for label in ("", "a,b", "x" * 41, "speech", "offline", "bag", "intruder"):
        assert refused_field(await add(admin, label)) == "class"
    for field, seconds in (("start", 3600), ("start", -8 * 86400), ("end", 3600), ("end", -86400)):
        given = {field: format_time(now_us() + seconds * S)}
        assert refused_field(await add(admin, **given)) == field
    assert refused_field(await add(admin, text="x" * 201)) == "text"
    assert (await add(admin, camera="vault")).status_code == 404
    assert len(await items(admin, "/v1/events")) == 2
    assert "Refund" not in str(await api.audit())
    assert refused_field(await add(admin, start=None, end=SPAN["to"])) == "start"
    cut = ok(await add(admin, start=format_time(T0 - 3700 * S), end=format_time(T0)))
    assert cut["end"] == format_time(T0 - 100 * S)


async def test_lists_search_questions_outputs_and_rules_find_it(api):
    ann = await api.user("Ann", role="admin")
    till = ok(await add(ann))["id"]
    for name, classes in (("till", ["till"]), ("objects", [])):
        rule = {"name": name, "classes": classes, "paused_until": format_time(T0)}
        ok(await ann.put(f"/v1/notification-rules/{name}", json=rule))
    bell = ok(await add(ann, "doorbell", text=""))["id"]
    door = ok(await add(ann, "Door-Contact", text=None))["id"]
    sale = ok(await add(ann, camera="yard", text=""))["id"]
    await api.see()
    assert await items(ann, "/v1/event-classes") == ["door_contact", "doorbell", "till"]
    ben = await api.user("Ben", grants=[{"cameras": ["yard"]}])
    assert await items(ben, "/v1/event-classes") == ["till"]
    assert {each["id"] for each in await items(ann, "/v1/events", "till")} == {till, sale}
    assert (await ann.get("/v1/events", params={"class": "tilt"})).status_code == 422
    assert len(await items(ann, "/v1/incidents", "door_contact")) == 1
    assert len(await items(ann, "/v1/timeline", "till", camera="gate", **SPAN)) == 1
    ok(await ann.get("/v1/charts/hours", params={"class": "till"}))
    for query, wanted in (
        ("till at gate", till),
        ("refund", till),
        ("till events at gate since yesterday", till),
        ('"receipt 4711"', till),
        ("doorbell", bell),
        ("door contact", door),
        ("door_contact", door),
        ("till at yard in the last hour", sale),
    ):
        found = ok(await ann.post("/v1/search", json={"query": query}))["items"]
        assert wanted in str(found[0]), query
    for question, wanted, beginning in (
        ("Did the doorbell ring?", bell, "Yes."),
        ("How many till events were there?", till, "2 till events"),
        ("When was the last door contact?", door, "The last door contact"),
        ("Was there a refund?", till, ""),
    ):
        reply = ok(await ann.post("/v1/ask", json={"question": question}))
        assert reply["answer"].startswith(beginning)
        assert wanted in str(reply["citations"])
    sent = await changes(EventChangeSource(api.stores.events, "default"), 5)
    assert {each["id"] for each in sent if each["source"] == "external"} == {till, bell, door, sale}
    await api.application.notifications.check_events("default")
    inbox = {each["rule_name"]: each["label"] for each in await items(ann, "/v1/notifications")}
    assert inbox == {"till": "till", "objects": "person"}


@pytest.mark.full
async def test_event_is_stored_where_its_camera_is_recorded(postgres, tmp_path, ten_seconds):
    edges = {"north": {"events": "stay"}, "south": {}}
    async with linked_sites(postgres, tmp_path, ten_seconds, **edges) as linked:
        centre, admin, south = linked.centre, linked.centre.admin(), linked.sites["south"]
        for name, site in linked.sites.items():
            added = ok(await add(admin, camera=f"{name}-gate"))
            assert added["camera"] == f"{name}-gate"
            assert [each["id"] for each in await items(site.api.admin(), "/v1/events")] == [
                added["id"]
            ]
            assert "add_event" in {each["action"] for each in await site.api.audit()}
        assert not (
            await EventChangeSource(centre.stores.events, "default").read(BEGINNING, 9)
        ).items
        assert await items(admin, "/v1/event-classes") == ["till"]
        assert "Refund" not in str(await centre.audit())

        stores = south.api.stores
        uplink = SiteEventSource(
            stores.events,
            "default",
            stores.cameras.plates.load,
            stores.cameras.people.load_for_central,
        )
        headers = {"Authorization": f"Bearer {south.settings.token}"}
        body = {"events": await changes(uplink, 1)}
        ok(await centre.client().post("/v1/site/events", json=body, headers=headers))
        assert await items(admin, "/v1/events", camera="south-gate") == [added]

        await south.report(allow="view")
        ok(await add(admin, camera="south-yard"))
        assert await items(admin, "/v1/events", camera="south-yard")
        assert len(await items(south.api.admin(), "/v1/events")) == 1
