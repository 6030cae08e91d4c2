"""Writes the records of one disk, and handles a slow, full or failed disk.

P1, P4 and P9 name procedures in `docs/design/record.md`.

The writer's thread also prepares and recovers the storage path. `group_committer.py` syncs.
"""

import contextlib
import logging
import threading
import time
from collections import defaultdict
from collections.abc import Callable
from itertools import chain
from pathlib import Path

from kilocam.core import Clock, ConfigError, GapCause, KilocamError
from kilocam.recording.log.disk import Disk
from kilocam.recording.log.disk_identity import ID_FILE, DiskIdentities
from kilocam.recording.log.file_names import DISK_FULL_ERRNOS, FileName, list_names, prepare_path
from kilocam.recording.log.options import LogOptions
from kilocam.recording.log.write.active_file import ActiveFile
from kilocam.recording.log.write.files_under_mount import (
    OpenDirectory,
    PathReplaced,
    move_files_under_mount,
)
from kilocam.recording.log.write.group_committer import GroupCommitter
from kilocam.recording.log.write.recovery import RecoveryResult, recover
from kilocam.recording.log.write.write_buffer import PendingRecord, WriteBuffer

_BATCH_ITEMS = 512
"""Number of records written at once. With two buffers each, they fill one writev (IOV_MAX)."""
_RETRY_S = 1.0
_log = logging.getLogger(__name__)


class DiskWriter:
    """Writes the records of its buffer to one disk. Disk errors never reach the event loop."""

    def __init__(
        self,
        path: Path,
        *,
        recorder: str,
        options: LogOptions,
        disk: Disk,
        clock: Clock,
        last_moments: Callable[[], dict[str, int]],
        on_failure: Callable[[DiskWriter], None],
        on_disk_full: Callable[[Path, OSError], None],
        on_late_recovery: Callable[[RecoveryResult], None],
        marks: DiskIdentities | None = None,
    ) -> None:
        """Prepare a writer for the disk at `path`.

        Args:
            path: the storage path.
            recorder: name of the recorder.
            options: limits and intervals.
            disk: file operations.
            clock: wall clock and monotonic clock.
            last_moments: gives the last stored moment of each camera.
            on_failure: moves the buffer to another disk, if there is one.
            on_disk_full: asks retention for space.
            on_late_recovery: receives the state of a path that became ready after the start.
            marks: recognises disks that are not mounted.
        """
        self.path = path
        self.buffer = WriteBuffer(options.ring_bytes, options.pause_bytes)
        self.failed = False
        self.error = ""
        self.reported_error = ""
        """The disk error shown to operators. Unlike `error`, it stays until the disk has worked for
        a while."""
        self.ready = False
        """The storage path is prepared, and still leads to the same directory."""
        self.stored_bytes = 0
        self.busy_since: float | None = None
        self.start_finished = threading.Event()
        """Set when the recovery of the storage path at the start has ended, with or without
        success."""
        self.recovered: RecoveryResult | None = None
        self.start_error: Exception | None = None
        self._recorder = recorder
        self._epoch = 0
        self._options = options
        self._disk = disk
        self._clock = clock
        self._last_moments = last_moments
        self._on_failure = on_failure
        self._on_disk_full = on_disk_full
        self._on_late_recovery = on_late_recovery
        self._disk_identities = marks
        self._directory: OpenDirectory | None = None
        self._has_id = False
        self._mover: threading.Thread | None = None
        self._checked_s = 0.0
        self._works_since_s = 0.0
        self._committer = GroupCommitter(
            path, self.buffer, options=options, disk=disk, clock=clock, on_disk_full=on_disk_full
        )
        self._files = self._committer.files
        self._write_requested = threading.Event()
        self._seal_requested = threading.Event()
        self._start_decided = threading.Event()
        self._stopping = threading.Event()
        self._last_created_us = 0
        self._writer = threading.Thread(target=self._run, name="log-writer", daemon=True)

    # -- start and stop ----------------------------------------------------------------------

    def prepare(self) -> None:
        """Prepare and recover the path (P4), in the writer's own thread because a disk may hang."""
        self._writer.start()

    def start_writing(
        self, epoch: int, sequence: int, *, ready: bool, wait_for_disk: bool = False
    ) -> None:
        """Start writing. A path that is not ready counts as a failed disk and is probed (P9).

        With `wait_for_disk` the buffer accepts records nevertheless, because no other disk is
        ready.
        """
        self._epoch = epoch
        if not ready:
            self.error = self.reported_error = (
                self._reason(self.start_error) if self.start_error else "the disk hangs"
            )
            self.failed, self.buffer.cause = True, GapCause.DISK_FAILED
        self.buffer.begin(sequence, closed=not (ready or wait_for_disk))
        self._committer.start()
        self._start_decided.set()

    def end_unused(self) -> None:
        """End the thread of a writer that was prepared, but will not be used."""
        self._start_decided.set()

    def stop(self, timeout_s: float) -> bool:
        """Write all records and seal all files; False if the disk did not complete it in time."""
        deadline = time.monotonic() + timeout_s
        self._stopping.set()
        self.write_now()
        self._writer.join(timeout_s)
        committed = self._committer.join(max(0.0, deadline - time.monotonic()))
        if self._mover is not None:
            self._mover.join(max(0.0, deadline - time.monotonic()))
        return committed and not self._writer.is_alive()

    def write_now(self) -> None:
        """Write and commit without waiting for the interval."""
        self._write_requested.set()
        self.buffer.filled.set()
        self._committer.commit_now()

    def seal_soon(self) -> None:
        """Seal the active files after the next write, whatever their age."""
        if self._files or len(self.buffer):
            self._seal_requested.set()

    def files(self) -> list[ActiveFile]:
        """The unsealed files of this disk. Any thread may read their indexes."""
        return self._committer.unsealed()

    def hand_over_to(self, other: DiskWriter) -> None:
        """Move the buffer to another disk, with gaps for what this one has not synced (P9)."""
        self._committer.replace_unsynced()
        self.buffer.hand_over_to(other.buffer)

    @property
    def can_take_over(self) -> bool:
        """Whether this writer works and still runs, so it can take a failed disk's records."""
        return not (self.failed or self.buffer.closed) and self._writer.is_alive()

    def waiting_since(self) -> float | None:
        """Start of a write or sync that still runs, in monotonic seconds; None if there is none."""
        since = [t for t in (self.busy_since, self._committer.busy_since) if t is not None]
        return min(since, default=None)

    def _run(self) -> None:
        try:
            self.recovered = self._recover()
        except Exception as error:  # noqa: BLE001 - the caller of `prepare` reports it
            self.start_error = error
        self.start_finished.set()
        self._start_decided.wait()
        if self._epoch:
            if self.failed and self.recovered is not None:
                self._on_late_recovery(self.recovered)  # the disk answered late
            while self._run_once():
                pass
            self._committer.seal_where(lambda _: True)
            self._committer.finish()

    def _recover(self) -> RecoveryResult:
        prepare_path(self.path, self._disk_identities)
        self._open_directory()
        found = RecoveryResult()
        recover(self.path, self._recorder, self._disk, self._clock.wall_us(), found)
        for name in found.unsealed:
            self._committer.deferred_sealer.add(name)
        names = list_names(self.path)
        self._last_created_us = max([self._last_created_us, *(name.created_us for name in names)])
        self.ready = True
        return found

    def _open_directory(self) -> None:
        """Open the directory. If a mount has hidden the previous one, move its files here."""
        before, self._directory = self._directory, OpenDirectory(self.path)
        self._has_id = not _is_gone(self.path / ID_FILE)
        if before is None:
            return
        if not before.is_hidden():
            before.close()
            return
        self._mover = threading.Thread(
            target=move_files_under_mount,
            args=(before, self.path, self._disk, self._clock, self._stopping),
            name="log-hidden",
            daemon=True,
        )
        self._mover.start()

    def _close_directory(self) -> None:
        """Close the directory of a failed disk, so that the disk can be unmounted."""
        directory = self._directory
        if directory is not None:
            with contextlib.suppress(OSError):
                if directory.is_hidden():
                    return  # its files are moved later
            directory.close()
            self._directory = None

    def _check_path(self) -> None:
        """Check once a second that the path leads to the active files; prepare it after an error.

        Raises:
            PathReplaced: a disk was mounted over the path or unmounted, or its files are gone.
            OSError, ConfigError: the path is not ready.
        """
        now = time.monotonic()
        if self.ready and now - self._checked_s < _RETRY_S:
            return
        self._checked_s = now
        if self.recovered is None:
            self.recovered = self._recover()
            self._on_late_recovery(self.recovered)
        elif not self.ready:
            prepare_path(self.path, self._disk_identities)
            self._open_directory()
            self.ready = True
        elif self._is_replaced():
            self.recovered = None
            raise PathReplaced

    def _is_replaced(self) -> bool:
        # Some file systems renumber their directories, so an existing active file is proof as well.
        directory, files = self._directory, self._files.values()
        if directory is None:
            return False
        self.busy_since = time.monotonic()
        try:
            needed = [*(file.path for file in files), *[self.path / ID_FILE] * self._has_id]
            return any(map(_is_gone, needed)) or not (files or directory.in_place())
        finally:
            self.busy_since = None

    # -- the writer thread: P1 ---------------------------------------------------------------

    def _run_once(self) -> bool:
        """Wait for records and write them; False after the last time."""
        self.buffer.filled.wait(1.0)
        self._write_requested.wait(self._options.gather_us / 1e6)
        self._write_requested.clear()
        stopping = self._stopping.is_set()
        try:
            failure = self._committer.failure
            if failure is not None:
                self._committer.give_up_files()
                self._handle_error(failure)
            elif self.buffer.closed:
                self._probe()
            else:
                self._check_path()
                if seals_all := self._seal_requested.is_set():
                    self._seal_requested.clear()
                self._write_buffer()
                self._committer.seal_where(lambda file: seals_all or self._is_old(file))
        except Exception as error:  # noqa: BLE001 - logged; the thread must continue
            self._handle_error(error)
        # At a stop, records that a failed disk does not take are lost or on another disk.
        done = self.failed or self.buffer.closed or self.error or not len(self.buffer)
        return not (stopping and done)

    def _write_buffer(self) -> None:
        position = self.buffer.take()
        had_records = bool(self.buffer.in_flight)
        try:
            self._store()
        finally:
            self.busy_since = None
        self._committer.written = position
        self.buffer.written = position.sequence
        if self.error and had_records and not self.buffer.closed and not self._sync_hangs():
            self.error, self.failed, self.buffer.cause = "", False, GapCause.DISK_SLOW
            self._works_since_s = time.monotonic()
        self._report_recovery()

    def _report_recovery(self) -> None:
        """Log that the disk works again, once it has had no error for `hang_us`.

        A full disk accepts a little from time to time, which does not mean that it works.
        """
        settled = time.monotonic() - self._works_since_s > self._options.hang_us / 1e6
        if self.reported_error and not self.error and settled:
            _log.warning("storage path %s works again", self.path)
            self.reported_error = ""

    def _sync_hangs(self) -> bool:
        since = self._committer.busy_since
        return since is not None and time.monotonic() - since > self._options.hang_us / 1e6

    def _store(self) -> None:
        buffer = self.buffer
        while buffer.in_flight and not buffer.closed:
            self.busy_since = time.monotonic()  # for each batch, as a whole buffer may take long
            in_flight = buffer.in_flight
            rest = in_flight[_BATCH_ITEMS:]
            classes: defaultdict[int, list[PendingRecord]] = defaultdict(list)
            for record in in_flight[:_BATCH_ITEMS]:
                classes[record.camera.keep_us].append(record)
            while classes:
                retention_us = next(iter(classes))
                self._append(retention_us, classes[retention_us])
                del classes[retention_us]
                buffer.in_flight = [*chain.from_iterable(classes.values()), *rest]

    def _append(self, retention_us: int, records: list[PendingRecord]) -> None:
        file = self._files.get(retention_us) or self._open(retention_us)
        before = file.size
        file.append(records)
        self.stored_bytes += file.size - before
        self._committer.page_cache.make_room(file.size - before)
        if self._is_large(file):
            self._committer.seal_where(self._is_large)

    def _open(self, retention_us: int) -> ActiveFile:
        # Creation times in names always grow, even if the clock steps back: they order the files.
        self._last_created_us = max(self._clock.wall_us(), self._last_created_us + 1)
        name = FileName(
            created_us=self._last_created_us,
            recorder=self._recorder,
            keep_s=retention_us // 1_000_000,
        )
        file = ActiveFile(self._disk, self.path, name, self._epoch, self._options.cipher)
        file.opened_us = self._clock.monotonic_us()
        try:
            file.open(self._last_moments())
        except OSError:
            with contextlib.suppress(OSError):
                file.discard()
            raise
        self._files[retention_us] = file
        return file

    def _is_old(self, file: ActiveFile) -> bool:
        return self._clock.monotonic_us() - file.opened_us >= self._options.seal_age_us

    def _is_large(self, file: ActiveFile) -> bool:
        return file.size >= self._options.seal_size

    # -- errors ------------------------------------------------------------------------------

    def _handle_error(self, error: Exception) -> None:
        """Handle a failed write: keep its records, and set the cause of later drops.

        An error in our own code is treated like a disk error. It may not occur with other files or
        another disk, and no record is lost.
        """
        reason, is_bug = self._reason(error), not isinstance(error, (OSError, ConfigError))
        self.report_error(reason, error if is_bug else None)
        if isinstance(error, OSError) and error.errno in DISK_FULL_ERRNOS:
            self.error = reason
            self.buffer.cause = GapCause.DISK_FULL
            self._on_disk_full(self.path, error)
        else:
            self._give_up(reason)
        self.buffer.return_in_flight()
        self._stopping.wait(_RETRY_S)

    def report_error(self, reason: str, bug: Exception | None = None) -> None:
        """Log a disk error once."""
        if reason != self.reported_error:
            text = "storage path %s: %s; recording goes on in memory"
            _log.warning(text, self.path, reason, exc_info=bug)
            self.reported_error = reason

    def _give_up(self, reason: str) -> None:
        """Give up the disk: another one takes over, or this one continues with new files."""
        self.error, self.failed, self.ready = reason, True, False
        self.buffer.cause = GapCause.DISK_FAILED
        self._committer.give_up_files()
        self._close_directory()
        self._on_failure(self)

    def _probe(self) -> None:
        """Test a disk that was given up. If it works again, recover and use it."""
        if self._stopping.wait(self._options.hang_us / 2e6):
            return
        self._committer.give_up_files()
        probe = self.path / f".probe-{self._recorder}"
        try:
            prepare_path(self.path, self._disk_identities)
            probe.unlink(missing_ok=True)
            fd = self._disk.create(probe)
            try:
                self._disk.write(fd, [b"probe"], 0)
                self._disk.sync(fd)
            finally:
                self._disk.close(fd)
            self._disk.unlink(probe)
            self._on_late_recovery(self._recover())
        except (OSError, ConfigError) as error:
            self.error = self._reason(error)
            return
        self.error, self.failed = "", False
        self._works_since_s = time.monotonic()
        self.buffer.reopen()

    def _reason(self, error: Exception) -> str:
        if isinstance(error, OSError):
            return error.strerror or str(error)
        text = str(error) if isinstance(error, KilocamError) else repr(error)
        return text.removeprefix(f"storage path {self.path}: ")


def _is_gone(file: Path) -> bool:
    """Whether a file is missing. Unlike `Path.exists`, this raises the errors of a failing disk."""
    try:
        file.stat()
    except FileNotFoundError:
        return True
    return False
