"""Late footage on disks that fail, in other places, and under retention (P13)."""

import errno

import pytest
from tests.fakes.late_footage import (
    KEEP_US,
    at,
    late_pieces,
    read_pictures,
    store_late,
    store_live,
)
from tests.fakes.other_machine import OtherMachine
from tests.fakes.pieces import GATE

from kilocam.core import GapCause
from kilocam.recording.log import (
    Archive,
    FileOk,
    LateFootageWriter,
    log_files,
    prepare_paths,
    verify_files,
)
from kilocam.recording.log.disk import Disk
from kilocam.recording.log.late_writer import delete_unfinished_files


class FillingDisk(Disk):
    is_full = False

    def write(self, fd, buffers, offset):
        if self.is_full:
            self.is_full = False
            super().write(fd, [bytes(5000)], offset)
            raise OSError(errno.ENOSPC, "No space left on device")
        return super().write(fd, buffers, offset)


def test_unfinished_file_is_not_read_and_is_deleted_once_its_writer_is_dead(tmp_path):
    store_live(tmp_path, range(25), range(50, 60))
    writer = LateFootageWriter([tmp_path], keep_us=KEEP_US, gap_start_us=at(25))
    writer.append(late_pieces(range(20, 50)))
    [unfinished] = (tmp_path / ".late").iterdir()
    (tmp_path / ".late" / "left").write_bytes(unfinished.read_bytes())
    delete_unfinished_files(tmp_path)
    assert list((tmp_path / ".late").iterdir()) == [unfinished]
    assert read_pictures(Archive([tmp_path])) == [*range(25), *range(50, 60)]
    writer.close()
    assert read_pictures(Archive([tmp_path])) == list(range(60))


def test_footage_before_a_failed_write_is_kept_on_the_disk_that_is_mounted(tmp_path):
    store_live(tmp_path, range(25), range(50, 60))
    disk, paths = FillingDisk(), [tmp_path / "unmounted", tmp_path]
    writer = LateFootageWriter(paths, keep_us=KEEP_US, gap_start_us=at(25), disk=disk)
    pieces = late_pieces(range(20, 50))
    writer.append(pieces[:4])
    disk.is_full = True
    with pytest.raises(OSError, match="space"):
        writer.append(pieces[4:])
    writer.close()
    assert read_pictures(Archive([tmp_path])) == [*range(32), *range(50, 60)]
    assert all(isinstance(each, FileOk) for each in verify_files(log_files([tmp_path])))


def test_late_footage_of_another_machine_is_merged_or_away(tmp_path):
    here, there = tmp_path / "here", tmp_path / "there"
    store_live(here, range(25), range(47, 60))
    prepare_paths([there])
    store_late(there, range(20, 50))
    other = OtherMachine(there)
    archive = Archive([here], sources=[other])
    assert read_pictures(archive) == list(range(60))
    other.is_away = True
    assert [gap.cause for gap in archive.gaps(GATE, at(0), at(60))] == [GapCause.AWAY]
    assert read_pictures(archive) == [*range(25), *range(47, 60)]
