"""The log writer: accepts pieces and gaps of cameras and passes them to the disk writers.

`write/disk_writer_pool.py` chooses the disk of a camera, `write/disk_writer.py` writes to it.
"""

import logging
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from pathlib import Path

from kilocam.core import (
    CameraKey,
    CameraSession,
    Clock,
    ConfigError,
    Gap,
    GapCause,
    Piece,
    SystemClock,
)
from kilocam.core.types.footage import NOT_STORED
from kilocam.recording.log.disk import Disk
from kilocam.recording.log.disk_identity import DiskIdentities
from kilocam.recording.log.file_names import check_recorder, unusable_path_error
from kilocam.recording.log.format import PackedSession
from kilocam.recording.log.gop_tracker import GopSink, GopTracker, LogPosition
from kilocam.recording.log.maintain.retention import Retention
from kilocam.recording.log.maintain.retention_clock import BootTimeClock
from kilocam.recording.log.options import LogOptions
from kilocam.recording.log.unsealed_files import (
    DiskStatus,
    LogStatus,
    UnsealedFile,
    UnsealedFileList,
)
from kilocam.recording.log.write.disk_writer import DiskWriter
from kilocam.recording.log.write.disk_writer_pool import DiskWriterPool
from kilocam.recording.log.write.recovery import RecoveryResult
from kilocam.recording.log.write.write_buffer import (
    BufferedCamera,
    PendingRecord,
)
from kilocam.recording.types.sub_streams import (
    ANALYSIS_KEEP_US,
    camera_of,
    is_sub_stream,
    sub_stream_key,
)

MAX_RETENTION_CLASSES = 8
"""Maximum number of different retention times in use. Each needs its own active file on each
disk."""
_log = logging.getLogger(__name__)


PieceCallback = Callable[[CameraSession, Piece], None]


class CameraWriterState(BufferedCamera):
    """The state of one camera. Only the thread of the event loop changes it."""

    __slots__ = (
        "begun_us",
        "callbacks",
        "disk_writer",
        "gop_tracker",
        "last_us",
        "restart_gap_written",
        "session",
    )

    def __init__(self, key: CameraKey, writer: DiskWriter, keep_us: int, epoch: int) -> None:
        super().__init__(key, keep_us, epoch)
        self.disk_writer = writer
        self.session: PackedSession | None = None
        self.restart_gap_written = False
        """The gap since the previous run was written, or there was none."""
        self.begun_us: int | None = None
        """When this run's footage of the camera began. It is set only while the end of the previous
        run's footage is unknown, so that the gap between them can be stored later."""
        self.last_us: int | None = None
        """End of the newest accepted footage or gap."""
        self.callbacks: tuple[PieceCallback, ...] = ()
        self.gop_tracker: GopTracker | None = None


class LogWriter:
    """Stores pieces and gaps of cameras; implements `PieceSink` of ingest.

    `open_session`, `append`, `gap`, `set_keep`, `account`, `tap` and `untap` never block and must
    be called from one thread. The other methods can be called from any thread.
    """

    def __init__(
        self,
        paths: Sequence[Path],
        recorder: str,
        options: LogOptions | None = None,
        *,
        gops: GopSink | None = None,
        died: GapCause = GapCause.RECORDER_DIED,
        clock: Clock | None = None,
        disk: Disk | None = None,
        marks: DiskIdentities | None = None,
    ) -> None:
        """Prepare a writer; disks are not touched before `start`.

        Args:
            paths: storage paths, one for each disk.
            recorder: name of the recorder, part of each file name.
            options: limits and intervals.
            gops: receives each window when it begins.
            died: cause of the gap since the previous run, if that run did not stop cleanly.
            clock: wall clock and monotonic clock.
            disk: file operations.
            marks: recognises disks that are not mounted.
        """
        self.recorder = check_recorder(recorder)
        self.epoch = 0
        self._paths = [Path(path) for path in paths]
        self._options = options or LogOptions()
        self._gop_sink = gops
        self._crash_cause = died
        self._clock = clock or SystemClock()
        self._disk = disk or Disk()
        self._disk_identities = marks
        self._disk_writers = DiskWriterPool(self._options.hang_us / 1e6)
        self._cameras: dict[tuple[str, str], CameraWriterState] = {}
        self._camera_count = 0
        """Number of cameras; their sub streams are not counted."""
        self._classes = {self._options.keep_us}
        self._retentions: dict[CameraKey, int] = {}
        self._recorded_sub_streams: set[CameraKey] = set()
        self._recorded_elsewhere: set[CameraKey] = set()
        self._sequence = self._first_sequence = 0
        self._recovered = RecoveryResult()
        self._late_recoveries: list[RecoveryResult] = []
        """Recovery results of disks that became ready after the start, until `append` merges
        them."""
        age_clock = clock or BootTimeClock()
        self.retention = Retention(
            self._paths, self._options, self._disk, age_clock, usable=self._is_ready
        )
        """Deletes old files; any thread can read its `usage` and `now_us`."""

    # -- start and stop ----------------------------------------------------------------------

    def start(self) -> None:
        """Check the paths, recover their files and start writing. Blocks during the recovery.

        One path is enough to start. Paths that are slow or unusable join later (P9). If all disks
        are missing or hang, footage waits in memory for the first one that answers.

        Raises:
            ConfigError: no path can be used.
        """
        if not self._paths:
            raise ConfigError("storage.path is empty; name at least one directory")
        now = self._clock.wall_us()
        writers = [self._make_disk_writer(path) for path in self._paths]
        ready, awaited = self._disk_writers.prepare(writers)
        for writer in ready:
            assert writer.recovered is not None
            self._recovered.merge(writer.recovered)
        self._sequence = max(now, self._recovered.sequence + 1)
        self.epoch = max(now, self._recovered.epoch + 1)
        self._first_sequence = self._sequence
        for writer in writers:
            writer.start_writing(
                self.epoch, self._sequence, ready=writer in ready, wait_for_disk=writer is awaited
            )
            if writer not in ready:
                reason = unusable_path_error(writer.path, writer.start_error)
                _log.warning("%s; recording starts without it", reason)
        self._disk_writers.start_watching(writers)
        self.retention.start()

    def prepare_disk(self, path: Path) -> DiskWriter:
        """Prepare a further storage path for `add_disk`. Blocks as long as a disk may hang."""
        writer = self._make_disk_writer(path)
        writer.prepare()
        writer.start_finished.wait(self._options.hang_us / 1e6)
        return writer

    def add_disk(self, writer: DiskWriter) -> None:
        """Start writing to a prepared disk, and move its share of the cameras to it.

        Call it from the thread that calls `append`.
        """
        writer.start_writing(self.epoch, self._sequence, ready=writer.recovered is not None)
        self._disk_writers.add(writer)
        self.retention.add_path(writer.path)
        for state in self._cameras.values():
            if self._disk_writers.writer_for(state.key) is writer:
                state.disk_writer = writer
                writer.buffer.add_camera()

    def close(self) -> None:
        """Write all records and seal all files.

        A disk that hangs is given up after a time limit.
        """
        self._disk_writers.close(self.recorder, self._sequence)
        self.retention.stop()

    def _make_disk_writer(self, path: Path) -> DiskWriter:
        return DiskWriter(
            path,
            recorder=self.recorder,
            options=self._options,
            disk=self._disk,
            clock=self._clock,
            last_moments=self._last_moments,
            on_failure=self._disk_writers.abandon,
            on_disk_full=self.retention.request_space,
            on_late_recovery=self._late_recoveries.append,
            marks=self._disk_identities,
        )

    def _is_ready(self, path: Path) -> bool:
        """Whether retention may delete here: not in the mount point of a missing disk."""
        return any(writer.path == path and writer.ready for writer in self._disk_writers)

    # -- what ingest calls -------------------------------------------------------------------

    def open_session(self, session: CameraSession) -> None:
        """Start a session of a camera; its pieces follow."""
        state = self._camera_state(session.tenant, session.camera)
        state.session = PackedSession(session)
        state.keep_us = self._retention_class(state.key)
        state.disk_writer = self._disk_writers.writer_for(state.key)

    def append(self, piece: Piece) -> None:
        """Store a piece of the camera's current session.

        Raises:
            ValueError: this session was not opened.
        """
        # Unpacked at once: this runs for each piece.
        tenant, camera, number, wall_us, duration_us = piece[:5]
        state = self._cameras.get((tenant, camera))
        packed = None if state is None else state.session
        if state is None or packed is None or packed.session.session != number:
            raise ValueError(
                f"camera {tenant}/{camera}: session {number} is not open; call open_session first"
            )
        if self._late_recoveries:
            self._merge_late_recoveries()
        if not state.restart_gap_written:
            self._write_restart_gap(state, wall_us)
        sequence = self._next_sequence()
        end = wall_us + duration_us
        if state.last_us is None or end > state.last_us:
            state.last_us = end
        self._push(state, PendingRecord(state, packed, sequence, piece))
        if self._gop_sink is not None:
            tracker = state.gop_tracker
            if tracker is None:
                tracker = state.gop_tracker = GopTracker()
            ref = tracker.feed(packed.session, piece, len(piece.payload))
            if ref is not None:
                self._gop_sink.announce(ref, LogPosition(recorder=self.recorder, sequence=sequence))
        for tap in state.callbacks:
            tap(packed.session, piece)

    def gap(self, tenant: str, camera: str, gap: Gap) -> None:
        """Store that no footage was received in a period, and the cause."""
        state = self._camera_state(tenant, camera)
        if not state.restart_gap_written:
            if gap.cause is GapCause.NOT_CONNECTED and state.key in self._recovered.last:
                # The camera has not reconnected since the restart, so the restart is the cause.
                self._write_restart_gap(state, gap.end_us, lasting=True)
                return
            self._write_restart_gap(state, gap.start_us)
        if gap.end_us > gap.start_us:
            self._push_gap(state, gap)

    def set_keep(self, key: CameraKey, keep_us: int) -> None:
        """Set the retention of a camera, from its next piece on."""
        self._retentions[key] = keep_us
        self._update_retention_class(key)
        self._update_retention_class(sub_stream_key(key))

    def set_sub_stream(self, key: CameraKey, *, is_recorded: bool) -> None:
        """Set whether a sub stream gets its camera's retention, or is kept only for analysis."""
        if is_recorded:
            self._recorded_sub_streams.add(key)
        else:
            self._recorded_sub_streams.discard(key)
        self._update_retention_class(sub_stream_key(key))

    def set_keeps(self, keeps: Mapping[CameraKey, int]) -> None:
        """Set the retention of all cameras, in microseconds, for stored footage as well.

        Before the first call no footage is deleted by age.
        """
        for key, keep_us in keeps.items():
            self.set_keep(key, keep_us)
        self.retention.set_retentions(keeps)

    def skip_restart_gaps(self, keys: Iterable[CameraKey]) -> None:
        """Store no gap since the previous run for cameras that other recorders have."""
        self._recorded_elsewhere.update(keys)

    def account(self, key: CameraKey, until_us: int) -> None:
        """Store the gap since the previous run up to `until_us`; later calls extend it."""
        if key in self._recovered.last:
            self._write_restart_gap(
                self._camera_state(key.tenant, key.camera), until_us, lasting=True
            )

    def tap(self, key: CameraKey, callback: PieceCallback) -> CameraSession | None:
        """Call `callback` with each new piece of a camera; returns the current session."""
        state = self._camera_state(key.tenant, key.camera)
        state.callbacks = (*state.callbacks, callback)
        return state.session.session if state.session else None

    def untap(self, key: CameraKey, callback: PieceCallback) -> None:
        """Stop calling a callback that `tap` has added."""
        state = self._camera_state(key.tenant, key.camera)
        state.callbacks = tuple(tap for tap in state.callbacks if tap != callback)

    # -- state, for any thread ---------------------------------------------------------------

    def durable(self) -> int:
        """Sequence number up to which all accepted records are on stable storage."""
        return self._disk_writers.durable()

    def is_readable(self, position: LogPosition) -> bool:
        """Whether readers find the records up to a position, except those of a failing disk."""
        return self._disk_writers.is_written(position.sequence)

    def flush(self, timeout_s: float = 10.0) -> bool:
        """Wait until all accepted records are durable; False after a timeout."""
        deadline = time.monotonic() + timeout_s
        target = self._sequence
        while self.durable() < target:
            if time.monotonic() > deadline:
                return False
            for writer in self._disk_writers:
                writer.write_now()
            time.sleep(0.005)
        return True

    def seal_soon(self) -> None:
        """Seal the active files within about a second, with all accepted records; never blocks."""
        for writer in self._disk_writers:
            writer.seal_soon()

    def where(self, key: CameraKey, from_us: int, to_us: int) -> UnsealedFileList:
        """Index entries of a camera in the unsealed files, with all of its sessions."""
        files = tuple(
            UnsealedFile(
                path=file.path,
                epoch=file.epoch,
                entries=tuple(file.index.entries_between(key, from_us, to_us)),
            )
            for file in self._disk_writers.files()
        )
        return UnsealedFileList(files=files)

    def camera_keys(self) -> list[CameraKey]:
        """The cameras that this writer knows."""
        return [CameraKey(*each) for each in self._cameras]

    def unsealed(self, key: CameraKey) -> int:
        """Number of index entries of a camera that `where` has to read."""
        return sum(file.index.count(key) for file in self._disk_writers.files())

    def trouble(self) -> str:
        """Current disk errors, for operators; empty if there are none."""
        failing = [writer for writer in self._disk_writers if writer.reported_error]
        return "; ".join(f"storage path {each.path}: {each.reported_error}" for each in failing)

    def stores(self) -> bool:
        """Whether at least one disk can store footage."""
        return any(not writer.reported_error for writer in self._disk_writers)

    def not_stored(self, key: CameraKey) -> str:
        """Why a camera's new footage is not on a disk, for its viewers; empty if it is."""
        state = self._cameras.get((key.tenant, key.camera))
        reason = state.disk_writer.reported_error.partition(";")[0] if state else ""
        return f"{NOT_STORED}: {reason}" if reason else ""

    def status(self) -> LogStatus:
        """The writer's state."""
        return LogStatus(
            recorder=self.recorder,
            epoch=self.epoch,
            cameras=self._camera_count,
            accepted=self._sequence,
            durable=self.durable(),
            disks=tuple(
                DiskStatus(
                    path=str(writer.path),
                    error=writer.error,
                    ring_bytes=writer.buffer.bytes,
                    dropped=writer.buffer.dropped,
                    stored_bytes=writer.stored_bytes,
                )
                for writer in self._disk_writers
            ),
        )

    # -- cameras, sequence numbers, gaps -----------------------------------------------------

    def _camera_state(self, tenant: str, camera: str) -> CameraWriterState:
        state = self._cameras.get((tenant, camera))
        if state is None:
            key = CameraKey(tenant, camera)
            state = CameraWriterState(
                key, self._disk_writers.writer_for(key), self._retention_class(key), self.epoch
            )
            self._cameras[tenant, camera] = state
            state.disk_writer.buffer.add_camera()
            self._camera_count += not is_sub_stream(key)
        return state

    def _next_sequence(self) -> int:
        """The next record's sequence number: the wall time in µs, but always growing (I9)."""
        now = self._clock.wall_us()
        self._sequence = sequence = now if now > self._sequence else self._sequence + 1
        return sequence

    def _push(self, state: CameraWriterState, record: PendingRecord) -> None:
        while not state.disk_writer.buffer.push(record):
            state.disk_writer = self._disk_writers.writer_for(state.key)

    def _push_gap(self, state: CameraWriterState, gap: Gap) -> None:
        if state.last_us is None or gap.end_us > state.last_us:
            state.last_us = gap.end_us
        self._push(state, PendingRecord(state, state.session, self._next_sequence(), gap))

    def _write_restart_gap(
        self, state: CameraWriterState, until_us: int, *, lasting: bool = False
    ) -> None:
        """Store the gap between two runs (P5); with `lasting`, later calls extend it."""
        state.restart_gap_written = not lasting
        last = self._recovered.last.pop(state.key, None)
        state.begun_us = until_us if last is None and not lasting else None
        if last is None:
            return
        if until_us > last and camera_of(state.key) not in self._recorded_elsewhere:
            stopped = self._recovered.stopped
            cause = GapCause.RECORDER_STOPPED if stopped else self._crash_cause
            self._push_gap(state, Gap(start_us=last, end_us=until_us, cause=cause))
        if lasting:
            self._recovered.last[state.key] = max(last, until_us)

    def _merge_late_recoveries(self) -> None:
        """Store the gap since the previous run for cameras whose disk became ready late."""
        while self._late_recoveries:
            found = self._late_recoveries.pop()
            if found.sequence >= self._first_sequence:
                continue  # this disk was ready at the start
            self._recovered.merge(found)
            for state in self._cameras.values():
                if not state.restart_gap_written:
                    continue
                last = self._recovered.last.pop(state.key, None)
                if last is not None and state.begun_us is not None:
                    self._recovered.last[state.key] = last
                    self._write_restart_gap(state, state.begun_us)

    def _last_moments(self) -> dict[str, int]:
        """The last stored moment of each camera, for the first record of a file (I4)."""
        # Uses the time of retention: a clock that is days ahead must not drop silent cameras.
        horizon = self.retention.now_us - max(self._classes)
        known = dict(self._recovered.last)
        for state in list(self._cameras.values()):
            if state.stored_us is not None:
                known[state.key] = max(state.stored_us, known.get(state.key, 0))
        return {str(key): last for key, last in known.items() if last >= horizon}

    def _update_retention_class(self, key: CameraKey) -> None:
        if (state := self._cameras.get(key)) is not None:
            state.keep_us = self._retention_class(key)

    def _retention_class(self, key: CameraKey) -> int:
        """The retention time of the file into which a camera is written.

        It is the camera's own. If `MAX_RETENTION_CLASSES` others are in use, it is the next longer
        one of those.
        """
        if is_sub_stream(key) and (key := camera_of(key)) not in self._recorded_sub_streams:
            return ANALYSIS_KEEP_US
        retention_us = self._retentions.get(key, self._options.keep_us)
        if retention_us // 1_000_000 == ANALYSIS_KEEP_US // 1_000_000:
            retention_us += 1_000_000  # that name is for sub streams alone
        if retention_us in self._classes:
            return retention_us
        longer = [known for known in self._classes if known > retention_us]
        if len(self._classes) >= MAX_RETENTION_CLASSES:
            if longer:
                return min(longer)
            self._classes.discard(min(self._classes))
        self._classes.add(retention_us)
        return retention_us
