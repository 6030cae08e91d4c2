"""Finds what was erased and removed after a backup, so that its restore brings none of it back."""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path
from uuid import NAMESPACE_OID, uuid5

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
    saved = replace(installation, data=DataDir(backup.folder / "data")).with_stored_settings()
    beside, footage = backup.folder.resolve().parent, _footage_paths(installation, saved, backup)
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
    later = joined.erasures[len(known.erasures) :]
    has_store = bool(installation.settings.storage.cold or saved.settings.storage.cold)
    lost = _find_lost_moves(later, footage, backup, has_store=has_store)
    return LaterErasures(
        known=known,
        erasures=_undo_moves(later, lost),
        removals=joined.removals[len(known.removals) :],
        places=[*dict.fromkeys(file.parent for file in lists)],
        wanted=files[0],
    )


def _is_same_installation(own_keys: Path, backup_keys: Path) -> bool:
    with suppress(ConfigError):
        return installation_id(own_keys) == installation_id(backup_keys)
    return False


def _footage_paths(installation: Installation, saved: Installation, backup: Backup) -> list[Path]:
    """Those of the settings, those of the backup's web UI, and those that its machine had."""
    chosen = [each for each in saved.footage if each != saved.data.footage]
    paths = *installation.footage, *chosen, *backup.footage_paths
    return [*dict.fromkeys(each.absolute() for each in paths)]


def _find_lost_moves(
    erasures: Sequence[Erasure], footage: Sequence[Path], backup: Backup, *, has_store: bool
) -> list[Erasure]:
    """A move deletes the originals. So it is lost unless its copy is there; newest first.

    An object store has followed the move already. Then only originals in the backup need care.
    """
    moves = sorted(((e.move, e) for e in erasures if e.move), key=lambda pair: -pair[0].before_us)
    if not moves:
        return []
    copies, originals = _imported_files(footage), _imported_files(backup.folder.glob("footage/*"))
    lost = []
    for move, each in moves:
        start_us, end_us = each.start_us + move.by_us, each.end_us + move.by_us
        has_copy = any(at >= move.before_us and a < end_us and b > start_us for at, a, b in copies)
        is_backed_up = any(
            at < move.before_us and a < each.end_us and b > each.start_us for at, a, b in originals
        )
        if has_copy or (has_store and not is_backed_up):
            copies.append((move.before_us - 1, each.start_us, each.end_us))  # of an earlier move
        else:
            lost.append(each)
    return lost


def _imported_files(paths: Iterable[Path]) -> list[tuple[int, int, int]]:
    """The creation, the first moment and the last moment of each."""
    names = (name for path in paths for name in list_names(path) if name.is_from_video)
    return [(each.created_us, each.first_us, each.last_us) for each in names]


def _undo_moves(erasures: Sequence[Erasure], lost: Sequence[Erasure]) -> list[Erasure]:
    """Without the `lost` moves, newest first. What was erased at a new time goes at the old too."""
    kept = [each for each in erasures if each not in lost]
    for move, moved in ((each.move, each) for each in lost if each.move):
        for each in [e for e in kept if not e.move and e.streams[0] == (moved.tenant, move.target)]:
            start_us = max(moved.start_us, each.start_us - move.by_us)
            end_us = min(moved.end_us, each.end_us - move.by_us)
            if start_us < end_us:
                id_ = str(uuid5(NAMESPACE_OID, f"{moved.id}/{each.id}"))
                kept.append(replace(moved, id=id_, start_us=start_us, end_us=end_us, move=None))
    return kept
