"""Makes a sealed log file in memory from records of another: of an open file, or a damaged one.

So a tail in the store is an ordinary log file, which is read, verified and thinned like all others.
"""

import os
from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from kilocam.core.machine.system_calls import create_memory_file
from kilocam.recording.log.file_names import FileName
from kilocam.recording.log.format import (
    HeaderTemplate,
    RecordKind,
    file_payload,
    pack_record,
    unpack_header,
)
from kilocam.recording.log.index import IndexBuilder, seal_tail
from kilocam.recording.log.scan import ScannedRecord, scan

_PIECE, _SESSION, _GAP = int(RecordKind.PIECE), int(RecordKind.SESSION), int(RecordKind.GAP)


class RecordFollower:
    """Finds the records that were added to a file, with the sessions that they need (I5)."""

    def __init__(self) -> None:
        self.end = 0
        """Offset after the last complete record that was found."""
        self._sessions: dict[tuple[str, str, int], list[ScannedRecord]] = {}

    def advance(self, fd: int, max_bytes: int) -> list[ScannedRecord]:
        """Find further records until they have `max_bytes`; empty without pieces and gaps."""
        needed: dict[int, ScannedRecord] = {}
        start = self.end
        for found in scan(fd, start, os.fstat(fd).st_size, resync=True):
            if not isinstance(found, ScannedRecord):
                continue
            header, self.end = found.header, found.end
            session_key = header.tenant, header.camera, header.session
            if header.kind == _SESSION:
                self._sessions.setdefault(session_key, []).append(found)
            elif header.kind in (_PIECE, _GAP):
                needed[found.offset] = found
                for session in self._sessions.get(session_key, ()):
                    needed[session.offset] = session
            if self.end - start >= max_bytes:
                break
        return [needed[offset] for offset in sorted(needed)]


@contextmanager
def memory_file() -> Iterator[int]:
    """An empty file that needs no disk, which may be full."""
    fd = create_memory_file("kilocam-store")
    try:
        yield fd
    finally:
        os.close(fd)


def write_excerpt(
    source: int, records: Sequence[ScannedRecord], name: FileName, target: int, now_us: int
) -> None:
    """Write a sealed file with unchanged records of `source`, whose original name is `name`."""
    epoch = max(record.header.epoch for record in records)
    payload = file_payload(name, epoch, {})
    first = pack_record(HeaderTemplate(None, epoch, 0), RecordKind.FILE, 0, payload)
    index = IndexBuilder()
    index.add_header(0, unpack_header(first), first)
    with os.fdopen(target, "wb", buffering=1 << 20, closefd=False) as file:
        size = file.write(first + payload)
        for record in records:
            data = os.pread(source, record.header.length, record.offset)
            # The writer removes the remains of a failed write (I6), also after they were found.
            if len(data) == record.header.length and data.startswith(record.header_bytes):
                index.add_header(size, record.header, record.header_bytes)
                size += file.write(data)
        file.writelines(seal_tail(index, size, epoch, now_us, 0))
