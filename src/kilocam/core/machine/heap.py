"""Tunes the C library's allocator for processes that pass on large buffers all the time."""

import ctypes

_M_TRIM_THRESHOLD, _M_MMAP_THRESHOLD = -1, -3
_KEPT_BYTES, _MAX_HEAP_BLOCK_BYTES = 64 << 20, 16 << 20


def keep_freed_memory() -> None:
    """Reuse freed buffers. glibc would return them, and each new page costs a fault: mallopt(3)."""
    if mallopt := getattr(ctypes.CDLL(None), "mallopt", None):
        mallopt(_M_TRIM_THRESHOLD, _KEPT_BYTES)
        mallopt(_M_MMAP_THRESHOLD, _MAX_HEAP_BLOCK_BYTES)


def return_freed_memory() -> None:
    """Give free pages back, also those between used blocks: malloc_trim(3)."""
    if malloc_trim := getattr(ctypes.CDLL(None), "malloc_trim", None):
        malloc_trim(0)
