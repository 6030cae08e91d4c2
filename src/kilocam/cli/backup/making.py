"""Writes one backup while Kilocam runs, or while it is stopped."""

import os
import shutil
from collections.abc import Callable, Collection, Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path

from kilocam.cli.backup.checking import take_checksums, verify_new_backup
from kilocam.cli.backup.contents import ABOUT, Backup, write_description
from kilocam.cli.backup.copies import TEMPORARY, copy_footage, copy_secret, copy_tree
from kilocam.cli.database_backup import MOVE_WAIT_S, back_up_databases
from kilocam.core import ConfigError, KilocamError
from kilocam.core.database import HOME, DatabaseError
from kilocam.recording.evidence import copy_clips
from kilocam.recording.log import DiskIdentities
from kilocam.recording.log.missing_footage import MissingFootage, find_missing
from kilocam.run.engines.postgres_backup import running_database
from kilocam.run.installation.backup_state import STATE_FILE
from kilocam.run.installation.installation import Installation
from kilocam.run.supervisor.status import DataLock

_FOLDERS = ("assignments", "certificate-pins", "films")
"""Folders of the data directory that are copied, in addition to all files in it."""
_EXCLUDED = (
    "keys.json",
    "storage.json",
    "largest-size",
    "clock.json",
    "last-time.json",
    STATE_FILE,
)
"""The keys are copied separately; another machine has other disks and another clock."""


def make_backup(
    installation: Installation,
    folder: Path,
    *,
    config: Path | None,
    footage: bool,
    own_database: bool = True,
    without_shards: Collection[str] = (),
    say: Callable[[str], None] = lambda _line: None,
    series: str = "",
    number: int = 0,
) -> Backup:
    """Write a backup into `folder`, which must be new or empty, and read it back.

    Without `own_database`, it lacks all databases. `say` gets progress and warnings.

    Raises:
        ConfigError: the data directory is not one of Kilocam, or `folder` is not empty.
        KilocamError: the backup cannot be written; an incomplete one is removed.
    """
    check_source(installation, folder)
    data = installation.data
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
    try:
        folder.mkdir(parents=True, exist_ok=True)
        folder.chmod(0o700)
        for each in find_missing_footage(installation) if footage else ():
            if each.away:
                raise KilocamError(f"no backup was made: {each.away}")
        dumps = {}
        if own_database or postgres is not None:
            with _running(installation) as wait_s:
                dumps = back_up_databases(installation, folder, without_shards, wait_s, say)
        made = _write(installation, folder, config, dumps, footage=footage)
        made = replace(made, series=series, number=number)
        os.sync()  # backup.json must not be on disk before the other files
        verify_new_backup(made, installation)
        write_description(made)
    except DatabaseError as error:
        advice = "" if postgres else ". --no-database makes one without the database"
        raise KilocamError(f"no backup was made: {error}{advice}") from error
    except OSError as error:
        raise KilocamError(
            f"backup {folder} is not complete ({error.strerror}: {error.filename}): free space or "
            "choose another place"
        ) from None
    finally:
        with suppress(OSError):
            for path in () if (folder / ABOUT).exists() else folder.iterdir():
                shutil.rmtree(path) if path.is_dir() else path.unlink()
    return made


def check_source(installation: Installation, folder: Path) -> None:
    """Raise `ConfigError` if there is nothing to back up, or `folder` is a part of it."""
    data = installation.data
    if not (data.root / "version").exists():
        raise ConfigError(f"{data.root} is not a data directory of Kilocam: name it with --data")
    if data.root.resolve() in (folder.resolve(), *folder.resolve().parents):
        raise ConfigError(f"backup {folder} is in the data directory: choose another place")
    if not installation.key_file.exists():
        raise ConfigError(f"key file {installation.key_file} is missing: name it in the settings")


def find_missing_footage(installation: Installation) -> list[MissingFootage]:
    """What the storage paths lack, and so a new backup too; raises `OSError`."""
    return find_missing(installation.footage, DiskIdentities(installation.data.storage_marks))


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
    copy_secret(installation.key_file, folder / "keys.json")
    if config is not None:
        copy_secret(config, folder / "kilocam.toml")
    copied = None
    if footage:
        paths = enumerate(installation.footage)
        copied = sum(copy_footage(path, folder / "footage" / str(n)) for n, path in paths)
    # After the footage, so that no key of the copied footage is missing.
    if (keys := installation.data.footage_keys).exists():
        copy_tree(keys, folder / "data" / keys.name)
    return Backup(
        folder=folder,
        made=datetime.now(UTC).isoformat(timespec="seconds"),
        database=postgres is not None,
        dump=dump,
        shards=dumps,
        footage_bytes=copied,
        checksums=take_checksums(folder),
        footage_paths=tuple(each.absolute() for each in installation.footage),
    )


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
        state = path.name in _FOLDERS if path.is_dir() else path.suffix not in TEMPORARY
        if state and path.name not in _EXCLUDED and not path.name.startswith("announced-"):
            copy_tree(path, into / path.name)
