"""Rules and saved searches of the central server, for events that stay in their regions."""

import asyncio
import base64
import json
from contextlib import aclosing

import pytest
import pytest_asyncio
from tests.fakes.linked_sites import linked_sites
from tests.fakes.push_receiver import push_receiver
from tests.fakes.whole_api import GATE, T0, YARD, S, ok
from tests.integration.alerts.health.test_camera_health import RECORDING
from tests.integration.alerts.notifications.test_alerts_in_words import confirm, see, soon, until
from tests.integration.alerts.notifications.test_service import inbox, put_rule
from tests.integration.api.test_plates import drive_by

from kilocam.api.routes.alert_stream import AlertStreamRoute
from kilocam.core import KilocamError
from kilocam.events import CameraFaultStore
from kilocam.events.kinds.reported_events import FaultVerdict
from kilocam.fleet.access import Caller
from kilocam.fleet.accounts import user_id
from kilocam.sites.regions.alerts.notification_feed import _RegionCursor
from kilocam.sites.regions.alerts.search_copies import drop_copies

pytestmark = pytest.mark.asyncio
WHOLE = [[0, 0], [1, 0], [1, 1], [0, 1]]
STAY = {"events": "stay"}


@pytest_asyncio.fixture
async def linked(postgres, tmp_path, ten_seconds, monkeypatch):
    monkeypatch.setattr("kilocam.sites.calls.links._REDIAL_S", 0)
    monkeypatch.setattr("kilocam.sites.calls.region_calls.SILENT_S", 60)
    async with linked_sites(postgres, tmp_path, ten_seconds, north=STAY) as made:
        await follow(made)
        yield made


async def follow(linked, region="north"):
    await linked.centre.application.follower.read_news("default", region)
    await linked.centre.application.notifications.sender.send_due("default", region)


async def stored_text(api):
    async with api.stores.database.for_tenant("default") as transaction:
        tables = ("notification", "notified", "alert", "document", "event")
        return str([await transaction.fetch(f"select t::text from {each} t") for each in tables])


async def test_rules_and_searches_fire_once_and_no_content_is_stored(linked):
    centre, north = linked.centre, linked.sites["north"]
    ann, there = await centre.user("Ann", role="admin"), north.api.admin()
    ben = await centre.user("Ben", grants=[{"cameras": ["north-yard"]}])
    ok(await there.put("/v1/cameras/gate/rules/door", json={"kind": "zone", "polygon": WHOLE}))
    ok(await there.post("/v1/searches", json={"name": "door", "query": "person"}))
    saved = ok(await ann.post("/v1/searches", json={"name": "door", "query": "animal in door"}))
    assert saved["zones"] == ["door"]
    assert [each["camera"] for each in ok(await ann.get("/v1/zones"))["items"]] == ["north-gate"]
    ok(await put_rule(ben, "ben"))
    ok(await put_rule(ann, "away", mode="away"))
    ok(await put_rule(ann, "search", trigger="search", search="door"))
    with push_receiver() as receiver:
        ok(await put_rule(ann, "zone", zones=["door"], services=[receiver.chat]))
        await north.disconnect()
        event = await north.api.see(label="horse")
        with pytest.raises(KilocamError, match="north"):
            await follow(linked)
        await north.connect()
        documents = centre.stores.fleet.documents
        cursor = await documents.get("default", _RegionCursor, "north")
        await follow(linked)
        await documents.put("default", cursor)  # as after a crash
        await follow(linked)
    [chat] = [json.loads(body) for _, body in receiver.received["/chat"]]
    assert chat["message"].startswith("Horse · ")
    assert base64.b64decode(chat["attachments"][0]["base64"]).startswith(b"\xff\xd8")
    assert await inbox(centre, ann, "rule_name", "camera", "label", "count") == [
        (name, "north-gate", "horse", 1) for name in ("search", "zone")
    ]
    [alert] = ok(await ann.get("/v1/alerts"))["items"]
    assert (alert["search"], alert["event"]["id"]) == ("door", event)
    assert await inbox(centre, ben) == ok(await ben.get("/v1/alerts"))["items"] == []
    assert ok(await there.get("/v1/alerts"))["items"] == []
    assert "horse" not in await stored_text(centre)
    for rule in ({"zones": ["door"]}, {"trigger": "search", "search": "door"}):
        given = {"rule": {"name": "trial", **rule}}
        assert ok(await ann.post("/v1/notification-previews", json=given))["messages"] == 1

    await north.disconnect()
    assert await inbox(centre, ann, "label") == [("event",), ("event",)]
    held = ok(await ann.get("/v1/alerts", params={"after": 0}))
    assert (held["items"], held["after"], held["silent_regions"]) == ([], 0, ["north"])
    assert not any(e["obstacle"] for e in ok(await ann.get("/v1/notification-rules"))["items"])
    assert (await put_rule(ann, "new", zones=["door"])).status_code == 503
    ok(await ann.delete("/v1/searches/door"))
    late = ok(await ann.post("/v1/searches", json={"name": "late", "query": "dog at north-gate"}))
    assert "north" in late["note"]
    await north.connect()
    await follow(linked)
    [copy] = await north.api.stores.searches.of_central.list_searches("default")
    assert (copy.name, copy.condition.cameras) == ("late", ("gate",))
    await drop_copies(north.api.stores.searches, "default", delay_s=0)
    assert await north.api.stores.searches.of_central.list_searches("default") == ()
    assert [each["query"] for each in ok(await there.get("/v1/searches"))["items"]] == ["person"]


@pytest.mark.full
async def test_central_plate_lists_apply_and_masks_hide_plates(linked):
    centre, north = linked.centre, linked.sites["north"]
    ann, ben = await centre.user("Ann", role="admin"), await centre.user("Ben", role="viewer")
    entries = [{"plate": "AB 1234", "name": "Eve"}]
    ok(await ann.put("/v1/plate-lists/staff", json={"name": "Staff", "entries": entries}))
    ok(await ann.post("/v1/searches", json={"name": "plate", "query": "AB1234"}))
    for name, client in (("ann", ann), ("ben", ben)):
        ok(await put_rule(client, name, plates="listed", quiet_s=0))
        ok(await put_rule(client, f"{name}-search", trigger="search", search="plate"))
    await north.report()
    await drive_by(north.api, "AB 1234", "XY 9876")
    await follow(linked)
    assert await inbox(centre, ann, "rule_name") == [("ann",), ("ann-search",)]
    given = {"rule": {"name": "trial", "plates": "listed", "quiet_s": 0}}
    assert ok(await ann.post("/v1/notification-previews", json=given))["messages"] == 1

    before = [await inbox(centre, each, "rule_name", "count") for each in (ann, ben)]
    mask = {"kind": "mask", "polygon": WHOLE}
    ok(await north.api.admin().put("/v1/cameras/gate/rules/all", json=mask))
    await north.report()
    await drive_by(north.api, "AB 1234", first=3)
    await follow(linked)
    assert [await inbox(centre, each, "rule_name", "count") for each in (ann, ben)] == before
    assert "Eve" in (await ann.get("/v1/alerts")).text
    assert ok(await ben.get("/v1/alerts"))["items"] == []
    for client in (ann, ben):
        assert ok(await client.post("/v1/notification-previews", json=given))["messages"] == 0


@pytest.mark.full
async def test_only_the_faults_that_the_region_has_reach_the_central_server(linked):
    centre, north = linked.centre, linked.sites["north"]
    ann, application = await centre.user("Ann", role="viewer"), centre.application
    ok(await put_rule(ann, "faults", trigger="health"))
    covered = FaultVerdict(key=GATE, label="covered", is_present=True, since_us=T0, at_us=T0 + S)
    await CameraFaultStore(north.api.stores.database).apply("default", [covered])
    await north.api.see(YARD)
    await follow(linked)
    assert await inbox(centre, ann, "kind", "camera") == [("covered", "north-gate")]
    north.api.stores.statuses.update_cameras("default", "recorder", {YARD: RECORDING})
    await application.follower.read_faults("default", "north")
    await application.health.check()
    await north.report()
    [fault] = (await application.health.figures())["default", "north-gate"].faults
    assert fault.label == "covered"
    analysis = (await application.overview.report("default", ["analysis"])).findings
    assert [each.camera for each in analysis if "north" in each.camera] == ["north-yard"]


@pytest.mark.full
async def test_stream_sends_an_alert_in_words_after_an_outage(linked):
    centre, north, stores = linked.centre, linked.sites["north"], linked.centre.stores
    ann = await centre.user("Ann", role="operator")
    ok(await confirm(ann, "stays", classes=["person"], min_seconds=1))
    await see(north.api, soon())
    await follow(linked)
    await north.disconnect()
    await see(centre, soon(), key=YARD)
    caller = Caller(tenant="default", principal=stores.users.principal("default", user_id("Ann")))
    route = AlertStreamRoute(stores.searches, stores.cameras, stores.feed, None, stores.regions)
    async with asyncio.timeout(60), aclosing(route._alerts(caller, 0)) as stream:
        assert (await anext(stream)).startswith("id: 0\nevent: alert")
        await north.connect()
        assert "north-gate" in await anext(stream)
        assert "id: 2\n" in await anext(stream)


@pytest.mark.full
async def test_frozen_region_holds_up_no_other(postgres, tmp_path, ten_seconds, monkeypatch):
    monkeypatch.setattr("kilocam.sites.calls.region_calls.SILENT_S", 600)
    edges = {"north": STAY, "south": {**STAY, "allow": "view"}}
    async with linked_sites(postgres, tmp_path, ten_seconds, **edges) as linked:
        centre, ann = linked.centre, await linked.centre.user("Ann", role="admin")
        with push_receiver() as receiver:

            async def has_sent(count):
                return len(receiver.received["/chat"]) == count

            ok(await put_rule(ann, "all", per_camera=True, services=[receiver.chat]))
            for name, site in linked.sites.items():
                await follow(linked, name)
                await site.api.see()  # both events have the same id
            following = centre.application.follower.run(centre.stores.fleet.tenant_ids)
            async with asyncio.TaskGroup() as tasks:
                with linked.sites["north"].frozen():
                    task = tasks.create_task(following)
                    await until(lambda: has_sent(1))
                await until(lambda: has_sent(2))
                task.cancel()
        assert await inbox(centre, ann, "camera") == [("north-gate",), ("south-gate",)]
