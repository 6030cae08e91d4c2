"""Copies all databases into a backup, so that the copies agree about the shard of each tenant.

Servers share no snapshot. So the copies count only if no move ran and the directory stayed the same
meanwhile. Home is first: an erasure or a parked window that it still lists is safe to repeat.
"""

import asyncio
import shutil
import time
from collections.abc import Callable, Collection
from pathlib import Path

from kilocam.core import ConfigError, KilocamError
from kilocam.core.database import HOME, ControlDatabase, DatabaseError, Shard
from kilocam.core.database.dump import DumpContents
from kilocam.core.database.dump_export import DirectoryState, export_dump, read_directory
from kilocam.run.engines.postgres_backup import back_up_database
from kilocam.run.installation.installation import Installation

MOVE_WAIT_S = 3600.0
_ATTEMPTS = 3


def describe_dump(contents: DumpContents) -> str:
    """The numbers by which a user sees that a dump is not empty."""
    rows = sum(table.row_count for table in contents.tables)
    cameras, events = contents.row_count("camera"), contents.row_count("event")
    return f"cameras: {cameras}, events: {events}, rows in all: {rows}"


def dump_folder(backup: Path, shard: str) -> Path:
    """Where a backup has the dump of a shard."""
    return backup / ("dump" if shard == HOME else f"dump-{shard}")


def back_up_databases(
    installation: Installation,
    folder: Path,
    without: Collection[str],
    wait_s: float,
    say: Callable[[str], None],
) -> dict[str, str]:
    """Copy all shards into the empty `folder`; returns summaries of the dumps, by shard."""
    shards = [each for each in installation.shards if each.name not in without]
    for _ in range(_ATTEMPTS):
        before = _wait_for_moves(installation, wait_s, say)
        if unknown := {*before.shards.values()} - {*without, *(each.name for each in shards)}:
            raise ConfigError(
                f"no backup was made: tenants are on shard {min(unknown)!r}, which the settings "
                "lack: name the file with its [[database.shard]] with --config"
            )
        dumps = {each.name: text for each in shards if (text := _copy(installation, each, folder))}
        if not installation.settings.database.shard:
            return dumps
        misplaced = asyncio.run(_find_misplaced(installation))
        if _read(installation) == before:
            for line in misplaced.values():
                say(f"this backup lacks a tenant: {line}")
            return dumps
        say("a tenant was added, moved or erased meanwhile: copying the databases again")
        for path in folder.iterdir():
            shutil.rmtree(path)
    raise KilocamError("no backup was made: tenants are being added or moved; try again later")


def _read(installation: Installation) -> DirectoryState:
    return asyncio.run(read_directory(installation.database_url, installation.database_secrets))


def _wait_for_moves(
    installation: Installation, wait_s: float, say: Callable[[str], None]
) -> DirectoryState:
    deadline, state = time.monotonic() + wait_s, _read(installation)
    if state.moving and wait_s:
        say(f"waiting until tenant {state.moving!r} has moved")
    while state.moving:
        if time.monotonic() >= deadline:
            raise KilocamError(
                f"no backup was made: tenant {state.moving!r} is moving; let Kilocam finish or "
                "cancel the move, then try again"
            )
        time.sleep(1)
        state = _read(installation)
    return state


def _copy(installation: Installation, shard: Shard, folder: Path) -> str | None:
    if shard.name == HOME and installation.postgres is not None:
        back_up_database(installation.postgres, folder / "database")
        return None
    into, secrets = dump_folder(folder, shard.name), installation.database_secrets
    try:
        return describe_dump(asyncio.run(export_dump(shard.url, secrets, into, shard.name)))
    except DatabaseError as error:
        if shard.name == HOME:
            raise
        raise KilocamError(
            f"no backup was made: {error}. `--without-shard {shard.name}` makes one of the others"
        ) from error


async def _find_misplaced(installation: Installation) -> dict[str, str]:
    async with ControlDatabase(installation.shards, installation.database_secrets, ()) as control:
        return await control.misplaced_tenants()
