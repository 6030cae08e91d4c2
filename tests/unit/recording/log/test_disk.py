from pathlib import Path

import pytest

from kilocam.recording.log.disk import Disk


class SyncRecordingDisk(Disk):
    """Records which directories were synced, and their content at that time."""

    def __init__(self) -> None:
        self.seen: list[tuple[Path, list[str]]] = []

    def sync_directory(self, directory: Path) -> None:
        self.seen.append((directory, [file.name for file in directory.iterdir()]))
        super().sync_directory(directory)


def test_rename_syncs_the_directory(tmp_path: Path) -> None:
    disk = SyncRecordingDisk()
    (tmp_path / "old").touch()
    disk.rename(tmp_path / "old", tmp_path / "new")
    assert disk.seen == [(tmp_path, ["new"])]


def test_create_refuses_an_existing_file(tmp_path: Path) -> None:
    disk = Disk()
    fd = disk.create(tmp_path / "file")
    with pytest.raises(FileExistsError):
        disk.create(tmp_path / "file")
    disk.close(fd)
