"""Between the start of a new release and the migrations of its control role."""

import asyncio
from dataclasses import replace

import asyncpg
import pytest
from testlib.clock import FakeClock
from testlib.postgres import MIGRATIONS, PATIENT, SECRETS

from kilocam.core.data_dir import DataDir
from kilocam.core.database import (
    ADMIN,
    DatabaseError,
    DatabaseUnavailable,
    TenantDatabase,
    last_migrations,
)
from kilocam.core.settings import Settings
from kilocam.run.installation.installation import Installation

pytestmark = pytest.mark.asyncio
UNDO = """
  drop function kilocam.applied_migrations;
  delete from kilocam.migration where name = 'migration_state';
"""
NEW_STATEMENT = "select count(*) > 0 from applied_migrations()"


async def as_superuser(installation, sql):
    connection = await asyncpg.connect(installation.url(ADMIN))
    try:
        await connection.execute(sql)
    finally:
        await connection.close()


def new_release(installation, clock, migrations):
    shards = (replace(installation.shards[0], migrations=migrations),)
    return TenantDatabase(shards, SECRETS, limits=PATIENT, clock=clock)


async def ask(database, sql):
    async with database.for_tenant("default") as transaction:
        return await transaction.fetchval(sql)


class WatchedClock(FakeClock):
    """Stands still, and tells when a transaction has begun to wait."""

    def __init__(self):
        super().__init__()
        self.was_read = asyncio.Event()

    def monotonic_us(self):
        self.was_read.set()
        return super().monotonic_us()


async def test_transaction_waits_for_the_migrations(installation):
    await as_superuser(installation, UNDO)
    clock = WatchedClock()
    async with new_release(installation, clock, last_migrations(MIGRATIONS)) as database:
        asking = asyncio.create_task(ask(database, NEW_STATEMENT))
        await clock.was_read.wait()
        await installation.migrate()
        assert await asking
        with pytest.raises(DatabaseError) as raised:  # a mistake is no outage
            await ask(database, "select no_such_column from camera")
        assert not isinstance(raised.value, DatabaseUnavailable)


async def test_without_control_only_new_statements_count_as_an_outage(installation):
    clock = WatchedClock()
    async with new_release(installation, clock, (("fleet", 9999),)) as database:
        asking = asyncio.create_task(ask(database, "select count(*) from camera"))
        await clock.was_read.wait()
        clock.advance(60_000_000)
        assert await asking == 0
        for statement in ("select new from camera", "table new", "table footage_key"):
            with pytest.raises(DatabaseUnavailable, match="not upgraded"):
                await ask(database, statement)
        assert await ask(database, "select count(*) from camera") == 0


async def test_table_that_changes_under_a_running_process_counts_as_an_outage(installation):
    async with installation.database() as database:
        await ask(database, "select * from camera")
        await as_superuser(installation, "alter table kilocam.camera add column new int")
        with pytest.raises(DatabaseUnavailable, match="upgrade"):
            await ask(database, "select * from camera")


async def test_roles_wait_for_the_migrations_of_all_packages(tmp_path):
    settings = Settings(database={"url": "postgresql://db.invalid/kilocam"})
    [shard] = Installation(DataDir(tmp_path), settings).shards
    assert dict(shard.migrations).keys() >= {"database", "fleet", "insight", "streams"}
