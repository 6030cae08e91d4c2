"""A small disk of its own, which a test may fill."""

import os
import subprocess
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import pytest

_CHUNK = b"\0" * (1 << 20)


@contextmanager
def small_disk(place: Path, size_mb: int) -> Iterator[Path]:
    """A file system of so many MB at `place`, which is made; skips the test where none may be."""
    place.mkdir(parents=True, exist_ok=True)
    options = f"size={size_mb}m,mode=755"
    made = subprocess.run(
        ["mount", "-t", "tmpfs", "-o", options, "tmpfs", str(place)],
        capture_output=True,
        text=True,
        check=False,
    )
    if made.returncode != 0:
        pytest.skip(f"no file system can be mounted here: {made.stderr.strip()}")
    try:
        yield place
    finally:
        # Lazily: a process that is still ending must not keep it for ever.
        subprocess.run(["umount", "--lazy", str(place)], check=True)


@contextmanager
def filled(disk: Path) -> Iterator[None]:
    """Nothing fits on the disk while the block lasts, whoever else frees some of it."""
    over = threading.Event()

    def keep_full() -> None:
        with file.open("wb", buffering=0) as out:
            while not over.is_set():
                _fill(out.fileno())
                full.set()
                over.wait(0.05)

    file, full = disk / "filling", threading.Event()
    filling = threading.Thread(target=keep_full)
    filling.start()
    try:
        full.wait()
        yield
    finally:
        over.set()
        filling.join()
        file.unlink()


def _fill(descriptor: int) -> None:
    """Append to a file until the disk takes nothing more."""
    for chunk in (_CHUNK, _CHUNK[:4096], b"\0"):
        with suppress(OSError):
            while True:
                os.write(descriptor, chunk)
