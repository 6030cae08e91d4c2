"""The Kilocam that the tests of the page share, with simulated cameras and a stored hour."""

import asyncio
import json
import socket
import time
from collections.abc import Callable, Coroutine, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import Any
from urllib.error import HTTPError
from urllib.request import Request

from testlib.footage import Change, FootageSpec, Loss, Outage, Truth, store_footage
from testlib.http_calls import urlopen
from testlib.page_user import BOOT_S, REFUSED, KilocamProcess
from testlib.postgres import open_directory
from testlib.process_tree import ProcessTree
from testlib.recorder_harness import simulated_cameras

from kilocam.analysis import Contribution, TimedBox, WindowResult, event_id
from kilocam.cameras.simulate import CameraGroup, Ledger
from kilocam.core import CameraKey, Window
from kilocam.core.bus import StreamPosition
from kilocam.core.data_dir import DataDir
from kilocam.core.database import TenantDatabase
from kilocam.core.settings import Settings
from kilocam.events import WindowWriter
from kilocam.fleet import CameraInput, Fleet, Keyring, Role
from kilocam.media.codecs import PatternSpec
from kilocam.run.installation.installation import Installation

CAMERA_COUNT = 4
ROUTE_CAMERAS = tuple(CameraKey("depot", each) for each in ("gate", "hall", "dock"))
"""They have footage of the first 40 seconds of the stored hour."""
_PATTERN = PatternSpec(width=320, height=180, fps=4, key_interval_s=0.5)
"""The browser paints each picture with the CPU, and each live view waits for a key frame."""
_HOUR_AGO_S = 3 * 3600


@dataclass(frozen=True)
class StoredHour:
    """A camera of which an hour was stored before the start."""

    key: CameraKey
    truth: Truth


@dataclass(frozen=True)
class RunningServer:
    """A Kilocam, and ways into its database."""

    url: str
    data: Path

    @property
    def token(self) -> str:
        """The administrator's."""
        return (self.data / "admin-token").read_text().strip()

    def write[T](self, work: Callable[[TenantDatabase, Keyring], Coroutine[Any, Any, T]]) -> T:
        """Do something with the database of this Kilocam, as a process beside it."""
        installation = Installation(DataDir(self.data), Settings())

        async def opened() -> T:
            secrets = installation.database_secrets
            async with TenantDatabase(installation.shards, secrets) as database:
                return await work(database, installation.keyring)

        with ThreadPoolExecutor(1) as apart:  # this thread's loop is the browser's
            return apart.submit(asyncio.run, opened()).result()

    def set_cameras(self, tenant: str, cameras: Sequence[CameraInput]) -> str:
        """Give another tenant these cameras; returns a viewer's token. Other tests see none."""

        async def declare(database: TenantDatabase, keyring: Keyring) -> str:
            fleet = Fleet(database, keyring)
            await fleet.ensure_tenant(tenant, actor="test")
            await fleet.set_declared_cameras(tenant, cameras, actor="test")
            return (await fleet.tokens.create(tenant, Role.VIEWER, actor="test")).secret

        return self.write(declare)

    def remove_users(self) -> None:
        """Remove the users of all tenants: with a user, the page asks for name and password."""
        if not self._call("GET", "/v1/session/options")["has_users"]:
            return
        for tenant in self.write(lambda database, keyring: Fleet(database, keyring).tenant_ids()):
            for user in self._call("GET", f"/v1/users?tenant={tenant}")["items"]:
                self._call("DELETE", f"/v1/users/{user['id']}?tenant={tenant}")

    def _call(self, method: str, path: str) -> Any:
        headers = {"Authorization": f"Bearer {self.token}"}
        with urlopen(Request(self.url + path, headers=headers, method=method)) as answer:
            return json.loads(answer.read() or "null")


@dataclass(frozen=True)
class RunningSystem(RunningServer):
    """The shared Kilocam, and the truth about what its cameras show."""

    ledger: Ledger
    hour: StoredHour
    timezone: str
    processes: ProcessTree

    @contextmanager
    def frozen_database(self) -> Iterator[None]:
        """It stays frozen, though the supervisor replaces it; afterwards it answers again."""
        with self.processes.frozen("postgres"):
            yield
        self.processes.wait_ready("postgres")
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
                time.sleep(0.1)


@contextmanager
def running_system() -> Iterator[RunningSystem]:
    """It has no analyst: the tests write their events."""
    with open_directory() as folder, ExitStack() as stack:
        control, config, data = folder / "control", folder / "kilocam.toml", folder / "data"
        hour = _store_hour(data / "footage")
        group = CameraGroup(count=CAMERA_COUNT, source=_PATTERN)
        cameras = stack.enter_context(simulated_cameras([group], folder, control=control))
        urls = {f"cam-{n}": cameras.url(n) for n in range(CAMERA_COUNT)} | {"refused": REFUSED}
        timezone = f"Etc/GMT{datetime.now(UTC).hour - 12:+d}"  # noon there: no test meets midnight
        config.write_text(
            f'[site]\ntimezone = "{timezone}"\n'
            '[storage]\nkeep = "99999d"\n'  # no promise, so no warning on a small disk
            + "".join(f'[[camera]]\nid = "{id_}"\nurl = "{url}"\n' for id_, url in urls.items())
        )
        kilocam = KilocamProcess(
            [
                "up",
                "--config",
                str(config),
                "--data",
                str(data),
                "--http",
                "127.0.0.1:0",
                "--roles",
                "recorder,control,api",
            ],
            folder / "up.log",
        )
        stack.callback(kilocam.stop)
        url = kilocam.wait_line(r"^ready (\S+)")
        _save_ledger(control)
        ledger = Ledger.load(folder / "ledger.jsonl")
        yield RunningSystem(url, data, ledger, hour, timezone, ProcessTree(data, folder / "up.log"))


def _store_hour(path: Path) -> StoredHour:
    """B-frames, a picture of another size, lost packets, gaps."""
    path.mkdir(parents=True)
    path.parent.chmod(0o755)
    spec = FootageSpec(
        key=CameraKey("default", "hour"),
        start_us=(int(time.time()) - _HOUR_AGO_S) * 1_000_000,
        seconds=3600,
        b_frames=2,
        changes=(Change(at_s=1320),),
        losses=tuple(Loss(at_s=at_s) for at_s in (301, 905.3, 2402.1, 3001)),
        outages=(Outage(from_s=1200, to_s=1290), Outage(from_s=2700, to_s=2705)),
    )
    others = (FootageSpec(key=key, start_us=spec.start_us, seconds=40) for key in ROUTE_CAMERAS)
    truth, *_ = store_footage(path, spec, *others)
    return StoredHour(spec.key, truth)


def _save_ledger(control: Path) -> None:
    with socket.socket(socket.AF_UNIX) as connection:
        connection.settimeout(20)
        connection.connect(str(control))
        connection.sendall(b'{"do": "save"}\n')
        with connection.makefile() as answer:
            assert json.loads(answer.readline())["ok"]


def see(system: RunningSystem, label: str, at_us: int) -> None:
    """Store an event of two seconds in the stored hour.

    Events stay, so each test has labels and times of its own, and looks only at those.
    """
    key = system.hour.key
    box = TimedBox(at_us=at_us + 1_000_000, box=(0.25, 0.25, 0.25, 0.5), score=0.9)
    event = event_id(key, at_us, 0)
    seen = Contribution(event_id=event, opens=True, label=label, still=False, boxes=(box,))
    result = WindowResult(
        window=Window(
            tenant=key.tenant, camera=key.camera, start_us=at_us, end_us=at_us + 2_000_000
        ),
        version="test",
        partition=key.partition,
        position=StreamPosition(7, at_us),
        looked_us=at_us,
        objects=(seen,),
        changed=None,
        stages={},
    )
    system.write(lambda database, _: WindowWriter(database, "test").write(result))


def numbers_near(system: RunningSystem, at_us: int, within_us: int) -> set[int]:
    """Pictures of the stored hour around a moment."""
    shots = system.hour.truth.shots
    return {shot.number for shot in shots if abs(shot.wall_us - at_us) <= within_us}
