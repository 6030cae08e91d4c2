"""Restores a backup into a data directory, and into the databases of the settings."""

import os
import shutil
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path

from kilocam.cli.backup.checking import verify_backup
from kilocam.cli.backup.contents import Backup
from kilocam.cli.backup.copies import TEMPORARY, copy_footage, copy_secret, copy_tree
from kilocam.cli.backup.erasure_lists import LaterErasures, find_later_erasures
from kilocam.cli.database_backup import dump_folder
from kilocam.cli.database_restore import DatabaseRestore, plan_database_restore
from kilocam.core import ConfigError, KilocamError
from kilocam.core.data_dir import DataDir
from kilocam.core.database import HOME
from kilocam.recording.evidence import copy_clips
from kilocam.recording.log import prepare_paths
from kilocam.recording.types.erasures import ErasureList
from kilocam.run.engines.postgres import EmbeddedPostgres
from kilocam.run.engines.postgres_backup import restore_database
from kilocam.run.installation.backup_state import STATE_FILE, BackupStateFile
from kilocam.run.installation.installation import Installation
from kilocam.run.installation.machine_erasures import repetition_marker
from kilocam.run.supervisor.status import DataLock

_REPLACED = "replaced-"


@dataclass(frozen=True, slots=True, kw_only=True)
class RestoreResult:
    """What a restore did with the database and with old data."""

    restored: set[str]
    """Names of shards; the others were left as they are."""
    old_folder: Path | None
    old_schemas: list[str]


def restore_backup(
    installation: Installation,
    backup: Backup,
    *,
    replace: bool,
    own_database: bool = True,
    announce: Callable[[LaterErasures], None] = lambda _: None,
) -> RestoreResult:
    """Restore a backup into the data directory; existing footage stays.

    Each external database is restored if it is empty, or with `replace`. Without
    `own_database` it is left alone. `announce` is called after the checks, before any change.

    Raises:
        ConfigError: Kilocam runs there, or there is old data and `replace` is false.
        KilocamError: the backup is damaged, the disk is full, or the database refuses it.
    """
    data, embedded = installation.data, not installation.settings.database.url
    if embedded and not backup.database:
        raise ConfigError(
            f"backup {backup.folder} was made with an external database: name the settings file "
            "with its database.url with --config"
        )
    data.open()
    with DataLock(data.run):
        planned = _plan_databases(installation, backup, replace=replace) if own_database else {}
        existing = _find_old_data(installation, replace=replace)
        verify_backup(backup)
        later = find_later_erasures(installation, backup)
        announce(later)
        before = _make_way(data.root, existing)
        try:
            if embedded:
                # No password: the restored database has the one of the backup's keys.
                restore_database(EmbeddedPostgres(data.postgres, ""), backup.folder / "database")
                data.restore_marker.touch()
            later.store(data.erasures)
            if own_database:
                hold_back_until_repeated(data)
            for path in (backup.folder / "data").iterdir():
                # The copy of the users would let removed ones in while the database is away.
                if path.name != data.erasures.name and not (
                    path.name == data.users.name and later.removals
                ):
                    copy_tree(path, data.root / path.name)
            copy_secret(backup.folder / "keys.json", installation.key_file)
            copy_clips(backup.folder / "evidence", data.evidence)
            # It reads the restored key file, and the restored settings of the web UI.
            with_keys = Installation(data, installation.settings, installation.fixed)
            _restore_footage(with_keys.with_stored_settings(), backup)
        except OSError as error:
            raise KilocamError(
                f"backup {backup.folder} is not restored ({error.strerror}: {error.filename}): "
                "free space or make it writable, then restore again with --replace"
            ) from None
        with suppress(OSError):  # the backups may be on a disk that cannot be written
            if (place := backup.folder.resolve().parent) in later.places:
                BackupStateFile(data).add_place(place)
        os.sync()
        schemas = [schema for each in planned.values() for schema in each.run(with_keys)]
    restored = {HOME, *planned} if embedded else {*planned}
    return RestoreResult(restored=restored, old_folder=before, old_schemas=schemas)


def hold_back_until_repeated(data: DataDir) -> None:
    """Let the next start repeat the list of erasures before it serves; raises `OSError`."""
    if ErasureList(data.erasures).current():
        repetition_marker(data).touch()


def _plan_databases(
    installation: Installation, backup: Backup, *, replace: bool
) -> dict[str, DatabaseRestore]:
    """Check all databases before the first is changed."""
    settings, planned = installation.settings.database, {}
    urls = {each.name: each.url for each in settings.shard}
    if unknown := backup.shards.keys() - urls.keys():
        raise ConfigError(
            f"backup {backup.folder} has the shard {min(unknown)!r}, which the settings lack: name "
            "the file with its [[database.shard]] with --config"
        )
    if settings.url and (backup.dump or backup.database):
        dump = dump_folder(backup.folder, HOME) if backup.dump else None
        planned[HOME] = plan_database_restore(settings.url, dump, replace=replace)
    for name in backup.shards:
        dump = dump_folder(backup.folder, name)
        planned[name] = plan_database_restore(urls[name], dump, replace=replace)
    return {name: each for name, each in planned.items() if each}


def _restore_footage(installation: Installation, backup: Backup) -> None:
    paths = installation.footage
    for folder in sorted((backup.folder / "footage").glob("*")):
        target = paths[min(int(folder.name), len(paths) - 1)]
        prepare_paths([target])
        copy_footage(folder, target)


def _find_old_data(installation: Installation, *, replace: bool) -> list[Path]:
    root, keys = installation.data.root, installation.key_file
    existing = [
        path
        for path in root.iterdir()
        # The keys of footage stay with the footage, which may be newer than the backup.
        if path.name not in ("run", "footage", "footage-keys", "version", "storage.json")
        and path.name not in (installation.data.erasures.name, STATE_FILE, "largest-size")
        and not path.name.startswith(_REPLACED)
        and path.suffix not in TEMPORARY
        and (path.is_file() or any(path.iterdir()))
    ]
    if keys.exists() and keys not in existing:
        existing.append(keys)
    if existing and not replace:
        raise ConfigError(
            f"data directory {root} already has data ({existing[0].name}): restore into a new one "
            "with --data, or replace the data with --replace"
        )
    return existing


def _make_way(root: Path, existing: Sequence[Path]) -> Path | None:
    """Move old data to another folder; nothing is deleted."""
    if not existing:
        return None
    aside = root / f"{_REPLACED}{datetime.now(UTC):%Y%m%dT%H%M%SZ}"
    try:
        aside.mkdir(mode=0o755)  # the database's user needs access
        for path in existing:
            shutil.move(path, aside / path.name)
    except OSError as error:
        raise KilocamError(
            f"{error.filename} cannot be moved to {aside} ({error.strerror}): move it away yourself"
        ) from None
    return aside
