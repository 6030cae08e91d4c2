"""The active files of one disk: records are appended (P1), synced (P2) and finally sealed (P3).

The writer thread appends. An fdatasync takes 20 to 230 ms and sealing takes longer, so another
thread does both. A `kill -9` then loses no more than one write interval.
"""

import contextlib
import logging
import struct
import threading
import time
import zlib
from collections.abc import Callable
from pathlib import Path

from blake3 import blake3

from kilocam.core import Clock, Gap, GapCause
from kilocam.core.tasks import supervised_thread
from kilocam.recording.log.disk import Disk, write_all
from kilocam.recording.log.encryption import NO_KEYS, RecordCipher
from kilocam.recording.log.file_names import DISK_FULL_ERRNOS, FileName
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
    compiled_records,
    seal_tail,
    unpack_entries,
)
from kilocam.recording.log.options import LogOptions
from kilocam.recording.log.write.page_cache import PageCacheLimit
from kilocam.recording.log.write.recovery import recover_file
from kilocam.recording.log.write.write_buffer import (
    BufferedCamera,
    BufferedGap,
    BufferedRecord,
    BufferPosition,
    DraftRecord,
    PendingRecord,
    WriteBuffer,
)

_PIECE, _SESSION, _GAP = int(RecordKind.PIECE), int(RecordKind.SESSION), int(RecordKind.GAP)
_FIRST_SEAL_WAIT_S, _MAX_SEAL_WAIT_S = 0.5, 60.0
_MAX_DURABLE_DELAY_S = 60.0
_log = logging.getLogger(__name__)


class WriteBatch:
    """Records packed for one write. They count only after it succeeded (I6)."""

    def __init__(self) -> None:
        self.buffers: list[bytes] = []
        """Header and payload of each record, alternating."""
        self.entries: list[tuple[BufferedCamera, EntryFields | bytes]] = []
        """The index entry of each record of a camera; compiled code packs it at once."""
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

    def append(self, records: list[BufferedRecord]) -> None:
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

    def _pack(self, batch: WriteBatch, records: list[BufferedRecord]) -> None:
        compiled = compiled_records() if self._encrypt is None else None
        at, offset = 0, self.size + sum(map(len, batch.buffers))
        while at < len(records):
            if compiled is not None and isinstance(records[at], DraftRecord):
                at, offset = compiled.add_drafts(
                    DraftRecord,
                    blake3,
                    zlib.crc32,
                    self._sessions,
                    batch.sessions,
                    batch.buffers,
                    batch.entries,
                    records,
                    at,
                    offset,
                )
                continue
            try:
                offset = self._add(batch, records[at], offset)
            except (struct.error, TypeError, ValueError, OverflowError) as error:
                offset = self._store_gap_instead(batch, records[at], offset, error)
            at += 1

    def _index(self, entries: list[tuple[BufferedCamera, EntryFields | bytes]]) -> None:
        compiled, at = compiled_records(), 0
        while at < len(entries):
            if compiled and (at := compiled.index_records(self.index, entries, at)) == len(entries):
                return
            camera, entry = entries[at]
            fields = unpack_entries(entry)[0] if isinstance(entry, bytes) else entry
            end = self.index.add(camera.key, fields)
            if camera.stored_us is None or end > camera.stored_us:
                camera.stored_us = end
            at += 1

    def _add_file_record(self, batch: WriteBatch, kind: RecordKind, payload: bytes) -> None:
        header = pack_record(self._file_header, kind, self.index.last_sequence, payload)
        batch.buffers += (header, payload)

    def _add(self, batch: WriteBatch, record: BufferedRecord, offset: int) -> int:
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
        self, batch: WriteBatch, record: BufferedRecord, offset: int, error: Exception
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


class GroupCommitter:
    """Syncs and seals the active files of one disk in a thread of its own.

    Only the writer thread uses `files` and `written`, and calls `seal_where`, `give_up_files` and
    `finish`.
    """

    def __init__(
        self,
        path: Path,
        buffer: WriteBuffer,
        *,
        options: LogOptions,
        disk: Disk,
        clock: Clock,
        on_disk_full: Callable[[Path, OSError], None],
    ) -> None:
        self.files: dict[int, ActiveFile] = {}
        """Files that are being written, by retention."""
        self.written = BufferPosition(0, 0)
        """Position up to which all records are in files."""
        self.failure: Exception | None = None
        """Error of a sync or seal; the writer thread handles it."""
        self.busy_since: float | None = None
        self.page_cache = PageCacheLimit(disk, clock)
        self.deferred_sealer = DeferredSealer(path, disk, clock)
        self._path = path
        self._buffer = buffer
        self._options = options
        self._disk = disk
        self._clock = clock
        self._on_disk_full = on_disk_full
        self._to_seal: list[ActiveFile] = []
        self._unsealable: list[ActiveFile] = []
        """Files whose seal has failed, until `replace_unsynced` has seen them."""
        self._wake = threading.Event()
        self._finished = threading.Event()
        self._thread = threading.Thread(target=self._loop, name="log-commit", daemon=True)

    def start(self) -> None:
        """Start the thread."""
        self._thread.start()

    def join(self, timeout_s: float) -> bool:
        """Wait for the last commit after `finish`; False if it did not complete in time."""
        if self._thread.is_alive():
            self._thread.join(timeout_s)
        self.deferred_sealer.stop()
        return not self._thread.is_alive() and not self.files

    def commit_now(self) -> None:
        """Commit without waiting for the interval."""
        self._wake.set()

    def unsealed(self) -> list[ActiveFile]:
        """Unsealed files that can be read; for any thread."""
        return [file for file in (*self._to_seal, *self.files.values()) if not file.disk_failed]

    def replace_unsynced(self) -> None:
        """Put gaps into the buffer for all that is not synced; footage that survives hides them.

        Call it before the next file of these cameras begins, whose records must be in order.
        """
        # In the order in which a file passes through these lists, so that none is missed.
        files = [*self.files.values(), *self._to_seal, *self._unsealable]
        self._unsealable = [each for each in self._unsealable if each not in files]
        self._buffer.add_gaps([gap for file in files for gap in file.unsynced_gaps()])

    # -- called by the writer thread ---------------------------------------------------------

    def seal_where(self, due: Callable[[ActiveFile], bool]) -> None:
        """Stop writing to the files that are `due`, and seal them."""
        for retention_us, file in list(self.files.items()):
            if due(file):
                self._to_seal.append(file)
                del self.files[retention_us]
                self._wake.set()

    def give_up_files(self) -> None:
        """Stop writing to all files after a disk error; `DeferredSealer` seals them."""
        self.failure = None
        self.replace_unsynced()
        for file in list(self.files.values()):
            file.disk_failed = True
        self.seal_where(lambda _: True)

    def finish(self) -> None:
        """Commit once more after the last write, then end."""
        self._finished.set()
        self._wake.set()

    # -- P2, P3 ------------------------------------------------------------------------------

    def _loop(self) -> None:
        is_last = False
        while not is_last:
            self._wake.wait(self._options.sync_us / 1e6)
            self._wake.clear()
            is_last = self._finished.is_set()
            try:
                self._commit()
            except Exception as error:  # noqa: BLE001 - the writer thread handles it
                self.failure = error
            finally:
                self.busy_since = None

    def _commit(self) -> None:
        position, all_safe = self.written, True
        for file in list(self.files.values()):
            self.busy_since = time.monotonic()  # for each file, as many files may take long
            all_safe = self._sync(file) and all_safe
        for file in list(self._to_seal):
            self.busy_since = time.monotonic()
            all_safe = self._seal_or_give_up(file) and all_safe
        if all_safe and not self.deferred_sealer.delays_durable:
            self._buffer.set_durable(position)

    def _sync(self, file: ActiveFile) -> bool:
        if file.disk_failed:
            return False
        size = file.size
        if size == file.durable:
            return True
        try:
            self._disk.sync(file.fd)
            if not file.durable:
                self._disk.sync_directory(self._path)
        except OSError as error:
            # After a failed fdatasync the kernel no longer knows which pages to write. A later
            # success proves nothing, so the file is given up.
            _log.warning("storage path %s: sync failed: %s", self._path, error)
            file.disk_failed, self.failure = True, error
            return False
        file.durable = size
        return True

    def _seal_or_give_up(self, file: ActiveFile) -> bool:
        """Seal or close a file that is no longer written; False if its bytes may be lost."""
        if not file.disk_failed:
            try:
                self.page_cache.add_sealed(file.seal(self._clock.wall_us()))
            except Exception as error:  # noqa: BLE001 - its records can be recovered
                if (
                    isinstance(error, OSError)
                    and error.errno in DISK_FULL_ERRNOS
                    and not file.disk_failed
                ):
                    self._on_disk_full(self._path, error)
                    return False
                _log.warning("log file %s: cannot be sealed: %r", file.path, error)
                self._unsealable.append(file)
                file.disk_failed, self.failure = True, error
        self._to_seal.remove(file)
        try:
            file.close()
        except OSError as error:
            _log.warning("log file %s: closing it failed: %s", file.path, error)
        if file.disk_failed:
            self.deferred_sealer.add(file.name, hold=file.durable < file.size)
        return not file.disk_failed


class DeferredSealer:
    """Seals files whose disk failed, as soon as the disk works again (P4).

    It tries at growing intervals, in a thread of its own while there are such files, as reading one
    may take seconds or hang. After a stop the next start seals the rest.
    """

    def __init__(self, path: Path, disk: Disk, clock: Clock) -> None:
        self._path = path
        self._disk = disk
        self._clock = clock
        self._lock = threading.Lock()
        self._holds: dict[FileName, float] = {}
        """Until when each file delays the durable position."""
        self._added = threading.Event()
        self._stopping = threading.Event()
        self._thread: threading.Thread | None = None

    def add(self, name: FileName, *, hold: bool = False) -> None:
        """Seal a file later; with `hold` it delays the durable position, as bytes may be lost."""
        with self._lock:
            until = time.monotonic() + _MAX_DURABLE_DELAY_S if hold else 0.0
            self._holds[name] = max(until, self._holds.get(name, 0.0))
            self._added.set()
            if self._thread is None and not self._stopping.is_set():
                self._thread = supervised_thread("sealing files", self._loop, "log-leftovers")
                self._thread.start()

    @property
    def delays_durable(self) -> bool:
        """Whether a file with a failed sync delays the durable position.

        The delay ends after a minute, so that a bad sector does not stop all readers of `durable`.
        """
        with self._lock:
            return any(time.monotonic() < until for until in self._holds.values())

    def stop(self) -> None:
        """Stop the thread without waiting for a disk that hangs."""
        self._stopping.set()
        self._added.set()
        thread = self._thread
        if thread is not None:
            thread.join(1.0)

    def _loop(self) -> None:
        wait_s = _FIRST_SEAL_WAIT_S
        while True:
            if self._added.wait(wait_s):  # a new file starts again with the short interval
                self._added.clear()
                wait_s = _FIRST_SEAL_WAIT_S
                self._stopping.wait(wait_s)
            if self._stopping.is_set():
                return
            wait_s = min(2 * wait_s, _MAX_SEAL_WAIT_S)
            for name in list(self._holds):
                if self._seal(name):
                    with self._lock:
                        del self._holds[name]
            with self._lock:
                if not self._holds:
                    self._thread = None
                    return

    def _seal(self, name: FileName) -> bool:
        file = self._path / str(name)
        try:
            with contextlib.suppress(FileNotFoundError):
                # After a failed sync the page cache proves nothing, so read from the disk.
                self._disk.forget(file)
            sealed = recover_file(self._path, name, self._disk, self._clock.wall_us())
        except OSError as error:
            _log.info("log file %s: cannot be sealed yet: %s", file, error)
            return False
        except Exception:  # noqa: BLE001 - the next start tries again
            _log.exception("log file %s: sealing failed; the next start tries again", file)
        else:
            if sealed is not None:
                _log.info("log file %s: sealed as %s", file, sealed.name)
        return True
