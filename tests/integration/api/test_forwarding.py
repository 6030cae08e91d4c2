"""A site's cameras at the central server: footage, live video, controls and set-up."""

import asyncio
import json
import logging
import re
from contextlib import AsyncExitStack

import pytest
import pytest_asyncio
from testlib.footage import FootageSpec, store_footage
from testlib.sample_windows import T0, S
from tests.fakes.linked_sites import linked_sites, until
from tests.fakes.ptz_camera import PtzCamera
from tests.fakes.whole_api import SPAN, ok, refused_field, store_ten_seconds
from websockets.asyncio.client import connect

from kilocam.api.routes import websocket
from kilocam.core import CameraKey, format_time
from kilocam.recording.playback import LiveFragment, LiveInit
from kilocam.run.roles.edge import site_status

pytestmark = pytest.mark.asyncio
HERE, THERE = "/v1/cameras/north-gate", "/v1/cameras/gate"
MASK = {"kind": "mask", "polygon": [[0, 0], [1, 0], [1, 1]]}
PICTURE = f"/snapshot.jpg?at={SPAN['from']}"


@pytest_asyncio.fixture
async def linked(postgres, tmp_path, ten_seconds):
    async with linked_sites(postgres, tmp_path, ten_seconds, north={"events": "stay"}) as made:
        yield made


def open_socket(linked, client, name):
    cookie = "; ".join(f"{key}={value}" for key, value in client.cookies.items())
    url = f"ws{linked.url.removeprefix('http')}{HERE}/{name}"
    return connect(url, additional_headers={"Cookie": cookie}, proxy=None)


async def playlist_links(client, camera, span=SPAN):
    answer = await client.get(f"{camera}/hls/index.m3u8", params=span)
    assert answer.is_success, answer.text
    return re.findall(r'/v1/media/[^"\n]+', answer.text)


async def test_footage_equals_that_at_the_site_and_has_the_masks_of_both(linked):
    centre, site = linked.centre, linked.sites["north"]
    ann, local = await centre.user("Ann", role="viewer"), site.api.admin()
    span = f"?from={SPAN['from']}&to={SPAN['to']}"
    for path, headers in (
        (f"/footage{span}", {}),
        (PICTURE, {}),
        (f"/clip.mp4{span}", {}),
        (f"/crop.jpg?at={SPAN['from']}", {}),
        ("/heat-map?day=2026-01-01", {}),
        ("/hits", {}),
        (f"/clip.mp4{span}", {"Range": "bytes=100-999"}),
    ):
        here = await ann.get(HERE + path, headers=headers)
        there = await local.get(THERE + path, headers=headers)
        assert (here.status_code, here.content) == (206 if headers else 200, there.content)
    missing = await ann.get(f"{HERE}/clip.mp4?from=2020-01-01T00:00:00Z&to=2020-01-01T00:01:00Z")
    assert (missing.status_code, "gaps" in missing.json()) == (404, True)
    tool = {"name": "get_snapshot", "arguments": {"id": "north-gate", "at": SPAN["from"]}}
    message = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": tool}
    assert "image/jpeg" in str(ok(await ann.post("/mcp", json=message)))
    for api in (centre, site.api):
        assert "get_clip" in str(await api.audit("Ann"))

    link, anybody = (await playlist_links(ann, HERE))[-1], centre.client()
    whole = await anybody.get(link)
    assert whole.content == (await local.get((await playlist_links(local, THERE))[-1])).content
    assert whole.headers["cache-control"].startswith("private")
    assert (await anybody.get(link.replace("~/", "~all/"))).status_code == 403
    await centre.stores.fleet.rules.put("default", "north-gate", "own", MASK, actor="test")
    await centre.stores.cameras.refresh_masks("default", "north-gate")
    assert (await anybody.get(link)).status_code == 404
    masked = await anybody.get((await playlist_links(ann, HERE))[-1])
    assert (masked.status_code, masked.content == whole.content) == (200, False)
    assert (await anybody.get((await playlist_links(centre.admin(), HERE))[-1])).is_success
    leaving = centre.admin()
    link = (await playlist_links(leaving, HERE))[-1]
    ok(await leaving.delete("/v1/session"))
    assert (await anybody.get(link)).status_code == 403
    ok(await centre.admin().put(f"{HERE}/rules/window", json=MASK))
    await site.report()
    for client, camera, names in ((ann, HERE, ["own", "window"]), (local, THERE, ["window"])):
        assert [each["name"] for each in ok(await client.get(f"{camera}/rules"))["items"]] == names
    await site.api.see()
    area = {**SPAN, "from": format_time(T0), "part": "0,0,1,1"}
    assert (await ann.get(f"{HERE}/passages", params=area)).status_code == 403
    passed = ok(await centre.admin().get(f"{HERE}/passages", params=area))["items"]
    assert [each["camera"] for each in passed] == ["north-gate"]
    span = {"from": format_time(T0), "to": format_time(T0 + 2_000_000)}
    details = ok(await centre.admin().get(f"{HERE}/analysis", params=span))
    assert [each["event_id"] for each in details["tracks"]] == [passed[0]["id"]]
    assert ok(await ann.get(f"{HERE}/analysis", params=span))["masked"]
    span["to"] = format_time(T0 + 20_000_000)
    missed = ok(await centre.admin().get(f"{HERE}/unanalysed", params=span))["items"]
    assert [each["start"] for each in missed] == [format_time(T0 + 2_000_000)]


async def test_viewers_share_a_stream_until_their_access_ends(linked, monkeypatch):
    centre, site, streams = linked.centre, linked.sites["north"].api, []

    async def live(_key, view, **_):
        streams.append(view)
        try:
            yield LiveInit(mime='video/mp4; codecs="avc1.64001f"', data=b"init")
            yield LiveFragment(data=b"masked" if view.hidden else b"whole", key=True, wall_us=0)
            await asyncio.Event().wait()
        finally:
            streams.remove(view)

    monkeypatch.setattr(site.stores.playback, "live", live)
    monkeypatch.setattr(websocket, "RECHECK_S", 0.05)
    ann, ben = await centre.user("Ann", role="operator"), await centre.user("Ben", role="viewer")
    assert (await ben.post(f"{HERE}/whep")).status_code == 409
    async with asyncio.timeout(60), AsyncExitStack() as stack:

        async def watch(client, picture):
            socket = await stack.enter_async_context(open_socket(linked, client, "live"))
            assert [await socket.recv() for _ in range(3)][1:] == [b"init", picture]
            return socket

        first, second = await watch(ann, b"whole"), await watch(ben, b"whole")
        assert len(streams) == 1
        for api in (centre, site):
            assert "watch_live" in str(await api.audit("Ben"))
        users = {e["name"]: e["id"] for e in ok(await centre.admin().get("/v1/users"))["items"]}
        ok(await centre.admin().delete(f"/v1/users/{users['Ann']}"))
        assert json.loads(await first.recv())["status"] == 401
        ok(await site.admin().put(f"{THERE}/rules/window", json=MASK))  # the centre is not told
        assert json.loads(await second.recv())["status"] == 409
        await watch(centre.admin(), b"whole")
        await watch(ben, b"masked")
    await until(lambda: not streams)


async def test_camera_is_set_up_turned_and_talked_through(linked, caplog):
    caplog.set_level(logging.INFO)
    centre, site = linked.centre, linked.sites["north"]
    admin, local, door = centre.admin(), site.api.admin(), "/v1/cameras/north-door"
    new = {"site": "north", "name": "Door", "url": "rtsp://ann:hunter2@127.0.0.1:9/door"}
    for path in ("cameras", "probe", "cameras/probe"):
        file = {"site": "north", "url": "file:///clip.mp4"}
        named = {"id": "clip"} if path == "cameras" else {}
        assert refused_field(await admin.post(f"/v1/{path}", json=file | named)) == "url"
    assert refused_field(await admin.post("/v1/cameras", json=new | {"site": "west"})) == "site"
    assert (await admin.post("/v1/cameras", json=new | {"id": "a" * 60})).status_code == 422
    added = ok(await admin.post("/v1/cameras", json=new | {"groups": ["Front"]}))
    assert (added["id"], set(added["groups"])) == ("north-door", {"north", "Front"})
    changed = ok(await admin.patch(door, json={"name": "Back", "keep": "3d", "version": 1}))
    there = ok(await local.get("/v1/cameras/door"))
    assert (changed["name"], there["keep"], there["groups"]) == ("Back", "3d", [])
    assert ok(await admin.get(door))["url"] == there["url"]
    assert (await centre.stores.fleet.camera("default", "north-door")).url == "site://north/door"
    assert "hunter2" not in f"{caplog.text} {added} {await centre.audit()}"
    ok(await admin.delete(door))
    assert (await local.get("/v1/cameras/door")).status_code == 404
    ok(await admin.post(f"{door}/restore", json={"site": "north", "version": 1}))
    ok(await local.get("/v1/cameras/door"))

    async def send_list(**query):
        rows = "name,url,password,user\nShed,rtsp://127.0.0.1:9/shed,hunter2,ann\nDoor,rtsp://127.0.0.1:9/\n"
        answer = await admin.post(
            "/v1/cameras.csv",
            params={"site": "north", **query},
            content=rows,
            headers={"Content-Type": "text/csv"},
        )
        return [(row["id"], row["result"]) for row in ok(answer)["rows"]]

    for query in ({"dry_run": True}, {}):
        assert (await local.get("/v1/cameras/shed")).status_code == 404
        assert await send_list(**query) == [("north-shed", "added"), ("north-door", "refused")]
    assert await site.api.stores.fleet.has_secret("default", "shed")
    assert ok(await admin.get("/v1/cameras/north-shed"))["name"] == "Shed"
    assert {result for _, result in await send_list(site="west")} == {"refused"}

    async with PtzCamera() as camera:
        ok(await admin.patch(HERE, json={"url": camera.url, "onvif_url": camera.device.url}))
        assert ok(await admin.get(f"{HERE}/device"))["state"] == "connecting"
        assert ok(await admin.get(f"{HERE}/card"))["state"] == "on"
        ok(await admin.post(f"{HERE}/ptz/move", json={"pan": 1}))
        ok(await admin.post(f"{HERE}/ptz/stop"))
        assert camera.head.position.pan > 0
        preset = ok(await admin.post(f"{HERE}/presets", json={"name": "Door"}))
        assert (await admin.delete(f"{HERE}/presets/%2E%2E")).status_code == 404
        assert ok(await admin.delete(f"{HERE}/presets/{preset['preset']}")) == preset
        async with open_socket(linked, admin, "talk") as socket:
            assert "max_s" in await socket.recv()
            await socket.send(bytes(6400))
            await until(lambda: camera.speaker.heard)


@pytest.mark.full
async def test_footage_at_the_centre_plays_beside_a_site_and_without_it(postgres, tmp_path):
    footage = store_ten_seconds(tmp_path / "footage")
    copy = FootageSpec(key=CameraKey("default", "north-gate"), start_us=T0 - 60 * S, seconds=4)
    store_footage(footage, copy)
    early = {"from": format_time(T0 - 59 * S), "to": format_time(T0 - 57 * S)}
    async with linked_sites(postgres, tmp_path, footage, north={}) as linked:
        admin, site = linked.centre.admin(), linked.sites["north"]
        ok(await site.api.admin().put(f"{THERE}/rules/window", json=MASK))
        await site.report()
        ok(await admin.delete(f"{HERE}/rules/site-0"))
        assert ok(await site.api.admin().get(f"{THERE}/rules"))["items"] == []
        for range_count in (2, 1):
            found = ok(await admin.get(f"{HERE}/footage", params=early | {"to": SPAN["to"]}))
            assert (len(found["ranges"]), len(found["gaps"])) == (range_count, 1)
            assert (await admin.get((await playlist_links(admin, HERE, early))[-1])).is_success
            assert (await admin.get(f"{HERE}/snapshot.jpg?at={early['from']}")).is_success
            await site.disconnect()
        ok(await admin.get(f"{HERE}/streams"))
        answer = await admin.get(HERE + PICTURE)
        assert (answer.status_code, "north" in answer.text) == (503, True)


@pytest.mark.full
async def test_camera_that_is_switched_off_at_its_site_is_off_here(linked):
    site = linked.sites["north"]
    status = site_status(site.api.installation, site.api.stores.database, None, "0" * 32)
    for enabled in (False, True):
        ok(await linked.centre.admin().patch(HERE, json={"enabled": enabled}))
        await site.report(cameras=await status.cameras())
        assert (await linked.centre.stores.fleet.camera("default", "north-gate")).enabled == enabled
