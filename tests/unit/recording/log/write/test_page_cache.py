"""Older footage leaves the page cache as fast as new footage is written."""

from pathlib import Path

import pytest

from kilocam.core import SystemClock
from kilocam.recording.log.disk import Disk
from kilocam.recording.log.write.page_cache import MIN_CACHED_US, STEP_BYTES, PageCacheLimit


class NotingDisk(Disk):
    def __init__(self) -> None:
        self.forgotten: list[tuple[str, int]] = []

    def forget(self, file: Path, length: int = 0) -> None:
        self.forgotten.append((file.name, length))
        super().forget(file, length)


class SetClock(SystemClock):
    now_us = 0

    def monotonic_us(self) -> int:
        return self.now_us


@pytest.mark.parametrize(
    ("fill_us", "steps"),
    [
        (MIN_CACHED_US, "a1 a2 a0 b1 b2 b0 c1 c2"),
        (MIN_CACHED_US - 1, "a1 a2 a0 b1 b2"),
        (MIN_CACHED_US // 3, "a1 a2"),
    ],
)
def test_old_file_leaves_in_steps(tmp_path: Path, fill_us: int, steps: str) -> None:
    disk, clock = NotingDisk(), SetClock()
    cache = PageCacheLimit(disk, clock)
    (tmp_path / "b").touch()  # retention has deleted the others
    for name in "abc":
        clock.now_us += fill_us
        cache.add_sealed(tmp_path / name)
        for _ in range(5):
            cache.make_room(STEP_BYTES // 2)
    assert [f"{name}{length // STEP_BYTES}" for name, length in disk.forgotten] == steps.split()
