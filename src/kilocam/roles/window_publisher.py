"""Publishes every window of footage on the queue, so that it is analysed.

While the queue works, a window is published soon after its key frame is stored. Windows are
collected for a moment, because a message costs more than its content. While the queue is down,
nothing is kept here. Once it is back, the missing windows are read from the stored footage, from
the watermark on. A window may be published twice, which analysis tolerates.
"""

import asyncio
import itertools
import json
import logging
import time
from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Protocol

from kilocam.bus import Bus, BusError, BusUnavailable
from kilocam.core import GopRef, GopRefs, now_us
from kilocam.core.status_file import StatusFile
from kilocam.record import NO_KEYS, LogPosition, LogStatus, RecordCipher, replay
from kilocam.roles.message_schemas import gop_subject, gops_message_id
from kilocam.roles.published_windows import trace_published, trace_when_published
from kilocam.roles.window_selector import SILENT_US, WindowSelector

_log = logging.getLogger(__name__)

MAX_WINDOW_AGE_US = 3_600_000_000
"""Older windows are not analysed any more, so they are not published either."""
_BATCH = 128
"""Windows published at once from stored footage. The queue accepts 512 unacknowledged messages, and
new windows need some of them."""
_MAX_UNACKNOWLEDGED = 20_000
"""Limits the memory if the watermark cannot move because a disk hangs: 40 s of 1000 cameras."""
_PAUSE_S = 0.01
"""Pause after each message: with 1000 cameras, 64 messages for 64 partitions every 0.6 s."""
_SELECTOR_LEAD_US = 3 * SILENT_US
"""So much earlier a replay begins, to choose the same streams as during recording."""
_SETTLE_S = 0.5
_WARN_AFTER_S = 5.0
_SEND_S = 10.0
_FLUSH_S = 10.0


@dataclass(frozen=True, slots=True)
class _Sent:
    """Published windows up to a position, not yet acknowledged."""

    upto: LogPosition
    windows: int
    messages: Sequence[asyncio.Future[int]]


class RecorderLog(Protocol):
    """The methods of `record.LogWriter` that the publisher uses."""

    def status(self) -> LogStatus:
        """The position up to which footage was accepted."""
        ...

    def flush(self, timeout_s: float = ...) -> bool:
        """Wait until all accepted footage can be read; returns False after a timeout."""
        ...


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
        self._paths = paths
        self._file = file
        self._recorder = recorder
        self._mark = LogPosition(recorder=recorder, sequence=0)
        self._saved = self._mark
        self._collected: list[tuple[GopRef, LogPosition]] = []
        self._waiting = asyncio.Event()
        self._sent: deque[_Sent] = deque()
        self._unacknowledged = 0
        self._behind = True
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
        """Whether windows must be read from stored footage."""
        return self._behind

    def announce(self, ref: GopRef, position: LogPosition) -> None:
        """Publish a window soon; while behind, it is read from stored footage later."""
        selected = self.selector.select(ref)
        if self._behind or not selected:
            return
        if self._unacknowledged >= _MAX_UNACKNOWLEDGED:
            self._fall_behind("the queue or the disk does not respond")
            return
        self._unacknowledged += len(selected)
        for each in selected:
            self._collected.append((each, position))
        self._waiting.set()

    async def run(self, log: RecorderLog) -> None:
        """Publish windows, update the watermark, and catch up when behind, until cancelled."""
        self._mark = self._saved = await asyncio.to_thread(self._load)
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self._publish_on())
            tasks.create_task(self._settle_on(log))

    async def _publish_on(self) -> None:
        while True:
            await self._waiting.wait()
            await asyncio.sleep(self._publish() * _PAUSE_S)

    def _publish(self) -> int:
        """Send a message for each tenant and partition; returns the number of messages."""
        collected, self._collected = self._collected, []
        self._waiting.clear()
        if not collected:
            return 0
        together = _by_subject(ref for ref, _ in collected)
        try:
            sent = [
                self._bus.publish(subject, GopRefs(refs=refs), id=gops_message_id(refs))
                for subject, refs in together.items()
            ]
        except Exception as error:  # noqa: BLE001 - edge of a task: recording needs no queue
            if not isinstance(error, BusError):
                self._log_problem(f"new footage is analysed later: {error!r}")
            self._behind = True  # earlier messages may still be acknowledged
            self._unacknowledged -= len(collected)
            return 0
        self._sent.append(_Sent(max(at for _, at in collected), len(collected), sent))
        trace_when_published(together.values(), sent)
        return len(sent)

    async def _settle_on(self, log: RecorderLog) -> None:
        while True:
            try:
                self._settle()
                if self._behind:
                    await self._catch_up(log)
                await self._save()
            except Exception as error:  # noqa: BLE001 - edge of a task: recording needs no queue
                # Otherwise newer windows would move the watermark past those not yet published.
                self._fall_behind(str(error) or repr(error))
            await asyncio.sleep(_SETTLE_S)

    def _settle(self) -> None:
        """Move the watermark up to the first window that is not acknowledged."""
        while self._sent and all(each.done() for each in self._sent[0].messages):
            sent = self._sent.popleft()
            failed = [each for each in sent.messages if each.cancelled() or each.exception()]
            if failed:
                self._fall_behind("cancelled" if failed[0].cancelled() else failed[0].exception())
                return
            self._mark = max(self._mark, sent.upto)
            self.announced += sent.windows
            self._unacknowledged -= sent.windows

    def _fall_behind(self, why: object) -> None:
        """Forget all unacknowledged windows; they are read from stored footage later."""
        self._log_problem(f"new footage is analysed later: {why}")
        self._behind = True
        self._sent.clear()
        self._collected.clear()
        self._unacknowledged = 0

    async def _catch_up(self, log: RecorderLog) -> None:
        await self._bus.wait_connected(_SEND_S)
        await self._replay(log, log.status().accepted)
        # From here on new windows are published directly. Those that were stored during the first
        # pass are published by a second one, which ends exactly where the direct ones begin.
        self._behind = False
        await self._replay(log, log.status().accepted)
        if self._problem:
            self._log_problem("")
            _log.info("the queue works again, and new footage is analysed at once")

    async def _replay(self, log: RecorderLog, upto: int) -> None:
        """Publish the windows between the watermark and `upto`.

        Several threads write accepted footage a moment later. The watermark must not pass footage
        that cannot be read yet.
        """
        if not await asyncio.to_thread(log.flush, _FLUSH_S):
            raise BusUnavailable("the disk does not respond")
        # Sequence numbers are wall times in microseconds, or greater (I9).
        start = max(self._mark.sequence, now_us() - MAX_WINDOW_AGE_US)
        position = LogPosition(recorder=self._recorder, sequence=start - _SELECTOR_LEAD_US)
        found = _selected(replay(self._paths, position, self._cipher), start)
        wanted = itertools.takewhile(lambda item: item[1].sequence <= upto, found)
        while batch := await asyncio.to_thread(lambda: list(itertools.islice(wanted, _BATCH))):
            await self._send(batch)
            self._mark = max(self._mark, batch[-1][1])
            await self._save()
        self._mark = max(self._mark, LogPosition(recorder=self._recorder, sequence=upto))

    async def _send(self, batch: Sequence[tuple[GopRef, LogPosition]]) -> None:
        oldest = now_us() - MAX_WINDOW_AGE_US
        together = _by_subject(ref for ref, _ in batch if ref.start_us >= oldest)
        sending = [
            self._bus.send(
                subject, GopRefs(refs=refs), id=gops_message_id(refs), deadline_s=_SEND_S
            )
            for subject, refs in together.items()
        ]
        for outcome in await asyncio.gather(*sending, return_exceptions=True):
            if isinstance(outcome, BaseException):
                raise outcome
        trace_published(together.values(), replayed=True)
        self.announced += sum(map(len, together.values()))

    def _log_problem(self, problem: str) -> None:
        """Log each problem once if it lasts: at a stop the queue ends before this process."""
        now = time.monotonic()
        if not self._problem:
            self._problem_since = now
        self._problem = problem
        if not problem:
            self._logged = ""
        elif now - self._problem_since >= _WARN_AFTER_S and problem != self._logged:
            self._logged = problem
            _log.warning("%s", problem)

    def _load(self) -> LogPosition:
        try:
            sequence = int(json.loads(self._file.read_text())["sequence"])
        except (OSError, ValueError, KeyError, TypeError):
            sequence = 0  # windows of the last hour are published again
        return LogPosition(recorder=self._recorder, sequence=sequence)

    async def _save(self) -> None:
        if self._mark != self._saved:
            mark = self._mark
            try:
                await asyncio.to_thread(self._write, mark)
                self._saved, self._save_error = mark, ""
            except OSError as error:
                if self._save_error != (text := error.strerror or str(error)):
                    _log.warning("%s: windows may be analysed twice: %s", self._file, text)
                self._save_error = text

    def _write(self, mark: LogPosition) -> None:
        StatusFile(self._file).write(json.dumps({"sequence": mark.sequence}))


def _selected(
    found: Iterable[tuple[GopRef, LogPosition]], after: int
) -> Iterator[tuple[GopRef, LogPosition]]:
    """The windows to publish of those after a sequence number."""
    selector = WindowSelector()
    for ref, position in found:
        for each in selector.select(ref):
            if position.sequence > after:
                yield each, position


def _by_subject(refs: Iterable[GopRef]) -> dict[str, tuple[GopRef, ...]]:
    """Group windows by subject, in their order."""
    together: dict[str, list[GopRef]] = {}
    for ref in refs:
        together.setdefault(gop_subject(ref), []).append(ref)
    return {subject: tuple(each) for subject, each in together.items()}
