"""Movers, servers and writers are killed or frozen during a move; one writable copy stays."""

import asyncio
import os
import pickle
import signal
import subprocess
import sys
from contextlib import asynccontextmanager
from itertools import cycle

import pytest
import pytest_asyncio
from testlib.postgres import two_servers
from tests.fakes.moving_tenant import moving_tenant

from kilocam.core.database import SYSTEM
from kilocam.run.installation.installation import MIGRATION_PACKAGES

pytestmark = [pytest.mark.asyncio, pytest.mark.full, pytest.mark.timeout(600)]
COPYING, PAUSED, DECIDED = "insert into window_state_20200102", "'500ms'", "update directory"
"""Parts of statements."""
BOTH_CLOSED, SWITCHED = "copy", "switch"
"""Methods of `TenantMove`."""
STEPS = (
    "insert into fence select", "create or replace trigger", COPYING, "lock table only", PAUSED,
    BOTH_CLOSED, DECIDED, SWITCHED, "drop trigger",
    "delete from document where ctid = any($2",
)  # fmt: skip


@pytest_asyncio.fixture
async def servers():
    async with two_servers(MIGRATION_PACKAGES, partitions=True) as both:
        yield dict(zip(("home", "far"), both, strict=True))


@pytest_asyncio.fixture
async def it(servers):
    async with moving_tenant(servers["home"]) as tenant:
        yield tenant


@asynccontextmanager
async def signalled(servers, operation, statement, number):
    """A mover, or without an operation a writer, got a signal. A frozen one wakes afterwards."""
    command = [sys.executable, "-m", "tests.fakes.moving_tenant"]
    with await asyncio.to_thread(subprocess.Popen, command, stdin=subprocess.PIPE) as process:
        try:
            pickle.dump((servers["home"].shards, operation, statement, number), process.stdin)
            process.stdin.close()
            flags = os.WEXITED | os.WSTOPPED | os.WNOWAIT
            state = await asyncio.to_thread(os.waitid, os.P_PID, process.pid, flags)
            assert state.si_status == number, statement
            yield
            process.send_signal(signal.SIGCONT)
            await asyncio.to_thread(process.wait, 120)
        finally:
            process.kill()


async def take_over(it, id_) -> str:
    await it.value("home", "update operation set due = now() where due is not null")  # the lease
    return (await it.worker.finish(SYSTEM, id_)).state


async def test_mover_killed_at_each_step_leaves_one_writable_copy(servers, it):
    for step, (source, target) in zip(STEPS, cycle([("home", "far"), ("far", "home")])):
        before, id_ = await it.checksums(source), await it.moves.order("acme", target)
        async with signalled(servers, id_, step, signal.SIGKILL):
            assert len(await it.open_shards()) <= 1, step
        assert await take_over(it, id_) == "succeeded", step
        assert await it.checksums(target) == before, step
        await it.check_only_copy(target)


async def test_killed_move_can_be_cancelled_until_it_is_decided(servers, it):
    id_ = await it.moves.order("acme", "far")
    async with signalled(servers, id_, BOTH_CLOSED, signal.SIGKILL):
        assert await it.open_shards() == []
        await it.store.cancel(SYSTEM, id_)
    assert await take_over(it, id_) == "cancelled"
    await it.check_only_copy("home")


async def test_each_server_killed_during_a_move(servers, it):
    for step, victim, source, target in [
        (COPYING, "far", "home", "far"),
        (PAUSED, "far", "far", "home"),
        (DECIDED, "home", "home", "far"),
    ]:
        before, id_ = await it.checksums(source), await it.moves.order("acme", target)
        async with signalled(servers, id_, step, signal.SIGSTOP):
            server = servers[victim].server
            server.kill()
            await asyncio.to_thread(server.start)
            await server.serves()
        assert await take_over(it, id_) == "succeeded"
        assert await it.checksums(target) == before
        await it.check_only_copy(target)


async def test_replaced_mover_changes_nothing_when_it_wakes(servers, it):
    for step, target in zip((COPYING, PAUSED, BOTH_CLOSED, DECIDED), cycle(["far", "home"])):
        id_ = await it.moves.order("acme", target)
        async with signalled(servers, id_, step, signal.SIGSTOP):
            if step in (COPYING, PAUSED):
                await it.write_event()
            assert await take_over(it, id_) == "succeeded"
            await it.value(target, "delete from window_state where queue_sequence > 2050")
            before = await it.checksums(target)
        assert await it.checksums(target) == before
        await it.check_only_copy(target)


@pytest.mark.parametrize(
    ("statement", "written"),
    [("between transactions", ["after", "before"]), ("insert into document", ["after"])],
)
async def test_process_frozen_across_the_switch_writes_no_row_to_the_source(
    servers, it, statement, written
):
    async with signalled(servers, None, statement, signal.SIGSTOP):
        assert (await it.move("far")).state == "succeeded"
    documents = "select array_agg(id order by id) from document where kind = 'w'"
    assert await it.value("far", documents) == written
    await it.check_only_copy("far")


async def test_open_reader_delays_the_switch_but_not_its_tenant(it):
    waiting = "select count(*) from pg_locks where locktype = 'advisory' and not granted"
    async with it.database.for_tenant("acme"):
        moving = asyncio.create_task(it.move("far"))
        while not await it.value("home", waiting):
            await asyncio.sleep(0.05)
        await it.write_event()
        assert await it.open_shards() == ["home"]
    assert (await moving).state == "succeeded"
    await it.check_only_copy("far")
