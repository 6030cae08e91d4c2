"""Stored footage follows the current `keep` of its camera."""

import errno
import os
import threading
from collections.abc import Callable
from itertools import islice
from pathlib import Path

import pytest
from testlib.clock import FakeClock
from tests.fakes.pieces import GATE, START_US, YARD, session, stretch
from tests.integration.recording.log.conftest import OpenLog
from tests.integration.recording.log.test_disk_failures import eventually
from tests.integration.recording.log.test_log_writer import footage, record

from kilocam.core import CameraKey
from kilocam.recording.log import Archive, FileOk, FormatError, list_names, log_files, verify_files
from kilocam.recording.log.disk import Disk
from kilocam.recording.log.maintain.compaction import Compactor, remove_cameras
from kilocam.recording.log.maintain.retention import Retention
from kilocam.recording.log.maintain.rewrite import read_contents
from kilocam.recording.log.options import LogOptions
from kilocam.recording.log.read.file_cache import FileCache

S = 1_000_000
DAY = 86_400 * S


@pytest.fixture
def log(tmp_path: Path, open_log: OpenLog) -> Path:
    """A file of `gate` and `yard` with a retention of 7 days."""
    writer = open_log()
    for key in (GATE, YARD):
        record(writer, stretch(key, pieces=4))
    writer.close()
    return tmp_path / "log"


def retain(log: Path, clock: FakeClock, **days: int) -> Retention:
    """Retention after one pass with these settings."""
    retention = Retention([log], LogOptions(reserve=0), Disk(), clock)
    retention.set_retentions(
        {CameraKey("default", name): keep * DAY for name, keep in days.items()}
    )
    retention.run_once()
    return retention


def pass_days(retention: Retention, clock: FakeClock, days: int) -> None:
    for _ in range(days * 24):
        clock.advance(3600 * S)
        retention.run_once()


def test_shorter_keep_applies_to_stored_footage(log: Path) -> None:
    clock = FakeClock(START_US)
    retention = retain(log, clock, gate=2, yard=2)
    pass_days(retention, clock, 1)
    assert log_files([log])
    pass_days(retention, clock, 2)
    assert not log_files([log])
    retention.release()


def test_longer_keep_applies_to_stored_footage(log: Path) -> None:
    clock = FakeClock(START_US)
    retention = retain(log, clock, gate=30, yard=30)
    pass_days(retention, clock, 29)
    assert log_files([log])
    retention.set_retentions({GATE: 20 * DAY, YARD: 20 * DAY})
    assert len(retention.run_once()) == 1
    retention.release()


def test_nothing_expires_before_the_settings_are_known(log: Path) -> None:
    clock = FakeClock(START_US)
    retention = Retention([log], LogOptions(reserve=0), Disk(), clock)
    pass_days(retention, clock, 10)
    assert log_files([log])
    retention.release()


def test_footage_of_a_removed_camera_follows_its_file_name(log: Path) -> None:
    clock = FakeClock(START_US)
    retention = retain(log, clock, gate=1)
    pass_days(retention, clock, 6)
    assert footage(log, YARD)
    pass_days(retention, clock, 2)
    assert not log_files([log])
    retention.release()


def test_expired_camera_is_removed_from_a_shared_file(log: Path) -> None:
    clock = FakeClock(START_US)
    retention = retain(log, clock, gate=1, yard=30)
    clock.advance(DAY + 60 * S)
    while footage(log, GATE):
        retention.run_once()
    retention.release()
    assert footage(log, YARD) == stretch(YARD, pieces=4)
    assert [type(found) for found in verify_files(log_files([log]))] == [FileOk]
    assert [list(read_contents(file)) for file in log_files([log])] == [[YARD]]


def test_read_follows_files_that_are_replaced_meanwhile(tmp_path: Path, open_log: OpenLog) -> None:
    for first in (0, 2):
        writer = open_log()
        for key in (GATE, YARD):
            record(writer, stretch(key, pieces=4)[first : first + 2])
        writer.close()
    archive = Archive([log := tmp_path / "log"])
    reading, found = archive.read(archive.marks(YARD, START_US, START_US + DAY)), []
    for name in sorted(list_names(log), key=lambda each: each.first_us):
        remove_cameras(log, name, {GATE}, Disk(), FakeClock(START_US))
        found += [piece for _, piece in islice(reading, 2)]
    assert found == stretch(YARD, pieces=4)


def test_file_that_is_replaced_after_the_listing_is_found(log: Path, monkeypatch) -> None:
    contents, names = FileCache.contents, list(list_names(log))

    def after_compaction(*given):
        if names:
            remove_cameras(log, names.pop(), {GATE}, Disk(), FakeClock(START_US))
        return contents(*given)

    monkeypatch.setattr(FileCache, "contents", after_compaction)
    assert len(Archive([log]).marks(YARD, START_US, START_US + DAY)) == 4


def test_damaged_file_is_not_compacted(log: Path) -> None:
    (name,), (file,) = list_names(log), log_files([log])
    stored = bytearray(file.read_bytes())
    stored[stored.index(b"abc")] ^= 1
    file.write_bytes(stored)
    with pytest.raises(FormatError):
        remove_cameras(log, name, {GATE}, Disk(), FakeClock(START_US))
    assert log_files([log]) == [file]
    assert sorted(each.name for each in log.iterdir() if each.name.startswith(".")) == []


def test_session_is_removed_with_its_camera(log: Path) -> None:
    (name,) = list_names(log)
    new = remove_cameras(log, name, {GATE}, Disk(), FakeClock(START_US))
    assert log_files([log]) == [new]
    assert str(GATE).encode() not in new.read_bytes()
    assert session(GATE).camera.encode() not in new.read_bytes()


class OnceFullDisk(Disk):
    """Is full the first time, and calls a function then."""

    meanwhile: Callable[[], None] | None = None

    def create(self, file: Path) -> int:
        if self.meanwhile is not None:
            self.meanwhile()
            self.meanwhile = None
            raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))
        return super().create(file)


def test_longer_keep_cancels_a_removal(log: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("kilocam.recording.log.maintain.compaction._RETRY_S", 0.0)
    disk = OnceFullDisk()
    removal = Compactor(log, disk, FakeClock(START_US))
    disk.meanwhile = removal.clear
    removal.add(list_names(log)[0], {GATE})
    eventually(lambda: all(thread.name != "log-removal" for thread in threading.enumerate()))
    assert footage(log, GATE)
