"""A full disk whose space does not come back when footage is deleted, or comes back late."""

from collections.abc import Iterator
from pathlib import Path

import pytest
from testlib.clock import FakeClock
from tests.fakes.pieces import START_US

from kilocam.core import HOUR_US, SECOND_US
from kilocam.core.failures import current_failures
from kilocam.recording.log.disk import Disk
from kilocam.recording.log.file_names import FileName
from kilocam.recording.log.maintain.retention import Retention
from kilocam.recording.log.options import LogOptions

FILE_BYTES, FILE_COUNT, RESERVE = 100, 50, 300
PASS_US = 5 * SECOND_US


class FullDisk(Disk):
    """Recording on a disk that frees the space of a deleted file after `delay_us`."""

    def __init__(self, path: Path) -> None:
        self.path, self.clock = path, FakeClock(START_US)
        self.size = FILE_BYTES * FILE_COUNT + RESERVE
        self.delay_us = self.other_bytes = self.written_count = 0
        self.deleted_us: list[int] = []
        self.retention: Retention | None = None
        for _ in range(FILE_COUNT):
            self.record()
        self.restart()

    def restart(self, max_size: int | None = 10**9) -> None:
        if self.retention:
            self.retention.release()
        options = LogOptions(reserve=RESERVE, ring_bytes=50, max_size=max_size)
        self.retention = Retention([self.path], options, self, self.clock)

    def unlink(self, file: Path) -> None:
        super().unlink(file)
        self.deleted_us.append(self.clock.monotonic_us())

    def free(self, directory: Path) -> tuple[int, int]:
        freed = sum(self.clock.monotonic_us() - e >= self.delay_us for e in self.deleted_us)
        used = (self.written_count - freed) * FILE_BYTES + self.other_bytes
        return max(0, self.size - used), self.size

    def record(self) -> bool:
        if self.free(self.path)[0] < FILE_BYTES:
            self.retention.request_space(self.path)
            return False
        at_us = START_US - HOUR_US + self.written_count * SECOND_US
        name = FileName(
            created_us=at_us, recorder="r0", keep_s=10**7, first_us=at_us, last_us=at_us + 1,
            sealed=True,
        )  # fmt: skip
        (self.path / str(name)).write_bytes(bytes(FILE_BYTES))
        self.written_count += 1
        return True

    def run(self, file_count: int, *, pass_us: int = PASS_US, other_bytes: int = 0) -> int:
        """Try to record a file in every third pass; returns how many found no space."""
        lost = 0
        for _ in range(file_count):
            lost += not self.record()
            for _ in range(3):
                self.other_bytes += min(other_bytes, self.free(self.path)[0])
                self.retention.run_once()
                self.clock.advance(pass_us)
        return lost

    @property
    def stored_count(self) -> int:
        return len(list(self.path.glob("*.kcw")))

    @property
    def problems(self) -> list[str]:
        own = (e for e in current_failures() if e.subject == str(self.path))
        return [each.detail for each in own if each.kind == "space_not_freed"]


@pytest.fixture
def disk(tmp_path: Path) -> Iterator[FullDisk]:
    disk = FullDisk(tmp_path)
    yield disk
    disk.retention.release()
    disk.clock.advance(3 * HOUR_US)  # ends its failure


def test_deleting_stops_and_health_names_snapshots_until_the_space_is_back(disk):
    disk.delay_us = 10**15
    disk.run(40)
    assert len(disk.deleted_us) <= 5
    [problem] = disk.problems
    assert "hard links" in problem
    disk.run(24, pass_us=HOUR_US)
    assert len(disk.deleted_us) <= 11
    disk.delay_us = 0
    assert (disk.run(20), disk.problems) == (0, [])


def test_default_limit_deletes_nothing_more_after_a_restart_on_a_held_disk(disk):
    disk.delay_us = 10**15
    disk.run(10)
    before = disk.stored_count
    disk.restart(max_size=None)
    disk.run(3)
    assert before - disk.stored_count == RESERVE / FILE_BYTES


@pytest.mark.parametrize("delay_s", [0, 5, 30])
@pytest.mark.parametrize("other_bytes", [0, 10])
def test_late_space_costs_no_further_footage_and_is_no_problem(disk, delay_s, other_bytes):
    disk.delay_us = delay_s * SECOND_US
    for _ in range(40):
        assert (disk.run(1, other_bytes=other_bytes), disk.problems) == (0, [])
    assert disk.stored_count >= FILE_COUNT - disk.other_bytes / FILE_BYTES - 3


def test_fast_writer_does_not_stop_deletion_where_space_is_freed_at_once(disk):
    disk.run(2, other_bytes=RESERVE)
    assert (disk.run(20), disk.problems) == (0, [])


def test_recording_goes_on_after_another_writer_took_all_the_late_space(disk):
    disk.delay_us = PASS_US
    disk.run(1)
    disk.other_bytes += RESERVE
    disk.retention.run_once()
    disk.other_bytes += RESERVE  # before the next pass can see it
    disk.run(8)
    assert (disk.run(20), disk.problems) == (0, [])
