"""Full, slow, failed and hanging disks cause gaps, no exceptions, and recording resumes."""

import contextlib
import ctypes
import errno
import os
import shutil
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

import pytest
from testlib.clock import FakeClock
from tests.fakes.faulty_disk import FaultyDisk
from tests.fakes.pieces import GATE, START_US, piece, session, stretch
from tests.integration.recording.log.conftest import OpenLog

from kilocam.core import ConfigError, Gap, GapCause, Piece
from kilocam.recording.log import (
    Archive,
    FileOk,
    LogOptions,
    LogPosition,
    LogWriter,
    log_files,
    replay,
    verify_files,
)

S = 1_000_000
OPTIONS = LogOptions(reserve=0, gather_us=1000, sync_us=20_000, ring_bytes=4000, hang_us=200_000)


def eventually(happens: Callable[[], bool], timeout_s: float = 20.0) -> None:
    deadline = time.monotonic() + timeout_s
    while not happens():
        assert time.monotonic() < deadline, "it did not happen in time"
        time.sleep(0.01)


def record(writer: LogWriter, pieces: list[Piece]) -> None:
    for made in pieces:
        writer.append(made)


def opened(writer: LogWriter) -> LogWriter:
    writer.open_session(session(GATE, 1, writer.epoch))
    return writer


def stored(*logs: Path) -> list[Piece]:
    got = Archive(logs).pieces(GATE, START_US, START_US + 1000 * S)
    return [made for _, made in got]


def gaps(*logs: Path) -> list[Gap]:
    return Archive(logs).gaps(GATE, START_US, START_US + 1000 * S)


def _names(path: Path) -> list[str]:
    return [file.name for file in path.iterdir()]


def whole(*logs: Path) -> bool:
    return all(isinstance(found, FileOk) for found in verify_files(log_files(logs)))


def test_short_writes_are_completed(tmp_path: Path, open_log: OpenLog) -> None:
    disk = FaultyDisk()
    disk.largest_write = 7
    writer, made = opened(open_log(disk=disk)), stretch(pieces=6)
    record(writer, made)
    writer.close()
    assert stored(tmp_path / "log") == made
    assert whole(tmp_path / "log")


@pytest.mark.parametrize("room", [0, 100, 500, 900, 1500])
def test_full_disk_causes_a_gap_and_recording_resumes(
    tmp_path: Path, open_log: OpenLog, room: int
) -> None:
    disk = FaultyDisk()
    writer = opened(open_log(disk=disk, options=OPTIONS))
    made = stretch(pieces=60)
    record(writer, made[:4])
    assert writer.flush()
    disk.room = room
    sent = 4
    while not writer.status().disks[0].error:
        record(writer, made[sent : sent + 1])
        sent += 1
        eventually(lambda: bool(writer.status().disks[0].error) or writer.flush(0.1))
    record(writer, made[sent:56])
    assert "space" in writer.status().disks[0].error
    disk.room = None
    eventually(writer.flush)
    record(writer, made[56:])
    assert writer.flush()
    got, missing = stored(tmp_path / "log"), gaps(tmp_path / "log")
    assert got[:4] == made[:4]
    assert got[-8:] == made[-8:]
    assert [gap.cause for gap in missing] == [GapCause.DISK_FULL]
    length = sum(gap.end_us - gap.start_us for gap in missing)
    assert length == (len(made) - len(got)) * 500_000
    assert whole(tmp_path / "log")


def test_failed_disk_is_replaced_by_the_next_without_loss(
    tmp_path: Path, open_log: OpenLog
) -> None:
    one, two = tmp_path / "one", tmp_path / "two"
    disk = FaultyDisk()
    writer = opened(open_log(one, two, disk=disk, options=LogOptions(reserve=0, gather_us=1000)))
    made = stretch(pieces=30)
    record(writer, made[:10])
    writer.flush()
    first = one if any(name.endswith(".open") for name in _names(one)) else two
    disk.broken.add(first)
    record(writer, made[10:20])
    assert writer.flush()
    record(writer, made[20:])
    assert writer.flush()
    assert stored(one, two) == made
    assert gaps(one, two) == []


def test_hanging_disk_is_replaced_without_loss_or_duplicates(
    tmp_path: Path, open_log: OpenLog
) -> None:
    one, two = tmp_path / "one", tmp_path / "two"
    disk = FaultyDisk()
    options = LogOptions(reserve=0, gather_us=1000, hang_us=200_000)
    writer = opened(open_log(one, two, disk=disk, options=options))
    made = stretch(pieces=30)
    record(writer, made[:10])
    writer.flush()
    first = one if any(name.endswith(".open") for name in _names(one)) else two
    disk.hanging.add(first)
    record(writer, made[10:20])
    eventually(lambda: any("hang" in error for error in disks(writer)))
    record(writer, made[20:])
    assert writer.flush()
    assert stored(one, two) == made
    disk.hanging.clear()
    disk.released.set()
    writer.close()
    assert stored(one, two) == made
    assert gaps(one, two) == []


def test_failure_of_the_only_disk_causes_a_gap_and_recording_resumes(
    tmp_path: Path, open_log: OpenLog
) -> None:
    disk = FaultyDisk()
    writer = opened(open_log(disk=disk, options=OPTIONS))
    made = stretch(pieces=60)
    record(writer, made[:4])
    assert writer.flush()
    disk.broken.add(tmp_path / "log")
    record(writer, made[4:5])
    eventually(lambda: "Input/output" in writer.status().disks[0].error)
    record(writer, made[5:56])
    disk.broken.clear()
    eventually(writer.flush)
    record(writer, made[56:])
    assert writer.flush()
    got, missing = stored(tmp_path / "log"), gaps(tmp_path / "log")
    assert got[:4] == made[:4]
    assert got[-8:] == made[-8:]
    assert {gap.cause for gap in missing} == {GapCause.DISK_FAILED}
    writer.close()
    assert len(opened(open_log())._cameras) == 1
    assert whole(tmp_path / "log")


def test_slow_disk_causes_a_gap(tmp_path: Path, open_log: OpenLog) -> None:
    disk = FaultyDisk()
    slow = LogOptions(reserve=0, gather_us=1000, ring_bytes=4000)
    writer = opened(open_log(disk=disk, options=slow))
    made = stretch(pieces=40)
    record(writer, made[:2])
    writer.flush()
    disk.hanging.add(tmp_path / "log")
    record(writer, made[2:3])
    eventually(lambda: writer.status().disks[0].ring_bytes == 0)
    record(writer, made[3:])
    disk.released.set()
    assert writer.flush()
    assert [gap.cause for gap in gaps(tmp_path / "log")] == [GapCause.DISK_SLOW]
    assert stored(tmp_path / "log")[-5:] == made[-5:]


@pytest.fixture
def small_disk(tmp_path: Path) -> Iterator[Path]:
    """A real file system of 1 MiB."""
    path = tmp_path / "small"
    path.mkdir()
    if os.geteuid() != 0:
        pytest.skip("mounting a small file system needs root")
    libc = ctypes.CDLL(None, use_errno=True)
    options = b"size=1m"
    if libc.mount(b"tmpfs", bytes(path), b"tmpfs", 0, options) != 0:
        pytest.skip(f"mount refused: {os.strerror(ctypes.get_errno())}")
    yield path
    libc.umount2(bytes(path), 2)  # MNT_DETACH


def test_retention_frees_a_full_file_system(small_disk: Path, open_log: OpenLog) -> None:
    options = LogOptions(gather_us=1000, sync_us=20_000, seal_size=100_000, ring_bytes=200_000)
    writer = opened(open_log(small_disk, options=options))
    made = [
        piece(wall_us=START_US + number * 500_000, keyed=True, payload=os.urandom(20_000))
        for number in range(120)
    ]
    for found in made:
        writer.append(found)
        writer.flush(1.0)
    assert eventually_flushed(writer)
    got = stored(small_disk)
    assert got[-1] == made[-1]
    assert got[0] != made[0]
    writer.close()
    assert whole(small_disk)


def eventually_flushed(writer: LogWriter) -> bool:
    eventually(writer.flush)
    return True


# -- disks that fail at the start ---------------------------------------------------------------


def disks(writer: LogWriter) -> list[str]:
    return [disk.error for disk in writer.status().disks]


@pytest.mark.parametrize("bad", [0, 1])
def test_unusable_path_joins_after_its_repair(tmp_path: Path, open_log: OpenLog, bad: int) -> None:
    paths = [tmp_path / "one", tmp_path / "two"]
    paths[bad].touch()  # a file where a directory should be
    options = LogOptions(reserve=0, gather_us=1000, hang_us=200_000)
    writer = opened(open_log(*paths, options=options))
    made = stretch(pieces=20)
    record(writer, made[:10])
    assert writer.flush()
    assert "file" in disks(writer)[bad]
    assert disks(writer)[1 - bad] == ""
    assert stored(*paths) == made[:10]
    assert list(replay(paths, LogPosition(recorder="r0", sequence=0)))
    paths[bad].unlink()
    eventually(lambda: disks(writer) == ["", ""])
    writer.open_session(session(GATE, 1, writer.epoch))  # new sessions return to this disk
    record(writer, made[10:])
    assert writer.flush()
    assert stored(*paths) == made
    assert gaps(*paths) == []
    assert (paths[bad] / "log-version").exists()


def test_start_without_usable_path_fails_with_one_line(tmp_path: Path) -> None:
    paths = [tmp_path / "one", tmp_path / "two"]
    for path in paths:
        path.touch()
    writer = LogWriter(paths, "r0", OPTIONS)
    with pytest.raises(ConfigError) as refused:
        writer.start()
    assert str(paths[0]) in str(refused.value)
    assert "\n" not in str(refused.value)
    writer.close()


@contextlib.contextmanager
def hanging(path: Path) -> Iterator[None]:
    """A path that hangs until the end of the test, because its version file is a pipe."""
    path.mkdir()
    version = path / "log-version"
    os.mkfifo(version)
    try:
        yield
    finally:
        pipe = os.open(version, os.O_RDWR | os.O_NONBLOCK)
        version.unlink()
        version.write_text("1\n")
        os.write(pipe, b"1\n")
        os.close(pipe)


@pytest.mark.parametrize("bad", [0, 1])
def test_slow_path_joins_when_it_answers(tmp_path: Path, open_log: OpenLog, bad: int) -> None:
    paths = [tmp_path / "one", tmp_path / "two"]
    made = stretch(pieces=20)
    with hanging(paths[bad]):
        options = LogOptions(reserve=0, gather_us=1000, hang_us=2_000_000)
        writer = opened(open_log(*paths, options=options))
        record(writer, made[:10])
        assert writer.flush()
        assert "hang" in disks(writer)[bad]
        assert disks(writer)[1 - bad] == ""
    eventually(lambda: disks(writer) == ["", ""])
    writer.open_session(session(GATE, 1, writer.epoch))
    record(writer, made[10:])
    assert writer.flush()
    assert stored(*paths) == made


def test_stop_is_clean_although_another_path_does_not_answer(tmp_path: Path) -> None:
    paths = [tmp_path / "one", tmp_path / "two"]
    with hanging(paths[0]):
        writer = LogWriter(paths, "r0", OPTIONS, clock=FakeClock(START_US))
        writer.start()
        record(opened(writer), stretch(pieces=4))
        writer.close()
    again = LogWriter(paths, "r0", OPTIONS, clock=FakeClock(START_US))
    again.start()
    again.account(GATE, START_US + 60 * S)
    assert again.flush()
    assert [gap.cause for gap in gaps(*paths)] == [GapCause.RECORDER_STOPPED]
    again.close()


def test_stop_is_clean_after_a_disk_failed(
    tmp_path: Path,
) -> None:
    paths, disk = [tmp_path / "one", tmp_path / "two"], FaultyDisk()
    writer = LogWriter(paths, "r0", OPTIONS, clock=FakeClock(START_US), disk=disk)
    writer.start()
    record(opened(writer), stretch(pieces=4))
    assert writer.flush()
    [home] = {file.parent for file in log_files(paths)}
    disk.broken.add(home)
    record(writer, stretch(start_us=START_US + 2 * S, pieces=1))
    eventually(lambda: writer.flush(0.1) and bool(disks(writer)[paths.index(home)]))
    writer.close()
    for file in log_files(paths):
        if file.parent != home:
            file.unlink()  # for example by retention
    again = LogWriter(paths, "r0", OPTIONS, clock=FakeClock(START_US))
    again.start()
    again.account(GATE, START_US + 60 * S)
    assert again.flush()
    assert [gap.cause for gap in gaps(*paths)] == [GapCause.RECORDER_STOPPED]
    again.close()


# -- internal errors, and the durable position -------------------------------------------------


def test_internal_error_is_logged_and_recording_continues(
    tmp_path: Path, open_log: OpenLog
) -> None:
    disk = FaultyDisk()
    options = LogOptions(reserve=0, gather_us=1000, sync_us=20_000)
    writer, made = opened(open_log(disk=disk, options=options)), stretch(pieces=12)
    record(writer, made[:4])
    assert writer.flush()
    disk.fault = RuntimeError("a fault of ours")
    record(writer, made[4:8])
    eventually(lambda: "a fault of ours" in disks(writer)[0])
    disk.fault = None
    record(writer, made[8:])
    eventually(writer.flush)
    assert disks(writer) == [""]
    assert stored(tmp_path / "log") == made
    assert gaps(tmp_path / "log") == []


@pytest.mark.parametrize("works", [True, False])
def test_disk_that_is_added_takes_its_cameras_without_a_gap(
    tmp_path: Path, open_log: OpenLog, *, works: bool
) -> None:
    old = [tmp_path / str(n) for n in range(next(n for n in range(1, 65) if moves(n)))]
    added = tmp_path / "added"
    if not works:
        added.write_text("a file")
    writer, made = opened(open_log(*old)), stretch(pieces=12)
    record(writer, made[:5])
    writer.add_disk(writer.prepare_disk(added))
    record(writer, made[5:])
    assert bool(writer.trouble()) != works
    writer.close()
    assert stored(*old) == (made[:5] if works else made)
    if works:
        assert (stored(*old, added), gaps(*old, added)) == (made, [])
        assert whole(*old, added)


def moves(count: int) -> bool:
    """Whether the camera belongs on the disk that follows so many."""
    return GATE.partition % (count + 1) == count


def test_internal_error_in_a_commit_moves_cameras_to_the_next_disk(
    tmp_path: Path, open_log: OpenLog
) -> None:
    class Faulty(FaultyDisk):
        def sync(self, fd: int) -> None:
            if self.fault is not None:
                raise self.fault
            super().sync(fd)

        def write(self, fd: int, buffers: Sequence[bytes], offset: int) -> int:
            fault, self.fault = self.fault, None
            try:
                return super().write(fd, buffers, offset)
            finally:
                self.fault = fault

    disk = Faulty()
    options = LogOptions(reserve=0, gather_us=1000, sync_us=20_000)
    writer, made = opened(open_log(disk=disk, options=options)), stretch(pieces=12)
    record(writer, made[:4])
    assert writer.flush()
    disk.fault = RuntimeError("a fault of ours")
    record(writer, made[4:8])
    eventually(lambda: "a fault of ours" in disks(writer)[0])
    assert not writer.flush(0.2)
    disk.fault = None
    record(writer, made[8:])
    eventually(writer.flush)
    assert stored(tmp_path / "log") == made


@pytest.mark.parametrize("number", [errno.EIO, errno.ENOSPC])
def test_unsynced_records_are_not_durable(tmp_path: Path, open_log: OpenLog, number: int) -> None:
    disk = FaultyDisk()
    options = LogOptions(reserve=0, gather_us=1000, sync_us=20_000)
    writer, made = opened(open_log(disk=disk, options=options)), stretch(pieces=8)
    record(writer, made[:4])
    assert writer.flush()
    before = writer.durable()
    disk.sync_errno = number
    record(writer, made[4:])
    assert not writer.flush(2.5)
    assert writer.durable() == before
    disk.sync_errno = None
    eventually(writer.flush)
    assert writer.durable() == writer.status().accepted
    assert stored(tmp_path / "log") == made


@pytest.mark.parametrize("fails_at_seal", [False, True])
def test_later_sync_does_not_repair_a_failed_one(
    tmp_path: Path, open_log: OpenLog, fails_at_seal: bool
) -> None:
    class Forgetful(FaultyDisk):
        """Like the kernel: only the first sync after the error fails."""

        fails = 0
        failed = False

        def sync(self, fd: int) -> None:
            if self.fails:
                self.fails -= 1
                self.failed = True
                raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))
            super().sync(fd)

    disk = Forgetful()
    size = 1 if fails_at_seal else 1 << 20
    options = LogOptions(reserve=0, gather_us=1000, sync_us=20_000, seal_size=size)
    writer, made = opened(open_log(disk=disk, options=options)), stretch(pieces=8)
    record(writer, made[:4])
    assert writer.flush()
    before = writer.durable()
    disk.fails = 1
    record(writer, made[4:])
    eventually(lambda: disk.failed)
    time.sleep(15 * options.sync_us / 1e6)  # the input: time for later syncs
    assert writer.durable() == before
    eventually(writer.flush)
    assert stored(tmp_path / "log") == made


def test_moved_records_are_durable_after_the_next_disk_stored_them(
    tmp_path: Path, open_log: OpenLog
) -> None:
    one, two = tmp_path / "one", tmp_path / "two"
    disk = FaultyDisk()
    options = LogOptions(reserve=0, gather_us=1000, sync_us=20_000, hang_us=200_000)
    writer, made = opened(open_log(one, two, disk=disk, options=options)), stretch(pieces=8)
    record(writer, made[:4])
    assert writer.flush()
    before = writer.durable()
    first = one if any(name.endswith(".open") for name in _names(one)) else two
    disk.hanging.add(first)
    disk.sync_errno = errno.EIO
    record(writer, made[4:])
    eventually(lambda: any("hang" in error for error in disks(writer)))
    assert not writer.flush(0.5)
    assert writer.durable() == before
    disk.sync_errno = None
    disk.released.set()
    eventually(writer.flush)
    assert stored(one, two) == made


def test_file_of_a_failed_disk_is_sealed_without_a_restart(
    tmp_path: Path, open_log: OpenLog
) -> None:
    disk = FaultyDisk()
    log = tmp_path / "log"
    writer, made = opened(open_log(disk=disk, options=OPTIONS)), stretch(pieces=12)
    record(writer, made[:4])
    assert writer.flush()
    failed = next(log.glob("*.open"))
    disk.broken.add(log)
    record(writer, made[4:5])
    eventually(lambda: "Input/output" in disks(writer)[0])
    disk.broken.clear()
    eventually(lambda: not failed.exists())
    eventually(writer.flush)
    assert stored(log) == made[:5]
    assert all(isinstance(found, FileOk) for found in verify_files(list(log.glob("*.kcw"))))


def test_file_left_open_by_a_full_disk_is_sealed_later(tmp_path: Path, open_log: OpenLog) -> None:
    log = tmp_path / "log"
    writer, made = opened(open_log(options=OPTIONS)), stretch(pieces=4)
    record(writer, made)
    assert writer.flush()
    copy = tmp_path / "copy"
    shutil.copytree(log, copy)  # as after a crash
    left = next(copy.glob("*.open"))
    disk = FaultyDisk()
    disk.room = 0
    again = open_log(copy, disk=disk, options=OPTIONS)
    assert left.exists()
    assert stored(copy) == made
    disk.room = None
    eventually(lambda: not left.exists())
    assert stored(copy) == made
    assert whole(copy)
    assert again.status().disks[0].error == ""


class LosingDisk(FaultyDisk):
    """The syncs of one directory fail or hang, and lose what they should have stored."""

    losing: Path | None = None
    hangs = False

    def __init__(self) -> None:
        super().__init__()
        self.synced: dict[int, int] = {}

    def sync(self, fd: int) -> None:
        file = Path(f"/proc/self/fd/{fd}")
        if file.readlink().parent != self.losing:
            self.synced[os.fstat(fd).st_ino] = os.fstat(fd).st_size
            return
        self.losing = None
        os.ftruncate(fd, self.synced.get(os.fstat(fd).st_ino, 0))
        if self.hangs:
            self.released.wait(60)
        raise OSError(errno.EIO, os.strerror(errno.EIO))


@pytest.mark.parametrize(
    ("disk_count", "failure"), [(1, "sync"), (2, "sync"), (1, "seal"), (2, "seal"), (2, "hang")]
)
def test_second_that_a_failed_disk_had_accepted_is_a_gap(
    tmp_path: Path, open_log: OpenLog, disk_count: int, failure: str
) -> None:
    paths, disk = [tmp_path / str(n) for n in range(disk_count)], LosingDisk()
    hang_us = S if failure == "hang" else 60 * S
    options = LogOptions(reserve=0, gather_us=1000, sync_us=600 * S, hang_us=hang_us)
    writer, made = opened(open_log(*paths, disk=disk, options=options)), stretch(pieces=10)
    record(writer, made[:4])
    assert writer.flush()
    record(writer, made[4:6])
    written = LogPosition(recorder=writer.recorder, sequence=writer.status().accepted)
    eventually(lambda: writer.is_readable(written))
    disk.hangs = failure == "hang"
    disk.losing = next(each for each in paths if list(each.glob("*.open")))
    writer.seal_soon() if failure == "seal" else writer.flush(0.05)
    eventually(lambda: bool(writer.trouble()))
    eventually(lambda: disk_count == 1 or len(gaps(*paths)) == 1)
    record(writer, made[6:])
    disk.released.set()
    eventually(writer.flush)
    writer.close()
    assert stored(*paths) == made[:4] + made[6:]
    assert [(each.start_us, each.end_us, each.cause) for each in gaps(*paths)] == [
        (made[4].wall_us, made[6].wall_us, GapCause.DISK_FAILED)
    ]
    assert whole(*paths)


def test_recording_goes_on_within_a_quota(tmp_path: Path, open_log: OpenLog) -> None:
    class QuotaDisk(FaultyDisk):
        def write(self, fd: int, buffers: Sequence[bytes], offset: int) -> int:
            if oldest and oldest[0].exists():
                raise OSError(errno.EDQUOT, os.strerror(errno.EDQUOT))
            return super().write(fd, buffers, offset)

    oldest: list[Path] = []
    writer, made = opened(open_log(disk=QuotaDisk())), stretch(pieces=8)
    record(writer, made[:4])
    assert writer.flush()
    writer.seal_soon()
    eventually(lambda: bool(list((tmp_path / "log").glob("*.kcw"))))
    oldest += (tmp_path / "log").glob("*.kcw")
    record(writer, made[4:])
    eventually(writer.flush)
    assert stored(tmp_path / "log") == made[4:]
