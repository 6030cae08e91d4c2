"""Viewers get nothing of a camera that is turned away from its masks, and visits end."""

import asyncio
import re
from contextlib import asynccontextmanager
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest
import pytest_asyncio
from testlib.clock import FakeClock
from tests.fakes.ptz_camera import PtzCamera, until
from tests.fakes.whole_api import GATE, T0, S, ok
from tests.integration.api.test_masks import NUMBER, pictures
from websockets.asyncio.client import connect

from kilocam.alerts.health.camera_health import CameraHealthMonitor
from kilocam.analysis.analyst.picture_health import picture_health_service
from kilocam.api.authentication import SESSION_COOKIE
from kilocam.api.routes import websocket
from kilocam.cameras.onvif import OnvifDevice
from kilocam.cameras.onvif.service import view_watch
from kilocam.cameras.simulate.onvif.ptz import HeadVector
from kilocam.core import SystemClock, format_time, now_us
from kilocam.core.background import cancel_tasks
from kilocam.core.failures import LastingFailure, current_failures
from kilocam.core.types.reported_status import ReportedCameraStatus
from kilocam.core.types.turned_away import OPEN_END_US, TurnedAway, turned_away_times
from kilocam.events.kinds.reported_events import FaultVerdict
from kilocam.events.visibility import mask_access
from kilocam.events.visibility.mask_access import MaskAccess
from kilocam.fleet import FleetUnavailable, Role
from kilocam.fleet.views.history import MOVING
from kilocam.fleet.views.store import ViewStore
from kilocam.recording.playback import live_broadcaster

pytestmark = pytest.mark.asyncio
URL = "/v1/cameras/gate"
MASK = {"kind": "mask", "polygon": [[0, 0], [0.1, 0], [0.1, 0.1], [0, 0.1]]}
DOOR, ROOF = HeadVector(0.5, 0, 0), HeadVector(0, 0.5, 0.5)


@pytest_asyncio.fixture
async def camera(api):
    async with PtzCamera() as made:
        made.head.presets |= {"7": ("Door", DOOR), "8": ("Roof", ROOF)}
        ok(await api.admin().patch(URL, json={"url": made.url, "onvif_url": made.device.url}))
        ok(await api.admin().put(f"{URL}/rules/window", json=MASK))
        yield made


@pytest.fixture
def watching(api, camera, monkeypatch):
    """The work of a new process `onvif`."""
    monkeypatch.setattr(view_watch, "POLL_S", 0.02)

    @asynccontextmanager
    async def watch():
        device = await OnvifDevice.for_camera(camera.device.url, camera.url).open()
        assigned = SimpleNamespace(key=GATE, camera="gate", url=camera.url)
        watched = SimpleNamespace(assigned=assigned, device=AsyncMock(return_value=device))
        views = view_watch.ViewWatch(ViewStore(api.stores.database), AsyncMock(), SystemClock())
        task = asyncio.create_task(views.watch(watched))
        try:
            yield
        finally:
            await cancel_tasks([task])

    return watch


async def is_away(api) -> bool:
    times = ok(await api.admin().get(f"{URL}/turned-away"))["items"]
    return bool(times) and times[-1]["end"] is None


async def wait_until_away(api, *, wanted: bool) -> None:
    async with asyncio.timeout(60):
        while await is_away(api) != wanted:
            await asyncio.sleep(0.02)


async def turn_for_a_while(api):
    """From the fourth to the sixth second of the footage."""
    ok(await api.admin().put(f"{URL}/rules/window", json=MASK))
    changes = (T0 + 4 * S, MOVING), (T0 + 6 * S, 0)
    await ViewStore(api.stores.database).change(GATE, lambda h: h.replace(changes=changes))
    await api.stores.masks.refresh(GATE)


async def test_viewers_get_no_picture_of_that_time(api):
    await turn_for_a_while(api)
    viewer = await api.user("Vera", role="viewer")
    span = {"from": format_time(T0), "to": format_time(T0 + 10 * S)}

    async def shown(client, name, **params) -> list[bool]:
        answer = await client.get(f"{URL}/{name}", params=params)
        data = answer.content
        if links := name.endswith("m3u8") and re.findall(r'/v1/media/[^"\n]+', answer.text):
            data = b"".join([(await client.get(each)).content for each in links])
        return [bool(each.std() > 5) for each in pictures(data)]

    for at_s, is_shown in ((3, True), (5, False), (7, True)):
        assert await shown(viewer, "snapshot.jpg", at=format_time(T0 + at_s * S)) == [is_shown]
    for name in ("clip.mp4", "hls/index.m3u8"):
        found = await shown(viewer, name, **span)
        tenth = len(found) // 10
        assert (found[0], any(found[4 * tenth + 1 : 6 * tenth]), found[-1]) == (True, False, True)
        assert all(await shown(api.admin(), name, **span))
    assert {*await shown(viewer, "timelapse.mp4", seconds="2", **span)} == {True, False}


async def test_viewers_get_no_event_of_that_time(api):
    await turn_for_a_while(api)
    before, _, after = [await api.see(GATE, window) for window in (0, 2, 4)]
    viewer = await api.user("Vera", role="viewer")
    assert {each["id"] for each in ok(await viewer.get("/v1/events"))["items"]} == {before, after}
    assert len(ok(await api.admin().get("/v1/events"))["items"]) == 3


async def test_start_of_the_present_view_is_known_before_the_first_mask(api):
    assert ok(await api.admin().get(f"{URL}/turned-away"))["view_since"] is None
    await ViewStore(api.stores.database).change(GATE, lambda history: history.shift(T0))
    found = ok(await api.admin().get(f"{URL}/turned-away"))
    assert (found["items"], found["view_since"]) == ([], format_time(T0))


async def test_times_apply_after_a_restart_without_the_database(api):
    await turn_for_a_while(api)
    restarted = MaskAccess(AsyncMock(side_effect=FleetUnavailable("")), api.installation.data.masks)
    assert turned_away_times(await restarted.masks(GATE)) == ((T0 + 4 * S, T0 + 6 * S),)


@pytest.mark.parametrize(
    ("path", "body"),
    [("move", {"zoom": 1}), ("preset", {"preset": "7"}), ("home", None)],
)
async def test_each_control_hides_the_picture_until_the_way_back(api, camera, path, body):
    camera.head.tells_position, admin = False, api.admin()
    assert (await admin.post(f"{URL}/ptz/{path}", json=body)).is_success
    assert turned_away_times(await api.stores.masks.masks(GATE))[-1][1] == OPEN_END_US
    [back] = [token for token, (name, _) in camera.head.presets.items() if name == "Masked view"]
    ok(await admin.post(f"{URL}/ptz/preset", json={"preset": back}))
    assert (await is_away(api), camera.head.position) == (False, HeadVector())


async def test_refused_turn_hides_nothing(api, camera):
    ok(await api.admin().get(f"{URL}/presets"))
    del camera.head.presets["7"]
    await api.admin().post(f"{URL}/ptz/preset", json={"preset": "7"})
    assert not ok(await api.admin().get(f"{URL}/turned-away"))["items"]


async def test_turn_by_another_program_is_noticed(api, camera, watching):
    other = await OnvifDevice.for_camera(camera.device.url, camera.url).open()
    async with watching():
        await until(lambda: sum("GetStatus" in str(each) for each in camera.device.calls) > 1)
        await other.call_xml("ptz", "GotoPreset", {"ProfileToken": "main", "PresetToken": "8"})
        await wait_until_away(api, wanted=True)
        await other.call_xml("ptz", "GotoHomePosition", {"ProfileToken": "main"})
        await wait_until_away(api, wanted=False)


@pytest.mark.parametrize("lack", ["", "position", "free preset"])
async def test_visits_in_a_row_end_where_they_began(api, camera, watching, lack):
    camera.head.tells_position = lack != "position"
    if lack == "free preset":
        camera.head.presets |= {str(n): ("Other", DOOR) for n in range(1, 33) if n not in (7, 8)}
    for preset, position in (("7", DOOR), ("8", ROOF)):
        visit = {"preset": preset, "return_after_s": 1}
        ok(await api.admin().post(f"{URL}/ptz/preset", json=visit))
        assert (camera.head.position, await is_away(api)) == (position, True)
    async with watching():
        await until(lambda: camera.head.position == HeadVector())
        await wait_until_away(api, wanted=False)


async def test_operator_takes_over_from_a_visit(api, camera):
    ok(await api.admin().post(f"{URL}/ptz/preset", json={"preset": "7", "return_after_s": 1}))
    ok(await api.admin().post(f"{URL}/ptz/preset", json={"preset": "8"}))
    assert not (await ViewStore(api.stores.database).watched("default")).back_us


async def test_moved_camera_is_hidden_until_its_masks_are_confirmed(api):
    ok(await api.admin().put(f"{URL}/rules/window", json=MASK))
    service, at_us = picture_health_service(api.stores.database), now_us() + 20 * S
    for is_present in (True, False):
        moved = FaultVerdict(
            key=GATE,
            label="moved",
            is_present=is_present,
            since_us=at_us,
            at_us=at_us,
            view_since_us=at_us,
        )
        await service._save("default", [moved])
        assert await is_away(api)
    assert (await api.admin().post(f"{URL}/ptz/confirm-masks")).status_code == 204
    assert not await is_away(api)


async def test_live_view_stops_at_a_turn_without_waiting_for_the_access_check(served, monkeypatch):
    monkeypatch.setattr(mask_access, "FRESH_S", 0.0)
    monkeypatch.setattr(websocket, "RECHECK_S", 3600)
    monkeypatch.setattr(live_broadcaster, "_TURN_CHECK_S", 0.01)
    lookups, received = [], []

    class CountedMasks(dict):
        def get(self, key, default=None):
            lookups.append(key)
            return super().get(key, default)

    async def receive(socket):
        async for message in socket:
            received.append(message)  # noqa: PERF401 - the test reads it meanwhile

    masks = served.house.masks.hidden = CountedMasks(gate=NUMBER)
    headers = {"Cookie": f"{SESSION_COOKIE}={served.house.cookie(role=Role.VIEWER)}"}
    async with connect(served.live("gate"), additional_headers=headers) as socket:
        receiving = asyncio.create_task(receive(socket))
        await until(lambda: len(received) > 2)
        masks["gate"] = (*NUMBER, TurnedAway([(now_us(), OPEN_END_US)]))
        lookups.clear()
        await until(lambda: len(lookups) > 30)  # what was on its way has arrived
        before = len(received)
        await until(lambda: len(lookups) > 60)
        assert len(received) == before
        await cancel_tasks([receiving])


async def test_health_names_a_camera_that_stays_turned_away(api):
    ok(await api.admin().put(f"{URL}/rules/window", json=MASK))
    status = ReportedCameraStatus(
        state="recording", since_us=T0, reason="", bitrate_bps=1, fps=1, last_packet_us=T0
    )
    clock = FakeClock(now_us())
    monitor = CameraHealthMonitor(
        api.stores.database,
        SimpleNamespace(figures=AsyncMock(return_value={GATE: status})),
        tenants=AsyncMock(return_value=["default"]),
        footage=api.stores.playback.footage,
        is_checker=lambda: True,
        region_faults=lambda _: (),
        clock=clock,
    )
    await ViewStore(api.stores.database).change(GATE, lambda h: h.turn(now_us() + 10 * S, S))
    for named in ([], ["gate"]):
        await monitor.check()
        assert [each.camera for each in current_failures() if each.kind == "turned_away"] == named
        clock.advance(600 * S)
    LastingFailure("turned_away", "cameras", tenant="default", camera="gate").clear()
