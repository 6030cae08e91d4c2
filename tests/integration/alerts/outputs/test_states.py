"""An output that fails, or that nobody sends, says so in the API and in `kilocam doctor`."""

import asyncio
import socket

import pytest
from testlib.clock import FakeClock
from tests.fakes.kafka import Brokers
from tests.fakes.memory_output import MemoryOutput, MemorySource, away
from tests.fakes.whole_api import ok
from tests.integration.alerts.outputs.test_mqtt import PASSWORD, Broker

from kilocam.alerts.outputs import Delivery, OutputCursorStore, OutputStateWriter, OutputUnavailable
from kilocam.alerts.outputs.kafka import KafkaOutput
from kilocam.alerts.outputs.mqtt import MqttOutput
from kilocam.cli.doctor_outputs import examine_outputs
from kilocam.core.data_dir import DataDir
from kilocam.core.settings import Settings, StreamSettings
from kilocam.run.installation.installation import Installation
from kilocam.run.supervisor.status import DataLock, write_status

pytestmark = pytest.mark.asyncio
HOOK = {"name": "hook", "kind": "webhook", "url": "http://127.0.0.1:9/hidden", "secret": "s" * 16}


@pytest.fixture
def api_settings():
    return {"stream": [HOOK]}


async def test_api_shows_state_and_last_error(api):
    clock, source, receiver = FakeClock(), MemorySource(0), MemoryOutput()
    store = OutputCursorStore(api.stores.database, "default", "hook")
    delivery = Delivery("hook", source, store, receiver, begins="all", clock=clock, rng=None)
    writer = OutputStateWriter(delivery, store, clock)

    async def shown(turns):
        for _ in range(turns):
            await delivery.deliver_next()
        await writer.write()
        [item] = ok(await api.admin().get("/v1/streams"))["items"]
        assert bool(item["last_error"]) == bool(item["last_error_at"])
        return item["state"], item["last_error"], bool(item["last_delivered"])

    assert await shown(0) == ("stopped", "", False)
    assert ok(await api.admin("other").get("/v1/streams"))["items"] == []
    delivery.is_sending = True
    assert await shown(2) == ("idle", "", False)
    source.items, receiver.acts = MemorySource(3).items, [away()]
    assert await shown(1) == ("failing", "receiver is away", False)
    assert await shown(1) == ("ok", "receiver is away", True)
    async with api.stores.database.for_tenant("default") as transaction:
        await transaction.execute("update stream_place set reported = now() - interval '1 minute'")
    assert (await shown(0))[0] == "stopped"
    clock.advance(10_000_000)
    assert (await shown(0))[0] == "ok"


async def examine(folder, *streams):
    installation = Installation(DataDir(folder), Settings(stream=streams))
    return await asyncio.to_thread(examine_outputs, installation)


async def test_doctor_connects_to_webhooks_and_writes_into_folders(tmp_path):
    (tmp_path / "file").touch()
    with socket.create_server(("127.0.0.1", 0)) as server, socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        good, bad = (f"http://127.0.0.1:{e.getsockname()[1]}/hidden" for e in (server, closed))
        found = await examine(
            tmp_path,
            HOOK | {"url": good},
            HOOK | {"name": "away", "url": bad},
            {"name": "lake", "kind": "parquet", "path": str(tmp_path / "new/lake")},
            {"name": "dry", "kind": "parquet", "path": str(tmp_path / "file/lake")},
        )
    assert [each.ok for each in found] == [True, False, True, False]
    assert "hidden" not in str(found)
    assert not (tmp_path / "new").exists()


async def test_doctor_notices_that_the_running_kilocam_sends_nothing(tmp_path):
    data = DataDir(tmp_path)
    data.open()
    with DataLock(data.run):
        write_status(data.run, "running", [])
        found = await examine(tmp_path, {"name": "lake", "kind": "parquet", "path": str(tmp_path)})
    assert [(each.name, each.ok) for each in found] == [("outputs", False), ("output lake", True)]


async def test_doctor_logs_in_at_the_broker_beside_the_running_output(tmp_path):
    broker = Broker(tmp_path)
    broker.start()
    try:
        await broker.serves()
        async with MqttOutput(broker.stream(), FakeClock()) as output:
            await output.idle()
            found = await examine(tmp_path, broker.stream(), broker.stream(name="b", secret="no"))
            assert not output._tasks[0].done()
    finally:
        broker.kill()
    assert [each.ok for each in found] == [True, False]
    assert PASSWORD not in str(found)


async def test_probe_asks_kafka_brokers():
    brokers = Brokers()
    stream = StreamSettings(name="bus", kind="kafka", url=f"kafka://{brokers.bootstrap}/events")
    try:
        async with KafkaOutput(stream) as output:
            assert "not listed" in await output.probe()
    finally:
        brokers.close()
    async with KafkaOutput(stream, delivery_s=0.3) as output:
        with pytest.raises(OutputUnavailable, match="kafka topic events"):
            await output.probe()
