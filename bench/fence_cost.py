"""What the fence costs one database: the smallest transaction with and without it, in turns.

python -m bench.fence_cost
"""

import asyncio
import statistics
import sys
import time

from testlib.postgres import Installation, running_postgres
from testlib.report import at_most, parse_options, print_result

_IN_A_ROW = 20
_MAX_RATIO = 1.05


async def _measure(rounds: int) -> dict[str, float]:
    times: dict[bool, list[float]] = {True: [], False: []}
    async with running_postgres() as server:
        installation = Installation(server)
        await installation.prepare()
        async with installation.database() as database:
            for has_fence in (True, False, False, True) * rounds:
                database._upgrades["home"].has_fence = has_fence  # as for tables before shards
                for _ in range(_IN_A_ROW):
                    started = time.perf_counter()
                    async with database.for_tenant("default") as transaction:
                        await transaction.fetchval("select epoch from directory")
                    times[has_fence].append((time.perf_counter() - started) * 1e6)
    fenced, plain = (round(statistics.median(each), 1) for each in times.values())
    return {"with_fence_us": fenced, "without_fence_us": plain, "ratio": round(fenced / plain, 3)}


def main() -> int:
    found = asyncio.run(_measure(parse_options(__doc__, rounds=200).rounds))
    return print_result(found, [at_most("with / without fence", found["ratio"], _MAX_RATIO)])


if __name__ == "__main__":
    sys.exit(main())
