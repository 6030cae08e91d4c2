"""Applies erasures to the storage paths of a machine, also to files that arrive later."""

import time
from collections.abc import Callable, Collection, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path

from kilocam.core import CameraKey, now_us
from kilocam.recording.log.disk import Disk, lock_if_free
from kilocam.recording.log.disk_identity import DiskIdentities, hidden_footage_problem
from kilocam.recording.log.disk_timeout import TimeoutExecutor
from kilocam.recording.log.encryption import NO_KEYS, RecordCipher
from kilocam.recording.log.erase.checked_files import names_to_check
from kilocam.recording.log.erase.file_erasure import erase_file
from kilocam.recording.log.erase.search import ErasureSearch
from kilocam.recording.log.errors import DiskMissing, FormatError, LogError
from kilocam.recording.log.file_names import FileName, list_names
from kilocam.recording.log.index import IndexEntry
from kilocam.recording.log.maintain.camera_thinning import FrameCutter
from kilocam.recording.log.read.file_cache import FileCache
from kilocam.recording.log.read.file_listing import LogFile
from kilocam.recording.log.sealed_file import DamagedFile, SealedFile
from kilocam.recording.log.write.recovery import recover_file
from kilocam.recording.types.erasures import Erasure

TURN_S = 2.0
"""Then the next erasure has its turn, so that a long one delays no short one."""
_HANG_S = 10.0
_SETTLED_S = 60.0


@dataclass(slots=True)
class ErasurePass:
    """What one pass has found."""

    done: set[Erasure] = field(default_factory=set)
    problems: dict[Erasure, str] = field(default_factory=dict)
    has_rewritten: bool = False
    needs_seal: bool = False
    """A recorder writes to a file that must change."""
    checked: set[str] = field(default_factory=set)
    """For `CheckedFiles`, if it has looked at sealed files and none is left to change."""


class _DiskFiles:
    """Implements `IndexedFiles` with the files as they are at one moment."""

    def __init__(self, caches: dict[Path, FileCache]) -> None:
        self._caches = caches
        self.listings = {path: cache.current_listing().parts[0] for path, cache in caches.items()}

    def between(self, keys: Sequence[CameraKey], from_us: int, to_us: int) -> list[LogFile]:  # noqa: ARG002 - `IndexedFiles`
        return [file for each in self.listings.values() for file in each.sealed(from_us, to_us)]

    def entries(self, file: LogFile, key: CameraKey) -> list[IndexEntry] | None:
        """Raises `FileNotFoundError`: a file that was replaced must not count as empty."""
        if not file.name.sealed:
            return self._caches[file.path.parent].contents(file, key)[1]
        with suppress(FormatError), file.path.open("rb") as opened:
            sealed = SealedFile(opened.fileno(), file.path)
            return sealed.entries(opened.fileno(), row) if (row := sealed.row(key)) else []
        return None

    def may_grow(self, file: LogFile, key: CameraKey) -> bool:
        """A file that somebody copies into the path looks damaged until it is complete."""
        is_recent = abs(time.time() - file.path.stat().st_mtime) < _SETTLED_S
        return is_recent and self.entries(file, key) is None

    def is_taken(self, path: Path, name: FileName) -> bool:
        others = self.listings[path].created_at(name.created_us)
        return any(other.name.identity == name.identity for other in others)


class DiskEraser:
    """For one thread, and one eraser for each path."""

    def __init__(
        self,
        paths: Sequence[Path],
        cutter: FrameCutter,
        *,
        cipher: RecordCipher = NO_KEYS,
        marks: DiskIdentities | None = None,
        disk: Disk | None = None,
    ) -> None:
        self._caches = {path: FileCache([path], None) for path in paths}
        self._executors = {path: TimeoutExecutor(_HANG_S, "log-path") for path in paths}
        self._marks, self._disk = marks, disk or Disk()
        self._erase = partial(erase_file, cutter=cutter, cipher=cipher, disk=self._disk)
        self._searches: dict[Erasure, ErasureSearch[LogFile]] = {}
        self._clean_listings: dict[Erasure, object] = {}

    def run_once(self, erasures: Sequence[Erasure], confirmed: Collection[Erasure]) -> ErasurePass:
        """Work on each erasure for a moment. Of `confirmed` ones only sealed files are checked."""
        found = ErasurePass()
        away = {path: problem for path in self._caches if (problem := self._check(path))}
        caches = {path: cache for path, cache in self._caches.items() if path not in away}
        problem = next(iter(away.values()), "") or hidden_footage_problem(caches)
        list_files = partial(_DiskFiles, caches)
        listings = (first := list_files()).listings
        due = [e for e in erasures if e not in confirmed or self._clean_listings.get(e) != listings]
        for erasure in reversed(due):
            search = self._searches.get(erasure) or ErasureSearch(erasure)
            self._searches[erasure] = search
            try:
                self._erase_sealed(search, files := list_files(), found)
                if not search.has_unchecked(files):
                    self._clean_listings[erasure] = files.listings
                if erasure not in confirmed and self._is_done(search, list_files, found):
                    if problem:
                        found.problems[erasure] = problem
                    else:
                        found.done.add(erasure)
            except FileNotFoundError:
                continue  # the next pass finds the file under its new name
            except (OSError, LogError) as error:
                found.problems[erasure] = f"{error}; check the disk"
        if due and not any(self._searches[each].has_unchecked(first) for each in due):
            found.checked = names_to_check(erasures, listings.values())
        return found

    def _check(self, path: Path) -> str:
        """Why the files of a path are out of reach."""
        try:
            self._executors[path].run(
                partial(self._marks.check if self._marks else Path.stat, path)
            )
        except DiskMissing as error:
            return str(error)
        except OSError as error:
            return f"storage path {path}: {error.strerror or error}; check the disk"
        return ""

    def _erase_sealed(
        self, search: ErasureSearch[LogFile], files: _DiskFiles, found: ErasurePass
    ) -> None:
        until_s = time.monotonic() + TURN_S
        for file in search.affected(files):
            is_taken = partial(files.is_taken, file.path.parent)
            try:
                if files.may_grow(file, search.erasure.streams[0]):
                    continue
                new = self._erase(file.path, search.erasure, search.borders, is_taken=is_taken)
            except FileNotFoundError:
                continue  # another process replaces it, and the next pass takes its result
            except (OSError, LogError) as error:
                found.problems[search.erasure] = (
                    f"log file {file.path} cannot be rewritten: {error}; check the disk and its "
                    "free space"
                )
                continue
            if new == file.path:
                search.accept(file)
            found.has_rewritten = True
            if time.monotonic() > until_s:
                return

    def _is_done(
        self,
        search: ErasureSearch[LogFile],
        list_files: Callable[[], _DiskFiles],
        found: ErasurePass,
    ) -> bool:
        """Files go from temporary to open to sealed, so they are looked at in this order."""
        if search.has_unchecked(files := list_files()):
            return False
        temporary = [file for path in files.listings for file in _temporary_files(path)]
        if [file for file in temporary if not _clear_temporary(file, search)]:
            return False
        if not self._clear_open_files(search, list_files(), found):
            return False
        files = list_files()
        for path, listing in files.listings.items():
            if listing.files:
                self._disk.sync_directory(path)  # no power cut may bring an old file back
            elif list_names(path):
                return False  # a listing that fails is empty
        return not search.has_unchecked(files)

    def _clear_open_files(
        self, search: ErasureSearch[LogFile], files: _DiskFiles, found: ErasurePass
    ) -> bool:
        borders, is_clear = search.read_borders(files), True
        for file in (file for listing in files.listings.values() for file in listing.active):
            if any(search.changes(files.entries(file, k) or (), e) for k, e in borders.items()):
                path, is_clear = file.path.parent, False
                sealed = recover_file(path, file.name, self._disk, now_us())
                found.needs_seal |= sealed is None
        return is_clear


def _temporary_files(path: Path) -> list[Path]:
    """Those of moves, rewrites, uploads and late footage."""
    found = (*path.glob(".*"), *path.glob(".late/*"))
    return [file for file in found if file.is_file()]


def _clear_temporary(file: Path, search: ErasureSearch[LogFile]) -> bool:
    """Delete an abandoned file with erased footage; False while its writer lives."""
    with suppress(FileNotFoundError), file.open("rb") as opened:
        index = DamagedFile(opened.fileno(), file).index
        if any(search.changes(index.entries(key), ()) for key in search.erasure.streams):
            if not lock_if_free(opened.fileno(), file):
                return False
            file.unlink()
    return True
