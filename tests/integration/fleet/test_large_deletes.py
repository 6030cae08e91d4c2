"""Large deletes use short transactions, because live events wait for the oldest writer."""

import asyncio
import time

import pytest
from testlib.postgres import Installation
from tests.fakes.saved_sentences import save_sentence

from kilocam.alerts.saved_searches import SavedSearchStore
from kilocam.core.database import BATCH_BLOBS, BATCH_ROWS, SchemaLocation
from kilocam.events import EventQueries
from kilocam.fleet.erasure import TenantErasure
from kilocam.recording.evidence.clip_stores import DatabaseClips
from kilocam.run.installation.installation import MIGRATION_PACKAGES

pytestmark = pytest.mark.asyncio
WATCH = """
  create table deleted (name text, xact xid8 default pg_current_xact_id());
  grant insert on deleted to public;
  create function note() returns trigger language plpgsql as
    $$ begin insert into kilocam.deleted values (tg_table_name); return null; end $$;
"""
WINDOWS = """
  insert into window_state (tenant, camera, start, ends, version, outcome, partition, queue_epoch,
                            queue_sequence, stages)
  select $1, 'gate', at, at, 'v', 'quiet', 1, 1, n, '{}' from generate_series(1, $2) n,
    lateral (select '2020-01-02Z'::timestamptz + n * interval '1 ms') t(at)
"""
AUDIT = """
  insert into audit_log select $1, gen_random_uuid(), now(), '', '', '', '', '', ''
  from generate_series(1, $2)
"""
ALERTS = """
  insert into alert (tenant, search, event, start)
  select 'default', $1, gen_random_uuid(), now() from generate_series(1, $2)
"""
CLIP = "insert into clip_part select $1, 'clip', n - 1, '' from generate_series(1, $2) n"


async def prepared(postgres) -> Installation:
    installation = Installation(postgres, MIGRATION_PACKAGES)
    await installation.prepare(partitions=True)
    async with installation.control() as control:
        await control.make_partition(SchemaLocation(), "window_state", "2020-01-02")
    return installation


async def watch(control, *tables):
    async with control.all_tenants() as transaction:
        await transaction.execute(WATCH)
        for table in tables:
            await transaction.execute(
                f"create trigger note after delete on {table} for each row execute function note()"
            )


async def batches(control, table):
    """How many rows each transaction has deleted."""
    async with control.all_tenants() as transaction:
        counts = "select count(*) from deleted where name ^@ $1 group by xact order by xact"
        return [row["count"] for row in await transaction.fetch(counts, table)]


async def test_erasure_deletes_only_its_rows_and_in_batches(postgres):
    sizes = {"window_state": BATCH_ROWS, "audit_log": BATCH_ROWS, "clip_part": BATCH_BLOBS}
    async with (await prepared(postgres)).control() as control:
        async with control.all_tenants() as transaction:
            for sql, size in zip((WINDOWS, AUDIT, CLIP), sizes.values(), strict=True):
                await transaction.execute(sql, "acme", size + 1)
                await transaction.execute(sql, "default", 3)
        await watch(control, *sizes)
        await TenantErasure(control).delete_rows("acme")
        for table, size in sizes.items():
            assert await batches(control, table) == [size, 1]
            async with control.all_tenants() as transaction:
                left = await transaction.fetchval(f"select array_agg(tenant) from {table}")
            assert left == ["default"] * 3


async def test_clip_and_alerts_of_a_search_are_deleted_in_batches(postgres):
    installation = await prepared(postgres)
    async with installation.control() as control, installation.database() as database:
        searches = SavedSearchStore(database, EventQueries(database))
        await save_sentence(searches, "default", "people", "person")
        async with control.all_tenants() as transaction:
            await transaction.execute(CLIP, "default", BATCH_BLOBS + 1)
            await transaction.execute(ALERTS, "people", BATCH_ROWS + 1)
            await transaction.execute(ALERTS, "another search", 1)
        await watch(control, "clip_part", "alert")
        await DatabaseClips(database).remove("default", "clip")
        await searches.delete("default", "people")
        assert await batches(control, "clip_part") == [BATCH_BLOBS, 1]
        assert await batches(control, "alert") == [BATCH_ROWS, 1]


@pytest.mark.full
async def test_erasure_of_two_million_rows_lets_the_oldest_writer_move_on(postgres):
    """Prints the longest time for which live events would have waited."""
    async with (await prepared(postgres)).control() as control:
        async with control.session(SchemaLocation(), statement_s=600) as session:
            await session.execute(WINDOWS, "acme", 2_000_000)
        erasing = asyncio.create_task(TenantErasure(control).delete_rows("acme"))
        began = time.monotonic()
        seen: dict[int, list[float]] = {}
        while not erasing.done():
            async with control.all_tenants() as transaction:
                row = await transaction.fetchrow(
                    "select pg_snapshot_xmin(s)::text::bigint as oldest, exists (select from"
                    " pg_locks where locktype = 'transactionid') as writes"
                    " from pg_current_snapshot() s"
                )
            if row["writes"]:
                seen.setdefault(row["oldest"], []).append(time.monotonic())
            await asyncio.sleep(0.005)
        await erasing
    longest = max(times[-1] - times[0] for times in seen.values())
    print(f"erased in {time.monotonic() - began:.1f} s, longest wait {longest:.3f} s")
    assert len(seen) > 10
