"""Tells a process that is slow from one that hangs, by its figures in proc(5).

On a busy machine a start takes any time. To kill the process would only make it begin again.
"""

import asyncio
import os
import time
from collections.abc import AsyncIterator, Callable, Iterable
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

_MIN_CPU_SHARE = 0.01
"""The timers of a process that only waits take less."""
_MAX_START_CPU = 20
"""A process whose start has used this multiple of its time limit in CPU time counts as stuck in a
loop."""


@dataclass(slots=True)
class _Usage:
    cpu_s: float = 0.0
    read_bytes: int = 0
    is_runnable: bool = False
    """Whether a thread runs, or waits for a core."""


class ProgressDeadline:
    """A deadline that moves while processes compute, read from a disk, or wait for a core.

    Args:
        pids: gives the processes; it is first called after half of the limit.
        limit_s: how long they may go without progress.
        is_start: False for processes that work already, and whose silence costs footage. They get
            more time only while they wait for a core.
    """

    def __init__(
        self, pids: Callable[[], Iterable[int]], limit_s: float, *, is_start: bool = True
    ) -> None:
        self.limit_s = self.due_s = limit_s
        self._pids, self._is_start = pids, is_start
        self._began_s = time.monotonic()
        self._waited_s = self._spent_s = 0.0
        self._last: _Usage | None = None

    @classmethod
    def of_start(cls, pid: int, limit_s: float) -> ProgressDeadline:
        """For the start of a process, with all its descendants."""
        return cls(lambda: (pid, *descendants(pid)), limit_s)

    def has_passed(self, waited_s: float | None = None) -> bool:
        """Whether to give up; call it several times within the limit.

        Args:
            waited_s: by default the age of this object. A lower value than before is a new wait.
        """
        if waited_s is None:
            waited_s = time.monotonic() - self._began_s
        if waited_s < self._waited_s:
            self._last, self.due_s = None, self.limit_s
        self._waited_s = waited_s
        if self._last is None:
            if waited_s >= self.limit_s / 2:
                self._last, self._spent_s = _measure(self._pids()), 0.0
                self.due_s = max(self.limit_s, waited_s + self.limit_s / 4)
            return False
        if waited_s < self.due_s:
            return False
        last, self._last = self._last, _measure(self._pids())
        more_s = self._extension_s(last, self._last)
        self.due_s = waited_s + more_s
        return not more_s

    def _extension_s(self, last: _Usage, now: _Usage) -> float:
        gained_s = max(0.0, now.cpu_s - last.cpu_s)
        self._spent_s += gained_s
        if not self._is_start:
            return self.limit_s / 4 if now.is_runnable and self._spent_s < self.limit_s / 4 else 0
        has_worked = gained_s >= _MIN_CPU_SHARE * self.limit_s or now.read_bytes > last.read_bytes
        is_endless = self._spent_s >= _MAX_START_CPU * self.limit_s
        return self.limit_s if (has_worked or now.is_runnable) and not is_endless else 0


@asynccontextmanager
async def progress_timeout(deadline: ProgressDeadline) -> AsyncIterator[None]:
    """Like `asyncio.timeout`: the block ends with `TimeoutError` when the deadline has passed."""
    loop = asyncio.get_running_loop()
    timer: asyncio.TimerHandle

    def check() -> None:
        nonlocal timer
        if deadline.has_passed():
            timeout.reschedule(loop.time())
        else:
            timer = loop.call_later(deadline.limit_s / 8, check)

    async with asyncio.timeout(None) as timeout:
        timer = loop.call_later(deadline.limit_s / 2, check)
        try:
            yield
        finally:
            timer.cancel()


def _measure(pids: Iterable[int]) -> _Usage:
    usage = _Usage()
    for pid in pids:
        folder = Path(f"/proc/{pid}")
        with suppress(OSError):  # it has ended, or `io` is closed to this user
            # utime, stime, and the same of the children that have ended
            usage.cpu_s += sum(map(int, _stat(folder)[11:15])) / os.sysconf("SC_CLK_TCK")
            usage.is_runnable |= any(_stat(e)[0] == b"R" for e in (folder / "task").iterdir())
            usage.read_bytes += int((folder / "io").read_text().split("read_bytes:")[1].split()[0])
    return usage


def _stat(folder: Path) -> list[bytes]:
    """The fields from the state on; the name before them may hold anything."""
    return (folder / "stat").read_bytes().rpartition(b")")[2].split()


def descendants(root: int, *, group: int | None = None) -> list[int]:
    """Ids of the running descendants of `root`; with `group`, only through children in it."""
    children: dict[int, list[int]] = {}
    for entry in Path("/proc").iterdir():
        if entry.name.isdigit():
            with suppress(OSError):
                state, parent, its_group = _stat(entry)[:3]
                is_chosen = int(parent) != root or group in (None, int(its_group))
                if state not in b"ZX" and is_chosen:
                    children.setdefault(int(parent), []).append(int(entry.name))
    found: list[int] = []
    todo = [root]
    while todo:
        below = children.get(todo.pop(), [])
        found += below
        todo += below
    return found
