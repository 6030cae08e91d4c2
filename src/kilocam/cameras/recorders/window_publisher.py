"""Publishes every window of footage on the queue, so that it is analysed.

A window is published as soon as its first piece can be read. Windows are collected for a moment and
sent together, because a message costs more than its content. While the queue is slow or down, they
wait in memory.

The watermark is the position in the log up to which all windows are published; it is kept in a
file. Windows that do not fit into memory, or that an earlier process did not publish, are read from
the stored footage after the watermark (a replay). New windows do not wait for a replay. A window
may be published twice, which analysis tolerates.
"""

import asyncio
import itertools
import json
import logging
import sys
import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import lru_cache
from pathlib import Path

from kilocam.cameras.recorders.window_selector import SILENT_US, WindowSelector
from kilocam.core import HOUR_US, PARTITIONS, CameraKey, GopRef, GopRefs, group_values, now_us
from kilocam.core.bus import Bus, BusError, BusUnavailable
from kilocam.core.failures import task_failure
from kilocam.core.status_file import StatusFile
from kilocam.core.tracing import begin_window_trace, is_tracing
from kilocam.recording.log import NO_KEYS, LogPosition, LogWriter, RecordCipher, replay

_log = logging.getLogger(__name__)

MAX_WINDOW_AGE_US = HOUR_US
"""Older windows are not analysed any more, so they are not published either."""
_BATCH = 2_000
"""The most windows that are published at once. They fit into one message of 1 MiB."""
_MAX_COLLECTED = 60_000
"""The most windows that wait in memory for the queue: a minute of 2000 cameras, in 20 MB."""
_PAUSE_S = 0.01
"""The usual pause for each message, in which more windows are collected. With 1000 cameras, a
message for each of the 64 partitions then goes out every 0.6 s."""
_SHORT_PAUSE_S = 0.005
"""The pause for each message while windows arrive more slowly than `_FEW_WINDOWS_PER_S`."""
_FEW_WINDOWS_PER_S = 300
"""The rate of windows of 600 cameras. Below it, a short delay matters more than few messages."""
_LONG_PAUSE_S = 0.015
"""The pause for each message while windows arrive faster than `_MANY_WINDOWS_PER_S`."""
_MANY_WINDOWS_PER_S = 800
"""The rate of windows of 1600 cameras. Above it, fewer and larger messages save CPU time."""
_SELECTOR_LEAD_US = 3 * SILENT_US
"""A replay starts reading this long before its first window. Its `WindowSelector` then chooses
between main and sub stream as it did during recording."""
_WRITE_POLL_S = 0.01
"""The interval at which the publisher checks whether a window's first piece is on disk."""
_MAX_WRITE_POLLS = 25
"""After this number of checks windows are published anyway: a slow disk must not hold up others."""
_SETTLE_S = 0.5
"""While the publisher is behind, it tries to catch up and saves the watermark at this interval."""
_CALM_SETTLES = 4
"""While the publisher is not behind, it saves the watermark every `_SETTLE_S` times this."""
_WARN_AFTER_S = 5.0
"""A problem with the queue is logged once it has lasted this long."""
_SEND_S = 10.0
_FLUSH_S = 10.0
_RETRY_DISKS_S = 30.0
_CACHED_SUBJECTS = 16_384

_BySubject = Mapping[str, tuple[GopRef, ...]]


@dataclass(frozen=True, slots=True)
class _UnreadWindows:
    """Disks that a replay could not read, and the range of sequence numbers that it lacks."""

    paths: frozenset[Path]
    after: int
    upto: int


class WindowPublisher:
    """A `GopSink` that publishes on the queue; `announce` never blocks and never raises.

    Args:
        bus: The queue, connected or not.
        recorder: Name of the recorder.
        paths: Folders with its footage.
        file: Stores the watermark.
        cipher: Decrypts the sessions of stored footage.
    """

    def __init__(
        self,
        bus: Bus,
        recorder: str,
        paths: Sequence[Path],
        file: Path,
        cipher: RecordCipher = NO_KEYS,
    ) -> None:
        self._cipher = cipher
        self._bus = bus
        self.paths = paths
        self._file = file
        self._recorder = recorder
        self._mark = LogPosition(recorder=recorder, sequence=0)
        self._saved = self._mark
        self._acknowledged = self._mark
        """The position in the log up to which the queue has stored all collected windows."""
        self._collected: list[tuple[GopRef, LogPosition]] = []
        self._subjects: set[str] = set()
        self._waiting = asyncio.Event()
        self._is_collecting = False
        self._missing_upto: int | None = None
        """Windows between the watermark and this sequence number need a replay. None: no window
        does."""
        self._unread: _UnreadWindows | None = None
        self._retry_disks_s = 0.0
        self._is_repeating = False
        """The queue has failed, and messages are being sent again."""
        self._problem = ""
        self._problem_since = 0.0
        self._logged = ""
        self._save_error = ""
        """Why the watermark cannot be written."""
        self.selector = WindowSelector()
        self.announced = 0
        """Number of windows that the queue has acknowledged."""

    @property
    def behind(self) -> bool:
        """Whether windows wait for the queue, in memory or in stored footage."""
        return self._is_repeating or self._has_missing

    @property
    def _has_missing(self) -> bool:
        return not self._is_collecting or self._missing_upto is not None

    @property
    def _recorder_count(self) -> float:
        """Estimate the number of recorders from the share of the partitions that this one uses."""
        return max(1.0, PARTITIONS / (len(self._subjects) or PARTITIONS))

    def announce(self, ref: GopRef, position: LogPosition) -> None:
        """Publish a window soon; if too many wait, it is read from stored footage later."""
        selected = self.selector.select(ref)
        if not self._is_collecting or not selected:
            return
        if len(self._collected) >= _MAX_COLLECTED:
            self._fall_behind("the queue does not respond")
            return
        for each in selected:
            self._collected.append((each, position))
        self._waiting.set()

    async def run(self, log: LogWriter) -> None:
        """Publish windows, update the watermark, and catch up when behind, until cancelled."""
        self._start_collecting(log)
        self._mark = self._saved = await asyncio.to_thread(self._load)
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self._publish_on(log))
            tasks.create_task(self._settle_on(log))

    def _start_collecting(self, log: LogWriter) -> None:
        self._is_collecting, self._missing_upto = True, log.status().accepted

    def _fall_behind(self, why: object) -> None:
        """Forget all collected windows; they are read from stored footage later."""
        self._log_problem(f"new footage is analysed later: {why}")
        self._is_collecting = False
        self._collected.clear()

    async def _publish_on(self, log: LogWriter) -> None:
        """Publish collected windows in rounds.

        A round begins only after the last one has ended, so a slow queue gets fewer and larger
        messages.
        """
        clock = asyncio.get_running_loop().time
        started_s = clock()
        while True:
            await self._waiting.wait()
            self._waiting.clear()
            pause_s = _pause_s(len(self._collected) * self._recorder_count, clock() - started_s)
            started_s, pauses = clock(), 0.0
            try:
                while self._collected and (not pauses or len(self._collected) >= _BATCH):
                    pauses = await self._publish_collected(log)
            except Exception as error:  # noqa: BLE001 - edge of a task: recording needs no queue
                self._fall_behind(str(error) or repr(error))
            if self._collected:
                self._waiting.set()
            await asyncio.sleep(started_s + pauses * pause_s - clock())

    async def _publish_collected(self, log: LogWriter) -> float:
        """Publish a batch, in one message for each tenant and partition.

        Returns how many pauses (`_pause_s`) must pass before the next round.
        """
        batch, self._collected = self._collected[:_BATCH], self._collected[_BATCH:]
        # Several windows may have one position, so a part of them does not move the watermark.
        upto = self._acknowledged if self._collected else max(at for _, at in batch)
        together = _by_subject(ref for ref, _ in batch)
        for _ in range(_MAX_WRITE_POLLS):
            if log.is_readable(batch[-1][1]):
                break
            await asyncio.sleep(_WRITE_POLL_S)
        if unstored := await self._publish(together):
            await self._repeat(unstored)
        _trace_published(together.values(), replayed=False)
        self._acknowledged = upto
        self.announced += len(batch)
        # Recorders that share the partitions together send as many messages as a single one.
        self._subjects.update(together)
        return min(len(batch), len(together) * self._recorder_count)

    async def _publish(self, together: _BySubject) -> _BySubject:
        """Send each message once; returns those that the queue has not acknowledged."""
        sent: dict[str, asyncio.Future[int]] = {}
        with suppress(BusError):
            for subject, refs in together.items():
                sent[subject] = self._bus.publish(
                    subject, GopRefs(refs=refs), id=gops_message_id(refs)
                )
        if sent:
            await asyncio.wait(sent.values())
        stored = {name for name, ack in sent.items() if not (ack.cancelled() or ack.exception())}
        return {subject: refs for subject, refs in together.items() if subject not in stored}

    async def _repeat(self, together: _BySubject) -> None:
        """Send messages until the queue has stored them."""
        self._is_repeating = True
        try:
            while True:
                try:
                    return await self._send(together)
                except BusUnavailable as error:
                    self._log_problem(f"new footage is analysed later: {error}")
                await asyncio.sleep(_SETTLE_S)
        finally:
            self._is_repeating = False

    async def _settle_on(self, log: LogWriter) -> None:
        """Replay missed windows and save the watermark, at intervals and without end."""
        while True:
            try:
                await self._catch_up(log)
            except Exception as error:  # noqa: BLE001 - edge of a task: recording needs no queue
                self._log_problem(f"new footage is analysed later: {str(error) or repr(error)}")
            if not self._has_missing:
                self._mark = max(self._mark, self._acknowledged)
            if self._problem and not self.behind:
                self._log_problem("")
                _log.info("the queue works again, and new footage is analysed at once")
            await self._save()
            await asyncio.sleep(_SETTLE_S * (1 if self.behind else _CALM_SETTLES))

    async def _catch_up(self, log: LogWriter) -> None:
        if not self._is_collecting and not self._is_repeating:
            self._start_collecting(log)
        if self._missing_upto is not None:
            await self._bus.wait_connected(_SEND_S)
            await self._replay(log, self._mark.sequence, self._missing_upto)
            self._missing_upto = None
        if self._unread is not None and time.monotonic() >= self._retry_disks_s:
            self._retry_disks_s = time.monotonic() + _RETRY_DISKS_S
            await self._retry_disks(log, self._unread)

    async def _retry_disks(self, log: LogWriter, unread: _UnreadWindows) -> None:
        """Publish the windows again once one of the disks can be read, unless they are too old."""
        oldest = now_us() - MAX_WINDOW_AGE_US
        if unread.upto < oldest:
            self._unread = None
            return
        position = LogPosition(recorder=self._recorder, sequence=max(unread.after, oldest))
        failed = await asyncio.to_thread(_unreadable, unread.paths, position, self._cipher)
        if failed != unread.paths:
            # All disks are read, because the two streams of a camera may be on different ones.
            await self._replay(log, unread.after, unread.upto, is_retry=True)

    async def _replay(
        self, log: LogWriter, after: int, upto: int, *, is_retry: bool = False
    ) -> None:
        """Read the windows between two sequence numbers from stored footage, and publish them.

        The log is flushed first, because its threads write footage a moment after accepting it. The
        watermark must not pass footage that cannot be read yet.
        """
        if not await asyncio.to_thread(log.flush, _FLUSH_S):
            raise BusUnavailable("the disk does not respond")
        # Sequence numbers are wall times in microseconds, or greater (I9).
        start = max(after, now_us() - MAX_WINDOW_AGE_US)
        position = LogPosition(recorder=self._recorder, sequence=start - _SELECTOR_LEAD_US)
        failed: set[Path] = set()
        found = _selected(replay(self.paths, position, self._cipher, unreadable=failed), start)
        wanted = itertools.takewhile(lambda item: item[1].sequence <= upto, found)
        while batch := await asyncio.to_thread(lambda: list(itertools.islice(wanted, _BATCH))):
            oldest_us = now_us() - MAX_WINDOW_AGE_US
            together = _by_subject(ref for ref, _ in batch if ref.start_us >= oldest_us)
            await self._send(together)
            _trace_published(together.values(), replayed=True)
            self.announced += sum(map(len, together.values()))
            self._note_unread(failed, start, upto)
            self._mark = max(self._mark, batch[-1][1])
            await self._save()
        if is_retry:
            self._unread = None
        self._note_unread(failed, start, upto)
        self._mark = max(self._mark, LogPosition(recorder=self._recorder, sequence=upto))

    def _note_unread(self, paths: set[Path], after: int, upto: int) -> None:
        if not paths:
            return
        known = self._unread or _UnreadWindows(frozenset(), after, upto)
        for path in paths - known.paths:
            _log.warning("storage path %s: its footage is analysed when it can be read", path)
        after, upto = min(known.after, after), max(known.upto, upto)
        self._unread = _UnreadWindows(known.paths | paths, after, upto)

    async def _send(self, together: _BySubject) -> None:
        sending = [
            self._bus.send(
                subject, GopRefs(refs=refs), id=gops_message_id(refs), deadline_s=_SEND_S
            )
            for subject, refs in together.items()
        ]
        for outcome in await asyncio.gather(*sending, return_exceptions=True):
            if isinstance(outcome, BaseException):
                raise outcome

    def _log_problem(self, problem: str) -> None:
        """Show a problem in Health, and log it once it has lasted `_WARN_AFTER_S`.

        Short problems are normal: when Kilocam stops, the queue ends before this process. An empty
        text clears the problem.
        """
        now = time.monotonic()
        if not self._problem:
            self._problem_since = now
        self._problem = problem
        task_failure("handing footage to the analysis", "analysis").update(problem)
        if not problem:
            self._logged = ""
        elif now - self._problem_since >= _WARN_AFTER_S and problem != self._logged:
            self._logged = problem
            _log.warning("%s", problem)

    def _load(self) -> LogPosition:
        try:
            sequence = int(json.loads(self._file.read_text())["sequence"])
        except OSError, ValueError, KeyError, TypeError:
            sequence = 0  # windows of the last hour are published again
        return LogPosition(recorder=self._recorder, sequence=sequence)

    async def _save(self) -> None:
        mark = self._mark
        if self._unread is not None:  # the next process must read them, too
            mark = min(mark, LogPosition(recorder=self._recorder, sequence=self._unread.after))
        if mark != self._saved:
            try:
                await asyncio.to_thread(self._write, mark)
                self._saved, self._save_error = mark, ""
            except OSError as error:
                if self._save_error != (text := error.strerror or str(error)):
                    _log.warning("%s: windows may be analysed twice: %s", self._file, text)
                self._save_error = text
            task_failure(f"writing {self._file.name}", "disks").update(self._save_error)

    def _write(self, mark: LogPosition) -> None:
        StatusFile(self._file).write(json.dumps({"sequence": mark.sequence}))


def _pause_s(windows: float, collected_s: float) -> float:
    """Choose the pause for each message, by the rate at which windows have arrived."""
    if windows < collected_s * _FEW_WINDOWS_PER_S:
        return _SHORT_PAUSE_S
    return _LONG_PAUSE_S if windows > collected_s * _MANY_WINDOWS_PER_S else _PAUSE_S


def _unreadable(paths: Iterable[Path], position: LogPosition, cipher: RecordCipher) -> set[Path]:
    """The paths whose windows after a position cannot all be read."""
    failed: set[Path] = set()
    for path in paths:
        with suppress(OSError):  # the path is in `failed`
            for _ in replay([path], position, cipher, unreadable=failed):
                if path in failed:
                    break
    return failed


def _selected(
    found: Iterable[tuple[GopRef, LogPosition]], after: int
) -> Iterator[tuple[GopRef, LogPosition]]:
    """Filter replayed windows: keep those after a sequence number, of the stream to analyse."""
    selector = WindowSelector()
    for ref, position in found:
        for each in selector.select(ref):
            if position.sequence > after:
                yield each, position


def _by_subject(refs: Iterable[GopRef]) -> dict[str, tuple[GopRef, ...]]:
    """Group windows by subject, in their order."""
    together = group_values((gop_subject(ref), ref) for ref in refs)
    return {subject: tuple(each) for subject, each in together.items()}


def gop_subject(ref: GopRef) -> str:
    """The subject of a window: `gops.<partition>.<tenant>`."""
    return _camera_subject(ref.tenant, ref.camera)


@lru_cache(_CACHED_SUBJECTS)
def _camera_subject(tenant: str, camera: str) -> str:
    return sys.intern(f"gops.{CameraKey(tenant, camera).partition}.{tenant}")


def gops_message_id(refs: Sequence[GopRef]) -> str:
    """The message id of some windows; the queue ignores a second message with the same id."""
    first = refs[0]
    onset = "/onset" if first.onset else ""
    return f"{first.tenant}/{first.camera}/{first.epoch}/{first.start_us}{onset}+{len(refs)}"


def _trace_published(messages: Iterable[Sequence[GopRef]], *, replayed: bool) -> None:
    """Begin the trace of each published window; `replayed` ones came from stored footage."""
    for refs in messages if is_tracing() else ():
        for ref in refs:
            begin_window_trace(ref, {"kilocam.codec": ref.codec, "kilocam.replayed": replayed})
