"""Removes the footage of some cameras from sealed files that other cameras still need (P11).

`remove_cameras` writes a new file without them and deletes the old one (I1). `Compactor` does this
in a thread. It pauses after each file as long as it worked, so that recording is not slowed.
"""

import contextlib
import logging
import threading
import time
from collections.abc import Collection, Iterator
from pathlib import Path

from kilocam.core import CameraKey, Clock
from kilocam.core.tasks import supervised_thread
from kilocam.core.types.retention_rule import FootageParts
from kilocam.recording.log.disk import Disk
from kilocam.recording.log.errors import FormatError
from kilocam.recording.log.file_names import FileName
from kilocam.recording.log.format import RecordKind, payload_matches
from kilocam.recording.log.maintain.rewrite import IsTaken, locked_for_rewrite, replace_file
from kilocam.recording.log.scan import ScannedRecord, scan
from kilocam.recording.log.sealed_file import SealedFile
from kilocam.recording.log.write.recovery import COMPACTING_FILE

_COPIED = frozenset((RecordKind.PIECE, RecordKind.SESSION, RecordKind.GAP))
_STOP_S = 1.0
_RETRY_S = 60.0
_log = logging.getLogger(__name__)


def remove_cameras(
    path: Path,
    name: FileName,
    cameras: Collection[CameraKey],
    disk: Disk,
    clock: Clock,
    *,
    is_taken: IsTaken = lambda _: False,
) -> Path:
    """Replace a sealed file by one without some cameras. Other records are copied unchanged.

    Raises:
        FormatError: the file is damaged; it is not replaced.
        OSError: the disk failed or has no space for both files.
    """
    old = path / str(name)
    with locked_for_rewrite(old) as fd:
        records = _remaining_records(fd, SealedFile(fd, old).footer.index_offset, cameras)
        return replace_file(
            old,
            fd,
            dict.fromkeys(cameras, FootageParts.NONE),
            records,
            temporary=COMPACTING_FILE,
            disk=disk,
            is_taken=is_taken,
            sealed_us=clock.wall_us(),
        )


def _remaining_records(fd: int, end: int, cameras: Collection[CameraKey]) -> Iterator[bytes]:
    for found in scan(fd, 0, end, resync=True):
        if not isinstance(found, ScannedRecord):
            raise FormatError("bytes between its records are damaged", offset=found.offset)
        header, payload = found.header, found.payload(fd)
        if not payload_matches(header, payload):
            raise FormatError("a record is damaged", offset=found.offset)
        if header.kind in _COPIED and header.key not in cameras:
            yield found.header_bytes + payload


class Compactor:
    """Compacts the files of one path in a thread. After a restart, retention adds them again."""

    def __init__(
        self, path: Path, disk: Disk, clock: Clock, is_taken: IsTaken = lambda _: False
    ) -> None:
        self._is_taken = is_taken
        self._path = path
        self._disk = disk
        self._clock = clock
        self._lock = threading.Lock()
        self._waiting: dict[FileName, frozenset[CameraKey]] = {}
        self._stopping = threading.Event()
        self._thread: threading.Thread | None = None

    def add(self, name: FileName, cameras: Collection[CameraKey]) -> None:
        """Schedule the removal of some cameras from a file."""
        with self._lock:
            self._waiting[name] = frozenset(cameras)
            if self._thread is None and not self._stopping.is_set():
                self._thread = supervised_thread(
                    "removing footage from files", self._loop, "log-removal"
                )
                self._thread.start()

    def clear(self) -> None:
        """Cancel scheduled removals, because the retention settings changed."""
        with self._lock:
            self._waiting.clear()

    def stop(self) -> None:
        """Stop the thread without waiting for the current file."""
        self._stopping.set()
        thread = self._thread
        if thread is not None:
            thread.join(_STOP_S)

    def _loop(self) -> None:
        while not self._stopping.is_set():
            with self._lock:
                if not self._waiting:
                    self._thread = None
                    return
                name, cameras = next(iter(self._waiting.items()))
            started_s = time.monotonic()
            done = self._remove(name, cameras)
            pause_s = time.monotonic() - started_s if done else _RETRY_S
            with self._lock:
                # The removal may have been cancelled meanwhile.
                if self._waiting.get(name) is cameras:
                    del self._waiting[name]
                    if not done:
                        self._waiting[name] = cameras  # try it again after the others
            self._stopping.wait(pause_s)

    def _remove(self, name: FileName, cameras: frozenset[CameraKey]) -> bool:
        """Remove cameras from a file; False if the disk failed and a later attempt may succeed."""
        file = self._path / str(name)
        try:
            with contextlib.suppress(FileNotFoundError):  # the whole file was deleted meanwhile
                remove_cameras(
                    self._path, name, cameras, self._disk, self._clock, is_taken=self._is_taken
                )
        except OSError as error:
            _log.info(
                "log file %s: footage older than `keep` cannot be removed yet: %s", file, error
            )
            return False
        except FormatError as error:
            _log.warning(
                "%s; footage of %s is older than `keep`, but stays until the whole file can be "
                "deleted",
                error,
                ", ".join(sorted(map(str, cameras))),
            )
        except Exception:  # noqa: BLE001 - edge of the thread
            _log.exception("log file %s: removing footage older than `keep` failed", file)
        return True
