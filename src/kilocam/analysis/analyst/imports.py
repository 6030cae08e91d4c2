"""The operation `analyse_import`: workers analyse parts side by side, and it stores them in order.

The windows of a part are stored with a checkpoint that says that its enrichments are owed. After a
crash or a cancel there, the part is analysed again for them, with the same outcome.
"""

import asyncio
import logging
import os
from collections import Counter, deque
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass, field, replace

from kilocam.analysis import PIPELINE_VERSION, PoolOptions, TaskWorkers, WorkerPool
from kilocam.analysis.analyst.corrections import CorrectionCache
from kilocam.analysis.analyst.skipped_windows import SETTLED, late_results
from kilocam.analysis.analyst.stored_enrichments import StoredEnrichments
from kilocam.analysis.detection.pipeline import WindowFindings
from kilocam.analysis.errors import WorkerError, WorkerStartError
from kilocam.analysis.imports.joined_parts import REACH_US, join_events
from kilocam.analysis.imports.types import ImportOutcome, ImportPart, ImportTask, plan_parts
from kilocam.analysis.scheduling.types import WINDOW_US
from kilocam.core import CameraKey, Span, format_time, merge_spans, now_us, uncovered_parts
from kilocam.core.background import align_pause, cancel_tasks
from kilocam.core.database import TenantDatabase, Transaction
from kilocam.core.operations import Finished, NextStep, OperationRun, OperationStore
from kilocam.core.operations.types import Values
from kilocam.events import OBJECT_LABELS, DisabledClassLog, enabled_labels
from kilocam.events.backfill.import_orders import ImportAnalysisOrders
from kilocam.events.backfill.skipped_windows import (
    load_objects,
    load_windows,
    merge_events,
    save_late_results,
)
from kilocam.events.imported_ranges import ImportedRanges
from kilocam.events.kinds.analysis_results import Contribution, ResultDeferred, SkippedWindow
from kilocam.events.retention.erasures import list_erasures
from kilocam.fleet import load_camera_classes, load_camera_rules

_log = logging.getLogger(__name__)
_COUNTS = ("analysed", "quiet", "unreadable", "events")
_DETECTION_SHARE = 0.8
"""Of the progress."""
_MAX_WORKERS = 16
_MAX_FAILURES = 3
"""Then a part that ends its workers is passed over."""
_PRIORITY_CHECK_S = 0.5


class ImportAnalysisPool(WorkerPool[ImportTask, ImportOutcome]):
    """Workers that use only idle time as soon as there is a live camera, also within a task.

    Until then they keep their share: beside a busy program, there may be no idle time for hours.
    """

    def __init__(
        self, command: Sequence[str], count: int, has_live_cameras: Callable[[], bool]
    ) -> None:
        """The deadlines are long, because a task is minutes of footage."""
        count = min(count, _MAX_WORKERS)
        super().__init__(command, PoolOptions(workers=count, idle_s=15, start_s=1800, task_s=7200))
        self._has_live_cameras = has_live_cameras

    async def yield_to_live_cameras(self) -> None:
        """Runs until it is cancelled."""
        lowered: set[int] = set()
        while True:
            pids = {worker.pid for worker in self._all}
            if pids - lowered and self._has_live_cameras():
                for pid in pids - lowered:
                    with suppress(ProcessLookupError):
                        os.sched_setscheduler(pid, os.SCHED_IDLE, os.sched_param(0))
                lowered = pids
            await asyncio.sleep(align_pause(_PRIORITY_CHECK_S))


@dataclass(frozen=True, slots=True)
class _Checkpoint:
    part: int = 0
    """The number of the next one."""
    stored_us: list[int] | None = None
    """As in its task, if its windows are stored and only their enrichments are owed."""
    counts: dict[str, int] = field(default_factory=dict)
    problem: str = ""
    enrichments: Values = field(default_factory=dict)


@dataclass(frozen=True, slots=True, kw_only=True)
class ImportAnalysis:
    """The step of the operation; `classes` are those to detect by default."""

    database: TenantDatabase
    workers: TaskWorkers[ImportTask, ImportOutcome]
    worker_count: int
    corrections: CorrectionCache
    enrichments: StoredEnrichments
    classes: Sequence[str] = ()
    _storing: asyncio.Lock = field(default_factory=asyncio.Lock)
    """Of two imports that meet, one must see the events of the other."""

    async def step(self, run: OperationRun) -> NextStep | Finished:
        """Analyse all parts that are left; each further step does some enrichments."""
        key, state = CameraKey(run.tenant, run.input["camera"]), _Checkpoint(**run.checkpoint)
        parts = _parts_of(run)
        if state.part < len(parts):
            with suppress(ResultDeferred):
                await self._analyse_parts(run, key, parts)
            return NextStep(run.checkpoint)
        spans = [
            each
            for film in (part.film for part in parts if part.is_last)
            for each in await ImportedRanges(self.database).spans(key, film.start_us, film.end_us)
        ]
        enriched, done = await self.enrichments.enrich_time(key, spans, state.enrichments)
        if done < 1:
            progress = _DETECTION_SHARE + (1 - _DETECTION_SHARE) * done
            return NextStep(asdict(replace(state, enrichments=enriched)), progress)
        problems = filter(None, [state.problem, *self.enrichments.problems(enriched).values()])
        counts = {name: state.counts.get(name, 0) for name in _COUNTS}
        return Finished({**counts, "notes": list(problems)})

    async def undo(self, run: OperationRun) -> None:
        """Run the enrichments that are owed, as another import passes over stored windows."""
        key, state = CameraKey(run.tenant, run.input["camera"]), _Checkpoint(**run.checkpoint)
        if state.stored_us is not None and run.record.failures < _MAX_FAILURES:
            part = _parts_of(run)[state.part]
            await self._take_outcome(run, state, *await self._analyse(key, part, state.stored_us))

    async def _analyse_parts(
        self, run: OperationRun, key: CameraKey, parts: Sequence[ImportPart]
    ) -> None:
        state = _Checkpoint(**run.checkpoint)
        doubted = state.part if run.record.failures >= _MAX_FAILURES else None
        ahead: deque[asyncio.Task[tuple[ImportTask, ImportOutcome]]] = deque()
        try:
            for number in range(state.part, len(parts)):
                for part in parts[number + len(ahead) : number + 2 * self.worker_count]:
                    stored_us = None if ahead else state.stored_us
                    ahead.append(asyncio.create_task(self._analyse(key, part, stored_us)))
                try:
                    task, outcome = await ahead.popleft()
                except WorkerError as error:
                    if number != doubted or isinstance(error, WorkerStartError):
                        raise
                    _log.warning("imported footage is passed over: %s", error)
                    state = replace(state, problem=_describe_failure(key, parts[number].span))
                else:
                    run.report(_DETECTION_SHARE * (number + 0.7) / len(parts))
                    state = await self._take_outcome(run, state, task, outcome)
                state = replace(state, part=number + 1, stored_us=None)
                progress = _DETECTION_SHARE * state.part / len(parts)
                await run.end_step(NextStep(asdict(state), progress))
        finally:
            await cancel_tasks(list(ahead))

    async def _analyse(
        self, key: CameraKey, part: ImportPart, stored_us: Sequence[int] | None
    ) -> tuple[ImportTask, ImportOutcome]:
        async with self.database.for_tenant(key.tenant) as transaction:
            classes = (await load_camera_classes(transaction)).get(key.camera, self.classes)
            erased = await _load_erased(transaction, key, part.context)
            start_us, end_us = part.span.start_us, part.span.end_us
            rows = await load_windows(transaction, key, start_us - WINDOW_US, end_us + WINDOW_US)
        starts = frozenset(
            [e["start_us"] for e in rows if not e["is_due"]] if stored_us is None else stored_us
        )
        task = ImportTask(
            key=key,
            part=part,
            labels=enabled_labels(classes),
            stored_us=starts,
            stored=merge_spans(
                Span(start_us=e["start_us"], end_us=e["end_us"])
                for e in rows
                if e["start_us"] in starts
            ),
            corrections=await self.corrections.of_camera(key),
            erased=erased,
            needs_pictures=await self.enrichments.needs_pictures(key),
        )
        return task, await self.workers.do(task)

    async def _take_outcome(
        self, run: OperationRun, state: _Checkpoint, task: ImportTask, outcome: ImportOutcome
    ) -> _Checkpoint:
        if not outcome.windows:
            return state
        times = [Span(start_us=each.start_us, end_us=each.end_us) for each in outcome.windows]
        await ImportAnalysisOrders(OperationStore(self.database)).wait_for_days(run.tenant, times)
        async with self._storing:
            stored = await self._load_neighbours(task, outcome)
            found, merged = await asyncio.to_thread(join_events, outcome, stored)
            if state.stored_us is None:
                counts = Counter[str](state.counts)
                counts.update(reason.value for _, reason in outcome.skipped)
                events = sum(each.opens for findings in found for each in findings.objects)
                counts.update(analysed=len(found), events=events)
                state = replace(state, stored_us=sorted(task.stored_us), counts=dict(counts))
                await self._store(run, state, task, found, outcome, merged=merged)
        summaries = [
            replace(summary, objects=findings.objects)
            for findings, (_, summary) in zip(found, outcome.analysed, strict=True)
        ]
        enriched = await self.enrichments.enrich_windows(
            task.key, summaries, task.labels, state.enrichments
        )
        return replace(state, enrichments=enriched)

    async def _load_neighbours(
        self, task: ImportTask, outcome: ImportOutcome
    ) -> list[Contribution]:
        """The objects of other imported windows; live events are never continued."""
        key, span = task.key, task.part.span
        own = merge_spans(Span(start_us=e.start_us, end_us=e.end_us) for e in outcome.windows)
        around = span.start_us - REACH_US, span.end_us + REACH_US
        imported = await ImportedRanges(self.database).spans(key, *around)
        async with self.database.for_tenant(key.tenant) as transaction:
            return [
                found
                for each in imported
                for other in uncovered_parts(each, own)
                for found in await load_objects(transaction, key, other.start_us, other.end_us)
            ]

    async def _store(
        self,
        run: OperationRun,
        state: _Checkpoint,
        task: ImportTask,
        found: Sequence[WindowFindings],
        outcome: ImportOutcome,
        *,
        merged: dict[str, str],
    ) -> None:
        key, results = task.key, late_results(found, (), now_us())
        skipped = [
            SkippedWindow(
                window=window,
                version=PIPELINE_VERSION,
                partition=key.partition,
                position=SETTLED,
                reason=reason,
            )
            for window, reason in outcome.skipped
        ]
        disabled = (OBJECT_LABELS - task.labels) | await self.enrichments.disabled_of(key)
        await DisabledClassLog(self.database, lambda _: disabled).save(outcome.windows)
        async with run.transaction(NextStep(asdict(state))) as transaction:
            await save_late_results(transaction, results, load_camera_rules, skipped)
            await merge_events(transaction, outcome.windows[0], merged, load_camera_rules)
            if await _load_erased(transaction, key, task.part.context) != task.erased:
                raise ResultDeferred(f"{task.what}: some of it was erased meanwhile")


async def _load_erased(transaction: Transaction, key: CameraKey, span: Span) -> Sequence[Span]:
    return merge_spans(
        Span(start_us=each.start_us, end_us=each.end_us)
        for each in await list_erasures(transaction, *key)
        if each.start_us < span.end_us and span.start_us < each.end_us
    )


def _describe_failure(key: CameraKey, span: Span) -> str:
    return (
        f"camera {key.camera}: the analysis failed at {format_time(span.start_us)}, so some "
        "minutes have no events: see the server's log, and import the file again"
    )


def _parts_of(run: OperationRun) -> list[ImportPart]:
    return list(plan_parts(run.input["spans"], are_long=run.input.get("long_parts", False)))
