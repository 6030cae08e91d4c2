"""Fills the gaps of one camera from its card, oldest first: the card overwrites those first.

The log decides what is missing. The ledger only remembers what was tried, so a killed process
continues where the stored footage ends.
"""

import asyncio
import logging
from collections import Counter
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field, replace
from functools import partial

from kilocam.cameras.ingest import CertificatePins
from kilocam.cameras.onvif.card.errors import ReplayFailed
from kilocam.cameras.onvif.card.missing_footage import forget_old_fills, missing_in, note_gaps
from kilocam.cameras.onvif.card.recordings import (
    CardRecording,
    find_recordings,
    offers_recordings,
    read_replay_url,
)
from kilocam.cameras.onvif.card.replay import ReplayOptions
from kilocam.cameras.onvif.card.transfer import CardTransfer, FootageLog, ReplayAddress
from kilocam.cameras.onvif.device import OnvifDevice
from kilocam.cameras.onvif.errors import OnvifError, OnvifUnreachableError
from kilocam.cameras.types.card_fills import CardFill, CardLedger, FillState
from kilocam.core import HOUR_US, CameraKey, Span, format_duration, format_time
from kilocam.recording.log import LogError

MAX_TRANSFERS = 4
"""Transfers of a machine at the same time."""
SETTLE_US = 10_000_000
"""A gap is filled this long after its end, when log and card have the next key frame."""
RETRY_US = (60_000_000, 600_000_000, HOUR_US)
"""Waits after attempts without progress. Cameras put footage on the card minutes late."""
_NO_RECORDINGS = (
    "it offers no recordings by ONVIF (profile G); to have gaps filled, insert a card and switch "
    "on recording in the camera"
)
_NOT_ON_CARD = "its card has no recording of this time; let the camera record all the time"
_TOO_OLD = "it is older than the camera's retention"
_OTHER_STREAM = (
    "the pictures on its card are not those that were recorded here, so they fit only roughly; "
    "let the camera record the same stream"
)
_log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True, kw_only=True)
class SharedFilling:
    """What the fillers of all cameras in a process share."""

    log: FootageLog
    options: ReplayOptions = field(default_factory=ReplayOptions)
    turns: asyncio.Semaphore = field(default_factory=lambda: asyncio.Semaphore(MAX_TRANSFERS))
    counts: Counter[str] = field(default_factory=Counter)
    """Finished gaps by state, and `filled_us`."""


@dataclass(slots=True, kw_only=True)
class GapFiller:
    """Works on the ledger of one camera; the caller stores it.

    Args:
        shared: the log and the limits.
        key: the camera.
        url: its address, for the login.
        device: gives its connected device; waits while there is none.
        ledger: is changed in place.
        pins: the certificates that its tenant trusts.
        rotation: the option of the camera, which the fetched footage gets.
    """

    shared: SharedFilling
    key: CameraKey
    url: str = field(repr=False)
    device: Callable[[], Awaitable[OnvifDevice]]
    ledger: CardLedger
    pins: CertificatePins | None = None
    rotation: int = 0

    async def find_gaps(self, keep_us: int) -> None:
        """Note the new gaps within the camera's retention."""
        now_us = self.shared.options.clock.wall_us()
        within = Span(start_us=now_us - keep_us, end_us=now_us - SETTLE_US)
        await asyncio.to_thread(note_gaps, self.shared.log.archive, self.key, self.ledger, within)
        forget_old_fills(self.ledger)

    async def fill_next(self, keep_us: int) -> bool:
        """Make one attempt at the oldest gap that is due; returns whether another may follow."""
        now_us = self.shared.options.clock.wall_us()
        waiting = (fill for fill in self.ledger.fills if fill.state is FillState.WAITING)
        fill = next(
            (each for each in waiting if not 0 < each.due_us - now_us <= RETRY_US[-1]), None
        )
        if fill is None:
            return False
        device = await self.device()
        async with self.shared.turns:
            try:
                await self._attempt(device, fill, keep_us)
            except OnvifUnreachableError as error:  # the gap waits for the camera to return
                fill.problem = str(error)
                return False
        return True

    async def has_card(self) -> bool:
        """Whether the camera has recordings. Many have no card, so that is no warning."""
        before, device = self.ledger.problem, await self.device()
        try:
            await self._recordings(device)
        except OnvifUnreachableError:
            return True  # the first gap will tell
        except (OnvifError, ReplayFailed) as error:
            self.ledger.problem = str(error)
            if self.ledger.problem != before:
                _log.info("camera %s: gaps are not filled: %s", self.key, error)
        return not self.ledger.problem

    async def _recordings(self, device: OnvifDevice) -> list[CardRecording]:
        found = await find_recordings(device) if offers_recordings(device) else []
        self.ledger.problem = "" if found else _NO_RECORDINGS
        if not found:
            raise ReplayFailed(_NO_RECORDINGS)
        return sorted(found, key=lambda each: each.token != self.ledger.recording)

    async def _attempt(self, device: OnvifDevice, fill: CardFill, keep_us: int) -> None:
        oldest_us = self.shared.options.clock.wall_us() - keep_us
        gap = await self._account(fill, max(fill.position_us, oldest_us))
        if gap is None:
            self._finish(fill, _TOO_OLD if fill.position_us < oldest_us else _NOT_ON_CARD)
            return
        problem, is_final = _NOT_ON_CARD, False
        try:
            is_final = await self._transfer(device, fill, gap, keep_us)
            problem = _OTHER_STREAM if is_final and fill.is_by_clock else problem
        except OnvifUnreachableError:
            raise
        except (OnvifError, ReplayFailed, LogError) as error:
            problem = str(error)
        except OSError as error:
            problem = f"the footage cannot be stored ({error.strerror or error}); check the disks"
        rest = await self._account(fill, gap.start_us)
        if rest is None or is_final:
            self._finish(fill, problem)
        elif rest.start_us > gap.start_us:
            fill.failures, fill.problem = 0, ""
        elif fill.failures >= len(RETRY_US):
            self._finish(fill, problem)
        else:
            self._retry_later(fill, problem)

    async def _transfer(self, device: OnvifDevice, fill: CardFill, gap: Span, keep_us: int) -> bool:
        """Copy from the card; returns whether it has nothing more of the gap."""
        offset_s = await device.measure_clock()
        offset_us = None if offset_s is None else round(offset_s * 1e6)
        recordings = await self._recordings(device)
        end_us = gap.end_us + (offset_us or 0)
        if all((each.earliest_us or 0) >= end_us for each in recordings):
            return True
        addresses: list[ReplayAddress] = [
            partial(read_replay_url, device, each.token, self.url) for each in recordings
        ]
        options = replace(self.shared.options, pins=self.pins)
        transfer = CardTransfer(
            log=self.shared.log,
            key=self.key,
            gap=gap,
            keep_us=keep_us,
            rotation=self.rotation,
            options=options,
        )
        plan = await transfer.plan(addresses, offset_us)
        self.ledger.recording = recordings[addresses.index(plan.address)].token
        fill.is_by_clock = fill.is_by_clock or not plan.is_matched
        return await transfer.copy(plan)

    async def _account(self, fill: CardFill, from_us: int) -> Span | None:
        """Update a fill from the log; returns the rest after its footage and after `from_us`."""
        archive = self.shared.log.archive
        spans = await asyncio.to_thread(archive.spans, self.key, fill.start_us, fill.end_us)
        filled_us = sum(span.end_us - span.start_us for span in spans)
        self.shared.counts["filled_us"] += max(0, filled_us - fill.filled_us)
        fill.filled_us = filled_us
        fill.position_us = max(fill.position_us, *(span.end_us for span in spans), fill.start_us)
        from_us = max(from_us, fill.position_us)
        if from_us >= fill.end_us:
            return None
        gaps = await asyncio.to_thread(missing_in, archive, self.key, from_us, fill.end_us)
        return Span(start_us=gaps[0].start_us, end_us=gaps[-1].end_us) if gaps else None

    def _retry_later(self, fill: CardFill, problem: str) -> None:
        wait_us = RETRY_US[fill.failures]
        if problem != fill.problem:
            _log.warning(
                "camera %s: the gap %s is not filled yet: %s (next attempt in %s)",
                self.key,
                _describe(fill),
                problem,
                format_duration(wait_us),
            )
        fill.failures += 1
        fill.problem, fill.due_us = problem, self.shared.options.clock.wall_us() + wait_us

    def _finish(self, fill: CardFill, problem: str) -> None:
        missing_us = fill.end_us - fill.start_us - fill.filled_us
        if missing_us <= 0:
            fill.state, fill.problem = FillState.FILLED, ""
            _log.info("camera %s: the gap %s was filled from its card", self.key, _describe(fill))
        else:
            fill.state = FillState.PARTLY if fill.filled_us else FillState.FAILED
            fill.problem = problem
            _log.warning(
                "camera %s: %.1f s of the gap %s cannot be filled: %s",
                self.key,
                missing_us / 1e6,
                _describe(fill),
                problem,
            )
        fill.is_by_clock = fill.is_by_clock and fill.filled_us > 0
        self.shared.counts[fill.state] += 1


def _describe(fill: CardFill) -> str:
    return f"from {format_time(fill.start_us)} to {format_time(fill.end_us)}"
