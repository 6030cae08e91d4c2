"""Finds the files for a time range by their names; a week may have 75,000 files.

`StorageDirectory` lists one storage path and parses only new names. `FileListing` is an unchanging
list of files.

1000 large cameras fill two files a second. So a large directory is watched instead of listed after
each change, and a reader that has asked only for recent footage forgets the other files.
"""

import math
import threading
import time
from bisect import bisect_left
from collections.abc import Iterable
from dataclasses import dataclass
from functools import partial
from operator import attrgetter
from pathlib import Path

from kilocam.core.units import HOUR_US
from kilocam.record.directory_watch import DirectoryWatch
from kilocam.record.disk_timeout import DiskTimeout, TimeoutExecutor
from kilocam.record.file_names import FileName, list_directory, parse_name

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
LISTING_TIMEOUT_S = 2.0
MAX_UNWATCHED_FILES = 500
"""Fewer are quickly listed, and a user has only 128 watches."""
_EARLIER_US = 5 * HOUR_US // 4
"""Files stay known for so long before the time of a request; catch-up reaches back an hour."""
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
    """An unchanging list of files; can be shared by threads."""

    def __init__(self, files: Iterable[LogFile] = ()) -> None:
        self.files = tuple(sorted(files, key=_ORDER))
        """All files, oldest first."""
        self.active = tuple(log_file for log_file in self.files if not log_file.name.sealed)
        sealed = [log_file for log_file in self.files if log_file.name.sealed]
        self._sealed = sorted(sealed, key=attrgetter("name.first_us"))
        self._firsts = [log_file.name.first_us for log_file in self._sealed]
        self._longest_us = max(
            (file.name.last_us - file.name.first_us for file in sealed), default=0
        )

    def sealed(self, from_us: int, to_us: int) -> list[LogFile]:
        """Sealed files that overlap [from_us, to_us), oldest first."""
        low = bisect_left(self._firsts, from_us - self._longest_us)
        high = bisect_left(self._firsts, to_us)
        return sorted(
            (file for file in self._sealed[low:high] if file.name.last_us >= from_us), key=_ORDER
        )


class StorageDirectory:
    """Lists one storage path; for several threads. While the disk hangs, the list is empty."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._known: dict[str, LogFile] = {}
        self._files: tuple[LogFile, ...] = ()
        self._stamp: int | None = None
        """Modification time of the directory when it was listed; None: list it again."""
        self._seen_stamp = 0
        self._lock = threading.Lock()
        self._executor = TimeoutExecutor(LISTING_TIMEOUT_S, "log-listing")
        self._answered_s = -math.inf
        self._hangs = False
        self._watch: DirectoryWatch | None = None
        self._forgotten_us = -math.inf
        """Sealed files that end before this time may be missing in `_known`."""
        self._may_forget = True

    def files(self, from_us: float = -math.inf) -> tuple[LogFile, ...]:
        """Files of the directory, unordered; the same object if nothing changed.

        Those that end before `from_us` may be left out.
        """
        if not self._lock.acquire(timeout=0 if self._hangs else LISTING_TIMEOUT_S):
            self._hangs = True
            return ()
        try:
            # A call in its own thread costs 0.1 ms. It is not needed if the disk answered just now.
            answered_recently = time.monotonic() - self._answered_s < _FRESH_S
            refresh = partial(self._refresh, from_us)
            refresh() if answered_recently else self._executor.run(refresh)
        except DiskTimeout:
            self._hangs = True
            return ()
        except OSError:
            self._known, self._files, self._stamp, self._watch = {}, (), None, None
        finally:
            self._lock.release()
        self._answered_s, self._hangs = time.monotonic(), False
        return self._files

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
            self._known = list_directory(self._path, self._known, self._parse)
            self._files, self._forgotten_us = tuple(self._known.values()), -math.inf
        elif changed:
            self._apply(changed, from_us)
        self._seen_stamp = self._path.stat().st_mtime_ns if changed else stamp
        self._stamp = None if time.time_ns() - stamp < _RACY_NS else stamp

    def _apply(self, changed: Iterable[str], from_us: float) -> None:
        for name in changed:
            self._known.pop(name, None)
            if (file := self._parse(name)) and file.path.exists():
                self._known[name] = file
        if self._may_forget and from_us - _EARLIER_US > self._forgotten_us:
            self._forgotten_us = from_us - _EARLIER_US
            self._known = {
                name: file
                for name, file in self._known.items()
                if file.name.last_us >= self._forgotten_us or not file.name.sealed
            }
        self._files = tuple(self._known.values())

    def _parse(self, name: str) -> LogFile | None:
        parsed = parse_name(name)
        return None if parsed is None else LogFile(name=parsed, path=self._path / name)
