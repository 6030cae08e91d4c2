"""Postgres killed, frozen or missing: calls fail within their time limit and recover."""

import asyncio
from collections.abc import AsyncIterator
from dataclasses import replace

import pytest
import pytest_asyncio
from testlib.postgres import Installation, PostgresServer, open_directory, running_postgres
from tests.fakes.sql_injection import run_as_admin

from kilocam.core.database import (
    DatabaseError,
    DatabaseUnavailable,
    PoolLimits,
    RowRejected,
    StatementTimeout,
    TenantDatabase,
)
from kilocam.core.database.errors import DatabaseBusy

pytestmark = pytest.mark.asyncio

QUICK = PoolLimits(free_place_s=0.5, connect_s=0.5, begin_s=0.5, statement_s=1.0, connections=3)
HEALTHY = replace(QUICK, connect_s=10.0, begin_s=10.0)
"""For tests without an outage: on a busy machine, connecting can take over half a second."""
NOTES = """
set role kilocam_owner; set search_path = kilocam;
create table note (tenant text not null, id int not null, primary key (tenant, id));
select kilocam.secure('note'); grant select, insert, delete on note to kilocam_app;
"""


@pytest_asyncio.fixture
async def own() -> AsyncIterator[Installation]:
    """An installation with its own server, which the test may kill."""
    async with running_postgres() as server:
        installation = Installation(server)
        await installation.prepare()
        await run_as_admin(installation, NOTES)
        yield installation


async def note(database: TenantDatabase, number: int) -> None:
    async with database.for_tenant("default") as transaction:
        await transaction.execute("insert into note values ('default', $1)", number)


async def notes(database: TenantDatabase) -> list[int]:
    async with database.for_tenant("default") as transaction:
        return [row["id"] for row in await transaction.fetch("select id from note order by id")]


async def until_available(database: TenantDatabase) -> list[int]:
    async with asyncio.timeout(30):
        while True:
            try:
                return await notes(database)
            except DatabaseUnavailable:
                await asyncio.sleep(0.05)


async def test_no_committed_row_is_lost_when_postgres_is_killed_under_writes(
    own: Installation,
) -> None:
    acknowledged: list[int] = []
    failures = 0
    stop = asyncio.Event()

    async def write(database: TenantDatabase, first: int) -> None:
        nonlocal failures
        number = first
        while not stop.is_set():
            number += 3
            try:
                await note(database, number)
                acknowledged.append(number)
            except DatabaseUnavailable:
                failures += 1
                await asyncio.sleep(0.01)

    async with own.database(QUICK) as database, asyncio.TaskGroup() as group:
        for first in range(3):
            group.create_task(write(database, first))
        for _ in range(3):
            enough = len(acknowledged) + 30
            async with asyncio.timeout(30):
                while len(acknowledged) < enough:
                    await asyncio.sleep(0.005)
            await asyncio.to_thread(own.server.kill)
            await asyncio.to_thread(own.server.start)
            await own.server.serves()
        enough = len(acknowledged) + 30
        async with asyncio.timeout(30):
            while len(acknowledged) < enough:
                await asyncio.sleep(0.005)
        stop.set()
    assert failures > 0
    async with own.database() as database:
        assert set(acknowledged) <= set(await notes(database))


async def test_calls_to_a_frozen_postgres_fail_within_their_deadline_and_recover(
    own: Installation,
) -> None:
    async with own.database(QUICK) as database:
        await until_available(database)
        await note(database, 1)
        own.server.freeze()
        try:
            async with asyncio.timeout(10):
                with pytest.raises(DatabaseUnavailable):
                    await note(database, 2)
                outcomes = await asyncio.gather(
                    *(note(database, 10 + n) for n in range(10)), return_exceptions=True
                )
            assert all(isinstance(outcome, DatabaseUnavailable) for outcome in outcomes)
            assert any("did not answer a moment ago" in str(outcome) for outcome in outcomes)
        finally:
            own.server.thaw()
        assert 1 in await until_available(database)


async def test_a_transaction_caught_by_the_freeze_ends_within_its_deadline(
    own: Installation,
) -> None:
    async with own.database(QUICK) as database:
        await until_available(database)

        async def caught() -> None:
            async with database.for_tenant("default") as transaction:
                await transaction.execute("insert into note values ('default', 1)")
                own.server.freeze()
                await transaction.fetch("select id from note")

        with pytest.raises(DatabaseUnavailable):
            await asyncio.wait_for(caught(), 10)
        own.server.thaw()
        assert await until_available(database) == []


async def test_a_commit_caught_by_the_freeze_ends_within_its_deadline(own: Installation) -> None:
    async with own.database(QUICK) as database:
        await until_available(database)

        async def caught() -> None:
            async with database.for_tenant("default") as transaction:
                await transaction.execute("insert into note values ('default', 1)")
                own.server.freeze()

        with pytest.raises(DatabaseUnavailable):
            await asyncio.wait_for(caught(), 10)
        own.server.thaw()
        await until_available(database)


async def test_process_started_before_postgres_connects_later() -> None:
    with open_directory() as root:
        server = PostgresServer(root)
        installation = Installation(server)
        async with installation.database(QUICK) as database:
            with pytest.raises(DatabaseUnavailable, match="not available"):
                await notes(database)
            await asyncio.to_thread(server.start)
            try:
                await server.serves()
                await installation.prepare()
                await run_as_admin(installation, NOTES)
                assert await until_available(database) == []
            finally:
                await asyncio.to_thread(server.stop)


async def test_transactions_wait_for_connections_up_to_a_limit(
    installation: Installation,
) -> None:
    async with installation.database(HEALTHY) as database:
        await database.placement("default")
        holding = asyncio.Event()
        all_hold = asyncio.Barrier(4)

        async def hold() -> None:
            async with database.for_tenant("default"):
                await all_hold.wait()
                await holding.wait()

        holders = [asyncio.create_task(hold()) for _ in range(3)]
        await asyncio.wait_for(all_hold.wait(), 10)
        with pytest.raises(DatabaseBusy, match="3 connections"):
            async with database.for_tenant("default"):
                pass
        holding.set()
        await asyncio.gather(*holders)
        async with database.for_tenant("default") as transaction:
            assert await transaction.fetchval("select 1") == 1


async def test_slow_statement_is_cancelled_by_the_server(
    installation: Installation,
) -> None:
    async with installation.database(HEALTHY) as database:
        with pytest.raises(StatementTimeout):
            async with database.for_tenant("default") as transaction:
                await transaction.fetch("select pg_sleep(30)")
        async with database.for_tenant("default") as transaction:
            assert await transaction.fetchval("select 1") == 1


async def test_cancelled_transaction_is_rolled_back(installation: Installation) -> None:
    await run_as_admin(installation, NOTES)
    async with installation.database(HEALTHY) as database:
        await database.placement("default")
        inside = asyncio.Event()

        async def slow() -> None:
            async with database.for_tenant("default") as transaction:
                await transaction.execute("insert into note values ('default', 1)")
                inside.set()
                await transaction.fetch("select pg_sleep(0.9)")

        for _ in range(5):
            inside.clear()
            task = asyncio.create_task(slow())
            await inside.wait()
            task.cancel()
            with pytest.raises(asyncio.CancelledError):
                await task
        assert await notes(database) == []


async def test_ignored_error_in_a_transaction_fails_the_commit(
    installation: Installation,
) -> None:
    async with installation.database() as database:

        async def passed_over() -> None:
            async with database.for_tenant("default") as transaction:
                with pytest.raises(RowRejected):
                    await transaction.fetch("select 'x'::text::int")

        with pytest.raises(DatabaseError, match="nothing was stored"):
            await passed_over()


async def test_misuse_is_not_reported_as_an_outage(installation: Installation) -> None:
    async with installation.database() as database:
        for statement, arguments, kind in (
            ("select $1::int", ("x",), RowRejected),
            ("select $1::int", (), DatabaseError),
            ("selekt", (), DatabaseError),
        ):
            with pytest.raises(DatabaseError) as caught:
                async with database.for_tenant("default") as transaction:
                    await transaction.fetch(statement, *arguments)
            assert type(caught.value) is kind


async def test_patient_pool_grows_only_for_callers_that_have_waited(own: Installation) -> None:
    async def servers(grow_after_s, together):
        barrier = asyncio.Barrier(together)

        async def server():
            async with database.for_tenant("default") as transaction:
                await barrier.wait()
                return (await transaction.fetch("select pg_backend_pid() as pid"))[0]["pid"]

        async with own.database(PoolLimits(grow_after_s=grow_after_s)) as database:
            return set(await asyncio.wait_for(asyncio.gather(*(server() for _ in range(6))), 60))

    assert len(await servers(60, together=2)) == 2
    assert len(await servers(0.01, together=6)) == 6
