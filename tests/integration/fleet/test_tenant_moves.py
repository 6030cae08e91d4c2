"""A tenant moves between shards while it writes; `tests/chaos` kills and freezes the mover."""

import asyncio
from dataclasses import replace

import asyncpg
import pytest
import pytest_asyncio
from testlib.postgres import Installation, running_postgres
from testlib.tenant_rows import advance_change_numbers, checksums, seed_windows
from tests.fakes.moving_tenant import MovingTenant, after_statement, moving_tenant

from kilocam.core import KilocamError
from kilocam.core.database import SYSTEM, DatabaseError, SchemaLocation
from kilocam.core.database.moves.tenant_move import TenantMove
from kilocam.core.operations import Finished, NewOperation, OperationKind
from kilocam.core.units import parse_time
from kilocam.events import EventQueries
from kilocam.fleet.erasure import TenantErasure
from kilocam.fleet.tenant_moves import TenantMoves
from kilocam.run.installation.installation import MIGRATION_PACKAGES

pytestmark = pytest.mark.asyncio
CHANGES = """
  insert into audit_log values ('acme', gen_random_uuid(), now(), '', '', '', '', '', '');
  insert into seen_mark select * from seen_mark limit 1;
  update clip_part set data = 'new';
  update document set id = 'renamed' where id = 'null';
  -- The row that takes a unique value is replayed a round before the row that gives it up.
  insert into alert (tenant, search, event, start) select tenant, 't', event, start from alert;
  update window_state set outcome = 'late' where start < '2021-01-01';
  delete from alert where search = 's';
  update alert set search = 's';
"""


@pytest_asyncio.fixture
async def home(postgres) -> Installation:
    installation = Installation(postgres, MIGRATION_PACKAGES)
    await installation.prepare(partitions=True)
    return installation


async def test_tenant_moves_to_another_server_and_back_while_it_writes(home, monkeypatch):
    async with running_postgres(in_memory=True) as server:
        await home.add_shard("far", server)
        async with moving_tenant(home) as it:
            neighbour, expected = await checksums(it.control, "home", "default"), {}

            async def change_copied_rows():
                async with it.control.all_tenants() as transaction:
                    await transaction.execute(CHANGES)
                for table in ("window_state", "stage_count"):
                    for day in ("2020-01-03", "2020-01-04"):
                        await it.control.make_partition(SchemaLocation(), table, day)
                await seed_windows(it.control, "acme", 200, parse_time("2020-01-03T23:59:59Z"))
                await it.value("home", "drop table window_state_20200103")
                expected.update(await it.checksums("home"))

            await advance_change_numbers(it.control)
            events = EventQueries(it.database)
            cursor = await events.latest_cursor("acme")
            after_statement(monkeypatch.setattr, "setval", change_copied_rows)
            assert (await it.move("far")).state == "succeeded"
            assert await it.checksums("far") == expected
            assert await it.value("far", "select nextval('alert_number_seq')") > 2
            await it.check_only_copy("far")
            assert await events.changes("acme", cursor)

            await move_during_own_operation(it, "home")
            await it.check_only_copy("home")
            assert await checksums(it.control, "home", "default") == neighbour


async def move_during_own_operation(it: MovingTenant, target: str) -> None:
    async def write(run):
        moving = asyncio.create_task(it.move(target))
        while not moving.done():
            await it.write_event()
            await asyncio.sleep(0.02)
        return Finished({"move": moving.result().state, "attempt": run.attempt})

    it.worker.add(OperationKind("write", write))
    own = await it.store.create("acme", NewOperation("write", max_failures=1))
    assert (await it.worker.finish("acme", own.id)).result == {"move": "succeeded", "attempt": 1}


async def test_cancel_at_the_last_moment_leaves_the_tenant_at_home(home, monkeypatch):
    await home.add_shard("far", partitions=True)
    async with moving_tenant(home) as it:
        before, id_ = await it.checksums("home"), await it.moves.order("acme", "far")
        after_statement(monkeypatch.setattr, "'500ms'", lambda: it.store.cancel(SYSTEM, id_))
        assert (await it.worker.finish(SYSTEM, id_)).state == "cancelled"
        assert await it.checksums("home") == before
        await it.check_only_copy("home")


@pytest.mark.full
async def test_old_move_of_a_restored_home_changes_nothing(home):
    await home.add_shard("far", partitions=True)
    async with moving_tenant(home) as it:
        old = TenantMove(it.control, lambda: asyncio.sleep(0), "acme", "home", "far", 1)
        for shard in ("far", "home"):
            await it.move(shard)
            with pytest.raises(DatabaseError, match="restore"):
                await old.copy(print)
            await old.undo()
            await old.switch()
            await old.delete_source(print)
            await it.check_only_copy(shard)


async def test_impossible_orders_are_refused_in_one_line(installation):
    far = await installation.add_shard("far")
    first, second = installation.shards

    async def refusal(tenant="acme", target="far", **changes) -> str:
        installation.shards = first, replace(second, **changes)
        async with installation.control() as control:
            with pytest.raises(KilocamError) as raised:
                await TenantMoves(control).order(tenant, target)
        [line] = str(raised.value).splitlines()
        return line

    async with installation.control() as control, installation.database() as database:
        for tenant in ("acme", "gone", "third"):
            await database.place_tenant(tenant)
        await TenantErasure(control).erase("gone")
        async with database.for_tenant("acme") as transaction:
            await transaction.execute(
                "insert into document select 'acme', repeat('a', 1000), n, '1'"
                " from generate_series(1, 2000) n"
            )
        assert "not exist" in await refusal("amce")
        assert "erased" in await refusal("gone")
        assert "already" in await refusal(target="home")
        assert "home, far" in await refusal(target="fra")
        assert "not exist" in await refusal(url=second.url.replace(far.name, "missing"))
        assert "older" in await refusal(migrations=(("fleet", 999),))
        assert "full" in await refusal(max_bytes=1)
        assert "too full" in await refusal(max_bytes=(await control.survey())[1].size_bytes + 10**6)

        administrator = await asyncpg.connect(second.url)
        await administrator.execute("drop extension vector")
        assert "pgvector" in await refusal()
        await administrator.execute("create extension vector")
        await administrator.close()

        moves = TenantMoves(control)
        assert await moves.order("acme", "far") == await moves.order("acme", "far")
        assert "is moving" in await refusal(target="home")
        with pytest.raises(KilocamError, match="is moving"):
            await TenantErasure(control).erase("acme")
        await moves.order("default", "far")
        assert "are moving" in await refusal("third")


async def test_erasure_of_an_earlier_release_waits_for_a_dead_shard(home):
    far = await home.add_shard("far", partitions=True)
    async with moving_tenant(home) as it:
        await it.value("far", "insert into document values ('acme', 'left', 'over', '1')")
        await it.value("home", "delete from directory where tenant = 'acme'")
        await it.value("home", "insert into erased_tenant values ('acme', '{}')")
        first, second = home.shards
        home.shards = first, replace(second, url=second.url.replace(far.name, "missing"))
        async with home.control() as cut_off:
            for _ in range(2):
                await TenantErasure(cut_off).order_unfinished(settle_s=0)
            [order] = await it.store.newest(SYSTEM)
            it.worker.add(TenantErasure(cut_off).kind(print))
            erasing = asyncio.create_task(it.worker.finish(SYSTEM, order.id))
            await anext(each async for each in it.store.follow(SYSTEM, order.id) if each.failures)
            assert await it.checksums("home") == {}
            assert not await it.value("home", "select deleted from erased_tenant")
            it.worker.add(TenantErasure(it.control).kind(print))
            assert (await erasing).state == "succeeded"
        assert await it.checksums("far") == {}


async def test_schema_has_nothing_that_a_copy_would_break(home):
    """Tables are copied in any order, and the target's triggers run. Check a new one for that."""
    async with home.control() as control, control.all_tenants() as transaction:
        assert not await transaction.fetch("select from pg_constraint where contype = 'f'")
        assert not await transaction.fetch(
            """select indexrelid::regclass::text from pg_index join pg_class c on c.oid = indrelid
               where indisunique and relrowsecurity and relname <> 'outbox'
                 and pg_get_indexdef(indexrelid) !~ '[( ]tenant[,)]'"""
        )
        assert set(await transaction.fetchval("select array_agg(tgname) from pg_trigger")) == {
            "add_stages",
            "add_stages_again",
            "take_stages",
            "count_inserted",
            "count_deleted",
            "count_updated_new",
            "count_updated_old",
            "set_plate_key",
            "publish",
            "only_old",
            "not_erased",
            "note_erased_end",
            # These four ignore the login of control, with which a move copies and deletes rows.
            "note_user",
            "note_person",
            "note_photo",
            "note_token",
            "wake",
        }
