"""Finds the footage that only this machine has.

It reads the disks and their copy marks, so the result is right while the process that copies is
dead or behind. A file gets its mark when all readers know its copy.
"""

from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from kilocam.core import Clock
from kilocam.fleet.machines import UncopiedFootage
from kilocam.recording.log.copy_marks import list_marks
from kilocam.recording.log.disk_timeout import TimeoutExecutor
from kilocam.recording.log.file_names import FileName, parse_name, parse_new_names, read_directory

_TIMEOUT_S = 10.0
_WHILE_RECORDING_US = 10_000_000
"""A machine that records always has such footage, and a disk may have 75,000 files."""


class UncopiedFiles:
    """For one thread."""

    def __init__(self, paths: Sequence[Path], clock: Clock, *, has_store: bool) -> None:
        self._paths, self._clock, self._has_store = paths, clock, has_store
        self._executor = TimeoutExecutor(_TIMEOUT_S, "uncopied-files")
        self._names: dict[Path, dict[str, FileName]] = {}
        self._sealed_sizes: dict[Path, dict[str, int]] = {}
        self._found: UncopiedFootage | None = None
        self._found_us = 0

    def find(self, *, is_recording: bool) -> UncopiedFootage | None:
        """None if a disk fails or hangs. Blocks."""
        now = self._clock.monotonic_us()
        is_recent = now - self._found_us < _WHILE_RECORDING_US
        if not (is_recording and is_recent and self._found and self._found.size):
            self._found, self._found_us = None, now
            with suppress(OSError):
                self._found = self._executor.run(self._scan)
        return self._found

    def _scan(self) -> UncopiedFootage:
        files = [file for path in self._paths for file in self._uncopied(path)]
        now = self._clock.wall_us()
        spans = [(n.first_us, n.last_us) if n.sealed else (n.created_us, now) for n, _ in files]
        return UncopiedFootage(
            size=sum(size for _, size in files),
            first_us=min((first for first, _ in spans), default=0),
            last_us=max((last for _, last in spans), default=0),
            is_being_copied=self._has_store,
        )

    def _uncopied(self, path: Path) -> list[tuple[FileName, int]]:
        names = parse_new_names(read_directory(path), self._names.get(path, {}), parse_name)
        self._names[path] = names
        marks = list_marks(path) if self._has_store else set()
        known = self._sealed_sizes.get(path, {})
        sizes = {
            file: known.get(file) or _size(path / file)
            for file, name in names.items()
            if file not in marks and not name.is_for_analysis
        }
        self._sealed_sizes[path] = {
            file: size for file, size in sizes.items() if names[file].sealed
        }
        return [(names[file], size) for file, size in sizes.items()]


def _size(file: Path) -> int:
    try:
        return file.stat().st_size
    except FileNotFoundError:
        return 1  # it may have been sealed since the listing, so it must still count
