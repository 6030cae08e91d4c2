"""Recovery: the state of several paths, and files that are left alone."""

import os
from pathlib import Path

import pytest

from kilocam.recording.log.disk import lock_if_free
from kilocam.recording.log.write.recovery import RecoveryResult


@pytest.mark.parametrize("newer_stopped", [False, True])
@pytest.mark.parametrize("newer_first", [False, True])
def test_stop_marker_of_an_earlier_run_is_ignored(newer_first: bool, newer_stopped: bool) -> None:
    paths = [
        RecoveryResult(sequence=5, stopped=newer_stopped),
        RecoveryResult(sequence=3, stopped=not newer_stopped),
    ]
    found = RecoveryResult()
    for path in paths if newer_first else paths[::-1]:
        found.merge(path)
    assert found.stopped is newer_stopped


def test_one_stop_marker_for_a_run_is_enough() -> None:
    found = RecoveryResult()
    for stopped in (False, True, False):
        found.merge(RecoveryResult(stopped=stopped))
    assert found.stopped


@pytest.mark.parametrize("goes", [False, True])
def test_file_sealed_during_recovery_is_left_alone(tmp_path: Path, goes: bool) -> None:
    file = tmp_path / "one.kcw.open"
    file.write_bytes(b"footage")
    fd = os.open(file, os.O_RDWR)
    try:
        assert lock_if_free(fd, file)
        file.rename(tmp_path / "one.kcw")
        if not goes:
            file.write_bytes(b"another of that name")
        assert not lock_if_free(fd, file)
    finally:
        os.close(fd)
