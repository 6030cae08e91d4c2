"""Measures counts over ten million events, through the tool `count` of a running Kilocam.

    python -m bench.counts [--folder FOLDER]

The events are of 200 cameras and the last 30 days. They are stored by SQL, which takes ten minutes
and 10 GB. With `--folder`, later runs use them again. Control's work on past days is done before
the first count. The cameras are not recorded, and the time zone is five and a half hours from UTC.

Each count is asked once, after a new start of Kilocam and its database.
"""

import asyncio
import json
import re
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from urllib.request import Request, urlopen

from testlib.many_events import EventSeed, seed_installation
from testlib.recorder_harness import simulated_cameras
from testlib.report import Check, parse_options, print_checks, within
from testlib.running_kilocam import RunningKilocam

from kilocam.cameras.simulate import CameraGroup
from kilocam.core import now_us
from kilocam.core.data_dir import DataDir
from kilocam.core.database import ControlDatabase, SchemaLocation
from kilocam.core.settings import Settings
from kilocam.core.units import DAY_US
from kilocam.events.store.partition_maintenance import PartitionMaintenance
from kilocam.run.installation.installation import MIGRATION_PACKAGES, Installation

MAX_COUNT_S = 2.0
_SETTINGS = '[site]\ntimezone = "Asia/Kolkata"\n[storage]\nkeep = "60d"\n'
_LABELS = ("person",) * 10 + ("car",) * 6 + ("truck", "bicycle", "dog", "cat")
_ZONE_SHARES = {(): 0.7, ("door",): 0.2, ("door", "drive"): 0.1}
_MONTH = {"when": "last 30 days"}
_COUNTS = {
    "all by day": _MONTH | {"by": "day"},
    "all by hour of the day": _MONTH | {"by": "hour"},
    "all by camera": _MONTH | {"by": "camera"},
    "all in one number": _MONTH,
    "people by day": _MONTH | {"by": "day", "classes": ["person"]},
    "two cameras by class": _MONTH | {"by": "class", "cameras": ["cam0", "cam1"]},
    "evenings by weekday": {"when": "last 30 days 17:00 to 22:00", "by": "weekday"},
}
_SLOW_INDEXES = """
select indexname, replace(indexdef, ' ON ONLY ', ' ON ') as statement from pg_indexes
where tablename = 'event' and indexname not in ('event_pkey', 'event_tenant_changed_id_idx')
"""


@contextmanager
def _started(folder: Path, camera_count: int) -> Iterator[RunningKilocam]:
    with simulated_cameras([CameraGroup(count=camera_count)], folder) as played:
        it = RunningKilocam(folder, played)
        it.data.mkdir(exist_ok=True)
        it.start(extra=_SETTINGS, roles="control,api")
        try:
            it.wait_ready(seconds=300)
            yield it
        finally:
            it.stop(waits_for_footage=False)


async def _prepare(it: RunningKilocam, event_count: int) -> None:
    """Store the events unless they are there. Indexes are built afterwards, which is faster."""
    installation = Installation(DataDir(it.data), Settings())
    login = installation.shards, installation.database_secrets
    days = {"from_us": now_us() - 30 * DAY_US, "to_us": now_us()}
    shared = {"cameras": it.names, "labels": _LABELS, "per_visit": 1, "with_tracks": False, **days}
    seeds = [
        EventSeed(count=round(event_count * share), zones=zones, **shared)
        for zones, share in _ZONE_SHARES.items()
    ]
    async with (
        ControlDatabase(*login, MIGRATION_PACKAGES) as control,
        control.session(SchemaLocation(), statement_s=3600) as session,
    ):
        if not await session.fetchval("select exists (select from event)"):
            indexes = await session.fetch(_SLOW_INDEXES)
            for row in indexes:
                await session.execute(f"drop index {row['indexname']}")
            await asyncio.to_thread(seed_installation, it.data, *seeds)
            for row in indexes:
                await session.execute(row["statement"])
        await PartitionMaintenance(control, pausing=False).run(now_us(), 0)


def _call(it: RunningKilocam, method: str, **params: object) -> tuple[str, float]:
    """The answer to an MCP message, and its seconds."""
    message = {"jsonrpc": "2.0", "id": 1, "method": method, "params": params}
    headers = {
        "Authorization": f"Bearer {it.token}",
        "Content-Type": "application/json",
        "Accept": "application/json, text/event-stream",
    }
    request = Request(f"{it.url}/mcp/compact", json.dumps(message).encode(), headers)
    started = time.monotonic()
    with urlopen(request, timeout=90) as response:
        return response.read().decode(), round(time.monotonic() - started, 2)


def _measure(it: RunningKilocam) -> Iterator[Check]:
    yield Check("list of tools, which loads the MCP library, s", _call(it, "tools/list")[1])
    for name, arguments in _COUNTS.items():
        answer, seconds = _call(it, "tools/call", name="count", arguments=arguments)
        total = re.search(r"Total: (\d+)", answer)
        assert total, answer
        yield within(f"{name}, {total[1]} events, s", seconds, MAX_COUNT_S)


def main() -> int:
    options = parse_options(
        __doc__, cameras=200, events=10_000_000, folder=("", "keeps the events for later runs")
    )
    with tempfile.TemporaryDirectory(prefix="kilocam-bench-") as temporary:
        folder = Path(options.folder or temporary)
        folder.mkdir(exist_ok=True)
        folder.chmod(0o755)  # started by root, Postgres runs as another user
        with _started(folder, options.cameras) as it:
            asyncio.run(_prepare(it, options.events))
        with _started(folder, options.cameras) as it:
            return print_checks([*_measure(it)])


if __name__ == "__main__":
    sys.exit(main())
