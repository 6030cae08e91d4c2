"""Leases of several processes that start, crash, freeze and stop."""

import asyncio
import json
import signal
import sys
from asyncio.subprocess import PIPE, Process
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from pathlib import Path

import pytest
from testlib.nats import Server

from kilocam.core.bus import Bus, LeaseGranted, LeaseReturnRequested, LeaseRevoked

from .conftest import connected, until

pytestmark = pytest.mark.asyncio

HERE = Path(__file__).parent
TTL_S = 2.0


class HolderProcess:
    """One process and the changes it printed."""

    def __init__(self, name: str, process: Process, history: list[tuple[int, int, str]]) -> None:
        self.name = name
        self.process = process
        self.held: dict[int, int] = {}
        self.unique = ""
        """What it is called in the leases."""
        self._history = history

    async def listen(self) -> None:
        assert self.process.stdout is not None
        self.unique = json.loads(await self.process.stdout.readline() or b'""')
        async for line in self.process.stdout:
            kind, partition, epoch = json.loads(line)
            if kind == "LeaseGranted":
                self.held[partition] = epoch
                self._history.append((partition, epoch, self.name))
            else:
                self.held.pop(partition, None)


class HolderProcesses:
    """All holders of a test, and every grant in order."""

    def __init__(self, server: Server) -> None:
        self.history: list[tuple[int, int, str]] = []
        self.holders: dict[str, HolderProcess] = {}
        self._server = server
        self._listening: list[asyncio.Task[None]] = []

    async def add(self, name: str, *, ttl_s: float = TTL_S, heir_of: str = "") -> HolderProcess:
        target = self._server.target
        access = json.dumps({"url": target.url, "user": target.user, "password": target.password})
        argv = (str(HERE / "lease_holder.py"), access, name, str(ttl_s), heir_of)
        process = await asyncio.create_subprocess_exec(sys.executable, *argv, stdout=PIPE)
        holder = HolderProcess(name, process, self.history)
        self.holders[name] = holder
        self._listening.append(asyncio.create_task(holder.listen()))
        return holder

    async def kill(self, name: str) -> HolderProcess:
        holder = self.holders.pop(name)
        holder.process.kill()
        await holder.process.wait()
        return holder

    def spread(self) -> bool:
        """Whether every partition has one holder, and the holders differ by one at most."""
        held = [p for holder in self.holders.values() for p in holder.held]
        counts = [len(holder.held) for holder in self.holders.values()]
        return sorted(held) == list(range(64)) and max(counts) - min(counts) <= 1

    def check_epochs(self) -> None:
        """Check that no two grants of a partition have the same epoch."""
        grants = [(partition, epoch) for partition, epoch, _ in self.history]
        assert len(grants) == len(set(grants))

    async def close(self) -> None:
        for name in list(self.holders):
            await self.kill(name)
        await asyncio.gather(*self._listening)


@pytest.fixture
def fleet_of(server: Server) -> Callable[[], Awaitable[HolderProcesses]]:
    async def make() -> HolderProcesses:
        async with connected(server.target):
            return HolderProcesses(server)

    return make


@asynccontextmanager
async def running(
    make: Callable[[], Awaitable[HolderProcesses]], *names: str, ttl_s: float = TTL_S
) -> AsyncIterator[HolderProcesses]:
    fleet = await make()
    try:
        for name in names:
            await fleet.add(name, ttl_s=ttl_s)
        await until(fleet.spread)
        yield fleet
    finally:
        await fleet.close()


async def test_killed_holder_s_partitions_are_taken_over_with_higher_epochs(
    fleet_of: Callable[[], Awaitable[HolderProcesses]],
) -> None:
    async with running(fleet_of, "a", "b", "c") as fleet:
        dead = await fleet.kill("b")
        await until(fleet.spread)
        now = {p: e for holder in fleet.holders.values() for p, e in holder.held.items()}
        assert all(now[partition] > epoch for partition, epoch in dead.held.items())
        fleet.check_epochs()


async def test_new_holder_gets_its_share_and_released_leases_move_at_once(
    fleet_of: Callable[[], Awaitable[HolderProcesses]],
) -> None:
    async with running(fleet_of, "a") as fleet:
        assert len(fleet.holders["a"].held) == 64
        await fleet.add("b")
        await until(fleet.spread)
        assert {len(holder.held) for holder in fleet.holders.values()} == {32}
        fleet.check_epochs()


async def test_frozen_holder_loses_its_leases(
    fleet_of: Callable[[], Awaitable[HolderProcesses]],
) -> None:
    async with running(fleet_of, "a", "b") as fleet:
        frozen = fleet.holders.pop("b")
        frozen.process.send_signal(signal.SIGSTOP)
        await until(fleet.spread)
        frozen.process.send_signal(signal.SIGCONT)
        fleet.holders["b"] = frozen
        await until(fleet.spread)
        fleet.check_epochs()


async def test_leases_are_revoked_in_an_outage_and_granted_again(
    fleet_of: Callable[[], Awaitable[HolderProcesses]], server: Server
) -> None:
    async with running(fleet_of, "a", "b") as fleet:
        server.kill()
        await until(lambda: not any(holder.held for holder in fleet.holders.values()))
        server.again()
        await until(fleet.spread)
        fleet.check_epochs()


async def test_stopping_holder_releases_its_leases(server: Server) -> None:
    first, second = Bus(server.target, [], name="a"), Bus(server.target, [], name="b")
    a = first.leases("test", holder="a", ttl_s=TTL_S, partitions=4)
    b = second.leases("test", holder="b", ttl_s=TTL_S, partitions=4)
    async with first, second:
        async with a:
            granted = [await a.next() for _ in range(4)]
            assert granted == [LeaseGranted(p.partition, 1) for p in granted]
            async with b:
                asked = [await a.next() for _ in range(2)]
                assert all(isinstance(change, LeaseReturnRequested) for change in asked)
                await a.release(asked[0].partition)
                assert await b.next() == LeaseGranted(asked[0].partition, 2)
                # The other one is not given back in time, and taken.
                assert await a.next() == LeaseRevoked(asked[1].partition, 1)
                assert await b.next() == LeaseGranted(asked[1].partition, 2)
                assert set(a.held) | set(b.held) == set(range(4))
            back = [await a.next() for _ in range(2)]
            assert back == [LeaseGranted(p.partition, 3) for p in back]
        assert a.held == {}


async def test_successor_takes_over_leases_at_once(server: Server) -> None:
    first, second = Bus(server.target, [], name="a"), Bus(server.target, [], name="a")
    dead = first.leases("test", holder="a", ttl_s=TTL_S, partitions=4)
    heir = second.leases("test", holder="a", predecessor=dead.name, ttl_s=TTL_S, partitions=4)
    assert heir.name != dead.name
    async with first, second, dead:
        assert {(await dead.next()).partition for _ in range(4)} == set(range(4))
        async with heir:  # the other one still renews: nobody else would take all from it
            granted = [await heir.next() for _ in range(4)]
            assert {LeaseGranted(partition, 2) for partition in range(4)} == set(granted)
            lost: set[LeaseRevoked] = set()
            while len(lost) < 4:  # it may be asked for its neighbour's share in between
                change = await dead.next()
                if isinstance(change, LeaseRevoked):
                    lost.add(change)
            assert lost == {LeaseRevoked(n, 1) for n in range(4)}


async def test_others_take_over_leases_that_the_successor_leaves(
    fleet_of: Callable[[], Awaitable[HolderProcesses]],
) -> None:
    long_s = 20.0
    async with running(fleet_of, "a", "b", ttl_s=long_s) as fleet:
        dead, _ = [await fleet.kill(name) for name in "ab"]
        other = await fleet.add("c", ttl_s=long_s)
        await until(lambda: bool(other.unique))
        heir = await fleet.add("a2", ttl_s=long_s, heir_of=dead.unique)
        async with asyncio.timeout(long_s * 0.75):  # no lease has ended by then
            await until(lambda: len(heir.held) + len(other.held) == len(dead.held))
        assert other.held
