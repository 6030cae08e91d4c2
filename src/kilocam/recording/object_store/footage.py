"""Footage in the store as a source of an `Archive`.

A timeline reads only the heads of pages. A seek reads one head, the index of one file, and then
records. Footage that cannot be read now is reported as away.
"""

import base64
from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import Future
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from kilocam.core import CameraKey, Gap, GapCause, Span
from kilocam.core.background import start_in_thread
from kilocam.core.cache import Cache
from kilocam.recording.log import CameraEntries, FormatError, IndexEntry, SourceEntries
from kilocam.recording.log.format import RecordKind, unpack_header
from kilocam.recording.log.index import FOOTER_LENGTH, IndexHead, unpack_entries
from kilocam.recording.object_store.bucket import Bucket
from kilocam.recording.object_store.catalogue.format import (
    PageHead,
    PageRef,
    Root,
    StoredFile,
    camera_key,
)
from kilocam.recording.object_store.catalogue.heads import PageHeads
from kilocam.recording.object_store.catalogue.reader import CatalogueReader
from kilocam.recording.object_store.errors import ObjectMissing, ObjectStoreError
from kilocam.recording.object_store.parts import read_ranges

_SMALL_INDEX_BYTES = 256 << 10
"""An index up to this size is fetched whole. Of a larger one: its head, then a camera's entries."""
_CACHE_BYTES = 32 << 20
_PARALLEL = 16
_OLD_ROOTS_US = 900_000_000
"""More than the time until a file is sealed and copied."""
_AWAY = "the object store cannot be read now"
_LOST = "an object is missing or damaged in the object store; run kilocam verify"


@dataclass(frozen=True, slots=True, kw_only=True)
class _FileEntries(CameraEntries):
    file: StoredFile


@dataclass(frozen=True, slots=True, kw_only=True)
class _OutlineEntries(CameraEntries):
    gap_records: Mapping[int, str]
    """By the offset in their entry."""


class StoredFootage:
    """The footage of all machines in the store; implements `RecordSource`."""

    def __init__(self, bucket: Bucket, cache_dir: Path | None = None) -> None:
        self.catalogue = CatalogueReader(bucket, cache_dir)
        self._bucket = bucket
        self._heads = PageHeads(bucket)
        self._indexes = Cache[str, bytes](_CACHE_BYTES)
        self._entries = Cache[tuple[str, CameraKey], list[IndexEntry]](_CACHE_BYTES)

    def entries(
        self, key: CameraKey, from_us: int, to_us: int, *, outline: bool = False
    ) -> SourceEntries:
        """Entries of a camera in [from_us, to_us); what cannot be read now is away."""
        roots = self.catalogue.roots()
        if not self.catalogue.problem:
            try:
                found = self._find(roots, key, from_us, to_us, outline)
                if found.away:  # usually a page or a tail was replaced a moment ago
                    found = self._find(self.catalogue.refresh(), key, from_us, to_us, outline)
            except ObjectStoreError as error:
                self.catalogue.failed(error)
            else:
                return found
        pages = _pages(roots, key, from_us, to_us)
        return SourceEntries(
            away=[gap for each in pages for gap in self._away(key, *each, _AWAY)],
            unreported=self._unknown_times(roots, key, from_us, to_us),
        )

    def read(self, file: CameraEntries, entries: Sequence[IndexEntry]) -> list[bytes | None]:
        """The stored records; those of a file that was replaced come from its successor."""
        if isinstance(file, _OutlineEntries):
            records = (file.gap_records.get(entry.offset) for entry in entries)
            return [base64.b64decode(record) if record else None for record in records]
        assert isinstance(file, _FileEntries)
        if self.catalogue.problem:
            self.catalogue.roots(patient=True)
        try:
            if not self.catalogue.problem:
                try:
                    return self._records(file.file, entries)
                except ObjectMissing:
                    return self._from_successors(file, entries)
        except ObjectMissing:
            pass
        except ObjectStoreError as error:
            self.catalogue.failed(error)
        return [None] * len(entries)

    def extent(self, key: CameraKey) -> Span | None:
        """First and last stored moment of a camera."""
        roots, camera = self.catalogue.roots(), str(key)
        extents = [root.extents[camera] for root in roots.values() if camera in root.extents]
        if not extents:
            return None
        return Span(start_us=min(e[0] for e in extents), end_us=max(e[1] for e in extents))

    def keys(self) -> list[CameraKey]:
        """Cameras with footage in the store."""
        cameras = {camera for root in self.catalogue.roots().values() for camera in root.extents}
        return sorted(map(camera_key, cameras))

    def _find(
        self, roots: Mapping[str, Root], key: CameraKey, from_us: int, to_us: int, outline: bool
    ) -> SourceEntries:
        files: list[CameraEntries] = []
        away: list[Gap] = []
        stored: list[StoredFile] = []
        pages = list(_pages(roots, key, from_us, to_us))
        heads = self._heads.each([page for page, _ in pages])
        for (page, extent), head in zip(pages, heads, strict=True):
            if isinstance(head, ObjectStoreError):
                away += self._away(key, page, extent, _LOST)
            elif outline:
                files.append(self._outline(key, page, head, from_us, to_us))
            else:
                stored += [
                    file
                    for file in head.files_with(str(key))
                    if file.name.first_us < to_us and file.name.last_us >= from_us
                ]
        for file, future in self._fetching_entries(stored, key):
            try:
                files.append(self._file_entries(key, file, future.result()))
            except ObjectMissing, FormatError:
                away.append(_gap(file.name.first_us, file.name.last_us, _LOST))
        return SourceEntries(files=files, away=away)

    def _fetching_entries(
        self, files: Sequence[StoredFile], key: CameraKey
    ) -> Iterator[tuple[StoredFile, Future[list[IndexEntry]]]]:
        for start in range(0, len(files), _PARALLEL):
            batch = []
            for file in files[start : start + _PARALLEL]:
                cached = self._entries.get((file.key, key))
                if cached is None:
                    future = start_in_thread(partial(self.fetch_entries, file, key), "store-index")
                else:
                    future = Future()
                    future.set_result(cached)
                batch.append((file, future))
            yield from batch

    def fetch_entries(self, file: StoredFile, key: CameraKey) -> list[IndexEntry]:
        """The entries of a camera that a file has; raises `FormatError`, `ObjectStoreError`."""
        index = self._indexes.get(file.key)
        if index is None:
            length = file.size - FOOTER_LENGTH - file.index_at
            length = length if length <= _SMALL_INDEX_BYTES else file.index_head_length
            [index] = read_ranges(self._bucket, file.key, [(file.index_at, file.index_at + length)])
            self._indexes.put(file.key, index, size=len(index))
        head = IndexHead(index)
        row = head.row(key)
        if row is None or row.first_entry + row.entries > head.entries:
            raise FormatError("the index is damaged")
        start = head.entries_at + row.first_entry * IndexHead.ENTRY_LENGTH
        end = start + row.entries * IndexHead.ENTRY_LENGTH
        if file.index_at + end > file.size:
            raise FormatError("the index is damaged")
        if end <= len(index):
            data = index[start:end]
        else:
            wanted = file.index_at + start, file.index_at + end
            [data] = read_ranges(self._bucket, file.key, [wanted])
        entries = unpack_entries(data)
        if any(entry.offset + entry.length > file.index_at for entry in entries):
            raise FormatError("the index is damaged")
        return self._entries.put((file.key, key), entries, size=400 * len(entries))

    def _file_entries(
        self, key: CameraKey, file: StoredFile, entries: list[IndexEntry]
    ) -> _FileEntries:
        return _FileEntries(
            key=key,
            path=Path(file.key),
            identity=(file.key, *file.identity),
            epoch=file.epoch,
            entries=entries,
            source=self,
            file=file,
        )

    def _outline(
        self, key: CameraKey, page: PageRef, head: PageHead, from_us: int, to_us: int
    ) -> _OutlineEntries:
        entries, gap_records = [], {}
        for number, (start, end, flags, record) in enumerate(head.outline(str(key))):
            if start < to_us and end >= from_us:
                kind = RecordKind.GAP if record else RecordKind.PIECE
                length = len(base64.b64decode(record))
                entries.append(IndexEntry(number, 0, start, end - start, 0, 0, length, flags, kind))
                gap_records[number] = record
        return _OutlineEntries(
            key=key,
            path=Path(page.key),
            identity=(page.key, 0, "", 0),
            epoch=head.files[0].epoch if head.files else 0,
            entries=entries,
            source=self,
            gap_records=gap_records,
        )

    def _away(self, key: CameraKey, page: PageRef, extent: Span, detail: str) -> list[Gap]:
        """The footage of a page as gaps; without its head, all the time that it may have."""
        head = self._heads.cached(page)
        if head is not None:
            return [_gap(run[0], run[1], detail) for run in head.outline(str(key)) if not run[3]]
        return [_gap(max(page.first_us, extent.start_us), min(page.last_us, extent.end_us), detail)]

    def _unknown_times(
        self, roots: Mapping[str, Root], key: CameraKey, from_us: int, to_us: int
    ) -> list[Gap]:
        """What may have been copied between the last roots that this process saw and the outage."""
        ends = [root.extents[str(key)][1] for root in roots.values() if str(key) in root.extents]
        seen_us = max((root.alive_us for root in roots.values()), default=0)
        if not ends or self.catalogue.failed_us - seen_us < _OLD_ROOTS_US:
            return []
        start_us = max(from_us, *ends, seen_us - _OLD_ROOTS_US)
        end_us = min(to_us, self.catalogue.failed_us)
        return [_gap(start_us, end_us, _AWAY)] if start_us < end_us else []

    def _records(self, file: StoredFile, entries: Sequence[IndexEntry]) -> list[bytes | None]:
        ranges = [(entry.offset, entry.offset + entry.length) for entry in entries]
        records = read_ranges(self._bucket, file.key, ranges)
        return [_checked(record, entry) for record, entry in zip(records, entries, strict=True)]

    def _from_successors(
        self, old: _FileEntries, entries: Sequence[IndexEntry]
    ) -> list[bytes | None]:
        """Find records again, after a tail gave way to its file or a file was thinned."""
        name = old.file.name
        roots = self.catalogue.refresh()
        found: dict[tuple[int, int], bytes | None] = {}
        wanted = {(entry.kind, entry.sequence) for entry in entries}
        for new in self._find(roots, old.key, name.first_us, name.last_us + 1, False).files:
            if isinstance(new, _FileEntries) and new.file.identity == old.file.identity:
                same = [entry for entry in new.entries if (entry.kind, entry.sequence) in wanted]
                for entry, record in zip(same, self._records(new.file, same), strict=True):
                    found[entry.kind, entry.sequence] = record
        return [found.get((entry.kind, entry.sequence)) for entry in entries]


def _pages(
    roots: Mapping[str, Root], key: CameraKey, from_us: int, to_us: int
) -> Iterator[tuple[PageRef, Span]]:
    """The pages that may have a camera in a range, with its extent on their machine."""
    for root in roots.values():
        first_us, last_us = root.extents.get(str(key), (to_us, from_us))
        low, high = max(from_us, first_us), min(to_us - 1, last_us)
        extent = Span(start_us=first_us, end_us=last_us)
        for page in root.pages if low <= high else ():
            if page.first_us <= high and page.last_us >= low:
                yield page, extent


def _gap(start_us: int, end_us: int, detail: str) -> Gap:
    return Gap(start_us=start_us, end_us=end_us, cause=GapCause.AWAY, detail=detail)


def _checked(record: bytes, entry: IndexEntry) -> bytes | None:
    """A record if it is the one of the entry; a part of an index cannot be checked by its hash."""
    try:
        header = unpack_header(record)
    except FormatError:
        return None
    is_same = (header.sequence, header.wall_us) == (entry.sequence, entry.wall_us)
    return record if is_same and header.length == len(record) else None
