"""Settings of a log writer; docs/design/record.md has the reasons for the defaults."""

import sys
from dataclasses import dataclass

from kilocam.core.units import SECOND_US
from kilocam.recording.log.encryption import NO_KEYS, RecordCipher


@dataclass(frozen=True, slots=True, kw_only=True)
class LogOptions:
    """Limits and intervals of one log writer."""

    keep_us: int = 7 * 86_400 * SECOND_US
    """Retention of cameras without a `keep` of their own."""
    max_size: int | None = sys.maxsize
    """Limit in bytes for all files on all paths. With None, `default_size_limit` limits each
    disk."""
    seal_size: int = 256 << 20
    seal_age_us: int = 600 * SECOND_US
    ring_bytes: int = 64 << 20
    """Size of the write buffer of each disk; it grows beyond 500 cameras."""
    pause_bytes: int = 0
    """Up to this size, the write buffer holds 4 s of footage even if that is more."""
    gather_us: int = 50_000
    """Interval between writes."""
    sync_us: int = SECOND_US
    """Interval between syncs."""
    hang_us: int = 10 * SECOND_US
    """A disk is given up when a write or sync takes longer."""
    reserve: int | None = None
    """Bytes to keep free on each disk; None: 2 % of the disk, at most 1 GiB."""
    has_store: bool = False
    """Files are copied to an object store, and should stay until they are (`copy_marks.py`)."""
    cipher: RecordCipher = NO_KEYS
    """Has the keys of the tenants, and says whether new footage is encrypted."""
