"""A new database with partitions for events."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass

import pytest_asyncio
from testlib.postgres import Installation, PostgresServer
from testlib.sample_windows import VERSION

from kilocam.core.database import ControlDatabase, TenantDatabase
from kilocam.events import EventQueries, WindowWriter, continue_change_numbers
from kilocam.run.installation.installation import (
    EVENTS_MIGRATIONS,
    FLEET_MIGRATIONS,
    NOTIFICATIONS_MIGRATIONS,
)

MIGRATIONS = (FLEET_MIGRATIONS, EVENTS_MIGRATIONS, NOTIFICATIONS_MIGRATIONS)


@dataclass(frozen=True)
class EventsFixture:
    installation: Installation
    database: TenantDatabase
    control: ControlDatabase
    windows: WindowWriter
    queries: EventQueries


@pytest_asyncio.fixture
async def env(postgres: PostgresServer) -> AsyncIterator[EventsFixture]:
    """Tenants `default` and `other`."""
    installation = Installation(postgres, MIGRATIONS)
    await installation.prepare(partitions=True)
    async with open_events(installation) as opened:
        yield opened


@asynccontextmanager
async def open_events(installation: Installation) -> AsyncIterator[EventsFixture]:
    async with installation.database() as database, installation.control() as control:
        await database.place_tenant("other")
        await continue_change_numbers(control)
        yield EventsFixture(
            installation=installation,
            database=database,
            control=control,
            windows=WindowWriter(database, VERSION),
            queries=EventQueries(database),
        )
