import errno
import threading
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

import pytest
from testlib.clock import FakeClock, SteppingClock
from tests.fakes.pieces import START_US

from kilocam.recording.log.disk import Disk
from kilocam.recording.log.file_names import FileName
from kilocam.recording.log.maintain.retention import Retention
from kilocam.recording.log.options import LogOptions

S = 1_000_000
DAY_S = 86_400
Put = Callable[..., Path]


class SmallDisk(Disk):
    """A disk of a given size; its files use the space."""

    def __init__(self, size: int) -> None:
        self._size = size

    def free(self, directory: Path) -> tuple[int, int]:
        used = sum(file.stat().st_size for file in directory.glob("*.kcw*"))
        return self._size - used, self._size


@pytest.fixture
def put(tmp_path: Path) -> Put:
    def put(start_s: int, end_s: int, *, keep_s: int = 100, size: int = 10, disk: str = "") -> Path:
        name = FileName(
            created_us=START_US + start_s * S,
            recorder="r0",
            keep_s=keep_s,
            first_us=START_US + start_s * S,
            last_us=START_US + end_s * S,
            sealed=True,
        )
        file = tmp_path / disk / str(name)
        file.parent.mkdir(exist_ok=True)
        file.write_bytes(bytes(size))
        return file

    return put


def retention_of(
    paths: Sequence[Path],
    clock: FakeClock,
    options: LogOptions | None = None,
    disk: Disk | None = None,
) -> Retention:
    """Retention with known settings; no camera has its own."""
    retention = Retention(paths, options or LogOptions(reserve=0), disk or Disk(), clock)
    retention.set_retentions({})
    return retention


def run(
    *paths: Path, at_s: int = 0, options: LogOptions | None = None, disk: Disk | None = None
) -> list[Path]:
    retention = retention_of(paths, FakeClock(START_US + at_s * S), options, disk)
    try:
        return retention.run_once()
    finally:
        retention.release()


def test_file_expires_with_its_newest_record(tmp_path: Path, put: Put) -> None:
    old = put(0, 50)
    put(0, 60)
    put(0, 50, keep_s=200)
    assert run(tmp_path, at_s=155) == [old]
    assert not old.exists()


def test_size_limit_deletes_the_oldest_files_of_all_paths(tmp_path: Path, put: Put) -> None:
    second = put(10, 20, disk="a")
    first = put(0, 10, disk="b", keep_s=10_000)
    third = put(20, 30, disk="b")
    put(30, 40, disk="a")
    limit = LogOptions(reserve=0, max_size=10)
    assert run(tmp_path / "a", tmp_path / "b", options=limit) == [first, second, third]


def test_reserve_deletes_the_oldest_files_of_that_disk(tmp_path: Path, put: Put) -> None:
    first, second = put(0, 10, size=400), put(10, 20, size=400)
    put(20, 30, size=400)
    options = LogOptions(reserve=500)
    assert run(tmp_path, options=options, disk=SmallDisk(1000)) == [first, second]


def test_active_and_foreign_files_are_never_deleted(tmp_path: Path) -> None:
    name = FileName(created_us=START_US, recorder="r0", keep_s=1)
    for remaining in (str(name), "holiday.kcw", "log-version"):
        (tmp_path / remaining).write_bytes(bytes(100))
    options = LogOptions(reserve=10_000, max_size=1)
    assert run(tmp_path, at_s=10_000, options=options, disk=SmallDisk(1000)) == []


def test_request_space_frees_enough_for_the_write_buffer(tmp_path: Path, put: Put) -> None:
    first = put(0, 10, size=500)
    put(10, 20, size=300)
    options = LogOptions(reserve=0, ring_bytes=200)
    retention = retention_of([tmp_path], FakeClock(START_US), options, SmallDisk(1000))
    assert retention.run_once() == []
    retention.request_space(tmp_path)
    assert retention.run_once() == [first]
    retention.release()


def test_quota_counts_as_the_size_of_the_disk_for_a_day(tmp_path: Path, put: Put) -> None:
    files = [put(n, n + 1, size=300, keep_s=9 * DAY_S) for n in range(4)]
    options, clock = LogOptions(reserve=100, ring_bytes=200), FakeClock(START_US)
    retention = retention_of([tmp_path], clock, options, SmallDisk(10**9))
    retention.request_space(tmp_path, OSError(errno.EDQUOT, "Disk quota exceeded"))
    assert retention.run_once() == files[:2]
    assert retention.measure_usage().free_bytes == 500
    put(5, 6, size=550, keep_s=9 * DAY_S)
    assert retention.run_once() == files[2:3]
    clock.advance(DAY_S * S)
    put(6, 7, size=5000, keep_s=9 * DAY_S)
    assert retention.run_once() == []
    retention.release()


def test_one_recorder_deletes_for_all(tmp_path: Path, put: Put) -> None:
    put(0, 10)
    clock = FakeClock(START_US + 500 * S)
    first = retention_of([tmp_path], clock)
    assert len(first.run_once()) == 1
    late = put(10, 20)
    second = retention_of([tmp_path], clock)
    assert second.run_once() == []
    first.release()
    assert second.run_once() == [late]
    second.release()


def test_active_files_count_with_their_current_size(tmp_path: Path, put: Put) -> None:
    first, second = put(0, 10, size=10), put(10, 20, size=10)
    written = tmp_path / str(FileName(created_us=START_US + 20 * S, recorder="r0", keep_s=100))
    written.write_bytes(bytes(75))
    options = LogOptions(reserve=0, max_size=100)
    retention = retention_of([tmp_path], FakeClock(START_US), options)
    assert retention.run_once() == []
    written.write_bytes(bytes(85))
    assert retention.run_once(list_anew=False) == [first]
    written.write_bytes(bytes(200))
    assert retention.run_once(list_anew=False) == [second]
    retention.release()
    assert written.exists()


def test_clock_a_week_ahead_deletes_nothing(tmp_path: Path, put: Put) -> None:
    old, new = put(0, 50, keep_s=7 * DAY_S), put(50, 100, keep_s=7 * DAY_S)
    clock = SteppingClock(START_US + 100 * S)
    retention = retention_of([tmp_path], clock)
    assert retention.run_once() == []
    clock.off = 8 * DAY_S * S
    for _ in range(20):
        clock.advance(3600 * S)
        assert retention.run_once() == []
    retention.release()
    # The same after a restart, although footage with the wrong time is stored by now.
    put(8 * DAY_S, 8 * DAY_S + 100, keep_s=7 * DAY_S)
    retention = retention_of([tmp_path], clock)
    assert retention.run_once() == []
    clock.advance(3600 * S)
    assert retention.run_once() == []
    clock.advance(4 * 3600 * S)  # 24 hours of running time: the clock is adopted
    assert retention.run_once() == [old, new]
    retention.release()


def test_wrong_clock_at_the_first_start_deletes_nothing(tmp_path: Path, put: Put) -> None:
    put(0, 50)
    assert run(tmp_path, at_s=8 * DAY_S) == []


class HangingDisk(Disk):
    """One path hangs and another one fails with each call."""

    def __init__(self, hangs: Path, fails: Path) -> None:
        self._hangs, self._fails = hangs, fails
        self.released = threading.Event()

    def unlink(self, file: Path) -> None:
        self._meet(file.parent)
        super().unlink(file)

    def free(self, directory: Path) -> tuple[int, int]:
        self._meet(directory)
        return super().free(directory)

    def _meet(self, directory: Path) -> None:
        if directory == self._hangs and not self.released.wait(20):
            raise AssertionError("never released")
        if directory == self._fails and not self.released.is_set():
            raise OSError(5, "Input/output error")


@pytest.fixture
def hanging(tmp_path: Path) -> Iterator[HangingDisk]:
    disk = HangingDisk(tmp_path / "a", tmp_path / "b")
    yield disk
    disk.released.set()


def test_failing_paths_do_not_stop_retention_of_others(
    tmp_path: Path, put: Put, hanging: HangingDisk
) -> None:
    stuck = [put(0, 50, disk="a"), put(0, 50, disk="b")]
    gone = [put(0, 40, disk="c")]
    clock = FakeClock(START_US + 155 * S)
    options = LogOptions(reserve=0, hang_us=50_000, max_size=25)
    paths = [tmp_path / name for name in "abc"]
    retention = retention_of(paths, clock, options, hanging)
    assert retention.run_once() == gone
    # Their files cannot be accessed and do not count towards the size limit.
    remaining = [put(60, 70, disk="c"), put(70, 80, disk="c")]
    assert retention.run_once() == []
    gone = [put(50, 60, disk="c")]
    clock.advance(3 * S)
    assert retention.run_once() == gone
    assert all(file.exists() for file in (*stuck, *remaining))
    hanging.released.set()
    while any(file.exists() for file in stuck):
        retention.run_once()
    assert all(file.exists() for file in remaining)
    retention.release()


def test_default_limit_leaves_a_fifth_of_the_disk_free(tmp_path: Path, put: Put) -> None:
    files = [put(n, n + 1, size=100) for n in range(9)]
    options = LogOptions(reserve=0, max_size=None)
    retention = retention_of([tmp_path], FakeClock(START_US + 10 * S), options, SmallDisk(1000))
    assert retention.run_once() == files[:1]
    assert retention.run_once() == []


def test_deletion_that_frees_nothing_does_not_lower_the_default_limit(
    tmp_path: Path, put: Put
) -> None:
    class DiskWithSnapshot(SmallDisk):
        held_bytes = 0

        def unlink(self, file: Path) -> None:
            self.held_bytes += file.stat().st_size
            super().unlink(file)

        def free(self, directory: Path) -> tuple[int, int]:
            free, total = super().free(directory)
            return free - self.held_bytes, total

    files, disk = [put(n, n + 1, size=100) for n in range(9)], DiskWithSnapshot(1000)
    options = LogOptions(reserve=0, max_size=None)
    retention = retention_of([tmp_path], FakeClock(START_US + 10 * S), options, disk)
    assert [retention.run_once() for _ in range(3)] == [files[:1], [], []]
    disk.held_bytes = 0
    assert retention.run_once() == []
    disk.held_bytes = 100  # other files take space now
    assert retention.run_once() == files[1:2]
