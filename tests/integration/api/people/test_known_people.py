"""Known people over HTTP: the switch, enrolment, search, permissions and removal."""

import asyncio
import base64
import struct

import httpx
import pytest
from tests.fakes.known_people import (
    SAMPLE,
    enrol,
    find_sample_everywhere,
    list_who,
    pass_by,
    search_who,
    switch_on,
    tables_with,
    who,
)
from tests.fakes.linked_sites import serving
from tests.fakes.whole_api import GATE, SPAN, T0, YARD, ok, refused_field
from tests.integration.api.test_plates import drive_by, put_rule

from kilocam.alerts.outputs.interfaces import BEGINNING
from kilocam.alerts.outputs.sources import EventChangeSource
from kilocam.core import format_time
from kilocam.events import ChangeCursor
from kilocam.events.store import faces
from kilocam.events.store.faces import EventFaceStore
from kilocam.fleet import DecryptionFailed, Keyring, Role
from kilocam.fleet.people.store import PeopleStore

pytestmark = pytest.mark.asyncio
ANNA = "Anna Müller"
RULES = (
    ({"kind": "blur", "hides": ["plates"]}, True),
    ({"kind": "blur", "hides": ["heads"]}, False),
    ({"kind": "blur", "hides": ["people"]}, False),
    ({"kind": "mask", "polygon": [[0.97, 0], [1, 0], [1, 0.03]]}, True),
    ({"kind": "mask", "polygon": [[0, 0], [0.2, 0], [0.2, 1], [0, 1]]}, False),
)
"""Each with whether the name is still told."""


@pytest.fixture(autouse=True)
def _without_model(monkeypatch):
    find_sample_everywhere(monkeypatch)


async def know_anna(api) -> str:
    await switch_on(api.admin(), "gate")
    return (await enrol(api.admin(), ANNA))["id"]


async def test_each_new_camera_needs_the_notice_and_enrolment_needs_a_camera(api):
    admin, is_on = api.admin(), api.stores.cameras.people.is_on
    assert "consent" in ok(await admin.get("/v1/faces"))["notice"]
    assert (await admin.post("/v1/people/from-photo?name=Anna", content=b"x")).status_code == 409
    assert (await admin.get("/v1/events?face=stranger")).status_code == 403
    assert (
        refused_field(await admin.put("/v1/faces", json={"cameras": ["gate"]})) == "accept_notice"
    )
    foreign = {"cameras": ["vault"], "accept_notice": True}
    assert (await admin.put("/v1/faces", json=foreign)).status_code == 404
    assert not await is_on(GATE)

    assert (await switch_on(admin, "gate"))["accepted_at"]
    more = await admin.put("/v1/faces", json={"cameras": ["gate", "yard"]})
    assert refused_field(more) == "accept_notice"
    assert (await is_on(GATE), await is_on(YARD)) == (True, False)
    assert ok(await admin.get("/v1/privacy"))["face_cameras"] == ["gate"]
    assert "Notice accepted: yes" in (await api.audit("set_face_settings"))[0]["facts"]
    events = {409: await api.see(YARD), 422: await api.see(GATE, 1, "car")}
    for status, event in {**events, 200: await pass_by(api, 2, "stranger")}.items():
        given = {"name": "Anna", "event_id": event}
        assert (await admin.post("/v1/people/from-event", json=given)).status_code == status
    assert await list_who(admin) == ["Anna", "", ""]

    ok(await admin.put("/v1/faces", json={"cameras": []}))
    assert await list_who(admin) == ["", "", ""]


async def test_new_camera_with_the_id_of_a_removed_one_is_off(api):
    admin = api.admin()
    await switch_on(admin, "gate", "yard")
    ok(await admin.delete("/v1/cameras/gate"))
    same = {"id": "gate", "url": "rtsp://127.0.0.1:9/new", "same_camera": True}
    ok(await admin.post("/v1/cameras", json=same))
    assert ok(await admin.get("/v1/faces"))["cameras"] == ["yard"]


async def test_wrong_name_is_taken_from_an_event(api):
    event = await pass_by(api, 0, "known", await know_anna(api))
    ok(await api.admin().delete(f"/v1/events/{event}/name"))
    await api.see(GATE, 1, opened_in=0)
    assert await list_who(api.admin()) == ["not_seen"]
    assert not await list_who(api.admin(), name="anna")


async def test_photos_are_encrypted_and_can_be_replaced_after_a_lost_key(api, tmp_path):
    admin, id_ = api.admin(), await know_anna(api)
    await asyncio.gather(*(enrol(admin, e) for e in (" anna  MULLER", "Bo", "Bo", "Bo")))
    anna, bo = ok(await admin.get("/v1/people"))["items"]
    assert (anna["name"], len(anna["photos"]), len(bo["photos"])) == (ANNA, 2, 3)
    assert (await admin.patch(f"/v1/people/{id_}", json={"name": "bo"})).status_code == 409
    assert refused_field(await admin.patch(f"/v1/people/{id_}", json={"name": "?!"})) == "name"
    url = f"/v1/people/{id_}/photos/{anna['photos'][0]}"
    assert (await admin.get(url)).content == SAMPLE.jpeg
    assert (await api.admin("other").get(url)).status_code == 404
    assert (await admin.delete(url.replace(id_, bo["id"]))).status_code == 404
    for plain in (SAMPLE.jpeg, struct.pack("<128f", *SAMPLE.vector)):
        assert not await tables_with(api, base64.b64encode(plain).decode())

    store = PeopleStore(api.stores.database, api.installation.keyring)
    assert [each.vector for each in await store.load_vectors("default")] == [SAMPLE.vector] * 5
    ok(await admin.delete(url))
    assert len(await store.load_vectors("default")) == 4
    assert await tables_with(api, anna["photos"][0]) == {"removal"}

    rekeyed = PeopleStore(api.stores.database, Keyring.open(tmp_path / "new-keys.json"))
    with pytest.raises(DecryptionFailed, match="key file"):
        await rekeyed.load_vectors("default")
    for person in ok(await admin.get("/v1/people"))["items"]:
        for photo in person["photos"]:
            await rekeyed.remove_photo("default", person["id"], photo)
    await rekeyed.enrol("default", ANNA, SAMPLE.vector, SAMPLE.jpeg)
    assert [each.person_id for each in await rekeyed.load_vectors("default")] == [id_]


async def test_name_finds_the_face_or_the_car(api):
    admin, anna = api.admin(), await know_anna(api)
    tom = (await enrol(admin, "Tom van Brown"))["id"]
    family = {"name": "Family", "entries": [{"plate": "M AB 1234", "name": f"{ANNA}'s Golf"}]}
    ok(await admin.put("/v1/plate-lists/family", json=family))
    first = await pass_by(api, 0, "known", anna)
    await drive_by(api, "M AB 1234", "M AB 1235", "K XY 77", first=1)
    for window, *face in ((4, "known", anna), (5, "stranger"), (6, "not_seen"), (7, "known", tom)):
        await pass_by(api, window, *face)
    await api.see(GATE, 0)  # the window is analysed again
    assert not await EventFaceStore(api.stores.database).save_face(GATE, first, "stranger")

    hers = [ANNA, "M AB 1234", ANNA, "M AB 1235"]
    for name in ("anna", "ANNA MULLER", "Mueller"):
        assert await list_who(admin, name=name) == hers, name
    pages, cursor = [], {}
    while cursor is not None:
        page = ok(await admin.get("/v1/events", params={"name": "anna", "limit": 1, **cursor}))
        pages += who(page["items"])
        cursor = page["next_cursor"] and {"cursor": page["next_cursor"]}
    assert pages == hers
    assert await list_who(admin, name="anna", face="known") == [ANNA, ANNA]
    assert await list_who(admin, face="Stranger,not seen") == ["not_seen", "stranger"]
    for query, status in {"name=Zoe": 404, "face=x": 422, "face=known&camera=yard": 403}.items():
        assert (await admin.get(f"/v1/events?{query}")).status_code == status

    for query, found in {
        "Anna": hers,
        "anna müller at the gate": hers,
        "when did Anna come?": hers,
        f"Anna on {format_time(T0)[:10]}": hers,
        "Anna\u2019s car": hers[1::2],
        "Auto von Anna": hers[1::2],
        "anna at yard": [],
        "strangers": ["stranger"],
        "unknown people at gate": ["stranger"],
        "tom": ["Tom van Brown"],
        "brown car": ["K XY 77", *hers[1::2]],
    }.items():
        assert sorted(await search_who(admin, query)) == sorted(found), query
    ok(await admin.patch(f"/v1/people/{tom}", json={"name": "<b>Zoë</b>"}))
    assert await list_who(admin, name="zoe") == ["<b>Zoë</b>"]


async def test_names_need_the_permission_and_obey_masks_and_blurs(api):
    admin, anna = api.admin(), await know_anna(api)
    event = await pass_by(api, 1, "known", anna)
    await api.see(GATE, 4, "dog")  # waits until changes can be read
    viewer = await api.user("vera", role="viewer")
    porter = await api.user("paul", grants=[{"cameras": ["gate"], "role": "operator"}])
    paths = {
        "/v1/events": {},
        f"/v1/events/{event}": {},
        "/v1/incidents": {"day": format_time(T0)[:10]},
        "/v1/events/poll": {"after": str(ChangeCursor.before(0)), "wait": 0},
    }

    async def learns(client) -> set[bool]:
        answers = [ok(await client.get(path, params=given)) for path, given in paths.items()]
        answers.append(ok(await client.post("/v1/search", json={"query": "person"})))
        told = {word in str(each) for each in answers for word in (ANNA, anna, "'known'")}
        by_face = (await client.get("/v1/events?face=known")).json().get("items")
        found = by_face, await list_who(client, name="anna"), await search_who(client, "anna")
        return told | {*map(bool, found)}

    assert (await learns(viewer), await learns(porter)) == ({False}, {True})
    ok(await admin.put("/v1/faces", json={"viewers_see_names": True}))
    for rule, is_told in RULES:
        ok(await admin.put("/v1/cameras/gate/rules/hide", json=rule))
        assert await learns(viewer) == {is_told}, rule
    assert await learns(porter) == {True}

    ok(await admin.delete("/v1/cameras/gate/rules/hide"))
    load = api.stores.cameras.people.load_for_outputs
    source = EventChangeSource(api.stores.events, "default", ("person",), people=load)
    assert who(each.body for each in (await source.read(BEGINNING, 9)).items) == [""]
    ok(await admin.put("/v1/faces", json={"outputs_get_names": True}))
    assert who(each.body for each in (await source.read(BEGINNING, 9)).items) == [ANNA]


async def test_names_in_outputs_obey_later_masks_and_blurs(api, monkeypatch):
    monkeypatch.setattr("kilocam.fleet.people.directory._FRESH_US", 0)
    admin = api.admin()
    await pass_by(api, 1, "known", await know_anna(api))
    await api.see(GATE, 4, "dog")  # waits until changes can be read
    ok(await admin.put("/v1/faces", json={"outputs_get_names": True}))
    load = api.stores.cameras.people.load_for_outputs
    source = EventChangeSource(api.stores.events, "default", ("person",), people=load)
    for rule, is_told in RULES:
        ok(await admin.put("/v1/cameras/gate/rules/hide", json=rule))
        [sent] = (await source.read(BEGINNING, 9)).items
        assert {bool(sent.body[each]) for each in ("face", "person_id", "name")} == {is_told}, rule


async def test_stream_and_mcp_tell_names_as_their_token_may(api):
    admin, anna = api.admin(), await know_anna(api)
    event = await pass_by(api, 1, "known", anna)
    await api.see(GATE, 4, "dog")  # waits until changes can be read
    token = await api.stores.fleet.tokens.create("default", Role.VIEWER, actor="test")
    headers = {"Authorization": f"Bearer {token.secret}", "Accept": "application/json"}
    tools = {
        "list_events": {},
        "get_event": {"id": event},
        "search": {"query": "person"},
        "ask": {"question": f"Who was at the gate on {format_time(T0)[:10]}?"},
    }

    async def learns() -> set[bool]:
        after = {"after": str(ChangeCursor.before(0))}
        async with client.stream("GET", "/v1/events/stream", params=after) as stream:
            answers = [await anext(e async for e in stream.aiter_lines() if event in e)]
        for name, arguments in tools.items():
            params = {"name": name, "arguments": arguments}
            call = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params}
            answers.append((await client.post("/mcp", json=call)).text)
            assert event in answers[-1]
        return {"Anna" in each or anna in each for each in answers}

    async with (
        serving(api.application.app) as url,
        httpx.AsyncClient(base_url=url, headers=headers, timeout=60) as client,
    ):
        assert await learns() == {False}
        ok(await admin.put("/v1/faces", json={"viewers_see_names": True}))
        for rule, is_told in RULES:
            ok(await admin.put("/v1/cameras/gate/rules/hide", json=rule))
            assert await learns() == {is_told}, rule


async def test_removal_leaves_the_name_in_no_table(api, monkeypatch):
    monkeypatch.setattr(faces, "_EVENTS_AT_ONCE", 2)
    admin, anna = await api.user("boss", role="admin"), await know_anna(api)
    bo = (await enrol(admin, "Bo"))["id"]
    ok(await put_rule(admin, "home", names=[ANNA]))
    ok(await put_rule(admin, "all", classes=["person"]))
    await api.application.notifications.check_events("default")
    events = [await pass_by(api, window, "known", anna) for window in range(4)]
    await pass_by(api, 4, "known", bo)
    await api.application.notifications.check_events("default")
    assert ok(await admin.get("/v1/notifications"))["items"]
    ok(await admin.post("/v1/cases", json={"name": "case", "cameras": ["gate"], **SPAN}))
    ok(await admin.put(f"/v1/cameras/gate/corrections/{events[0]}", json={"dismissed": True}))
    assert ANNA in (await api.audit(anna))[0]["sentence"]
    assert await tables_with(api, anna) >= {"document", "event", "contribution"}

    ok(await admin.delete(f"/v1/people/{anna}"))
    ok(await admin.delete(f"/v1/cameras/gate/corrections/{events[0]}"))
    await api.see(GATE, 5, opened_in=3)
    assert await list_who(admin) == ["Bo", "", "", "", ""]
    assert not await tables_with(api, "Anna")
    assert await tables_with(api, anna) == {"audit_log", "removal"}
    assert [e["action"] for e in await api.audit(anna)] == ["remove_person", "enrol_from_photo"]
    assert (await admin.delete(f"/v1/people/{anna}")).status_code == 404


async def test_name_is_withdrawn_from_an_event_that_shows_two_people(api):
    anna, event = await know_anna(api), await api.see()
    store = EventFaceStore(api.stores.database)
    assert not await store.withdraw_name(GATE, event, "stranger", named=anna, boxes=())
    await store.name_event(GATE, event, anna)  # a user corrects the name that analysis gave
    assert not await store.withdraw_name(GATE, event, "stranger", named="another", boxes=())
    assert await store.withdraw_name(GATE, event, "stranger", named=anna, boxes=())
    stored = await api.stores.events.event("default", event)
    assert (stored.face, stored.person_id) == ("stranger", "")


async def test_name_that_is_saved_during_a_removal_goes_too(api, monkeypatch):
    anna, event = await know_anna(api), await api.see()
    store, publish, removals = EventFaceStore(api.stores.database), faces.publish_changes, []

    async def remove_before_commit(transaction, *changes):
        removals.append(asyncio.create_task(api.admin().delete(f"/v1/people/{anna}")))
        is_waited_for = """select true from pg_locks
            where not granted and pg_backend_pid() = any(pg_blocking_pids(pid))"""
        while not (removals[0].done() or await transaction.fetchval(is_waited_for)):
            await asyncio.sleep(0.01)
        await publish(transaction, *changes)

    monkeypatch.setattr(faces, "publish_changes", remove_before_commit)
    assert await store.save_face(GATE, event, "known", anna)
    ok(await removals[0])
    assert not await store.save_face(GATE, event, "known", anna)
    assert await tables_with(api, anna) == {"audit_log", "removal"}
