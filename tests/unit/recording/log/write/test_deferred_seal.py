"""Files of a failed disk: their effect on the durable position, and the intervals of attempts."""

import time
from collections.abc import Iterator
from pathlib import Path
from threading import Event

import pytest
from testlib.clock import FakeClock
from tests.fakes.pieces import START_US

from kilocam.recording.log.disk import Disk
from kilocam.recording.log.file_names import FileName
from kilocam.recording.log.write.deferred_sealer import DeferredSealer


class UnreadableFilesDisk(Disk):
    """Files in `unreadable` cannot be read."""

    def __init__(self) -> None:
        self.unreadable: set[str] = set()
        self.tries = 0

    def forget(self, file: Path, length: int = 0) -> None:
        if file.name in self.unreadable:
            self.tries += 1
            raise OSError(5, "bad sector")


def name(number: int) -> FileName:
    return FileName(created_us=START_US + number, recorder="r0", keep_s=60)


@pytest.fixture
def disk() -> UnreadableFilesDisk:
    return UnreadableFilesDisk()


@pytest.fixture
def sealer(tmp_path: Path, disk: UnreadableFilesDisk) -> Iterator[DeferredSealer]:
    sealer = DeferredSealer(tmp_path, disk, FakeClock(START_US))
    yield sealer
    sealer.stop()


def test_only_files_with_unsynced_data_delay_the_durable_position(
    sealer: DeferredSealer, disk: UnreadableFilesDisk
) -> None:
    disk.unreadable.add(str(name(1)))
    sealer.add(name(1))
    assert not sealer.delays_durable
    sealer.add(name(2), hold=True)
    assert sealer.delays_durable
    until = time.monotonic() + 5
    while sealer.delays_durable:
        assert time.monotonic() < until
        time.sleep(0.02)


def test_new_file_restarts_with_the_short_interval(
    sealer: DeferredSealer, disk: UnreadableFilesDisk, monkeypatch: pytest.MonkeyPatch
) -> None:
    waits = []

    def wait(seconds: float) -> bool:
        """Short intervals pass at once; from 4 s on, only a new file ends the wait."""
        waits.append(seconds)
        return Event.wait(sealer._added, 0 if seconds < 4 else None)

    monkeypatch.setattr(sealer._added, "wait", wait)
    disk.unreadable.add(str(name(1)))
    sealer.add(name(1))
    while 4 not in waits:
        time.sleep(0.02)
    sealer.add(name(2), hold=True)
    while waits.count(4) < 2:
        time.sleep(0.02)
    assert waits[-3:] == [1, 2, 4]
    assert not sealer.delays_durable
