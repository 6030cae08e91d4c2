"""Replaces a sealed file by one with less footage (P11). A sealed file is never changed (I1).

The first record of the new file says what is left of each thinned camera. So a file is rewritten
once for each deadline of its rules, also over restarts and in the object store.
"""

import heapq
import json
import os
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any

from kilocam.core import CameraKey, now_us
from kilocam.core.types.retention_rule import FootageParts
from kilocam.recording.log.disk import Disk, lock_if_free, write_all
from kilocam.recording.log.encryption import NO_KEYS, RecordCipher
from kilocam.recording.log.errors import FootageLocked, FormatError
from kilocam.recording.log.file_names import FileName, parse_name
from kilocam.recording.log.format import (
    HeaderTemplate,
    RecordKind,
    file_payload,
    pack_record,
    unpack_header,
)
from kilocam.recording.log.index import IndexBuilder, seal_tail
from kilocam.recording.log.maintain.camera_thinning import (
    CameraRecords,
    CameraThinning,
    FrameCutter,
    OrderedRecord,
)
from kilocam.recording.log.maintain.retention_policy import RewritePlan
from kilocam.recording.log.sealed_file import DamagedFile, SealedFile, read_first_payload
from kilocam.recording.log.write.recovery import THINNING_FILE

_WRITE_BYTES = 1 << 20

IsTaken = Callable[[FileName], bool]
"""Whether another file in the folder has the identity of a name."""


def read_contents(file: Path) -> dict[CameraKey, FootageParts]:
    """The cameras of a sealed file, and what is left of each; reads a few kilobytes.

    Raises:
        FormatError: the index or the first record is damaged.
        OSError: the file cannot be read.
    """
    with file.open("rb") as opened:
        stored = SealedFile(opened.fileno(), file, check=False)
        thinned = _first_values(opened.fileno(), file).get("thinned", {})
    return {
        key: FootageParts(thinned.get(str(key), FootageParts.ALL))
        for key, _ in stored.index_head.rows()
    }


def read_bytes_by_camera(file: Path) -> dict[CameraKey, int]:
    """The size of the records of each camera in a sealed file; raises like `read_contents`."""
    with file.open("rb") as opened:
        stored = SealedFile(opened.fileno(), file, check=False)
        return {
            key: sum(entry.length for entry in stored.entries(opened.fileno(), row))
            for key, row in stored.index_head.rows()
        }


def origin_of(file: Path) -> tuple[int, str, int]:
    """The identity that a file had when it was recorded; rewriting keeps it.

    Raises:
        FormatError: the first record is damaged.
        OSError: the file cannot be read.
    """
    with file.open("rb") as opened:
        values = _first_values(opened.fileno(), file)
    return values["created_us"], values["recorder"], values["keep_s"]


def rewrite_file(
    file: Path,
    plan: RewritePlan,
    cutter: FrameCutter,
    *,
    cipher: RecordCipher = NO_KEYS,
    disk: Disk | None = None,
    is_taken: IsTaken = lambda _: False,
) -> Path:
    """Replace a sealed file as planned, in its folder; returns the new file.

    A camera without its key stays as it is. If that leaves no change, `file` is returned. Only one
    thread may rewrite in a folder.

    Raises:
        FormatError: the file is damaged; it is not replaced.
        OSError: the disk failed or has no space for both files.
        FileNotFoundError: the file was deleted, or is being replaced by another process.
    """
    with locked_for_rewrite(file) as fd:
        stored = SealedFile(fd, file)
        cameras: list[Iterator[OrderedRecord]] = []
        changed: dict[CameraKey, FootageParts] = {}
        for key, row in stored.index_head.rows():
            change = plan.changes.get(key)
            if change is not None and not change.parts:
                changed[key] = change.parts
                continue
            records = CameraRecords(fd, file, key, stored.entries(fd, row), cipher)
            if change is not None and _can_be_cut(records):
                changed[key] = change.parts
                cameras.append(CameraThinning(records, change, cutter).records())
            else:
                cameras.append(map(records.copy, records.entries))
        if not changed:
            return file
        merged = (record for _, record in heapq.merge(*cameras, key=lambda each: each[0]))
        return replace_file(
            file,
            fd,
            changed,
            merged,
            temporary=THINNING_FILE,
            disk=disk or Disk(),
            is_taken=is_taken,
            sealed_us=now_us(),
        )


@contextmanager
def locked_for_rewrite(file: Path) -> Iterator[int]:
    """Open a sealed file, so that no other process replaces it at the same time.

    Raises:
        FileNotFoundError: the file was deleted, or another process is replacing it.
    """
    with file.open("rb") as opened:
        if not lock_if_free(opened.fileno(), file):
            raise FileNotFoundError(file)
        yield opened.fileno()


def replace_file(
    file: Path,
    source: int,
    changed: Mapping[CameraKey, FootageParts],
    records: Iterable[bytes],
    *,
    temporary: str,
    disk: Disk,
    is_taken: IsTaken,
    sealed_us: int,
    repairs: bool = False,
) -> Path:
    """Write a sealed file of `records`, and delete `file`, which is open as `source`.

    With `repairs`, a damaged footer or first record is made anew.
    """
    name = parse_name(file.name)
    if name is None:
        raise FormatError("its name is not that of a log file", file, 0)
    written = file.with_name(temporary)
    try:
        epoch, values = SealedFile(source, file, check=False).epoch, _first_values(source, file)
    except FormatError:
        if not repairs:
            raise
        epoch, values = _repaired_origin(source, file, name)
    first = _changed_first_record(values, changed, epoch)
    written.unlink(missing_ok=True)
    try:
        fd = disk.create(written)
        try:
            index, size = _write_records(disk, fd, first, records)
            write_all(disk, fd, seal_tail(index, size, epoch, sealed_us, 0), size)
            disk.sync(fd)
            os.posix_fadvise(fd, 0, 0, os.POSIX_FADV_DONTNEED)
        finally:
            disk.close(fd)
        new = _new_path(file, name.after_sealing(index.first_us, index.last_us), is_taken)
        if not new.exists():  # else a crash came between these two steps
            disk.rename(written, new)
    finally:
        written.unlink(missing_ok=True)
    disk.unlink(file)  # for a moment both files exist; readers skip duplicates (I12)
    return new


def _repaired_origin(fd: int, file: Path, name: FileName) -> tuple[int, dict[str, Any]]:
    """The epoch and the first record of a damaged file."""
    epoch = DamagedFile(fd, file).epoch
    try:
        return epoch, _first_values(fd, file)
    except FormatError:
        return epoch, json.loads(file_payload(name, epoch, {}))


def _can_be_cut(records: CameraRecords) -> bool:
    try:
        records.read_sessions()
    except FootageLocked:
        return False
    return True


def _first_values(fd: int, file: Path) -> dict[str, Any]:
    # `Any`: JSON that this package wrote, and whose hash was checked.
    try:
        values: dict[str, Any] = json.loads(read_first_payload(fd))
    except (FormatError, ValueError) as error:
        raise FormatError(str(error), file, 0) from None
    return values


def _changed_first_record(
    values: dict[str, Any], changed: Mapping[CameraKey, FootageParts], epoch: int
) -> bytes:
    """The file record (I4) without removed cameras, and with the parts of thinned ones."""
    parts = {**values.pop("thinned", {}), **{str(key): int(each) for key, each in changed.items()}}
    values["last"] = {key: last for key, last in values["last"].items() if parts.get(key, True)}
    if thinned := {key: each for key, each in sorted(parts.items()) if each}:
        values["thinned"] = thinned
    payload = json.dumps(values).encode()
    return pack_record(HeaderTemplate(None, epoch, 0), RecordKind.FILE, 0, payload) + payload


def _write_records(
    disk: Disk, fd: int, first: bytes, records: Iterable[bytes]
) -> tuple[IndexBuilder, int]:
    index, batch = IndexBuilder(), [first]
    index.hash_headers([first[: unpack_header(first).header_length]])
    written, size = 0, len(first)
    for record in records:
        header = unpack_header(record)
        index.add_header(size, header, record[: header.header_length])
        batch.append(record)
        size += len(record)
        if size - written >= _WRITE_BYTES:
            written, batch = write_all(disk, fd, batch, written), []
    return index, write_all(disk, fd, batch, written)


def _new_path(old: Path, name: FileName, is_taken: IsTaken) -> Path:
    """A name that no other file has, as readers remember positions in the old file."""
    name = replace(name, created_us=name.created_us + 1)
    while is_taken(name) and not old.with_name(str(name)).exists():
        name = replace(name, created_us=name.created_us + 1)
    return old.with_name(str(name))
