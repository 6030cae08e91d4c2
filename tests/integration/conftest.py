"""What integration tests of several packages share: one real Postgres a session."""

import asyncio
from collections.abc import AsyncIterator, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import certifi
import pytest
import pytest_asyncio
from fastapi.dependencies import models as fastapi_models
from testlib.postgres import Installation, PostgresServer, running_postgres
from testlib.process_tree import with_own_cpu_share
from tests.fakes import ordinary_worker
from tests.fakes.whole_api import WholeApi, store_ten_seconds, whole_api

from kilocam.analysis.machine_models import model_manager
from kilocam.analysis.workers import worker_pool
from kilocam.core.child_process import ChildProcess, start_process
from kilocam.core.database import credentials
from kilocam.events.store import change_feed

_SHARED: list[PostgresServer] = []


@pytest.fixture(scope="session", autouse=True)
def quick_logins() -> Iterator[None]:
    """The driver computes the rounds of SCRAM in Python, for each of thousands of connections."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(credentials, "_SCRAM_ROUNDS", 1)
        yield


@pytest_asyncio.fixture(scope="session", loop_scope="session")
async def postgres() -> AsyncIterator[PostgresServer]:
    async with running_postgres(in_memory=True) as server:
        _SHARED.append(server)
        yield server
        _SHARED.clear()


@pytest.fixture(autouse=True)
def databases_of_the_test() -> Iterator[None]:
    """Drops the databases that a test created; those of its module were there before."""
    before = len(_SHARED[0].copies) if _SHARED else 0
    yield
    if _SHARED:
        with ThreadPoolExecutor(1) as thread:  # this thread may have the loop of the test
            thread.submit(asyncio.run, _SHARED[0].drop_copies(before)).result()


@pytest.fixture(autouse=True)
def forgotten_applications() -> Iterator[None]:
    """FastAPI remembers thousands of endpoints, and with them the applications of earlier tests."""
    yield
    for each in vars(fastapi_models).values():
        if hasattr(each, "cache_clear"):
            each.cache_clear()


@pytest.fixture(scope="session", autouse=True)
def ordinary_workers() -> Iterator[None]:
    """Beside a busy test, a worker of low priority would get a hundredth of a core."""

    async def start(command: Sequence[str], **options) -> ChildProcess:
        if command[1:2] == ("-m",) and command[2].startswith("kilocam."):
            command = (command[0], "-P", ordinary_worker.__file__, *command[2:])
        return await start_process(command, **options)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(worker_pool, "start_process", start)
        yield


@pytest.fixture(scope="session", autouse=True)
def installers_with_cpu_share() -> Iterator[None]:
    """The installer of a large model keeps its low priority, but does not yield to the test."""

    async def start(command: Sequence[str]) -> ChildProcess:
        return await start_process(with_own_cpu_share([*command]))

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(model_manager, "start_process", start)
        yield


@pytest.fixture(scope="session")
def one_authority(tmp_path_factory: pytest.TempPathFactory) -> Path:
    first, end, _ = certifi.contents().partition("-----END CERTIFICATE-----\n")
    file = tmp_path_factory.mktemp("tls") / "authority.pem"
    file.write_text(first + end)
    return file


@pytest.fixture(autouse=True)
def few_authorities(one_authority: Path) -> Iterator[None]:
    """Each HTTP client would read all certificate authorities; no test needs a public one."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("SSL_CERT_FILE", str(one_authority))
        yield


@pytest_asyncio.fixture
async def installation(postgres: PostgresServer) -> AsyncIterator[Installation]:
    fresh = Installation(postgres)
    await fresh.prepare()
    yield fresh


@pytest.fixture
def quick_feed(monkeypatch: pytest.MonkeyPatch) -> None:
    """A feed without notifications from the bus finds changes at once."""
    monkeypatch.setattr(change_feed, "POLL_S", 0.05)
    monkeypatch.setattr(change_feed, "MIN_READ_INTERVAL_S", 0.01)


@pytest.fixture(scope="session")
def ten_seconds(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return store_ten_seconds(tmp_path_factory.mktemp("footage"))


@pytest.fixture
def api_settings() -> dict[str, object]:
    """Files that need other settings for `api` replace this fixture."""
    return {}


@pytest_asyncio.fixture
async def api(postgres, tmp_path, ten_seconds, api_settings) -> AsyncIterator[WholeApi]:
    async with whole_api(postgres, tmp_path / "data", ten_seconds, **api_settings) as made:
        yield made
