"""Databases with content that is slow to store. It is stored once, and each test gets a copy."""

from collections.abc import Awaitable, Callable, Sequence

import asyncpg
from testlib.postgres import _COPY_PRIVILEGES, Installation, PostgresServer
from tests.fakes.encoded_footage import T0

from kilocam.core.database import ADMIN, MigrationPackage
from kilocam.events import create_partitions


async def filled_installation(
    server: PostgresServer,
    migrations: Sequence[MigrationPackage],
    fill: Callable[[Installation], Awaitable[None]],
    *,
    partitions: bool = False,
) -> Installation:
    """A new database as `fill` leaves a prepared one. `fill` must close its connections."""
    kind = (*migrations, partitions, fill)
    if kind not in server.templates:
        first = Installation(server, migrations)
        await first.prepare(partitions=partitions)
        await fill(first)
        server.copies.remove(first.name)  # so it outlives the test
        server.templates[kind] = first.name
    copy, template = Installation(server, migrations), server.templates[kind]
    server.copies.append(copy.name)
    connection = await asyncpg.connect(server.url(ADMIN, "postgres"))
    try:
        await connection.execute(
            f"create database {copy.name} template {template} strategy file_copy"
        )
        await connection.execute(_COPY_PRIVILEGES, copy.name, template)
    finally:
        await connection.close()
    return copy


async def create_footage_days(installation: Installation) -> None:
    """Create the partitions for the time of `encoded_footage`."""
    async with installation.control() as control:
        await create_partitions(control, T0)
