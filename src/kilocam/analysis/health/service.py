"""Checks the pictures of live analysis, and passes on the verdicts."""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import replace
from typing import Protocol

from kilocam.analysis.health.picture_check import PictureCheck
from kilocam.analysis.interfaces import AnalysisSummary
from kilocam.core import CameraKey, KilocamError, RetryDelay, group_values
from kilocam.events.kinds.reported_events import FaultVerdict

SaveVerdicts = Callable[[str, Sequence[FaultVerdict]], Awaitable[Sequence[FaultVerdict]]]
"""Stores the verdicts of a tenant; returns those that a turn of the camera explains."""

_REPEAT_US = 60_000_000
"""A fault is stated again, so that its event grows, or begins if `health` was switched on."""
_SAVE_S = 0.5
_log = logging.getLogger(__name__)


class UsualViewStore(Protocol):
    """Keeps the usual views of a tenant's cameras for the next analyst."""

    async def usual_views(self, tenant: str, cameras: Sequence[str]) -> Mapping[str, bytes]:
        """The saved views by camera, unless Kilocam has turned it since."""

    async def save_usual_views(self, tenant: str, views: Mapping[str, bytes]) -> None:
        """Save views by camera."""


class PictureHealthService:
    """An `AnalysisObserver`; `run` stores its verdicts.

    Without the database, the newest verdict about each fault waits. With `views`, the first picture
    of a camera waits for its saved view.
    """

    def __init__(self, save: SaveVerdicts, views: UsualViewStore | None = None) -> None:
        self._save = save
        self._views = views
        self._waiting: dict[CameraKey, AnalysisSummary] = {}
        self._unsaved_views: dict[CameraKey, bytes] = {}
        self._checks: dict[CameraKey, PictureCheck] = {}
        self._stated_us: dict[CameraKey, int] = {}
        self._unsaved: dict[tuple[CameraKey, str], FaultVerdict] = {}
        self._has_news = asyncio.Event()

    def on_analysed(self, summary: AnalysisSummary) -> None:
        """Check the picture of an analysed window."""
        key, at_us = summary.key, summary.window.start_us
        if summary.grey is None:
            return
        if key not in self._checks and self._views is not None:
            self._waiting[key] = summary
            self._has_news.set()
            return
        check = self._checks.get(key) or self._checks.setdefault(key, PictureCheck(key))
        self._stated_us.setdefault(key, at_us)
        verdicts = check.observe(at_us, summary.gop_us, summary.grey, summary.blocks)
        if abs(at_us - self._stated_us[key]) >= _REPEAT_US:
            self._stated_us[key] = at_us
            verdicts += [replace(e, at_us=at_us) for e in check.verdicts.values() if e.is_present]
        for verdict in verdicts:
            self._unsaved[key, verdict.label] = verdict
            self._has_news.set()
        if self._views is not None and (view := check.take_view()):
            self._unsaved_views[key] = view
            self._has_news.set()

    def needs_pictures(self, key: CameraKey) -> bool:
        """Whether each analysis of a camera needs a key frame, because it may have a fault."""
        return key in self._checks and self._checks[key].is_undecided

    def dropped(self, partition: int) -> None:
        """Forget the cameras of a partition; another analyst continues their events."""
        for key in [key for key in self._checks if key.is_in(partition)]:
            del self._checks[key], self._stated_us[key]
        self._unsaved = {k: v for k, v in self._unsaved.items() if not v.key.is_in(partition)}
        self._waiting = {k: v for k, v in self._waiting.items() if not k.is_in(partition)}
        self._unsaved_views = {
            k: v for k, v in self._unsaved_views.items() if not k.is_in(partition)
        }

    async def run(self) -> None:
        """Store verdicts until cancelled."""
        retry = RetryDelay(_log, "storing the faults of pictures", first_s=1, longest_s=10)
        await retry.repeat(self._wait_and_flush, every_s=_SAVE_S)

    async def flush(self) -> None:
        """Store verdicts and exchange views; a tenant whose database fails holds up no other."""
        by_tenant = group_values((each.key.tenant, each) for each in self._unsaved.values())
        failure: KilocamError | None = None
        for tenant in {*by_tenant, *(key.tenant for key in (*self._waiting, *self._unsaved_views))}:
            try:
                await self._save_verdicts(tenant, by_tenant[tenant])
                if self._views is not None:
                    await self._load_views(self._views, tenant)
                    await self._save_views(self._views, tenant)
            except KilocamError as error:
                failure = error
        if failure is not None:
            raise failure

    async def _save_verdicts(self, tenant: str, verdicts: Sequence[FaultVerdict]) -> None:
        turned = await self._save(tenant, verdicts) if verdicts else ()
        for verdict in verdicts:
            if self._unsaved.get((verdict.key, verdict.label)) is verdict:
                del self._unsaved[verdict.key, verdict.label]
        for verdict in turned:
            self._unsaved_views.pop(verdict.key, None)
            if check := self._checks.get(verdict.key):
                check.forget_view()

    async def _load_views(self, store: UsualViewStore, tenant: str) -> None:
        keys = [key for key in self._waiting if key.tenant == tenant]
        saved = await store.usual_views(tenant, [key.camera for key in keys]) if keys else {}
        for key in keys:
            if summary := self._waiting.pop(key, None):
                self._checks[key] = PictureCheck(key, saved.get(key.camera, b""))
                self.on_analysed(summary)

    async def _save_views(self, store: UsualViewStore, tenant: str) -> None:
        views = {key: view for key, view in self._unsaved_views.items() if key.tenant == tenant}
        if views:
            await store.save_usual_views(tenant, {key.camera: view for key, view in views.items()})
        for key, view in views.items():
            if self._unsaved_views.get(key) is view:
                del self._unsaved_views[key]

    async def _wait_and_flush(self) -> None:
        if not (self._unsaved or self._waiting or self._unsaved_views):
            self._has_news.clear()
            await self._has_news.wait()
        await self.flush()
