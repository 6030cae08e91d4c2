"""Checks the pictures of live analysis, and passes on the verdicts."""

import asyncio
import logging
from collections import defaultdict
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import replace

from kilocam.analysis.health.picture_check import PictureCheck
from kilocam.analysis.interfaces import AnalysisSummary
from kilocam.core import CameraKey, KilocamError, RetryDelay
from kilocam.core.types.reported_events import FaultVerdict

SaveVerdicts = Callable[[str, Sequence[FaultVerdict]], Awaitable[Sequence[FaultVerdict]]]
"""Stores the verdicts of a tenant; returns those that a turn of the camera explains."""

_REPEAT_US = 60_000_000
"""A fault is stated again, so that its event grows, or begins if `health` was switched on."""
_SAVE_S = 0.5
_log = logging.getLogger(__name__)


class PictureHealthService:
    """An `AnalysisObserver`; `run` stores its verdicts.

    Without the database, the newest verdict about each fault waits.
    """

    def __init__(self, save: SaveVerdicts) -> None:
        self._save = save
        self._checks: dict[CameraKey, PictureCheck] = {}
        self._stated_us: dict[CameraKey, int] = {}
        self._unsaved: dict[tuple[CameraKey, str], FaultVerdict] = {}
        self._has_news = asyncio.Event()

    def looked(self, summary: AnalysisSummary) -> None:
        """Check the picture of an analysed window."""
        key, at_us = summary.key, summary.window.start_us
        if summary.grey is None:
            return
        if key not in self._checks:
            self._checks[key], self._stated_us[key] = PictureCheck(key), at_us
        check = self._checks[key]
        verdicts = check.observe(at_us, summary.gop_us, summary.grey, summary.blocks)
        if abs(at_us - self._stated_us[key]) >= _REPEAT_US:
            self._stated_us[key] = at_us
            verdicts += [replace(e, at_us=at_us) for e in check.verdicts.values() if e.is_present]
        for verdict in verdicts:
            self._unsaved[key, verdict.label] = verdict
            self._has_news.set()

    def needs_pictures(self, key: CameraKey) -> bool:
        """Whether each analysis of a camera needs a key frame, because it may have a fault."""
        return key in self._checks and self._checks[key].is_undecided

    def dropped(self, partition: int) -> None:
        """Forget the cameras of a partition; another analyst continues their events."""
        for key in [key for key in self._checks if key.is_in(partition)]:
            del self._checks[key], self._stated_us[key]
        self._unsaved = {k: v for k, v in self._unsaved.items() if not v.key.is_in(partition)}

    async def run(self) -> None:
        """Store verdicts until cancelled."""
        retry = RetryDelay(_log, "storing the faults of pictures", first_s=1, longest_s=10)
        await retry.repeat(self._wait_and_flush, every_s=_SAVE_S)

    async def flush(self) -> None:
        """Store the waiting verdicts; a tenant whose database fails holds up no other."""
        by_tenant: dict[str, list[FaultVerdict]] = defaultdict(list)
        for verdict in self._unsaved.values():
            by_tenant[verdict.key.tenant].append(verdict)
        failure: KilocamError | None = None
        for tenant, verdicts in by_tenant.items():
            try:
                turned = await self._save(tenant, verdicts)
            except KilocamError as error:
                failure = error
                continue
            for verdict in verdicts:
                if self._unsaved.get((verdict.key, verdict.label)) is verdict:
                    del self._unsaved[verdict.key, verdict.label]
            for verdict in turned:
                if check := self._checks.get(verdict.key):
                    check.forget_view()
        if failure is not None:
            raise failure

    async def _wait_and_flush(self) -> None:
        if not self._unsaved:
            self._has_news.clear()
            await self._has_news.wait()
        await self.flush()
