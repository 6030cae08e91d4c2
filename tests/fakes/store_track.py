"""Stores an object that has just crossed the picture of `cam0` from left to right; prints its id.

    python tests/fakes/store_track.py DATA CONFIG CLASS

The Python of a running Kilocam runs this, so it uses only names that the last release has, too.
"""

import asyncio
import os
import sys
from pathlib import Path

from kilocam.core import now_us
from kilocam.core.data_dir import DataDir
from kilocam.core.database import ControlDatabase, TenantDatabase
from kilocam.core.ids import make_timed_id
from kilocam.core.settings import load_settings
from kilocam.events import SiteEvent, SiteEventStore
from kilocam.events.partitions import create_partitions
from kilocam.events.store.site_events import TimedBox
from kilocam.fleet import load_camera_rules
from kilocam.run.installation.installation import MIGRATION_PACKAGES, Installation


async def main(data: str, config: str, label: str) -> None:
    installation = Installation(DataDir(Path(data)), load_settings(Path(config)))
    login, start_us = (installation.shards, installation.database_secrets), now_us() - 900_000
    boxes = [
        TimedBox(at_us=start_us + n * 300_000, box=(0.05 + n * 0.23, 0.2, 0.2, 0.5), score=0.9)
        for n in range(4)
    ]
    id_ = make_timed_id(start_us, os.urandom(6))
    async with (
        ControlDatabase(*login, MIGRATION_PACKAGES) as control,
        TenantDatabase(*login) as database,
    ):
        await create_partitions(control, start_us)
        event = SiteEvent(event_id=id_, camera="cam0", label=label, boxes=boxes, colours=("red",))
        await SiteEventStore(database, load_camera_rules).save("default", [event])
    print(id_)


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
