"""The windows of a tenant whose shard is away."""

import asyncio

import pytest
from testlib.clock import FakeClock
from testlib.sample_windows import T0, VERSION, S, make_result, make_skipped_window
from tests.fakes.shard_outage import refusing_connections

from kilocam.core import CameraKey
from kilocam.events import EventQueries, WindowWriter
from kilocam.events.kinds.analysis_results import ResultAway, ResultDeferred, SkipReason
from kilocam.events.retention.event_times import DatabaseEventTimes
from kilocam.events.store.parked_windows import deliver_parked_windows

TILL = CameraKey("shop", "till")


@pytest.mark.asyncio
async def test_windows_of_a_dead_shard_hold_up_no_others_and_are_counted_once(env):
    home, clock = env.installation, FakeClock()
    far = await home.add_shard("far", partitions=True)
    result = make_result(0, key=TILL)
    away = [make_skipped_window(number, SkipReason.AWAY, TILL) for number in range(3)]

    async def deliver(database):
        await deliver_parked_windows(database, WindowWriter(database, "", parks=False).skip)
        async with env.control.all_tenants() as transaction:
            return await transaction.fetchval("select count(*) from parked_windows")

    async def event_times(to_us):
        async with home.control() as control:
            times = DatabaseEventTimes(control, asyncio.get_running_loop())
            return await times.read([TILL], to_us - S, to_us)

    async with home.database() as database:
        await database.place_tenant("shop", shard="far")
        writer = WindowWriter(database, VERSION, clock)
        async with refusing_connections(far):
            assert await writer.write_many([make_result(0), result]) == ([result], [])
            await writer.load_checkpoint(TILL.partition)
            with pytest.raises(ResultDeferred):
                await writer.write_all([result])
            clock.advance(301 * S)
            with pytest.raises(ResultAway):
                await writer.write_all([result])
            assert await writer.skip(away) == await writer.skip(away) == []
            assert await deliver(database) == 2
            assert await event_times(T0 - 10_000 * S) == {}  # although home has analysed further
    async with home.database() as database:
        assert await deliver(database) == 0
        [counts] = await EventQueries(database).window_counts("shop", since_us=T0)
    assert counts.skipped == {"away": 3}
    assert (await event_times(T0))[TILL].analysed == []  # so their footage stays
