"""Fills the gaps of this machine's cameras from their SD cards, in the process `onvif`."""

import asyncio
import copy
import logging
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from functools import cached_property
from pathlib import Path

from kilocam.cameras.exchange.assignment_file import AssignedCamera
from kilocam.cameras.exchange.card_ledgers import fills_gaps, ledger_file, load_ledger, save_ledger
from kilocam.cameras.ingest import CertificatePins
from kilocam.cameras.onvif.card.gap_filler import GapFiller, SharedFilling
from kilocam.cameras.onvif.card.replay import ReplayOptions
from kilocam.cameras.onvif.card.transfer import FootageLog
from kilocam.cameras.onvif.service.cameras import OnvifCamera
from kilocam.cameras.recorders.window_publisher import gop_subject, gops_message_id
from kilocam.cameras.types.card_fills import CardLedger, CardReport
from kilocam.core import HOUR_US, CameraKey, Clock, GopRef, GopRefs
from kilocam.core.bus import Bus, BusError
from kilocam.events.retention.rule_file import RetentionRuleFile
from kilocam.recording.log import Archive, DiskIdentities, GopTracker
from kilocam.recording.log.late_writer import delete_unfinished_files
from kilocam.recording.log.local_storage import LocalStorage
from kilocam.recording.types.late_footage import LATE_EPOCH

_MIN_INTERVAL_S = 5.0
_INTERVAL_PER_CAMERA_S = 0.1
"""The coverage of ten cameras is read in a second at most, as their recorder has to answer."""
_SAVE_EVERY_US = HOUR_US
"""A ledger in which only the checked time advances is stored this often."""
_ANNOUNCED_US = 600_000_000
"""Footage whose windows go into one message."""
_SEND_S = 10.0
_CARD_CHECK_S = 600.0
_log = logging.getLogger(__name__)


class CardFilling:
    """The filling of all cameras; `fill_gaps` is the task of each one."""

    def __init__(
        self,
        storage: LocalStorage,
        open_archive: Callable[[], Archive],
        bus: Bus | None,
        clock: Clock,
    ) -> None:
        """`bus` is None on a machine that only records; `clock` has the time of the footage."""
        self._storage, self._open_archive = storage, open_archive
        self._bus, self._clock = bus, clock
        self._rules = RetentionRuleFile(storage.data, storage.settings)
        self.ledgers: dict[CameraKey, CardLedger] = {}
        self._opening = asyncio.Lock()

    @cached_property
    def _shared(self) -> SharedFilling:
        """Made on first use, in a thread."""
        storage = self._storage
        for path in storage.paths:
            with suppress(OSError):
                delete_unfinished_files(path)
        log = FootageLog(
            archive=self._open_archive(),
            paths=storage.paths,
            cipher=storage.cipher,
            marks=DiskIdentities(storage.data.storage_marks),
        )
        return SharedFilling(log=log, options=ReplayOptions(clock=self._clock))

    async def fill_gaps(self, camera: OnvifCamera) -> None:
        """Fill the gaps of a camera until cancelled; returns at once if it does not want that."""
        key = camera.assigned.key
        file = ledger_file(self._storage.data, key)
        if not fills_gaps(camera.assigned):
            await asyncio.to_thread(file.unlink, missing_ok=True)
            return
        async with self._opening:
            shared = await asyncio.to_thread(lambda: self._shared)
        stored = await asyncio.to_thread(load_ledger, file)
        ledger = copy.deepcopy(stored) or CardLedger(since_us=self._clock.wall_us())
        filler = GapFiller(
            shared=shared,
            key=key,
            url=camera.assigned.url,
            device=camera.device,
            ledger=ledger,
            pins=CertificatePins(self._storage.data.certificate_pins, key.tenant),
            rotation=camera.assigned.options.rotation,
        )
        self.ledgers[key] = ledger
        try:
            await self._run(camera, filler, _LedgerStore(file, ledger, stored, camera.report_card))
        finally:
            del self.ledgers[key]

    async def _run(self, camera: OnvifCamera, filler: GapFiller, store: _LedgerStore) -> None:
        await store.save()
        while not await filler.has_card():
            await store.save()
            await asyncio.sleep(_CARD_CHECK_S)
        while True:
            keep_us = await asyncio.to_thread(self._keep_us, camera.assigned)
            await filler.find_gaps(keep_us)
            await store.save()
            has_worked = await filler.fill_next(keep_us)
            await self._announce(filler)
            await store.save()
            if not has_worked:
                await asyncio.sleep(
                    max(_MIN_INTERVAL_S, _INTERVAL_PER_CAMERA_S * len(self.ledgers))
                )

    def _keep_us(self, camera: AssignedCamera) -> int:
        """How long the camera's complete footage stays."""
        policy = self._rules.policy()
        rule = policy.cameras.get(camera.key) if policy else None
        default_us = self._storage.settings.storage.keep
        return rule.keep_us if rule else camera.retention_us(default_us)

    async def _announce(self, filler: GapFiller) -> None:
        """Publish the windows of new late footage; analysis takes them into its backlog."""
        archive, bus = filler.shared.log.archive, self._bus
        for fill in filler.ledger.fills:
            while fill.announced_us < fill.position_us:
                times = fill.announced_us, min(fill.announced_us + _ANNOUNCED_US, fill.position_us)
                if bus and (
                    refs := await asyncio.to_thread(late_windows, archive, filler.key, *times)
                ):
                    subject, name = gop_subject(refs[0]), gops_message_id(refs)
                    try:
                        await bus.send(subject, GopRefs(refs=refs), id=name, deadline_s=_SEND_S)
                    except BusError as error:
                        _log.debug(
                            "camera %s: late footage is analysed later: %s", filler.key, error
                        )
                        return
                fill.announced_us = times[1]

    def count(self, name: str) -> int:
        """One of the counts of `SharedFilling`."""
        return self._shared.counts[name] if "_shared" in vars(self) else 0


class _LedgerStore:
    """Stores and reports a ledger when it has changed."""

    def __init__(
        self,
        file: Path,
        ledger: CardLedger,
        stored: CardLedger | None,
        report: Callable[[CardReport], None],
    ) -> None:
        self._file, self._ledger, self._stored, self._report = file, ledger, stored, report

    async def save(self) -> None:
        ledger, stored = self._ledger, self._stored
        self._report(CardReport.of(ledger))
        if (
            stored is None
            or replace(stored, checked_us=ledger.checked_us) != ledger
            or ledger.checked_us - stored.checked_us > _SAVE_EVERY_US
        ):
            saved = copy.deepcopy(ledger)
            await asyncio.to_thread(save_ledger, self._file, saved)
            self._stored = saved


def late_windows(archive: Archive, key: CameraKey, from_us: int, to_us: int) -> tuple[GopRef, ...]:
    """The windows of late footage that begin in a range. Blocks."""
    tracker, found = GopTracker(), []
    for session, piece in archive.pieces(key, from_us, to_us):
        ref = tracker.feed(session, piece, len(piece.payload))
        if ref is not None and ref.epoch == LATE_EPOCH and from_us <= ref.start_us < to_us:
            found.append(replace(ref, durable=True))
    return tuple(found)
