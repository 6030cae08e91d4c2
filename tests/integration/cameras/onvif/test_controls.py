"""Turning a simulated camera: its commands, their order, and that each move ends."""

import asyncio
from dataclasses import replace

import pytest
import pytest_asyncio
from tests.fakes.onvif_schema import check_answers
from tests.fakes.ptz_camera import PtzCamera, until

from kilocam.cameras.onvif import MediaProfile, OnvifFaultError, OnvifUnsupportedError, ptz_driver
from kilocam.cameras.onvif.controls import CameraControls, own_profiles
from kilocam.cameras.onvif.ptz import NoSuchPresetError, PtzAbilities, Velocity
from kilocam.cameras.simulate.onvif import SoapFault
from kilocam.core import CameraKey
from kilocam.core.types.camera_options import CameraOptions
from kilocam.fleet import Assignment, FleetUnavailable

pytestmark = pytest.mark.asyncio
KEY = CameraKey("default", "gate")
RIGHT = Velocity(pan=1)


def settings_for(url, onvif_url="http://127.0.0.1:9/"):
    return Assignment(
        tenant="default",
        camera="gate",
        url=url,
        detect_url="",
        transport="auto",
        keep_us=None,
        version=1,
        options=CameraOptions(onvif_url=onvif_url),
    )


@pytest_asyncio.fixture
async def camera():
    async with PtzCamera() as made:
        made.head.obeys_timeout = False
        made.settings, made.turns = settings_for(made.url, made.device.url), []
        yield made


@pytest_asyncio.fixture
async def controls(camera):
    async def find(*_):
        if isinstance(camera.settings, Exception):
            raise camera.settings
        return camera.settings

    async def note(key):
        camera.turns.append(key)

    made = CameraControls(find, note)
    yield made
    await made.close()


def refuse(camera, operation, when=lambda _: True):
    usual = camera.device.services["ptz"][operation]

    def answer(request):
        if when(request):
            raise SoapFault("ter:InvalidArgVal", "not now")
        return usual(request)

    camera.device.add_service("ptz", {operation: answer})


async def test_move_is_one_request_with_a_timeout_and_is_noted(camera, controls):
    everything = PtzAbilities(pan_tilt=True, zoom=True, home=True, presets=True)
    assert await controls.describe(KEY) == (everything, True)
    assert camera.played == 0
    timeouts = []
    refuse(camera, "ContinuousMove", lambda request: timeouts.append(request.text("Timeout")))
    camera.device.calls.clear()
    await controls.move(KEY, Velocity(pan=0.5, tilt=-1, zoom=0.25), 9.5)
    assert (camera.device.calls, timeouts) == (["ContinuousMove"], ["PT10S"])
    assert camera.head.velocity == (0.5, -1, 0.25)
    await controls.move(KEY, Velocity(zoom=1), 10)
    assert camera.head.velocity == (0, 0, 1)
    await until(lambda: KEY in camera.turns)


@pytest.mark.parametrize(
    ("low", "high", "space", "expected"),
    [
        (-100, 60, "Generic", (30, -100)),
        (-90, 90, "Degrees", (45, -90)),
        (0, 0, "Generic", (0.5, -1)),
    ],
)
async def test_speeds_are_shares_of_the_cameras_range(camera, controls, low, high, space, expected):
    nodes = camera.device.services["ptz"]["GetNodes"](None).replace("Generic", space)
    nodes = nodes.replace("Min>-1<", f"Min>{low}<").replace("Max>1<", f"Max>{high}<")
    sent = []

    def move(request):
        sent.append(request.find("PanTilt").attrib)
        return ""

    camera.device.add_service("ptz", {"GetNodes": lambda _: nodes, "ContinuousMove": move})
    await controls.move(KEY, Velocity(pan=0.5, tilt=-1), 10)
    assert (float(sent[0]["x"]), float(sent[0]["y"])) == expected
    assert ("Degrees" in sent[0].get("space", "")) == (space == "Degrees")


async def test_camera_that_ignores_the_timeout_is_stopped(camera, controls, monkeypatch):
    monkeypatch.setattr(ptz_driver, "STOP_RETRY_S", 0.01)
    await controls.describe(KEY)
    refusals = [False, True, True]
    refuse(camera, "Stop", lambda _: refusals.pop())
    refuse(camera, "ContinuousMove", lambda request: not request.text("Timeout"))
    await controls.move(KEY, RIGHT, 0.01)
    await until(lambda: not any(camera.head.velocity))
    assert not refusals
    assert camera.head.position.pan > 0


async def test_camera_without_timeout_and_stop_still_moves_and_stops(camera, controls):
    refuse(camera, "ContinuousMove", lambda request: request.text("Timeout"))
    refuse(camera, "Stop")
    await controls.move(KEY, RIGHT, 10)
    assert camera.head.velocity.pan == 1
    await controls.stop(KEY)
    assert not any(camera.head.velocity)


async def test_move_whose_answer_is_lost_is_stopped(camera, controls):
    move = camera.head.operations()["ContinuousMove"]
    refuse(camera, "ContinuousMove", lambda request: move(request) == "")
    with pytest.raises(OnvifFaultError):
        await controls.move(KEY, RIGHT, 10)
    await until(lambda: not any(camera.head.velocity))


async def test_stop_needs_no_database_and_closing_stops(camera, controls):
    await controls.move(KEY, RIGHT, 10)
    settings, camera.settings = camera.settings, FleetUnavailable("away")
    await controls.stop(KEY)
    assert not any(camera.head.velocity)
    camera.settings = settings
    await controls.move(KEY, RIGHT, 10)
    await controls.close()
    assert not any(camera.head.velocity)


async def test_moves_that_wait_for_a_slow_camera_are_dropped(camera, controls):
    await controls.describe(KEY)
    usual, release = camera.device.services["ptz"]["ContinuousMove"], asyncio.Event()

    async def slow(request):
        await release.wait()
        return usual(request)

    camera.device.add_service("ptz", {"ContinuousMove": slow})
    camera.device.calls.clear()
    moves = [controls.move(KEY, RIGHT, 10) for _ in range(5)]
    commands = asyncio.gather(*moves, controls.stop(KEY))
    await until(lambda: camera.device.calls)
    release.set()
    await commands
    assert camera.device.calls == ["ContinuousMove", "Stop"]


async def test_move_of_another_server_replaces_the_own_deadline(camera, controls):
    await controls.move(KEY, RIGHT, 10)
    await controls.follow((KEY, None))
    await controls.close()
    assert "Stop" not in camera.device.calls


async def test_presets_are_saved_replaced_reached_and_removed(camera, controls):
    name = "Tür <1> & 'more'"
    first = await controls.save_preset(KEY, name)
    await controls.move(KEY, RIGHT, 10)
    await controls.stop(KEY)
    there = camera.head.position
    assert await controls.save_preset(KEY, name) == first
    assert [each.name for each in await controls.list_presets(KEY)] == [name]
    await controls.go_home(KEY)
    assert camera.head.position != there
    await controls.move(KEY, RIGHT, 10)
    await controls.go_to_preset(KEY, first.token)
    await controls.close()
    assert camera.device.calls[-1] == "GotoPreset"  # a stop would end the way there
    assert camera.head.position == there
    check_answers(camera.device)
    await controls.remove_preset(KEY, first.token)
    with pytest.raises(NoSuchPresetError):
        await controls.go_to_preset(KEY, first.token)


async def test_what_a_camera_lacks_is_refused(camera, controls):
    camera.head.pans = False
    await controls.move(KEY, Velocity(zoom=1), 10)
    with pytest.raises(OnvifUnsupportedError, match="cannot pan"):
        await controls.move(KEY, RIGHT, 1)
    del camera.device.services["ptz"]["GetNodes"]
    camera.settings, camera.speaker_path = replace(camera.settings, version=2), ""
    assert await controls.describe(KEY) == (PtzAbilities(), False)
    assert not any(camera.head.velocity)
    for settings, cause in ((settings_for(camera.url, ""), "onvif_url"), (None, "off")):
        camera.settings = settings
        assert await controls.describe(KEY) == (PtzAbilities(), False)
        with pytest.raises(OnvifUnsupportedError, match=cause):
            await controls.go_home(KEY)


async def test_speaker_is_found_at_the_address_that_onvif_names(camera, controls):
    camera.settings = replace(camera.settings, url=camera.url.replace("main", "other"))
    async with controls.open_speaker(KEY):
        assert camera.played == 1


async def test_channel_of_a_recorder_gets_only_its_own_profiles():
    profiles = [
        MediaProfile(
            token=f"{channel}{sub}",
            video_source=str(channel),
            has_ptz=True,
            url=f"rtsp://nvr/live?channel={channel}&subtype={sub}&proto=Onvif",
        )
        for channel in (1, 2)
        for sub in (0, 1)
    ]
    own = own_profiles(settings_for("rtsp://a:b@nvr/live?channel=2&subtype=1"), profiles)
    assert [each.token for each in own] == ["20", "21"]
    unnamed = [replace(each, video_source="") for each in profiles]
    assert own_profiles(settings_for("rtsp://nvr/live?channel=2"), unnamed) == unnamed[2:]
    for url in ("rtsp://nvr/live", "rtsp://nvr/other?channel=1", "rtsp://nvr/live?channel=3"):
        with pytest.raises(OnvifUnsupportedError, match="several"):
            own_profiles(settings_for(url), profiles)
