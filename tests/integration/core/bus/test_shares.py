"""Many holders share the partitions evenly, and divide them when they are too few."""

import sys

import pytest
from testlib.lease_holders import PARTS, WHOLE, lease_holders
from testlib.nats import Server

from .conftest import until

pytestmark = pytest.mark.asyncio
TTL_S = 3.0


async def test_fifty_holders_differ_by_one_partition(server: Server) -> None:
    async with lease_holders(server.target, ttl_s=10) as holders:
        await holders.add(50)
        await holders.wait_even(PARTS)
        assert sorted(map(len, holders.held)) == [5] * 44 + [6] * 6
        assert holders.overlaps == []


@pytest.mark.full
@pytest.mark.parametrize(("divide_above", "partitions"), [(16, PARTS), (sys.maxsize, WHOLE)])
async def test_shares_stay_even_when_holders_crash_join_and_stop(
    server: Server, divide_above: int, partitions: range
) -> None:
    async with lease_holders(server.target, ttl_s=TTL_S, divide_above=divide_above) as holders:
        await holders.add(50)
        await holders.wait_even(partitions)
        await holders.remove(3, crash=True)
        await holders.add(1)
        await holders.wait_even(partitions)
        await holders.remove(44)
        await holders.wait_even(WHOLE)
        assert holders.overlaps == []


async def test_shares_follow_the_weights(server: Server) -> None:
    async with lease_holders(server.target, ttl_s=TTL_S) as holders:
        await holders.add(1, weight=2)
        await holders.add(1, weight=16)
        await until(lambda: [len(each) for each in holders.held] == [7, 57])
        assert holders.overlaps == []
