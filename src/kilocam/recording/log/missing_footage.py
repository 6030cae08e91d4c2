"""Finds footage that has left the storage paths although Kilocam did not delete it (P14)."""

from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from functools import partial
from itertools import islice
from pathlib import Path

from kilocam.core import SECOND_US
from kilocam.recording.log.disk_identity import DiskIdentities
from kilocam.recording.log.disk_timeout import TimeoutExecutor
from kilocam.recording.log.errors import DiskMissing
from kilocam.recording.log.file_names import FileName, parse_name, read_directory
from kilocam.recording.log.inventory import (
    INVENTORY_FOLDER,
    add_entry,
    entry_of,
    file_name_of,
    remove_entry,
)

_TIMEOUT_S = 20.0
_MAX_NEW_ENTRIES = 2000
"""In one check, so that a large log without an inventory keeps the time limit."""


@dataclass(frozen=True, slots=True, kw_only=True)
class MissingFootage:
    """What one storage path lacks."""

    path: Path
    away: str = ""
    """Cause and remedy, if its disk is not mounted. Nothing else is known then."""
    vanished_us: int | None = None
    """When the whole folder was found gone or emptied; 0 if no recorder has noticed it yet."""
    files: tuple[FileName, ...] = ()
    """Single files, oldest first."""
    listed_count: int = 0
    """The names that the path has."""

    @property
    def is_missing(self) -> bool:
        """Whether anything is."""
        return bool(self.away or self.files) or self.vanished_us is not None

    def describe(self) -> str:
        """The cause and the remedy, in one line."""
        if self.away:
            return self.away
        if self.vanished_us is not None:
            time = f"from before {_minute(self.vanished_us)}" if self.vanished_us else "in it"
            return (
                f"storage path {self.path}: the folder was deleted, renamed or emptied, or its "
                f"disk was replaced, so footage {time} is gone; if you still have it, move all "
                "its files back"
            )
        firsts, lasts = zip(*map(recorded_time, self.files), strict=True)
        files = "1 file was" if len(self.files) == 1 else f"{len(self.files)} files were"
        return (
            f"storage path {self.path}: {files} removed, and not by Kilocam, with footage between "
            f"{_minute(min(firsts))} and {_minute(max(lasts))}; `kilocam verify` lists "
            "what is missing"
        )


def _minute(moment_us: int) -> str:
    return f"{datetime.fromtimestamp(moment_us // SECOND_US, UTC):%Y-%m-%d %H:%M} UTC"


def recorded_time(name: FileName) -> tuple[int, int]:
    """The first and the last moment of a file; of one that was not sealed, only its creation."""
    return (name.first_us, name.last_us) if name.sealed else (name.created_us, name.created_us)


def find_missing(paths: Sequence[Path], identities: DiskIdentities) -> list[MissingFootage]:
    """What the paths lack. Changes nothing; may hang with a disk, and raise `OSError`."""
    found = [_examine(path, identities, completes=False) for path in paths]
    return [rest for each in found if (rest := _without_moved(each, paths)).is_missing]


class InventoryCheck:
    """Checks the paths again and again, and enters files that lack an entry; for one thread."""

    def __init__(self, paths: Sequence[Path], identities: DiskIdentities) -> None:
        self._identities = identities
        self._executors = {path: TimeoutExecutor(_TIMEOUT_S, "log-path") for path in paths}
        self._found: dict[Path, MissingFootage] = {}

    @property
    def listed_count(self) -> int:
        """The names that the last check has listed, which decide its cost."""
        return sum(each.listed_count for each in self._found.values())

    def run(self) -> list[MissingFootage]:
        """What the paths lack. A path that fails or hangs keeps its last result."""
        working = []
        for path, executor in self._executors.items():
            with suppress(OSError):  # the writer reports it
                examine = partial(_examine, path, self._identities, completes=True)
                self._found[path] = executor.run(examine)
                working.append(path)
        for path in working:
            if self._found[path].files:
                with suppress(OSError):
                    reduce = partial(_without_moved, self._found[path], working)
                    self._found[path] = self._executors[path].run(reduce)
        return [each for each in self._found.values() if each.is_missing]

    def forget(self, missing: MissingFootage, is_past: Callable[[FileName | int], bool]) -> None:
        """No longer miss some files, or a folder that vanished at some time; raises `OSError`."""

        def remove() -> None:
            if missing.vanished_us and is_past(missing.vanished_us):
                self._identities.forget_loss(missing.path)
            for name in filter(is_past, missing.files):
                remove_entry(missing.path / str(name))

        self._executors[missing.path].run(remove)


def _examine(path: Path, identities: DiskIdentities, *, completes: bool) -> MissingFootage:
    try:
        identities.check(path)
    except DiskMissing as error:
        return MissingFootage(path=path, away=str(error))
    entries, files = _entered(path), set(read_directory(path))
    if completes:
        _add_entries(path, files - entries)
        for name in filter(None, map(parse_name, entries - files)):
            if not name.sealed and _is_sealed_in(files, name):  # as after a crash while sealing
                remove_entry(path / str(name))
    return MissingFootage(
        path=path,
        vanished_us=identities.vanished_us(path),
        files=_confirmed(path, entries - files, files),
        listed_count=len(files),
    )


def _entered(path: Path) -> set[str]:
    return set(map(file_name_of, read_directory(path / INVENTORY_FOLDER)))


def _confirmed(path: Path, lacking: set[str], listed: set[str]) -> tuple[FileName, ...]:
    """Look again, because a file may be sealed or deleted during a listing."""
    if not lacking:
        return ()
    listed = listed | set(read_directory(path))
    names = sorted(filter(None, map(parse_name, lacking - listed)))
    return tuple(
        name
        for name in names
        if name.sealed or not _is_sealed_in(listed, name)
        if (entry := entry_of(path / str(name))) and entry.exists()
    )


def _is_sealed_in(listed: set[str], name: FileName) -> bool:
    stem = str(name).partition(".")[0] + "_"
    return any(each.startswith(stem) for each in listed)


def _add_entries(path: Path, names: set[str]) -> None:
    """For files that were copied here, or whose entry a crash or a full disk has prevented."""
    for name in islice(filter(parse_name, names), _MAX_NEW_ENTRIES):
        add_entry(file := path / name)
        if not file.exists():  # it was deleted or sealed meanwhile
            remove_entry(file)


def _without_moved(missing: MissingFootage, paths: Sequence[Path]) -> MissingFootage:
    """A file that was moved to another storage path is not lost."""
    others = [path for path in paths if path != missing.path]
    files = (e for e in missing.files if not any((path / str(e)).exists() for path in others))
    return replace(missing, files=tuple(files))
