"""The entities for Home Assistant, without a broker."""

import asyncio
import json
from dataclasses import replace
from unittest.mock import AsyncMock

import pytest
from testlib.clock import FakeClock
from tests.fakes.memory_home import MemoryHome
from tests.fakes.memory_output import outgoing

from kilocam.alerts.outputs.home_assistant import pictures
from kilocam.alerts.outputs.home_assistant.bridge import HomeBridge
from kilocam.alerts.outputs.home_assistant.devices import MAX_CLASS_SENSORS, MAX_MESSAGES
from kilocam.alerts.outputs.home_assistant.entities import may_be_retained
from kilocam.alerts.outputs.home_assistant.interfaces import HomeCamera, HomeStateBox
from kilocam.core import KilocamError
from kilocam.core.background import in_background
from kilocam.core.settings import StreamSettings

pytestmark = pytest.mark.asyncio
STREAM = StreamSettings(name="home", kind="mqtt", url="mqtt://broker")
NOW_US = FakeClock().wall_us()


def bridge_of(home):
    return HomeBridge(STREAM, home, FakeClock(), "status")


def event(label, number=1, **body):
    return replace(outgoing(number), label=label, end_us=NOW_US, body=body)


def turned_on(changes):
    return {topic.removeprefix("kilocam/default/gate/") for topic, text in changes if text == "ON"}


@pytest.mark.parametrize(
    ("item", "sensors"),
    [
        (event("motorcycle"), {"vehicle", "cycle", "class/motorcycle"}),
        (event("vehicle", source="camera"), {"vehicle"}),
        (event("car", still=True), set()),
        (event("cat", still=True), {"animal", "class/cat"}),
        (event("sound", text=["breaking glass"]), {"sound", "sound/breaking-glass"}),
        (event("Till #1/+"), {"class/till-1"}),
        (event("frozen", source="health"), set()),
        (event("text", text=["stop"]), set()),
    ],
)
async def test_event_turns_on_its_sensors(item, sensors):
    assert turned_on(await bridge_of(MemoryHome("gate")).update([item])) == sensors


async def test_zone_is_off_after_the_object_has_left_it():
    home = MemoryHome()
    home.cameras["gate"] = HomeCamera(name="Gate", zones=(("door", ""), ("lawn", "")))
    home.visits = {("event-1", "door"): [(0, NOW_US - 40_000_000)]}
    home.visits["event-1", "lawn"] = [(0, 1), (2, NOW_US)]
    changes = await bridge_of(home).update([event("person", zones=["door", "lawn"])])
    assert turned_on(changes) == {"person", "zone/lawn"}


async def test_by_default_there_are_neither_switches_nor_pictures():
    bridge = bridge_of(MemoryHome("gate"))
    bridge.connect(None)
    topics = [topic for topic, _ in await bridge.update([event("person")])]
    assert {each.split("/")[1] for each in topics} == {"binary_sensor", "default"}
    assert (bridge.command_topics, bridge.pictures) == ([], None)


async def test_camera_of_a_region_has_no_sensors():
    home = MemoryHome()
    home.cameras["north-gate"] = HomeCamera(name="Gate", is_in_region=True)
    assert await bridge_of(home).update([]) == []


async def test_class_sensors_are_limited_and_outlast_a_restart():
    items = [event(f"till {n}", n) for n in range(2 * MAX_CLASS_SENSORS)]
    before = dict(await bridge_of(MemoryHome("gate")).update(items))
    assert len(turned_on(before.items())) == MAX_CLASS_SENSORS
    successor = bridge_of(MemoryHome("gate"))
    foreign = ["[]", "{", json.dumps({"state_topic": "kilocam/default/yard/person"})]
    for topic, text in (*before.items(), *(("homeassistant/a/b/c/config", e) for e in foreign)):
        await successor.receive(topic, text.encode(), is_retained=True)
    assert dict(await successor.update([])) == {
        topic: "OFF" if text == "ON" else text for topic, text in before.items()
    }


async def test_boxes_with_similar_names_have_own_sensors_that_go_with_them():
    home, names = MemoryHome(), ("Bay 1", "Bay #1", "bay-1", "ворота/+")
    home.cameras["gate"] = HomeCamera(name="G", boxes=tuple(HomeStateBox(e, "free") for e in names))
    before = {t: text for t, text in await bridge_of(home).update([]) if "/state" in t}
    assert len(before) == 2 * len(names)
    successor = bridge_of(MemoryHome("gate"))
    for topic, text in before.items():
        await successor.receive(topic, text.encode(), is_retained=True)
    assert {topic for topic, text in await successor.update([]) if not text} == set(before)


async def test_many_cameras_are_announced_in_parts():
    bridge, topics = bridge_of(MemoryHome(*(f"cam{n}" for n in range(100)))), []
    while changes := await bridge.update([]):
        assert len(changes) < MAX_MESSAGES + 100
        topics += [topic for topic, _ in changes]
    assert sum(topic.endswith("/person") for topic in topics) == 100


async def test_picture_goes_if_a_new_mask_cannot_be_applied(monkeypatch):
    monkeypatch.setattr(pictures, "PAUSE_S", 0)
    home, published = MemoryHome("gate"), asyncio.Queue()
    last = pictures.LastPictures(home, lambda _, jpeg: published.put(jpeg))
    last.follow(home.cameras)
    last.update(outgoing(7))
    last.update(outgoing(3))
    async with asyncio.timeout(60), in_background(last.run()):
        assert await published.get() == b"gate at 7"
        home.has_footage = False
        last.follow({"gate": HomeCamera(name="gate", masks=("people",))})
        last.update(outgoing(7))
        assert await published.get() == b""
        home.has_footage = True
        assert await published.get() == b"gate at 7"
    await last.remove_all()
    assert published.get_nowait() == b""


async def test_picture_goes_with_its_footage(monkeypatch):
    monkeypatch.setattr(pictures, "RECHECK_S", 0)
    home, published = MemoryHome("gate"), asyncio.Queue()
    home.picture = AsyncMock(side_effect=[b"seen", b"seen", KilocamError("no footage")])
    last = pictures.LastPictures(home, lambda _, jpeg: published.put(jpeg))
    last.follow(home.cameras)
    last.update(outgoing(7))
    async with asyncio.timeout(60), in_background(last.run()):
        assert [await published.get(), await published.get()] == [b"seen", b""]


async def test_picture_comes_although_its_footage_is_very_late(monkeypatch):
    monkeypatch.setattr(pictures, "PAUSE_S", 0)
    monkeypatch.setattr(pictures, "_POLL_S", 0)
    home, published = MemoryHome("gate"), asyncio.Queue()
    home.picture = AsyncMock(side_effect=[*[KilocamError("no footage")] * 100, b"late"])
    last = pictures.LastPictures(home, lambda _, jpeg: published.put(jpeg))
    last.follow(home.cameras)
    last.update(outgoing(7))
    async with asyncio.timeout(60), in_background(last.run()):
        assert [await published.get(), await published.get()] == [b"", b"late"]


async def test_live_pictures_are_renewed_and_end_with_the_footage(monkeypatch):
    monkeypatch.setattr(pictures, "QUIET_LIVE_PAUSE_S", 0.01)
    home, sent = MemoryHome("gate"), asyncio.Queue()
    bridge = HomeBridge(STREAM.model_copy(update={"live": True}), home, FakeClock(), "status")
    bridge.connect(lambda *message: sent.put(message))
    config = dict(await bridge.update([]))["homeassistant/camera/kilocam_default_gate/live/config"]
    topic = json.loads(config)["topic"]
    assert not may_be_retained(topic)
    assert may_be_retained("kilocam/default/gate/zone/live")
    async with in_background(bridge.live.run()), asyncio.timeout(30):
        assert [await sent.get(), await sent.get()] == [(topic, b"gate at None")] * 2
        home.has_footage = False
        while (await sent.get())[1]:
            pass

    later = bridge_of(home)
    await later.receive(
        "homeassistant/camera/kilocam_default_gate/live/config", config.encode(), is_retained=True
    )
    assert ("homeassistant/camera/kilocam_default_gate/live/config", "") in await later.update([])
