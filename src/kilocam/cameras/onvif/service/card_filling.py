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
from kilocam.cameras.onvif.service.cameras import OnvifCamera, OnvifServices
from kilocam.cameras.types.card_fills import CardLedger, CardReport, FillState
from kilocam.core import CameraKey, GopRef, GopRefs
from kilocam.core.bus import BusError
from kilocam.core.units import HOUR_US
from kilocam.events.retention.rule_file import RetentionRuleFile
from kilocam.recording.log import Archive, DiskIdentities
from kilocam.recording.log.gop_tracker import GopTracker
from kilocam.recording.log.late_writer import delete_unfinished_files
from kilocam.recording.types.late_footage import LATE_EPOCH
from kilocam.run.installation.archives import open_archive
from kilocam.run.installation.message_schemas import gop_subject, gops_message_id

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

    def __init__(self, services: OnvifServices) -> None:
        self._services = services
        self._installation = services.installation
        self._rules = RetentionRuleFile(services.installation.data, services.installation.settings)
        self._ledgers: dict[CameraKey, CardLedger] = {}
        self._opening = asyncio.Lock()
        self._show_metrics()

    @cached_property
    def _shared(self) -> SharedFilling:
        """Made on first use, in a thread."""
        installation = self._installation
        for path in installation.footage:
            with suppress(OSError):
                delete_unfinished_files(path)
        log = FootageLog(
            archive=open_archive(installation),
            paths=installation.footage,
            cipher=installation.record_cipher,
            marks=DiskIdentities(installation.data.storage_marks),
        )
        return SharedFilling(log=log, options=ReplayOptions(clock=self._services.clock))

    async def fill_gaps(self, camera: OnvifCamera) -> None:
        """Fill the gaps of a camera until cancelled; returns at once if it does not want that."""
        key = camera.assigned.key
        file = ledger_file(self._installation.data, key)
        if not fills_gaps(camera.assigned):
            await asyncio.to_thread(file.unlink, missing_ok=True)
            return
        async with self._opening:
            shared = await asyncio.to_thread(lambda: self._shared)
        stored = await asyncio.to_thread(load_ledger, file)
        ledger = copy.deepcopy(stored) or CardLedger(since_us=self._services.clock.wall_us())
        filler = GapFiller(
            shared=shared,
            key=key,
            url=camera.assigned.url,
            device=camera.device,
            ledger=ledger,
            pins=CertificatePins(self._installation.data.certificate_pins, key.tenant),
        )
        self._ledgers[key] = ledger
        try:
            await self._run(camera, filler, _LedgerStore(file, ledger, stored, camera.report_card))
        finally:
            del self._ledgers[key]

    async def _run(self, camera: OnvifCamera, filler: GapFiller, store: "_LedgerStore") -> None:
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
                    max(_MIN_INTERVAL_S, _INTERVAL_PER_CAMERA_S * len(self._ledgers))
                )

    def _keep_us(self, camera: AssignedCamera) -> int:
        """How long the camera's complete footage stays."""
        policy = self._rules.policy()
        rule = policy.cameras.get(camera.key) if policy else None
        default_us = self._installation.settings.storage.keep
        return rule.keep_us if rule else camera.retention_us(default_us)

    async def _announce(self, filler: GapFiller) -> None:
        """Publish the windows of new late footage; analysis takes them into its backlog."""
        archive, bus = filler.shared.log.archive, self._services.bus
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

    def _show_metrics(self) -> None:
        def count(name: str) -> int:
            return self._shared.counts[name] if "_shared" in vars(self) else 0

        finished = FillState.FILLED, FillState.PARTLY, FillState.FAILED
        metrics = self._services.child.metrics("card")
        metrics.watch_counters(
            "gaps",
            "Gaps for which a camera's card was asked, by result.",
            ("result",),
            lambda: [((state.value,), count(state)) for state in finished],
        )
        metrics.watch_counter(
            "filled_seconds",
            "Footage that was filled from cameras' cards.",
            lambda: count("filled_us") / 1e6,
        )
        metrics.watch_gauge(
            "gaps_waiting",
            "Gaps that wait to be filled from a camera's card.",
            lambda: sum(CardReport.of(each).waiting for each in list(self._ledgers.values())),
        )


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
