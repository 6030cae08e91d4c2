"""A new camera gets nothing of a removed one, by whichever way it is added."""

import base64

import pytest
import pytest_asyncio
from tests.fakes.whole_api import SPAN, ok
from tests.integration.api.test_forwarding import linked

from kilocam.fleet import FleetConflict, SiteCameras
from kilocam.fleet.removed_cameras import RemovedCameraId, find_successor

__all__ = ["linked"]
pytestmark = pytest.mark.asyncio
URL = "rtsp://127.0.0.1:9/bedroom"
MASK = {"kind": "mask", "polygon": [[0, 0], [1, 0], [1, 1]]}
FRIGATE = (
    f"cameras:\n  gate:\n    ffmpeg:\n      inputs:\n        - {{path: '{URL}', roles: [record]}}"
)


@pytest_asyncio.fixture
async def viewers(api):
    """Of the removed camera `gate`: one by its id, and one by its group."""
    by_id = await api.user("Ann", grants=[{"cameras": ["gate"]}])
    by_group = await api.user("Ben", grants=[{"groups": ["Front"]}])
    ok(await api.admin().put("/v1/cameras/gate/rules/window", json=MASK))
    await api.see()
    ok(await api.admin().delete("/v1/cameras/gate"))
    return by_id, by_group


async def items(client, path, **query):
    return ok(await client.get(path, params=query))["items"]


async def add_by_api(api, same):
    given = {"name": "Gate", "url": URL} | ({"same_camera": True} if same else {})
    return ok(await api.admin().post("/v1/cameras", json=given))["id"]


async def import_list(api, text):
    headers = {"Content-Type": "text/csv"}
    (row,) = ok(await api.admin().post("/v1/cameras.csv", content=text, headers=headers))["rows"]
    return row


async def add_by_list(api, same):
    text = f"name,url,Same camera\nGate,{URL},{'yes' if same else ''}"
    assert (await import_list(api, text))["result"] == "added"
    again = await import_list(api, text)
    assert again["result"] == "unchanged"
    return again["id"]


async def add_by_frigate(api, same):
    given = {"file": base64.b64encode(FRIGATE.encode()).decode(), "same_camera": same}
    rows = [ok(await api.admin().post("/v1/frigate-imports", json=given))["rows"][0] for _ in "12"]
    assert [each["result"] for each in rows] == ["added", "unchanged"]
    return rows[1]["id"]


async def add_for_videos(api, same):
    for _ in range(2):
        camera = await api.stores.fleet.ensure_camera("default", "gate", actor="", same_camera=same)
    await api.stores.users.refresh("default")
    return camera.id


@pytest.mark.parametrize("same", [False, True])
@pytest.mark.parametrize("add", [add_by_api, add_by_list, add_by_frigate, add_for_videos])
async def test_only_the_same_camera_continues_a_removed_one(api, viewers, add, same):
    admin, id_ = api.admin(), await add(api, same)
    assert id_ == ("gate" if same else "gate-new")
    assert len(await items(admin, "/v1/cameras")) == 2
    for viewer in viewers:
        assert bool(await items(viewer, "/v1/cameras")) == same
    assert bool(await items(admin, f"/v1/cameras/{id_}/rules")) == same
    assert bool(await items(admin, "/v1/events", camera=id_)) == same
    assert (await admin.get(f"/v1/cameras/{id_}/hls/index.m3u8", params=SPAN)).is_success == same
    assert [e["id"] for e in await items(admin, "/v1/removed-cameras")] == ["gate"] * (not same)


@pytest.mark.usefixtures("viewers")
async def test_named_id_of_a_removed_camera_needs_a_choice(api):
    given = {"id": "gate", "url": URL}
    refused = await api.admin().post("/v1/cameras", json=given)
    assert (refused.status_code, "same_camera" in refused.text) == (409, True)
    assert "same_camera" in (await import_list(api, f"id,url\ngate,{URL}"))["problem"]
    with pytest.raises(RemovedCameraId):
        await api.stores.fleet.ensure_camera("default", "gate", actor="")
    for expected in ("gate-new", "gate-new2"):
        added = ok(await api.admin().post("/v1/cameras", json=given | {"same_camera": False}))
        assert added["id"] == expected
        ok(await api.admin().delete(f"/v1/cameras/{expected}"))
    assert len(find_successor("a" * 63, {"a" * 63})) == 63


async def test_site_continues_only_its_own_cameras(api):
    admin, sites = api.admin(), SiteCameras(api.stores.database, api.stores.fleet)
    ok(await admin.post("/v1/cameras", json={"id": "north-door", "url": URL}))
    ok(await admin.delete("/v1/cameras/north-door"))
    with pytest.raises(FleetConflict, match="north-door"):
        await sites.sync_cameras("default", "north", ["door"], actor="")
    with pytest.raises(FleetConflict, match="north-door"):
        (await sites.camera_names("default", "north")).local_id("door")

    for cameras in (["gate"], [], ["gate"], []):
        await sites.sync_cameras("default", "north", cameras, actor="")
    token = {"role": "site", "name": "north"}
    assert (await admin.post("/v1/tokens", json=token)).status_code == 409
    ok(await admin.post("/v1/tokens", json=token | {"same_site": True}))
    ok(await admin.post("/v1/tokens", json=token))


async def test_camera_that_is_added_at_a_site_returns_only_by_choice(linked):
    admin, there = linked.centre.admin(), linked.sites["north"].api.admin()
    new = {"site": "north", "name": "Door", "url": URL}
    ok(await admin.post("/v1/cameras", json=new | {"groups": ["Front"]}))
    ok(await admin.delete("/v1/cameras/north-door"))
    assert (await admin.post("/v1/cameras", json=new | {"id": "door"})).status_code == 409
    added = ok(await admin.post("/v1/cameras", json=new | {"same_camera": False}))
    assert (added["id"], added["groups"]) == ("north-door-new", ["north"])
    same = new | {"id": "door", "name": "Old door", "same_camera": True}
    added = ok(await admin.post("/v1/cameras", json=same))
    assert (added["id"], added["groups"]) == ("north-door", ["north", "Front"])
    assert {"door", "door-new"} < {each["id"] for each in await items(there, "/v1/cameras")}
