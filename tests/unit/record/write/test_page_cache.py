"""Older footage leaves the page cache as fast as new footage is written."""

from pathlib import Path

from kilocam.record.disk import Disk
from kilocam.record.write.page_cache import STEP_BYTES, PageCacheLimit


class NotingDisk(Disk):
    def __init__(self) -> None:
        self.forgotten: list[tuple[str, int]] = []

    def forget(self, file: Path, length: int = 0) -> None:
        self.forgotten.append((file.name, length))
        super().forget(file, length)


def test_older_file_leaves_in_steps_and_the_newest_one_stays(tmp_path: Path) -> None:
    disk = NotingDisk()
    cache = PageCacheLimit(disk)
    (tmp_path / "b").touch()  # retention has deleted the others
    for name in "abc":
        cache.add_sealed(tmp_path / name)
        for _ in range(5):
            cache.make_room(STEP_BYTES // 2)
    one, two = STEP_BYTES, 2 * STEP_BYTES
    assert disk.forgotten == [("a", one), ("a", two), ("a", 0), ("b", one), ("b", two)]
