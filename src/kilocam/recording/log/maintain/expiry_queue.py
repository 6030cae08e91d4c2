"""The files of one storage path, by age and by the time at which footage in them expires."""

import contextlib
import heapq
import time
from collections import Counter
from collections.abc import Callable
from pathlib import Path

from kilocam.recording.log.directory_watch import DirectoryWatch
from kilocam.recording.log.file_names import FileName, parse_name, parse_new_names, read_directory
from kilocam.recording.log.maintain.imported_files import ImportedFiles
from kilocam.recording.log.maintain.retention_policy import FileContents, RetentionPolicy

_LIST_EVERY_S = 3600.0
"""inotify misses what other machines change on a network file system."""
_UNWATCHED_LIST_EVERY_S = 30.0
_MAX_DISTINCT = 256
_MAX_SKIPPED = 64
"""Old files that a search for an acceptable one passes over."""


class ExpiryQueue:
    """The files of one storage path. A refresh costs only as much as there are changed names."""

    def __init__(self, path: Path) -> None:
        self.newest_us: int | None = None
        self.imported = ImportedFiles()
        self._path = path
        self._watch = DirectoryWatch(path)
        self._listed_s = 0.0
        self._sealed = 0
        self._longest_keep_s = 0
        self._names: dict[str, FileName] = {}
        self._identities: Counter[tuple[int, str, int]] = Counter()
        self._sizes: dict[str, int] = {}
        self._open: dict[str, tuple[FileName, int]] = {}
        self._recent: set[str] = set()
        self._by_age: list[tuple[int, str]] = []
        self._policy = RetentionPolicy()
        self._due: dict[str, int] = {}
        """Until this time, no further footage in the file expires."""
        self._by_due: list[tuple[int, str]] = []
        self._contents: dict[str, FileContents] = {}
        self._distinct: dict[frozenset[object], FileContents] = {}
        """Most files have the same cameras as others, and share their contents in memory."""

    def refresh(self) -> None:
        """Add files that were sealed, and remove files that were deleted by others."""
        try:
            for file_name in self._changed_names():
                self._update(file_name)
        except OSError:
            self._watch.close()  # the remaining changes are found by a listing
            raise

    def close(self) -> None:
        """Stop watching the path."""
        self._watch.close()

    def measure(self) -> None:
        """Measure the active files. A file sealed since the last refresh keeps its last size."""
        for file_name, (name, _) in self._open.items():
            with contextlib.suppress(FileNotFoundError):
                self._open[file_name] = name, (self._path / file_name).stat().st_size

    @property
    def total(self) -> int:
        """Bytes of all files."""
        return self._sealed + sum(size for _, size in self._open.values())

    @property
    def longest_keep_us(self) -> int:
        """The longest retention in the name of a file, of all files that were ever added."""
        return self._longest_keep_s * 1_000_000

    def size_of(self, name: FileName) -> int:
        """Bytes of a sealed file."""
        return self._sizes.get(str(name), 0)

    def is_taken(self, name: FileName) -> bool:
        """Whether a file has the identity of this name; for any thread."""
        return name.identity in self._identities

    def written_since(self, since_us: int) -> list[tuple[FileName, int]]:
        """Active files and those that end after `since_us`, with sizes; forgets older ones."""
        self._recent = {each for each in self._recent if self._names[each].last_us > since_us}
        sealed = [(self._names[each], self._sizes[each]) for each in self._recent]
        return [*sealed, *self._open.values()]

    def oldest(self, accepts: Callable[[FileName], bool] = lambda _: True) -> FileName | None:
        """The sealed file that was stored first, of those that are accepted."""
        heap, skipped = self._by_age, list[tuple[int, str]]()
        try:
            while heap and len(skipped) < _MAX_SKIPPED:
                name = self._names.get(heap[0][1])
                if name is not None and accepts(name):
                    return name
                entry = heapq.heappop(heap)
                if name is not None:
                    skipped.append(entry)
            return None
        finally:
            for entry in skipped:
                heapq.heappush(heap, entry)

    def set_policy(self, policy: RetentionPolicy) -> bool:
        """Set the rules; returns whether they changed. No file has to be read again for that."""
        if policy is self._policy or policy == self._policy:
            self._policy = policy
            return False
        self._policy = policy
        self._by_due.clear()
        ages: dict[tuple[int, int], int] = {}
        for file_name, name in self._names.items():
            contents = self._contents.get(file_name)
            if contents is None:
                self.plan(name, policy.earliest_due(name))
                continue
            if (alike := (id(contents), name.keep_s)) not in ages:
                ages[alike] = policy.next_due(name, contents) - name.age_from_us
            self.plan(name, name.age_from_us + ages[alike])
        return True

    def contents(self, name: FileName, read: Callable[[Path], FileContents]) -> FileContents:
        """The contents of a file; `read` is called once for each file."""
        file_name = str(name)
        if file_name not in self._contents:
            found = read(self._path / file_name)
            if len(self._distinct) >= _MAX_DISTINCT:
                self._distinct.clear()
            self._contents[file_name] = self._distinct.setdefault(frozenset(found.items()), found)
        return self._contents[file_name]

    def next_due(self, now_us: int) -> FileName | None:
        """A file that may have expired footage. It is given again until `plan` or `remove`."""
        heap = self._by_due
        while heap and heap[0][0] < now_us:
            due_us, file_name = heap[0]
            if self._due.get(file_name) == due_us:
                return self._names[file_name]
            heapq.heappop(heap)
        return None

    def plan(self, name: FileName, due_us: int) -> None:
        """Set the time until which a file needs no attention."""
        if (file_name := str(name)) in self._names:
            self._due[file_name] = due_us
            heapq.heappush(self._by_due, (due_us, file_name))

    def remove(self, name: FileName) -> None:
        """Remove a deleted file from the queue."""
        self._forget(str(name))

    def _changed_names(self) -> set[str]:
        if self._watch.is_refused and time.monotonic() - self._listed_s < _UNWATCHED_LIST_EVERY_S:
            return set()
        changed = self._watch.changed_names()
        if changed is not None and time.monotonic() - self._listed_s < _LIST_EVERY_S:
            return changed
        self._listed_s = time.monotonic()
        on_disk = parse_new_names(read_directory(self._path), self._names, parse_name).keys()
        return (on_disk ^ self._names.keys()) | self._open.keys() | (changed or set())

    def _update(self, file_name: str) -> None:
        name = parse_name(file_name)
        if name is None:
            return
        try:
            size = (self._path / file_name).stat().st_size
        except FileNotFoundError:
            self._forget(file_name)
            return
        if not name.sealed:
            self._open[file_name] = name, size
            return
        self._sealed += size - self._sizes.get(file_name, 0)
        self._sizes[file_name] = size
        if name.is_imported:
            self.imported.put(name, size)
        if file_name not in self._names:
            self._add(file_name, name)

    def _add(self, file_name: str, name: FileName) -> None:
        self._names[file_name] = name
        self._identities[name.identity] += 1
        self._recent.add(file_name)
        self.newest_us = max(self.newest_us or name.age_from_us, name.age_from_us)
        self._longest_keep_s = max(self._longest_keep_s, name.keep_s)
        heapq.heappush(self._by_age, (name.stored_us, file_name))
        self.plan(name, self._policy.earliest_due(name))
        if len(self._by_age) + len(self._by_due) > 4 * len(self._names) + 1000:
            self._drop_stale_entries()

    def _drop_stale_entries(self) -> None:
        """Entries of deleted files stay in the heaps until they reach the top, or until this."""
        self._by_age = sorted((name.stored_us, each) for each, name in self._names.items())
        self._by_due = sorted((due_us, each) for each, due_us in self._due.items())

    def _forget(self, file_name: str) -> None:
        self._open.pop(file_name, None)
        self._sealed -= self._sizes.pop(file_name, 0)
        self._due.pop(file_name, None)
        self._contents.pop(file_name, None)
        self._recent.discard(file_name)
        if (name := self._names.pop(file_name, None)) is not None:
            if name.is_imported:
                self.imported.remove(name)
            self._identities[name.identity] -= 1
            if not self._identities[name.identity]:
                del self._identities[name.identity]
