import os
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from tests.fakes.pieces import START_US

from kilocam.recording.log.file_names import FileName, parse_name, read_directory
from kilocam.recording.log.read.file_cache import FileCache


def put(path: Path, number: int) -> None:
    (path / str(FileName(created_us=START_US + number, recorder="r0", keep_s=1))).touch()


def test_file_created_in_the_same_clock_tick_is_found(tmp_path: Path) -> None:
    """Timestamps change only with the kernel's tick, so a second change may not be visible."""
    for attempt in range(50):
        path = tmp_path / str(attempt)
        path.mkdir()
        cache = FileCache([path], None)
        put(path, 1)
        stamp = time.time_ns()
        os.utime(path, ns=(stamp, stamp))
        assert len(cache.files()) == 1
        if time.time_ns() - stamp > 40_000_000:
            continue  # the machine was busy, so the timestamp counts as old by now
        put(path, 2)
        os.utime(path, ns=(stamp, stamp))
        assert len(cache.files()) == 2
        return
    raise AssertionError("no listing in 40 ms")


def test_unchanged_directory_is_not_listed_again(tmp_path: Path) -> None:
    put(tmp_path, 1)
    stamp = time.time_ns() - 60_000_000_000
    os.utime(tmp_path, ns=(stamp, stamp))
    cache = FileCache([tmp_path], None)
    first = cache.files()
    assert cache.files() is first


def test_hanging_path_does_not_delay_readers_of_others(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    released, stuck, good = threading.Event(), tmp_path / "stuck", tmp_path / "good"
    for path in (stuck, good):
        path.mkdir()
        put(path, 1)
    cache = FileCache([stuck, good], None)

    def names(path: Path) -> list[str]:
        if path == stuck:
            released.wait(30)
        return read_directory(path)

    monkeypatch.setattr("kilocam.recording.log.read.file_listing.read_directory", names)
    assert [log_file.path.parent for log_file in cache.files()] == [good]
    with ThreadPoolExecutor(4) as readers:
        found = list(readers.map(lambda _: len(cache.files()), range(8)))
        released.set()
    assert found == [1] * 8
    while len(cache.files()) < 2:
        time.sleep(0.01)


def test_very_many_files_do_not_look_like_a_hanging_disk(tmp_path, monkeypatch):
    def parse_slowly(name):
        time.sleep(1.25)
        return parse_name(name)

    monkeypatch.setattr("kilocam.recording.log.read.file_listing.parse_name", parse_slowly)
    put(tmp_path, 1)
    put(tmp_path, 2)
    cache = FileCache([tmp_path], None)
    with ThreadPoolExecutor(2) as readers:
        assert list(readers.map(lambda _: len(cache.files()), range(2))) == [2, 2]
