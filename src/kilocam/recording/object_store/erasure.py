"""Applies erasures to the object store: to the machine's folder, and to those of silent machines.

The search and the rewriting are those of the disks (`record.erase`).
"""

import shutil
import time
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from kilocam.core import CameraKey, Clock
from kilocam.recording.log import FormatError, IndexEntry
from kilocam.recording.log.erase.disk_eraser import TURN_S, ErasurePass
from kilocam.recording.log.erase.search import BorderEntries, ErasureSearch
from kilocam.recording.object_store.catalogue.format import PageRef, Root, StoredFile
from kilocam.recording.object_store.catalogue.heads import PageHeads
from kilocam.recording.object_store.catalogue.writer import CatalogueWriter
from kilocam.recording.object_store.errors import ObjectMissing, ObjectStoreError
from kilocam.recording.object_store.expiry import download_file, replace_stored
from kilocam.recording.object_store.footage import StoredFootage
from kilocam.recording.object_store.service import StoreService
from kilocam.recording.object_store.trial import may_keep_versions
from kilocam.recording.types.erasures import Erasure

SILENT_AFTER_US = 90_000_000
"""A machine writes its root every 30 s. After this time another one erases in its folder."""
_OLD_VERSIONS = (
    "The object store has versioning, so old versions of its objects may still have the footage. "
    "Delete them there."
)

EraseFile = Callable[[Path, Erasure, BorderEntries], Path]
"""`erase_file` with a cutter and the keys."""


@dataclass(frozen=True, slots=True)
class _StoredFiles:
    """Implements `IndexedFiles` for the pages of one root."""

    pages: Sequence[PageRef]
    heads: PageHeads
    footage: StoredFootage

    def between(self, keys: Sequence[CameraKey], from_us: int, to_us: int) -> list[StoredFile]:
        pages = [page for page in self.pages if page.first_us < to_us and page.last_us >= from_us]
        files = {f for p in pages for key in keys for f in self.heads.get(p).files_with(str(key))}
        found = (f for f in files if f.name.first_us < to_us and f.name.last_us >= from_us)
        return sorted(found, key=lambda file: file.name)

    def entries(self, file: StoredFile, key: CameraKey) -> list[IndexEntry] | None:
        pages = (page for page in self.pages if page.may_have(file.identity))
        if not any(file in self.heads.get(page).files_with(str(key)) for page in pages):
            return []
        try:
            return self.footage.fetch_entries(file, key)
        except FormatError, ObjectMissing:
            return None


@dataclass(slots=True)
class _FolderErasure:
    """One erasure in one folder."""

    search: ErasureSearch[StoredFile]
    earlier_tasks: set[object] = field(default_factory=set)
    """Copies and rewrites that began before the erasure was known."""
    clean_pages: Sequence[PageRef] | None = None
    is_swept: bool = False
    """Interrupted uploads and garbage are deleted."""


class StoreEraser:
    """Works beside the tasks of a service, in a thread of its own."""

    def __init__(
        self, service: StoreService, erase: EraseFile, work_dir: Path, clock: Clock
    ) -> None:
        self.remains = ""
        """What the store may keep of the erasures that were done last."""
        self._service, self._erase, self._work_dir, self._clock = service, erase, work_dir, clock
        self._own = service.writers[0]
        self._footage = StoredFootage(service.bucket)
        self._states: dict[tuple[str, Erasure], _FolderErasure] = {}
        shutil.rmtree(work_dir, ignore_errors=True)

    def run_once(self, erasures: Sequence[Erasure], confirmed: Collection[Erasure]) -> ErasurePass:
        """Work on each erasure for a moment."""
        found, waiting = ErasurePass(), [each for each in erasures if each not in confirmed]
        if not erasures:
            return found
        try:
            folders = self._folders(is_urgent=bool(waiting))
            for erasure in reversed(erasures):
                results = [self._step(writer, erasure, found) for writer in folders]
                if all(results) and erasure not in confirmed:
                    found.done.add(erasure)
            if found.done:
                self.remains = _OLD_VERSIONS if may_keep_versions(self._service.bucket) else ""
        except (ObjectStoreError, OSError, FormatError) as error:
            return ErasurePass(problems=dict.fromkeys(erasures, str(error)))
        return found

    def _folders(self, *, is_urgent: bool) -> list[CatalogueWriter]:
        """Of the living machines, the first by name erases for all silent ones."""
        service, own = self._service, self._own
        own.open()
        roots = service.catalogue.known()
        if is_urgent or any(map(self._has_work, self._silent(roots).items())):
            roots = service.repaired_roots()
        return [own, *(service.writer_of(*each) for each in self._silent(roots).items())]

    def _silent(self, roots: Mapping[str, Root]) -> dict[str, Root]:
        return self._service.find_adoptable(roots, self._clock.wall_us() - SILENT_AFTER_US)

    def _has_work(self, folder: tuple[str, Root]) -> bool:
        name, root = folder
        states = [state for (of, _), state in self._states.items() if of == name]
        return not states or any(state.clean_pages != root.pages for state in states)

    def _step(self, writer: CatalogueWriter, erasure: Erasure, found: ErasurePass) -> bool:
        """Whether the folder has nothing of the erased time."""
        name, running = (writer.folder, erasure), self._service.running_tasks
        if name not in self._states:
            self._states[name] = _FolderErasure(ErasureSearch(erasure), set(running))
        state = self._states[name]
        state.earlier_tasks &= running
        if (pages := writer.root.pages) != state.clean_pages:
            files = _StoredFiles(pages, writer.heads, self._footage)
            self._erase_files(writer, state.search, files, found)
            if state.search.has_unchecked(files):
                state.is_swept = False
                return False
            state.clean_pages = pages
        if not (state.is_swept or state.earlier_tasks):
            writer.abandon_uploads()
            writer.delete_garbage()
            if writer.garbage_error:
                found.problems[erasure] = str(writer.garbage_error)
            # A change that failed may have had effect; the writer has read the root again by now.
            files = _StoredFiles(writer.root.pages, writer.heads, self._footage)
            state.is_swept = not (writer.garbage_error or state.search.has_unchecked(files))
        return state.is_swept

    def _erase_files(
        self,
        writer: CatalogueWriter,
        search: ErasureSearch[StoredFile],
        files: _StoredFiles,
        found: ErasurePass,
    ) -> None:
        until_s = time.monotonic() + TURN_S
        for file in search.affected(files):
            self._work_dir.mkdir(parents=True, exist_ok=True, mode=0o700)
            try:
                copy = download_file(self._service.uploads, file, self._work_dir)
                if (new := self._erase(copy, search.erasure, search.borders)) == copy:
                    search.accept(file)
                else:
                    replace_stored(writer, file, new)
                found.has_rewritten = True
            except ObjectMissing as error:
                if file in writer.find(file.identity):  # else it was replaced meanwhile
                    found.problems[search.erasure] = f"{error}; run kilocam verify"
            finally:
                shutil.rmtree(self._work_dir, ignore_errors=True)
            if found.has_rewritten and time.monotonic() > until_s:
                return
