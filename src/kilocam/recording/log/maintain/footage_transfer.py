"""Transfers footage from the log of one machine to the log of another.

An upload is a sequence of stored records (docs/reference/log-format.md), with each session before
its pieces. The receiver checks every byte and replaces the camera's name with the local one. Then
recovery (P4) makes a sealed file of the upload. Changed records and unexpected cameras are refused.
"""

import errno
import os
import shutil
import time
from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from pathlib import Path

from kilocam.core import DAY_S, DAY_US, CameraKey, Gap, GapCause, now_us
from kilocam.recording.log.disk import Disk
from kilocam.recording.log.encryption import NO_KEYS, RecordCipher
from kilocam.recording.log.errors import FormatError
from kilocam.recording.log.file_names import (
    IMPORTER,
    VERSION_FILE,
    VIDEO_SUFFIX,
    FileName,
    importer_of,
)
from kilocam.recording.log.format import (
    CUT_OFF,
    HEADER_MAX,
    HeaderTemplate,
    RecordHeader,
    RecordKind,
    file_payload,
    gap_of,
    pack_gap,
    pack_piece,
    pack_record,
    payload_matches,
    piece_of,
    session_of,
    session_payload,
    unpack_header,
)
from kilocam.recording.log.read.archive import Archive
from kilocam.recording.log.scratch_key import ScratchKey
from kilocam.recording.log.write.recovery import recover_file
from kilocam.recording.types.late_footage import IMPORT_EPOCH

_PARTIAL_TIMEOUT_S = 7 * 86_400
_MAX_PARTIAL = 8
"""Incomplete uploads of one sender; beyond that the least recently used one is deleted."""
_REMEMBERED = 1000
MAX_CLOCK_AHEAD_US = 31 * DAY_US
CameraMapping = Callable[[CameraKey], CameraKey]


def tolerated_ahead_us(keep_us: int) -> int:
    """How far the clock of a site may be ahead; what it sends then stays longer by that time.

    A day covers a clock that is set to the wrong time zone.
    """
    return min(max(keep_us, DAY_US), MAX_CLOCK_AHEAD_US)


def coverage_records(
    archive: Archive, keys: Iterable[CameraKey], from_us: int, to_us: int, epoch: int = 0
) -> Iterator[bytes]:
    """The coverage of some cameras as gap records; footage becomes a gap with the cause `AT_SITE`.

    Times with an unknown state are left out, so that a later report can add them.
    """
    for key in keys:
        spans, gaps = archive.coverage(key, from_us, to_us)
        at_site = [
            Gap(start_us=span.start_us, end_us=span.end_us, cause=GapCause.AT_SITE)
            for span in spans
        ]
        known = [gap for gap in gaps if gap.cause not in (GapCause.UNKNOWN, GapCause.AWAY)]
        for gap in sorted([*at_site, *known], key=lambda gap: gap.start_us):
            yield b"".join(pack_gap(HeaderTemplate(key, epoch, 0), gap.start_us, gap))


class FootageImporter:
    """Receives uploads in parts and imports each complete one into the log.

    Args:
        folder: directory for incomplete uploads.
        path: storage path of the log.
        keep_us: retention of the imported footage, or a function that gives the present one.
        cipher: encrypts the imported footage. Incomplete uploads are then encrypted with keys in
            memory, so they begin again after a restart.
    """

    def __init__(
        self,
        folder: Path,
        path: Path,
        keep_us: int | Callable[[], int],
        cipher: RecordCipher = NO_KEYS,
    ) -> None:
        self._cipher = cipher
        self._scratch_keys: dict[Path, ScratchKey] = {}
        self._folder = folder
        self._path = path
        self._keep_us = keep_us if callable(keep_us) else lambda: keep_us
        self._imported: dict[Path, Path | None] = {}
        """The last complete uploads, with the files made of them."""

    def add(self, name: str, at: int, part: bytes, size: int, camera_mapping: CameraMapping) -> int:
        """Store the part of an upload that begins at byte `at`; returns the number of stored bytes.

        A part that would leave a hole is ignored. An upload that starts again after it was complete
        replaces the file made of it, so a report that is sent often remains one file.

        Args:
            name: `SENDER/UPLOAD`.
            at: offset of the part.
            part: its bytes.
            size: size of the whole upload.
            camera_mapping: gives the local name of each camera.

        Raises:
            FormatError: the complete upload is not valid; it was deleted.
            OSError: the disk is full or missing; the last part can be sent again later.
        """
        if not (self._path / VERSION_FILE).exists():
            # Otherwise the file would be written into the mount point.
            raise OSError(errno.ENODEV, "the disk for uploads is not mounted")
        upload = self._folder / (f"{name}.encrypted" if self._cipher.encrypts else name)
        # The directory may have been deleted to free space while a site still sends.
        self._folder.mkdir(mode=0o700, exist_ok=True)
        upload.parent.mkdir(exist_ok=True)
        if at == 0:
            self._make_room(upload.parent, size)
        elif upload in self._imported and not upload.exists():
            return size  # the upload is complete, but the sender missed the answer
        key = self._scratch_key(upload, at)
        with upload.open("ab") as out:
            have = out.tell()
            if at <= have and at + len(part) <= size:
                out.truncate(at)
                out.write(key.apply(part, at) if key else part)
                have = at + len(part)
        if have < size:
            return have
        try:
            imported = import_footage(
                upload,
                self._path,
                camera_mapping,
                self._keep_us() // 1_000_000,
                now_us(),
                cipher=self._cipher,
                key=key,
                sender=upload.parent.name,
            )
        except FormatError:
            upload.unlink()
            self._imported.pop(upload, None)
            raise
        if before := self._imported.pop(upload, None):
            Disk().unlink(before)
        self._imported[upload] = imported
        if len(self._imported) > _REMEMBERED:
            del self._imported[next(iter(self._imported))]
        upload.unlink()
        return have

    def _scratch_key(self, upload: Path, at: int) -> ScratchKey | None:
        """The key of an incomplete upload; parts that were stored with another key are deleted."""
        if not self._cipher.encrypts:
            return None
        if at == 0 or upload not in self._scratch_keys:
            upload.unlink(missing_ok=True)
            for other in list(self._scratch_keys):
                if other.parent == upload.parent and not other.exists():
                    self._scratch_keys.pop(other, None)
            self._scratch_keys[upload] = ScratchKey()
        return self._scratch_keys[upload]

    def _make_room(self, folder: Path, size: int) -> None:
        """Delete abandoned uploads.

        Raises:
            OSError: there is no space for a new upload.
        """
        uploads = sorted(
            folder.iterdir(), key=lambda each_upload: each_upload.stat().st_mtime, reverse=True
        )
        for n, each_upload in enumerate(uploads):
            if (
                n >= _MAX_PARTIAL - 1
                or time.time() - each_upload.stat().st_mtime > _PARTIAL_TIMEOUT_S
            ):
                each_upload.unlink()
        # Upload and imported file exist at the same time for a moment.
        if 2 * size > min(shutil.disk_usage(each).free for each in (folder, self._path)):
            raise OSError(
                errno.ENOSPC, f"there is no room for an upload of {-(-size // 1_000_000)} MB"
            )


def import_footage(
    upload: Path,
    path: Path,
    camera_mapping: CameraMapping,
    keep_s: int,
    moment_us: int,
    *,
    cipher: RecordCipher = NO_KEYS,
    key: ScratchKey | None = None,
    sender: str = "",
) -> Path | None:
    """Make a sealed file of a complete upload; None if it has no records.

    Args:
        upload: the received file.
        path: storage path of the log.
        camera_mapping: gives the local name of each camera; raises an error for unexpected ones.
        keep_s: retention from now on, whatever the age of the footage.
        moment_us: wall time.
        cipher: encrypts the imported records.
        key: decrypts the received file.
        sender: the site, so that retention can share the space between sites.

    Raises:
        FormatError: a record was changed or is from the future; nothing is imported.
    """
    last_us, has_footage, is_from_video = _survey(upload, key)
    age_s = (moment_us - last_us) // 1_000_000
    if age_s * 1_000_000 < -tolerated_ahead_us(keep_s * 1_000_000):
        raise FormatError(
            "its footage is from the future: set the clock of the machine that recorded it"
        )
    recorder = importer_of(sender) if has_footage else IMPORTER
    if is_from_video:
        recorder += VIDEO_SUFFIX
    else:
        # Retention counts from the time of recording. Whole days limit the number of retentions.
        keep_s += -(-max(0, age_s) // DAY_S) * DAY_S
    name = FileName(created_us=moment_us, recorder=recorder, keep_s=keep_s)
    disk = Disk()
    # Not a log file until it is complete. After a crash the next import overwrites it.
    temporary = path / ".arriving"
    try:
        temporary.touch(mode=0o640)
        with temporary.open("wb") as out:
            out.write(_file_record(name))
            for record in _mapped_records(upload, key, camera_mapping):
                out.writelines(cipher.encrypt(*record) if cipher.encrypts else record)
            out.flush()
            os.fsync(out.fileno())
        disk.rename(temporary, path / str(name))
    finally:
        temporary.unlink(missing_ok=True)
    return recover_file(path, name, disk, moment_us)


def _survey(upload: Path, key: ScratchKey | None) -> tuple[int, bool, bool]:
    """The last moment of an upload, whether it has more than gaps, and whether of a video file."""
    last_us, has_footage, is_from_video = 0, False, False
    for _, header, _ in _received_records(upload, key):
        last_us = max(last_us, header.wall_us + header.duration_us)
        has_footage |= header.kind != RecordKind.GAP
        is_from_video |= header.epoch == IMPORT_EPOCH
    return last_us, has_footage, is_from_video


def _received_records(
    upload: Path, key: ScratchKey | None
) -> Iterator[tuple[int, RecordHeader, bytes]]:
    """Offset, header and payload of each record; raises `FormatError` for any other bytes."""
    with upload.open("rb") as source:

        def read(length: int, at: int) -> bytes:
            data = os.pread(source.fileno(), length, at)
            return key.apply(data, at) if key else data

        offset, size = 0, os.fstat(source.fileno()).st_size
        while offset < size:
            try:
                header = unpack_header(read(HEADER_MAX, offset))
                if offset + header.length > size:
                    raise FormatError(CUT_OFF)
            except FormatError:
                text = f"there is no valid record at byte {offset}"
                raise FormatError(text, offset=offset) from None
            yield offset, header, read(header.payload_length, offset + header.header_length)
            offset += header.length


def _file_record(name: FileName) -> bytes:
    """The file record (I4)."""
    payload = file_payload(name, epoch=0, last_moments={})
    return pack_record(HeaderTemplate(None, 0, 0), RecordKind.FILE, 0, payload) + payload


def _mapped_records(
    upload: Path, scratch_key: ScratchKey | None, camera_mapping: CameraMapping
) -> Iterator[tuple[bytes, bytes]]:
    for offset, header, received in _received_records(upload, scratch_key):
        payload = received
        if header.key_id:
            raise FormatError(f"the record at byte {offset} is encrypted", offset=offset)
        if not payload_matches(header, payload):
            raise FormatError(f"the record at byte {offset} was changed", offset=offset)
        key = camera_mapping(header.key)
        origin = HeaderTemplate(key, header.epoch, header.session)
        at = {"wall_us": header.wall_us, "duration_us": header.duration_us}
        match header.kind:
            case RecordKind.PIECE:
                packed = pack_piece(origin, header.sequence, piece_of(header, payload))
            case RecordKind.SESSION:
                session = replace(session_of(payload), tenant=key.tenant, camera=key.camera)
                payload = session_payload(session)
                packed = pack_record(origin, RecordKind.SESSION, header.sequence, payload, **at)
            case RecordKind.GAP:
                gap = gap_of(payload)
                span = header.wall_us, header.wall_us + header.duration_us
                if (gap.start_us, gap.end_us) != span:
                    raise FormatError("the times of a gap do not match its record", offset=offset)
                packed = pack_record(origin, RecordKind.GAP, header.sequence, payload, **at)
            case _:
                text = f"a record of kind {header.kind} cannot be transferred"
                raise FormatError(text, offset=offset)
        yield packed, payload
