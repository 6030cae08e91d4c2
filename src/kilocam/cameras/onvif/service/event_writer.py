"""Stores the events of cameras' own detectors, and keeps them while the database is away."""

import asyncio
import logging
import os
from collections.abc import Awaitable, Callable, Iterable, Sequence
from contextlib import suppress
from pathlib import Path

from pydantic import TypeAdapter, ValidationError

from kilocam.core import KilocamError, RetryDelay, group_values
from kilocam.core.failures import LastingFailure
from kilocam.core.files import write_atomic
from kilocam.events.kinds.analysis_results import ResultRejected
from kilocam.events.kinds.reported_events import ReportedEvent

MAX_WAITING_COUNT = 50_000
"""Beyond this, new events are dropped and counted."""
_MAX_BATCH_COUNT = 200
_PAUSE_S = 0.1
"""Events that arrive in this time share a transaction."""
_SAVE_S = 15.0
_LOSS_SHOWN_S = 3600.0
_JOURNAL_EVERY_S = 0.5
_SPARE_LINE_COUNT = 1000

_log = logging.getLogger(__name__)


class CameraEventWriter:
    """A queue with the newest state of each event.

    Attributes:
        lost_count: events that found no room, or that the database refused.
    """

    def __init__(self, save: Callable[[Sequence[ReportedEvent]], Awaitable[None]]) -> None:
        self.lost_count = 0
        self._save = save
        self._waiting: dict[str, ReportedEvent] = {}
        self._wake = asyncio.Event()
        self._retry = RetryDelay(_log, "storing the cameras' detections", first_s=0.25, longest_s=2)

    @property
    def waiting_count(self) -> int:
        """Events that are not stored yet."""
        return len(self._waiting)

    @property
    def problem(self) -> str:
        """Why events wait; empty if they do not."""
        return self._retry.problem

    @property
    def waiting(self) -> list[ReportedEvent]:
        """Their newest states."""
        return list(self._waiting.values())

    def add(self, events: Iterable[ReportedEvent]) -> None:
        """Store these states soon."""
        for event in events:
            if len(self._waiting) < MAX_WAITING_COUNT or event.id in self._waiting:
                self._waiting[event.id] = event
                self._wake.set()
            else:
                self._note_loss(event, f"{MAX_WAITING_COUNT} others wait for the database")

    async def run(self) -> None:
        """Store events until cancelled."""

        async def step() -> None:
            if not self._waiting:
                self._wake.clear()
                await self._wake.wait()
            await self.flush()

        await self._retry.repeat(step, every_s=_PAUSE_S)

    async def flush(self) -> None:
        """Store all that waits; a tenant whose database is away does not hold up the others."""
        by_tenant = group_values((event.key.tenant, event) for event in self._waiting.values())
        failure: Exception | None = None
        for events in by_tenant.values():
            try:
                for at in range(0, len(events), _MAX_BATCH_COUNT):
                    await self._store(events[at : at + _MAX_BATCH_COUNT])
            except (KilocamError, TimeoutError) as error:
                failure = error
        if failure is not None:
            raise failure

    def _note_loss(self, event: ReportedEvent, cause: str) -> None:
        self.lost_count += 1
        tenant, camera = event.key
        failure = LastingFailure(
            "onvif_failing", "cameras", "detections", tenant=tenant, camera=camera, after_s=0
        )
        failure.report(f"a detection of the camera was not stored: {cause}", valid_s=_LOSS_SHOWN_S)

    async def _store(self, events: Sequence[ReportedEvent]) -> None:
        try:
            async with asyncio.timeout(_SAVE_S):
                await self._save(events)
        except ResultRejected as error:
            if len(events) > 1:
                for event in events:
                    await self._store([event])
                return
            self._note_loss(events[0], str(error))
            _log.warning("camera %s: a detection cannot be stored: %s", events[0].key, error)
        for event in events:
            if self._waiting.get(event.id) is event:
                del self._waiting[event.id]


class EventJournal:
    """A file with the events that wait in a writer, one state a line, for the next process.

    Events that are stored at once do not touch the disk. A state may be stored twice.
    """

    def __init__(self, file: Path, writer: CameraEventWriter) -> None:
        self._file = file
        self._writer = writer
        self._codec = TypeAdapter(ReportedEvent)
        self._written: set[ReportedEvent] | None = None
        """The states in the file; None if its content is unknown."""

    async def load(self) -> None:
        """Give the writer what an earlier process has left."""
        with suppress(FileNotFoundError):
            for line in (await asyncio.to_thread(self._file.read_bytes)).splitlines():
                with suppress(ValidationError):  # a crash has cut it off
                    self._writer.add([self._codec.validate_json(line)])

    async def run(self) -> None:
        """Keep the file current until cancelled."""
        retry = RetryDelay(_log, "saving detections that wait", first_s=1, longest_s=5)
        await retry.repeat(self.save, every_s=_JOURNAL_EVERY_S)

    async def save(self) -> None:
        """Make the file current; raises `OSError`."""
        waiting = self._writer.waiting
        if waiting or self._written != set():
            await asyncio.to_thread(self._write, waiting)

    def _write(self, waiting: Sequence[ReportedEvent]) -> None:
        written, self._written = self._written or set(), None
        if not waiting or len(written) > 2 * len(waiting) + _SPARE_LINE_COUNT:
            written = set()
        new = [each for each in waiting if each not in written]
        lines = b"".join(self._codec.dump_json(each) + b"\n" for each in new)
        if not waiting:
            self._file.unlink(missing_ok=True)
        elif not written:
            write_atomic(self._file, lines)
        elif lines:
            with self._file.open("ab") as out:
                out.write(lines)
                out.flush()
                os.fsync(out.fileno())
        self._written = written.union(new)
