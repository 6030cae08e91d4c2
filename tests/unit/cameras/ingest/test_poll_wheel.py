"""The timer wheel polls all targets, no removed ones, and detects freezes."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from itertools import pairwise

import pytest

from kilocam.cameras.ingest.poll_wheel import COARSE, LAG_US, SLOTS, TICK_US, PollWheel
from kilocam.core import SystemClock


class Clock(SystemClock):
    """The clock of the machine, which the test can set forward."""

    ahead_us = 0

    def monotonic_us(self) -> int:
        return super().monotonic_us() + self.ahead_us


@dataclass(eq=False)
class RecordingTarget:
    wait_us: int
    most: int = 1000
    read_bytes: int = 0
    turns: list[int] = field(default_factory=list)
    """Records due times, as the real delay depends on the load of the machine."""
    wheel: PollWheel | None = None

    def poll(self, now_us: int, buffer: memoryview) -> int:
        assert len(buffer)
        assert self.wheel is not None
        self.turns.append(now_us - self.wheel.lag_us)
        return self.wait_us if len(self.turns) < self.most else 0


@asynccontextmanager
async def running_wheel(clock: Clock, *targets: RecordingTarget) -> AsyncIterator[PollWheel]:
    turns = PollWheel(clock)
    for target in targets:
        target.wheel = turns
        turns.add(target)
    running = asyncio.create_task(turns.run())
    try:
        yield turns
    finally:
        running.cancel()
        await asyncio.gather(running, return_exceptions=True)


async def until_polled(target: RecordingTarget, count: int) -> None:
    async with asyncio.timeout(10):
        while len(target.turns) < count:
            await asyncio.sleep(0.005)


@pytest.mark.asyncio
async def test_targets_are_polled_no_earlier_than_requested() -> None:
    targets = [
        RecordingTarget(wait) for wait in (1, TICK_US, 50_000, 90_000, 100_000, 500_000, 9_000_000)
    ]
    async with running_wheel(Clock(), *targets):
        await until_polled(targets[-1], 3)
    for target in targets:
        asked = max(TICK_US, min(target.wait_us, (SLOTS - 1) * TICK_US))
        rounding = TICK_US * (COARSE if target.wait_us >= 100_000 else 1)
        for before, after in pairwise(target.turns):
            assert after - before > asked - rounding - TICK_US
        assert len(target.turns) >= 3


@pytest.mark.asyncio
async def test_finished_and_removed_targets_are_not_polled() -> None:
    done, removed, stays = (
        RecordingTarget(TICK_US, most=2),
        RecordingTarget(TICK_US),
        RecordingTarget(TICK_US),
    )
    async with running_wheel(Clock(), done, removed, stays) as turns:
        await until_polled(removed, 3)
        turns.remove(removed)
        before = len(removed.turns)
        await until_polled(stays, len(stays.turns) + 20)
    assert len(done.turns) == 2
    assert len(removed.turns) == before


@pytest.mark.asyncio
async def test_target_can_remove_itself_and_return() -> None:
    class Leaves(RecordingTarget):
        def poll(self, now_us: int, buffer: memoryview) -> int:
            turns.remove(self)
            return super().poll(now_us, buffer)

    stays, leaves = RecordingTarget(TICK_US), Leaves(TICK_US)
    async with running_wheel(Clock(), stays, leaves) as turns:
        await until_polled(stays, 20)
        assert len(leaves.turns) == 1
        turns.add(leaves)
        await until_polled(leaves, 2)


@pytest.mark.asyncio
async def test_freeze_is_detected_and_all_targets_are_polled() -> None:
    clock = Clock()
    targets = [RecordingTarget(500_000) for _ in range(20)]
    async with running_wheel(clock, *targets) as turns:
        await until_polled(targets[-1], 2)
        assert turns.last_freeze_us == (0, 0)
        before = [len(target.turns) for target in targets]
        at_us = clock.monotonic_us()
        clock.ahead_us += LAG_US + 1_000_000
        async with asyncio.timeout(10):
            while turns.last_freeze_us == (0, 0):
                await asyncio.sleep(0.005)
        froze_from, froze_to = turns.last_freeze_us
        assert abs(froze_from - at_us) < 700_000
        assert froze_to - froze_from > LAG_US
        assert all(len(target.turns) > count for target, count in zip(targets, before, strict=True))


def test_few_targets_move_into_one_round() -> None:
    wheel, early, late = PollWheel(Clock()), RecordingTarget(500_000), RecordingTarget(500_000)
    early.wheel = late.wheel = wheel
    wheel._slots[3].append(early)
    wheel._slots[47].append(late)
    for wheel._tick in range(400):
        wheel._poll_slot(wheel._slots[wheel._tick % SLOTS], wheel._tick * TICK_US)
    assert early.turns[-1] == late.turns[-1]
    assert max(after - before for before, after in pairwise(late.turns)) == 500_000


@pytest.mark.parametrize(
    ("count", "read_bytes", "rounds"), [(300, 16_000, 1), (300, 250_000, 5), (500, 100, 5)]
)
def test_targets_share_a_round_while_it_is_small(count: int, read_bytes: int, rounds: int) -> None:
    wheel = PollWheel(Clock())
    for number in range(count):
        target = RecordingTarget(500_000, read_bytes=read_bytes, wheel=wheel)
        wheel._slots[number % 50].append(target)
    for wheel._tick in range(300):
        wheel._poll_slot(wheel._slots[wheel._tick % SLOTS], wheel._tick * TICK_US)
    assert sum(map(bool, wheel._slots)) == rounds
