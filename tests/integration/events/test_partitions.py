"""Partitions are created and dropped during a `pg_dump`, which locks every table."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

import pytest
from testlib.sample_windows import NOW_US, S, make_contribution, make_result
from tests.integration.events.conftest import EventsFixture

from kilocam.core.database import StatementTimeout
from kilocam.events import EventFilter, create_partitions, drop_partitions

pytestmark = pytest.mark.asyncio
DAY = 86_400 * S
ALL = EventFilter()


@asynccontextmanager
async def dump(env: EventsFixture) -> AsyncIterator[None]:
    """The locks that pg_dump takes first and holds until it ends."""
    async with env.control.all_tenants() as transaction:
        await transaction.execute(
            "do $$ declare held text; begin"
            " for held in select oid::regclass::text from pg_class"
            " where relnamespace = 'kilocam'::regnamespace and relkind in ('r', 'p')"
            " loop execute format('lock table %s in access share mode', held); end loop; end $$"
        )
        yield


async def test_partitions_are_created_during_a_dump(env: EventsFixture) -> None:
    later = NOW_US + 10 * DAY
    async with dump(env):
        await create_partitions(env.control, later)
        number = 10 * 86_400 // 2  # windows last 2 s
        written = make_result(number, make_contribution(number, number))
        await env.windows.write(written)
        assert len((await env.queries.events("default", ALL)).items) == 1
    await env.control.check_isolation()


async def test_dropping_partitions_waits_for_a_dump_without_blocking(env: EventsFixture) -> None:
    before = NOW_US + 2 * DAY
    async with dump(env):
        with pytest.raises(StatementTimeout):
            await drop_partitions(env.control, before)
        await env.windows.write(make_result(0, make_contribution(0, 0)))
    assert len((await env.queries.events("default", ALL)).items) == 1
    assert "event_" in " ".join(await drop_partitions(env.control, before))
    assert await drop_partitions(env.control, before) == []
