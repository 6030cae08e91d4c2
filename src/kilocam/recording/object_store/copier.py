"""Copies sealed files, and the tails of open ones, to the store. No record is there twice."""

import logging
import os
from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import dataclass, field, replace

from kilocam.core import Clock
from kilocam.recording.log import FileName, FormatError
from kilocam.recording.log.format import RecordKind
from kilocam.recording.log.index import entry_of
from kilocam.recording.log.read.erased import is_erased
from kilocam.recording.log.read.file_listing import LogFile
from kilocam.recording.log.scan import ScannedRecord
from kilocam.recording.object_store.catalogue.describe import describe, identity_of
from kilocam.recording.object_store.catalogue.format import Identity, PageRef, StoredFile
from kilocam.recording.object_store.catalogue.writer import CatalogueWriter
from kilocam.recording.object_store.excerpt import RecordFollower, memory_file, write_excerpt
from kilocam.recording.object_store.parts import PART_BYTES
from kilocam.recording.types.erasures import NO_ERASURES, ErasureList

_MAX_TAIL_BYTES = 2 * PART_BYTES
_CACHED_FOR_US = 900_000_000
"""Older files are taken out of the page cache after their copy, as the recorder does it."""
_log = logging.getLogger(__name__)


class FileCopier:
    """Copies sealed files.

    `other_pages` gives the pages of other machines: a disk may have come from one of them before
    this process started, or the data directory may be new.
    """

    def __init__(
        self, writer: CatalogueWriter, other_pages: Callable[[], Iterable[PageRef]], clock: Clock
    ) -> None:
        self.copied_files = 0
        self.copied_bytes = 0
        self._writer = writer
        self._other_pages = other_pages
        self._started_us = clock.wall_us()
        self._clock = clock

    def copy(self, file: LogFile) -> None:
        """Make sure that the store has a file.

        Raises:
            ObjectStoreError: the store failed.
            OSError: the file cannot be read, or was deleted.
        """
        with file.path.open("rb") as opened:
            fd = opened.fileno()
            identity = identity_of(fd, file.name)
            if self._is_stored(file.name, identity):
                return
            try:
                self._add(fd, file.name)
            except FormatError as error:
                _log.warning("%s; its readable records are copied to the object store", error)
                self._add_readable_records(fd, replace(file.name, created_us=identity[0]))
            if self._clock.wall_us() - file.name.last_us > _CACHED_FOR_US:
                os.posix_fadvise(fd, 0, 0, os.POSIX_FADV_DONTNEED)

    def _is_stored(self, name: FileName, identity: Identity) -> bool:
        versions = self._writer.find(identity)
        if identity[0] < self._started_us:
            versions += self._writer.heads.find(self._other_pages(), identity)
        return any(_is_version(name, stored) for stored in versions)

    def _add(self, fd: int, name: FileName) -> None:
        description = describe(fd, name)
        if description.contents and self._writer.add(fd, description):
            self.copied_files += 1
            self.copied_bytes += description.file.size

    def _add_readable_records(self, fd: int, name: FileName) -> None:
        records = RecordFollower().advance(fd, os.fstat(fd).st_size)
        if records:
            with memory_file() as excerpt:
                write_excerpt(fd, records, name, excerpt, self._clock.wall_us())
                self._add(excerpt, name)


def _is_version(name: FileName, stored: StoredFile) -> bool:
    """Whether a stored file of the same identity is this file, perhaps thinned on either side.

    Two disks may begin a file in the same microsecond; those differ in their times.
    """
    is_rewritten = not name.created_us == stored.name.created_us == stored.origin_us
    return not stored.is_tail and (is_rewritten or stored.name == name)


@dataclass(slots=True)
class _OpenFile:
    due_us: int
    """By the monotonic clock."""
    copied_end: int = 0
    """The store has the records before this offset."""
    follower: RecordFollower = field(default_factory=RecordFollower)


class TailCopier:
    """Copies what was added to open files, every `every_us`."""

    def __init__(
        self,
        writer: CatalogueWriter,
        every_us: int,
        clock: Clock,
        erasures: ErasureList = NO_ERASURES,
    ) -> None:
        self._erasures = erasures
        self.copied_bytes = 0
        self._writer = writer
        self._every_us = every_us
        self._clock = clock
        self._files: dict[LogFile, _OpenFile] = {}

    def run_once(self, open_files: Iterable[LogFile]) -> None:
        """Copy the tails that are due; raises `ObjectStoreError`."""
        now = self._clock.monotonic_us()
        self._files = {file: self._files.get(file) or self._new(file, now) for file in open_files}
        for file, state in self._files.items():
            if state.due_us <= now:
                with suppress(FileNotFoundError), file.path.open("rb") as opened:
                    self._copy(opened.fileno(), file.name, state)
                state.due_us = now + self._every_us

    def copied_end(self, file: LogFile) -> int:
        """How much of an open file is in the store; for any thread."""
        state = self._files.get(file)
        return state.copied_end if state else 0

    def _new(self, file: LogFile, now: int) -> _OpenFile:
        age_us = max(self._clock.wall_us() - file.name.created_us, 0)
        return _OpenFile(due_us=now + self._every_us - age_us)

    def _without_erased(self, records: list[ScannedRecord]) -> list[ScannedRecord]:
        times = self._erasures.current()
        if not times.erasures:
            return records
        kept = [r for r in records if not is_erased(times, r.header.key, entry_of(0, r.header))]
        return kept if any(each.header.kind != RecordKind.SESSION for each in kept) else []

    def _copy(self, fd: int, name: FileName, state: _OpenFile) -> None:
        """The catalogue says where to continue, as an attempt that failed may have had effect."""
        done = max((tail.source_end for tail in self._writer.find(name.identity)), default=0)
        state.copied_end = done
        if state.follower.end > done:
            state.follower = RecordFollower()
        follower, size = state.follower, os.fstat(fd).st_size
        if follower.end < done:
            follower.advance(fd, done - follower.end)
        while follower.end < size and (records := follower.advance(fd, _MAX_TAIL_BYTES)):
            if not (records := self._without_erased(records)):
                continue
            with memory_file() as tail:
                write_excerpt(fd, records, name, tail, self._clock.wall_us())
                description = describe(tail, name)
                file = replace(description.file, is_tail=True, source_end=follower.end)
                if not description.contents or not self._writer.add(
                    tail, replace(description, file=file)
                ):
                    return
                self.copied_bytes += file.size
                state.copied_end = follower.end
