"""The state of all shards, and the choice of one for a new tenant."""

import asyncio
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from kilocam.core import ConfigError, SystemClock
from kilocam.core.database.errors import DatabaseError, TenantUnavailable
from kilocam.core.database.named_queries import load_queries
from kilocam.core.database.pool import Pool
from kilocam.core.database.tenant_placement import HOME, Shard, check_shard_name
from kilocam.core.database.upgrade_wait import UpgradeWait

_SQL = load_queries("kilocam.core.database")
_SIZE_STEP_BYTES = 1_000_000_000
"""Within a step the number of tenants decides, as new tenants have no size yet."""


@dataclass(slots=True, kw_only=True)
class ShardState:
    """What a survey found out about one shard."""

    name: str
    is_open: bool = True
    max_bytes: int | None = None
    problem: str = ""
    """Why it cannot take a tenant, in one line; empty also if it is only closed or full."""
    is_reachable: bool = False
    is_current: bool = False
    has_pgvector: bool = False
    size_bytes: int = 0
    tenant_count: int = 0

    @property
    def is_full(self) -> bool:
        """Whether it has reached `max_bytes`."""
        return self.max_bytes is not None and self.size_bytes >= self.max_bytes


async def survey_shards(pools: Mapping[Shard, Pool]) -> list[ShardState]:
    """Ask all shards at once; the home shard is the first."""
    counts: dict[str, int] = {}
    states = await asyncio.gather(*(_survey(*each, counts) for each in pools.items()))
    for state in states:
        state.tenant_count = counts.get(state.name, 0)
        if (
            not (state.problem or states[0].problem)
            and state.has_pgvector != states[0].has_pgvector
        ):
            state.problem = (
                f"database shard {state.name!r} {'has' if state.has_pgvector else 'lacks'} "
                "pgvector, unlike home, so it takes no tenants: give it a new, empty database on a "
                "server with the same extensions"
            )
    return states


async def _survey(shard: Shard, pool: Pool, counts: dict[str, int]) -> ShardState:
    state = ShardState(name=shard.name, is_open=shard.is_open, max_bytes=shard.max_bytes)
    try:
        state.is_current = await UpgradeWait(shard.migrations, SystemClock()).has_migrations(pool)
        async with pool.transaction({}) as transaction:
            [row] = await transaction.fetch(_SQL["shard_state"])
            state.size_bytes, state.has_pgvector = row.values()
            state.is_reachable = True
            if not state.is_current:
                state.problem = (
                    f"database shard {shard.name!r} has the tables of an older version: run this "
                    "version of Kilocam with the role control and this shard in its settings"
                )
                return state
            check_shard_name(shard.name, await transaction.fetchval(_SQL["shard_name"]))
            for row in await transaction.fetch(_SQL["tenant_counts"]) if shard.name == HOME else ():
                counts[row["shard"]] = row["count"]
    except ConfigError as error:
        state.problem = str(error)
    except DatabaseError as error:
        state.problem = f"shard {shard.name!r}: {error}"
    return state


def choose_shard(states: Sequence[ShardState], named: str | None) -> str:
    """The shard `named`, even if it is closed; else the emptiest open one. See `place_tenant`."""
    wanted = [each for each in states if (each.name == named if named else each.is_open)]
    if usable := [each for each in wanted if not (each.problem or each.is_full)]:
        return min(usable, key=lambda s: (s.size_bytes // _SIZE_STEP_BYTES, s.tenant_count)).name
    if problem := next((each.problem for each in wanted if each.problem), ""):
        raise TenantUnavailable(problem)
    if named and not wanted:
        names = ", ".join(each.name for each in states)
        raise ConfigError(f"there is no database shard {named!r}: choose one of {names}")
    which = f"database shard {named!r} is" if named else "all database shards are closed or"
    raise ConfigError(f"{which} full: raise max_bytes, or add an open [[database.shard]]")
