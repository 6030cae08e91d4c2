"""Makes backups of a running Kilocam, and restores them.

A backup is a folder:

    backup.json     written last; without it the backup is not complete
    database/       the embedded database, see `engines/postgres_backup.py`
    dump/           or the database of `database.url`, see `database/dump.py`
    dump-NAME/      each further shard, see `cli/database_backup.py`
    data/           small files of the data directory, with the keys of footage
    evidence/       kept clips
    keys.json       the key file
    kilocam.toml    the settings file, if one was named
    footage/N/      recordings of the N-th storage path, if they were asked for

Kilocam creates the rest again: `run`, the queue, and the position of published windows. A restored
recorder publishes the windows of the last hour again, so waiting footage is still analysed.
"""

import json
import os
import shutil
from collections.abc import Callable, Collection, Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path

from kilocam import __version__
from kilocam.cli.database_backup import (
    MOVE_WAIT_S,
    DatabaseRestore,
    back_up_databases,
    dump_folder,
    plan_database_restore,
)
from kilocam.core import ConfigError, KilocamError
from kilocam.core.database import HOME, DatabaseError
from kilocam.core.files import write_atomic
from kilocam.recording.evidence import copy_clips
from kilocam.recording.log import list_names, prepare_paths
from kilocam.recording.types.erasures import Erasure, ErasureList
from kilocam.run.engines.postgres import EmbeddedPostgres
from kilocam.run.engines.postgres_backup import restore_database, running_database
from kilocam.run.installation.installation import Installation
from kilocam.run.supervisor.status import DataLock

FORMAT = 3
_FORMAT_WITHOUT_SHARDS = 2
_FORMAT_WITHOUT_DUMP = 1
"""Older versions read these. They would ignore a dump, and report success."""
_ABOUT = "backup.json"
_FOLDERS = ("assignments", "certificate-pins", "films")
"""Folders of the data directory that are copied, in addition to all files in it."""
_EXCLUDED = ("keys.json", "storage.json", "clock.json", "last-time.json")
"""The keys are copied separately; another machine has other disks and another clock."""
_REPLACED = "replaced-"
_TEMPORARY = (".new", ".lock")


@dataclass(frozen=True, slots=True, kw_only=True)
class Backup:
    """Content of a backup."""

    folder: Path
    made: str
    database: bool
    """Whether it has the files of the embedded database."""
    dump: str | None
    """A summary of its dump of the database of `database.url`; None if it has none."""
    shards: dict[str, str]
    """The same for further shards, by name."""
    footage_bytes: int | None
    """None if the backup has no recordings."""


@dataclass(frozen=True, slots=True, kw_only=True)
class RestoreResult:
    """What a restore did with the database and with old data."""

    restored: set[str]
    """Names of shards; the others were left as they are."""
    old_folder: Path | None
    old_schemas: list[str]


def make_backup(
    installation: Installation,
    folder: Path,
    *,
    config: Path | None,
    footage: bool,
    own_database: bool = True,
    without_shards: Collection[str] = (),
    say: Callable[[str], None] = lambda _line: None,
) -> Backup:
    """Write a backup into `folder`, which must be new or empty.

    Without `own_database`, it lacks all databases. `say` gets progress and warnings.

    Raises:
        ConfigError: the data directory is not one of Kilocam, or `folder` is not empty.
        KilocamError: the backup cannot be written; an incomplete one is removed.
    """
    data = installation.data
    if not (data.root / "version").exists():
        raise ConfigError(f"{data.root} is not a data directory of Kilocam: name it with --data")
    if data.root.resolve() in (folder.resolve(), *folder.resolve().parents):
        raise ConfigError(f"backup {folder} is in the data directory: choose another place")
    if not installation.key_file.exists():
        raise ConfigError(f"key file {installation.key_file} is missing: name it in the settings")
    if folder.exists() and any(folder.iterdir()):
        raise ConfigError(f"backup folder {folder} is not empty: name a new folder")
    postgres = installation.postgres
    if postgres is not None and (
        postgres.moved_marker.exists() or (config is None and _was_without_database(installation))
    ):
        raise ConfigError(
            f"the database of {data.root} is on another server: name the settings file with its "
            "database.url with --config"
        )
    folder.mkdir(parents=True, exist_ok=True)
    folder.chmod(0o700)
    try:
        dumps = {}
        if own_database or postgres is not None:
            with _running(installation) as wait_s:
                dumps = back_up_databases(installation, folder, without_shards, wait_s, say)
        return _write(installation, folder, config, dumps, footage=footage)
    except DatabaseError as error:
        advice = "" if postgres else ". --no-database makes one without the database"
        raise KilocamError(f"no backup was made: {error}{advice}") from error
    except OSError as error:
        raise KilocamError(
            f"backup {folder} is not complete ({error.strerror}: {error.filename}): free space or "
            "choose another place"
        ) from None
    finally:
        if not (folder / _ABOUT).exists():
            for path in folder.iterdir():
                shutil.rmtree(path) if path.is_dir() else path.unlink()


def _was_without_database(installation: Installation) -> bool:
    """Whether Kilocam has run here without an embedded database; a backup would make a new one."""
    data = installation.data
    has_run = data.admin_token.exists() or data.machine_name.exists()
    return has_run and not (data.postgres / "cluster").exists()


def _write(
    installation: Installation,
    folder: Path,
    config: Path | None,
    dumps: dict[str, str],
    *,
    footage: bool,
) -> Backup:
    postgres, dump = installation.postgres, dumps.pop(HOME, None)
    _copy_state(installation.data.root, folder / "data")
    copy_clips(installation.data.evidence, folder / "evidence")
    _copy_secret(installation.key_file, folder / "keys.json")
    if config is not None:
        _copy_secret(config, folder / "kilocam.toml")
    copied = None
    if footage:
        paths = enumerate(installation.footage)
        copied = sum(copy_footage(path, folder / "footage" / str(n)) for n, path in paths)
    # After the footage, so that no key of the copied footage is missing.
    if (keys := installation.data.footage_keys).exists():
        _copy_tree(keys, folder / "data" / keys.name)
    made = Backup(
        folder=folder,
        made=datetime.now(UTC).isoformat(timespec="seconds"),
        database=postgres is not None,
        dump=dump,
        shards=dumps,
        footage_bytes=copied,
    )
    needed = FORMAT if dumps else _FORMAT_WITHOUT_SHARDS if dump else _FORMAT_WITHOUT_DUMP
    about = {
        "format": needed,
        "kilocam": __version__,
        "shards": dumps,
        "made": made.made,
        "database": made.database,
        "dump": dump,
        "footage_bytes": copied,
    }
    os.sync()  # backup.json must not be on disk before the other files
    write_atomic(folder / _ABOUT, json.dumps(about, indent=1) + "\n")
    return made


def read_backup(folder: Path) -> Backup:
    """Read the description of a backup.

    Raises:
        ConfigError: the folder has no complete backup, or a newer version made it.
    """
    try:
        about = json.loads((folder / _ABOUT).read_text())
        found = int(about["format"])
        backup = Backup(
            folder=folder,
            made=str(about["made"]),
            database=bool(about["database"]),
            dump=about.get("dump"),
            shards=dict(about.get("shards", {})),
            footage_bytes=about["footage_bytes"],
        )
    except OSError, ValueError, KeyError, TypeError:
        raise ConfigError(
            f"{folder} is not a complete backup of Kilocam: name the folder that contains {_ABOUT}"
        ) from None
    if found > FORMAT:
        raise ConfigError(f"a newer Kilocam made the backup {folder}: upgrade this one")
    return backup


def restore_backup(
    installation: Installation, backup: Backup, *, replace: bool, own_database: bool = True
) -> RestoreResult:
    """Restore a backup into the data directory; existing footage stays.

    Each external database is restored if it is empty, or with `replace`. Without
    `own_database` it is left alone.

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
        erased = ErasureList(data.erasures).current().erasures
        before = _make_way(installation, replace=replace)
        try:
            if embedded:
                # No password: the restored database has the one of the backup's keys.
                restore_database(EmbeddedPostgres(data.postgres, ""), backup.folder / "database")
                data.restore_marker.touch()
            try:
                _copy_tree(backup.folder / "data", data.root)
            finally:
                ErasureList(data.erasures).add(erased)
            _copy_secret(backup.folder / "keys.json", installation.key_file)
            copy_clips(backup.folder / "evidence", data.evidence)
            # It reads the restored key file, and the restored settings of the web UI.
            with_keys = Installation(data, installation.settings, installation.fixed)
            _restore_footage(with_keys.with_stored_settings(), backup)
        except OSError as error:
            raise KilocamError(
                f"backup {backup.folder} is not restored ({error.strerror}: {error.filename}): "
                "free space or make it writable, then restore again with --replace"
            ) from None
        os.sync()
        schemas = [schema for each in planned.values() for schema in each.run(with_keys)]
    restored = {HOME, *planned} if embedded else {*planned}
    return RestoreResult(restored=restored, old_folder=before, old_schemas=schemas)


def erased_since(installation: Installation, backup: Backup) -> list[Erasure]:
    """The erasures of this machine that a backup does not know."""
    file = installation.data.erasures
    known = ErasureList(backup.folder / "data" / file.name).current().erasures
    return [each for each in ErasureList(file).current().erasures if each not in known]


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


def _make_way(installation: Installation, *, replace: bool) -> Path | None:
    """Move old data to another folder; nothing is deleted."""
    root, keys = installation.data.root, installation.key_file
    existing = [
        path
        for path in root.iterdir()
        # The keys of footage stay with the footage, which may be newer than the backup.
        if path.name not in ("run", "footage", "footage-keys", "version", "storage.json")
        and path != installation.data.erasures
        and not path.name.startswith(_REPLACED)
        and path.suffix not in _TEMPORARY
        and (path.is_file() or any(path.iterdir()))
    ]
    if keys.exists() and keys not in existing:
        existing.append(keys)
    if not existing:
        return None
    if not replace:
        raise ConfigError(
            f"data directory {root} already has data ({existing[0].name}): restore into a new one "
            "with --data, or replace the data with --replace"
        )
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


@contextmanager
def _running(installation: Installation) -> Iterator[float]:
    """Start the embedded database unless Kilocam runs; yields how long to wait for a move."""
    postgres, run, wait_s = installation.postgres, installation.data.run, MOVE_WAIT_S
    with ExitStack() as stack:
        if postgres is not None:
            with suppress(ConfigError):  # a running Kilocam holds it
                stack.enter_context(DataLock(run))
                wait_s = 0
            if not wait_s:
                stack.enter_context(running_database(postgres, run / "postgres.log"))
        yield wait_s


def _copy_state(root: Path, into: Path) -> None:
    into.mkdir(mode=0o700)
    for path in root.iterdir():
        state = path.name in _FOLDERS if path.is_dir() else path.suffix not in _TEMPORARY
        if state and path.name not in _EXCLUDED and not path.name.startswith("announced-"):
            _copy_tree(path, into / path.name)


def _copy_tree(source: Path, target: Path) -> None:
    """Copy small files; their writers replace them in one step, so no copy is half written."""
    if not source.is_dir():
        _copy_secret(source, target)
        return
    target.mkdir(mode=0o700, exist_ok=True)
    for path in source.iterdir():
        if path.suffix not in _TEMPORARY:
            _copy_tree(path, target / path.name)


def _copy_secret(source: Path, target: Path) -> None:
    write_atomic(target, source.read_bytes())


def copy_footage(source: Path, target: Path) -> int:
    """Copy recordings that `target` lacks, also while they are written; returns the bytes.

    Complete files never change, so on the same disk they become hard links. Of a file that is being
    written, the present part is copied, as after a power cut. Such a file gets another name when it
    is complete, so a second pass looks for it.
    """
    target.mkdir(mode=0o700, parents=True, exist_ok=True)
    copied = 0
    for _ in range(2):
        existing = {name.identity: name for name in list_names(target)}
        for name in list_names(source):
            known = existing.get(name.identity)
            if known is not None and (known.sealed or not name.sealed):
                continue
            fresh = target / f"{name}.new"
            try:
                _link_or_copy(source / str(name), fresh, link=name.sealed)
            except FileNotFoundError:  # renamed or deleted meanwhile
                continue
            copied += fresh.stat().st_size
            fresh.replace(target / str(name))
            if known is not None:
                (target / str(known)).unlink()
    return copied


def _link_or_copy(source: Path, target: Path, *, link: bool) -> None:
    target.unlink(missing_ok=True)
    if link:
        with suppress(OSError):  # another disk, or one without hard links
            os.link(source, target)
            return
    shutil.copyfile(source, target)
