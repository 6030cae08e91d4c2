"""Outputs that are set through the API, from the request to the receiver."""

import asyncio
from contextlib import closing
from dataclasses import replace

import pytest
import pytest_asyncio
from testlib.postgres import Installation as Database
from tests.fakes.llm_server import answers, keeps_silent, model_server
from tests.fakes.memory_home import MemoryHome
from tests.fakes.memory_output import outgoing
from tests.fakes.smtp_server import make_tls_contexts
from tests.fakes.whole_api import GATE, VAULT, ok, open_api, refused_field
from tests.fakes.worker_restart import ASYNC, wait_for_end
from tests.integration.alerts.outputs.conftest import until
from tests.integration.alerts.outputs.test_mqtt import Broker, retained

from kilocam.alerts.outputs import OutputCursorStore, OutputUnavailable, create_output
from kilocam.alerts.outputs.cursors import make_dead_letter
from kilocam.alerts.outputs.stored_outputs import load_announced_outputs, load_stored_outputs
from kilocam.alerts.sending.runner import OutputRunner
from kilocam.core import SystemClock
from kilocam.core.background import in_background
from kilocam.core.data_dir import DataDir
from kilocam.core.settings import Settings, StreamSettings
from kilocam.run.installation.installation import MIGRATION_PACKAGES, Installation
from kilocam.run.roles.outputs import output_machine

pytestmark = pytest.mark.asyncio
SECRET = "nobody-may-see-this"
PATH = "/v1/outputs"


@pytest_asyncio.fixture
async def parts(postgres, tmp_path):
    database = Database(postgres, MIGRATION_PACKAGES)
    await database.prepare(partitions=True)
    data = DataDir(tmp_path)
    data.open()
    settings = Settings(
        analysis={"likeness": ""},
        stream=[{"name": "lake", "kind": "parquet", "path": str(tmp_path / "lake")}],
        security={"tenant_networks": {VAULT.tenant: ["127.0.0.1"]}},
    )
    async with (
        open_api(Installation(data, settings), database.database()) as api,
        database.control() as control,
        model_server() as server,
    ):
        server.will(answers(b"", 200))
        url = f"http://localhost:{server.port}/{SECRET}"
        hook = {"name": "hook", "kind": "webhook", "url": url, "secret": SECRET, "since": "all"}
        yield api, control, server, hook


def runner_of(api, **settings) -> OutputRunner:
    installation = replace(api.installation, settings=Settings(**settings))
    return OutputRunner(output_machine(installation), api.stores.database, SystemClock())


async def wait_for_state(client, state: str) -> dict:
    async with asyncio.timeout(60):
        while (found := ok(await client.get(PATH))["items"][0])["status"]["state"] != state:
            await asyncio.sleep(0.05)
    return found


async def test_entities_go_after_an_output_has_left_the_file(parts, tmp_path, request, caplog):
    api, control, _, _ = parts
    broker = Broker(tmp_path)
    request.addfinalizer(broker.kill)

    async def wait_for_documents(count):
        async with asyncio.timeout(60):
            while len(await load_announced_outputs(control)) != count:
                await asyncio.sleep(0.05)

    stream = broker.stream(switches=True)
    async with in_background(runner_of(api, stream=[stream]).run(control, 0.05)):
        await wait_for_documents(1)
    async with in_background(runner_of(api).run(control, 0.05)):
        await until(lambda: "removing the entities" in caplog.text)  # the broker is down
    broker.start()
    await broker.serves()
    for settings, camera in ((broker.stream(name="hall"), "yard"), (stream, "gate")):
        others = await retained(broker)
        home = MemoryHome(camera)
        async with create_output(settings, SystemClock(), home, has_output=bool) as output:
            await output.idle()
    assert len(await retained(broker)) > len(others) > 0
    async with in_background(runner_of(api).run(control, 0.05)):
        await wait_for_documents(0)
    assert await retained(broker) == others


async def test_running_process_follows_changes_and_no_secret_comes_back(parts, caplog):
    api, control, server, hook = parts
    admin, runner = api.admin(), runner_of(api)
    async with in_background(runner.run(control, 0.05)):
        ok(await admin.post(PATH, json=hook))
        first = await api.see(GATE)
        shown = await wait_for_state(admin, "ok")
        seen = shown, await load_stored_outputs(control), await api.audit(), caplog.text
        assert SECRET not in repr(seen)
        assert ok(await admin.get("/v1/streams/hook/letters"))["items"] == []
        assert refused_field(await admin.post(PATH, json=hook)) == "name"
        moved = {"kind": "webhook", "url": hook["url"] + "/new"}
        assert refused_field(await admin.put(f"{PATH}/hook", json=moved)) == "secret"

        [before] = runner.outputs
        ok(await admin.put(f"{PATH}/hook", json={"kind": "webhook", "classes": ["car"]}))
        await until(lambda: before not in runner.outputs)
        await api.see(GATE, 5)
        car = await api.see(GATE, 10, "car")
        await until(lambda: len(server.asked) == 2)
        assert [each["id"] for sent in server.asked for each in sent.body["items"]] == [first, car]
        assert server.asked[1].path == f"/{SECRET}"

        ok(await admin.delete(f"{PATH}/hook"))
        await until(lambda: not runner.outputs)
        assert [each["name"] for each in ok(await admin.get(PATH))["items"]] == ["lake"]

        files = {"name": "files", "kind": "parquet"}
        for field, given in [
            ("name", files | {"name": "lake"}),
            ("name", files | {"name": "../up"}),
            ("path", files | {"path": str(api.installation.data.footage)}),
            ("every", files | {"every": "1ms"}),
            ("url", files | {"kind": "mqtt", "url": "localhost"}),
            ("secret", hook | {"secret": "short"}),
        ]:
            assert refused_field(await admin.post(PATH, json=given)) == field
        assert refused_field(await admin.delete(f"{PATH}/lake")) == "name"
        ok(await admin.post(PATH, json=files))
        await until(lambda: any(api.installation.data.root.glob("outputs/files/*/*/*.parquet")))


async def test_dead_letters_go_only_when_delivered_also_across_a_restart(parts, monkeypatch):
    monkeypatch.setattr("kilocam.core.operations.run._FIRST_RETRY_S", 0.01)
    monkeypatch.setattr("kilocam.alerts.outputs.resend._TURN_S", 0.1)
    monkeypatch.setattr("kilocam.alerts.outputs.resend._STEP_LETTERS", 2)
    api, control, server, hook = parts
    admin, resend = api.admin(), "/v1/streams/hook/letters/resend"
    ok(await admin.post(PATH, json=hook))
    [(tenant, stored)] = await load_stored_outputs(control)
    cursors = OutputCursorStore(api.stores.database, tenant, stored.cursor_name)
    events = [replace(outgoing(n), body={"id": n, "plate": "AB123"}) for n in range(4)]
    await cursors.begin("")
    await cursors.move("", "", refused=[make_dead_letter(each, "no", 0) for each in events])
    assert (await api.admin(VAULT.tenant).post(resend)).status_code == 404

    async def letters() -> list[int]:
        return [e["body"]["id"] for e in ok(await admin.get("/v1/streams/hook/letters"))["items"]]

    ok(await admin.put("/v1/privacy", json={"plates": False}))
    first = ok(await admin.post(resend, headers=ASYNC))
    accepts, refuses = answers(b"", 200), answers(b"", 422)
    server.will(accepts, refuses, keeps_silent, answers(b"", 503), accepts, accepts, refuses)
    async with in_background(runner_of(api).run(control)):
        await until(lambda: len(server.asked) == 3)
    assert await letters() == [3, 2, 1]
    second = ok(await admin.post(resend))
    async with in_background(runner_of(api).run(control)):
        assert (await wait_for_end(admin, first))["result"] == {"delivered": 3, "refused": 1}
        assert (await wait_for_end(admin, second))["result"] == {"delivered": 0, "refused": 1}
    assert [each.body["items"][0]["id"] for each in server.asked] == [0, 1, 2, 2, 2, 3, 1]
    assert "AB123" not in repr(server.asked)
    assert await letters() == [1]
    status = ok(await admin.get(PATH))["items"][0]["status"]
    assert (status["delivered"], status["dead_letters"], status["stored_dead_letters"]) == (3, 4, 1)


async def test_dead_letter_that_a_mask_hides_is_not_counted_as_delivered(parts):
    api, control, server, hook = parts
    admin = api.admin()
    ok(await admin.post(PATH, json=hook))
    ok(await admin.post("/v1/cameras", json={"id": "gate", "url": "rtsp://127.0.0.1:9/"}))
    mask = {"kind": "mask", "polygon": [[0, 0], [1, 0], [1, 1], [0, 1]]}
    ok(await admin.put("/v1/cameras/gate/rules/all", json=mask))
    [(tenant, stored)] = await load_stored_outputs(control)
    cursors = OutputCursorStore(api.stores.database, tenant, stored.cursor_name)
    letter = make_dead_letter(replace(outgoing(1), id=await api.see(GATE)), "no", 0)
    await cursors.begin("")
    await cursors.move("", "", refused=[letter])
    begun = ok(await admin.post("/v1/streams/hook/letters/resend"))
    async with in_background(runner_of(api).run(control)):
        result = (await wait_for_end(admin, begun))["result"]
    assert (result, server.asked) == ({"delivered": 0, "refused": 0, "hidden": 1}, [])
    assert ok(await admin.get("/v1/streams/hook/letters"))["items"] == []


async def test_further_tenant_stays_within_its_networks(parts):
    api, control, server, hook = parts
    guest = api.admin(VAULT.tenant)
    assert refused_field(await api.admin("third").post(PATH, json=hook)) == "url"
    for kind in ("kafka", "parquet"):
        assert refused_field(await guest.post(PATH, json=hook | {"kind": kind})) == "kind"
    broker = {"name": "broker", "kind": "mqtt", "url": f"mqtt://localhost:{server.port}"}
    ok(await guest.post(PATH, json=hook))
    ok(await guest.post(PATH, json=broker))
    event = await api.see(VAULT)
    assert [each["name"] for each in ok(await api.admin().get(PATH))["items"]] == ["lake"]

    closed = runner_of(api)  # the operator has taken the network away since
    async with in_background(closed.run(control)):
        await until(lambda: sum("not open" in each.last_error for each in closed.outputs) == 2)
    assert not server.asked

    ok(await guest.delete(f"{PATH}/broker"))
    async with in_background(
        runner_of(api, security=api.installation.settings.security).run(control)
    ):
        await until(lambda: bool(server.asked))
    assert server.asked[0].headers["host"] == f"localhost:{server.port}"
    assert [each["id"] for each in server.asked[0].body["items"]] == [event]


@pytest.mark.parametrize(("kind", "scheme"), [("webhook", "https"), ("mqtt", "mqtts")])
async def test_tls_checks_the_name_at_a_checked_address(kind, scheme, tmp_path, monkeypatch):
    tls, _ = make_tls_contexts(tmp_path)
    monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "server.pem"))

    async def accept(reader, writer):
        with closing(writer):
            await reader.read(4096)
            writer.write(b"HTTP/1.1 204 OK\r\n\r\n" if kind == "webhook" else b"\x20\x02\0\0")
            await reader.read()

    async def loopback(_host):
        return "127.0.0.1"

    async def connect(host):
        url = f"{scheme}://{host}:{server.sockets[0].getsockname()[1]}"
        stream = StreamSettings(name="a", kind=kind, url=url, secret=SECRET * (kind == "webhook"))
        async with create_output(stream, SystemClock(), open_address=loopback) as output:
            await (output.deliver([outgoing(1)], "") if kind == "webhook" else output.probe())

    with closing(await asyncio.start_server(accept, "127.0.0.1", ssl=tls)) as server:
        await connect("localhost")
        with pytest.raises(OutputUnavailable, match="mismatch"):
            await connect("other.localhost")


async def test_kafka_output_keeps_its_sasl_mechanism(parts):
    admin = parts[0].admin()
    bus = {"name": "bus", "kind": "kafka", "url": "kafkas://127.0.0.1:1/t", "secret": SECRET}
    bus |= {"user": "u", "sasl_mechanism": "SCRAM-SHA-512"}
    assert (
        refused_field(await admin.post(PATH, json=bus | {"sasl_mechanism": "x"}))
        == "sasl_mechanism"
    )
    ok(await admin.post(PATH, json=bus))
    assert ok(await admin.get(PATH))["items"][0]["sasl_mechanism"] == "SCRAM-SHA-512"
