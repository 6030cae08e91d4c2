"""Measures the database space of a camera's windows for a closed day, before and after folding.

    python -m bench.window_storage

Generated windows of 2 s are stored by Kilocam's writer in a real Postgres, and folded by its
maintenance. Their times and costs are random. Rows, indexes and TOAST count. A busy window
has four pictures, each with an area of motion and two boxes; these are counted apart.

The exit status is 1 if a folded day takes more than 1 MB.
"""

import asyncio
import random
import sys
from collections.abc import Sequence
from dataclasses import replace

from testlib.day_of_windows import AnyWindow, random_windows, write_windows
from testlib.postgres import Installation, PostgresServer, running_postgres
from testlib.report import Check, at_most, parse_options, print_checks
from testlib.sample_windows import NOW_US, VERSION

from kilocam.analysis import WindowResult, event_id
from kilocam.core import CameraKey
from kilocam.core.database import ControlDatabase
from kilocam.core.types.geometry import Box
from kilocam.core.units import DAY_US
from kilocam.events import PartitionMaintenance, WindowWriter
from kilocam.events.kinds.analysed_pictures import AnalysedPicture, JudgedBox, Verdict
from kilocam.run.installation.installation import EVENTS_MIGRATIONS, FLEET_MIGRATIONS

_LIMIT_BYTES = 1_000_000
_BUSY_SHARES = (0.03, 0.3, 1.0)
_WINDOW_TABLES = ("window_state_", "window_state_folded_")
_DAY_BYTES = """
  select sum(pg_total_relation_size(name || day))
  from unnest($2::text[]) name,
    to_char($1::timestamptz at time zone 'UTC', 'YYYYMMDD') day"""


def _with_pictures(chance: random.Random, result: AnyWindow) -> AnyWindow:
    if not isinstance(result, WindowResult):
        return result
    window = result.window
    if result.changed is None:
        return replace(result, pictures=[AnalysedPicture(window.start_us)])

    def box() -> Box:
        return chance.random() / 2, chance.random() / 2, chance.random() / 4, chance.random() / 2

    event = event_id(window.key, window.start_us, 0)
    return replace(
        result,
        pictures=[
            AnalysedPicture(
                at_us,
                (box(),),
                True,
                (
                    JudgedBox("person", chance.random(), box(), Verdict.EVENT, event),
                    JudgedBox("car", chance.random(), box(), Verdict.LOW_SCORE),
                ),
            )
            for at_us in range(window.start_us, window.start_us + 2_000_000, 500_000)
        ],
    )


async def _day_bytes(
    control: ControlDatabase, day_us: int, tables: Sequence[str] = _WINDOW_TABLES
) -> int:
    async with control.all_tenants() as transaction:
        return int(await transaction.fetchval(_DAY_BYTES, day_us, list(tables)))


async def _measure(server: PostgresServer, cameras: int, busy_share: float) -> list[Check]:
    installation = Installation(server, (FLEET_MIGRATIONS, EVENTS_MIGRATIONS))
    await installation.prepare(partitions=True)
    day_us, chance = NOW_US // DAY_US * DAY_US, random.Random(1)
    async with installation.database() as database, installation.control() as control:
        writer = WindowWriter(database, VERSION)
        for number in range(cameras):
            key = CameraKey("default", f"entrance-{number}")
            windows = random_windows(chance, key, day_us, day_us + DAY_US, busy_share)
            await write_windows(writer, [_with_pictures(chance, each) for each in windows])
        before = await _day_bytes(control, day_us)
        maintenance = PartitionMaintenance(control, pausing=False)
        for _ in range(2):  # the second run frees the space
            await maintenance.run(day_us + 2 * DAY_US, day_us)
        after = await _day_bytes(control, day_us)
        pictures = await _day_bytes(control, day_us, ["window_pictures_"])
    name = f"bytes for each camera and day, {busy_share:.0%} busy"
    return [
        Check(f"{name}, before", before // cameras),
        at_most(f"{name}, folded", after // cameras, _LIMIT_BYTES),
        Check(f"{name}, pictures", pictures // cameras),
    ]


async def main() -> int:
    options = parse_options(__doc__, cameras=3)
    checks = []
    async with running_postgres() as server:
        for busy_share in _BUSY_SHARES:
            checks += await _measure(server, options.cameras, busy_share)
    return print_checks(checks)


if __name__ == "__main__":
    sys.exit(asyncio.run(main()))
