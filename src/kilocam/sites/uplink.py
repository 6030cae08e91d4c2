"""Sends a site's events and footage to the central server.

Footage is written to a file first and uploaded in parts, so a broken connection costs one part at
most. Requested footage goes before automatic uploads.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Iterable, Iterator, Sequence
from pathlib import Path
from typing import Self
from uuid import UUID, uuid4

from kilocam.alerts.outputs.errors import OutputRefused
from kilocam.alerts.outputs.interfaces import OutgoingEvent
from kilocam.core import KilocamError, now_us
from kilocam.core.cache import Cache
from kilocam.core.failures import LastingFailure
from kilocam.events.imported_ranges import ImportedRange
from kilocam.recording.log import MAX_CLOCK_AHEAD_US, FootageLocked
from kilocam.recording.log.scratch_key import ScratchKey
from kilocam.sites.central_client import CentralClient

_log = logging.getLogger(__name__)
_TUNNEL_POLL_S, _BUSY_POLL_S = 1.0, 0.2
_BUSY_BYTES_PER_S = 16_000
_LEAD_US = 2_000_000
_LONGEST_US = 120_000_000
"""Maximum footage of one event; for longer events the time around the best picture."""
_REMEMBERED = 1000
_LOSS_SHOWN_S = 3600.0

ReadRecords = Callable[[str, int, int], Iterator[bytes]]
"""Yields a camera's footage of [from, to) as records of the log; blocking."""


def _report_loss(task: str, error: KilocamError) -> None:
    """Something is left out and not tried again, so Health shows it for a while."""
    failure = LastingFailure("task_failing", "sites", task, after_s=0)
    failure.report(str(error), valid_s=_LOSS_SHOWN_S)


async def post_imports(
    central: CentralClient, ranges: Iterable[ImportedRange], **content: object
) -> None:
    """Send imported times with their `events` or `hours`; such events notify nobody."""
    await central.post("/v1/site/imports", {"ranges": [e._asdict() for e in ranges], **content})


class FootageUpload:
    """Upload of one file; a file with the same name is replaced on the central server."""

    def __init__(self, file: Path, name: str = "") -> None:
        self._file = file
        self._name = name or str(uuid4())
        self._key = ScratchKey()
        self.size = 0
        self.have = 0
        """Bytes that the central server has."""
        self.is_cancelled = False

    def write(self, records: Iterable[bytes]) -> None:
        """Write the file; blocking. If the disk is full, raise `OSError` and leave no file."""
        self._key = ScratchKey()
        try:
            with self._file.open("wb") as out:
                try:
                    for record in records:
                        out.write(self._key.apply(record, out.tell()))
                except FootageLocked as error:  # later uploads must not wait for a lost key
                    _log.warning("an upload to the central server ends early: %s", error)
                    _report_loss("reading footage for the central server", error)
            self.size = self._file.stat().st_size
        except OSError:
            self._file.unlink(missing_ok=True)
            raise

    async def send(self, central: CentralClient, free: asyncio.Event | None = None) -> None:
        """Upload the missing parts while `free` is set; raises as `CentralClient.upload_part`."""
        while self.have < self.size and not self.is_cancelled:
            if free is not None:
                await free.wait()
            part = await asyncio.to_thread(self._read, central.part)
            self.have = await central.upload_part(self._name, self.have, part, self.size)
        await asyncio.to_thread(self._file.unlink, missing_ok=True)  # deleting gigabytes takes time

    def _read(self, length: int) -> bytes:
        with self._file.open("rb") as source:
            source.seek(self.have)
            return self._key.apply(source.read(length), self.have)


async def upload_records(
    central: CentralClient, file: Path, name: UUID, records: Iterable[bytes]
) -> None:
    """Write `records` to `file` and upload it under `name`; raises as `FootageUpload`."""
    upload = FootageUpload(file, str(name))
    await asyncio.to_thread(upload.write, records)
    await upload.send(central)


class _CentralOutput:
    """Common part of both outputs."""

    poll_s = 2.0

    async def __aenter__(self) -> Self:
        """The shared client is opened elsewhere."""
        return self

    async def __aexit__(self, *_: object) -> None:
        """The shared client is closed elsewhere."""

    async def idle(self) -> None:
        """Status reports keep the connection alive."""


class CentralEventOutput(_CentralOutput):
    """Sends events to the central server.

    Args:
        central: the client of the central server.
        masks_reported: set while events may be sent (`SiteSync.masks_are_reported`).
        report_views: sends the latest turns of cameras, which may hide the events.
    """

    max_batch = 200

    def __init__(
        self,
        central: CentralClient,
        masks_reported: asyncio.Event,
        report_views: Callable[[], Awaitable[None]] | None = None,
    ) -> None:
        self._report_views = report_views
        self._central = central
        self._masks_reported = masks_reported

    async def pace(self) -> None:
        """Look for events more often while video fills the link, which makes each request slow."""
        limiter, self.poll_s = self._central.limiter, _TUNNEL_POLL_S
        while True:
            before = limiter.tunnel_bytes
            await asyncio.sleep(1)
            is_busy = limiter.tunnel_bytes - before > _BUSY_BYTES_PER_S
            self.poll_s = _BUSY_POLL_S if is_busy else _TUNNEL_POLL_S

    async def deliver(self, items: Sequence[OutgoingEvent], after: str) -> None:
        """Return once the central server has stored all events."""
        del after
        await self._masks_reported.wait()  # or viewers could see OCR text from masked areas
        if self._report_views is not None:
            await self._report_views()
        try:
            if live := [dict(each.body) for each in items if not each.imported]:
                await self._central.post("/v1/site/events", {"events": live})
            if ranges := {each.imported for each in items if each.imported}:
                imported = [dict(each.body) for each in items if each.imported]
                await post_imports(self._central, ranges, events=imported)
        except OutputRefused as error:  # the delivery soon gives that event up
            _report_loss("sending events to the central server", error)
            raise


class CentralFootageOutput(_CentralOutput):
    """Sends the best picture of each event, or all its footage, to the central server.

    Args:
        central: the client of the central server.
        records: reads footage from the log.
        file: temporary file of the current upload.
        whole: labels whose events are sent with all footage.
        pictures: whether to send a picture of other events.
        free: set while footage may be sent (`SiteSync.may_upload`).
    """

    max_batch = 1

    def __init__(
        self,
        central: CentralClient,
        records: ReadRecords,
        file: Path,
        *,
        whole: frozenset[str],
        pictures: bool,
        free: asyncio.Event,
    ) -> None:
        self._central = central
        self._records = records
        self._file = file
        self._whole = whole
        self._pictures = pictures
        self._free = free
        self._under_way: tuple[tuple[str, int, int], FootageUpload] | None = None
        self._sent: dict[str, tuple[int, int]] = {}
        """The last range sent of each camera; events at the same time share footage."""
        self._shown = Cache[str, tuple[int, int]](_REMEMBERED)
        """The ranges sent for recent events, since events of still objects change all the time."""

    async def deliver(self, items: Sequence[OutgoingEvent], after: str) -> None:
        """Return once the central server has the footage; continues interrupted uploads."""
        del after
        for item in items:
            wanted = self._wanted(item)
            if wanted is None:
                continue
            if self._under_way is None or self._under_way[0] != wanted:
                upload = FootageUpload(self._file)
                await asyncio.to_thread(upload.write, self._records(*wanted))
                self._under_way = wanted, upload
            try:
                await self._under_way[1].send(self._central, self._free)
            except OSError:
                self._under_way = None  # the file was deleted: write it again
                raise
            except OutputRefused:
                if item.best_us <= now_us():
                    raise
                # From a clock that was ahead. How much the server tolerates is not known here.
            self._under_way = None
            self._shown.put(item.id, self._span(item))
            if item.label in self._whole:
                start_us, end_us = wanted[1:]
                sent_us, until_us = self._sent.get(item.camera, (0, 0))
                if start_us <= until_us and sent_us <= end_us:
                    start_us, end_us = min(start_us, sent_us), max(end_us, until_us)
                self._sent[item.camera] = start_us, end_us

    def _wanted(self, item: OutgoingEvent) -> tuple[str, int, int] | None:
        """Camera and time range of the footage to send, without what was sent before."""
        if item.withdrawn or not (self._pictures or item.label in self._whole):
            return None
        if item.best_us > now_us() + MAX_CLOCK_AHEAD_US:
            return None  # from a wrong clock: no server takes this footage
        start_us, end_us = self._span(item)
        for sent in (self._shown.get(item.id), self._sent.get(item.camera)):
            sent_us, until_us = sent or (0, 0)
            if sent_us <= start_us < until_us:
                start_us = until_us
            elif sent_us < end_us <= until_us:
                end_us = sent_us
        return (item.camera, start_us, end_us) if start_us < end_us else None

    def _span(self, item: OutgoingEvent) -> tuple[int, int]:
        """The time range that shows an event."""
        if item.label not in self._whole:
            return item.best_us, item.best_us + 1
        return (
            max(item.start_us - _LEAD_US, item.best_us - _LONGEST_US // 2),
            min(item.end_us + _LEAD_US, item.best_us + _LONGEST_US // 2),
        )
