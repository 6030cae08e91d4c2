"""External servers: behind a pooler, and with extensions in another schema."""

import sys
from typing import Any, override

import asyncpg
import pytest
from testlib.clock import FakeClock
from testlib.postgres import SECRETS, Installation, PostgresServer
from tests.fakes.pooler import pooler

from kilocam.core.database import ADMIN, DatabaseUnavailable, LongTransactionCheck, bootstrap

pytestmark = pytest.mark.asyncio


class PooledInstallation(Installation):
    """An installation that reaches its database through a pooler."""

    def __init__(self, server: PostgresServer, port: int) -> None:
        self._port = port
        super().__init__(server)

    @override
    def url(self, role: str) -> str:
        return f"postgresql://{role}:{SECRETS.password(role)}@127.0.0.1:{self._port}/{self.name}"


async def test_pooler_in_session_mode_works(
    postgres: PostgresServer,
) -> None:
    async with pooler(postgres.engine.socket_directory / ".s.PGSQL.5432") as port:
        installation = PooledInstallation(postgres, port)
        await installation.migrate()
        async with (
            installation.database() as database,
            database.for_tenant("default") as transaction,
        ):
            assert await transaction.fetchval("show statement_timeout") == "1min"


async def test_pooler_in_transaction_mode_is_refused(
    installation: Installation, monkeypatch: pytest.MonkeyPatch
) -> None:
    url = installation.url(ADMIN)
    session: asyncpg.Connection[Any] = await asyncpg.connect(url)  # `Any`: its rows

    async def shared(_: str) -> asyncpg.Connection[Any]:
        return session

    monkeypatch.setattr(sys.modules[bootstrap.__module__], "_connect", shared)
    with pytest.raises(DatabaseUnavailable, match="transaction mode"):
        await bootstrap(url, SECRETS)


async def test_long_transaction_of_another_program_is_reported(
    postgres: PostgresServer, installation: Installation
) -> None:
    clock = FakeClock()
    other = await asyncpg.connect(
        postgres.url(ADMIN, "postgres"), server_settings={"application_name": "payroll"}
    )
    async with installation.control() as control, installation.database() as database:
        held_up = LongTransactionCheck(control, clock=clock)
        async with other.transaction():
            await other.execute("select pg_current_xact_id()")
            for _ in range(4):
                await database.place_tenant("another")
                await held_up.check()
                clock.advance(10_000_000)
            assert "payroll" in held_up.problem
        await other.close()
        await database.place_tenant("one-more")
        await held_up.check()
        assert held_up.problem == ""


@pytest.mark.parametrize("schema", ["extensions", "somewhere"])
async def test_extensions_in_another_schema_are_found(
    postgres: PostgresServer, schema: str
) -> None:
    installation = Installation(postgres)
    first = await asyncpg.connect(postgres.url(ADMIN, "postgres"))
    await first.execute(f"create database {installation.name}")
    await first.close()
    owner = await asyncpg.connect(installation.url(ADMIN))
    await owner.execute(f"create schema {schema}; create extension vector schema {schema}")
    await owner.close()
    await installation.migrate()
    async with (
        installation.database() as database,
        database.for_tenant("default") as transaction,
    ):
        distance = "select '[1,0]'::halfvec <=> '[1,0]'::halfvec"
        assert await transaction.fetchval(distance) == 0
