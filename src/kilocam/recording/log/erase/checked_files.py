"""Tells a recorder whether erasures have work on its disks, so that no process waits for it."""

from collections.abc import Iterable, Sequence
from contextlib import suppress
from pathlib import Path

from kilocam.core.files import write_atomic
from kilocam.recording.log.erase.search import affected_range
from kilocam.recording.log.read.file_listing import FileListing, StorageDirectory
from kilocam.recording.types.erasures import Erasure


def names_to_check(erasures: Sequence[Erasure], listings: Iterable[FileListing]) -> set[str]:
    """The ids of the erasures, and the names of the sealed files near their times."""
    files = (f for each in listings for e in erasures for f in each.sealed(*affected_range(e)))
    return {each.id for each in erasures} | {file.path.name for file in files}


class CheckedFiles:
    """The names of the last pass that left nothing to do, as a file in the folder `run`."""

    def __init__(self, run: Path, paths: Sequence[Path]) -> None:
        self._file = run / "erased-files.txt"
        self._directories = [StorageDirectory(path) for path in paths]
        self._saved: set[str] = set()
        self._idle_with: object = None

    def save(self, names: set[str]) -> None:
        """Raises `OSError`."""
        if names != self._saved:
            write_atomic(self._file, "\n".join(names), durable=False)
            self._saved = names

    def has_work(self, erasures: Sequence[Erasure], at_us: int) -> bool:
        """Whether an erasure or a file is new, or recorders still write files near an erasure."""
        if not erasures:
            return False
        starts, ends = zip(*map(affected_range, erasures), strict=True)
        if at_us < max(ends):
            return True
        state = erasures, [each.listing(min(starts)) for each in self._directories]
        if state != self._idle_with:
            with suppress(OSError, ValueError):
                if names_to_check(*state) <= set(self._file.read_text().splitlines()):
                    self._idle_with = state
        return state != self._idle_with
