"""Kafka output with unreachable, frozen and refusing brokers."""

import asyncio
import json
import struct
from contextlib import suppress

import pytest
from tests.fakes.kafka import brokers
from tests.fakes.listening import listening
from tests.fakes.memory_output import outgoing
from tests.fakes.smtp_server import make_tls_contexts
from tests.integration.alerts.outputs.conftest import OutputsFixture, caught_up, running, until

from kilocam.alerts.outputs import OutputUnavailable
from kilocam.alerts.outputs.errors import OutputRefused
from kilocam.alerts.outputs.kafka import KafkaOutput
from kilocam.core.settings import StreamSettings
from kilocam.events import ChangeCursor

pytestmark = pytest.mark.asyncio


def stream(bootstrap: str) -> StreamSettings:
    return StreamSettings(name="out", kind="kafka", url=f"kafka://{bootstrap}/insights")


async def test_unreachable_kafka_does_not_move_the_cursor(env: OutputsFixture) -> None:
    await env.happens(0, 5)
    lonely = env.delivery(KafkaOutput(stream("127.0.0.1:1"), delivery_s=1.0))
    async with running(lonely):
        await until(lambda: lonely.failures["away"] >= 2)
    assert "127.0.0.1:1" in lonely.problem
    assert await env.place() == ""
    with brokers() as cluster:
        async with running(met := env.delivery(KafkaOutput(stream(cluster.bootstrap)))):
            await caught_up(env, met)
        messages = await asyncio.to_thread(cluster.consume, "insights", met.delivered)
    ids = [json.loads(message.value() or b"")["id"] for message in messages]
    assert len(ids) == len(set(ids)) == met.delivered > 4


async def test_frozen_kafka_broker_is_retried(env: OutputsFixture) -> None:
    with brokers() as cluster:
        receiver = KafkaOutput(stream(cluster.bootstrap), delivery_s=1.0)
        async with running(delivery := env.delivery(receiver)):
            await env.happens(0, 3)
            await caught_up(env, delivery)
            place = await env.place()
            failures = delivery.failures["away"]  # the first connection may take over a second
            cluster.freeze()
            await env.happens(10, 3)
            await until(lambda: delivery.failures["away"] >= failures + 2)
            assert await env.place() == place
            assert delivery.behind_since_us is not None
            cluster.thaw()
            await caught_up(env, delivery)
            await until(lambda: delivery.problem == "")
        messages = await asyncio.to_thread(cluster.consume, "insights", delivery.delivered)
    values = [json.loads(message.value() or b"") for message in messages]
    page = await env.insight.changes("default", ChangeCursor.before(0))
    assert {value["id"] for value in values} == {event.id for event in page}


async def test_too_large_record_is_refused_and_others_delivered() -> None:
    big = outgoing(1)
    object.__setattr__(big, "body", {"id": "x", "text": "x" * 2_000_000})
    with brokers() as cluster:
        async with KafkaOutput(stream(cluster.bootstrap)) as receiver:
            with pytest.raises(OutputRefused, match="MSG_SIZE_TOO_LARGE"):
                await receiver.deliver([outgoing(2), big], "")
            await receiver.deliver([outgoing(2)], "")


async def test_kafka_delivery_stops_with_the_process() -> None:
    receiver = KafkaOutput(stream("127.0.0.1:1"), delivery_s=3600)
    async with receiver:
        delivering = asyncio.create_task(receiver.deliver([outgoing(1)], ""))
        await asyncio.sleep(0.2)
    with pytest.raises(OutputUnavailable):
        await asyncio.wait_for(delivering, 10)


@pytest.mark.parametrize("mechanism", ["", "SCRAM-SHA-256", "SCRAM-SHA-512"])
async def test_login_asks_for_the_chosen_mechanism(mechanism, tmp_path, monkeypatch) -> None:
    tls, _ = make_tls_contexts(tmp_path)
    monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "server.pem"))
    asked = []

    async def broker(reader, writer):
        """Offers SaslHandshake (key 17), and notes its mechanism."""
        with suppress(asyncio.IncompleteReadError, OSError):
            while True:
                request = await reader.readexactly(int.from_bytes(await reader.readexactly(4)))
                key, version = struct.unpack_from(">hh", request)
                if key == 17:
                    asked.append(request)
                    return
                keys = struct.pack(">i9h", 3, 17, 0, 1, 18, 0, 0, 36, 0, 0)
                answer = request[4:8] + struct.pack(">h", 35 if version else 0) + keys
                writer.write(len(answer).to_bytes(4) + answer)

    async with listening(broker, ssl=tls) as port:
        settings = StreamSettings(
            name="bus",
            kind="kafka",
            url=f"kafkas://localhost:{port}/t",
            user="u",
            secret="s",
            sasl_mechanism=mechanism,
        )
        async with KafkaOutput(settings) as receiver:
            delivering = asyncio.create_task(receiver.deliver([outgoing(1)], ""))
            await until(lambda: bool(asked))
            delivering.cancel()
    assert asked[0].endswith((mechanism or "PLAIN").encode())
