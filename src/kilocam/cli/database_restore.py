"""Checks the dump of a database in a backup, and restores the database from it."""

import asyncio
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path

from kilocam.cli.database_backup import dump_folder
from kilocam.core import ConfigError
from kilocam.core.database import ControlDatabase, DatabaseError, redact_url
from kilocam.core.database.dump import DumpContents, read_dump
from kilocam.core.database.dump_import import (
    import_dump,
    inspect_target,
    plan_migrations,
    set_data_aside,
)
from kilocam.fleet.erasure import TenantErasure
from kilocam.run.installation.installation import MIGRATION_PACKAGES, Installation


@dataclass(frozen=True, slots=True, kw_only=True)
class DatabaseRestore:
    """A checked dump, and the database that is going to get it."""

    url: str = field(repr=False)
    folder: Path
    contents: DumpContents
    replaces_data: bool

    def run(self, installation: Installation) -> list[str]:
        """Load the dump; returns the schemas to which old data was moved.

        Raises:
            DatabaseError: the database cannot be reached, or refuses the dump.
        """
        url, secrets = self.url, installation.database_secrets
        aside = asyncio.run(set_data_aside(url)) if self.replaces_data else []
        try:
            asyncio.run(import_dump(url, secrets, self.folder, self.contents, MIGRATION_PACKAGES))
        except DatabaseError as error:
            old = f"; its old data is in schema {', '.join(aside)}" if aside else ""
            raise DatabaseError(
                f"the database is not restored: {error}; then restore again with --replace{old}"
            ) from error
        return aside


def plan_database_restore(url: str, dump: Path | None, *, replace: bool) -> DatabaseRestore | None:
    """Check dump and database before anything is changed; None if the database keeps its data.

    `dump` is None for a backup of the embedded database.

    Raises:
        ConfigError: the database cannot get this backup.
        DatabaseError: the dump is damaged or too new, or the database cannot be reached.
    """
    where, target = redact_url(url), asyncio.run(inspect_target(url))
    if dump is None:
        if target.has_data:
            return None
        raise ConfigError(
            f"this backup has an embedded database, and database {where} is empty: restore it "
            "without database.url, then run `kilocam move-database`"
        )
    contents = read_dump(dump)
    if target.has_data and not replace:
        if target.key_ids == contents.key_ids:  # only a machine is replaced
            return None
        raise ConfigError(
            f"database {where} has the data of another Kilocam: name an empty one in "
            "the settings, or replace the data with --replace"
        )
    if target.is_in_use:
        raise ConfigError(
            f"database {where} is in use: stop Kilocam on all machines, or restore only the files "
            "of this machine with --no-database"
        )
    plan_migrations(contents, MIGRATION_PACKAGES)
    return DatabaseRestore(url=url, folder=dump, contents=contents, replaces_data=target.has_data)


def restore_shard(
    installation: Installation, backup: Path, name: str, *, replace: bool
) -> list[str]:
    """Restore one database and no files; returns the schemas to which old data was moved."""
    shard = next((each for each in installation.shards[1:] if each.name == name), None)
    if shard is None or not dump_folder(backup, name).is_dir():
        where = f"backup {backup}" if shard else "the settings file"
        raise ConfigError(f"{where} has no further shard {name!r}: check the name and --config")
    keys = installation.key_file
    if not keys.exists() or keys.read_bytes() != (backup / "keys.json").read_bytes():
        raise ConfigError(f"backup {backup} was not made with the key file {keys}: check --data")
    planned = plan_database_restore(shard.url, dump_folder(backup, name), replace=replace)
    if planned is None:
        raise ConfigError(f"shard {name!r} has data already: --replace replaces that")
    control = ControlDatabase(installation.shards, installation.database_secrets, ())
    return asyncio.run(_load_without_erased(control, name, partial(planned.run, installation)))


async def _load_without_erased(
    control: ControlDatabase, shard: str, load: Callable[[], list[str]]
) -> list[str]:
    """Home is asked first, so that nothing is loaded while it is away."""
    async with control:
        erasure = TenantErasure(control)
        erased = await erasure.erased_tenants()
        old_schemas = await asyncio.to_thread(load)
        for tenant in erased:
            await erasure.delete_rows(tenant, shard)
    return old_schemas
