"""MQTT output with a real broker (NATS in MQTT mode)."""

import asyncio
import json
import socket
import subprocess
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, suppress
from dataclasses import replace
from pathlib import Path

import aiomqtt
import pytest
from testlib.clock import FakeClock
from testlib.ports import free_ports
from tests.fakes.listening import listening
from tests.fakes.memory_home import MemoryHome
from tests.fakes.memory_output import outgoing
from tests.integration.alerts.outputs.conftest import OutputsFixture, caught_up, running, until

from kilocam.alerts.outputs import OutgoingEvent, OutputUnavailable
from kilocam.alerts.outputs.home_assistant.bridge import RELOAD_US
from kilocam.alerts.outputs.home_assistant.interfaces import HomeCamera
from kilocam.alerts.outputs.home_assistant.sensor_states import MOVING_S, RECENT_S, STILL_S
from kilocam.alerts.outputs.mqtt import MqttOutput
from kilocam.core.settings import StreamSettings
from kilocam.events.kinds.reported_events import FAULT_LABELS
from kilocam.run.engines.nats import find_server

pytestmark = pytest.mark.asyncio
PASSWORD = "nobody-may-see-this"


class Broker:
    """NATS in MQTT mode; can be killed and restarted with its data."""

    def __init__(self, folder: Path) -> None:
        self.port, client = free_ports(2)
        self._folder = folder
        (folder / "nats.conf").write_text(f"""
            server_name: broker
            listen: "127.0.0.1:{client}"
            jetstream {{ store_dir: "{folder}/store" }}
            mqtt {{ listen: "127.0.0.1:{self.port}" }}
            authorization {{ user: kilocam, password: "{PASSWORD}" }}
        """)
        self._process: subprocess.Popen[bytes] | None = None

    def start(self) -> None:
        with (self._folder / "log").open("ab") as log:
            self._process = subprocess.Popen(
                [str(find_server()), "-c", str(self._folder / "nats.conf")], stdout=log, stderr=log
            )

    def kill(self) -> None:
        if self._process is not None:
            self._process.kill()
            self._process.wait()
            self._process = None

    async def serves(self) -> None:
        async with asyncio.timeout(20):
            while True:
                try:
                    async with self.client("probe"):
                        return
                except aiomqtt.MqttError:
                    await asyncio.sleep(0.05)

    def client(self, name: str) -> aiomqtt.Client:
        return aiomqtt.Client(
            "127.0.0.1", self.port, username="kilocam", password=PASSWORD, identifier=name
        )

    def stream(self, **more: object) -> StreamSettings:
        login = {"user": "kilocam", "secret": PASSWORD, **more}
        return StreamSettings.model_validate(
            {"name": "home", "kind": "mqtt", "url": f"mqtt://127.0.0.1:{self.port}", **login}
        )


@pytest.fixture
def broker(tmp_path: Path) -> Iterator[Broker]:
    broker = Broker(tmp_path)
    broker.start()
    try:
        yield broker
    finally:
        broker.kill()


Heard = list[tuple[str, bytes]]


@asynccontextmanager
async def subscribed(broker: Broker, pattern: str, name: str = "ear") -> AsyncIterator[Heard]:
    """The messages that a subscriber receives in the block."""
    heard: Heard = []

    async def listen(client: aiomqtt.Client) -> None:
        async for message in client.messages:
            assert isinstance(message.payload, bytes)
            heard.append((str(message.topic), message.payload))

    async with broker.client(name) as client:
        await client.subscribe(pattern, qos=1)
        task = asyncio.create_task(listen(client))
        try:
            yield heard
        finally:
            task.cancel()
            await asyncio.wait([task])


def at(
    clock: FakeClock, number: int, *, ago_s: float = 1.0, label: str = "person"
) -> OutgoingEvent:
    end_us = clock.wall_us() - round(ago_s * 1e6)
    return replace(outgoing(number), end_us=end_us, label=label)


async def test_home_assistant_discovers_cameras_and_presence(broker: Broker) -> None:
    await broker.serves()
    clock = FakeClock()
    async with (
        subscribed(broker, "homeassistant/#") as found,
        subscribed(broker, "kilocam/#", "other-ear") as heard,
    ):
        async with MqttOutput(broker.stream(), clock, MemoryHome("gate")) as receiver:
            old = at(clock, 2, ago_s=RECENT_S + 1)
            gone = replace(at(clock, 3), withdrawn=True)
            seen = at(clock, 4, label="truck"), at(clock, 5, label="dog")
            await receiver.deliver([at(clock, 1), old, gone, *seen], "")
            await receiver.deliver([at(clock, 6)], "")
        # The last it says, on leaving, reaches a subscriber after the broker has taken it.
        await until(lambda: b"offline" in dict(heard).values() and len(found) >= 17)
    events = [json.loads(body)["id"] for topic, body in heard if topic.endswith("/event")]
    assert events == [f"event-{n}" for n in range(1, 7)]
    assert sorted(t for t, body in heard if body == b"ON") == [
        f"kilocam/default/gate/{each}"
        for each in ("animal", "class/dog", "class/truck", "person", "vehicle")
    ]
    assert [body for topic, body in heard if topic.endswith("/status")] == [b"online", b"offline"]
    assert [topic for topic, _ in found[:2]] == [
        "homeassistant/binary_sensor/kilocam_default_gate/person/config",
        "homeassistant/binary_sensor/kilocam_default_gate/vehicle/config",
    ]
    others = ["cycle", "animal", "sound", "class_dog", "class_truck", "fault"]
    assert sorted(topic for topic, _ in found[2:]) == sorted(
        f"homeassistant/binary_sensor/kilocam_default_gate/{each}/config"
        for each in (*others, *(f"fault_{label}" for label in FAULT_LABELS))
    )
    person = json.loads(found[0][1])
    assert person["unique_id"] == "kilocam_default_gate_person"
    assert person["state_topic"] == "kilocam/default/gate/person"
    assert person["availability_topic"] == "kilocam/default/home/status"
    assert (person["payload_on"], person["payload_off"]) == ("ON", "OFF")
    assert "off_delay" not in person


async def retained(broker: Broker) -> dict[str, bytes]:
    """The retained sensor messages that a new subscriber gets, up to a marker."""
    async with subscribed(broker, "#", "late") as heard, broker.client("marker") as client:
        await client.publish("marker", b"", qos=1)
        await until(lambda: any(topic == "marker" for topic, _ in heard))
    return {
        topic: body
        for topic, body in heard
        if topic.startswith("homeassistant/") or body in (b"ON", b"OFF")
    }


async def test_sensor_is_on_during_presence_and_retained(broker: Broker) -> None:
    await broker.serves()
    clock = FakeClock()
    person, vehicle = "kilocam/default/gate/person", "kilocam/default/gate/vehicle"

    def still(number: int, label: str) -> OutgoingEvent:
        return replace(at(clock, number, label=label), body={"still": True})

    async with MqttOutput(broker.stream(), clock, MemoryHome("gate")) as receiver:
        await receiver.deliver([still(1, "person"), at(clock, 2, label="car")], "")
        states = await retained(broker)
        assert (states[person], states[vehicle]) == (b"ON", b"ON")
        await receiver.deliver([still(2, "car")], "")  # it is parked
        clock.advance((MOVING_S + 1) * 1_000_000)
        await receiver.idle()
        states = await retained(broker)
        assert (states[person], states[vehicle]) == (b"ON", b"OFF")
        clock.advance(STILL_S * 1_000_000)
        await receiver.idle()
        assert (await retained(broker))[person] == b"OFF"
        await receiver.deliver([at(clock, 3)], "")
    async with MqttOutput(broker.stream(), clock, MemoryHome("gate")) as successor:
        await successor.idle()
        assert (await retained(broker))[person] == b"OFF"


async def test_sensors_of_deleted_cameras_are_removed(broker: Broker) -> None:
    await broker.serves()
    clock = FakeClock()
    home = MemoryHome("gate", "yard")
    async with MqttOutput(broker.stream(), clock, home) as receiver:
        await receiver.deliver([at(clock, 1), replace(at(clock, 2), camera="yard")], "")
        assert len(await retained(broker)) == 60
        del home.cameras["yard"]
        clock.advance(RELOAD_US)
        await receiver.idle()
        left = await retained(broker)
        assert len(left) == 30
        assert not any("yard" in topic for topic in left)


async def run_until(broker: Broker, condition, *outputs: MqttOutput) -> dict[str, bytes]:
    async with asyncio.timeout(60):
        while True:
            for each in outputs:
                await each.idle()
            if condition(found := await retained(broker)):
                return found


async def test_outputs_share_a_broker_and_a_removed_one_takes_only_its_entities(
    broker: Broker,
) -> None:
    await broker.serves()
    clock, names = FakeClock(), {"home", "hall"}
    dog = "homeassistant/binary_sensor/kilocam_default_gate/class_dog/config"
    switch = "homeassistant/switch/kilocam_default_gate/notifications/config"

    def output(**settings: object) -> MqttOutput:
        home = MemoryHome("gate")
        return MqttOutput(broker.stream(**settings), clock, home, has_output=names.__contains__)

    async with output(name="hall") as plain:
        async with output(switches=True) as first:
            await first.deliver([at(clock, 1, label="dog")], "")
            for _ in range(3):
                await plain.idle()
                assert {dog, switch} <= (await retained(broker)).keys()
            names.remove("home")
        left = await run_until(broker, lambda found: len(found) == 30, plain)
        assert not {dog, switch} & left.keys()
        names.remove("hall")
    assert await retained(broker) == {}


async def test_entities_of_earlier_runs_are_read_by_device_under_the_prefix(broker: Broker) -> None:
    await broker.serves()
    clock, stream = FakeClock(), broker.stream(discovery_prefix="homeassistant/hall")
    async with MqttOutput(stream, clock, MemoryHome("gate", "yard")) as earlier:
        await earlier.deliver([replace(at(clock, 1), camera="yard")], "")
    async with MqttOutput(stream, clock, MemoryHome("gate")) as output:
        left = await run_until(broker, lambda found: "yard" not in str(found), output)
    assert "homeassistant/hall/binary_sensor/kilocam_default_gate/person/config" in left


async def _hangs_up_on_subscribers(
    reader: asyncio.StreamReader, writer: asyncio.StreamWriter
) -> None:
    """A minimal broker that disconnects clients that subscribe."""
    with suppress(asyncio.IncompleteReadError):
        while True:
            kind = (await reader.readexactly(1))[0]
            length, shift, more = 0, 0, True
            while more:
                byte = (await reader.readexactly(1))[0]
                length, shift, more = length | (byte & 127) << shift, shift + 7, byte > 127
            body = await reader.readexactly(length)
            match kind >> 4:
                case 1:  # CONNECT
                    writer.write(b"\x20\x02\x00\x00")
                case 3:  # PUBLISH
                    topic = 2 + int.from_bytes(body[:2], "big")
                    writer.write(b"\x40\x02" + body[topic : topic + 2])
                case 8:  # SUBSCRIBE
                    break


async def test_broker_without_subscribe_permission_gets_events() -> None:
    async with listening(_hangs_up_on_subscribers) as port:
        stream = StreamSettings(name="home", kind="mqtt", url=f"mqtt://127.0.0.1:{port}")
        clock = FakeClock()
        async with MqttOutput(stream, clock, MemoryHome("gate"), acknowledged_s=5) as receiver:
            with pytest.raises(OutputUnavailable):
                await receiver.deliver([at(clock, 1)], "")
            await receiver.deliver([at(clock, 1)], "")


async def test_a_whole_batch_is_published_without_warnings(
    broker: Broker, caplog: pytest.LogCaptureFixture
) -> None:
    await broker.serves()
    clock = FakeClock()
    async with MqttOutput(broker.stream(), clock) as receiver:
        await receiver.deliver([at(clock, n) for n in range(receiver.max_batch)], "")
    assert [each.getMessage() for each in caplog.records if each.levelname == "WARNING"] == []


async def test_killed_process_is_shown_as_offline(broker: Broker) -> None:
    await broker.serves()
    clock = FakeClock()
    async with subscribed(broker, "kilocam/default/home/status") as heard:
        receiver = MqttOutput(broker.stream(), clock)
        await receiver.idle()
        await until(lambda: heard != [])
        assert receiver._connection is not None
        client = receiver._connection._client
        # As when the process is killed: the connection ends without a word.
        connection = client._client.socket()
        assert isinstance(connection, socket.socket)
        connection.shutdown(socket.SHUT_RDWR)
        await until(lambda: len(heard) == 2)
        await receiver.idle()
        await until(lambda: len(heard) == 3)
        await receiver.__aexit__()
    bodies = [body for _, body in heard]
    assert bodies[:3] == [b"online", b"offline", b"online"]


async def test_unavailable_broker_does_not_move_the_cursor(
    env: OutputsFixture, broker: Broker
) -> None:
    await broker.serves()
    broker.kill()
    await env.happens(0, 4)
    clock = FakeClock()
    async with running(delivery := env.delivery(MqttOutput(broker.stream(), clock))):
        await until(lambda: delivery.failures["away"] >= 2)
        assert await env.place() == ""
        assert PASSWORD not in delivery.problem
        broker.start()
        await broker.serves()
        async with subscribed(broker, "kilocam/+/+/event") as heard:
            await caught_up(env, delivery)
            await env.happens(20, 2)
            await caught_up(env, delivery)
            await until(lambda: len({json.loads(body)["id"] for _, body in heard}) >= 2)
    wrong = MqttOutput(broker.stream(secret="wrong"), clock)
    async with wrong:
        with pytest.raises(OutputUnavailable, match="ot authori"):
            await wrong.deliver([outgoing(1)], "")


@pytest.mark.asyncio
async def test_name_is_sent_but_not_retained(broker: Broker) -> None:
    await broker.serves()
    clock, home = FakeClock(), MemoryHome()
    home.cameras["gate"] = HomeCamera(name="Gate", names={"a1": "Anna"})
    anna = replace(at(clock, 1), body={"face": "known", "person_id": "a1"})
    async with MqttOutput(broker.stream(), clock, home) as receiver:
        async with subscribed(broker, "kilocam/#") as heard:
            await receiver.deliver([anna], "")
            await until(lambda: dict(heard).get("kilocam/default/gate/face/name") == b"Anna")
        async with subscribed(broker, "kilocam/#", "later") as retained:
            await until(lambda: "kilocam/default/gate/face/stranger" in dict(retained))
    assert b"Anna" not in dict(retained).values()
