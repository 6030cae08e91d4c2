"""State boxes through the API, with real footage and workers, and a tiny model of colours."""

import json
import shutil
from dataclasses import replace

import pytest
import pytest_asyncio
from testlib.footage import FootageSpec, store_footage
from testlib.sample_windows import GATE, T0, VERSION, S, make_contribution, make_result
from testlib.state_scenes import FPS, drawn_bay, film_of
from tests.fakes.linked_sites import linked_sites
from tests.fakes.text_image_model import install_joint_model
from tests.fakes.whole_api import YARD, ok, refused_field, whole_api

from kilocam.analysis import models_directory
from kilocam.core import format_time, now_us, parse_time
from kilocam.core.types.operation_kinds import HISTORY_KIND
from kilocam.events import WindowWriter
from kilocam.events.kinds.model_states import DESCRIPTION_MODEL
from kilocam.events.kinds.state_boxes import STALE_US, PresentState, StateDoubt
from kilocam.events.visual_search.states.appearance import BoxAppearance
from kilocam.fleet import load_camera_rules
from kilocam.sites.people.copies import _server
from kilocam.sites.regions.state_boxes import StateBoxLookup

pytestmark = pytest.mark.asyncio
BAY = drawn_bay()
NEW = {"name": "Öl bay", "box": BAY.box, "states": ["free", "Occupied"]}
BOXES = "/v1/cameras/gate/state-boxes"


def at(seconds):
    return format_time(T0 + seconds * S)


@pytest.fixture(scope="module")
def footage(tmp_path_factory):
    """56 s; the bay is occupied from 16 to 24, and it is night from 32 to 40."""
    folder = tmp_path_factory.mktemp("bay")
    film = film_of(BAY.past, 8, folder / "film")
    store_footage(folder / "log", FootageSpec(start_us=T0, seconds=56, fps=FPS, film=film))
    return folder / "log"


@pytest.fixture(autouse=True)
def manifest(tmp_path, monkeypatch):
    monkeypatch.setenv("KILOCAM_CACHE", str(tmp_path / "cache"))
    (folder := models_directory()).mkdir(parents=True)
    made = folder / f"{install_joint_model(folder)}.json"
    made.write_text(json.dumps(json.loads(made.read_text()) | {"name": DESCRIPTION_MODEL}))
    return made.rename(folder / f"{DESCRIPTION_MODEL}.json")


@pytest_asyncio.fixture
async def api(postgres, tmp_path, footage):
    async with whole_api(postgres, tmp_path / "data", footage) as made:
        yield made


async def teach(client, boxes=BOXES, free=(2, 10), occupied=(18, 20)):
    box_id = ok(await client.post(boxes, json=NEW))["id"]
    for state, times in (("free", free), (" occupied", occupied)):
        for each in times:
            ok(
                await client.put(
                    f"{boxes}/{box_id}/examples", json={"state": state, "at": at(each)}
                )
            )
    return f"{boxes}/{box_id}", box_id


async def listed(client):
    return ok(await client.get("/v1/state-boxes"))["items"]


async def test_offered_pictures_are_sorted_scored_and_outlast_footage_and_model(api, manifest):
    admin = api.admin()
    path, box_id = await teach(admin, free=(), occupied=())
    offered = ok(await admin.get(f"{path}/pictures", params={"to": at(60)}))["items"]
    assert any(at(32) <= each["at"] < at(39) for each in offered)
    for each in offered:
        state = BAY.state_in((await admin.get(f"{path}/picture.jpg", params=each)).content)
        assert ok(await admin.put(f"{path}/examples", json={**each, "state": state})) == each
    taught = ok(await admin.get(f"{path}/examples"))
    cars = [{"at": each["at"]} for each in taught["examples"] if each["state"] == "Occupied"]
    assert len(cars) >= 2
    assert (taught["right"], taught["tested"], taught["past"]["progress"]) == (8, 8, 0)
    assert len(await api.stores.operations.store.newest("default", kind=HISTORY_KIND)) == 1
    more = ok(await admin.get(f"{path}/pictures", params={"to": at(60), "round": 1}))["items"]
    assert [each in offered for each in more] == [False] * 8

    shutil.rmtree(api.installation.data.footage)
    manifest.write_text(json.dumps(json.loads(manifest.read_text()) | {"version": "2"}))
    ok(await admin.put(f"{path}/examples", json={**offered[0], "state": "occupied"}))
    examples = ok(await admin.get(f"{path}/examples"))["examples"]
    assert {**offered[0], "state": "Occupied", "verdict": "free"} in examples
    stored = await api.stores.state_boxes.store.taught_box(GATE, box_id)
    assert {each.model for each in stored.examples} == {stored.words[0].model} == {"siglip2-base@2"}
    picture = await admin.get(f"{path}/picture.jpg", params=cars[0])
    assert BAY.state_in(picture.content) == "occupied"
    ok(await admin.delete(f"{path}/examples", params=offered[0]))
    assert ok(await admin.get(f"{path}/examples"))["tested"] == 7

    ok(await admin.delete(path))
    assert await listed(admin) == []
    assert (
        await api.stores.state_boxes.store.picture("default", box_id, parse_time(cars[0]["at"]))
        is None
    )
    assert len(await api.audit("Öl bay")) == 2


async def test_present_state_history_and_doubts(api):
    admin, store = api.admin(), api.stores.state_boxes.store
    path, box_id = await teach(admin)
    for age_us, expected in ((STALE_US + S, ("unknown", "not_analysed")), (0, ("free", ""))):
        await store.report("default", box_id, PresentState(state="free", seen_us=now_us() - age_us))
        assert [(each["state"], each["reason"]) for each in await listed(admin)] == [expected]

    writer = WindowWriter(api.stores.database, VERSION, rules_of=load_camera_rules)
    for window, name, state in (
        (0, "Öl bay", "free"),
        (1, "door", "free"),
        (3, "Öl bay", "Occupied"),
    ):
        found = replace(
            make_contribution(window, window, label="state"), state_box=name, state=state
        )
        await writer.write(make_result(window, found))
    history = ok(await admin.get(f"{path}/history", params={"from": at(-10), "to": at(10)}))
    assert [each["state"] for each in history["periods"]][1::2] == ["free", "Occupied"]
    assert sum(each["seconds"] for each in history["totals"]) == pytest.approx(20)

    known = (await store.taught_box(GATE, box_id)).examples[0]
    seen = BoxAppearance.from_bytes(known.appearance)
    strange = replace(seen, vector=seen.vector * 0).to_bytes()
    for seconds, appearance in (
        (4, known.appearance),
        (33, strange),
        (34, strange),
        (900, strange),
    ):
        doubt = StateDoubt(
            at_us=T0 + seconds * S, guess="", model=known.model, appearance=appearance
        )
        await store.add_doubt("default", box_id, doubt)
    assert [each["at"] for each in ok(await admin.get(f"{path}/examples"))["doubts"]] == [at(34)]
    ok(await admin.put(f"{path}/examples", json={"at": at(34), "state": "free"}))
    assert (await listed(admin))[0]["doubts"] == 0
    for moment, cause in (({"at": at(900)}, "no picture"), ({}, "no footage")):
        answer = await admin.put(f"{path}/examples", json={"state": "free", **moment})
        assert cause in answer.json()["detail"]


async def test_box_belongs_to_its_camera_and_tenant(api):
    admin = api.admin()
    _, box_id = await teach(admin, free=(), occupied=())
    other = await api.user("Ben", grants=[{"cameras": [YARD.camera], "role": "operator"}])
    assert await listed(other) == await listed(api.admin("other")) == []
    assert (await other.delete(f"/v1/cameras/yard/state-boxes/{box_id}")).status_code == 404
    ok(await admin.delete("/v1/cameras/gate"))
    assert await listed(admin) == []
    assert (await admin.post(BOXES, json=NEW | {"name": "door"})).status_code == 404
    await api.stores.fleet.restore_camera(*GATE, 1, actor="test")
    tool = {
        "jsonrpc": "2.0",
        "id": 1,
        "method": "tools/call",
        "params": {"name": "list_state_boxes"},
    }
    assert "not_taught" in str(ok(await admin.post("/mcp", json=tool)))


async def test_refusals_name_their_cause(api, manifest):
    admin = api.admin()
    mask = {"kind": "mask", "polygon": [[0, 0], [0.2, 0], [0, 0.2]]}
    ok(await admin.put("/v1/cameras/gate/rules/window", json=mask))
    for field, value, word in (
        ("box", [10, 10, 200, 100], "fractions"),
        ("box", [0.5, 0.5, 0.9, 0.9], "out of"),
        ("box", [0.5, 0.5, 0, 0.1], "larger"),
        ("box", [0, 0, 0.5, 0.5], "mask"),
        ("states", ["open"], "two"),
        ("states", ["open", " Open"], "different"),
        ("states", ["open", "Unknown"], "leave it out"),
        ("states", list("abcdefg"), "6"),
        ("name", "gate, left", "comma"),
        ("name", "x" * 41, "40"),
        ("name", "?", "letter"),
    ):
        answer = await admin.post(BOXES, json=NEW | {field: value})
        assert (refused_field(answer), word in answer.text) == (field, True), answer.text
    path, _ = await teach(admin, free=(), occupied=())
    assert "already" in (await admin.post(BOXES, json=NEW | {"name": " öl  BAY"})).text
    assert refused_field(await admin.put(f"{path}/examples", json={"state": "ajar"})) == "state"
    assert refused_field(await admin.get(f"{path}/history?from=2001-01-01T00:00:00Z")) == "from"
    assert (await admin.post(f"{path}/evaluate", json={})).status_code == 409
    manifest.unlink()
    assert ok(await admin.get(f"{path}/examples"))["missing_model"] == DESCRIPTION_MODEL
    answer = await admin.put(f"{path}/examples", json={"at": at(2), "state": "free"})
    assert "models add" in answer.text


@pytest.mark.parametrize("events", ["stay", "send"])
async def test_box_of_a_site_is_taught_and_stored_there(postgres, tmp_path, footage, events):
    edge = {"events": events, "allow": "operate"}
    async with linked_sites(postgres, tmp_path, footage, north=edge) as linked:
        admin, site = linked.centre.admin(), linked.sites["north"]
        path, _ = await teach(admin, "/v1/cameras/north-gate/state-boxes")
        assert [(e["camera"], e["is_taught"]) for e in await listed(admin)] == [
            ("north-gate", True)
        ]
        assert await linked.centre.stores.state_boxes.store.boxes("default") == []
        assert ok(await admin.get(f"{path}/examples"))["right"] == 4
        assert ok(await admin.get(f"{path}/pictures", params={"to": at(8)}))["items"]
        picture = await admin.get(f"{path}/picture.jpg", params={"at": at(22)})
        assert BAY.state_in(picture.content) == "occupied"
        assert ok(await admin.post(f"{path}/evaluate", json={}))["progress"] == 0
        assert ok(await admin.get(f"{path}/history"))["totals"][-1]["seconds"] == 86_400
        ok(await admin.delete(path))
        await site.disconnect()
        away = ok(await admin.get("/v1/state-boxes"))
        assert away["silent_regions"] == ["north"]
        assert [each["state"] for each in away["items"]] == ["unknown"] * (events == "send")
        stores = linked.centre.stores
        other_process = StateBoxLookup(stores.state_boxes.store, stores.fleet, stores.regions)
        known = await other_process.boxes(_server("default"))
        assert [each.id for each in known] == [each["id"] for each in away["items"]]
