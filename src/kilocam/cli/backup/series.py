"""A folder with several backups, of which the newest ones are kept.

A backup has a temporary name until it is verified, and gets one again before it is deleted. So an
interruption leaves no half backup under the name of a whole one.
"""

import re
import shutil
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from datetime import UTC, datetime
from itertools import count
from operator import attrgetter
from pathlib import Path
from typing import Protocol

from kilocam.cli.backup.contents import ABOUT, Backup, read_backup
from kilocam.cli.backup.making import check_source, find_missing_footage
from kilocam.core import ConfigError, KilocamError
from kilocam.core.files import file_lock, sync_directory
from kilocam.recording.log.disk_identity import mount_point
from kilocam.run.installation.backup_state import BackupStateFile
from kilocam.run.installation.erasure_mirror import installation_id, mirror_file, write_mirror
from kilocam.run.installation.installation import Installation

_NAME = re.compile(r"kilocam-\d{8}T\d{6}Z(-\d+)?")


class BackupMaker(Protocol):
    """`make_backup` with the installation and the options."""

    def __call__(self, folder: Path, *, series: str, number: int) -> Backup:
        """Write and verify a backup."""


def extend_series(
    installation: Installation,
    place: Path,
    keep: int,
    make: BackupMaker,
    say: Callable[[str], None],
    *,
    is_nightly: bool = False,
) -> Backup:
    """Make a backup below `place`, and then delete the older ones beyond `keep`.

    The result is noted for Health. Raises `KilocamError`.
    """
    state, place = BackupStateFile(installation.data), place.absolute()
    try:
        check_place(installation, place)
        with file_lock(installation.data.root / "backup.lock"):
            made = _add(installation, place, make)
            add_place(installation, place, say)
            if made.footage_bytes is not None and (lost := find_missing_footage(installation)):
                say(f"no old backup is deleted, as it may have the only copy: {lost[0].describe()}")
            else:
                _prune(made, keep, say)
    except (KilocamError, OSError) as error:
        text = str(error)
        if isinstance(error, OSError):
            text = f"backups in {place}: {error.strerror}; check that disk, or choose another place"
        with suppress(OSError):
            if (installation.data.root / "version").exists():
                state.note_failure(place, text, is_nightly=is_nightly)
        if isinstance(error, OSError):
            raise KilocamError(text) from None
        raise
    with suppress(OSError):  # the disk of the data directory is full, and Health says so
        state.note_success(place, mount_point(place))
    return made


def check_place(installation: Installation, place: Path) -> None:
    """Raise `ConfigError` if backups below `place` would not be where they are meant to be."""
    check_source(installation, place)
    known = BackupStateFile(installation.data).read().places.get(place)
    is_same_disk = mirror_file(place, installation.key_file).exists()
    if known and known.mount and not known.mount.is_mount() and not is_same_disk:
        raise ConfigError(
            f"no backup was made: the disk of {place} is not mounted; mount it at {known.mount}, "
            "or choose another folder"
        )


def add_place(installation: Installation, place: Path, say: Callable[[str], None]) -> None:
    """Put the list of erasures beside the backups in `place`; Kilocam keeps it up to date."""
    try:
        write_mirror(installation, place)
        BackupStateFile(installation.data).add_place(place)
    except OSError as error:
        say(f"the list of erasures cannot be kept in {place} ({error.strerror})")


def list_series(place: Path) -> list[Backup]:
    """The backups that `--keep` has made there, oldest first. Renamed ones do not count."""
    found = []
    for folder in place.glob("kilocam-*"):
        if _NAME.fullmatch(folder.name) and not folder.is_symlink():
            with suppress(ConfigError):
                found.append(read_backup(folder))
    return sorted((each for each in found if each.series), key=attrgetter("number", "made"))


def choose_backup(folder: Path) -> Backup:
    """The newest backup below a folder, or else the one in it; raises `ConfigError`."""
    found = list_series(folder)
    if len({each.series for each in found}) > 1 and not (folder / ABOUT).exists():
        raise ConfigError(
            f"{folder} has backups of several machines: name one, such as {found[-1].folder}"
        )
    return found[-1] if len({each.series for each in found}) == 1 else read_backup(folder)


def _add(installation: Installation, place: Path, make: BackupMaker) -> Backup:
    series = installation_id(installation.key_file)
    if installation.is_shared:  # the name of a single machine may change with its container
        series += f"-{installation.machine_name}"
    number = 1 + max((e.number for e in list_series(place) if e.series == series), default=0)
    temporary = _temporary_folder(place, series)
    _remove(temporary)
    try:
        made = make(temporary, series=series, number=number)
        name = f"kilocam-{datetime.now(UTC):%Y%m%dT%H%M%SZ}"
        names = (place / f"{name}-{each}".removesuffix("-1") for each in count(1))
        folder = temporary.rename(next(each for each in names if not each.exists()))
    finally:
        shutil.rmtree(temporary, ignore_errors=True)
    with suppress(OSError):  # some shares cannot
        sync_directory(place)
    return replace(made, folder=folder)


def _prune(new: Backup, keep: int, say: Callable[[str], None]) -> None:
    """A backup replaces none that holds more, such as the footage or a further shard."""
    place = new.folder.parent
    older = [
        each
        for each in list_series(place)
        if each.series == new.series and each.number < new.number and each.parts <= new.parts
    ]
    for each in older[::-1][keep - 1 :]:
        _remove(each.folder.rename(_temporary_folder(place, new.series)))
        say(f"the old backup {each.folder} is deleted")


def _temporary_folder(place: Path, series: str) -> Path:
    return place / f".kilocam-{series}.new"


def _remove(folder: Path) -> None:
    if folder.exists():
        shutil.rmtree(folder)
