"""Connects a machine to the list of erasures (docs/design/erasure.md)."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from functools import partial
from pathlib import Path

from kilocam.core.background import poll_in_thread
from kilocam.core.data_dir import DataDir
from kilocam.core.database import ControlDatabase, DatabaseError, PoolLimits, TenantDatabase
from kilocam.events.retention.erasure_copy import ErasureCopy, ErasurePlace
from kilocam.run.installation.installation import MIGRATION_PACKAGES, Installation

_LIMITS = PoolLimits(connections=1)
_MARKER_EVERY_S = 1.0
_CATCH_UP_S = 2.0


def repetition_marker(data: DataDir) -> Path:
    """Exists from a restore until the API has repeated the list. So long, nothing is given out."""
    return data.root / "repeating-erasures"


def is_repeated(data: DataDir) -> bool:
    """Whether the database may be served; blocks."""
    return not repetition_marker(data).exists()


async def wait_for_repetition(data: DataDir) -> None:
    """Return as soon as the database may be served."""
    if not await asyncio.to_thread(is_repeated, data):
        await poll_in_thread(partial(is_repeated, data), _MARKER_EVERY_S)


def erasure_copy(
    installation: Installation, control: ControlDatabase, database: TenantDatabase, *, records: bool
) -> ErasureCopy:
    """The copy of this machine. One that does not record only hides erased times."""
    places: list[ErasurePlace] = ["disks"] if records else []
    if records and installation.settings.storage.cold:
        places.append("store")
    name = installation.machine_name
    return ErasureCopy(installation.data, control, database, machine=name, places=places)


async def follow_erasures(installation: Installation, *, records: bool) -> None:
    """Run the copy until cancelled, in a process without other use for the database."""
    async with _connected_copy(installation, records=records) as copy:
        await copy.run()


async def catch_up_with_erasures(installation: Installation) -> None:
    """Learn what was erased while this machine was away. Playback must start without that too."""
    if installation.is_shared:
        with suppress(DatabaseError, OSError):
            async with (
                _connected_copy(installation, records=False) as copy,
                asyncio.timeout(_CATCH_UP_S),
            ):
                await copy.refresh()


@asynccontextmanager
async def _connected_copy(
    installation: Installation, *, records: bool
) -> AsyncIterator[ErasureCopy]:
    shards, secrets = installation.shards, installation.database_secrets
    async with (
        ControlDatabase(shards, secrets, MIGRATION_PACKAGES, limits=_LIMITS) as control,
        TenantDatabase(shards, secrets, limits=_LIMITS) as database,
    ):
        yield erasure_copy(installation, control, database, records=records)
