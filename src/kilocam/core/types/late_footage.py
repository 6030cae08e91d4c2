"""Late footage: footage from a camera's SD card, stored after the footage around it."""

from kilocam.core.types.footage import GopRef

LATE_EPOCH = 1_000_000_000
"""The epoch of all late footage. That of a recorder is the time of its start, and far higher.

The number of a late session is the time of its transfer.
"""


def available_since_us(ref: GopRef) -> int:
    """Since when a window can be analysed; its age counts from then."""
    return max(ref.start_us, ref.session) if ref.epoch == LATE_EPOCH else ref.start_us
