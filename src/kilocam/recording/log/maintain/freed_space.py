"""Watches whether deleting footage frees space on a full disk.

ZFS, btrfs and NFS free it some seconds late. Snapshots and hard links keep it for as long as they
exist. Space that is still to come counts as free, so one deletion never causes the next.
"""

from pathlib import Path

from kilocam.core import DAY_US, MINUTE_US, Clock
from kilocam.core.failures import LastingFailure

_FIRST_TRIAL_US = MINUTE_US
"""btrfs frees space with its next commit, after 30 s by default."""
_TRIAL_FACTOR = 4
_MAX_TRIAL_US = DAY_US
_REPORT_AFTER_S = 120.0
_REPORT_VALID_S = 600.0
"""Ends the report of a recorder that no longer deletes in the path."""
_PROBLEM = (
    "deleting footage frees no space, so no more is deleted, and recording stops when the disk is "
    "full. Snapshots or hard links keep the files, such as those of a backup with --footage on "
    "this disk, or another program fills it. Delete them, or add disk space"
)


class FreedSpace:
    """The deletions for space in one storage path whose space has not come back.

    It follows the *room*, which is the footage plus the free space, so recording does not change
    it. Other writers may take space as it comes back, so half of it is enough. If they took all,
    only a further deletion can tell. Such a *trial* is allowed ever more rarely.
    """

    def __init__(self, path: Path, clock: Clock) -> None:
        self._clock = clock
        self._failure = LastingFailure(
            "space_not_freed", "disks", str(path), after_s=_REPORT_AFTER_S, clock=clock
        )
        self._deleted_bytes = self._returned_bytes = 0
        """Since space last came back; `_returned_bytes` only up to the last deletion."""
        self._room_bytes = self._lowest_room_bytes = 0
        """Now, and the lowest since the last deletion."""
        self._trial_bytes = self._trial_us = 0
        """The size of the last deletion if it was a trial, and the time of the next trial."""
        self._wait_us = _FIRST_TRIAL_US
        self._has_worked = False

    @property
    def is_in_doubt(self) -> bool:
        """Whether space is awaited, and nothing shows that it will come."""
        return self._deleted_bytes > 0 and not self._has_worked

    @property
    def awaited_bytes(self) -> int:
        """The space that deletions have not freed yet."""
        return max(0, self._deleted_bytes - self._returned_bytes - self._rise_bytes)

    @property
    def is_trial_due(self) -> bool:
        """Whether a file may go although the awaited space would be enough."""
        return self._clock.monotonic_us() >= self._trial_us

    @property
    def _rise_bytes(self) -> int:
        return self._room_bytes - self._lowest_room_bytes

    def observe(self, room_bytes: int) -> None:
        """Take a new measurement of the disk."""
        self._room_bytes = room_bytes
        self._lowest_room_bytes = min(self._lowest_room_bytes, room_bytes)
        if not self._deleted_bytes:
            return
        if 2 * self.awaited_bytes <= self._deleted_bytes:
            self._wait_us = _FIRST_TRIAL_US
        elif not 0 < self._trial_bytes <= 2 * self._rise_bytes:
            return
        self._deleted_bytes = self._returned_bytes = 0
        self._has_worked = True
        self._failure.clear()

    def note_deletion(self, size: int, *, is_trial: bool) -> None:
        """Note that a file was deleted after the last measurement."""
        if is_trial:
            self._wait_us = min(_TRIAL_FACTOR * self._wait_us, _MAX_TRIAL_US)
            self._has_worked = False
        if is_trial or not self._deleted_bytes:
            self._trial_us = self._clock.monotonic_us() + self._wait_us
        if self._deleted_bytes:
            self._returned_bytes += self._rise_bytes
        self._deleted_bytes += size
        self._trial_bytes = size if is_trial else 0
        self._room_bytes = self._lowest_room_bytes = self._room_bytes - size

    def report(self, *, is_waiting: bool) -> None:
        """Tell Health whether the disk lacks space that is awaited; it shows if that lasts."""
        if is_waiting:
            self._failure.report(_PROBLEM, valid_s=_REPORT_VALID_S)
        else:
            self._failure.clear()
