"""Adding and removing models over HTTP, with a mirror on this machine that never finishes."""

import asyncio
from collections.abc import Iterator
from contextlib import AsyncExitStack
from dataclasses import replace
from unittest.mock import AsyncMock

import psutil
import pytest
from testlib.large_models import link_model
from testlib.nats import Server
from tests.fakes.file_server import FileServer
from tests.fakes.onnx_detectors import yolo_network
from tests.fakes.whole_api import PASSWORD, ok
from tests.fakes.worker_restart import ASYNC, wait_for_end
from tests.integration.api.test_several_servers import until

from kilocam.analysis.machine_models.model_manager import ModelManager, model_group
from kilocam.analysis.model_catalogue.entries import CATALOGUE
from kilocam.analysis.models.manifest import STRONG_MODEL, is_installed, models_directory
from kilocam.core.background import in_background
from kilocam.core.bus import Bus
from kilocam.core.operations import NewOperation
from kilocam.events.kinds.model_states import VISION_MODEL
from kilocam.fleet import SYSTEM
from kilocam.fleet.accounts import user_id

pytestmark = pytest.mark.asyncio
LIST, DETR = "/v1/model-catalogue", f"/v1/model-catalogue/{STRONG_MODEL}"


@pytest.fixture(autouse=True)
def mirror(tmp_path, monkeypatch) -> Iterator[FileServer]:
    with FileServer(b"") as server:
        server.endless_bytes = CATALOGUE[STRONG_MODEL].download_bytes
        monkeypatch.setenv("HF_ENDPOINT", f"{server.url}/")
        monkeypatch.setenv("KILOCAM_CACHE", str(tmp_path / "cache"))
        for wait in ("_POLL_S", "_ORDER_S"):
            monkeypatch.setattr(f"kilocam.api.endpoints.system.models.{wait}", 0.1)
        yield server


async def detr(api) -> dict:
    [model] = [e for e in ok(await api.admin().get(LIST))["items"] if e["name"] == STRONG_MODEL]
    return model


def installers() -> list[psutil.Process]:
    children = psutil.Process().children()
    return [e for e in children if e.status() != "zombie" and STRONG_MODEL in e.cmdline()]


async def test_download_runs_in_the_background_until_it_is_removed(api, mirror):
    answers = [await api.owner().put(DETR) for _ in range(2)]
    assert [(e.status_code, e.json()["state"]) for e in answers] == [(202, "installing")] * 2

    async def has_bytes() -> bool:
        return (await detr(api))["machines"][0]["done_bytes"] > 0

    await until(has_bytes)
    assert [each.nice() for each in installers()] == [19]
    assert mirror.requests[0].path.startswith("/facebook/detr-resnet-50/resolve/1d5f47bd")
    ok(await api.owner().delete(DETR))
    assert ((await detr(api))["state"], installers()) == ("available", [])
    listed = ok(await api.owner().get("/v1/operations?kind=add_model"))["items"]
    assert [each["state"] for each in listed] == ["cancelled"] * 2
    entries = {(each["action"], each["detail"]) for each in await api.audit("_model")}
    assert entries == {(each, f'name="{STRONG_MODEL}"') for each in ("add_model", "remove_model")}


async def test_operation_continues_after_a_restart_until_it_is_cancelled(api, mirror, tmp_path):
    owner, worker = api.owner(), api.stores.operations.worker
    begun = ok(await owner.put(DETR, headers=ASYNC))

    async def is_downloading() -> bool:
        record = await api.stores.operations.store.get("_system", begun["id"])
        return bool(mirror.requests) and record.progress > 0

    async with in_background(worker.run()):
        await until(is_downloading)
    installers()[0].kill()
    mirror.requests.clear()
    async with in_background(worker.run()):
        await until(is_downloading)
        assert (await api.admin().delete(f"/v1/operations/{begun['id']}")).status_code == 404
        ok(await owner.delete(f"/v1/operations/{begun['id']}"))
        assert (await wait_for_end(owner, begun))["state"] == "cancelled"
    assert ((await detr(api))["state"], installers()) == ("available", [])
    assert not any(each.stat().st_size for each in tmp_path.glob("cache/**/*") if each.is_file())


async def test_operation_waits_for_a_machine_that_restarts(api, monkeypatch):
    link_model(STRONG_MODEL, models_directory())
    [here] = await ModelManager("a", api.stores.fleet.documents).machines()
    running, orders = [here, replace(here, machine="b")], AsyncMock()
    monkeypatch.setattr(ModelManager, "machines", AsyncMock(return_value=running))
    monkeypatch.setattr(ModelManager, "add", orders)
    begun = ok(await api.owner().put(DETR, headers=ASYNC))
    away = running.pop()

    async def was_repeated() -> bool:
        return orders.await_count > 1

    async with in_background(api.stores.operations.worker.run()):
        await until(was_repeated)
        running.append(away)
        assert (await wait_for_end(api.owner(), begun))["result"]["machines"] == ["a", "b"]


async def test_failure_is_listed_with_its_cause(api, mirror):
    mirror.status = 403
    begun = ok(await api.owner().put(DETR, headers=ASYNC))
    async with in_background(api.stores.operations.worker.run()):
        assert "403" in (await wait_for_end(api.owner(), begun))["problem"]["detail"]
    assert (await detr(api))["state"] == "failed"
    assert "403" in (await detr(api))["machines"][0]["problem"]


async def accept(api, invited):
    client = api.client()
    body = {"invitation": ok(invited)["link"].rpartition("/")[2], "password": PASSWORD}
    ok(await client.put("/v1/session/invitation", json=body))
    return client


async def test_only_the_first_administrator_keeps_the_right_to_add_models(api):
    async def invite(name, tenant="default"):
        given = {"name": name, "role": "admin"}
        return await accept(api, await api.owner().post(f"/v1/users?tenant={tenant}", json=given))

    stranger, ann, ben = await invite("Cy", "other"), await invite("Ann"), await invite("Ben")
    assert ok(await ann.get(LIST))["may_change"]
    begun = ok(await ann.put(DETR, headers=ASYNC))
    operation = f"/v1/operations/{begun['id']}"
    for other in (stranger, ben):
        assert (await other.put(DETR)).status_code == 403
        assert (await other.get(operation)).status_code == 404
    move = await api.stores.operations.store.create(SYSTEM, NewOperation("move_tenant"))
    assert (await ann.delete(f"/v1/operations/{move.id}")).status_code == 404
    assert [e["id"] for e in ok(await ann.get("/v1/operations?kind=all"))["items"]] == [begun["id"]]
    ok(await ann.get(operation))
    ok(await ann.delete(DETR))
    taken_over = await accept(api, await ben.post(f"/v1/users/{user_id('Ann')}/invitation"))
    assert (await taken_over.put(DETR)).status_code == 403


async def test_refusals_name_their_cause(api, mirror, monkeypatch):
    assert not ok(await api.admin().get(LIST))["may_change"]
    assert (await api.admin().put(DETR)).status_code == 403
    assert (await api.admin("other").get(LIST)).status_code == 403
    unknown = await api.owner().put(f"{LIST}/detr")
    assert (unknown.status_code, STRONG_MODEL in unknown.text) == (404, True)
    monkeypatch.setattr(
        "kilocam.analysis.machine_models.model_manager.is_writable", lambda _: False
    )
    assert "read-only" in (await api.owner().put(DETR)).json()["detail"]
    assert not mirror.requests


async def test_orders_reach_other_machines_and_each_reports_its_own_state(
    api, tmp_path, monkeypatch
):
    monkeypatch.setattr("kilocam.core.bus.peers._GONE_US", 60_000_000)
    monkeypatch.setattr("kilocam.analysis.machine_models.model_manager._EVERY_S", 0.05)
    link_model(STRONG_MODEL, tmp_path / "a")
    nats = Server(tmp_path)
    await asyncio.to_thread(nats.start)
    async with AsyncExitStack() as stack:
        stack.callback(nats.close)

        async def start(name: str) -> ModelManager:
            bus = await stack.enter_async_context(Bus(nats.target, (), name=name))
            manager = ModelManager(
                name, api.stores.fleet.documents, model_group(bus), tmp_path / name
            )
            return await stack.enter_async_context(manager)

        async def wait_for_states(**expected: str) -> None:
            at = [*CATALOGUE].index(STRONG_MODEL)

            async def is_so() -> bool:
                return expected == {e.machine: e.models[at].state for e in await a.machines()}

            await until(is_so)

        a, _ = await start("a"), await start("b")
        await wait_for_states(a="installed", b="available")
        await a.add(STRONG_MODEL)
        await wait_for_states(a="installed", b="installing")
        await a.stop(STRONG_MODEL)
        await wait_for_states(a="installed", b="available")
        await a.add(STRONG_MODEL)
        await wait_for_states(a="installed", b="installing")
        await a.remove(STRONG_MODEL)
        await wait_for_states(a="available", b="available")
    assert not is_installed(STRONG_MODEL, tmp_path / "a")


async def test_model_of_the_settings_is_fetched_in_the_background(api, mirror):
    async def is_requested() -> bool:
        return any("SmolVLM" in each.path for each in mirror.requests)

    async with ModelManager("here", api.stores.fleet.documents) as manager:
        manager.require(VISION_MODEL)
        await until(is_requested)


async def test_own_detector_is_uploaded_by_the_first_administrator_and_removed(api):
    owner, path = api.owner(), "/v1/detectors?file_name=Yard.onnx"
    assert (await api.admin().post(path, content=yolo_network())).status_code == 403
    huge = await owner.post(path, content=b"", headers={"content-length": str(10**9)})
    assert huge.status_code == 413
    wrong = await owner.post(f"{path}&name=A.b", content=yolo_network())
    assert (wrong.status_code, "'Yard.onnx'" in wrong.json()["detail"]) == (422, True)
    added = ok(await owner.post(path, content=yolo_network()))
    assert (added["name"], added["state"], added["is_own"]) == ("yard", "installed", True)
    assert ok(await owner.get(LIST))["items"][-1] == added
    assert 'name="yard"' in (await api.audit("add_detector"))[0]["detail"]
    assert (await owner.put(f"{LIST}/yard")).status_code == 409
    ok(await owner.delete(f"{LIST}/yard"))
    assert not is_installed("yard", models_directory())
