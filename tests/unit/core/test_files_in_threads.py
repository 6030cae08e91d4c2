"""Threads that replace the same file do not disturb each other."""

import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from kilocam.core.files import write_atomic


def test_threads_write_one_file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    written, replace = threading.Barrier(2, timeout=30), Path.replace
    monkeypatch.setattr(Path, "replace", lambda *paths: (written.wait(), replace(*paths)))
    with ThreadPoolExecutor(2) as pool:
        list(pool.map(lambda text: write_atomic(tmp_path / "pin", text, durable=False), "ab"))
    assert [each.read_text() for each in tmp_path.iterdir()] in (["a"], ["b"])
