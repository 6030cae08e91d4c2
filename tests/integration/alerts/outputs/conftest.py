"""Outputs with events in a new, real database."""

import asyncio
import random
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass

import pytest_asyncio
from testlib.postgres import Installation, PostgresServer
from testlib.sample_windows import VERSION, make_contribution, make_result

from kilocam.alerts.outputs import Delivery, Output, OutputCursorStore
from kilocam.alerts.outputs.sources import EventChangeSource
from kilocam.core import CameraKey, SystemClock
from kilocam.core.database import ADMIN, TenantDatabase
from kilocam.events import EventQueries, WindowWriter
from kilocam.run.installation.installation import MIGRATION_PACKAGES


@dataclass(frozen=True)
class OutputsFixture:
    database: TenantDatabase
    windows: WindowWriter
    insight: EventQueries
    url: str

    async def happens(self, first: int, many: int, camera: str = "gate", **more: str) -> None:
        """Write `many` events of a camera in windows from `first` on; each is extended once."""
        key = CameraKey("default", camera)
        for n in range(first, first + many):
            opened = make_contribution(n, n, key=key, label=more.get("label", "person"))
            await self.windows.write(make_result(n, opened, key=key))
            if n % 3 == 0:
                later = make_contribution(
                    n, n + 1, key=key, ordinal=0, label=more.get("label", "person")
                )
                after = make_contribution(n + 1, n + 1, key=key)
                await self.windows.write(make_result(n + 1, later, after, key=key))

    async def withdraw(self, number: int, camera: str = "gate") -> None:
        """Write a window again without its events."""
        key = CameraKey("default", camera)
        await self.windows.write(make_result(number, key=key))

    def delivery(
        self, receiver: Output, *, name: str = "out", classes: Sequence[str] = ()
    ) -> Delivery:
        """An output of all events, created like in the role."""
        return Delivery(
            name,
            EventChangeSource(self.insight, "default", tuple(classes)),
            OutputCursorStore(self.database, "default", name),
            receiver,
            begins="all",
            clock=SystemClock(),
            rng=random.Random(3),
            sleep=_briefly,
        )

    async def place(self, name: str = "out") -> str:
        place = await OutputCursorStore(self.database, "default", name).now()
        return place.at if place else ""


async def _briefly(seconds: float) -> None:
    """Shorten pauses: other tests check them."""
    await asyncio.sleep(min(seconds, 0.05))


@asynccontextmanager
async def running(delivery: Delivery) -> AsyncIterator[None]:
    """Run a delivery until the end of the block."""
    task = asyncio.create_task(delivery.run())
    try:
        yield
    finally:
        task.cancel()
        await asyncio.wait([task])


async def until(condition: Callable[[], bool], seconds: float = 60.0) -> None:
    async with asyncio.timeout(seconds):
        while not condition():
            await asyncio.sleep(0.02)


async def caught_up(env: OutputsFixture, delivery: Delivery, name: str = "out") -> None:
    """Wait until all current events are acknowledged."""
    source = EventChangeSource(env.insight, "default")
    async with asyncio.timeout(60):
        while True:
            batch = await source.read(await env.place(name), 1)
            if not batch.items and (await env.place(name) or delivery.delivered):
                return
            await asyncio.sleep(0.05)


@pytest_asyncio.fixture
async def env(postgres: PostgresServer) -> AsyncIterator[OutputsFixture]:
    installation = Installation(postgres, MIGRATION_PACKAGES)
    await installation.prepare(partitions=True)
    async with installation.database() as database:
        yield OutputsFixture(
            database,
            WindowWriter(database, VERSION),
            EventQueries(database),
            installation.url(ADMIN),
        )
