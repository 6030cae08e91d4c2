"""Erases a large tenant with `kilocam tenant erase`, and times the live events of a neighbour.

python -m bench.tenant_erasure
"""

import asyncio
import sys
import time

from testlib.event_probes import EventProbe, databases, following, repeating, tenant_command
from testlib.report import Check, at_most, parse_options, print_checks, within
from testlib.running_kilocam import RunningKilocam, running_kilocam
from testlib.tenant_rows import checksums, seed_windows

from kilocam.core import now_us
from kilocam.core.units import DAY_US


async def measure(it: RunningKilocam, rows: int) -> list[Check]:
    """Erase once."""
    await tenant_command(it, "add", "acme")
    async with databases(it) as (control, database):
        await seed_windows(control, "acme", rows, now_us() - DAY_US)
        probe, began = EventProbe(it, database, "default"), time.monotonic()
        async with following(probe):
            async with repeating(probe.write):
                await tenant_command(it, "erase", "acme", "--yes", "--wait")
            return [
                Check("seconds, 20 of them before it deletes", round(time.monotonic() - began)),
                at_most("tables with rows left", len(await checksums(control, "home", "acme")), 0),
                at_most("events that the neighbour missed", await probe.count_missed(), 0),
                within("longest delay of its events, s", probe.longest_delay_s, 1),
            ]


def main() -> int:
    options = parse_options(__doc__, rows=2_000_000)
    with running_kilocam(cameras=1, roles="recorder,control,api") as it:
        it.wait_ready()
        return print_checks(asyncio.run(measure(it, options.rows)))


if __name__ == "__main__":
    sys.exit(main())
