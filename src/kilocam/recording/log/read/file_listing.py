"""Finds the files for a time range by their names; a week may have a million files.

`StorageDirectory` lists one storage path and parses only new names. `FileListing` is an unchanging
list of files.

1000 large cameras fill two files a second. So a large directory is watched instead of listed after
each change, and a reader that has asked only for recent footage forgets the other files.
"""

import math
import threading
import time
from bisect import bisect_left, insort
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from functools import cached_property, partial
from itertools import chain
from operator import attrgetter
from pathlib import Path
from typing import Any

from kilocam.core.units import HOUR_US
from kilocam.recording.log.directory_watch import DirectoryWatch
from kilocam.recording.log.disk_timeout import DiskTimeout, TimeoutExecutor
from kilocam.recording.log.file_names import FileName, parse_name, parse_new_names, read_directory

FileIdentity = tuple[str, int, str, int]
"""Directory, creation time, recorder, retention."""
_ORDER = attrgetter(
    "name.created_us",
    "name.recorder",
    "name.keep_s",
    "name.first_us",
    "name.last_us",
    "name.sealed",
)
"""The order of `FileName`, but ten times faster."""
_FIRST, _CREATED = attrgetter("name.first_us"), attrgetter("name.created_us")
_MAX_SINGLE_CHANGES = 1000
"""With more, sorting all files again is faster."""
LISTING_TIMEOUT_S = 2.0
MAX_UNWATCHED_FILES = 500
"""Fewer are quickly listed, and a user has only 128 watches."""
_EARLIER_US = 5 * HOUR_US // 4
"""Files stay known for this time before the time of a request, because catch-up reaches back an
hour."""
_FRESH_S = 1.0
_RACY_NS = 50_000_000
"""A directory that changed this recently is listed again, as a later change may have the same time.
"""


@dataclass(frozen=True, slots=True, kw_only=True)
class LogFile:
    """A file of the log with its path."""

    name: FileName
    path: Path

    @property
    def identity(self) -> FileIdentity:
        """Identifies a file before and after sealing."""
        return str(self.path.parent), *self.name.identity


class FileListing:
    """An unchanging list of the files of one directory; can be shared by threads."""

    def __init__(self, files: Iterable[LogFile] = ()) -> None:
        self.files: Sequence[LogFile] = sorted(files, key=_ORDER)
        """All files, oldest first."""
        self.active = [file for file in self.files if not file.name.sealed]
        self._sealed = sorted((file for file in self.files if file.name.sealed), key=_FIRST)
        self._longest_us = max(map(_length_us, self._sealed), default=0)

    def sealed(self, from_us: int, to_us: int) -> list[LogFile]:
        """Sealed files that overlap [from_us, to_us), oldest first."""
        low = bisect_left(self._sealed, from_us - self._longest_us, key=_FIRST)
        high = bisect_left(self._sealed, to_us, key=_FIRST)
        return sorted(
            (file for file in self._sealed[low:high] if file.name.last_us >= from_us), key=_ORDER
        )

    def created_at(self, at_us: int) -> Sequence[LogFile]:
        """The files with this time of creation."""
        low, high = (bisect_left(self.files, at, key=_CREATED) for at in (at_us, at_us + 1))
        return self.files[low:high]

    def changed(self, removed: Iterable[LogFile], added: Iterable[LogFile]) -> FileListing:
        """The list after a few changes, without sorting it again."""
        files, active, sealed = list(self.files), self.active[:], self._sealed[:]

        def lists_of(file: LogFile) -> Iterable[tuple[list[LogFile], attrgetter[Any]]]:
            return (files, _ORDER), (sealed, _FIRST) if file.name.sealed else (active, _ORDER)

        for file in removed:
            for some, key in lists_of(file):
                del some[some.index(file, bisect_left(some, key(file), key=key))]
        new = FileListing()
        new.files, new.active, new._sealed = files, active, sealed
        new._longest_us = self._longest_us
        for file in added:
            new._longest_us = max(new._longest_us, _length_us(file))
            for some, key in lists_of(file):
                insort(some, file, key=key)
        return new


def _length_us(file: LogFile) -> int:
    return file.name.last_us - file.name.first_us


class JoinedListing:
    """The listings of several directories; lists are in the order of `FileListing`."""

    def __init__(self, parts: Sequence[FileListing] = ()) -> None:
        self.parts = parts
        self.active = _join([part.active for part in parts])

    @cached_property
    def files(self) -> Sequence[LogFile]:
        """All files."""
        return _join([part.files for part in self.parts])

    def sealed(self, from_us: int, to_us: int) -> Sequence[LogFile]:
        """Sealed files that overlap [from_us, to_us)."""
        return _join([part.sealed(from_us, to_us) for part in self.parts])


def _join(lists: list[Sequence[LogFile]]) -> Sequence[LogFile]:
    return lists[0] if len(lists) == 1 else sorted(chain.from_iterable(lists), key=_ORDER)


_EMPTY = FileListing()


class StorageDirectory:
    """Lists one storage path; for several threads. While the disk hangs, the list is empty."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._known: dict[str, LogFile] = {}
        self._listing = _EMPTY
        self._stamp: int | None = None
        """Modification time of the directory when it was listed; None: list it again."""
        self._seen_stamp = 0
        """The last modification time that a listing or the watch has explained."""
        self._lock = threading.Lock()
        self._executor = TimeoutExecutor(LISTING_TIMEOUT_S, "log-listing")
        self._answered_s = -math.inf
        self._hangs = False
        self._is_sorting = False
        """The disk has answered, but a million names take seconds to parse and sort."""
        self._watch: DirectoryWatch | None = None
        self._forgotten_us = -math.inf
        """Sealed files that end before this time may be missing in `_known`."""
        self._may_forget = True

    def files(self, from_us: float = -math.inf) -> Sequence[LogFile]:
        """The files of `listing`."""
        return self.listing(from_us).files

    def listing(self, from_us: float = -math.inf) -> FileListing:
        """Files of the directory; the same object if nothing changed.

        Those that end before `from_us` may be left out.
        """
        while not self._lock.acquire(timeout=0 if self._hangs else LISTING_TIMEOUT_S):
            self._hangs = not self._is_sorting
            if self._hangs:
                return _EMPTY
        try:
            # A call in its own thread costs 0.1 ms. It is not needed if the disk answered just now.
            answered_recently = time.monotonic() - self._answered_s < _FRESH_S
            if answered_recently:
                self._refresh(from_us)
            else:
                self._executor.run(partial(self._refresh, from_us), lambda: self._is_sorting)
        except DiskTimeout:
            self._hangs = True
            return _EMPTY
        except OSError:
            self._known, self._listing, self._stamp, self._watch = {}, _EMPTY, None, None
        finally:
            self._lock.release()
        self._answered_s, self._hangs = time.monotonic(), False
        return self._listing

    def invalidate(self) -> None:
        """Look for changes next time, even if the directory's modification time is the same."""
        self._stamp = None

    def _refresh(self, from_us: float) -> None:
        if from_us < self._forgotten_us:
            self._may_forget, self._watch, self._stamp = False, None, None
        stamp = self._path.stat().st_mtime_ns
        if self._stamp == stamp:
            return
        if self._watch is None and len(self._known) > MAX_UNWATCHED_FILES:
            self._watch = DirectoryWatch(self._path)
        changed = self._watch.changed_names() if self._watch else None
        # Without an event, another machine has changed a network disk.
        if changed is None or (not changed and stamp != self._seen_stamp):
            self._replace(read_directory(self._path))
        elif changed:
            self._apply(changed, from_us)
        self._seen_stamp = self._path.stat().st_mtime_ns if changed else stamp
        self._stamp = None if time.time_ns() - stamp < _RACY_NS else stamp

    def _replace(self, names: Iterable[str]) -> None:
        self._is_sorting = True
        try:
            self._known = parse_new_names(names, self._known, self._parse)
            self._listing, self._forgotten_us = FileListing(self._known.values()), -math.inf
        finally:
            self._is_sorting = False

    def _apply(self, changed: Iterable[str], from_us: float) -> None:
        names = set(changed)
        removed = [self._known.pop(name) for name in names if name in self._known]
        if self._may_forget and from_us - _EARLIER_US > self._forgotten_us:
            self._forgotten_us = from_us - _EARLIER_US
            old = self._listing.sealed(0, int(self._forgotten_us))
            ended = (file.path.name for file in old if file.name.last_us < self._forgotten_us)
            removed += [self._known.pop(name) for name in ended if name in self._known]
        added = [file for file in map(self._parse, names) if file and file.path.exists()]
        self._known.update((file.path.name, file) for file in added)
        if len(removed) + len(added) > _MAX_SINGLE_CHANGES:
            self._listing = FileListing(self._known.values())
        else:
            self._listing = self._listing.changed(removed, added)

    def _parse(self, name: str) -> LogFile | None:
        parsed = parse_name(name)
        return None if parsed is None else LogFile(name=parsed, path=self._path / name)
