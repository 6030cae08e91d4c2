"""Writes events into a running Kilocam like an analyst, and times them to its event stream."""

import asyncio
import json
import sys
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager

import httpx
from testlib.running_kilocam import RunningKilocam
from testlib.sample_windows import VERSION, make_contribution, make_result

from kilocam.core import CameraKey
from kilocam.core.data_dir import DataDir
from kilocam.core.database import ControlDatabase, TenantDatabase
from kilocam.core.settings import load_settings
from kilocam.events import WindowWriter
from kilocam.run.installation.installation import MIGRATION_PACKAGES, Installation


@asynccontextmanager
async def databases(it: RunningKilocam) -> AsyncIterator[tuple[ControlDatabase, TenantDatabase]]:
    """Both logins of a running Kilocam."""
    installation = Installation(DataDir(it.data), load_settings(it.config))
    login = installation.shards, installation.database_secrets
    async with (
        ControlDatabase(*login, MIGRATION_PACKAGES) as control,
        TenantDatabase(*login) as database,
    ):
        yield control, database


async def tenant_command(it: RunningKilocam, *arguments: str) -> str:
    """The output of `kilocam tenant …`, which must succeed."""
    process = await asyncio.create_subprocess_exec(
        sys.executable,
        "-m",
        "kilocam",
        "tenant",
        *arguments,
        "--data",
        it.data,
        "--config",
        it.config,
        stdout=asyncio.subprocess.PIPE,
    )
    try:
        async with asyncio.timeout(900):
            output, _ = await process.communicate()
    finally:
        if process.returncode is None:
            process.kill()
    assert process.returncode == 0, arguments
    return output.decode()


async def count_missing(wanted: set[str], found: Callable[[], set[str]]) -> int:
    """Wait up to a minute for all wanted ids."""
    deadline = time.monotonic() + 60
    while (missing := wanted - await asyncio.to_thread(found)) and time.monotonic() < deadline:
        await asyncio.sleep(0.3)
    return len(missing)


class EventProbe:
    """People at the camera `cam0` of one tenant, and one SSE connection that is never renewed."""

    def __init__(self, it: RunningKilocam, database: TenantDatabase, tenant: str) -> None:
        self._it, self._key = it, CameraKey(tenant, "cam0")
        self._writer = WindowWriter(database, VERSION)
        self._is_connected = asyncio.Event()
        self.written: dict[str, float] = {}
        self.received: dict[str, float] = {}
        self.longest_write_s = 0.0

    async def follow(self) -> None:
        """Read the stream until cancelled."""
        url = f"{self._it.url}/v1/events/stream?tenant={self._key.tenant}"
        headers = {"Authorization": f"Bearer {self._it.token}"}
        async with (
            httpx.AsyncClient(timeout=120, trust_env=False) as client,
            client.stream("GET", url, headers=headers) as answer,
        ):
            async for line in answer.raise_for_status().aiter_lines():
                self._is_connected.set()
                if line.startswith("data: "):
                    self.received.setdefault(json.loads(line[6:]).get("id"), time.monotonic())

    async def write(self) -> None:
        """Store one event."""
        await self._is_connected.wait()
        n = -len(self.written)
        contribution = make_contribution(n, n, key=self._key)
        began = self.written[contribution.event_id] = time.monotonic()
        await self._writer.write(make_result(n, contribution, key=self._key))
        self.longest_write_s = max(self.longest_write_s, round(time.monotonic() - began, 2))

    async def count_missed(self) -> int:
        """Events that the stream has not brought."""
        return await count_missing(set(self.written), lambda: set(self.received))

    @property
    def longest_delay_s(self) -> float:
        """From the start of a write to the event's arrival."""
        return round(max(self.received.get(id_, at) - at for id_, at in self.written.items()), 2)


@asynccontextmanager
async def repeating(*actions: Callable[[], Awaitable[object]]) -> AsyncIterator[None]:
    """Run each action five times a second; none is interrupted at the end."""

    async def repeat(action: Callable[[], Awaitable[object]]) -> None:
        while not ended.is_set():
            await action()
            await asyncio.sleep(0.2)

    ended = asyncio.Event()
    async with asyncio.TaskGroup() as group:
        for action in actions:
            group.create_task(repeat(action))
        yield
        ended.set()


@asynccontextmanager
async def following(*probes: EventProbe) -> AsyncIterator[None]:
    """Read the streams of these probes."""
    async with asyncio.TaskGroup() as group:
        tasks = [group.create_task(probe.follow()) for probe in probes]
        yield
        for task in tasks:
            task.cancel()
