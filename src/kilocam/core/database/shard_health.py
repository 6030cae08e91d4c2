"""Problems of shards and replicas, for `kilocam doctor`, the page Health and the metrics."""

import asyncio
from typing import Any

import asyncpg

from kilocam.core.database.credentials import APP, DatabaseSecrets, redact_url, with_login
from kilocam.core.database.error_mapping import map_driver_errors
from kilocam.core.database.errors import DatabaseError
from kilocam.core.database.named_queries import load_queries
from kilocam.core.database.shard_survey import ShardState
from kilocam.core.database.tenant_placement import Shard
from kilocam.core.units import format_size

_SQL = load_queries("kilocam.core.database")
_ANSWER_S = 10.0


def shard_problem(state: ShardState) -> str:
    """What is wrong with a shard and what to do, in one line; empty if nothing is."""
    if state.problem or not state.is_full:
        return state.problem
    return (
        f"database shard {state.name!r} is full with {format_size(state.size_bytes)}, and takes no "
        "tenants: raise its max_bytes, or move a tenant away"
    )


async def check_replica(shard: Shard, secrets: DatabaseSecrets) -> None:
    """Raise `DatabaseError` unless `read_url` is a standby of this shard."""
    url, where = with_login(shard.read_url, APP, secrets.password(APP)), redact_url(shard.read_url)
    with map_driver_errors(where):
        async with asyncio.timeout(_ANSWER_S):
            connection: asyncpg.Connection[Any] = await asyncpg.connect(url)
            try:
                position = await connection.fetchval(_SQL["replayed_position"], shard.name)
                is_streaming = await connection.fetchval(
                    "select count(*) from pg_stat_wal_receiver"
                )
            finally:
                connection.terminate()
    if position is None:
        raise DatabaseError(f"{where} is no standby of this shard: correct read_url")
    if not is_streaming:
        raise DatabaseError(f"{where} does not follow its primary: see the log of that server")
