"""Orders for models reach machines that join or return later, through a real database."""

import asyncio
from contextlib import asynccontextmanager

import pytest
from testlib.large_models import link_model
from tests.fakes.file_server import FileServer
from tests.fakes.whole_api import ok
from tests.integration.api.test_several_servers import until

from kilocam.analysis.machine_models.model_manager import ModelManager
from kilocam.analysis.machine_models.model_orders import ModelOrders
from kilocam.analysis.model_catalogue.entries import CATALOGUE
from kilocam.analysis.model_catalogue.installer import ModelInstaller
from kilocam.analysis.model_catalogue.status import entry_status
from kilocam.analysis.models.manifest import OCR_MODEL, STRONG_MODEL, load_model, models_directory

pytestmark = pytest.mark.asyncio


@pytest.fixture(autouse=True)
def mirror(tmp_path, monkeypatch):
    with FileServer(b"") as server:
        server.status = 403
        monkeypatch.setenv("HF_ENDPOINT", server.url)
        monkeypatch.setenv("KILOCAM_CACHE", str(tmp_path / "first"))
        monkeypatch.setattr("kilocam.analysis.machine_models.model_manager._CHECK_S", 0.05)
        yield server


@pytest.fixture
def folder(tmp_path):
    return tmp_path / "second"


@asynccontextmanager
async def second_machine(api, folder):
    """It has no queue, so it hears of nothing but through the database."""
    async with ModelManager("second", api.stores.fleet.documents, directory=folder) as manager:
        manager.keep_orders(is_shared=True)
        yield manager


async def reaches(folder, name, state):
    async def is_so():
        return entry_status(CATALOGUE[name], folder).state == state

    await until(is_so)


async def is_ordered(api, *names):
    async def is_so():
        orders = await ModelOrders(api.stores.fleet.documents).list()
        return {each.id for each in orders if each.is_wanted} == {*names}

    await until(is_so)


async def test_machine_that_joins_adds_a_model_and_loses_it_after_its_return(api, folder):
    path = f"/v1/model-catalogue/{OCR_MODEL}"
    ok(await api.owner().put(path))
    await reaches(models_directory(), OCR_MODEL, "installed")
    async with second_machine(api, folder):
        await reaches(folder, OCR_MODEL, "installed")
    assert load_model(OCR_MODEL, folder).manifest.version == CATALOGUE[OCR_MODEL].version

    ok(await api.owner().delete(path))
    async with second_machine(api, folder):
        await reaches(folder, OCR_MODEL, "available")


async def test_first_machine_passes_on_what_a_command_added_while_it_was_alone(api):
    link_model(STRONG_MODEL, models_directory())
    await is_ordered(api, STRONG_MODEL)
    await asyncio.to_thread(ModelInstaller(CATALOGUE[STRONG_MODEL], models_directory()).remove)
    await is_ordered(api)


async def test_failure_is_reported_and_tried_again_later(api, folder, mirror, monkeypatch):
    link_model(STRONG_MODEL, models_directory())
    await is_ordered(api, STRONG_MODEL)

    async def was_repeated():
        return len(mirror.requests) > 1

    async with second_machine(api, folder) as manager:
        await reaches(folder, STRONG_MODEL, "failed")
        [second] = await manager.machines()
        assert ["403" in each.problem for each in second.models if each.problem] == [True]
        assert len(mirror.requests) == 1
        monkeypatch.setattr("kilocam.analysis.machine_models.model_orders._RETRY_US", 0)
        await until(was_repeated)


async def test_later_command_on_a_machine_outweighs_an_order(api, folder, mirror):
    orders = ModelOrders(api.stores.fleet.documents)
    link_model(STRONG_MODEL, models_directory())
    await is_ordered(api, STRONG_MODEL)
    await orders.put("a-model-of-a-later-release", is_wanted=True)
    await asyncio.to_thread(ModelInstaller(CATALOGUE[STRONG_MODEL], folder).remove)
    await orders.put(OCR_MODEL, is_wanted=True)
    async with second_machine(api, folder):
        await reaches(folder, OCR_MODEL, "installed")
    assert not mirror.requests


@pytest.mark.parametrize(
    ("name", "successor"), [("whisper-tiny-en", "whisper-base"), ("yamnet-sounds", "yamnet")]
)
async def test_former_model_is_replaced_at_the_start(api, folder, name, successor):
    folder.mkdir()
    (former := folder / f"{name}.json").touch()
    async with second_machine(api, folder):
        await reaches(folder, successor, "failed")  # the mirror refuses it
    assert former.exists()  # so the next start tries again


async def test_cancelled_order_is_withdrawn_but_a_removal_stays(api, folder):
    orders = ModelOrders(api.stores.fleet.documents)
    async with ModelManager("second", api.stores.fleet.documents, directory=folder) as manager:
        await manager.add(STRONG_MODEL)
        await manager.stop(STRONG_MODEL)
        assert await orders.list() == []
        await manager.remove(STRONG_MODEL)
        await manager.stop(STRONG_MODEL)
    assert [(each.id, each.is_wanted) for each in await orders.list()] == [(STRONG_MODEL, False)]
