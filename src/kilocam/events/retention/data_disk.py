"""Notices that the disk of the data directory, with the database and the queue, is running full."""

import asyncio
import logging
import os
from contextlib import suppress
from pathlib import Path

from kilocam.core import RetryDelay, format_size
from kilocam.core.data_dir import DataDir
from kilocam.core.failures import LastingFailure
from kilocam.events.retention.storage_reports import StorageReport
from kilocam.recording.log.disk_identity import mount_point

DATA_DISK_FULL = "data_disk_full"
_WARN_SHARE = 0.1
_MIN_WARN_BYTES = 100_000_000
"""Postgres stops if it cannot make the next files of its write-ahead log, which have 16 MiB."""
_MAX_WARN_BYTES = 2_000_000_000
_LAST_SHARE = 0.01
_MAX_LAST_BYTES = 500_000_000
"""Half of the reserve that deleting footage keeps free. Less means that this does not help."""
_MIN_INODE_SHARE = 0.001
_RELIEF = 1.5
"""A warning ends only with this much of the space, as the database frees files and takes them."""
_EVERY_S = 5.0
_log = logging.getLogger(__name__)


class DataDiskWatch:
    """Watches the disks of one data directory. It writes nothing, so it works when they are full.

    Args:
        data: the data directory.
        machine: its name in Health; empty on a single machine.
    """

    def __init__(self, data: DataDir, machine: str = "") -> None:
        self.machine = machine
        self._data = data
        self._is_short = False

    async def run(self) -> None:
        """Tell the log, and the Health of other machines, until cancelled."""
        failure = LastingFailure(DATA_DISK_FULL, "database", after_s=0)

        async def step() -> None:
            was_short = self._is_short
            failure.update(problem := await asyncio.to_thread(self.problem))
            if problem and not was_short:
                _log.warning("%s", problem)

        retry = RetryDelay(_log, "measuring the data disk", first_s=_EVERY_S, longest_s=_EVERY_S)
        await retry.repeat(step, every_s=_EVERY_S)

    def problem(self) -> str:
        """The disk, its free space and the remedy; empty if there is enough. Blocks."""
        problem = ""
        for folder in (self._data.postgres, self._data.nats, self._data.root):
            with suppress(FileNotFoundError):  # this machine does not run that server
                problem = problem or self._examine(folder)
        self._is_short = bool(problem)
        return problem

    def _examine(self, folder: Path) -> str:
        info, margin = os.statvfs(folder), _RELIEF if self._is_short else 1
        free, total = info.f_bavail * info.f_frsize, info.f_blocks * info.f_frsize
        wanted = min(max(total * _WARN_SHARE, _MIN_WARN_BYTES), _MAX_WARN_BYTES, total / 4) * margin
        last = min(total * _LAST_SHARE, _MAX_LAST_BYTES) * margin
        if free < last or (free < wanted and free + self._footage_beside(folder) < wanted):
            state = f"has only {format_size(free)} of {format_size(total)} free"
        elif info.f_favail < info.f_files * _MIN_INODE_SHARE * margin:
            state = f"has room for only {info.f_favail} more files"
        else:
            return ""
        return (
            f"the disk of {folder}, mounted at {mount_point(folder)}, {state}; free space there, "
            "because on a full disk the database stops, and no events or settings are stored"
        )

    def _footage_beside(self, folder: Path) -> int:
        """Old footage on the same disk gives way to the database."""
        device, reports = folder.stat().st_dev, StorageReport.read_local(self._data.run)
        return sum(e.used_bytes for each in reports for e in each.disks if e.device == device)
