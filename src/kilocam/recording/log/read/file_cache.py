"""Finds the records of a camera in the files of some storage paths.

It caches the list of files and the footers of sealed files. Files with a damaged index are scanned,
and so are active files if no recorder answers.
"""

import contextlib
import logging
import math
import threading
from collections.abc import Iterator, Sequence
from pathlib import Path

from kilocam.core import CameraKey
from kilocam.core.cache import Cache
from kilocam.recording.log.errors import FormatError
from kilocam.recording.log.format import RecordKind
from kilocam.recording.log.index import IndexEntry
from kilocam.recording.log.read.file_listing import (
    FileIdentity,
    JoinedListing,
    LogFile,
    StorageDirectory,
)
from kilocam.recording.log.read.sources import CameraEntries
from kilocam.recording.log.sealed_file import (
    ActiveFileScan,
    DamagedFile,
    FirstRecord,
    SealedFile,
    read_first_record,
)
from kilocam.recording.log.unsealed_files import UnsealedFileLookup

_CACHED = 256
"""Cached footers: 40 kB each for 1000 cameras, so 10 MB."""
_SCANNED = 16
"""Cached scans of damaged files, up to 1 MB each."""
_FIRST_RECORDS = 16
_NEIGHBOURS = 32
"""Files searched for a copy of a damaged session record. A long session has one in each file."""
_log = logging.getLogger(__name__)


class FileCache:
    """The files of some storage paths; can be used from several threads."""

    def __init__(self, paths: Sequence[Path], live: UnsealedFileLookup | None) -> None:
        self._directories = [StorageDirectory(path) for path in map(Path, paths)]
        self._live = live
        self._lock = threading.RLock()
        self._listing = JoinedListing()
        self._sealed = Cache[Path, SealedFile](_CACHED)
        self._checked: set[Path] = set()
        """Files whose index matched its hash; this is checked once."""
        self._damaged = Cache[Path, DamagedFile](_SCANNED)
        self._reported: set[Path] = set()
        self._scans: dict[Path, ActiveFileScan] = {}
        self._records = Cache[FileIdentity, FirstRecord](_FIRST_RECORDS)

    def files(self) -> Sequence[LogFile]:
        """All files, oldest first."""
        return self.current_listing().files

    def current_listing(self, from_us: float = -math.inf) -> JoinedListing:
        """The files as they are now; those that end before `from_us` may be left out."""
        parts = tuple(directory.listing(from_us) for directory in self._directories)
        with self._lock:
            if parts != self._listing.parts:
                self._listing = JoinedListing(parts)
                active = {log_file.path for log_file in self._listing.active}
                for deleted in self._scans.keys() - active:
                    del self._scans[deleted]
                if len(self._checked) > 2 * sum(len(part.files) for part in parts) + 1000:
                    # most are deleted by now, and checking again costs little
                    self._checked.clear()
            return self._listing

    def camera_entries(
        self, key: CameraKey, from_us: int, to_us: int, *, outline: bool = False
    ) -> Iterator[CameraEntries]:
        """Entries of a camera in all files that overlap [from_us, to_us), including sessions.

        With `outline` a sealed file in which the camera has no hole gives a single entry. So the
        timeline of a day with 10,000 files unpacks no entries of these files.
        """
        listing = self.current_listing(from_us)
        sealed, may_be_replaced = listing.sealed(from_us, to_us), False
        for log_file in sealed:
            if found := self._sealed_entries(log_file, key, outline=outline):
                yield found
            else:
                may_be_replaced = True
        if listing.active:
            yield from self.active_entries(listing.active, key, from_us, to_us)
        # A rewrite (P11) gives the footage of a file another name.
        if may_be_replaced and (now := self.current_listing(from_us)) is not listing:
            seen = {each.name.identity for each in (*sealed, *listing.active)}
            new = (each for each in now.sealed(from_us, to_us) if each.name.identity not in seen)
            yield from filter(None, (self._sealed_entries(f, key, outline=outline) for f in new))

    def nearby_entries(self, camera_file: CameraEntries) -> Iterator[CameraEntries]:
        """Entries of the same camera in neighbouring files, the nearest first."""
        _, created_us, recorder, _ = camera_file.identity
        others = [
            log_file
            for log_file in self.files()
            if log_file.name.recorder == recorder and log_file.identity != camera_file.identity
        ]
        others.sort(key=lambda log_file: abs(log_file.name.created_us - created_us))
        for log_file in others[:_NEIGHBOURS]:
            if found := self._entries_in(log_file, camera_file.key):
                yield found

    def contents(self, log_file: LogFile, key: CameraKey) -> tuple[int, list[IndexEntry]]:
        """Epoch of a file and all of its entries of a camera; empty if the file was deleted."""
        log_file = self._with_current_name(log_file)
        if not log_file.name.sealed:
            scan = self.scan(log_file)
            return (scan.epoch, scan.index.entries(key)) if scan else (0, [])
        with contextlib.suppress(FileNotFoundError):
            stored = self.checked_file(log_file.path)
            if isinstance(stored, SealedFile):
                try:
                    return stored.epoch, self._entries(stored, key)
                except FormatError as error:
                    stored = self._scan_damaged(log_file.path, error)
            return stored.epoch, stored.index.entries(key)
        return 0, []

    @staticmethod
    def _entries(sealed: SealedFile, key: CameraKey) -> list[IndexEntry]:
        row = sealed.row(key)
        if row is None:
            return []
        with sealed.path.open("rb") as opened:
            return sealed.entries(opened.fileno(), row)

    def checked_file(self, path: Path) -> SealedFile | DamagedFile:
        """A sealed file with a checked index, or a scan of its records if the index is damaged.

        Raises:
            FileNotFoundError: the file was deleted.
        """
        if (damaged := self._damaged.get(path)) is not None:
            return damaged
        with self._lock:
            checked = path in self._checked
        try:
            sealed = self._read_footer(path)
            if not checked:
                with path.open("rb") as opened:
                    sealed.check(opened.fileno())
                with self._lock:
                    self._checked.add(path)
        except FormatError as error:
            return self._scan_damaged(path, error)
        return sealed

    def _scan_damaged(self, path: Path, error: FormatError) -> DamagedFile:
        with path.open("rb") as opened:
            read = DamagedFile(opened.fileno(), path)
        with self._lock:
            if path not in self._reported:
                self._reported.add(path)
                _log.warning(
                    "%s; its records are scanned instead, `kilocam verify` reports details", error
                )
        return self._damaged.put(path, read)

    def _read_footer(self, path: Path) -> SealedFile:
        """Footer and directory of a sealed file, cached; its index may be damaged.

        Raises:
            FormatError: no such file can be.
            FileNotFoundError: deleted meanwhile.
        """
        if (cached := self._sealed.get(path)) is not None:
            return cached
        with path.open("rb") as opened:
            return self._sealed.put(path, SealedFile(opened.fileno(), path, check=False))

    def first_record(self, log_file: LogFile) -> FirstRecord | None:
        """The first record of a file; None if it is damaged or the file was deleted."""
        if (cached := self._records.get(log_file.identity)) is not None:
            return cached
        try:
            with log_file.path.open("rb") as opened:
                return self._records.put(log_file.identity, read_first_record(opened.fileno()))
        except OSError, FormatError:
            return None

    def find(self, identity: FileIdentity) -> LogFile | None:
        """A file with its current name, which changes when it is sealed; None if it is gone."""
        for directory in self._directories:
            directory.invalidate()
        created_us = identity[1]
        # A file that was just sealed is among the recent ones.
        for from_us in (created_us, -math.inf):
            for part in self.current_listing(from_us).parts:
                for log_file in reversed(part.created_at(created_us)):
                    if log_file.identity == identity:
                        return log_file
        return None

    def _with_current_name(self, log_file: LogFile) -> LogFile:
        """The file with its current name: once it is sealed, its index replaces a scan."""
        if log_file.name.sealed or log_file.path.exists():
            return log_file
        return self.find(log_file.identity) or log_file

    def cameras_in(self, log_file: LogFile) -> list[CameraKey]:
        """Cameras in a file."""
        log_file = self._with_current_name(log_file)
        if not log_file.name.sealed:
            scan = self.scan(log_file)
            return scan.index.keys() if scan else []
        with contextlib.suppress(FileNotFoundError):
            stored = self.checked_file(log_file.path)
            if isinstance(stored, DamagedFile):
                return stored.index.keys()
            return [key for key, _ in stored.index_head.rows()]
        return []

    def _entries_in(
        self, log_file: LogFile, key: CameraKey, known: tuple[int, list[IndexEntry]] | None = None
    ) -> CameraEntries | None:
        """None without entries. The file is not read if its epoch and entries are `known`."""
        epoch, entries = known or self.contents(log_file, key)
        if not entries:
            return None
        return CameraEntries(
            key=key, path=log_file.path, identity=log_file.identity, epoch=epoch, entries=entries
        )

    def _sealed_entries(
        self, log_file: LogFile, key: CameraKey, *, outline: bool
    ) -> CameraEntries | None:
        known = self._outline(log_file.path, key) if outline else None
        return self._entries_in(log_file, key, known)

    def _outline(self, path: Path, key: CameraKey) -> tuple[int, list[IndexEntry]] | None:
        """A single entry for a camera without a hole in a sealed file; None for others.

        The index is not compared with its hash here, as a day's timeline would read 1 MB for each
        file.
        """
        with self._lock:
            if path in self._reported:
                return None
        with contextlib.suppress(FileNotFoundError, FormatError):
            sealed = self._read_footer(path)
            if (row := sealed.row(key)) and sealed.is_whole(row):
                length = row.last_us - row.first_us
                return sealed.epoch, [
                    IndexEntry(0, 0, row.first_us, length, 0, 0, 0, 0, RecordKind.PIECE)
                ]
        return None

    def active_entries(
        self, active: Sequence[LogFile], key: CameraKey, from_us: int, to_us: int
    ) -> Iterator[CameraEntries]:
        """Those in active files: from the recorder if it answers, else by a scan of all cameras."""
        answer = self._live.where(key, from_us, to_us) if self._live else None
        live = {f.path.name: (f.epoch, list(f.entries)) for f in (answer.files if answer else ())}
        yield from filter(None, (self._entries_in(f, key, live.get(f.path.name)) for f in active))

    def scan(self, log_file: LogFile) -> ActiveFileScan | None:
        """Scan the new records of an active file; None if it was deleted."""
        with self._lock:
            found = self._scans.setdefault(log_file.path, ActiveFileScan())
            current = log_file if log_file.path.exists() else self.find(log_file.identity)
            if current is None:
                return None
            with contextlib.suppress(FileNotFoundError), current.path.open("rb") as opened:
                found.refresh(opened.fileno())
            return found
