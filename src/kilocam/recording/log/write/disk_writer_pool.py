"""The disks of a log writer: chooses one for each camera, and replaces disks that fail (P9)."""

import logging
import threading
import time
from collections.abc import Iterator, Sequence

from kilocam.core import CameraKey, GapCause
from kilocam.core.tasks import supervised_thread
from kilocam.recording.log.errors import DiskMissing
from kilocam.recording.log.file_names import unusable_path_error
from kilocam.recording.log.write.active_file import ActiveFile
from kilocam.recording.log.write.disk_writer import DiskWriter
from kilocam.recording.log.write.recovery import mark_stopped

_START_S = 2.0
"""Time that the start waits for each disk to list and recover its files, or `hang_s` if that is
longer."""
_STOP_S = 15.0
_STOP_ABANDONED_S = 2.0
_log = logging.getLogger(__name__)


class DiskWriterPool:
    """The disk writers, one for each storage path, in the order of the settings."""

    def __init__(self, hang_s: float) -> None:
        self._hang_s = hang_s
        self._writers: Sequence[DiskWriter] = ()
        self._abandoning = threading.Lock()
        self._closing = threading.Event()
        self._watchdog = supervised_thread(
            "watching for disks that hang", self._watch, "log-watchdog"
        )

    def __iter__(self) -> Iterator[DiskWriter]:
        return iter(self._writers)

    # -- start and stop ----------------------------------------------------------------------

    def prepare(self, writers: Sequence[DiskWriter]) -> tuple[list[DiskWriter], DiskWriter | None]:
        """Recover all disks. Returns the ready writers and, if there is none, the one to wait for.

        Raises:
            ConfigError: no disk is ready or may become ready.
        """
        for writer in writers:
            writer.prepare()
        deadline = time.monotonic() + max(_START_S, self._hang_s)
        for writer in writers:
            writer.start_finished.wait(max(0.0, deadline - time.monotonic()))
        possible = [writer for writer in writers if _may_answer_later(writer)]
        ready = [writer for writer in writers if writer.recovered is not None]
        if not ready and not possible:
            for writer in writers:
                writer.end_unused()
            raise unusable_path_error(writers[0].path, writers[0].start_error)
        return ready, None if ready else possible[0]

    def start_watching(self, writers: Sequence[DiskWriter]) -> None:
        """Use these writers from now on, and watch them for disks that hang."""
        self._writers = tuple(writers)
        self._watchdog.start()

    def add(self, writer: DiskWriter) -> None:
        """Use a further writer, which has been started."""
        self._writers = (*self._writers, writer)

    def close(self, recorder: str, sequence: int) -> None:
        """Write all records and seal all files.

        A disk that hangs is given up after a time limit.
        """
        self._closing.set()
        deadline = time.monotonic() + _STOP_S
        # Other disks have the records of a disk that was given up, so it gets little time.
        abandoned = [writer for writer in self._writers if writer.buffer.closed]
        writing = [writer for writer in self._writers if writer not in abandoned]
        stopped = [writer.stop(max(0.1, deadline - time.monotonic())) for writer in writing]
        for writer in abandoned:
            writer.stop(_STOP_ABANDONED_S)
        if self._watchdog.is_alive():
            self._watchdog.join(2.0)
        if not all(stopped) or any(len(writer.buffer) for writer in self._writers):
            return
        for writer in writing:
            if writer.ready:
                try:
                    mark_stopped(writer.path, recorder, sequence)
                except OSError as error:
                    _log.warning(
                        "storage path %s: the clean stop cannot be recorded: %s", writer.path, error
                    )

    # -- choice of a disk --------------------------------------------------------------------

    def writer_for(self, key: CameraKey) -> DiskWriter:
        """The writer of a camera's disk, or of the next disk that works; its own if none does."""
        count = len(self._writers)
        preferred = key.partition % count
        for step in range(count):
            writer = self._writers[(preferred + step) % count]
            if not writer.failed and not writer.buffer.closed:
                return writer
        return next(
            (writer for writer in self._writers if not writer.buffer.closed),
            self._writers[preferred],
        )

    def abandon(self, writer: DiskWriter) -> None:
        """Move the cameras of a failed disk to another one (P9), if there is one."""
        with self._abandoning:
            if writer.buffer.closed:
                return
            others = [
                other for other in self._writers if other is not writer and other.can_take_over
            ]
            if not others:
                return
            writer.hand_over_to(others[0])
        _log.warning(
            "storage path %s failed; its cameras are recorded on %s", writer.path, others[0].path
        )

    # -- state -------------------------------------------------------------------------------

    def durable(self) -> int:
        """Sequence number up to which all accepted records are on stable storage."""
        with self._abandoning:  # not while records move between disks
            # Count what the buffers accepted: a record with a number may not be in a buffer yet.
            accepted = max((writer.buffer.pushed for writer in self._writers), default=0)
            for buffer in (writer.buffer for writer in self._writers):
                if not buffer.closed and buffer.durable < buffer.pushed:
                    accepted = min(accepted, buffer.durable)
        return accepted

    def is_written(self, sequence: int) -> bool:
        """Whether the disks that work have written the records up to a sequence number."""
        buffers = (each.buffer for each in self._writers if not (each.error or each.buffer.closed))
        return all(each.written >= min(sequence, each.pushed) for each in buffers)

    def files(self) -> Iterator[ActiveFile]:
        """Unsealed files of all disks."""
        for writer in self._writers:
            yield from writer.files()

    def _watch(self) -> None:
        """Detect disks that hang. This thread never accesses a disk itself."""
        while not self._closing.wait(min(1.0, self._hang_s / 4)):
            now = time.monotonic()
            for writer in self._writers:
                waiting_since_s = writer.waiting_since()
                if (
                    waiting_since_s is not None
                    and now - waiting_since_s > self._hang_s
                    and not writer.buffer.closed
                ):
                    writer.error = writer.error or "the disk hangs"
                    writer.report_error(writer.error)
                    writer.failed = True
                    writer.buffer.cause = GapCause.DISK_FAILED
                    self.abandon(writer)


def _may_answer_later(writer: DiskWriter) -> bool:
    """Whether the disk may become ready: it has not answered yet, or is not mounted."""
    return not writer.start_finished.is_set() or isinstance(writer.start_error, DiskMissing)
