"""A missing disk is detected, and no footage stays hidden in its mount point."""

import ctypes
import os
import subprocess
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest
from testlib.clock import FakeClock
from tests.fakes.pieces import GATE, START_US, stretch
from tests.integration.recording.log.test_disk_failures import (
    S,
    disks,
    eventually,
    gaps,
    hanging,
    opened,
    record,
    stored,
)

from kilocam.core import GapCause
from kilocam.recording.log import DiskIdentities, LogOptions, LogWriter, log_files, prepare_paths
from kilocam.recording.log.disk_identity import HIDDEN_FILE, hidden_footage_problem
from kilocam.recording.log.errors import DiskMissing
from kilocam.recording.log.file_names import prepare_path

OPTIONS = LogOptions(reserve=0, gather_us=1000, sync_us=20_000, hang_us=200_000)
_DETACH = 2


class TemporaryMounts:
    """Small file systems that can be mounted and unmounted."""

    def __init__(self) -> None:
        self._libc = ctypes.CDLL(None, use_errno=True)
        self._mounted: list[Path] = []

    def mount(self, path: Path, source: Path | None = None) -> None:
        """Mount a new file system, or the one at `source` again."""
        path.mkdir(exist_ok=True)
        kind = (bytes(source), None, 4096) if source else (b"tmpfs", b"tmpfs", 0)  # MS_BIND
        if self._libc.mount(kind[0], bytes(path), kind[1], kind[2], None) != 0:
            pytest.skip(f"mount refused: {os.strerror(ctypes.get_errno())}")
        self._mounted.append(path)

    def unmount(self, path: Path) -> None:
        self._libc.umount2(bytes(path), _DETACH)
        self._mounted.remove(path)


@pytest.fixture
def mounts() -> Iterator[TemporaryMounts]:
    if os.geteuid() != 0:
        pytest.skip("mounting needs root")
    made = TemporaryMounts()
    yield made
    for path in reversed(list(made._mounted)):
        made.unmount(path)


@pytest.fixture
def start(tmp_path: Path) -> Iterator[Callable[..., LogWriter]]:
    """Start writers of one installation, which stores its disks in `tmp_path / "data"`."""
    (tmp_path / "data").mkdir()
    clock = FakeClock(START_US)
    with ExitStack() as stack:

        def start(*paths: Path) -> LogWriter:
            marks = DiskIdentities(tmp_path / "data" / "storage.json")
            clock.advance(1_000_000)
            writer = LogWriter(paths, "r0", OPTIONS, clock=clock, marks=marks)
            writer.start()
            stack.callback(writer.close)
            return writer

        yield start


def test_footage_waits_for_a_missing_disk(
    tmp_path: Path, mounts: TemporaryMounts, start: Callable[..., LogWriter]
) -> None:
    disk, nas = tmp_path / "disk", tmp_path / "nas"
    mounts.mount(disk)
    mounts.mount(nas, disk)
    made = stretch(pieces=12)
    first = start(nas / "log")
    record(opened(first), made[:4])
    first.close()
    mounts.unmount(nas)
    second = opened(start(nas / "log"))
    record(second, made[4:8])
    assert "mount" in second.trouble()
    assert "mount" in second.not_stored(GATE)
    assert not (nas / "log").exists()
    mounts.mount(nas, disk)
    record(second, made[8:])
    eventually(second.flush)
    assert stored(nas / "log") == made
    assert disks(second) == [""]


def test_restart_gap_has_its_cause_although_the_disk_was_late(
    tmp_path: Path, mounts: TemporaryMounts, start: Callable[..., LogWriter]
) -> None:
    disk, nas = tmp_path / "disk", tmp_path / "nas"
    mounts.mount(disk)
    mounts.mount(nas, disk)
    first = start(nas)
    record(opened(first), stretch(pieces=4))
    first.close()
    mounts.unmount(nas)
    second, later = opened(start(nas)), stretch(start_us=START_US + 60 * S, pieces=8)
    record(second, later[:4])
    mounts.mount(nas, disk)
    eventually(lambda: disks(second) == [""])
    record(second, later[4:])
    assert second.flush()
    assert [gap.cause for gap in gaps(nas)] == [GapCause.RECORDER_STOPPED]


def test_footage_waits_for_the_only_path_at_the_start(
    tmp_path: Path, start: Callable[..., LogWriter]
) -> None:
    made = stretch(pieces=8)
    with hanging(tmp_path / "log"):
        writer = opened(start(tmp_path / "log"))
        record(writer, made)
        assert "hang" in writer.not_stored(GATE)
        assert not writer.stores()
    eventually(writer.flush)
    assert stored(tmp_path / "log") == made


def test_footage_goes_to_the_next_path_without_the_disk(
    tmp_path: Path, mounts: TemporaryMounts, start: Callable[..., LogWriter]
) -> None:
    disk, nas, own = tmp_path / "disk", tmp_path / "nas", tmp_path / "own"
    mounts.mount(disk)
    mounts.mount(nas, disk)
    start(nas, own).close()
    mounts.unmount(nas)
    writer = opened(start(nas, own))
    record(writer, stretch(pieces=4))
    assert writer.flush()
    assert stored(own) == stretch(pieces=4)
    assert log_files([nas]) == []


def test_hidden_footage_is_moved_to_the_disk(
    tmp_path: Path, mounts: TemporaryMounts, start: Callable[..., LogWriter]
) -> None:
    nas, made = tmp_path / "nas", stretch(pieces=12)
    first = start(nas)
    record(opened(first), made[:4])
    first.close()
    writer = opened(start(nas))
    record(writer, made[4:8])
    assert writer.flush()
    mounts.mount(nas)
    eventually(lambda: bool(disks(writer)[0]) or (nas / "log-version").exists())
    record(writer, made[8:])
    eventually(lambda: stored(nas) == made)
    eventually(lambda: not hidden_footage_problem([nas]))
    mounts.unmount(nas)
    assert log_files([nas]) == []


def test_footage_hidden_before_the_start_is_named_with_commands_that_move_it(
    tmp_path: Path, mounts: TemporaryMounts, start: Callable[..., LogWriter]
) -> None:
    mounts.mount(tmp_path / "system")
    nas, made = tmp_path / "system" / "my nas", stretch()
    first = start(nas)
    record(opened(first), made)
    first.close()
    assert not hidden_footage_problem([nas])
    mounts.mount(nas)
    start(nas)
    assert HIDDEN_FILE in hidden_footage_problem([nas])
    commands = (nas / HIDDEN_FILE).read_text().partition("\n")[2]
    subprocess.run(["sh", "-c", commands], check=True, env=os.environ | {"TMPDIR": str(tmp_path)})
    assert stored(nas) == made
    assert not hidden_footage_problem([nas])


def test_disk_of_another_installation_is_refused(tmp_path: Path) -> None:
    """Otherwise retention would delete its footage."""
    path, marks = tmp_path / "log", marks_in(tmp_path / "data")
    prepare_path(path, marks)
    (path / "storage-id").write_text("another\n")
    with pytest.raises(DiskMissing, match="another disk") as refused:
        prepare_path(path, marks)
    assert refused.value.path == path
    prepare_paths([path], marks=marks)  # the recorder starts and waits
    (path / "storage-id").write_text("")  # the command from the message
    prepare_path(path, marks)
    prepare_path(path, marks)


def test_replacement_disk_is_accepted(tmp_path: Path, mounts: TemporaryMounts) -> None:
    path, marks = tmp_path / "log", marks_in(tmp_path / "data")
    mounts.mount(path)
    prepare_path(path, marks)
    mounts.unmount(path)
    with pytest.raises(DiskMissing, match="not mounted") as refused:
        prepare_path(path, marks)
    assert refused.value.path == path
    mounts.mount(path)
    prepare_path(path, marks)


def test_disks_of_an_installation_can_be_exchanged(tmp_path: Path) -> None:
    one, two, marks = tmp_path / "one", tmp_path / "two", marks_in(tmp_path / "data")
    for path in (one, two):
        prepare_path(path, marks)
    one.rename(tmp_path / "other")
    two.rename(one)
    prepare_path(one, marks)


def test_path_inside_the_installation_is_always_accepted(
    tmp_path: Path, mounts: TemporaryMounts
) -> None:
    """A restored installation may be on another file system than before."""
    data = tmp_path / "data"
    mounts.mount(data)
    prepare_path(data / "footage", marks_in(data))
    remembered = (data / "storage.json").read_bytes()
    mounts.unmount(data)
    (data / "storage.json").write_bytes(remembered)
    prepare_path(data / "footage", marks_in(data))


def marks_in(data: Path) -> DiskIdentities:
    data.mkdir(exist_ok=True)
    return DiskIdentities(data / "storage.json")
