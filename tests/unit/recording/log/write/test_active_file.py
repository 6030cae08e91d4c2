"""Active files: the order of disk operations, and pieces that cannot be stored."""

import os
from collections.abc import Sequence
from pathlib import Path

import pytest
from tests.fakes.pieces import GATE, START_US, YARD, piece, session, stretch

from kilocam.core import CameraKey, GapCause, Piece
from kilocam.recording.log import Archive, FileOk, list_records, verify_files
from kilocam.recording.log.disk import Disk
from kilocam.recording.log.file_names import FileName
from kilocam.recording.log.format import PackedSession
from kilocam.recording.log.write.active_file import ActiveFile
from kilocam.recording.log.write.write_buffer import BufferedCamera, PendingRecord

END = START_US + 100_000_000


class OrderRecordingDisk(Disk):
    """Records the order of disk operations."""

    def __init__(self) -> None:
        self.done: list[str] = []
        self.fault: Exception | None = None

    def write(self, fd: int, buffers: Sequence[bytes], offset: int) -> int:
        self.done.append("write")
        written = super().write(fd, buffers, offset)
        if self.fault is not None:
            raise self.fault
        return written

    def sync(self, fd: int) -> None:
        self.done.append("sync")
        super().sync(fd)

    def rename(self, old: Path, new: Path) -> None:
        self.done.append("rename")
        super().rename(old, new)

    def sync_directory(self, directory: Path) -> None:
        self.done.append("sync directory")
        super().sync_directory(directory)


def items(key: CameraKey, pieces: list[Piece]) -> list[PendingRecord]:
    source = BufferedCamera(key, 1, 1)
    opened = PackedSession(session(key))
    return [PendingRecord(source, opened, number, made) for number, made in enumerate(pieces, 1)]


def opened_file(directory: Path, disk: Disk) -> ActiveFile:
    name = FileName(created_us=START_US, recorder="r0", keep_s=604_800)
    file = ActiveFile(disk, directory, name, 1)
    file.open({})
    return file


def test_file_is_synced_before_it_is_renamed(
    tmp_path: Path,
) -> None:
    disk = OrderRecordingDisk()
    file = opened_file(tmp_path, disk)
    file.append(items(GATE, stretch(pieces=2)))
    disk.done.clear()
    file.seal(START_US)
    file.close()
    assert disk.done == ["write", "sync", "rename", "sync directory"]


def test_piece_that_fits_no_record_becomes_a_gap(tmp_path: Path) -> None:
    disk = Disk()
    file = opened_file(tmp_path, disk)
    bad = piece(GATE)._replace(packets=-1)
    worse = piece(GATE)._replace(wall_us=1 << 80)
    file.append([*items(GATE, [bad, worse]), *items(YARD, stretch(YARD, pieces=2))])
    sealed = file.seal(START_US)
    file.close()
    archive = Archive([tmp_path])
    assert [made for _, made in archive.pieces(YARD, START_US, END)] == stretch(YARD, pieces=2)
    [gap] = archive.gaps(GATE, START_US, END)
    assert gap.cause is GapCause.DAMAGED
    assert gap.end_us - gap.start_us == bad.duration_us
    [result] = verify_files([sealed])
    assert isinstance(result, FileOk)


def test_failed_write_is_truncated(tmp_path: Path) -> None:
    disk = OrderRecordingDisk()
    file = opened_file(tmp_path, disk)
    size = os.fstat(file.fd).st_size
    disk.fault = MemoryError()
    with pytest.raises(MemoryError):
        file.append(items(GATE, stretch(pieces=2)))
    assert os.fstat(file.fd).st_size == size
    disk.fault = None
    file.append(items(GATE, stretch(pieces=2)))
    sealed = file.seal(START_US)
    file.close()
    assert [line.kind for line in list_records(sealed)] == [
        "file",
        "session",
        "session",
        "piece",
        "piece",
        "index",
        "footer",
    ]
