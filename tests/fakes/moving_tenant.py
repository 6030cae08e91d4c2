"""A tenant `acme` with two shards, and processes that signal themselves at a statement."""

import asyncio
import os
import pickle
import signal
import sys
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from functools import partial

from testlib.postgres import PATIENT, SECRETS, Installation
from testlib.sample_windows import VERSION, make_contribution, make_result
from testlib.tenant_rows import checksums, seed_windows

from kilocam.core import CameraKey
from kilocam.core.database import (
    SYSTEM,
    ControlDatabase,
    DatabaseUnavailable,
    SchemaLocation,
    TenantDatabase,
    Transaction,
)
from kilocam.core.database.moves.tenant_move import TenantMove
from kilocam.core.operations import OperationRecord, OperationStore, OperationWorker
from kilocam.core.units import parse_time
from kilocam.events import WindowWriter
from kilocam.fleet.tenant_moves import TenantMoves

_ODD_ROWS = r"""
  insert into document values ('acme', 'a', 'null', 'null'), ('acme', 'a', '"(é,\', '{"a": "\n"}');
  insert into audit_log values ('acme', gen_random_uuid(), now(), '', '', '', '', '', '');
  insert into clip_part select 'acme', 'clip', n, '\x005c22' from generate_series(0, 20) n;
  insert into alert (tenant, search, event, start) values ('acme', 's', gen_random_uuid(), now());
  insert into likeness (tenant, camera, start, event, label, model, at, vector)
  values ('acme', 'gate', now(), gen_random_uuid(), 'car', 'm', now(), '[0.1234, -6e-5]');
  insert into seen_mark (tenant, id, camera, start, ends, as_of, seen, whole, actor)
  select 'acme', md5('')::uuid, 'gate', now(), now(), 1, true, true, '' from generate_series(1, 2);
  insert into counted_day
  select 'acme', date_trunc('day', now(), 'UTC') - n * interval '24 h' from generate_series(0, 1) n;
"""


class MovingTenant:
    def __init__(self, control: ControlDatabase, database: TenantDatabase) -> None:
        self.control, self.database = control, database
        self.moves, self.store = TenantMoves(control), OperationStore(database)
        self.worker = OperationWorker(self.store, "mover")
        self.worker.add(self.moves.kind)
        self.checksums = partial(checksums, control, tenant="acme")
        self.event_count = 0

    async def write_event(self, tenant: str = "acme") -> None:
        key, n = CameraKey(tenant, "gate"), self.event_count
        result = make_result(n, make_contribution(n, n, key=key), key=key)
        await WindowWriter(self.database, VERSION).write(result)
        self.event_count += tenant == "acme"

    async def value(self, shard: str, sql: str):
        async with self.control.session(SchemaLocation(shard=shard), statement_s=60) as session:
            return await session.fetchval(sql)

    async def move(self, target: str) -> OperationRecord:
        return await self.worker.finish(SYSTEM, await self.moves.order("acme", target))

    async def open_shards(self) -> list[str]:
        """The shards that have rows of the tenant, and would let it write."""
        sql = """select exists (select from document where tenant = 'acme')
                 and not exists (select from fence where tenant = 'acme' and not is_open)"""
        return [shard for shard in ("home", "far") if await self.value(shard, sql)]

    async def check_only_copy(self, shard: str) -> None:
        assert await self.open_shards() == [shard]
        assert await self.checksums("far" if shard == "home" else "home") == {}
        for each in ("home", "far"):
            assert not await self.value(
                each,
                """select exists (select from row_log) or exists (select from fence where is_moving)
                   or exists (select from pg_trigger where tgfoid = 'log_row'::regproc)""",
            )
        await self.write_event()
        events = await self.value(shard, "select count(*) from event where tenant = 'acme'")
        summed = "select sum(events) from event_count, unpack_sums(sums) where tenant = 'acme'"
        assert events == await self.value(shard, summed) == self.event_count


@asynccontextmanager
async def moving_tenant(home: Installation) -> AsyncIterator[MovingTenant]:
    """The tenant is at home, and has a day that the other shard lacks."""
    async with home.control() as control, home.database() as database:
        it = MovingTenant(control, database)
        await database.place_tenant("acme", shard="home")
        for table in ("window_state", "stage_count"):
            await control.make_partition(SchemaLocation(), table, "2020-01-02")
        await seed_windows(control, "acme", 2100, parse_time("2020-01-02T00:00:00Z"))
        async with control.all_tenants() as transaction:
            await transaction.execute(_ODD_ROWS)
        await it.write_event()
        await it.write_event("default")
        yield it


def after_statement(patch, text: str, action) -> None:
    """Await `action` once, after the first statement that contains `text`."""
    execute, waiting = Transaction.execute, [action]

    async def hooked(self, sql, *args):
        count = await execute(self, sql, *args)
        if text in sql and waiting:
            await waiting.pop()()
        return count

    patch(Transaction, "execute", hooked)


async def _write_documents(database: TenantDatabase) -> None:
    insert = "insert into document values ('acme', 'w', $1, '1')"
    with suppress(DatabaseUnavailable):
        async with database.for_tenant("acme") as transaction:
            await transaction.execute("set local idle_in_transaction_session_timeout = '9s'")
            await transaction.execute(insert, "before")
        async with database.for_tenant(SYSTEM) as transaction:
            await transaction.execute("select 'between transactions'")
    while True:
        with suppress(DatabaseUnavailable):  # the circuit breaker, after a lost connection
            async with database.for_tenant("acme") as transaction:
                await transaction.execute(insert, "after")
            return
        await asyncio.sleep(0.1)


async def _main() -> None:
    shards, operation, text, number = pickle.load(sys.stdin.buffer)

    async def stop() -> None:
        os.kill(os.getpid(), signal.Signals(number))

    async def stop_after(*args):
        result = await step(*args)
        await stop()
        return result

    if step := getattr(TenantMove, text, None):
        setattr(TenantMove, text, stop_after)
    else:
        after_statement(setattr, text, stop)
    async with (
        ControlDatabase(shards, SECRETS, (), limits=PATIENT) as control,
        TenantDatabase(shards, SECRETS, limits=PATIENT) as database,
    ):
        if operation:
            await MovingTenant(control, database).worker.finish(SYSTEM, operation)
        else:
            await _write_documents(database)


if __name__ == "__main__":
    asyncio.run(_main())
