"""Many holders of leases in one process, each with a connection of its own to a real NATS."""

import asyncio
from collections import Counter
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager

from kilocam.core.bus import Bus, BusTarget, LeaseGranted, LeaseReturnRequested, LeaseSet
from kilocam.core.bus.partition_division import DIVIDE_ABOVE
from kilocam.core.ids import PARTITIONS, SUBPARTITIONS, subpartitions_of

GROUP = "shares"
WHOLE = range(PARTITIONS)
PARTS = range(SUBPARTITIONS, 2 * SUBPARTITIONS)


class LeaseHolders:
    """Holders that return a partition as soon as they are asked for it."""

    def __init__(self, target: BusTarget, ttl_s: float, divide_above: int) -> None:
        self._target, self._ttl_s, self._divide_above = target, ttl_s, divide_above
        self._running: list[tuple[Bus, LeaseSet, asyncio.Task[None]]] = []
        self.grant_count = 0
        self.overlaps: list[int] = []
        """Partitions that were granted while another lease had some of their cameras."""

    async def add(self, count: int, weight: int = 1) -> None:
        for _ in range(count):
            bus = Bus(self._target, [], name="holder")
            leases = bus.leases(
                GROUP,
                holder="analyst",
                ttl_s=self._ttl_s,
                weight=weight,
                divide_above=self._divide_above,
            )
            await bus.__aenter__()
            await bus.wait_connected(20)
            await leases.__aenter__()
            self._running.append((bus, leases, asyncio.create_task(self._follow(leases))))

    async def remove(self, count: int, *, crash: bool = False) -> None:
        """End the oldest holders. Those that crash lose their connection first."""
        for _ in range(count):
            bus, leases, task = self._running.pop(0)
            task.cancel()
            await asyncio.wait([task])
            for each in (bus, leases) if crash else (leases, bus):
                await each.__aexit__()

    async def _follow(self, leases: LeaseSet) -> None:
        while True:
            match await leases.next():
                case LeaseGranted(partition=partition):
                    self.grant_count += 1
                    covered = _covered(self.held)
                    if any(covered[part] > 1 for part in _covered([[partition]])):
                        self.overlaps.append(partition)
                case LeaseReturnRequested(partition=partition):
                    await leases.release(partition)

    @property
    def held(self) -> list[list[int]]:
        """The partitions of each holder, in the order of their start."""
        return [list(leases.held) for _, leases, _ in self._running]

    async def wait_even(self, partitions: range) -> None:
        """Wait until each of these has one holder, and the holders differ by one at most."""
        while not is_even(self.held, partitions):
            await asyncio.sleep(0.02)


def is_even(held: Sequence[Sequence[int]], partitions: range) -> bool:
    counts = [len(each) for each in held]
    return is_complete(held, partitions) and max(counts) - min(counts) <= 1


def is_complete(held: Sequence[Sequence[int]], partitions: range) -> bool:
    return sorted(partition for each in held for partition in each) == list(partitions)


def _covered(held: Sequence[Sequence[int]]) -> Counter[int]:
    return Counter(part for each in held for p in each for part in subpartitions_of(p) or [p])


@asynccontextmanager
async def lease_holders(
    target: BusTarget, *, ttl_s: float, divide_above: int = DIVIDE_ABOVE
) -> AsyncIterator[LeaseHolders]:
    holders = LeaseHolders(target, ttl_s, divide_above)
    try:
        yield holders
    finally:
        await holders.remove(len(holders.held), crash=True)
