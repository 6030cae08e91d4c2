"""Syncs (P2) and seals (P3) the active files of one disk.

An fdatasync takes 20 to 230 ms and sealing takes longer, so both have their own thread, and the
writer thread goes on appending. A `kill -9` then loses no more than one write interval.
"""

import logging
import threading
import time
from collections.abc import Callable
from pathlib import Path

from kilocam.core import Clock
from kilocam.recording.log.disk import Disk
from kilocam.recording.log.file_names import DISK_FULL_ERRNOS
from kilocam.recording.log.options import LogOptions
from kilocam.recording.log.write.active_file import ActiveFile
from kilocam.recording.log.write.deferred_sealer import DeferredSealer
from kilocam.recording.log.write.page_cache import PageCacheLimit
from kilocam.recording.log.write.write_buffer import (
    BufferPosition,
    WriteBuffer,
)

_log = logging.getLogger(__name__)


class GroupCommitter:
    """Syncs and seals the active files of one disk in a thread of its own.

    Only the writer thread uses `files` and `written`, and calls `seal_where`, `give_up_files` and
    `finish`.
    """

    def __init__(
        self,
        path: Path,
        buffer: WriteBuffer,
        *,
        options: LogOptions,
        disk: Disk,
        clock: Clock,
        on_disk_full: Callable[[Path, OSError], None],
    ) -> None:
        self.files: dict[int, ActiveFile] = {}
        """Files that are being written, by retention."""
        self.written = BufferPosition(0, 0)
        """Position up to which all records are in files."""
        self.failure: Exception | None = None
        """Error of a sync or seal; the writer thread handles it."""
        self.busy_since: float | None = None
        self.page_cache = PageCacheLimit(disk, clock)
        self.deferred_sealer = DeferredSealer(path, disk, clock)
        self._path = path
        self._buffer = buffer
        self._options = options
        self._disk = disk
        self._clock = clock
        self._on_disk_full = on_disk_full
        self._to_seal: list[ActiveFile] = []
        self._unsealable: list[ActiveFile] = []
        """Files whose seal has failed, until `replace_unsynced` has seen them."""
        self._wake = threading.Event()
        self._finished = threading.Event()
        self._thread = threading.Thread(target=self._loop, name="log-commit", daemon=True)

    def start(self) -> None:
        """Start the thread."""
        self._thread.start()

    def join(self, timeout_s: float) -> bool:
        """Wait for the last commit after `finish`; False if it did not complete in time."""
        if self._thread.is_alive():
            self._thread.join(timeout_s)
        self.deferred_sealer.stop()
        return not self._thread.is_alive() and not self.files

    def commit_now(self) -> None:
        """Commit without waiting for the interval."""
        self._wake.set()

    def unsealed(self) -> list[ActiveFile]:
        """Unsealed files that can be read; for any thread."""
        return [file for file in (*self._to_seal, *self.files.values()) if not file.disk_failed]

    def replace_unsynced(self) -> None:
        """Put gaps into the buffer for all that is not synced; footage that survives hides them.

        Call it before the next file of these cameras begins, whose records must be in order.
        """
        # In the order in which a file passes through these lists, so that none is missed.
        files = [*self.files.values(), *self._to_seal, *self._unsealable]
        self._unsealable = [each for each in self._unsealable if each not in files]
        self._buffer.add_gaps([gap for file in files for gap in file.unsynced_gaps()])

    # -- called by the writer thread ---------------------------------------------------------

    def seal_where(self, due: Callable[[ActiveFile], bool]) -> None:
        """Stop writing to the files that are `due`, and seal them."""
        for retention_us, file in list(self.files.items()):
            if due(file):
                self._to_seal.append(file)
                del self.files[retention_us]
                self._wake.set()

    def give_up_files(self) -> None:
        """Stop writing to all files after a disk error; `DeferredSealer` seals them."""
        self.failure = None
        self.replace_unsynced()
        for file in list(self.files.values()):
            file.disk_failed = True
        self.seal_where(lambda _: True)

    def finish(self) -> None:
        """Commit once more after the last write, then end."""
        self._finished.set()
        self._wake.set()

    # -- P2, P3 ------------------------------------------------------------------------------

    def _loop(self) -> None:
        is_last = False
        while not is_last:
            self._wake.wait(self._options.sync_us / 1e6)
            self._wake.clear()
            is_last = self._finished.is_set()
            try:
                self._commit()
            except Exception as error:  # noqa: BLE001 - the writer thread handles it
                self.failure = error
            finally:
                self.busy_since = None

    def _commit(self) -> None:
        position, all_safe = self.written, True
        for file in list(self.files.values()):
            self.busy_since = time.monotonic()  # for each file, as many files may take long
            all_safe = self._sync(file) and all_safe
        for file in list(self._to_seal):
            self.busy_since = time.monotonic()
            all_safe = self._seal_or_give_up(file) and all_safe
        if all_safe and not self.deferred_sealer.delays_durable:
            self._buffer.set_durable(position)

    def _sync(self, file: ActiveFile) -> bool:
        if file.disk_failed:
            return False
        size = file.size
        if size == file.durable:
            return True
        try:
            self._disk.sync(file.fd)
            if not file.durable:
                self._disk.sync_directory(self._path)
        except OSError as error:
            # After a failed fdatasync the kernel no longer knows which pages to write. A later
            # success proves nothing, so the file is given up.
            _log.warning("storage path %s: sync failed: %s", self._path, error)
            file.disk_failed, self.failure = True, error
            return False
        file.durable = size
        return True

    def _seal_or_give_up(self, file: ActiveFile) -> bool:
        """Seal or close a file that is no longer written; False if its bytes may be lost."""
        if not file.disk_failed:
            try:
                self.page_cache.add_sealed(file.seal(self._clock.wall_us()))
            except Exception as error:  # noqa: BLE001 - its records can be recovered
                if (
                    isinstance(error, OSError)
                    and error.errno in DISK_FULL_ERRNOS
                    and not file.disk_failed
                ):
                    self._on_disk_full(self._path, error)
                    return False
                _log.warning("log file %s: cannot be sealed: %r", file.path, error)
                self._unsealable.append(file)
                file.disk_failed, self.failure = True, error
        self._to_seal.remove(file)
        try:
            file.close()
        except OSError as error:
            _log.warning("log file %s: closing it failed: %s", file.path, error)
        if file.disk_failed:
            self.deferred_sealer.add(file.name, hold=file.durable < file.size)
        return not file.disk_failed
