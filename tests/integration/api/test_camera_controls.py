"""Turning a camera and talking through it, by the API: permissions, audit log and limits."""

import asyncio
import json
from contextlib import AsyncExitStack
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest
import pytest_asyncio
from tests.fakes.ptz_camera import PtzCamera, decode, pitch_of, serve, tone, until
from tests.fakes.whole_api import ok, refused_field
from websockets.asyncio.client import connect
from websockets.exceptions import ConnectionClosed

from kilocam.api.routes import talk_websocket
from kilocam.cameras.onvif import OnvifDevice, ptz_driver
from kilocam.cameras.onvif.controls import CameraControls
from kilocam.cameras.onvif.ptz import Velocity
from kilocam.cameras.onvif.service import move_guard
from kilocam.core import CameraKey
from kilocam.core.background import cancel_tasks
from kilocam.fleet import FleetConflict
from kilocam.fleet.control_leases import ControlLeases

pytestmark = pytest.mark.asyncio
GATE, KEY = "/v1/cameras/gate", CameraKey("default", "gate")
OPERATOR = {"grants": [{"cameras": ["gate"], "role": "operator"}]}


@pytest_asyncio.fixture
async def camera(api):
    async with PtzCamera() as made:
        ok(await api.admin().patch(GATE, json={"url": made.url, "onvif_url": made.device.url}))
        yield made


@pytest_asyncio.fixture
async def talk(api, camera):
    """Opens a WebSocket as a client; gives it with the server's first message."""
    async with serve(api.application.app) as host, AsyncExitStack() as stack:

        async def begin(client, name="gate", origin=None):
            cookie = "; ".join(f"{key}={value}" for key, value in client.cookies.items())
            socket = await stack.enter_async_context(
                connect(
                    f"ws://{host}/v1/cameras/{name}/talk",
                    origin=origin or f"http://{host}",
                    additional_headers={"Cookie": cookie},
                    proxy=None,
                )
            )
            return socket, json.loads(await socket.recv())

        yield begin


async def talk_until_refused(socket):
    """Send silence; gives the problem."""
    answer = asyncio.ensure_future(socket.recv())
    async with asyncio.timeout(60):
        while not answer.done():
            try:
                await socket.send(bytes(3200))
            except ConnectionClosed:
                break
            await asyncio.wait({answer}, timeout=0.1)
        return json.loads(await answer)


async def test_operator_turns_a_masked_camera_and_a_viewer_does_not(api, camera):
    mask = {"kind": "mask", "polygon": [[0, 0], [1, 0], [1, 1]]}
    ok(await api.admin().put(f"{GATE}/rules/window", json=mask))
    ann, ben = await api.user("Ann", **OPERATOR), await api.user("Ben", role="viewer")
    assert (await ben.post(f"{GATE}/ptz/move", json={"pan": 1})).status_code == 403
    assert not camera.device.calls
    assert all(ok(await ann.get(f"{GATE}/controls")).values())
    assert not any(ok(await api.admin().get("/v1/cameras/yard/controls")).values())
    for speed in (0.1, 0.2, 0.3):
        ok(await ann.post(f"{GATE}/ptz/move", json={"pan": speed, "seconds": 10}))
        ok(await ann.post(f"{GATE}/ptz/stop"))
    door = ok(await ann.post(f"{GATE}/presets", json={"name": " Door "}))
    ok(await ann.post(f"{GATE}/ptz/home"))
    back, saved = ok(await ann.get(f"{GATE}/presets"))["items"]
    assert (back["name"], saved) == ("Masked view", door)
    ok(await ann.post(f"{GATE}/ptz/preset", json={"preset": door["preset"]}))
    assert camera.head.position.pan > 0
    assert ok(await ann.delete(f"{GATE}/presets/{door['preset']}")) == door
    entries = [each for each in reversed(await api.audit("Ann")) if each["camera"] == "gate"]
    assert [each["action"] for each in entries] == [
        "move_camera",
        "stop_camera",
        "save_preset",
        "go_home",
        "go_to_preset",
        "remove_preset",
    ]
    assert "Door" in entries[-2]["detail"]
    controls = [e for e in api.application.catalogue if "/ptz/" in e.path or "/presets" in e.path]
    assert [each.tool for each in controls] == [False] * 8


async def test_servers_without_a_queue_share_a_camera_and_a_dead_ones_move_ends(
    api, camera, monkeypatch
):
    monkeypatch.setattr(ptz_driver, "LEASE_WAIT_S", 60)
    monkeypatch.setattr(move_guard, "GRACE_S", 0)
    camera.head.obeys_timeout, leases = False, ControlLeases(api.stores.database)
    find, right = api.stores.fleet.enabled_assignment, Velocity(pan=1)
    first, second = (CameraControls(find, AsyncMock(), leases=leases) for _ in "12")
    async with first.open_speaker(KEY):
        with pytest.raises(FleetConflict, match="talking"):
            await second.open_speaker(KEY).__aenter__()
    async with second.open_speaker(KEY):
        assert camera.played == 2

    await first.move(KEY, right, 600, "ann")
    admin = api.admin()
    for path in ("move", "home"):
        answer = await admin.post(f"{GATE}/ptz/{path}", json={})
        assert (answer.status_code, "somebody else" in answer.text) == (409, True)
    ok(await admin.post(f"{GATE}/ptz/stop"))
    assert not any(camera.head.velocity)

    await first.move(KEY, right, 600, "ben")
    await second.move(KEY, right, 600, "ben")
    camera.device.calls.clear()
    driver = first._known[KEY].driver
    assert await driver._find_time_left(600) > 0
    await second.go_home(KEY, "ben")
    assert await driver._find_time_left(600) is None
    assert await driver._find_time_left(0) < 0  # a position before the move

    await second.move(KEY, right, 600, "ann")
    for server in (first, second):  # both die
        await server.follow((KEY, None))
    await leases.take(KEY, "turning", "ann", 0, "main")
    device = OnvifDevice.for_camera(camera.device.url, camera.url)
    await device.open()
    guard = move_guard.MoveGuard(leases)
    watched = SimpleNamespace(
        assigned=SimpleNamespace(key=KEY), device=AsyncMock(return_value=device)
    )
    assert (await leases.moves("default"))["gate"].profile
    assert any(camera.head.velocity)
    tasks = [asyncio.create_task(each) for each in (guard.watch(watched), guard.run())]
    await until(lambda: not any(camera.head.velocity))
    await cancel_tasks(tasks)


async def test_bad_input_and_a_dead_camera_are_explained(api, camera):
    admin = api.admin()
    for field, value in (("pan", 1.1), ("zoom", "NaN"), ("seconds", 11), ("seconds", 0)):
        assert refused_field(await admin.post(f"{GATE}/ptz/move", json={field: value})) == field
    for name in (" ", "a" * 65, "a\x01"):
        assert refused_field(await admin.post(f"{GATE}/presets", json={"name": name})) == "name"
    assert (await admin.delete(f"{GATE}/presets/a/b")).status_code == 404
    assert (await admin.post("/v1/cameras/yard/ptz/home")).status_code == 409
    await camera.device.close()
    answer = await admin.post(f"{GATE}/ptz/home")
    assert (answer.status_code, "onvif_url" in answer.text) == (502, True)
    ok(await admin.patch(GATE, json={"enabled": False}))
    assert "switched off" in (await admin.post(f"{GATE}/ptz/home")).text


async def test_one_operator_talks_at_a_time(api, camera, talk, monkeypatch):
    monkeypatch.setattr(talk_websocket, "MAX_SILENCE_S", 60)
    ann, ben = await api.user("Ann", **OPERATOR), await api.user("Ben", role="viewer")
    refusals = [
        await talk(api.client()),
        await talk(ben),
        await talk(ann, "yard"),
        await talk(ann, origin="http://other.test"),
        await talk(api.admin("other")),
        await talk(api.admin(), "yard"),
    ]
    assert [problem["status"] for _, problem in refusals] == [401, 403, 404, 403, 404, 409]
    assert camera.connection_count == 0
    socket, first = await talk(ann)
    assert first == {"max_s": 120}
    with monkeypatch.context() as patch:
        patch.setattr(talk_websocket, "TURN_WAIT_S", 0.01)
        assert "somebody else" in (await talk(api.admin()))[1]["detail"]
    await socket.send(tone(600, 0.25))
    await socket.close()
    monkeypatch.setattr(talk_websocket, "TURN_WAIT_S", 60)
    assert (await talk(api.admin()))[1] == first
    samples = decode(each.payload for each in camera.speaker.heard)
    assert (len(samples), pitch_of(samples)) == (2000, 600)
    assert camera.torn_down == 1
    assert [each["action"] for each in await api.audit("Ann")].count("talk") == 1


async def test_talk_ends_with_the_access_and_at_its_limits(api, camera, talk, monkeypatch):
    for name, value in (("RECHECK_S", 0.05), ("TURN_WAIT_S", 60), ("MAX_SILENCE_S", 60)):
        monkeypatch.setattr(talk_websocket, name, value)
    admin, ann = api.admin(), await api.user("Ann", **OPERATOR)
    socket, _ = await talk(ann)
    [user] = ok(await admin.get("/v1/users"))["items"]
    ok(await admin.delete(f"/v1/users/{user['id']}"))
    assert (await talk_until_refused(socket))["status"] == 401
    for message in ("text", b"odd"):
        socket, _ = await talk(admin)
        await socket.send(message)
        assert json.loads(await socket.recv())["status"] == 422
    for limit, kind in (("MAX_SILENCE_S", "no-sound"), ("MAX_TALK_S", "too-long")):
        with monkeypatch.context() as patch:
            patch.setattr(talk_websocket, limit, 0.05)
            socket, _ = await talk(admin)
            assert json.loads(await socket.recv())["type"].endswith(kind)
    await until(lambda: camera.torn_down == 5)


@pytest.mark.parametrize("turns", range(6))
async def test_talk_ends_although_sound_arrives_as_the_access_ends(turns, monkeypatch):
    class Talker:
        is_refused = was_heard_later = False

        async def receive(self):
            await asyncio.sleep(0)
            return {"type": "websocket.receive", "bytes": bytes(2)}

        async def play(self, sound):
            if self.is_refused:
                self.was_heard_later = True
                raise ConnectionError

        async def check_access(self):
            for _ in range(turns):
                await asyncio.sleep(0)
            self.is_refused = True
            raise PermissionError

    monkeypatch.setattr(talk_websocket, "RECHECK_S", 0)
    talker = Talker()
    with pytest.raises(PermissionError):
        await talk_websocket._forward_while_allowed(talker, talker, talker.check_access)
    assert not talker.was_heard_later
