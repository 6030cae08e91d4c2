"""Tunes the C library's allocator for processes that pass on large buffers all the time."""

import atexit
import ctypes
import signal
from collections.abc import Callable

_M_TRIM_THRESHOLD, _M_MMAP_THRESHOLD = -1, -3
_KEPT_BYTES, _MAX_HEAP_BLOCK_BYTES = 64 << 20, 16 << 20
COMPACT_HEAP = {"GLIBC_TUNABLES": "glibc.malloc.tcache_count=0:glibc.malloc.mxfast=0"}
"""The environment of a process that runs networks. Each aligned tensor leaves small blocks beside
it. In glibc's caches these keep freed tensors from merging, so that the heap grows by half."""
ONE_HEAP = {"MALLOC_ARENA_MAX": "1"}
"""The environment of a process whose threads decode and mux now and then. In a heap of its own,
each would keep its largest buffers, so the process would grow for hours: mallopt(3)."""


def keep_freed_memory() -> None:
    """Reuse freed buffers. glibc would return them, and each new page costs a fault: mallopt(3)."""
    if mallopt := getattr(ctypes.CDLL(None), "mallopt", None):
        mallopt(_M_TRIM_THRESHOLD, _KEPT_BYTES)
        mallopt(_M_MMAP_THRESHOLD, _MAX_HEAP_BLOCK_BYTES)


def return_freed_memory() -> None:
    """Give free pages back, also those between used blocks: malloc_trim(3)."""
    if malloc_trim := getattr(ctypes.CDLL(None), "malloc_trim", None):
        malloc_trim(0)


def returning_memory[Task, Outcome](
    do: Callable[[Task], Outcome], after_s: float
) -> Callable[[Task], Outcome]:
    """Give the buffers of a task back unless the next one begins soon; for the main thread."""
    signal.signal(signal.SIGALRM, lambda *_: return_freed_memory())
    atexit.register(signal.alarm, 0)  # without its handler, the signal would kill the process

    def do_task(task: Task) -> Outcome:
        signal.setitimer(signal.ITIMER_REAL, 0)
        try:
            return do(task)
        finally:
            signal.setitimer(signal.ITIMER_REAL, after_s)

    return do_task
