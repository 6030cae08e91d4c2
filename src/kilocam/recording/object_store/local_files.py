"""The log files on the disks of this machine, and which of them still need a copy."""

import logging
import shutil
import threading
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from operator import attrgetter
from pathlib import Path

from kilocam.core import Clock, format_time
from kilocam.core.files import write_atomic
from kilocam.recording.log.copy_marks import add_mark, list_marks, remove_mark
from kilocam.recording.log.file_names import FileName
from kilocam.recording.log.read.erased import has_erased
from kilocam.recording.log.read.file_listing import LogFile, StorageDirectory
from kilocam.recording.object_store.catalogue.format import Identity
from kilocam.recording.object_store.catalogue.reader import MAX_AGE_S
from kilocam.recording.types.erasures import NO_ERASURES, ErasureList

MARK_DELAY_US = int(2 * MAX_AGE_S * 1e6)
"""A local file may go only after all readers have learnt of its copy."""
_CATALOGUE_FILE = "copied-to"
"""Has the id of the root for which the marks of a storage path are valid."""
_MAX_RENAMES_US = 1000
"""Each rewrite of a file adds about a microsecond to the creation time in its name."""
_log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True, kw_only=True)
class Backlog:
    """Files without a copy."""

    files: Sequence[LogFile] = ()
    """The sealed ones, oldest first."""
    size: int = 0
    """Of the sealed ones."""
    open_sizes: Mapping[LogFile, int] = field(default_factory=dict)
    """The files that recorders write to."""
    copied_count: int = 0
    """Files on the disks that have a copy."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Loss:
    """Files that were deleted for space before they had a copy."""

    file_count: int
    first_us: int
    last_us: int
    noticed_us: int


class _StoragePath:
    def __init__(self, path: Path) -> None:
        self.path = path
        self.directory = StorageDirectory(path)
        self.files: Sequence[LogFile] = ()
        self.marks: set[str] | None = None
        self.catalogue_id = ""
        self.waiting: dict[LogFile, int] = {}
        """With their sizes."""
        self.open_sizes: dict[LogFile, int] = {}


class LocalFiles:
    """For several threads. A disk that fails or hangs has no files.

    `is_due` says whether the rules let some footage of a file go; its deletion is then no loss.
    """

    def __init__(
        self,
        paths: Sequence[Path],
        clock: Clock,
        is_due: Callable[[FileName], bool],
        erasures: ErasureList = NO_ERASURES,
    ) -> None:
        self.loss: Loss | None = None
        self.lost_count = 0
        self._paths = [_StoragePath(path) for path in paths]
        self._clock = clock
        self._is_due = is_due
        self._erasures = erasures
        self._lock = threading.Lock()
        self._copied: dict[LogFile, int] = {}
        """Files that get their mark at this monotonic time."""

    def open_files(self) -> list[LogFile]:
        """The files that recorders write to, if they need a copy."""
        files = (file for storage in self._paths for file in storage.directory.files())
        return [file for file in files if _is_open(file.name)]

    def versions_of(self, identity: Identity) -> list[LogFile]:
        """Sealed files whose names suggest this identity."""
        files = (file for storage in self._paths for file in storage.files)
        return [file for file in files if file.name.sealed and _may_be(file.name, identity)]

    def awaits_erasure(self, file: LogFile) -> bool:
        """Whether a sealed file has erased footage, and so must stay out of the store."""
        try:
            return has_erased(self._erasures.current(), file)
        except OSError:
            return False  # reading it for the copy fails too

    def copied(self, file: LogFile) -> None:
        """Note that the store has a file."""
        with self._lock:
            self._copied[file] = self._clock.monotonic_us() + MARK_DELAY_US
            for storage in self._paths:
                storage.waiting.pop(file, None)

    def scan(self, catalogue_id: str) -> Backlog:
        """Look at the disks and update the marks; `catalogue_id` is empty while it is unknown."""
        listed = [(storage, storage.directory.files()) for storage in self._paths]
        with self._lock:
            for storage, files in listed:
                with suppress(OSError):  # the recorder reports disks that fail
                    if files:
                        self._scan(storage, files, catalogue_id)
                    else:
                        storage.files, storage.marks, storage.waiting = (), None, {}
                        storage.open_sizes = {}
            waiting = (file for each in self._paths for file in each.waiting)
            return Backlog(
                files=sorted(waiting, key=attrgetter("name.created_us")),
                size=sum(sum(each.waiting.values()) for each in self._paths),
                open_sizes={f: n for each in self._paths for f, n in each.open_sizes.items()},
                copied_count=sum(len(each.marks or ()) for each in self._paths) + len(self._copied),
            )

    def free_bytes(self) -> int:
        """Free space on the disks that answer."""
        free: dict[int, int] = {}
        for storage in self._paths:
            with suppress(OSError):
                if storage.files:
                    free[storage.path.stat().st_dev] = shutil.disk_usage(storage.path).free
        return sum(free.values())

    def _scan(self, storage: _StoragePath, files: Sequence[LogFile], catalogue_id: str) -> None:
        if storage.marks is None:
            storage.marks, storage.catalogue_id = list_marks(storage.path), ""
            with suppress(FileNotFoundError):
                storage.catalogue_id = (storage.path / _CATALOGUE_FILE).read_text(errors="replace")
        if catalogue_id not in ("", storage.catalogue_id):
            self._copied.clear()
            for name in storage.marks:
                remove_mark(storage.path, name)
            storage.marks, storage.files = set(), ()
            storage.catalogue_id = catalogue_id
            with suppress(OSError):  # then the next process looks the files up again
                write_atomic(storage.path / _CATALOGUE_FILE, catalogue_id)
        if files is not storage.files:
            self._update(storage, storage.marks, files)
        for file in storage.open_sizes:
            with suppress(FileNotFoundError):  # it was sealed; the next scan finds it
                storage.open_sizes[file] = file.path.stat().st_size
        now = self._clock.monotonic_us()
        for file, at in list(self._copied.items()):
            if at <= now and file.path.parent == storage.path:
                add_mark(storage.path, file.path.name)
                storage.marks.add(file.path.name)
                del self._copied[file]

    def _update(self, storage: _StoragePath, marks: set[str], files: Sequence[LogFile]) -> None:
        sealed = {file.path.name: file for file in files if file.name.sealed}
        for name in marks - sealed.keys():
            remove_mark(storage.path, name)
            marks.remove(name)
        waiting: dict[LogFile, int] = {}
        for name in sorted(sealed.keys() - marks):
            if (file := sealed[name]) not in self._copied and not file.name.is_for_analysis:
                with suppress(FileNotFoundError):
                    waiting[file] = storage.waiting.get(file) or file.path.stat().st_size
        for file in storage.waiting.keys() - waiting.keys():
            is_rewritten = (_may_be(each.name, file.name.identity) for each in sealed.values())
            if not (self._is_due(file.name) or any(is_rewritten)):
                self._lost(file.name)
        storage.files, storage.waiting = files, waiting
        storage.open_sizes = {f: storage.open_sizes.get(f, 0) for f in files if _is_open(f.name)}

    def _lost(self, name: FileName) -> None:
        _log.error(
            "footage from %s to %s was deleted for space before it was copied to the object "
            "store; repair the store, or add disk space",
            format_time(name.first_us),
            format_time(name.last_us),
        )
        now, old = self._clock.wall_us(), self.loss
        self.lost_count += 1
        self.loss = Loss(
            file_count=old.file_count + 1 if old else 1,
            first_us=min(name.first_us, old.first_us) if old else name.first_us,
            last_us=max(name.last_us, old.last_us) if old else name.last_us,
            noticed_us=now,
        )


def _is_open(name: FileName) -> bool:
    return not (name.sealed or name.is_for_analysis)


def _may_be(name: FileName, identity: Identity) -> bool:
    origin_us, recorder, keep_s = identity
    is_near = 0 <= name.created_us - origin_us < _MAX_RENAMES_US
    return is_near and (name.recorder, name.keep_s) == (recorder, keep_s)
