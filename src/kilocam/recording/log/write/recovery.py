"""Recovers the log at each start: cuts off incomplete records, and seals files left open.

It also reads where each camera's footage ends (P4 in `docs/design/record.md`).

Files of a living writer have a lock and are left alone.
"""

import contextlib
import json
import logging
import os
from dataclasses import dataclass, field
from pathlib import Path

from kilocam.core import CameraKey
from kilocam.recording.log.disk import Disk, lock_if_free, write_all
from kilocam.recording.log.errors import FormatError
from kilocam.recording.log.file_names import FileName, list_names
from kilocam.recording.log.format import RecordKind, payload_matches
from kilocam.recording.log.index import DURABLE_MARK, SEALED_BY_RECOVERY, seal_tail
from kilocam.recording.log.scan import ScannedRecord, scan
from kilocam.recording.log.sealed_file import ScannedIndex, SealedFile, read_first_record
from kilocam.recording.types.late_footage import IMPORT_RECORDER

STOPPED_SUFFIX = ".stopped"
TEMPORARY_FILES = ".moving", ".shortened", ".thinned"
MOVING_FILE, COMPACTING_FILE, THINNING_FILE = TEMPORARY_FILES
"""Temporary files of a move or a rewrite. A new start deletes them."""
_log = logging.getLogger(__name__)


@dataclass(slots=True, kw_only=True)
class RecoveryResult:
    """What recovery found on the disks: where the recorder's previous run ended, and how."""

    last: dict[CameraKey, int] = field(default_factory=dict)
    """For each camera, the wall time at which its stored footage and gaps end."""
    sequence: int = 0
    epoch: int = 0
    stopped: bool = False
    """Whether the recorder stopped cleanly."""
    unsealed: list[FileName] = field(default_factory=list)
    """Files that cannot be sealed now: the disk is full or has a bad sector."""

    def note_last(self, key: CameraKey, last_us: int) -> None:
        """Note that a camera has stored records up to `last_us`, unless a later time is known."""
        self.last[key] = max(self.last.get(key, last_us), last_us)

    def merge(self, other: RecoveryResult) -> None:
        """Add the result of another path."""
        for key, last_us in other.last.items():
            self.note_last(key, last_us)
        # A path that was missing in the last run may still have the stop marker of an earlier one.
        if other.sequence > self.sequence:
            self.stopped = other.stopped
        elif other.sequence == self.sequence:
            self.stopped = self.stopped or other.stopped
        self.sequence = max(self.sequence, other.sequence)
        self.epoch = max(self.epoch, other.epoch)


def recover(path: Path, recorder: str, disk: Disk, now_us: int, result: RecoveryResult) -> None:
    """Recover one storage path into `result`.

    Raises:
        OSError: the path cannot be listed. Files that cannot be sealed are in `result.unsealed`.
    """
    for temporary in TEMPORARY_FILES:
        (path / temporary).unlink(missing_ok=True)
    for name in list_names(path):
        if not name.sealed:
            try:
                recover_file(path, name, disk, now_us)
            except OSError as error:
                _log.warning("log file %s: cannot be sealed yet: %s", path / str(name), error)
                result.unsealed.append(name)
    newest = {(name.recorder, name.keep_s): name for name in list_names(path) if name.sealed}
    for name in newest.values():
        if name.recorder != IMPORT_RECORDER:  # no recorder has stopped at the end of a video file
            _read_newest(path / str(name), name.recorder == recorder, result)
    marker = path / f"{recorder}{STOPPED_SUFFIX}"
    if marker.exists():
        result.stopped = True
        with contextlib.suppress(ValueError):  # earlier versions wrote an empty file
            result.sequence = max(result.sequence, int(marker.read_text()))
        marker.unlink()


def mark_stopped(path: Path, recorder: str, sequence: int) -> None:
    """Store that the recorder stopped cleanly after this sequence number (P5)."""
    (path / f"{recorder}{STOPPED_SUFFIX}").write_text(f"{sequence}\n")


def recover_file(path: Path, name: FileName, disk: Disk, now_us: int) -> Path | None:
    """Truncate and seal an open file; None if its writer is alive or the file has no records."""
    file = path / str(name)
    try:
        fd = os.open(file, os.O_RDWR | os.O_CLOEXEC)
    except FileNotFoundError:
        return None  # another recovery sealed it
    try:
        if not lock_if_free(fd, file):
            return None
        end = find_torn_tail(fd, os.fstat(fd).st_size)
        scanned = ScannedIndex()
        scanned.add_records(fd, end)
        index, epoch = scanned.index, scanned.epoch
        if not index.last_sequence:
            disk.unlink(file)
            return None
        disk.truncate(fd, end)
        write_all(disk, fd, seal_tail(index, end, epoch, now_us, SEALED_BY_RECOVERY), end)
        disk.sync(fd)
        sealed = path / str(name.after_sealing(index.first_us, index.last_us))
        disk.rename(file, sealed)
        return sealed
    finally:
        os.close(fd)


def find_torn_tail(fd: int, size: int) -> int:
    """Find where an unsealed file must be cut after a crash: after its last complete record.

    The newest mark record says up to which offset the file was synced. An invalid record there is
    damage, and stays for `verify` to report. After that offset the first invalid header or payload
    ends the file. Index and footer of an interrupted seal are removed, too.
    """
    durable, records = 0, []
    for found in scan(fd, 0, size, resync=True):
        if isinstance(found, ScannedRecord) and found.header.kind == RecordKind.MARK:
            payload = found.payload(fd)
            if payload_matches(found.header, payload):
                durable = max(durable, DURABLE_MARK.unpack(payload)[0])
        records.append(found)
    end = 0
    for found in records:
        if isinstance(found, ScannedRecord):
            if found.header.kind in (RecordKind.INDEX, RecordKind.FOOTER):
                break
            if found.offset >= durable and not payload_matches(found.header, found.payload(fd)):
                break
            end = found.end
        elif found.offset >= durable:
            break
    return end


def _read_newest(file: Path, is_own: bool, result: RecoveryResult) -> None:
    try:
        with file.open("rb") as opened:
            stored = SealedFile(opened.fileno(), file)
            first = read_first_record(opened.fileno())
    except OSError, FormatError, json.JSONDecodeError:
        return  # damaged or deleted: its cameras get no restart gap, readers see an unknown gap
    for key, last_us in first.last.items():
        result.note_last(key, last_us)
    for key, row in stored.index_head.rows():
        result.note_last(key, row.last_us)
    result.epoch = max(result.epoch, first.epoch)
    if is_own:
        result.sequence = max(result.sequence, stored.footer.last_sequence)
