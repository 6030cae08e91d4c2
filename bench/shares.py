"""Shows how evenly analysts share the partitions, with their real leases on a real NATS.

    python -m bench.shares [--analysts 50] [--before ../before/.venv/bin/python]

The analysts start, one more joins, one stops and five crash. Then all but four stop. After each
step it prints how many analysts have how many partitions, and how many partitions moved. Nothing
may move in the lease time after that. `--whole` keeps the 64 partitions undivided. With `--before`,
the Python of an earlier checkout, five of its analysts join and leave, as in a rolling upgrade.
"""

import asyncio
import json
import sys
import tempfile
import time
from collections import Counter
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from pathlib import Path

from testlib.lease_holders import (
    GROUP,
    PARTS,
    WHOLE,
    LeaseHolders,
    is_complete,
    is_even,
    lease_holders,
)
from testlib.nats import Server
from testlib.report import Check, at_most, parse_options, print_checks

from kilocam.core.bus import BusTarget
from kilocam.core.bus.partition_division import DIVIDE_ABOVE

SETTLING_S = 90
EARLIER_COUNT = 5
EARLIER_HOLDERS = """
import asyncio, json, sys
from kilocam.core.bus import Bus, BusTarget, LeaseReturnRequested

async def hold(target, ttl_s, group, everyone):
    bus = Bus(BusTarget(**target, ours=True), [], name="earlier")
    everyone.append(leases := bus.leases(group, holder="analyst", ttl_s=ttl_s))
    async with bus, leases:
        while True:
            if isinstance(change := await leases.next(), LeaseReturnRequested):
                await leases.release(change.partition)

async def main(count, *arguments):
    everyone = []
    tasks = [asyncio.create_task(hold(*arguments, everyone)) for _ in range(count)]
    while not any(task.done() for task in tasks):
        await asyncio.sleep(0.05)
        print(json.dumps([list(each.held) for each in everyone]), flush=True)

asyncio.run(main(*json.loads(input())))
"""

Held = list[list[int]]


@asynccontextmanager
async def earlier_holders(python: str, target: BusTarget, ttl_s: float) -> AsyncIterator[Held]:
    """Holders of another checkout, which are killed at the end; the list follows their leases."""
    pipe = asyncio.subprocess.PIPE
    process = await asyncio.create_subprocess_exec(
        python, "-I", "-B", "-c", EARLIER_HOLDERS, stdin=pipe, stdout=pipe
    )
    access = {"url": target.url, "user": target.user, "password": target.password}
    process.stdin.write(json.dumps([EARLIER_COUNT, access, ttl_s, GROUP]).encode() + b"\n")
    held: Held = [[] for _ in range(EARLIER_COUNT)]

    async def follow() -> None:
        async for line in process.stdout:
            held[:] = json.loads(line)

    following = asyncio.create_task(follow())
    try:
        yield held
    finally:
        process.kill()
        await asyncio.gather(process.wait(), following)


class Steps:
    """Waits for the result of each step, and prints it."""

    def __init__(self, holders: LeaseHolders, ttl_s: float) -> None:
        self._holders, self._ttl_s = holders, ttl_s
        self._grant_count = 0
        self.checks: list[Check] = []

    async def show(self, step: str, is_settled: Callable[[], bool], earlier: Held = ()) -> None:
        holders, started = self._holders, time.monotonic()
        while not is_settled() and time.monotonic() - started < SETTLING_S:
            await asyncio.sleep(0.05)
        await asyncio.sleep(0)  # the holders count the grants that they have just got
        seconds, grant_count = time.monotonic() - started, holders.grant_count
        await asyncio.sleep(self._ttl_s)
        counts = [len(each) for each in holders.held]
        spread = Counter(counts + [len(each) for each in earlier])
        text = ", ".join(f"{many} have {count}" for count, many in sorted(spread.items()))
        print(f"{step:22}{grant_count - self._grant_count:5} moved in {seconds:4.1f} s: {text}")
        self._grant_count = holders.grant_count
        self.checks += [
            Check(f"{step}: settled", is_settled(), "True", is_settled()),
            at_most(f"{step}: difference", max(counts) - min(counts), 1),
            at_most(f"{step}: later moves", holders.grant_count - grant_count, 0),
        ]


async def measure(target: BusTarget, count: int, ttl_s: float, before: str, *, whole: bool) -> int:
    divide_above = sys.maxsize if whole else DIVIDE_ABOVE
    many = PARTS if count > divide_above else WHOLE
    async with lease_holders(target, ttl_s=ttl_s, divide_above=divide_above) as holders:
        steps = Steps(holders, ttl_s)

        def even(partitions: range) -> Callable[[], bool]:
            return lambda: is_even(holders.held, partitions)

        await holders.add(count)
        await steps.show(f"{count} start", even(many))
        await holders.add(1)
        await steps.show("one joins", even(many))
        await holders.remove(1)
        await steps.show("one stops", even(many))
        await holders.remove(5, crash=True)
        await steps.show("five crash", even(many))
        if before:
            async with earlier_holders(before, target, ttl_s) as earlier:

                def shared() -> bool:
                    return all(earlier) and is_complete(holders.held + earlier, WHOLE)

                await steps.show("five earlier join", shared, earlier)
            await steps.show("the earlier ones crash", even(many))
        await holders.remove(len(holders.held) - 4)
        await steps.show("four are left", even(WHOLE))
        overlaps = at_most("cameras with two analysts", len(holders.overlaps), 0)
    return print_checks([*steps.checks, overlaps])


def main() -> int:
    options = parse_options(
        __doc__, analysts=(50, "at least 17"), ttl=(10.0, "lease time"), before="", whole=False
    )
    with tempfile.TemporaryDirectory() as folder:
        server = Server(Path(folder))
        server.start()
        try:
            count, ttl_s = options.analysts, options.ttl
            return asyncio.run(
                measure(server.target, count, ttl_s, options.before, whole=options.whole)
            )
        finally:
            server.close()


if __name__ == "__main__":
    sys.exit(main())
