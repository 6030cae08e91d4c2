"""The disk of the database is named before it is full, and the warning does not come and go."""

import os
from types import SimpleNamespace

import pytest

from kilocam.core import now_us
from kilocam.core.data_dir import DataDir
from kilocam.events.retention.data_disk import DataDiskWatch
from kilocam.events.retention.storage_reports import StorageReport
from kilocam.recording.log.maintain.storage_usage import DiskUsage

MB, GB = 10**6, 10**9


@pytest.fixture
def problem_at(tmp_path, monkeypatch):
    (data := DataDir(tmp_path)).open()
    watch = DataDiskWatch(data)

    def problem_at(free, total=100 * GB, inodes=1000):
        sizes = SimpleNamespace(
            f_frsize=1, f_bavail=free, f_blocks=total, f_favail=inodes, f_files=1000
        )
        with monkeypatch.context() as patch:
            patch.setattr(os, "statvfs", lambda folder: folder.stat() and sizes)
            return watch.problem()

    return problem_at


def test_warning_begins_early_and_ends_only_with_clearly_more_space(problem_at, tmp_path):
    frees = 2100 * MB, 1900 * MB, 0, 2100 * MB, 4 * GB
    assert [str(tmp_path) in problem_at(each) for each in frees] == [False, True, True, True, False]


def test_small_disk_is_named_while_the_database_still_has_room(problem_at):
    assert not problem_at(150 * MB, total=300 * MB)
    assert problem_at(50 * MB, total=300 * MB)


def test_disk_without_inodes_is_full(problem_at):
    assert "files" in problem_at(50 * GB, inodes=0)


def test_footage_on_the_same_disk_counts_as_space_until_deleting_fails(problem_at, tmp_path):
    disk = DiskUsage(device=tmp_path.stat().st_dev, used_bytes=90 * GB, free_bytes=0)
    sizes = {"used_bytes": 90 * GB, "capacity_bytes": 90 * GB, "bytes_per_s": 1}
    report = StorageReport(at_us=now_us(), machine="", disks=[disk], **sizes)
    StorageReport.file(tmp_path / "run", "r").write_text(report.model_dump_json())
    assert not problem_at(GB)
    assert problem_at(100 * MB)
