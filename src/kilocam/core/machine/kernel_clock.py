"""What the kernel knows about its clock."""

import ctypes
import struct
from pathlib import Path

_TIMEX = struct.Struct("@i4li3ll")
"""The start of `struct timex`, up to the seconds of `time` (adjtimex(2))."""
_STA_UNSYNC = 0x40
_TIMEX_BYTES = 512
"""More than all of `struct timex` takes on any architecture."""
_BOOT_ID = Path("/proc/sys/kernel/random/boot_id")


def boot_id() -> str:
    """A text that changes at each boot."""
    return _BOOT_ID.read_text().strip()


def synchronised_time_us() -> int | None:
    """The time in whole seconds, if a time service keeps the clock right; else None."""
    timex = ctypes.create_string_buffer(_TIMEX_BYTES)
    state = ctypes.CDLL(None).adjtimex(timex)
    *_, status, _constant, _precision, _tolerance, seconds = _TIMEX.unpack_from(timex)
    return None if state < 0 or status & _STA_UNSYNC else int(seconds) * 1_000_000
