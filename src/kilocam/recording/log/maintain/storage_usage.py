"""How much footage some storage paths hold, how fast it grows, and what went before its time."""

from collections.abc import Iterable
from dataclasses import dataclass

from kilocam.core import Span, merge_spans
from kilocam.recording.log.file_names import FileName

_MIN_MEASURED_US = 20_000_000
_HEADROOM_SHARE = 0.2
_MAX_HEADROOM_BYTES = 50_000_000_000


def default_size_limit(room_bytes: int) -> int:
    """The limit for a disk with this much footage and free space, unless a user sets one.

    The rest is for the database and the system. It is a share of the room and not of the disk, so
    a disk that is mostly used for other things still takes footage.
    """
    return room_bytes - min(int(room_bytes * _HEADROOM_SHARE), _MAX_HEADROOM_BYTES)


@dataclass(frozen=True, slots=True, kw_only=True)
class DiskUsage:
    """The storage paths of one file system."""

    device: int
    used_bytes: int
    free_bytes: int
    """Without the reserve."""
    bytes_per_s: float = 0.0

    @property
    def room_bytes(self) -> int:
        """The space that footage could take."""
        return self.used_bytes + self.free_bytes


class DefaultLimit:
    """The size limit of one disk. Deletions that free nothing do not lower it.

    A snapshot or a hard link keeps the space of a deleted file. If the limit followed that, each
    deletion would cause the next one.
    """

    def __init__(self) -> None:
        self._unfreed_bytes = 0
        self._room_after_bytes = 0
        """The room after the last such deletion."""

    def follow(self, disk: DiskUsage) -> int:
        """The limit for the disk as it is now."""
        if disk.room_bytes - self._room_after_bytes >= self._unfreed_bytes / 2:
            self._unfreed_bytes = 0  # the space has come back
        return default_size_limit(disk.room_bytes + self._unfreed_bytes)

    def note_deletion(self, before: DiskUsage, after: DiskUsage) -> None:
        """Compare the disk before and after; other writers explain a small difference."""
        deleted, unfreed = (
            before.used_bytes - after.used_bytes,
            before.room_bytes - after.room_bytes,
        )
        if deleted > 0 and unfreed > deleted / 2:
            self._unfreed_bytes += min(unfreed, deleted)
            self._room_after_bytes = after.room_bytes


@dataclass(frozen=True, slots=True, kw_only=True)
class EarlyDeletions:
    """Files without a copy that were deleted for space while a rule promised their footage."""

    bytes: int = 0
    last_us: int = 0
    """When the last one was deleted; 0 if none was."""
    age_us: int = 0
    """Its age then."""


@dataclass(frozen=True, slots=True, kw_only=True)
class StorageUsage:
    """The paths for which one recorder deletes."""

    used_bytes: int
    free_bytes: int
    """On the disks, without their reserve."""
    bytes_per_s: float
    """Of all recorders, while they recorded; 0 until it is measured."""
    oldest_us: int | None
    """First moment of the oldest sealed file, or the moment of its import."""
    longest_keep_us: int
    """The longest retention in the name of a file."""
    early: EarlyDeletions
    disks: tuple[DiskUsage, ...] = ()


def write_rate(files: Iterable[tuple[FileName, int]], now_us: int) -> float:
    """Bytes a second in the time that some files with their sizes cover."""
    spans, size = [], 0
    for name, file_bytes in files:
        if name.is_from_video:  # it says nothing about the rate of recording
            continue
        size += file_bytes
        if name.sealed:
            spans.append(Span(start_us=name.first_us, end_us=name.last_us))
        else:
            spans.append(Span(start_us=name.created_us, end_us=max(name.created_us, now_us)))
    covered_us = sum(span.end_us - span.start_us for span in merge_spans(spans))
    return size * 1e6 / covered_us if covered_us >= _MIN_MEASURED_US else 0.0
