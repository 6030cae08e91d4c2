"""Imported footage notifies nobody, and a camera without an address is no problem."""

import pytest
from tests.fakes.imported_events import note_import
from tests.fakes.whole_api import GATE, T0, S, ok, refused_field
from tests.integration.alerts.notifications.scenes import film, track
from tests.integration.alerts.notifications.test_absences import BY, Dock
from tests.integration.alerts.notifications.test_recognised import found, put_rules, told

from kilocam.alerts.outputs.interfaces import BEGINNING
from kilocam.alerts.outputs.sources import EventChangeSource
from kilocam.core import format_time, parse_time
from kilocam.fleet.access import Problem

pytestmark = pytest.mark.asyncio


async def ask(client, question):
    return ok(await client.post("/v1/ask", json={"question": question}))


async def test_import_into_a_gap_is_silent_and_the_next_live_event_is_not(api):
    ann = await api.user("Ann", role="admin")
    await put_rules(ann, dogs={"classes": ["dog"]}, cats={"classes": ["cat"]})
    for label in ("dog", "cat"):
        ok(await ann.post("/v1/searches", json={"name": label, "query": label}))
    await note_import(api.stores.database, GATE, T0)
    await film(api, track("dog", 0, [0.2, 0.3]), track("cat", 5, [0.2, 0.3]))
    assert await told(api, ann) == {"cats": 1}
    assert await found(ann) == {"cat": 1}
    for with_imported, labels in ((False, ["cat"]), (True, ["dog", "cat"])):
        source = EventChangeSource(api.stores.events, "default", with_imported=with_imported)
        assert [each.label for each in (await source.read(BEGINNING, 9)).items] == labels


async def test_imports_neither_cause_nor_prove_an_absence(api):
    await api.stores.fleet.ensure_camera("default", "film", actor="test")
    dock = Dock(api, await api.user("Ann", role="admin"))
    await dock.watch("dock", BY, cameras=["gate", "film"], per_camera=True)
    await note_import(api.stores.database, GATE, T0 + 100 * S, 60)
    await dock.skip()
    [(_, absence, camera)] = await dock.told(470)
    assert (absence != "nothing", camera) == (True, "gate")


async def test_camera_without_an_address_stands_for_its_footage(api):
    admin, path = api.admin(), "/v1/cameras/gate"
    ok(await admin.delete(path))
    await api.stores.fleet.ensure_camera("default", "gate", actor="test", same_camera=True)
    await note_import(api.stores.database, GATE, T0)
    await film(api, track("dog", 0, [0.2, 0.3, 0.4, 0.5, 0.6]))
    camera = ok(await admin.patch(path, json={"name": "Gate", "keep": "30d"}))
    assert (camera["has_address"], camera["status"]["state"]) == (False, "imported")
    assert camera["imported"]["end"] == format_time(T0 + 10 * S)
    for name in ("snapshot", "still"):
        assert (await admin.get(f"{path}/{name}.jpg")).headers["content-type"] == "image/jpeg"
    with pytest.raises(Problem, match="no live view"):
        await api.stores.cameras.check_live(GATE)
    assert "gate" not in str(ok(await admin.get("/v1/health")))
    assert "Gate" not in (await ask(admin, "which cameras are offline?"))["answer"]
    assert (await ask(admin, "is there a dog at the gate?"))["verdict"] == "yes"
    for question in (
        "what is in the video?",
        "how many dogs are in this video?",
        "was ist im Video passiert?",
    ):
        assert " import" in (await ask(admin, question))["headline"], question
    reply = await ask(admin, "was there a car at the gate?")
    assert reply["verdict"] == "no", reply["answer"]
    assert "Gate" not in (await ask(admin, "any car in the last 2 minutes?"))["coverage"]
    assert (await ask(admin, "was there a car at the gate in the last 2 minutes?"))[
        "verdict"
    ] != "no"


async def test_clock_time_is_on_the_day_of_the_film(api):
    await api.stores.fleet.ensure_camera("default", "neighbour", actor="test")
    start_us = parse_time("2021-03-04T10:00:00Z")
    await note_import(api.stores.database, GATE._replace(camera="neighbour"), start_us, 600)
    for time, is_then in {
        "at 10:05": True,
        "between 9 am and 11 am": True,
        "yesterday at 10:05": False,
        "in the last hour": False,
        "on 2022-01-05 at 10:05": False,
    }.items():
        question = {"question": f"how many cars were at neighbour {time}?", "timezone": "UTC"}
        reply = ok(await api.admin().post("/v1/ask", json=question))
        assert reply["plan"]["from"].startswith("2021-03-04") is is_then, time


async def test_camera_without_an_address_survives_csv_and_can_get_one(api):
    admin, path = api.owner(), "/v1/cameras/film"
    await api.stores.fleet.ensure_camera("default", "film", actor="test", name="Holiday")
    await api.stores.users.refresh("default")
    header, *rows = (await admin.get("/v1/cameras.csv")).text.splitlines()
    file = "\n".join([f"{header},same_camera", *(f"{row},yes" for row in rows)])
    ok(await admin.delete(path))
    ok(await admin.post("/v1/cameras.csv", content=file, headers={"Content-Type": "text/csv"}))
    assert ok(await admin.get(path))["name"] == "Holiday"
    assert refused_field(await admin.patch(path, json={"enabled": True})) == "url"
    camera = ok(await admin.patch(path, json={"url": "rtsp://127.0.0.1:9/film"}))
    assert (camera["has_address"], camera["enabled"]) == (True, True)
    assert refused_field(await admin.patch(path, json={"url": "", "enabled": False})) == "url"
