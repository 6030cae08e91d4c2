"""A whole Kilocam and simulated cameras as processes, and a real Chromium that looks at them."""

import asyncio
import json
import signal
import socket
import time
from collections.abc import Callable, Coroutine, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any, TypeVar
from urllib.error import HTTPError
from urllib.request import Request, urlopen

import pytest
from bench.harness.footage import Change, FootageSpec, Loss, Outage, Truth, store_footage
from bench.harness.page_user import BOOT_S, CHROMIUM, CHROMIUM_ARGUMENTS, REFUSED, KilocamProcess
from bench.harness.postgres import open_directory
from bench.harness.process_tree import signal_processes
from playwright.sync_api import Browser, BrowserContext, Page, expect, sync_playwright

from kilocam.core import CameraKey
from kilocam.core.data_dir import DataDir
from kilocam.core.settings import Settings
from kilocam.database import TenantDatabase
from kilocam.fleet import Keyring
from kilocam.installation.installation import Installation
from kilocam.simulate import Ledger

T = TypeVar("T")

_HOUR_AGO_S = 3 * 3600


@dataclass(frozen=True)
class StoredHour:
    """A camera of which an hour was stored before the start."""

    key: CameraKey
    truth: Truth


@dataclass(frozen=True)
class RunningSystem:
    """Everything that runs, and the truth about what the cameras show."""

    url: str
    link: str
    data: Path
    ledger: Ledger
    hour: StoredHour

    @property
    def token(self) -> str:
        """The administrator's."""
        return (self.data / "admin-token").read_text().strip()

    def write(self, work: Callable[[TenantDatabase, Keyring], Coroutine[Any, Any, T]]) -> T:
        """Do something with the database of this Kilocam, as a process beside it."""
        installation = Installation(DataDir(self.data), Settings())

        async def opened() -> T:
            secrets = installation.database_secrets
            async with TenantDatabase(installation.shards, secrets) as database:
                return await work(database, installation.keyring)

        with ThreadPoolExecutor(1) as apart:  # this thread's loop is the browser's
            return apart.submit(asyncio.run, opened()).result()

    def postgres(self) -> list[int]:
        """The database's processes, the postmaster first."""
        file = self.data / "postgres" / "cluster" / "postmaster.pid"
        found = list((self.data / "postgres").rglob("postmaster.pid")) or [file]
        master = int(found[0].read_text().split()[0])
        children = Path(f"/proc/{master}/task/{master}/children").read_text().split()
        return [master, *map(int, children)]

    @contextmanager
    def frozen_database(self) -> Iterator[None]:
        """Every process of the database stopped, not killed; afterwards it answers again."""
        processes = self.postgres()
        signal_processes(processes, signal.SIGSTOP)
        try:
            yield
        finally:
            signal_processes(processes, signal.SIGCONT)
        self._wait_for_database()

    def _wait_for_database(self) -> None:
        request = Request(
            f"{self.url}/v1/cameras", headers={"Authorization": f"Bearer {self.token}"}
        )
        deadline = time.monotonic() + BOOT_S
        while True:
            try:
                with urlopen(request, timeout=30):
                    return
            except HTTPError as error:
                if error.code != 503 or time.monotonic() > deadline:
                    raise
                time.sleep(0.5)


_shared = ExitStack()
_systems: list[RunningSystem] = []


@pytest.fixture(scope="module")
def system() -> RunningSystem:
    """A Kilocam that successive files share. It has no analyst: the tests write their events."""
    if not _systems:
        _systems.append(_shared.enter_context(_running_system()))
    return _systems[0]


@pytest.hookimpl(wrapper=True)
def pytest_runtest_teardown(nextitem: pytest.Item | None) -> Iterator[None]:
    """Stop the shared Kilocam before the first test that does not use it."""
    try:
        yield
    finally:
        if "system" not in getattr(nextitem, "fixturenames", ()):
            _systems.clear()
            _shared.close()


@contextmanager
def _running_system() -> Iterator[RunningSystem]:
    with open_directory() as folder:
        hour = _store_hour(folder / "data" / "footage")
        ledger, control = folder / "ledger.jsonl", folder / "control"
        cameras = KilocamProcess(
            ["simulate", "--cameras", "4", "--port", "0", "--ledger", str(ledger), "--control",
             str(control)],
            folder / "simulate.log",
        )  # fmt: skip
        try:
            first = cameras.wait_line(r'"ready": "(rtsp://[^"]+/cam/)0"')
            config = folder / "kilocam.toml"
            urls = {f"cam-{n}": f"{first}{n}" for n in range(4)} | {"refused": REFUSED}
            config.write_text(
                '[site]\ntimezone = "Asia/Tokyo"\n'
                '[storage]\nkeep = "99999d"\n'  # no promise, so no warning on a small disk
                + "".join(f'[[camera]]\nid = "{id_}"\nurl = "{url}"\n' for id_, url in urls.items())
            )
            kilocam = KilocamProcess(
                ["up", "--config", str(config), "--data", str(folder / "data"), "--http",
                 "127.0.0.1:0", "--roles", "recorder,control,api"],
                folder / "up.log",
            )  # fmt: skip
            try:
                link = kilocam.wait_line(r"^sign in: (\S+)")
                url = kilocam.wait_line(r"^ready (\S+)")
                _save_ledger(control)
                yield RunningSystem(url, link, folder / "data", Ledger.load(ledger), hour)
            finally:
                kilocam.stop()
        finally:
            cameras.stop()


def _store_hour(path: Path) -> StoredHour:
    """B-frames, a picture of another size, lost packets, gaps."""
    path.mkdir(parents=True)
    path.parent.chmod(0o755)
    spec = FootageSpec(
        key=CameraKey("default", "hour"),
        start_us=(int(time.time()) - _HOUR_AGO_S) * 1_000_000,
        seconds=3600,
        b_frames=2,
        changes=(Change(at_s=1400),),
        losses=tuple(Loss(at_s=at_s) for at_s in (301, 905.3, 2402.1, 3001)),
        outages=(Outage(from_s=1200, to_s=1290), Outage(from_s=2700, to_s=2705)),
    )
    (truth,) = store_footage(path, spec)
    return StoredHour(spec.key, truth)


def _save_ledger(control: Path) -> None:
    with socket.socket(socket.AF_UNIX) as connection:
        connection.settimeout(20)
        connection.connect(str(control))
        connection.sendall(b'{"do": "save"}\n')
        with connection.makefile() as answer:
            assert json.loads(answer.readline())["ok"]


@pytest.fixture(scope="module")
def chromium() -> Iterator[Browser]:
    expect.set_options(timeout=30_000)  # how long a page takes is the machine's affair
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=CHROMIUM, args=CHROMIUM_ARGUMENTS)
        yield browser
        browser.close()


@pytest.fixture(scope="module")
def signed_in_context(chromium: Browser, system: RunningSystem) -> Iterator[BrowserContext]:
    """A browser in a time zone far from the cameras."""
    context = chromium.new_context(
        viewport={"width": 1280, "height": 800}, timezone_id="America/New_York"
    )
    given = {"token": system.token}
    assert context.request.post(f"{system.url}/v1/session", data=given).ok
    yield context
    context.close()


@pytest.fixture
def signed_in(signed_in_context: BrowserContext) -> Iterator[Page]:
    """An empty page. All pages are closed afterwards, so that no video plays on in other tests."""
    yield signed_in_context.new_page()
    for page in signed_in_context.pages:
        page.close()
