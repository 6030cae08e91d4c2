"""The outage of one database, without the cost of a server of its own."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

import asyncpg
from testlib.postgres import Installation

from kilocam.core.database import ADMIN

_END_SESSIONS = "select pg_terminate_backend(pid, 30000) from pg_stat_activity where datname = $1"


@asynccontextmanager
async def refusing_connections(shard: Installation) -> AsyncIterator[None]:
    """End the sessions of a database, and refuse new ones of Kilocam's roles."""
    admin = await asyncpg.connect(shard.server.url(ADMIN, "postgres"))
    try:
        await admin.execute(f"alter database {shard.name} connection limit 0")
        await admin.execute(_END_SESSIONS, shard.name)
        yield
        await admin.execute(f"alter database {shard.name} connection limit -1")
    finally:
        await admin.close()
