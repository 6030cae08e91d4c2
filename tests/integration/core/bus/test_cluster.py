"""The bus on three NATS servers."""

import asyncio
import json
from contextlib import aclosing, closing, suppress
from pathlib import Path

import nats
import pytest
from testlib.nats import NatsCluster
from tests.integration.core.bus.conftest import NOTES, Note

from kilocam.core.bus import EVENTS_STREAM, Bus, BusError, BusTarget
from kilocam.core.bus.jetstream_config import STREAMS

pytestmark = pytest.mark.asyncio


async def repeated(attempt):
    """The first result that is true; a cluster refuses requests while it elects."""
    while True:
        with suppress(nats.errors.Error, BusError, TimeoutError):
            if result := await attempt():
                return result
        await asyncio.sleep(0.1)


async def settled_leader(client, stream: str) -> str | None:
    """The leader of a stream with three full members.

    A replica is `current` before its membership is committed, and until then the stream does not
    outlive its leader. `desired` stands for that time; the library's classes drop the field.
    """
    answer = await client.request(f"$JS.API.STREAM.INFO.{stream}", b"", timeout=1)
    found = json.loads(answer.data).get("cluster", {})
    are_current = [each["current"] for each in found.get("replicas", ())] == [True] * 2
    return found.get("leader") if are_current and "desired" not in found else None


@pytest.mark.timeout(240)
async def test_streams_get_replicas_and_outlive_their_leader(tmp_path: Path) -> None:
    with closing(NatsCluster(tmp_path)) as cluster:
        cluster.start(0, 1, 2)
        async with await nats.connect(
            cluster.url.split(","), reconnect_time_wait=0.1, max_reconnect_attempts=-1
        ) as client:
            manager = client.jsm(timeout=1)
            earlier = next(each for each in STREAMS if each.name == EVENTS_STREAM).config()
            await repeated(lambda: manager.add_stream(earlier))

            bus = Bus(BusTarget(url=cluster.url), NOTES, name="test", check_every_s=0.2, ack_s=2)
            values = bus.key_value("values", Note)
            async with bus, aclosing(bus.read(EVENTS_STREAM, "insights.>")) as messages:
                await bus.send("insights.a.b", Note(number=0), id="0", deadline_s=100)
                assert (await anext(messages)).value.number == 0
                await repeated(lambda: values.put("key", Note(number=7)))
                await repeated(lambda: settled_leader(client, "KV_values"))
                cluster.kill(int(await repeated(lambda: settled_leader(client, EVENTS_STREAM))))
                for number in (0, 1, 2):
                    await bus.send(
                        "insights.a.b", Note(number=number), id=str(number), deadline_s=100
                    )
                assert [(await anext(messages)).value.number for _ in range(2)] == [1, 2]
                assert (await repeated(lambda: values.get("key"))).value.number == 7
