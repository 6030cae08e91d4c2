"""Endless tasks of the bus survive unexpected errors."""

import asyncio
import itertools
import json
from collections.abc import AsyncGenerator, AsyncIterator, Callable
from contextlib import asynccontextmanager
from typing import cast, override
from unittest.mock import Mock

import pytest
from tests.fakes.listening import listening

from kilocam.core.bus import (
    Bus,
    BusConflict,
    BusTarget,
    LeaseGranted,
    LeaseReturnRequested,
    LeaseRevoked,
)
from kilocam.core.bus.key_value import KeyValueChange, KeyValueStore, KeyValueSynced
from kilocam.core.bus.lease_table import LeaseValue
from kilocam.core.bus.leases import LeaseSet

pytestmark = pytest.mark.asyncio


async def until(condition: Callable[[], bool]) -> None:
    async with asyncio.timeout(5):
        while not condition():
            await asyncio.sleep(0.005)


class MalformedAnswerServer:
    """Accepts NATS connections, and answers every request with malformed data."""

    def __init__(self) -> None:
        self.connections = 0
        self.port = 0

    @asynccontextmanager
    async def serving(self) -> AsyncIterator[MalformedAnswerServer]:
        async with listening(self._serve) as self.port:
            yield self

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.connections += 1
        info = {
            "server_id": "odd",
            "version": "2.10.0",
            "proto": 1,
            "headers": True,
            "max_payload": 1 << 20,
            "host": "127.0.0.1",
            "port": self.port,
        }
        writer.write(f"INFO {json.dumps(info)}\r\n".encode())
        subscription = "1"
        while line := await reader.readline():
            words = line.decode().split()
            if words[:1] == ["PING"]:
                writer.write(b"PONG\r\n")
            elif words[:1] == ["SUB"]:
                subscription = words[-1]
            elif words[:1] in (["PUB"], ["HPUB"]):
                await reader.readexactly(int(words[-1]) + 2)
                writer.write(f"MSG {words[2]} {subscription} 2\r\n[]\r\n".encode())
        writer.close()


async def test_malformed_answer_is_reported_and_connection_retried() -> None:
    async with MalformedAnswerServer().serving() as server:
        target = BusTarget(url=f"nats://127.0.0.1:{server.port}")
        async with Bus(target, [], name="test") as bus:
            await until(lambda: server.connections >= 2)
            assert not bus.connected
            assert "unexpected answer" in bus.problem


class FailingKeyValueStore(KeyValueStore[LeaseValue]):
    """Values in memory; fails on demand, and may hold invalid keys."""

    def __init__(self) -> None:
        self.values: dict[str, tuple[LeaseValue, int]] = {"partition.x": (LeaseValue("odd", 1), 1)}
        self.failure: Exception | None = None
        self.revision = 1
        self.watches = 0
        self.broken_watches = 0

    @override
    async def put(self, key: str, value: LeaseValue) -> int:
        if self.failure is not None:
            raise self.failure
        self.revision += 1
        self.values[key] = (value, self.revision)
        return self.revision

    @override
    async def update(self, key: str, value: LeaseValue, revision: int) -> int:
        return await self.put(key, value)

    @override
    async def delete(self, key: str, revision: int | None = None) -> None:
        self.values.pop(key, None)

    @override
    async def watch(
        self, keys: str = ">"
    ) -> AsyncGenerator[KeyValueChange[LeaseValue] | KeyValueSynced]:
        self.watches += 1
        if self.broken_watches:
            self.broken_watches -= 1
            raise cast("Exception", KeyError("an odd message"))
        for key, (value, revision) in list(self.values.items()):
            yield KeyValueChange(key, value, revision)
        yield KeyValueSynced(anew=False)
        await asyncio.Event().wait()


@pytest.mark.parametrize(
    "failure", [KeyError("an odd answer"), BusConflict("a stream is not as it must be")]
)
async def test_lease_holder_recovers_from_malformed_answers(
    failure: Exception,
) -> None:
    bucket, on_restart = FailingKeyValueStore(), Mock()
    bucket.broken_watches = 1
    leases = LeaseSet(bucket, holder="a", ttl_s=0.4, partitions=1, on_restart=on_restart)
    async with asyncio.timeout(10), leases:
        assert await leases.next() == LeaseGranted(0, 1)
        bucket.failure = failure
        assert await leases.next() == LeaseRevoked(0, 1)
        bucket.failure = None
        assert await leases.next() == LeaseGranted(0, 2)
    assert bucket.watches == 2
    assert on_restart.call_count >= 1


class SlowKeyValueStore(FailingKeyValueStore):
    """Reports another holder on demand; releases the first partition slowly."""

    def __init__(self) -> None:
        super().__init__()
        self.joined = asyncio.Event()
        self.taken = asyncio.Event()
        self.returned = 0

    @override
    async def update(self, key: str, value: LeaseValue, revision: int) -> int:
        if not value.holder:
            self.returned += 1
            if self.returned == 1:
                await self.taken.wait()
        return await self.put(key, value)

    @override
    async def watch(
        self, keys: str = ">"
    ) -> AsyncGenerator[KeyValueChange[LeaseValue] | KeyValueSynced]:
        yield KeyValueSynced(anew=False)
        await self.joined.wait()
        for beat in itertools.count(1):
            yield KeyValueChange("holder.b", LeaseValue("b", beat), beat)
            await asyncio.sleep(0.02)


async def test_release_during_revocation_causes_no_failure() -> None:
    bucket, on_restart = SlowKeyValueStore(), Mock()
    leases = LeaseSet(bucket, holder="a", ttl_s=0.4, partitions=4, on_restart=on_restart)
    async with asyncio.timeout(10), leases:
        assert {type(await leases.next()) for _ in range(4)} == {LeaseGranted}
        bucket.joined.set()
        asked = [await leases.next() for _ in range(2)]
        assert {type(each) for each in asked} == {LeaseReturnRequested}
        overdue = await leases.next()
        assert isinstance(overdue, LeaseRevoked)
        [other] = {each.partition for each in asked} - {overdue.partition}
        await leases.release(other)
        bucket.taken.set()
        await asyncio.sleep(0.05)
        assert on_restart.call_count == 0
