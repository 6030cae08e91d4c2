"""The operation `analyse_windows`: analyses skipped windows later, camera by camera.

A step searches an hour, analyses the first five minutes that need it in the worker of back-fill,
and stores them together with the checkpoint.
"""

import asyncio
from collections import Counter
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from itertools import pairwise

from kilocam.analysis import PIPELINE_VERSION, BackfillService, WindowResult
from kilocam.analysis.analyst.unoffered_windows import (
    MAX_DISTANCE_US,
    count_missing_footage,
    find_holes,
    find_window_starts,
)
from kilocam.analysis.backfill.skipped_windows import LateAnalysis
from kilocam.analysis.detection.pipeline import WindowFindings
from kilocam.analysis.detection.tracking.tracked_object import LOST_STILL_US
from kilocam.analysis.throttling import throttle
from kilocam.core import HOUR_US, CameraKey, Window
from kilocam.core.bus import StreamPosition
from kilocam.core.database import NoPartition, Row, TenantDatabase
from kilocam.core.operations import Finished, NextStep, OperationRefused, OperationRun
from kilocam.events import OBJECT_LABELS, DisabledClassLog, enabled_labels
from kilocam.events.backfill.disabled_classes import SPAN_US
from kilocam.events.backfill.missing_windows import MAX_WAIT_US
from kilocam.events.backfill.skipped_windows import load_objects, load_windows, save_late_results
from kilocam.events.kinds.analysis_results import ResultDeferred
from kilocam.events.kinds.stored_analysis import ChangedWindow, StoredAnalysis, StoredEvent
from kilocam.events.partitions import day_of, request_partitions
from kilocam.fleet import load_camera_classes, load_camera_rules
from kilocam.recording.log import Archive
from kilocam.recording.log.gop_tracker import WINDOW_US

_COUNTS = ("analysed", "events", "unreadable", "away", "no_footage", "waiting")
SETTLED = StreamPosition(2**62, 0)
"""The queue position stored with windows that were analysed later. It lies after every checkpoint,
so an analyst that reads the queue again does not analyse them twice."""
_SEARCH_SHARE = 0.2
"""Share of one core for the search for windows, which runs in the process of live analysis."""


def late_results(
    found: Sequence[WindowFindings], rows: Sequence[Row], now_us: int
) -> list[WindowResult]:
    """The results of windows that do not come from the queue; `rows` are the stored windows."""
    versions = {row["start_us"]: row["version"] for row in rows}
    return [
        WindowResult(
            window=each.window,
            version=versions.get(each.window.start_us, PIPELINE_VERSION),
            partition=each.window.key.partition,
            position=SETTLED,
            objects=each.objects,
            looked_us=now_us,
            changed=each.changed,
            stages=each.stages,
            pictures=each.pictures,
        )
        for each in found
    ]


@dataclass(frozen=True, slots=True)
class SkippedWindowAnalysis:
    """Runs the steps of `analyse_windows`; `classes` are those to detect by default."""

    database: TenantDatabase
    archive: Archive
    backfill: BackfillService
    classes: Sequence[str] = ()
    read_texts: Callable[[StoredAnalysis], Awaitable[int]] | None = None
    """Runs OCR on the analysed windows, and returns its CPU time
    (`StoredEnrichments.read_texts`)."""

    async def step(self, run: OperationRun) -> NextStep | Finished:
        """Analyse the next windows. The checkpoint is the time covered so far, over all cameras."""
        cameras, from_us, to_us = (run.input[name] for name in ("cameras", "from_us", "to_us"))
        counts, clock = Counter[str](run.checkpoint), self.backfill.clock
        number, offset_us = divmod(counts["done_us"], to_us - from_us)
        if number == len(cameras):
            return Finished({name: counts[name] for name in _COUNTS})
        key, at_us = CameraKey(run.tenant, cameras[number]), from_us + offset_us
        end_us, begun_us = min(to_us, (at_us // HOUR_US + 1) * HOUR_US), clock.monotonic_us()
        async with self.database.for_tenant(key.tenant) as transaction:
            rows = await load_windows(
                transaction, key, at_us - MAX_DISTANCE_US, end_us + MAX_DISTANCE_US
            )
        windows, end_us = await asyncio.to_thread(self._search, key, rows, at_us, end_us, counts)
        await throttle(clock.monotonic_us() - begun_us, _SEARCH_SHARE)
        counts["done_us"] += end_us - at_us
        outcome = NextStep(counts, counts["done_us"] / (len(cameras) * (to_us - from_us)))
        try:
            if windows and (found := await self._analyse(key, windows, counts)):
                await self._read_texts(key, found)  # first, so that a crash loses none
                await self._store(run, outcome, found, rows)
        except ResultDeferred:
            return NextStep(run.checkpoint)
        except OperationRefused as error:
            if isinstance(error.__cause__, NoPartition):  # the database was off for days
                await request_partitions(self.database, day_of(at_us).date())
            raise
        return outcome

    def _search(
        self, key: CameraKey, rows: Sequence[Row], at_us: int, end_us: int, counts: Counter[str]
    ) -> tuple[list[Window], int]:
        """Find the windows to analyse in this step, and the time at which it ends; blocking."""
        known = [row["start_us"] for row in rows]
        due = {row["start_us"] for row in rows if row["is_due"] and row["start_us"] >= at_us}
        end_us = min(end_us, min(due, default=end_us) + SPAN_US)
        # Younger windows without a row are still in the queue, and would be analysed twice.
        live_us = self.backfill.clock.wall_us() - MAX_WAIT_US
        for hole in find_holes(known, at_us, min(end_us, live_us)):
            for start_us in find_window_starts(self.archive, key, hole):
                due.add(start_us)
                if start_us >= (end_us := min(end_us, start_us + SPAN_US)):
                    break
        for hole in find_holes(known, at_us, end_us):
            counts.update(count_missing_footage(self.archive, key, hole))
        for hole in find_holes(known, max(at_us, live_us), end_us):
            spans = self.archive.spans(key, hole.start_us, hole.end_us)
            counts["waiting"] += sum(each.end_us - each.start_us for each in spans) // WINDOW_US
        return [
            Window(
                tenant=key.tenant,
                camera=key.camera,
                start_us=start_us,
                end_us=min(next_us, start_us + WINDOW_US),
            )
            for start_us, next_us in pairwise(sorted({*known, *due, end_us + WINDOW_US}))
            if start_us in due and start_us < end_us
        ], end_us

    async def _analyse(
        self, key: CameraKey, windows: Sequence[Window], counts: Counter[str]
    ) -> list[WindowFindings]:
        around = windows[0].start_us - LOST_STILL_US, windows[-1].end_us + LOST_STILL_US
        async with self.database.for_tenant(key.tenant) as transaction:
            stored = await load_objects(transaction, key, *around)
            classes = (await load_camera_classes(transaction)).get(key.camera, self.classes)
        labels = enabled_labels(classes)
        found = await LateAnalysis(self.backfill.analyse, labels, stored, counts).run(windows)
        disabled = DisabledClassLog(self.database, lambda _: OBJECT_LABELS - labels)
        await disabled.save(each.window for each in found)
        counts.update(analysed=len(found), events=sum(o.opens for f in found for o in f.objects))
        return found

    async def _read_texts(self, key: CameraKey, found: Sequence[WindowFindings]) -> None:
        stored = StoredAnalysis(
            key,
            [
                ChangedWindow(window=e.window, looked_us=0, changed=e.changed)
                for e in found
                if e.changed
            ],
            [
                StoredEvent(window=e.window, looked_us=0, contribution=o)
                for e in found
                for o in e.objects
            ],
        )
        if self.read_texts is not None:
            await throttle(await self.read_texts(stored), self.backfill.options.core_share)

    async def _store(
        self, run: OperationRun, outcome: NextStep, found: list[WindowFindings], rows: list[Row]
    ) -> None:
        results = late_results(found, rows, self.backfill.clock.wall_us())
        async with run.transaction(outcome) as transaction:
            await save_late_results(transaction, results, load_camera_rules)
        for each in found:
            self.backfill.on_saved(each.window, each.objects)
