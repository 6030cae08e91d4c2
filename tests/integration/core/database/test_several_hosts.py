"""An address with several hosts leads to the primary."""

import asyncio
import socket
from collections.abc import AsyncIterator
from urllib.parse import quote

import asyncpg
import pytest
import pytest_asyncio
from testlib.postgres import SECRETS, Installation, PostgresServer, running_postgres

from kilocam.core.database import (
    ADMIN,
    DatabaseUnavailable,
    LoginRefused,
    PoolLimits,
    Shard,
    TenantDatabase,
)
from kilocam.core.database.pool import connect

pytestmark = pytest.mark.asyncio
LIMITS = PoolLimits(connect_s=60)


def host(server: PostgresServer) -> str:
    return quote(str(server.engine.socket_directory), safe="")


def url(*hosts: str, password: str = SECRETS.password(ADMIN), name: str = "postgres") -> str:
    return f"postgresql://{ADMIN}:{password}@{','.join(hosts)}/{name}"


@pytest_asyncio.fixture
async def standby() -> AsyncIterator[PostgresServer]:
    async with running_postgres() as server:
        await asyncio.to_thread(server.stop)
        (server.log.parent / "postgres/cluster/standby.signal").touch()
        await asyncio.to_thread(server.start)
        await server.serves()
        yield server


async def test_silent_host_and_standby_are_passed_over(
    postgres: PostgresServer, standby: PostgresServer
) -> None:
    with socket.create_server(("127.0.0.1", 0)) as silent:
        dead = f"127.0.0.1:{silent.getsockname()[1]}"
        connection = await connect(url(dead, host(standby), host(postgres)), "test", LIMITS)
        assert not await connection.fetchval("select pg_is_in_recovery()")
        connection.terminate()
        with pytest.raises(LoginRefused):
            await connect(url(dead, host(postgres), password="wrong"), "test", LIMITS)
    with pytest.raises(DatabaseUnavailable, match="a standby"):
        await connect(url(dead, host(standby)), "test", LIMITS)


async def test_change_on_a_read_only_server_waits_like_an_outage(
    installation: Installation,
) -> None:
    admin = await asyncpg.connect(installation.url(ADMIN))
    await admin.execute(f"alter database {installation.name} set default_transaction_read_only=on")
    await admin.close()
    async with TenantDatabase((Shard(url=installation.url(ADMIN)),), SECRETS, limits=LIMITS) as it:
        with pytest.raises(DatabaseUnavailable, match="primary"):
            await it.place_tenant("other")
