"""Writes late footage, which comes from a camera's memory card or from an imported video file.

It goes into sealed files beside those of the recorders, which are not involved (P13).

A file is written under a temporary name and appears when it is complete. So a killed process loses
only its unfinished file, and the gap shows what is still missing.
"""

import contextlib
import errno
import secrets
import threading
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from kilocam.core import CameraKey, CameraSession, Piece, now_us
from kilocam.recording.log.disk import Disk, lock_if_free, write_all
from kilocam.recording.log.disk_identity import DiskIdentities
from kilocam.recording.log.encryption import NO_KEYS, RecordCipher
from kilocam.recording.log.errors import DiskMissing
from kilocam.recording.log.file_names import VERSION_FILE, FileName
from kilocam.recording.log.format import (
    HeaderTemplate,
    PackedSession,
    RecordKind,
    file_payload,
    pack_piece,
    pack_record,
    unpack_header,
)
from kilocam.recording.log.index import IndexBuilder, seal_tail
from kilocam.recording.types.late_footage import IMPORT_EPOCH, IMPORT_RECORDER, LATE_EPOCH

MAX_FILE_BYTES = 64 << 20
MAX_FILE_US = 600_000_000
_TEMPORARY_FOLDER = ".late"
_MAX_RESERVE_BYTES = 1 << 30
"""Upper limit of the 2 % of a disk that recorders keep free (P10)."""


@dataclass(frozen=True, slots=True)
class LateFileKind:
    """A source of late footage: the recorder name and the epoch of its files.

    Writing stops when the disk's free space falls to `reserves` times what recorders keep free.
    """

    recorder: str
    epoch: int
    reserves: float


CARD_FILES = LateFileKind("card", LATE_EPOCH, 0.5)
IMPORT_FILES = LateFileKind(IMPORT_RECORDER, IMPORT_EPOCH, 1.5)
"""Imported video files stop short of the recorders' reserve, so they never cause old footage to be
deleted. Footage from a camera's card (`CARD_FILES`) may cause that."""


class _CreationTimes:
    """Hands out creation times that never repeat in this process, because they identify files."""

    _lock = threading.Lock()
    _last_us = 0

    @classmethod
    def next_us(cls) -> int:
        with cls._lock:
            cls._last_us = max(now_us(), cls._last_us + 1)
            return cls._last_us


class _LateFile:
    """A file of late footage that is being written, under a temporary name until it is sealed."""

    def __init__(self, disk: Disk, path: Path, keep_s: int, kind: LateFileKind) -> None:
        created_us, self._epoch = _CreationTimes.next_us(), kind.epoch
        self.name = FileName(created_us=created_us, recorder=kind.recorder, keep_s=keep_s)
        self.index = IndexBuilder()
        self.size = 0
        self.max_bytes = MAX_FILE_BYTES
        self.session = 0
        """The session whose record was written last."""
        self._disk, self._path = disk, path
        self._temporary = path / _TEMPORARY_FOLDER / secrets.token_hex(8)
        self._fd = disk.create(self._temporary)

    def write(self, header: bytes, payload: bytes) -> None:
        end = write_all(self._disk, self._fd, [header, payload], self.size)
        self.index.add_header(self.size, unpack_header(header), header)
        self.size = end

    def seal(self) -> None:
        tail = seal_tail(self.index, self.size, self._epoch, now_us(), 0)
        self._disk.truncate(self._fd, self.size)  # the remains of a failed write (I6)
        write_all(self._disk, self._fd, tail, self.size)
        self._disk.sync(self._fd)
        name = self.name.after_sealing(self.index.first_us, self.index.last_us)
        self._disk.rename(self._temporary, self._path / str(name))

    def close(self) -> None:
        self._disk.close(self._fd)
        self._disk.unlink(self._temporary)


class LateFootageWriter:
    """Stores the late footage of one gap or import. Calls block, and may raise `OSError`.

    Args:
        paths: the storage paths; the first one that is mounted and has space is used.
        keep_us: retention of the camera.
        kind: recorder and epoch of the files.
        gap_start_us: footage that ends before this time is not stored. It would only replace the
            end of the earlier footage with less.
        after_sequence: sequence number of the piece in which the late footage begins.
        cipher: encrypts the records.
        marks: recognises the disks (P12).
        disk: the file system.
    """

    def __init__(
        self,
        paths: Sequence[Path],
        *,
        keep_us: int,
        kind: LateFileKind = CARD_FILES,
        gap_start_us: int = 0,
        after_sequence: int = 0,
        cipher: RecordCipher = NO_KEYS,
        marks: DiskIdentities | None = None,
        disk: Disk | None = None,
    ) -> None:
        self._paths = paths
        self._keep_s = keep_us // 1_000_000
        self._gap_start_us = gap_start_us
        self._kind = kind
        self._sequence = self._after_sequence = after_sequence
        self._cipher = cipher
        self._marks = marks
        self._disk = disk or Disk()
        self._file: _LateFile | None = None
        self._lock = threading.Lock()
        """Guards the open file: a cancelled caller may close the writer while a thread still
        appends."""

    def append(self, pieces: Sequence[tuple[CameraSession, Piece]]) -> None:
        """Append pieces in time order.

        Their sessions must have the epoch of the writer's `kind`.
        """
        with self._lock:
            for session, piece in pieces:
                if piece.key_us and self._is_full(piece):
                    self._seal()
                self._append(session, piece)

    def close(self) -> None:
        """Make the appended footage readable and durable; also after an error.

        Further pieces may then begin at any time.
        """
        with self._lock:
            self._sequence = self._after_sequence
            self._seal()

    def _append(self, session: CameraSession, piece: Piece) -> None:
        file = self._file or self._open()
        # Near the time of recording, as a site's upload puts all records in one order.
        self._sequence = max(self._sequence + 1, piece.wall_us)
        if file.session != session.session:
            packed = PackedSession(session)
            file.write(*self._stored(packed.header(self._sequence), packed.payload))
            file.session = session.session
        key = CameraKey(session.tenant, session.camera)
        template = HeaderTemplate(key, self._kind.epoch, session.session)
        header = pack_piece(template, self._sequence, piece)
        file.write(*self._stored(header, piece.payload))
        if file.size >= 2 * MAX_FILE_BYTES:  # video without key frames
            self._seal()

    def _stored(self, header: bytes, payload: bytes) -> tuple[bytes, bytes]:
        return self._cipher.encrypt(header, payload) if self._cipher.encrypts else (header, payload)

    def _is_full(self, following: Piece) -> bool:
        if self._file is None or self._file.index.last_us <= self._gap_start_us:
            return False
        # Readers search as far back as the longest file lasts, so none spans a long pause.
        length_us = max(self._file.index.last_us, following.wall_us) - self._file.index.first_us
        return self._file.size >= self._file.max_bytes or length_us >= MAX_FILE_US

    def _open(self) -> _LateFile:
        for path in self._paths:
            if spare := spare_bytes(path, self._kind, self._disk, self._marks):
                break
        else:
            raise OSError(errno.ENOSPC, "no storage path is mounted and has free space")
        (path / _TEMPORARY_FOLDER).mkdir(exist_ok=True)
        delete_unfinished_files(path)
        self._file = file = _LateFile(self._disk, path, self._keep_s, self._kind)
        file.max_bytes = min(file.max_bytes, spare)
        payload = file_payload(file.name, self._kind.epoch, {})
        template = HeaderTemplate(None, self._kind.epoch, 0)
        file.write(pack_record(template, RecordKind.FILE, 0, payload), payload)
        return file

    def _seal(self) -> None:
        file, self._file = self._file, None
        if file is not None:
            with contextlib.closing(file):
                if file.index.last_sequence and file.index.last_us > self._gap_start_us:
                    file.seal()


def spare_bytes(
    path: Path, kind: LateFileKind, disk: Disk, marks: DiskIdentities | None
) -> int | None:
    """The space that late footage may take in a storage path; None if that is not mounted."""
    with contextlib.suppress(DiskMissing, OSError):
        if marks is not None:
            marks.check(path)
        free, total = disk.free(path)
        if (path / VERSION_FILE).exists():
            return max(0, free - int(kind.reserves * min(total // 50, _MAX_RESERVE_BYTES)))
    return None


def unfinished_files(path: Path) -> Iterator[Path]:
    """The files of a storage path that are being written, or whose process was killed."""
    return (path / _TEMPORARY_FOLDER).glob("*")


def delete_unfinished_files(path: Path) -> None:
    """Delete the late footage that a killed process has left in a storage path."""
    for file in unfinished_files(path):
        with contextlib.suppress(OSError), file.open("rb") as opened:
            # An empty file may be new, and not locked yet.
            if file.stat().st_size and lock_if_free(opened.fileno(), file):
                file.unlink()
