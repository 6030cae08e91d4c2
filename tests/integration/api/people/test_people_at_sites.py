"""People are enrolled at the central server; sites get ids and vectors, and lose them again."""

from dataclasses import replace

import pytest
from testlib.clock import FakeClock
from tests.fakes.known_people import (
    SAMPLE,
    enrol,
    find_sample_everywhere,
    list_who,
    pass_by,
    search_who,
    switch_on,
    tables_with,
)
from tests.fakes.linked_sites import linked_sites
from tests.fakes.whole_api import GATE, YARD, ok

from kilocam.alerts.outputs.interfaces import BEGINNING
from kilocam.core.settings import EdgeSettings
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.fleet import CameraInput
from kilocam.fleet.people.store import PeopleStore
from kilocam.sites.calls import links
from kilocam.sites.calls import region_calls as regions
from kilocam.sites.event_deliveries import SiteEventSource
from kilocam.sites.people import copies
from kilocam.sites.people.copies import GONE_US, CentralLinkWatch

pytestmark = pytest.mark.asyncio


@pytest.fixture(autouse=True)
def _prepare(monkeypatch):
    find_sample_everywhere(monkeypatch)
    monkeypatch.setattr(regions, "SILENT_S", 60)  # a loaded machine is no silent region
    monkeypatch.setattr(links, "_REDIAL_S", 0)


async def vectors_at(api):
    store = PeopleStore(api.stores.database, api.installation.keyring)
    return {each.person_id: each.vector for each in await store.load_vectors("default")}


async def test_region_knows_faces_without_names_and_catches_up(postgres, tmp_path, ten_seconds):
    async with linked_sites(postgres, tmp_path, ten_seconds, north={"events": "stay"}) as linked:
        admin, north = linked.centre.admin(), linked.sites["north"]
        await switch_on(admin, "gate")
        anna = (await enrol(admin, "Anna"))["id"]
        assert not await vectors_at(north.api)
        assert not (await switch_on(admin, "gate", "north-gate"))["silent_regions"]
        assert await vectors_at(north.api) == {anna: SAMPLE.vector}
        assert ok(await north.api.admin().get("/v1/faces"))["central_cameras"] == ["gate"]

        await switch_on(north.api.admin(), "yard")
        own = (await enrol(north.api.admin(), "Olga"))["id"]
        await pass_by(linked.centre, 0, "known", anna)
        await pass_by(north.api, 1, "known", anna)
        await pass_by(north.api, 2, "known", own)
        await pass_by(north.api, 3, "known", own, YARD)
        given = {"name": "Bo", "event_id": await pass_by(north.api, 4, "stranger")}
        bo = ok(await admin.post("/v1/people/from-event", json=given))["id"]
        assert await list_who(admin) == ["Bo", "", "known", "Anna", "Anna"]
        assert await list_who(north.api.admin()) == ["known", "Olga", "Olga", "known"]
        assert await list_who(admin, name="anna") == await search_who(admin, "anna") == ["Anna"] * 2
        assert not await tables_with(north.api, "Anna")

        viewer = await linked.centre.user("vera", role="viewer")
        assert not any(await list_who(viewer))
        ok(await admin.put("/v1/faces", json={"viewers_see_names": True}))
        assert await search_who(viewer, "bo") == ["Bo"]
        blur = {"kind": "blur", "hides": ["heads"]}
        ok(await north.api.admin().put("/v1/cameras/gate/rules/heads", json=blur))
        assert await list_who(viewer, face="known") == ["Anna"]

        ok(await admin.delete(f"/v1/events/{given['event_id']}/name"))
        assert await list_who(admin, limit=1) == ["not_seen"]

        await north.disconnect()
        assert ok(await admin.delete(f"/v1/people/{anna}"))["silent_regions"] == ["north"]
        await north.connect()
        assert anna not in (await admin.get("/v1/events")).text
        assert not await linked.centre.application.site_people.update("default")
        assert await tables_with(north.api, anna) == {"audit_log"}
        assert (await vectors_at(north.api)).keys() == {own, bo}
        await switch_on(admin, "gate")
        assert (await vectors_at(north.api)).keys() == {own}
        assert not await north.api.stores.cameras.people.is_on(GATE)


async def test_name_finds_no_event_whose_face_the_central_server_hides(
    postgres, tmp_path, ten_seconds, monkeypatch
):
    async with linked_sites(postgres, tmp_path, ten_seconds, north={"events": "stay"}) as linked:
        admin = linked.centre.admin()
        await switch_on(admin, "north-gate")
        anna = (await enrol(admin, "Anna"))["id"]
        await pass_by(linked.sites["north"].api, 1, "known", anna)
        assert await list_who(admin, name="anna") == ["Anna"]

        async def hide_faces(lookup, caller, events):
            events = await redact(lookup, caller, events)
            hidden = tuple(replace(each, face="", person_id="", name="") for each in events)
            return hidden if lookup is linked.centre.stores.cameras else events

        redact = CameraLookup.redact_events
        monkeypatch.setattr(CameraLookup, "redact_events", hide_faces)
        assert await list_who(admin) == [""]
        assert await list_who(admin, name="anna") == []


async def test_site_sends_faces_only_as_far_as_both_allow(postgres, tmp_path, ten_seconds):
    async with linked_sites(postgres, tmp_path, ten_seconds, shop={}) as linked:
        admin, shop = linked.centre.admin(), linked.sites["shop"]
        await shop.report(allow="operate")
        given = {"cameras": ["shop-gate"], "accept_notice": True}
        refused = await admin.put("/v1/faces", json=given)
        assert (refused.status_code, "edge.allow" in refused.text) == (403, True)
        await shop.report()
        await switch_on(admin, "shop-gate")
        await switch_on(shop.api.admin(), "yard")
        anna = (await enrol(admin, "Anna"))["id"]
        await pass_by(shop.api, 0, "known", anna)
        await pass_by(shop.api, 1, "known", anna, YARD)
        await shop.api.see(GATE, 2)  # waits until changes can be read
        cameras = shop.api.stores.cameras
        source = SiteEventSource(
            shop.api.stores.events, "default", cameras.plates.load, cameras.people.load_for_central
        )
        events = [each.body for each in (await source.read(BEGINNING, 9)).items]
        assert [each.get("person_id") for each in events] == [anna, None, None]

        sender = linked.centre.client()
        sender.headers["Authorization"] = f"Bearer {shop.settings.token}"
        read = [{**events[0], "read_boxes": ["1,2,3,4"]}]
        ok(await sender.post("/v1/site/read-events", json={"events": read}))
        assert await list_who(admin, name="anna") == ["Anna"]
        stored = await linked.centre.stores.events.event("default", events[0]["id"])
        assert stored.read_boxes == ("1,2,3,4",)
        found = [{**read[0], "found_by": "eye@1"}]
        ok(await sender.post("/v1/site/read-events", json={"events": found}))
        assert ok(await admin.get(f"/v1/events/{stored.id}"))["found_by"] == "eye@1"
        await shop.disconnect()
        ok(await admin.delete(f"/v1/people/{anna}"))
        ok(await sender.post("/v1/site/tagged-events", json={"events": events}))
        assert await tables_with(linked.centre, anna) == {"audit_log", "removal"}

        await shop.api.application.site_people.drop_copies("default")
        assert await tables_with(shop.api, anna) == {"audit_log"}
        assert not await cameras.people.is_on(GATE)


async def test_copies_go_when_no_machine_has_the_link_any_more(api):
    clock, people = FakeClock(), api.application.site_people
    caller = copies._server("default")
    await switch_on(api.admin(), "yard")
    own = (await enrol(api.admin(), "Olga"))["id"]

    def start(machine, allow="", *, tenant="default", is_shared=True):
        centre = allow and "https://centre.test"
        return CentralLinkWatch(
            people=people,
            documents=api.stores.fleet.documents,
            clock=clock,
            machine=machine,
            edge=EdgeSettings.model_construct(centre=centre, allow=allow, tenant=tenant),
            is_shared=is_shared,
        )

    async def keeps_copies(*machines):
        await people._choose_here(caller, copies._Wanted(("gate",), False, {}))
        await people._put_here(caller, copies._Vectors("anna", {"one": SAMPLE.vector}))
        for each in machines:
            await each.check()
        vectors = await vectors_at(api)
        assert own in vectors
        return "anna" in vectors

    linked, other = start("a", "admin"), start("b")
    assert await keeps_copies(linked, other, other)
    assert not await keeps_copies(linked, start("a"))
    assert not await keeps_copies(linked, start("a", tenant="another"))
    assert not await keeps_copies(linked, start("renamed", is_shared=False))
    for allow in ("none", "view", "operate"):
        assert not await keeps_copies(start("a", allow))
    for first in (linked, other):  # the second link is that of an earlier release
        assert await keeps_copies(first)
        clock.advance(GONE_US + 1)
        assert await keeps_copies(start("b"))  # all machines may have been off
        assert not await keeps_copies(other)


async def test_camera_that_a_site_removes_and_adds_again_is_not_chosen(
    postgres, tmp_path, ten_seconds, monkeypatch
):
    monkeypatch.setattr(copies, "_ASK_AGAIN_US", 0)
    async with linked_sites(postgres, tmp_path, ten_seconds, shop={}) as linked:
        admin, shop = linked.centre.admin(), linked.sites["shop"].api
        await switch_on(admin, "shop-gate", "shop-yard")
        await enrol(admin, "Anna")
        await shop.stores.fleet.remove_camera("default", "gate", actor="test")
        again = CameraInput(id="gate", url="rtsp://camera.test/other")
        await shop.stores.fleet.add_camera("default", again, actor="test", same_camera=True)

        assert not await linked.centre.application.site_people.update("default")
        assert ok(await admin.get("/v1/faces"))["cameras"] == ["shop-yard"]
        assert ok(await shop.admin().get("/v1/faces"))["central_cameras"] == ["yard"]
        await switch_on(admin, "shop-gate", "shop-yard")
        assert ok(await shop.admin().get("/v1/faces"))["central_cameras"] == ["gate", "yard"]
