"""System calls that `os` lacks in Pythons that were built for an old C library.

The Pythons of conda and uv are such. Kilocam needs glibc 2.28, and calls it with every Python.
"""

import ctypes
import os

_MFD_CLOEXEC = 1
_SYS_PIDFD_OPEN = 434
"""The same on x86-64 and ARM; glibc has a function for it only since 2.36."""


def create_memory_file(name: str) -> int:
    """The descriptor of an empty file in memory, which no child inherits: memfd_create(2)."""
    return _call("memfd_create", name.encode(), _MFD_CLOEXEC)


def open_process(pid: int) -> int:
    """A descriptor that becomes readable when the process ends: pidfd_open(2)."""
    return _call("syscall", *map(ctypes.c_long, (_SYS_PIDFD_OPEN, pid, 0)))


def _call(function: str, *arguments: object) -> int:
    result: int = ctypes.CDLL(None, use_errno=True)[function](*arguments)
    if result < 0:
        number = ctypes.get_errno()
        raise OSError(number, os.strerror(number))
    return result
