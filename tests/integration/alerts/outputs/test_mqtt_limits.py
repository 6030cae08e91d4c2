"""MQTT brokers that send too much, or take only small messages."""

import asyncio
import json
from contextlib import asynccontextmanager, suppress
from dataclasses import replace

import pytest
from testlib.clock import FakeClock
from tests.fakes.listening import listening
from tests.fakes.memory_home import MemoryHome
from tests.fakes.memory_output import outgoing
from tests.integration.alerts.outputs.conftest import caught_up, running, until
from tests.integration.alerts.outputs.test_mqtt import at

from kilocam.alerts.outputs import OutputUnavailable
from kilocam.alerts.outputs.errors import OutputError, OutputRefused
from kilocam.alerts.outputs.mqtt import MqttOutput
from kilocam.core.failures import current_failures
from kilocam.core.settings import StreamSettings

pytestmark = pytest.mark.asyncio
CONFIG = b"homeassistant/sensor/a/b/config"


def header(first_byte: int, length: int) -> bytes:
    digits = [length >> shift & 127 for shift in range(0, max(length.bit_length(), 1), 7)]
    return bytes([first_byte, *(each | 128 for each in digits[:-1]), digits[-1]])


def retained(payload: bytes) -> bytes:
    body = len(CONFIG).to_bytes(2) + CONFIG + payload
    return header(0x31, len(body)) + body


class SmallBroker:
    """Closes the connection at a large packet, and answers a subscription with given bytes."""

    def __init__(self, max_bytes=1 << 20, sends=()):
        self.max_bytes, self.sends = max_bytes, sends
        self.published, self.connects = [], []

    async def serve(self, reader, writer):
        with suppress(asyncio.IncompleteReadError, ConnectionError):
            while True:
                kind = (await reader.readexactly(1))[0] >> 4
                length, shift, more = 0, 0, True
                while more:
                    byte = (await reader.readexactly(1))[0]
                    length, shift, more = length | (byte & 127) << shift, shift + 7, byte > 127
                if length > self.max_bytes or kind == 14:  # DISCONNECT
                    return
                await self.answer(kind, await reader.readexactly(length), writer)

    async def answer(self, kind, body, writer):
        if kind == 1:  # CONNECT
            self.connects.append(body)
            writer.write(b"\x20\x02\x00\x00")
        elif kind == 3:  # PUBLISH
            end = 2 + int.from_bytes(body[:2])
            self.published.append((body[2:end].decode(), body[end + 2 :]))
            writer.write(b"\x40\x02" + body[end : end + 2])
        elif kind == 8:  # SUBSCRIBE
            writer.write(b"\x90\x03" + body[:2] + b"\x01")
            for each in self.sends:
                writer.write(each)
                await writer.drain()

    def events(self):
        return [json.loads(body)["id"] for topic, body in self.published if "/event" in topic]


@asynccontextmanager
async def serving(broker, **settings):
    async with listening(broker.serve) as port:
        yield StreamSettings(name="home", kind="mqtt", url=f"mqtt://127.0.0.1:{port}", **settings)


@pytest.mark.parametrize(
    ("sends", "cause"),
    [
        ([header(0x31, 100_000_000)], "100000000 bytes"),  # its body never comes
        ([retained(b"x" * 900_000)] * 20, "MB in a minute"),
        ([retained(b"") * 3000], "packets in a minute"),
        ([header(0x90, 900_000)], "not asked for"),
        ([header(0x34, 900_000)], "not asked for"),
    ],
)
async def test_broker_that_sends_too_much_is_disconnected_and_still_gets_events(
    sends, cause, monkeypatch
):
    monkeypatch.setattr("kilocam.alerts.outputs.mqtt_limits.MAX_BYTES_PER_MINUTE", 3_000_000)
    monkeypatch.setattr("kilocam.alerts.outputs.mqtt_limits.MAX_PACKETS_PER_MINUTE", 1000)
    broker, clock = SmallBroker(sends=sends), FakeClock()
    async with serving(broker) as stream, MqttOutput(stream, clock, MemoryHome("gate")) as output:
        with pytest.raises(OutputUnavailable, match=cause):
            await output.deliver([at(clock, 1)], "")
        clock.advance(60_000_000)
        await output.deliver([at(clock, 1)], "")
        assert broker.events() == ["event-1"]
        assert cause in output.problem
    clock.advance(60_000_000)  # ends the problem in Health


async def test_acknowledgements_do_not_count_against_the_broker(monkeypatch):
    monkeypatch.setattr("kilocam.alerts.outputs.mqtt_limits.MAX_PACKETS_PER_MINUTE", 10)
    async with serving(broker := SmallBroker()) as stream, MqttOutput(stream, FakeClock()) as out:
        await out.deliver([outgoing(n) for n in range(100)], "")
    assert len(broker.events()) == 100


async def test_too_large_event_is_refused():
    big = replace(outgoing(1), body={"text": "x" * 5000})
    broker = SmallBroker(2000)
    async with serving(broker) as stream, MqttOutput(stream, FakeClock()) as output:
        with pytest.raises(OutputRefused, match="size"):
            await output.deliver([big], "")
        await output.deliver([outgoing(2)], "")
        broker.max_bytes = 0  # it is down
        with pytest.raises(OutputUnavailable):
            await output.deliver([outgoing(3)], "")
    assert broker.events() == ["event-2"]


async def test_too_large_event_becomes_a_dead_letter(env):
    await env.happens(1, 1, camera="c" * 60)
    await env.happens(2, 1)
    async with (
        serving(broker := SmallBroker(850)) as stream,
        running(delivery := env.delivery(MqttOutput(stream, FakeClock()))),
    ):
        await caught_up(env, delivery)
        await until(lambda: delivery.delivered == 1)
    assert (delivery.letters, len(broker.events())) == (1, 1)


async def test_dead_letters_are_sent_without_disturbing_the_running_output():
    async with (
        serving(broker := SmallBroker()) as stream,
        MqttOutput(stream, FakeClock(), is_second=True) as second,
    ):
        await second.deliver([outgoing(1)], "")
    assert len(broker.published) == len(broker.events()) == 1
    assert b"kilocam-default-home-" in broker.connects[0]
    assert b"offline" not in broker.connects[0]


class LargePictures(MemoryHome):
    async def last_event(self, _camera):
        return at(FakeClock(), 1)

    async def picture(self, _camera, _at_us):
        return bytes(50_000)


@pytest.mark.parametrize("max_bytes", [10_000, 300], ids=["picture", "entities"])
async def test_too_large_retained_messages_are_left_out(max_bytes):
    broker, clock = SmallBroker(max_bytes), FakeClock()
    async with (
        serving(broker, pictures=True) as stream,
        MqttOutput(stream, clock, LargePictures("gate")) as output,
        asyncio.timeout(60),
    ):
        has_worked = False
        while not (has_worked and ("kilocam/default/gate/picture", b"") in broker.published):
            has_worked = False
            with suppress(OutputError):
                await output.idle()
                has_worked = True
            await asyncio.sleep(0.05)
        await output.deliver([at(clock, 2)], "")
        assert any(output.problem == each.detail for each in current_failures())
        assert "raise its limit" in output.problem
    clock.advance(60_000_000)
    assert not [each for each in current_failures() if "raise its limit" in each.detail]
    assert broker.events() == ["event-2"]
