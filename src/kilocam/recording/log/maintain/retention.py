"""Deletes sealed files by age, by total size, and to keep some space free (P10).

If several recorders share a path, the one that holds `retention.lock` deletes for all, including
files of recorders that no longer exist. The lock file also stores the state of the retention clock.
One thread decides. It accesses each disk through an executor with a timeout, and skips disks that
hang or fail. Footage goes here when the longest part of its rule ends; `thinner.py` does the rest.
"""

import contextlib
import errno
import logging
import os
import threading
from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path

from kilocam.core import DAY_US, HOUR_US, CameraKey, Clock, group_values
from kilocam.core.failures import task_failure
from kilocam.core.tasks import supervised_thread
from kilocam.core.types.retention_rule import FootageParts, RetentionRule
from kilocam.recording.log.copy_marks import is_copied
from kilocam.recording.log.disk import Disk, is_at_path
from kilocam.recording.log.errors import FormatError
from kilocam.recording.log.file_names import FileName
from kilocam.recording.log.maintain.imported_files import find_surplus
from kilocam.recording.log.maintain.path_retention import (
    LOCK_FILE,
    PathRetention,
    lock_path,
    unlock_path,
)
from kilocam.recording.log.maintain.retention_clock import RetentionClock
from kilocam.recording.log.maintain.retention_policy import (
    FileContents,
    RetentionPolicy,
    plan_rewrite,
)
from kilocam.recording.log.maintain.rewrite import read_contents
from kilocam.recording.log.maintain.storage_usage import (
    DefaultLimit,
    DiskUsage,
    EarlyDeletions,
    StorageUsage,
    write_rate,
)
from kilocam.recording.log.options import LogOptions

_PASS_S = 5.0
_MEASURE_EVERY = 6
"""Passes between two measurements of the usage."""
_FILES_A_PASS = 1000
"""Files checked by age in a pass; a changed `keep` may affect tens of thousands."""
_WARN_AHEAD_US = DAY_US
_QUOTA_VALID_US = DAY_US
"""Only a failed write shows a quota, so a raised one is noticed by trying again."""
_GIB = 1 << 30
_MEMORY = 64
"""Bytes of the stored `RetentionClock` state."""
_log = logging.getLogger(__name__)


class Retention:
    """Keeps the log within its limits, in a thread of its own."""

    def __init__(
        self,
        paths: Sequence[Path],
        options: LogOptions,
        disk: Disk,
        clock: Clock,
        *,
        usable: Callable[[Path], bool] = lambda _: True,
    ) -> None:
        """Prepare retention; paths that are not `usable` are skipped."""
        self._usable = usable
        self._options = options
        self._disk = disk
        self._clock = clock
        self._retention_clock = RetentionClock(clock)
        self._policy: RetentionPolicy | None = None
        self._early = EarlyDeletions()
        self.max_size = options.max_size
        """Any thread may change it. None: the limit follows each disk."""
        self.usage: StorageUsage | None = None
        """For any thread; None while another recorder deletes."""
        self._default_limits = defaultdict[int, DefaultLimit](DefaultLimit)
        """By device."""
        self._has_warned = False
        self.now_us = 0
        """Time by which the age of footage is measured; 0 before the first pass."""
        self._paths = [PathRetention(path, options.hang_us / 1e6, disk, clock) for path in paths]
        self._space_requested = threading.Event()
        self._stopping = threading.Event()
        self._passes = 0
        self._thread = supervised_thread("deleting old footage", self._loop, "log-retention")

    def add_path(self, path: Path) -> None:
        """Look after a further storage path, from the next pass on."""
        hang_s = self._options.hang_us / 1e6
        self._paths = [*self._paths, PathRetention(path, hang_s, self._disk, self._clock)]

    def start(self) -> None:
        """Start the thread."""
        self._thread.start()

    def stop(self) -> None:
        """Stop the thread without waiting for disks that hang."""
        self._stopping.set()
        self._space_requested.set()
        if self._thread.is_alive():
            self._thread.join(2.0)
        for storage in self._paths:
            storage.compactor.stop()

    def set_retentions(self, retentions: Mapping[CameraKey, int]) -> None:
        """Set the retention of each camera in microseconds; needed for deletion by age."""
        rules = {keep_us: RetentionRule(keep_us=keep_us) for keep_us in set(retentions.values())}
        self._policy = RetentionPolicy({key: rules[keep_us] for key, keep_us in retentions.items()})

    def request_space(self, path: Path, error: OSError | None = None) -> None:
        """Free space on a full disk now, enough for its write buffer."""
        for storage in self._paths:
            if storage.path == path:
                storage.has_hit_quota |= error is not None and error.errno == errno.EDQUOT
                storage.requested_bytes = 2 * self._options.ring_bytes
        self._space_requested.set()

    def _loop(self) -> None:
        failure = task_failure("deleting old footage", "disks")
        while not self._stopping.is_set():
            self._space_requested.clear()
            try:
                self.run_once()
                if self._passes % _MEASURE_EVERY == 0 or self.usage is None:
                    self.measure_usage()
            except Exception:  # noqa: BLE001 - the thread must continue, or disks fill up
                _log.exception("retention failed; the next pass tries again")
                failure.report("an internal error; the log has the traceback")
            else:
                failure.update("; ".join(f"{e.path}: {e.error}" for e in self._paths if e.error))
            self._passes += 1
            self._space_requested.wait(_PASS_S)
        self.release()

    def release(self) -> None:
        """Release the locks, so that another recorder can delete."""
        for storage in self._paths:
            if storage.lock >= 0 and not storage.executor.is_busy:
                os.close(storage.lock)
                storage.lock = -1
                storage.files.close()

    def run_once(self, *, list_anew: bool = True) -> list[Path]:
        """Run one pass; returns the deleted files."""
        for storage in self._paths:
            storage.error = ""
        storages = [storage for storage in self._paths if self._refresh(storage, list_anew)]
        deleted: list[Path] = []
        if storages:
            newest = [each for storage in storages if (each := storage.files.newest_us) is not None]
            now = self.now_us = self._retention_clock.tick(max(newest, default=None))
            max_size = self.max_size
            disks = self._disks(storages) if max_size is None else []
            if (policy := self._policy) is not None:
                for storage in storages:
                    deleted += self._expire(storage, policy, now)
                self._warn_of_clock(storages)
            if max_size is not None:
                deleted += self._shrink(storages, max_size)
            for storage in storages:
                deleted += self._make_room(storage)
                self._remember(storage)
            for disk, its_paths in disks:
                deleted += self._keep_default_limit(disk, its_paths)
        for storage in self._paths:
            storage.reported_error = storage.error
        return deleted

    def measure_usage(self) -> StorageUsage | None:
        """Renew `usage` from the last pass."""
        storages = [each for each in self._paths if each.lock >= 0 and not each.error]
        keeps = [rule.keep_us for rule in self._policy.cameras.values()] if self._policy else []
        since_us = self.now_us - min([DAY_US, self._options.keep_us, *keeps])

        def rate_of(paths: Sequence[PathRetention]) -> float:
            recent = (file for each in paths for file in each.files.written_since(since_us))
            return write_rate(recent, self._clock.wall_us())

        oldest = [name.oldest_us for each in storages if (name := each.files.oldest())]
        disks = tuple(replace(e, bytes_per_s=rate_of(paths)) for e, paths in self._disks(storages))
        usage = StorageUsage(
            used_bytes=sum(each.files.total for each in storages),
            free_bytes=sum(each.free_bytes for each in disks),
            bytes_per_s=rate_of(storages),
            oldest_us=min(oldest, default=None),
            longest_keep_us=max((each.files.longest_keep_us for each in storages), default=0),
            early=self._early,
            disks=disks,
        )
        self.usage = usage if storages else None
        return self.usage

    def _disks(self, storages: list[PathRetention]) -> list[tuple[DiskUsage, list[PathRetention]]]:
        """The file systems that answer, each with its paths."""
        spaces = [(space, each) for each in storages if (space := self._spare_space(each))]
        free = dict(space for space, _ in spaces)
        by_device = group_values((device, each) for (device, _), each in spaces)
        used = {device: sum(e.files.total for e in paths) for device, paths in by_device.items()}
        return [
            (DiskUsage(device=device, used_bytes=used[device], free_bytes=free[device]), paths)
            for device, paths in by_device.items()
        ]

    def _spare_space(self, storage: PathRetention) -> tuple[int, int] | None:
        """The device of a path, as several may share one, and its free bytes above the reserve."""

        def measure() -> tuple[int, int] | None:
            free, total = self._free(storage)
            if not total:  # some FUSE mounts tell no size, which does not mean that they are full
                return None
            return storage.path.stat().st_dev, max(0, free - self._reserve(total))

        return self._run_on_disk(storage, measure)

    def _free(self, storage: PathRetention) -> tuple[int, int]:
        """Free and total bytes; the file system's figures leave out quotas of users and groups."""
        free, total = self._disk.free(storage.path)
        if self._clock.monotonic_us() >= storage.quota_until_us:
            return free, total
        return min(free, storage.quota_bytes - storage.files.total), min(total, storage.quota_bytes)

    def _reserve(self, total: int) -> int:
        reserve = self._options.reserve
        return min(total // 50, _GIB) if reserve is None else reserve

    def _run_on_disk[T](self, storage: PathRetention, work: Callable[[], T]) -> T | None:
        """Run a disk call; None if the disk fails, which ends this pass for its path."""
        if storage.error:
            return None
        try:
            return storage.executor.run(work)
        except OSError as error:
            storage.error = error.strerror or str(error)
            if storage.error != storage.reported_error:
                _log.warning(
                    "storage path %s: old footage cannot be deleted now: %s",
                    storage.path,
                    storage.error,
                )
            return None

    def _refresh(self, storage: PathRetention, list_anew: bool) -> bool:
        """Lock a path and update its files; False if it cannot be used in this pass."""

        def update() -> bool:
            if not self._usable(storage.path):
                unlock_path(storage)
                return False
            if storage.lock >= 0 and not is_at_path(storage.lock, storage.path / LOCK_FILE):
                unlock_path(storage)
            if storage.lock < 0:
                if not lock_path(storage):
                    return False
                storage.saved_clock = os.pread(storage.lock, _MEMORY, 0)
                storage.files.refresh()
            elif list_anew:
                storage.files.refresh()
            storage.files.measure()
            return True

        if not self._run_on_disk(storage, update):
            return False
        self._retention_clock.restore(storage.saved_clock)
        storage.saved_clock = b""
        return True

    def _expire(self, storage: PathRetention, policy: RetentionPolicy, now: int) -> list[Path]:
        """Delete expired files, and schedule the removal of single cameras from others."""
        files, deleted = storage.files, list[Path]()
        if files.set_policy(policy):
            storage.compactor.clear()
        for _ in range(_FILES_A_PASS):
            name = files.next_due(now)
            if name is None:
                break
            if policy.latest_due(name) >= now:
                contents = self._contents(storage, name)
                if storage.error:
                    break
                plan = plan_rewrite(name, contents, policy, now)
                if not plan.deletes:
                    files.plan(name, plan.due_us)
                    if plan.changes:
                        storage.compactor.add(name, plan.changes.keys())
                    continue
            if not self._delete(storage, name, deleted):
                break
        return deleted

    def _contents(self, storage: PathRetention, name: FileName) -> FileContents:
        """Cameras in a file; empty if it was deleted or its index is damaged."""

        def read() -> FileContents:
            try:
                return storage.files.contents(name, _read_cameras)
            except FormatError, FileNotFoundError:
                return {}

        return self._run_on_disk(storage, read) or {}

    def _warn_of_clock(self, storages: list[PathRetention]) -> None:
        """Log once that footage is not deleted because the clock jumped ahead."""
        if self._retention_clock.ahead_us < _WARN_AHEAD_US:
            self._has_warned = False
        elif not self._has_warned and any(
            storage.files.next_due(self._clock.wall_us()) for storage in storages
        ):
            self._has_warned = True
            _log.warning(
                "the clock is %d hours ahead of the last recording, so expired footage and events "
                "stay for 24 more hours of running time; set the clock if it is wrong",
                self._retention_clock.ahead_us // HOUR_US,
            )

    def _keep_default_limit(self, before: DiskUsage, storages: list[PathRetention]) -> list[Path]:
        """`before` is their disk before all deletions of this pass."""
        limit = self._default_limits[before.device]
        max_size, is_in_doubt = limit.follow(before), any(e.freed.is_in_doubt for e in storages)
        deleted = [] if is_in_doubt else self._shrink(storages, max_size)
        if sum(each.files.total for each in storages) < before.used_bytes:
            for after, _ in self._disks(storages):
                limit.note_deletion(before, after)
        return deleted

    def _shrink(self, storages: list[PathRetention], max_size: int) -> list[Path]:
        """Keep a size limit. Files that wait for their copy may exceed it."""
        deleted: list[Path] = []
        while True:
            working = [storage for storage in storages if not storage.error]
            used_bytes = sum(storage.files.total for storage in working)
            if used_bytes <= max_size:
                return deleted
            imported = [storage.files.imported for storage in working]
            if not self._options.has_store and (surplus := find_surplus(imported, used_bytes)):
                name, number = surplus
                self._give_up(working[number], name, deleted, has_copy=False)
                continue
            oldest_files = [
                (oldest.stored_us, number, oldest)
                for number, storage in enumerate(working)
                if (oldest := self._oldest_copied(storage))
                or (not self._options.has_store and (oldest := storage.files.oldest()))
            ]
            if not oldest_files:
                return deleted
            _, number, name = min(oldest_files)
            self._give_up(working[number], name, deleted, has_copy=self._options.has_store)

    def _make_room(self, storage: PathRetention) -> list[Path]:
        """Keep the reserve. New footage counts more than old footage without a copy."""
        deleted: list[Path] = []
        if storage.has_hit_quota:
            storage.has_hit_quota, storage.quota_bytes = False, storage.files.total
            storage.quota_until_us = self._clock.monotonic_us() + _QUOTA_VALID_US
        while (name := storage.files.oldest()) is not None:
            space = self._run_on_disk(storage, partial(self._free, storage))
            if space is None:
                return deleted  # the request remains
            free, total = space
            storage.freed.observe(free + storage.files.total)
            lacking_bytes = max(storage.requested_bytes, self._reserve(total)) - free
            if lacking_bytes <= 0:
                break
            is_trial = storage.freed.awaited_bytes >= lacking_bytes
            if is_trial and not storage.freed.is_trial_due:
                storage.freed.report(is_waiting=True)
                return deleted
            if surplus := find_surplus([storage.files.imported], storage.files.total):
                name, _ = surplus
            copied = self._oldest_copied(storage)
            size = storage.files.size_of(copied or name)
            if not self._give_up(storage, copied or name, deleted, has_copy=copied is not None):
                return deleted
            storage.freed.note_deletion(size, is_trial=is_trial)
        storage.freed.report(is_waiting=False)
        storage.requested_bytes = 0
        return deleted

    def _oldest_copied(self, storage: PathRetention) -> FileName | None:
        if not self._options.has_store:
            return None
        accepts = partial(is_copied, storage.path)
        return self._run_on_disk(storage, lambda: storage.files.oldest(accepts))

    def _give_up(
        self, storage: PathRetention, name: FileName, deleted: list[Path], *, has_copy: bool
    ) -> bool:
        """Delete a file for space, and count it if its footage was promised for longer."""
        size, is_early = storage.files.size_of(name), False
        if not has_copy:
            policy = self._policy or RetentionPolicy()
            rules = [policy.rule_of(key, name) for key in self._contents(storage, name)]
            rules = rules or [RetentionRule(keep_us=name.keep_s * 1_000_000)]
            promised_us = max(rule.promised_us for rule in rules)
            is_early = max(0, self.now_us - name.age_from_us) < promised_us
        if not self._delete(storage, name, deleted):
            return False
        if is_early:
            self._early = EarlyDeletions(
                bytes=self._early.bytes + size,
                last_us=self._clock.wall_us(),
                age_us=max(0, self.now_us - name.age_from_us),
            )
        return True

    def _delete(self, storage: PathRetention, name: FileName, deleted: list[Path]) -> bool:
        file = storage.path / str(name)

        def unlink() -> bool:
            self._disk.unlink(file)
            return True

        if not self._run_on_disk(storage, unlink):
            return False
        storage.files.remove(name)
        deleted.append(file)
        return True

    def _remember(self, storage: PathRetention) -> None:
        self._run_on_disk(
            storage, lambda: os.pwrite(storage.lock, self._retention_clock.saved_state(), 0)
        )


def retention_time(paths: Sequence[Path], wall_us: int) -> int | None:
    """The time by which the recorders measure the age of footage, for other processes.

    None until a recorder has stored it.
    """
    times: list[int] = []
    for path in paths:
        with contextlib.suppress(OSError, ValueError, IndexError):
            times.append(int((path / LOCK_FILE).read_bytes().split()[0]))
    return min(max(times), wall_us) if times else None


def _read_cameras(file: Path) -> FileContents:
    """Thinned footage counts as complete here: it goes when all of its rule has ended."""
    return dict.fromkeys(read_contents(file), FootageParts.ALL)
