"""Late footage: from a camera's SD card or from a file, stored after the footage around it."""

from kilocam.core.types.footage import GopRef

LATE_EPOCH = 1_000_000_000
"""The epoch of footage from SD cards. That of a recorder is the time of its start, and far higher.

The number of a late session is the time of its transfer.
"""
IMPORT_EPOCH = LATE_EPOCH - 1
"""The epoch of footage from files. It is the lowest, so it never replaces what a camera sent."""
IMPORT_RECORDER = "import"
"""The recorder in the names of its log files. Their age counts from their creation."""


def available_since_us(ref: GopRef) -> int:
    """Since when a window can be analysed; its age counts from then."""
    return max(ref.start_us, ref.session) if ref.epoch == LATE_EPOCH else ref.start_us
