"""Finds what was erased and removed after a backup, so that its restore brings none of it back."""

from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path

from kilocam.cli.backup.contents import Backup
from kilocam.core import ConfigError, format_time
from kilocam.core.data_dir import DataDir
from kilocam.recording.log import list_names
from kilocam.recording.types.erasures import (
    ErasedTimes,
    Erasure,
    Removal,
    read_erasures,
    write_erasures,
)
from kilocam.run.installation.erasure_mirror import installation_id, mirror_file
from kilocam.run.installation.installation import Installation

_REMOVED = {
    "user": "removed users",
    "token": "revoked tokens",
    "person": "removed known people",
    "photo": "removed photos of known people",
}


@dataclass(frozen=True, slots=True, kw_only=True)
class LaterErasures:
    """`known` is the list in the backup. `places` are the folders that have a later one."""

    known: ErasedTimes
    erasures: Sequence[Erasure]
    removals: Sequence[Removal]
    places: Sequence[Path]
    wanted: Path
    """The place of the list beside the backup."""

    @property
    def is_found(self) -> bool:
        """Whether there is any list besides that in the backup."""
        return bool(self.places)

    def describe(self) -> Iterator[str]:
        """Lines for the user."""
        if not self.is_found:
            yield (
                "no list of later erasures was found, so what was erased after the backup comes "
                "back, and so do removed people, removed users and revoked tokens. To prevent "
                f"that, copy {self.wanted.name} from beside the old footage or the newest backup "
                f"to {self.wanted.parent}, and restore then"
            )
            return
        yield f"the list of erasures was found in {', '.join(map(str, self.places))}"
        for each in (each for each in self.erasures if not each.move):
            time = f"from {format_time(each.start_us)} to {format_time(each.end_us)}"
            yield f"the erasure of {each.streams[0]} {time} is repeated when Kilocam starts"
        for kind, count in Counter(each.kind for each in self.removals).items():
            yield f"{_REMOVED.get(kind, kind)} that do not come back: {count}"

    def store(self, file: Path) -> None:
        """Write the list of the restored machine; raises `OSError`."""
        write_erasures(file, self.known | ErasedTimes(self.erasures, self.removals))


def find_later_erasures(installation: Installation, backup: Backup) -> LaterErasures:
    """Look in the data directory, beside the backup, and beside the footage."""
    keys, data = backup.folder / "keys.json", installation.data
    beside, footage = backup.folder.resolve().parent, _footage_paths(installation, backup)
    files = [mirror_file(each, keys) for each in (beside, *footage, data.root)]
    lists = {file: found for file in files if (found := read_erasures(file)) is not None}
    known = read_erasures(DataDir(backup.folder / "data").erasures) or ErasedTimes()
    own, joined = read_erasures(data.erasures), known
    if installation.key_file.exists() and not _is_same_installation(installation.key_file, keys):
        # Its footage stays, and so must its erasures. Its users and tenants are other ones.
        joined |= ErasedTimes(own.erasures if own else ())
    elif own or installation.key_file.exists():
        lists[data.erasures] = own or ErasedTimes()
    for each in lists.values():
        joined |= each
    return LaterErasures(
        known=known,
        erasures=_without_lost_moves(joined.erasures[len(known.erasures) :], footage),
        removals=joined.removals[len(known.removals) :],
        places=[*dict.fromkeys(file.parent for file in lists)],
        wanted=files[0],
    )


def _is_same_installation(own_keys: Path, backup_keys: Path) -> bool:
    with suppress(ConfigError):
        return installation_id(own_keys) == installation_id(backup_keys)
    return False


def _footage_paths(installation: Installation, backup: Backup) -> list[Path]:
    """Those of the settings, those of the backup's web UI, and those that its machine had."""
    saved = replace(installation, data=DataDir(backup.folder / "data")).with_stored_settings()
    chosen = [each for each in saved.footage if each != saved.data.footage]
    paths = *installation.footage, *chosen, *backup.footage_paths
    return [*dict.fromkeys(each.absolute() for each in paths)]


def _without_lost_moves(erasures: Sequence[Erasure], footage: Sequence[Path]) -> list[Erasure]:
    """A move deletes the originals. So it counts only if its copy is there, or has moved on."""
    moves = sorted(((e.move, e) for e in erasures if e.move), key=lambda pair: -pair[0].before_us)
    names = [name for path in (footage if moves else ()) for name in list_names(path)]
    copies = [(e.created_us, e.first_us, e.last_us) for e in names if e.is_from_video]
    lost = set()
    for move, each in moves:
        start_us, end_us = each.start_us + move.by_us, each.end_us + move.by_us
        if any(at >= move.before_us and a < end_us and b > start_us for at, a, b in copies):
            copies.append((move.before_us - 1, each.start_us, each.end_us))
        else:
            lost.add(each)
    return [each for each in erasures if each not in lost]
