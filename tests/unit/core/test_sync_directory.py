"""A file system that cannot sync a folder still takes files."""

import errno
import os
import stat

import pytest

from kilocam.core.files import write_atomic


def refuse_folders(monkeypatch, code):
    def fsync(descriptor):
        if stat.S_ISDIR(os.fstat(descriptor).st_mode):
            raise OSError(code, os.strerror(code))

    monkeypatch.setattr(os, "fsync", fsync)


@pytest.mark.parametrize("code", [errno.EINVAL, errno.EOPNOTSUPP, errno.ENOSYS])
def test_file_system_without_the_call_is_no_error(tmp_path, monkeypatch, code):
    refuse_folders(monkeypatch, code)
    write_atomic(tmp_path / "file", "text")
    assert (tmp_path / "file").read_text() == "text"


def test_failing_disk_is_an_error(tmp_path, monkeypatch):
    refuse_folders(monkeypatch, errno.EIO)
    with pytest.raises(OSError, match="Input/output"):
        write_atomic(tmp_path / "file", "text")
