"""Files with the audit entries that the database does not have yet.

Each process appends the lines of a tenant to a file of its own, and locks it meanwhile. Whoever
can lock a file may store its lines and delete it. So another process takes over after a crash.
"""

import fcntl
import os
import uuid
from collections import defaultdict
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import BinaryIO

_SUFFIX = ".jsonl"
_MAX_FILE_BYTES = 256 << 20
"""About a million entries."""


class AuditSpool:
    """The files of all processes of a machine."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._open: dict[str, BinaryIO] = {}

    @property
    def has_open_files(self) -> bool:
        """Whether this process has appended lines since it last closed its files."""
        return bool(self._open)

    def append(self, tenant: str, line: bytes) -> bool:
        """Hand a line to the system, as a log does; false if there is no room for it.

        The line break comes first, so that a line that was cut off does not spoil the next.
        """
        with suppress(OSError):
            if tenant not in self._open:
                self._open[tenant] = self._create(tenant)
            file, data = self._open[tenant], b"\n" + line
            return file.tell() < _MAX_FILE_BYTES and file.write(data) == len(data)
        return False

    def _create(self, tenant: str) -> BinaryIO:
        self._folder.mkdir(mode=0o700, exist_ok=True)
        while True:  # another process may take the empty file before it is locked
            path = self._folder / f"{tenant}.{uuid.uuid4().hex}{_SUFFIX}"
            if file := _lock(path.open("xb", buffering=0)):
                return file

    def close(self, tenant: str | None = None) -> None:
        """Release this process's file of a tenant, or all. Further lines begin a new file."""
        for each in self._open.keys() & {tenant} if tenant else list(self._open):
            self._open.pop(each).close()

    def list_files(self) -> dict[str, list[Path]]:
        """The files of all processes, by tenant. It blocks."""
        found = defaultdict[str, list[Path]](list)
        for path in self._folder.glob(f"*{_SUFFIX}"):
            found[path.name.partition(".")[0]].append(path)
        return found

    def sync(self) -> None:
        """Make all files survive a power cut. It blocks."""
        for path in (*self._folder.glob(f"*{_SUFFIX}"), self._folder):
            with suppress(OSError):  # stored and deleted meanwhile
                descriptor = os.open(path, os.O_RDONLY | os.O_CLOEXEC)
                try:
                    os.fsync(descriptor)
                finally:
                    os.close(descriptor)


def take_file(path: Path) -> BinaryIO | None:
    """The file for reading, locked until it is closed; None if it is in use, or was deleted."""
    try:
        return _lock(path.open("rb"))
    except FileNotFoundError:
        return None


def _lock(file: BinaryIO) -> BinaryIO | None:
    with ExitStack() as stack, suppress(BlockingIOError):
        stack.enter_context(file)
        fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        if os.fstat(file.fileno()).st_nlink:
            stack.pop_all()
            return file
    return None
