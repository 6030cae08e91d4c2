"""The role `analyst`: analyses windows of footage.

It takes windows from the queue, reads their footage from disk and writes events to the database. It
waits for queue and database, and no other process waits for it. Without models nothing is analysed;
its state then says so.
"""

import asyncio
import json
import logging
import os
import time
from collections.abc import Callable, Iterable, Sequence
from contextlib import AsyncExitStack, suppress
from dataclasses import replace
from functools import partial
from itertools import starmap
from pathlib import Path

from kilocam.analysis import (
    LEASE_GROUP,
    PIPELINE_VERSION,
    AnalysisOptions,
    AnalysisPool,
    AnalysisService,
    BackfillService,
    BusWindowSource,
    ModelError,
    PoolOptions,
    SchedulerOptions,
    WorkerError,
    models_directory,
)
from kilocam.analysis.analyst.archive_footage import ArchiveFootage, ArchiveSound
from kilocam.analysis.analyst.camera_settings import CameraAnalysisSettings
from kilocam.analysis.analyst.corrections import CorrectingWorkers, CorrectionCache
from kilocam.analysis.analyst.detector_selection import DetectorSelection
from kilocam.analysis.analyst.enrichment_switches import EnrichmentSwitches
from kilocam.analysis.analyst.enrichments import STATES, EnrichmentParts, enrichment_runner
from kilocam.analysis.analyst.imports import ImportAnalysis, ImportAnalysisPool
from kilocam.analysis.analyst.live_results import LiveResultStorage
from kilocam.analysis.analyst.picture_health import picture_health_service
from kilocam.analysis.analyst.skipped_windows import SkippedWindowAnalysis
from kilocam.analysis.analyst.state_history import StateHistory
from kilocam.analysis.analyst.stored_enrichments import StoredEnrichments
from kilocam.analysis.detection.state_store import DetectionStateStore
from kilocam.analysis.enrichments.runner import EnrichmentRunner
from kilocam.analysis.enrichments.worker_turns import WorkerTurns
from kilocam.analysis.machine_models.model_manager import manage_models
from kilocam.analysis.machine_models.shared_models import share_models
from kilocam.analysis.scheduling.learned_thresholds import load_machine_thresholds
from kilocam.analysis.workers.task_batcher import TaskBatcher
from kilocam.cameras.exchange.device_report_exchange import receive_device_reports
from kilocam.cameras.exchange.effort_exchange import send_effort_reports
from kilocam.cameras.types.analysis_effort import Effort
from kilocam.cameras.types.device_reports import DeviceReport, DeviceReports
from kilocam.core import CameraKey, SystemClock
from kilocam.core.background import align_pause, run_together
from kilocam.core.bus import Bus, BusError, LeaseSet
from kilocam.core.database import DatabaseError, PoolLimits, TenantDatabase
from kilocam.core.files import read_text_or_empty
from kilocam.core.machine.limits import CoreShares
from kilocam.core.machine.system_calls import create_memory_file
from kilocam.core.operations import OperationKind, OperationStore, OperationWorker
from kilocam.core.tasks import Work, run_vital, supervise_all
from kilocam.core.types.accelerators import with_accelerator
from kilocam.core.types.operation_kinds import HISTORY_KIND
from kilocam.events import BackfillQueue, DisabledClassLog, WindowWriter, enabled_labels
from kilocam.events.backfill.import_orders import ANALYSE_IMPORT_KIND, ORDER_TOPIC
from kilocam.events.store.enrichment_progress import EnrichmentProgress
from kilocam.fleet import DocumentStore, load_camera_rules
from kilocam.recording.log import Archive
from kilocam.run.installation.archives import is_plain, open_archive, recorder_sockets
from kilocam.run.installation.installation import Installation
from kilocam.run.installation.message_schemas import create_bus
from kilocam.run.roles.analyst.enrichment_metrics import show_enrichment_metrics
from kilocam.run.roles.analyst.machine_share import (
    follow_shares,
    report_load,
    save_thresholds_regularly,
)
from kilocam.run.roles.analyst.metrics import show_analysis_metrics, show_model_metrics
from kilocam.run.roles.analyst.worker import analysis_worker_command, installation_worker_command
from kilocam.run.supervisor.role_process import RoleProcess, freeze_garbage_collector

_log = logging.getLogger(__name__)
_RETRY_S = 1.0
_FEW_CAMERAS = 8
"""For up to so many, the spare worker is not worth its memory, nor another one for a short peak."""
_SHORT_PEAK_S, _START_PEAK_S = 4.0, 30.0
"""At the start, all processes load their code and models at once."""
_DATABASE_LIMITS = PoolLimits(grow_after_s=0.5)
"""Many loops begin at the same moment, and each would open a connection."""
_BACKFILL_POOL = PoolOptions(workers=1, idle_s=120.0, start_s=300.0, task_s=120.0)
"""Long timeouts, because the worker has the lowest priority."""
_MODEL_RETRY_S = 15.0
_REPORT_EVERY_S = 1.0


async def main(child: RoleProcess) -> None:
    """Analyse windows until the process must stop."""
    await child.until_stopped({}, vital={"running the analysis": _AnalystProcess(child).run})


class _AnalystProcess:
    """Starts the services of the process in their order, and stops them in reverse."""

    def __init__(self, child: RoleProcess) -> None:
        self._child = child
        self._installation = installation = Installation.from_json(child.config)
        self._settings = installation.settings
        self._limits = installation.limits
        self._workers = self._limits.workers_of(installation.analyst_names.index(child.name))
        self._side_pools: list[AnalysisPool] = []
        """Those of the services beside detection."""
        self._tasks: dict[str, Work] = {}
        self._vital: dict[str, Work] = {}
        """Tasks that hold windows or workers, and so cannot begin twice."""
        self._clock = SystemClock()
        self._bus = create_bus(child)
        self._database = TenantDatabase(
            installation.shards, installation.database_secrets, limits=_DATABASE_LIMITS
        )
        self._corrections = CorrectionCache(self._database, self._clock)
        self._states = DetectionStateStore()
        analysis = self._settings.analysis
        labels = enabled_labels(analysis.classes)
        self._by_camera = CameraAnalysisSettings(self._database, analysis.tenant_weight, labels)
        self._command = _worker_command(installation)
        self._model_file = installation.data.model_status(child.name)
        self._models = DetectorSelection(
            self._settings.analysis,
            models_directory(),
            self._bus,
            self._clock,
            self._model_file,
            detect_command=self._command,
        )

    async def run(self) -> None:
        child, database, models = self._child, self._database, self._models
        lease_file = self._installation.data.lease(child.name)
        # The previous process of this name has ended, so its leases can be taken over.
        predecessor = await asyncio.to_thread(read_text_or_empty, lease_file)
        leases = self._bus.leases(
            LEASE_GROUP, holder=child.name, predecessor=predecessor, weight=self._workers
        )
        async with database, self._bus, AsyncExitStack() as stack:
            if self._installation.is_shared:  # before the workers: it may add their detector
                await _wait_for_database(child, database)
                machine, documents = self._installation.machine_name, DocumentStore(database)
                await stack.enter_async_context(manage_models(self._bus, machine, documents))
            workers = self._workers + self._limits.spare_workers
            options = PoolOptions(workers=workers, min_workers=1)
            pool = await _start_pool(child, models, options)
            stack.push_async_exit(pool)
            await _wait_for_database(child, database)
            archive = open_archive(self._installation)
            await stack.enter_async_context(leases)
            storage, enrichments = await self._enrichments(stack, archive)
            await asyncio.to_thread(_save_lease_holder, lease_file, leases.name)
            analyst = await self._live_analysis(leases, pool, archive, storage, enrichments)
            backfill = self._backfill(stack, analyst, enrichments)
            self._add_operations(stack, analyst, archive, backfill, enrichments)
            show_enrichment_metrics(child, enrichments)
            show_model_metrics(child, models, backfill)
            freeze_garbage_collector()

            def problems() -> Iterable[str]:
                return enrichments.problem, models.problem, backfill.problem_report

            def set_shares(shares: CoreShares) -> None:
                enrichments.set_shares(shares)
                backfill.options = replace(backfill.options, core_share=shares.backfill)

            side = [(each, 1) for each in (*enrichments.pools, *self._side_pools)]
            self._tasks |= {
                "dividing the cores": partial(
                    follow_shares, child.run_dir, self._limits, set_shares
                ),
                "measuring the load": partial(report_load, child, [(pool, self._workers), *side]),
                "reporting the state of the analysis": partial(
                    _report, child, self._bus, analyst, problems
                ),
            }
            if self._installation.is_shared:
                self._tasks["sharing the state of models"] = partial(
                    share_models, self._bus, self._model_file
                )
            self._vital |= {
                "analysing skipped footage": backfill.run,
                "choosing the detector": partial(
                    models.run, lambda: enrichments.problem_of("embeddings")
                ),
            }
            await run_together(supervise_all(self._tasks), *starmap(run_vital, self._vital.items()))

    async def _enrichments(
        self, stack: AsyncExitStack, archive: Archive
    ) -> tuple[LiveResultStorage, EnrichmentRunner]:
        """The storage of live analysis, and the enrichments, which get the objects it stores."""
        database, by_camera = self._database, self._by_camera
        switches = EnrichmentSwitches(database, self._clock)
        enrichments: EnrichmentRunner

        def disabled_of(key: CameraKey) -> frozenset[str]:
            switched_off = by_camera.disabled_of(key) | switches.disabled_of(key)
            return switched_off | enrichments.disabled_of(key)

        storage = LiveResultStorage(database, DisabledClassLog(database, disabled_of))
        parts = EnrichmentParts(
            turns=WorkerTurns() if self._limits.has_small_memory else None,
            footage=ArchiveFootage(archive),
            sound=ArchiveSound(archive),
            database=database,
            clock=self._clock,
            settings=self._settings,
            switches=switches,
            objects=storage,
            states=self._states,
            labels=by_camera.labels_of,
            keyring=self._installation.keyring,
            corrections=self._corrections,
            recording_gaps=archive.gaps,
            erased=lambda *time: self._installation.erasures.current().within(*time),
        )
        enrichments = await stack.enter_async_context(enrichment_runner(parts))
        storage.on_saved = enrichments.add_objects
        return storage, enrichments

    async def _live_analysis(
        self,
        leases: LeaseSet,
        pool: AnalysisPool,
        archive: Archive,
        storage: LiveResultStorage,
        enrichments: EnrichmentRunner,
    ) -> AnalysisService:
        """The service that analyses new windows. Adds the tasks that must run for it."""
        database, settings, by_camera = self._database, self._settings.analysis, self._by_camera
        devices = DeviceReports(self._clock)
        health = picture_health_service(database)
        batcher = TaskBatcher(pool, lambda task: task.decoder_key)
        self._models.follow(ArchiveFootage(archive))
        scheduler = SchedulerOptions(
            workers=self._workers,
            effort=Effort(settings.effort),
            weight=by_camera.weight_of,
            duty=devices.duty_at,
        )

        saved = map(self._installation.data.learned_thresholds, self._installation.analyst_names)
        _follow_camera_count(pool, self._workers, lambda: analyst.status().cameras)
        analyst = AnalysisService(
            source=BusWindowSource(self._bus, leases),
            sink=storage,
            workers=CorrectingWorkers(self._models.guard(batcher), self._corrections),
            options=AnalysisOptions(
                scheduler=scheduler,
                labels=by_camera.labels_of,
                needs_pictures=lambda key: (
                    health.needs_pictures(key) or enrichments.needs_pictures(key)
                ),
                load_objects=storage.load_objects,
                busy_s=lambda: pool.busy_s,
                worker_count=pool.max_size,
            ),
            clock=self._clock,
            learnt=await asyncio.to_thread(load_machine_thresholds, saved),
            observers=[by_camera, health, enrichments, self._models],
            states=self._states,
            decoders=self._models.decoders,
        )
        show_analysis_metrics(self._child, analyst, pool, storage)
        progress = EnrichmentProgress(database)
        self._vital |= {
            "passing windows to workers": batcher.run,
            "analysing windows": analyst.run,
            "running enrichments": enrichments.run,
        }
        self._tasks |= {
            "reading the settings of cameras": by_camera.run,
            "storing the faults of pictures": health.run,
            "making up enrichments": partial(
                enrichments.follow_partitions, progress, lambda: analyst.partitions
            ),
            "receiving the triggers of cameras": partial(
                receive_device_reports, self._bus, devices, partial(_trigger, analyst)
            ),
            "sending reports of the analysis": partial(
                send_effort_reports, self._bus, analyst.effort_report
            ),
            "saving the usual activity of cameras": partial(
                save_thresholds_regularly, self._installation, self._child.name, analyst
            ),
        }
        return analyst

    def _add_operations(
        self,
        stack: AsyncExitStack,
        analyst: AnalysisService,
        archive: Archive,
        backfill: BackfillService,
        enrichments: EnrichmentRunner,
    ) -> None:
        database, name = self._database, f"{self._installation.machine_name}/{self._child.name}"
        worker = OperationWorker(OperationStore(database), name)
        history = StateHistory(database, archive, enrichments.loops[STATES])
        worker.add(OperationKind(HISTORY_KIND, history.step))
        stored = StoredEnrichments(database, archive, enrichments, history, self._corrections)
        classes = self._settings.analysis.classes
        late = SkippedWindowAnalysis(database, archive, backfill, classes, stored.read_texts)
        worker.add(OperationKind("analyse_windows", late.step))
        pool = self._import_workers(stack, analyst)
        imports = ImportAnalysis(
            database=database,
            workers=pool,
            worker_count=pool.size,
            enrichments=stored,
            corrections=self._corrections,
            classes=classes,
        )
        worker.add(OperationKind(ANALYSE_IMPORT_KIND, imports.step, imports.undo))
        listen = partial(self._bus.broadcast(ORDER_TOPIC).listen, lambda _: worker.wake())
        self._tasks |= {
            "running operations of the analysis": worker.run,
            "listening for imports": listen,
            "putting live cameras before imports": pool.yield_to_live_cameras,
        }

    def _import_workers(
        self, stack: AsyncExitStack, analyst: AnalysisService
    ) -> ImportAnalysisPool:
        command = partial(self._command, kind="import")
        pool = ImportAnalysisPool(
            with_accelerator(command(self._models.looking), self._models.accelerator),
            self._limits.workers,
            has_live_cameras=lambda: analyst.status().cameras > 0,
        )
        self._models.add_pool(pool, command)
        stack.push_async_exit(pool)
        return pool

    def _backfill(
        self, stack: AsyncExitStack, analyst: AnalysisService, enrichments: EnrichmentRunner
    ) -> BackfillService:
        command, accelerator = partial(self._command, kind="seek"), self._models.accelerator
        pool = AnalysisPool(
            with_accelerator(command(self._models.looking), accelerator), _BACKFILL_POOL
        )
        self._models.add_pool(pool, command)
        self._side_pools.append(pool)
        stack.push_async_exit(pool)  # not entered, because that would start a worker
        return BackfillService(
            workers=CorrectingWorkers(pool, CorrectionCache(self._database, self._clock)),
            sink=BackfillQueue(self._database, self._clock, load_camera_rules),
            partitions=lambda: analyst.partitions,
            on_saved=enrichments.add_objects,
        )


def _trigger(analyst: AnalysisService, reports: Sequence[DeviceReport]) -> None:
    for report in reports:
        if report.camera_events == "trigger":
            analyst.recheck_duty(report.key)


def _worker_command(installation: Installation) -> Callable[..., tuple[str, ...]]:
    """The command of a worker, as a function of the detector and the kind of work."""
    models = models_directory()
    if is_plain(installation):
        recorders = recorder_sockets(installation)
        return partial(analysis_worker_command, models, installation.footage, recorders)
    # The settings contain secrets, so workers read them from the memory of this process.
    memory = create_memory_file("installation")
    os.write(memory, json.dumps(installation.to_json()).encode())
    return partial(installation_worker_command, models, Path(f"/proc/{os.getpid()}/fd/{memory}"))


def _save_lease_holder(file: Path, name: str) -> None:
    with suppress(OSError):
        file.write_text(name)


async def _wait_for_database(child: RoleProcess, database: TenantDatabase) -> None:
    """Wait until the control process has created the tables and their partitions."""
    while True:
        try:
            if await WindowWriter(database, PIPELINE_VERSION).is_database_ready():
                return
            child.report("waiting for control to prepare the database", ready=False)
        except DatabaseError as error:
            child.report(f"waiting for the database: {error}", ready=False)
        await asyncio.sleep(_RETRY_S / 10)


def _follow_camera_count(pool: AnalysisPool, workers: int, cameras: Callable[[], int]) -> None:
    options, began_s = pool.options, time.monotonic()

    def grow_after_s() -> float:
        if cameras() > _FEW_CAMERAS:
            return options.grow_after_s
        return _START_PEAK_S if time.monotonic() - began_s < _START_PEAK_S else _SHORT_PEAK_S

    pool.max_size = lambda: workers if cameras() <= _FEW_CAMERAS else options.workers
    pool.grow_after_s = grow_after_s


async def _start_pool(
    child: RoleProcess, models: DetectorSelection, options: PoolOptions
) -> AnalysisPool:
    """Start the workers; without models wait for them, and report why nothing is analysed."""
    while True:
        try:
            return await models.start(options)
        except BusError as error:
            child.report(f"waiting: {error}", ready=True)
            await asyncio.sleep(_RETRY_S)
            continue
        except ModelError, WorkerError:
            _log.warning("%s", models.start_error)
            child.report(models.start_error, ready=True)
        await asyncio.sleep(_MODEL_RETRY_S)


async def _report(
    child: RoleProcess, bus: Bus, analyst: AnalysisService, problems: Callable[[], Iterable[str]]
) -> None:
    while True:
        status = analyst.status()
        total = status.windows
        state = f"waiting: {bus.problem}" if bus.problem else f"analysing {status.cameras} cameras"
        if status.key_frames_only:
            state += ", key frames only: the machine is overloaded"
        elif status.effort is not Effort.FULL:
            state += f", effort {status.effort}"
        if status.last_error:
            state += f"; all recent analyses failed: {status.last_error}"
        state = "; ".join(filter(None, [state, *problems()]))
        child.report(
            state,
            ready=True,
            cameras=status.cameras,
            offered=total["offered"],
            looked=total["looked"],
            skipped=total["offered"] - total["looked"] - total["pending"],
            pending=total["pending"],
        )
        await asyncio.sleep(align_pause(_REPORT_EVERY_S))
