"""Fills and compares the rows of tenants, without the code that moves them."""

from kilocam.core.database import ControlDatabase, SchemaLocation

_WINDOWS = """
  insert into window_state (tenant, camera, start, ends, version, outcome, partition, queue_epoch,
                            queue_sequence, stages)
  select $1, 'old' || n % 100, at, at + '2 s', '1', 'quiet', 1, 1, n, '{"motion": [1, 0, 9]}'
  from generate_series(1, $2) n, lateral (select $3::timestamptz + n * interval '10 ms') t(at)
"""
_TABLES = """
  select array_agg(relname::text) from pg_class where relrowsecurity and relkind = 'r'
    and relname not in ('directory', 'outbox', 'footage_key', 'erased_tenant') and relname like $1
"""
_CHECKSUM = """
  select '{0}' as name, count(*), sum(('x' || left(md5(t::text), 15))::bit(60)::bigint) from {0} t
  where tenant = $1 having count(*) > 0
"""


async def seed_windows(control: ControlDatabase, tenant: str, count: int, from_us: int) -> None:
    """Store windows at home, 100 a second; the partitions must exist."""
    async with control.session(SchemaLocation(), statement_s=600) as session:
        await session.execute(_WINDOWS, tenant, count, from_us)


async def checksums(
    control: ControlDatabase, shard: str, tenant: str, like: str = "%"
) -> dict[str, tuple[int, int]]:
    """Number and hash of the tenant's rows, for each table that has any."""
    async with control.session(SchemaLocation(shard=shard), statement_s=600) as session:
        tables = await session.fetchval(_TABLES, like)
        rows = await session.fetch("union all".join(map(_CHECKSUM.format, tables)), tenant)
    return {row["name"]: (row["count"], int(row["sum"])) for row in rows}


async def advance_change_numbers(control: ControlDatabase) -> None:
    """Put the home shard 10^10 numbers ahead, as ten restores would."""
    async with control.all_tenants() as transaction:
        await transaction.execute("lock table only event, only withdrawal in share mode")
        ahead = await transaction.fetchval("select changes_ahead()") + 10**10
        await transaction.execute(
            "create or replace function changes_ahead() returns bigint language sql immutable "
            f"parallel safe as 'select {ahead}::bigint'"
        )
