"""Seals the files that were left open when their disk failed (P4)."""

import contextlib
import logging
import threading
import time
from pathlib import Path

from kilocam.core import Clock
from kilocam.core.tasks import supervised_thread
from kilocam.recording.log.disk import Disk
from kilocam.recording.log.file_names import FileName
from kilocam.recording.log.write.recovery import recover_file

_FIRST_SEAL_WAIT_S, _MAX_SEAL_WAIT_S = 0.5, 60.0
_MAX_DURABLE_DELAY_S = 60.0
_log = logging.getLogger(__name__)


class DeferredSealer:
    """Seals files whose disk failed, as soon as the disk works again (P4).

    It tries at growing intervals, in a thread of its own while there are such files, as reading one
    may take seconds or hang. After a stop the next start seals the rest.
    """

    def __init__(self, path: Path, disk: Disk, clock: Clock) -> None:
        self._path = path
        self._disk = disk
        self._clock = clock
        self._lock = threading.Lock()
        self._holds: dict[FileName, float] = {}
        """Until when each file delays the durable position."""
        self._added = threading.Event()
        self._stopping = threading.Event()
        self._thread: threading.Thread | None = None

    def add(self, name: FileName, *, hold: bool = False) -> None:
        """Seal a file later; with `hold` it delays the durable position, as bytes may be lost."""
        with self._lock:
            until = time.monotonic() + _MAX_DURABLE_DELAY_S if hold else 0.0
            self._holds[name] = max(until, self._holds.get(name, 0.0))
            self._added.set()
            if self._thread is None and not self._stopping.is_set():
                self._thread = supervised_thread("sealing files", self._loop, "log-leftovers")
                self._thread.start()

    @property
    def delays_durable(self) -> bool:
        """Whether a file with a failed sync delays the durable position.

        The delay ends after a minute, so that a bad sector does not stop all readers of `durable`.
        """
        with self._lock:
            return any(time.monotonic() < until for until in self._holds.values())

    def stop(self) -> None:
        """Stop the thread without waiting for a disk that hangs."""
        self._stopping.set()
        self._added.set()
        thread = self._thread
        if thread is not None:
            thread.join(1.0)

    def _loop(self) -> None:
        wait_s = _FIRST_SEAL_WAIT_S
        while True:
            if self._added.wait(wait_s):  # a new file starts again with the short interval
                self._added.clear()
                wait_s = _FIRST_SEAL_WAIT_S
                self._stopping.wait(wait_s)
            if self._stopping.is_set():
                return
            wait_s = min(2 * wait_s, _MAX_SEAL_WAIT_S)
            for name in list(self._holds):
                if self._seal(name):
                    with self._lock:
                        del self._holds[name]
            with self._lock:
                if not self._holds:
                    self._thread = None
                    return

    def _seal(self, name: FileName) -> bool:
        file = self._path / str(name)
        try:
            with contextlib.suppress(FileNotFoundError):
                # After a failed sync the page cache proves nothing, so read from the disk.
                self._disk.forget(file)
            sealed = recover_file(self._path, name, self._disk, self._clock.wall_us())
        except OSError as error:
            _log.info("log file %s: cannot be sealed yet: %s", file, error)
            return False
        except Exception:  # noqa: BLE001 - the next start tries again
            _log.exception("log file %s: sealing failed; the next start tries again", file)
        else:
            if sealed is not None:
                _log.info("log file %s: sealed as %s", file, sealed.name)
        return True
