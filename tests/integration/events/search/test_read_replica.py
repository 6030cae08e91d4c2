"""Searches and lists on a streaming replica."""

import asyncio
import subprocess
from dataclasses import replace
from datetime import UTC

import pytest
from testlib.postgres import Installation, PostgresServer, open_directory, running_postgres
from testlib.sample_windows import T0, VERSION, make_contribution, make_result
from tests.fakes.sql_injection import run_as_admin

from kilocam.core.database import ADMIN, repeat_on_primary
from kilocam.events import EventFilter, EventQueries, WindowWriter
from kilocam.events.reports.digest.daily_digest import DigestService

pytestmark = pytest.mark.asyncio


async def is_on_replica(database):
    async with database.for_reading("default") as transaction:
        return await transaction.fetchval("select pg_is_in_recovery()")


async def until_on_replica(database):
    async with asyncio.timeout(60):
        while not await is_on_replica(database):
            await asyncio.sleep(0.05)


def start_replica(primary, root):
    url = primary.url(ADMIN, "postgres")
    replica = PostgresServer(root, *primary.options, "-c", f"primary_conninfo={url}")
    primary.stop()
    subprocess.run(["cp", "-a", primary.engine.cluster.parent, root / "postgres"], check=True)
    (replica.engine.cluster / "standby.signal").touch()
    primary.start()
    replica.start()
    return replica


async def test_server_that_is_no_replica_is_not_read(installation, caplog):
    installation.shards = (replace(installation.shards[0], read_url=installation.url(ADMIN)),)
    async with installation.database() as database:
        assert not await is_on_replica(database)
        assert not await is_on_replica(database)
    assert caplog.text.count("no streaming replica") == 1


@pytest.mark.full
async def test_replica_serves_reads_only_while_it_is_up_to_date(env, caplog):
    async with running_postgres() as primary:
        home = Installation(primary, env.installation.migrations)
        await home.prepare(partitions=True)
        with open_directory() as root:
            standby = Installation(await asyncio.to_thread(start_replica, primary, root))
            standby.name = home.name
            home.shards = (replace(home.shards[0], read_url=standby.url(ADMIN)),)
            try:
                await asyncio.gather(primary.serves(), standby.server.serves())
                async with home.database() as database:
                    await read_through_trouble(database, standby, caplog)
            finally:
                standby.server.discard()


async def read_through_trouble(database, standby, caplog):
    queries, writer = EventQueries(database), WindowWriter(database, VERSION)

    async def write_and_read(count):
        await writer.write(make_result(count, make_contribution(count, count)))
        assert len((await queries.events("default", EventFilter())).items) == count
        answer = await queries.search("default", "person", EventFilter())
        assert len(answer.found) == count
        await queries.facets("default", answer)
        await queries.search("default", "persn", EventFilter())
        await DigestService(database, UTC).count_events("default", EventFilter(), [T0, T0 + 1])

    for count in (1, 2, 3):
        await until_on_replica(database)
        await write_and_read(count)
    await run_as_admin(standby, "select pg_wal_replay_pause()")
    await write_and_read(4)
    assert not await is_on_replica(database)
    await run_as_admin(standby, "select pg_wal_replay_resume()")
    assert "read_url" not in caplog.text

    @repeat_on_primary
    async def read_while_it_dies():
        async with database.for_reading("default") as transaction:
            if await transaction.fetchval("select pg_is_in_recovery()"):
                standby.server.discard()
            return await transaction.fetchval("select count(*) from event")

    async with asyncio.timeout(60):
        while "read_url" not in caplog.text:
            assert await read_while_it_dies() == 4
    await write_and_read(5)
