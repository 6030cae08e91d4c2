"""Keeps the map of this machine's footage up to date, from its log files alone.

New records and files are added as they appear. Deleted files leave the map when it is made again,
from a summary of each hour's files. The summaries are on disk, as a week may have 75,000 files.
"""

import contextlib
import os
from bisect import bisect_right
from collections.abc import Sequence
from dataclasses import replace
from itertools import groupby
from pathlib import Path

from blake3 import blake3

from kilocam.core import HOUR_US, CameraKey, Clock, SystemClock
from kilocam.core.files import write_atomic
from kilocam.recording.footage_server.errors import InvalidResponseError
from kilocam.recording.footage_server.network.footage_map import FootageMap, HeldFootage
from kilocam.recording.log import FormatError
from kilocam.recording.log.format import RecordKind
from kilocam.recording.log.index import JITTER_TOLERANCE_US, ROW_HAS_NO_GAP
from kilocam.recording.log.read.file_listing import LogFile
from kilocam.recording.log.read.local_files import LocalFiles
from kilocam.recording.log.scan import ScannedRecord, scan
from kilocam.recording.log.sealed_file import SealedFile

MAX_SPANS = 200
"""Spans of a camera; beyond that its shortest holes count as footage."""
_REBUILD_US = 300_000_000
_RECORDING_US = 5_000_000
"""A camera is being recorded if its footage ends this recently."""
_ASSIGNED_US = 90_000_000
"""A camera without a connection gets a gap record each minute."""


class _CameraTimes:
    """The times of one camera's records."""

    __slots__ = ("first_us", "last_us", "spans")

    def __init__(self, at_us: int) -> None:
        self.first_us = self.last_us = at_us
        self.spans: list[list[int]] = []

    def add_footage(self, start_us: int, end_us: int) -> None:
        spans = self.spans
        at = len(spans)
        if spans and start_us < spans[-1][0]:
            at = bisect_right(spans, start_us, key=lambda span: span[0])
        if at and start_us - spans[at - 1][1] <= JITTER_TOLERANCE_US:
            at -= 1
            spans[at][1] = max(spans[at][1], end_us)
        else:
            spans.insert(at, [start_us, end_us])
        while at + 1 < len(spans) and spans[at + 1][0] - spans[at][1] <= JITTER_TOLERANCE_US:
            spans[at][1] = max(spans[at][1], spans.pop(at + 1)[1])
        if len(spans) > MAX_SPANS:
            at = min(range(len(spans) - 1), key=lambda n: spans[n + 1][0] - spans[n][1])
            spans[at][1] = spans.pop(at + 1)[1]

    def held(self, now_us: int | None) -> HeldFootage:
        """With `now_us`, ends near that time are left open."""
        spans: list[tuple[int, int | None]] = [(start, end) for start, end in self.spans]
        if spans and now_us is not None and abs(now_us - self.spans[-1][1]) < _RECORDING_US:
            spans[-1] = spans[-1][0], None
        is_assigned = now_us is not None and abs(now_us - self.last_us) < _ASSIGNED_US
        last_us = None if is_assigned else self.last_us
        return HeldFootage(first_us=self.first_us, last_us=last_us, spans=tuple(spans))


class _Summary:
    """The times of all cameras in some files; adding a record twice changes nothing."""

    def __init__(self) -> None:
        self._cameras: dict[CameraKey, _CameraTimes] = {}
        self.newest_us = 0
        """The latest end of the records that were added since it was set to 0."""

    def add(self, key: CameraKey, start_us: int, end_us: int, kind: int) -> None:
        if kind not in (RecordKind.PIECE, RecordKind.GAP):
            return
        self.newest_us = max(self.newest_us, end_us)
        times = self._cameras.get(key) or self._cameras.setdefault(key, _CameraTimes(start_us))
        times.first_us, times.last_us = min(times.first_us, start_us), max(times.last_us, end_us)
        if kind == RecordKind.PIECE:
            times.add_footage(start_us, end_us)

    def add_map(self, other: FootageMap) -> None:
        for key, held in other.cameras.items():
            self.add(key, held.first_us, held.last_us or held.first_us, RecordKind.GAP)
            for start_us, end_us in held.spans:
                self.add(key, start_us, end_us or start_us, RecordKind.PIECE)

    def add_sealed(self, path: Path) -> None:
        with contextlib.suppress(OSError), path.open("rb") as opened:
            try:
                self._add_index(SealedFile(opened.fileno(), path, check=False), opened.fileno())
            except FormatError:
                self.add_scan(opened.fileno(), 0, resync=True)

    def _add_index(self, sealed: SealedFile, fd: int) -> None:
        for key, row in sealed.index_head.rows():
            if row.flags & ROW_HAS_NO_GAP:
                self.add(key, row.first_us, row.last_us, RecordKind.PIECE)
            else:
                for entry in sealed.entries(fd, row):
                    self.add(key, entry.wall_us, entry.end_us, entry.kind)

    def add_scan(self, fd: int, offset: int, *, resync: bool = False) -> int:
        """Add the records from `offset` on; returns the offset after the last one."""
        for found in scan(fd, offset, os.fstat(fd).st_size, resync=resync):
            if isinstance(found, ScannedRecord):
                header, offset = found.header, found.end
                end_us = header.wall_us + header.duration_us
                self.add(header.key, header.wall_us, end_us, header.kind)
        return offset

    def held(self, now_us: int | None = None) -> dict[CameraKey, HeldFootage]:
        return {key: times.held(now_us) for key, times in self._cameras.items()}


class FootageMapBuilder:
    """Makes the map of some storage paths; for one thread."""

    def __init__(self, files: LocalFiles, summaries: Path, clock: Clock | None = None) -> None:
        """`summaries` is a folder that only this builder uses."""
        self.current: FootageMap | None = None
        """None until the first `refresh` has ended."""
        self._files = files
        self._summaries = summaries
        self._clock = clock or SystemClock()
        self._summary = _Summary()
        self._listed: Sequence[LogFile] = ()
        self._active: list[Path] = []
        self._added: set[Path] = set()
        """Sealed files in `_summary`, including those that were deleted since."""
        self._has_deleted = False
        self._scanned: dict[Path, int] = {}
        self._rebuilt_us: int | None = None
        self._log_ahead_us: int | None = None
        """The time of new records less the monotonic time."""

    def refresh(self) -> None:
        """Read what was stored since the last call (blocking)."""
        files, monotonic_us = self._files.files(), self._clock.monotonic_us()
        rebuilds = self._rebuilt_us is None or (
            self._has_deleted and monotonic_us - self._rebuilt_us >= _REBUILD_US
        )
        if rebuilds:
            self._rebuild([file for file in files if file.name.sealed])
            self._rebuilt_us = monotonic_us
        if files is not self._listed:
            self._add_files(files)
        self._summary.newest_us = 0
        self._scanned = {path: self._scan(path) for path in self._active}
        if self._summary.newest_us and not rebuilds:
            self._log_ahead_us = self._summary.newest_us - self._clock.monotonic_us()
        now_us = self._now_us()
        cameras = self._summary.held(now_us)
        if self.current is not None and cameras == self.current.cameras:
            self.current = replace(self.current, as_of_us=now_us)
        else:
            self.current = FootageMap.of(cameras, now_us)

    def _now_us(self) -> int:
        """The time of the recorders, which correct the clock of this machine if it is wrong."""
        if self._log_ahead_us is None:
            return self._clock.wall_us()
        return self._clock.monotonic_us() + self._log_ahead_us

    def _add_files(self, files: Sequence[LogFile]) -> None:
        sealed = {file.path for file in files if file.name.sealed}
        for path in sorted(sealed - self._added):
            self._summary.add_sealed(path)
        self._added |= sealed
        self._has_deleted = len(sealed) < len(self._added)
        self._listed, self._active = files, [file.path for file in files if not file.name.sealed]

    def _scan(self, path: Path) -> int:
        offset = self._scanned.get(path, 0)
        with contextlib.suppress(OSError), path.open("rb") as opened:
            return self._summary.add_scan(opened.fileno(), offset)
        return offset

    def _rebuild(self, sealed: Sequence[LogFile]) -> None:
        self._summary, self._scanned, self._listed = _Summary(), {}, ()
        self._added, self._has_deleted = {file.path for file in sealed}, False
        used = set()
        for _, group in groupby(sealed, key=lambda file: file.name.created_us // HOUR_US):
            paths = [file.path for file in group]
            names = b"\0".join(map(os.fsencode, paths))
            used.add(file := self._summaries / f"{blake3(names).hexdigest(16)}.json")
            self._summary.add_map(_summarise(paths, file))
        with contextlib.suppress(OSError):
            for file in set(self._summaries.iterdir()) - used:
                file.unlink()


def _summarise(paths: Sequence[Path], file: Path) -> FootageMap:
    """The summary of some sealed files; it is kept in `file` if the disk has room."""
    with contextlib.suppress(OSError, InvalidResponseError):
        return FootageMap.decode(file.read_bytes(), 0)
    summary = _Summary()
    for path in paths:
        summary.add_sealed(path)
    made = FootageMap.of(summary.held(), 0)
    with contextlib.suppress(OSError):
        file.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        write_atomic(file, made.encoded, durable=False)
    return made
