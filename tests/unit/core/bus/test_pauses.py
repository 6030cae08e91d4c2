"""The bus when its process, or one of its tasks, stands still for a while."""

import asyncio
import time
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest

from kilocam.core.bus import BusTarget, BusUnavailable
from kilocam.core.bus.lease_table import LeaseTable, _Seen
from kilocam.core.bus.publisher import Publisher

pytestmark = pytest.mark.asyncio


async def test_frozen_process_does_not_blame_the_queue():
    client = AsyncMock(max_payload=1 << 20, new_inbox=lambda: "inbox")
    session = SimpleNamespace(client=client, lost=asyncio.Event())
    connection = SimpleNamespace(session=lambda: session, target=BusTarget(url="nats://queue"))
    publisher = Publisher(connection, window=1, ack_s=0.1)
    await publisher.attach(session)
    running = asyncio.create_task(publisher.run())
    await asyncio.sleep(0.01)
    stored = publisher.publish("gops.1", {}, b"")
    time.sleep(0.4)  # the input: a freeze
    with pytest.raises(BusUnavailable):
        await stored
    running.cancel()
    await asyncio.wait([running])
    assert publisher.problem == ""


async def test_dead_holders_may_vanish_while_another_one_is_deleted():
    bucket = AsyncMock()
    leases = LeaseTable(bucket, me="a", predecessor="", ttl_s=1, on_lease=print)
    leases._holders = {name: _Seen(1, time.monotonic() - 5, 1) for name in ("b", "c")}
    bucket.delete.side_effect = lambda *_: leases._holders.clear()
    await leases.forget_dead(set())
    assert bucket.delete.await_count == 1
