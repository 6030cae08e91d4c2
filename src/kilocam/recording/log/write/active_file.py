"""A log file while it grows: records are appended (P1), and finally it is sealed (P3)."""

import logging
import struct
from pathlib import Path

from kilocam.core import Gap, GapCause
from kilocam.recording.log.disk import Disk, write_all
from kilocam.recording.log.encryption import NO_KEYS, RecordCipher
from kilocam.recording.log.file_names import FileName
from kilocam.recording.log.format import (
    HeaderTemplate,
    PackedSession,
    RecordKind,
    file_payload,
    pack_gap,
    pack_piece,
    pack_record,
)
from kilocam.recording.log.index import (
    DURABLE_MARK,
    EntryFields,
    IndexBuilder,
    seal_tail,
)
from kilocam.recording.log.write.write_buffer import (
    BufferedCamera,
    BufferedGap,
    PendingRecord,
)

_PIECE, _SESSION, _GAP = int(RecordKind.PIECE), int(RecordKind.SESSION), int(RecordKind.GAP)
_log = logging.getLogger(__name__)


class WriteBatch:
    """Records packed for one write. They count only after it succeeded (I6)."""

    def __init__(self) -> None:
        self.buffers: list[bytes] = []
        """Header and payload of each record, alternating."""
        self.entries: list[tuple[BufferedCamera, EntryFields]] = []
        """The index entry of each record of a camera."""
        self.sessions: dict[BufferedCamera, int] = {}
        self.gaps: list[tuple[int, BufferedGap]] = []
        """Each with its offset."""


class ActiveFile:
    """The active file of one retention. One thread calls `append`, another one `seal`."""

    def __init__(
        self,
        disk: Disk,
        directory: Path,
        name: FileName,
        epoch: int,
        cipher: RecordCipher = NO_KEYS,
    ) -> None:
        self.name = name
        self.path = directory / str(name)
        self.size = 0
        """Size up to the last complete record."""
        self.durable = 0
        """Size on stable storage; set by the commit thread."""
        self.disk_failed = False
        """The disk failed during a write or sync. Recovery seals the file later."""
        self.epoch = epoch
        self.opened_us = 0
        """Monotonic time, because the wall clock in the file name may jump."""
        self.fd = -1
        self.index = IndexBuilder()
        self._disk = disk
        self._encrypt = cipher.encrypt if cipher.encrypts else None
        self._file_header = HeaderTemplate(None, epoch, 0)
        self._marked = 0
        self._sessions: dict[BufferedCamera, int] = {}
        self._gaps: list[tuple[int, BufferedGap]] = []

    def open(self, last_moments: dict[str, int]) -> None:
        """Create the file with its first record: recorder and last moment of each camera (I4)."""
        self.fd = self._disk.create(self.path)
        payload = file_payload(self.name, self.epoch, last_moments)
        batch = WriteBatch()
        self._add_file_record(batch, RecordKind.FILE, payload)
        self._write(batch)

    def append(self, records: list[PendingRecord]) -> None:
        """Write records (P1). After an OSError the file is unchanged and none of them counts."""
        batch = WriteBatch()
        if self.durable > self._marked:
            self._add_file_record(batch, RecordKind.MARK, DURABLE_MARK.pack(self.durable))
            self._marked = self.durable
        self._pack(batch, records)
        self._write(batch)
        self._sessions.update(batch.sessions)
        self._gaps += batch.gaps
        self._index(batch.entries)

    def unsynced_gaps(self) -> list[BufferedGap]:
        """The gaps that stand for all that the disk may have lost (P2); for any thread."""
        durable = self.durable
        gaps = [gap for offset, gap in self._gaps if offset >= durable]
        for camera in list(self._sessions):
            for each in self.index.entries(camera.key):
                if each.offset >= durable and each.kind == _PIECE:
                    gap = Gap(
                        start_us=each.wall_us,
                        end_us=each.end_us,
                        cause=GapCause.DISK_FAILED,
                        detail="the disk failed before it had stored this",
                    )
                    gaps.append((camera, each.sequence, gap))
        return gaps

    def _pack(self, batch: WriteBatch, records: list[PendingRecord]) -> None:
        offset = self.size + sum(map(len, batch.buffers))
        for record in records:
            try:
                offset = self._add(batch, record, offset)
            except (struct.error, TypeError, ValueError, OverflowError) as error:
                offset = self._store_gap_instead(batch, record, offset, error)

    def _index(self, entries: list[tuple[BufferedCamera, EntryFields]]) -> None:
        for camera, entry in entries:
            end = self.index.add(camera.key, entry)
            if camera.stored_us is None or end > camera.stored_us:
                camera.stored_us = end

    def _add_file_record(self, batch: WriteBatch, kind: RecordKind, payload: bytes) -> None:
        header = pack_record(self._file_header, kind, self.index.last_sequence, payload)
        batch.buffers += (header, payload)

    def _add(self, batch: WriteBatch, record: PendingRecord, offset: int) -> int:
        # Pack first: if this fails, the batch is unchanged.
        camera, packed = record.camera, record.packed
        sequence, content = record.sequence, record.value
        if isinstance(content, Gap):
            wall, duration = content.start_us, content.end_us - content.start_us
            template = packed.header_template if packed else camera.header_template
            number = packed.session.session if packed else 0
            header, payload = pack_gap(template, sequence, content)
            if self._encrypt is not None:
                header, payload = self._encrypt(header, payload)
            length = len(header) + len(payload)
            entry = (offset, sequence, wall, duration, 0, number, length, 0, _GAP)
            batch.gaps.append((offset, (camera, sequence, content)))
        else:
            assert packed is not None
            _, _, number, wall, duration, _, _, key_us, flags, _, _, _, _, payload, _ = content
            if self._encrypt is None:
                header = pack_piece(packed.header_template, sequence, content)
            else:  # only the encrypted payload is hashed
                header = pack_piece(packed.header_template, sequence, content._replace(payload=b""))
                header, payload = self._encrypt(header, payload)
            if batch.sessions.get(camera, self._sessions.get(camera)) != number:
                offset = self._add_session(batch, camera, packed, sequence, offset)
            length = len(header) + len(payload)
            entry = (offset, sequence, wall, duration, key_us, number, length, flags, _PIECE)
        batch.buffers += (header, payload)
        batch.entries.append((camera, entry))
        return offset + length

    def _store_gap_instead(
        self, batch: WriteBatch, record: PendingRecord, offset: int, error: Exception
    ) -> int:
        """Store a gap for a piece that fits into no record, so that other cameras lose nothing."""
        _log.error(
            "camera %s: a piece cannot be stored, a gap takes its place: %r",
            record.camera.key,
            error,
        )
        if isinstance(record.value, Gap):
            return offset
        start = record.value.wall_us
        end = start + max(0, record.value.duration_us)
        gap = Gap(start_us=start, end_us=end, cause=GapCause.DAMAGED, detail="cannot be stored")
        try:
            instead = PendingRecord(record.camera, record.packed, record.sequence, gap)
            return self._add(batch, instead, offset)
        except struct.error:
            return offset  # its time does not fit into a record either

    def _add_session(
        self,
        batch: WriteBatch,
        camera: BufferedCamera,
        packed: PackedSession,
        sequence: int,
        offset: int,
    ) -> int:
        """Add the session record before the camera's first piece in this file (I5).

        It is written twice, because no piece can be played without it.
        """
        header, payload = packed.header(sequence), packed.payload
        if self._encrypt is not None:
            header, payload = self._encrypt(header, payload)
        length = len(header) + len(payload)
        number = packed.session.session
        for at in (offset, offset + length):
            batch.buffers += (header, payload)
            entry = (at, sequence, packed.session.started_us, 0, 0, number, length, 0, _SESSION)
            batch.entries.append((camera, entry))
        batch.sessions[camera] = number
        return offset + 2 * length

    def _write(self, batch: WriteBatch) -> None:
        try:
            self.size = write_all(self._disk, self.fd, batch.buffers, self.size)
        except BaseException:
            self._disk.truncate(self.fd, self.size)
            raise
        self.index.hash_headers(batch.buffers[::2])

    def seal(self, now_us: int) -> Path:
        """Write index and footer, sync and rename (P3); returns the new name.

        After an OSError the file is unchanged and can be sealed later, unless `disk_failed` is set.
        """
        tail = seal_tail(self.index, self.size, self.epoch, now_us, 0)
        try:
            write_all(self._disk, self.fd, tail, self.size)
            self._sync()
        except OSError:
            self._disk.truncate(self.fd, self.size)
            raise
        name = self.name.after_sealing(self.index.first_us, self.index.last_us)
        sealed = self.path.with_name(str(name))
        self._disk.rename(self.path, sealed)
        return sealed

    def _sync(self) -> None:
        try:
            self._disk.sync(self.fd)
        except OSError:
            # The kernel no longer knows which pages to write, so another sync proves nothing.
            self.disk_failed = True
            raise

    def discard(self) -> None:
        """Delete a file whose first record could not be written."""
        self.close()
        self._disk.unlink(self.path)

    def close(self) -> None:
        """Close the file and release its lock."""
        fd, self.fd = self.fd, -1
        if fd >= 0:
            self._disk.close(fd)
