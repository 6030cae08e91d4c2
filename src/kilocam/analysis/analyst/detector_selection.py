"""Selects the detector of the analysis process, and runs the canary beside it.

The settings name both models. After a decided trial, the verdict selects the detector. Problems
with the canary never stop the configured detector. While the default detector is missing or does
not start, SSDLite takes its place; both changes need no restart. If the accelerator fails, the CPU
takes its place until the next start.
"""

import asyncio
import json
import logging
from collections.abc import Callable
from dataclasses import dataclass, replace
from pathlib import Path

from kilocam.analysis import (
    DETECTOR_MODEL,
    TRIAL_BUCKET,
    AnalysisPool,
    AnalysisSummary,
    BusTrialStore,
    CanaryCounts,
    CanaryLimits,
    CanaryOptions,
    CanaryService,
    CanaryTrial,
    CanaryVerdict,
    ComparisonPool,
    ModelError,
    ModelManifest,
    PieceSource,
    PoolOptions,
    TaskWorkers,
    WorkerError,
    WorkerPool,
    check_detector,
    list_manifests,
    load_manifest,
    load_model,
    worker_command,
)
from kilocam.analysis.analyst.model_status_file import model_list
from kilocam.analysis.detection.default_detector import (
    fallback_notice,
    missing_reason,
    model_files_state,
)
from kilocam.analysis.detection.pipeline import AnalysisOutcome, AnalysisTask
from kilocam.analysis.errors import WorkerStartError
from kilocam.analysis.hardware_decoders import HardwareDecoders
from kilocam.analysis.imports.types import ImportOutcome, ImportTask
from kilocam.analysis.models.manifest import (
    ONNX_RUNTIMES,
    YOLOX_MODEL,
    YOLOX_RUNTIME,
    find_manifest,
)
from kilocam.analysis.models.speech_models import SpeechModelChoice
from kilocam.core import Clock
from kilocam.core.bus import Bus, BusError
from kilocam.core.failures import task_failure
from kilocam.core.files import write_atomic
from kilocam.core.settings import AnalysisSettings
from kilocam.core.types.accelerators import DEVICES_FILE, Accelerator, with_accelerator

_DetectingPool = AnalysisPool | WorkerPool[ImportTask, ImportOutcome]
_log = logging.getLogger(__name__)
_STATUS_INTERVAL_S = 5.0
_RETRY_US = 300_000_000
"""A default detector whose worker crashed or timed out is tried again after this time."""
_COMPARISON_OPTIONS = PoolOptions(workers=1, start_s=180.0)
"""The canary's worker gets a long time to start: a busy machine is slow, and three failures end a
trial."""
_LARGE_TASK_S, _LARGE_RSS_BYTES = 300.0, 3 * 1024**3
"""A large detector may take seconds for each run, and a window may need dozens of runs."""


class DetectorSelection:
    """The detection models of one analysis process. Create it before the bus is connected.

    It is an `AnalysisObserver` for the canary.
    """

    def __init__(
        self,
        settings: AnalysisSettings,
        directory: Path,
        bus: Bus,
        clock: Clock,
        status_file: Path,
        *,
        detect_command: Callable[[str], tuple[str, ...]],
    ) -> None:
        """`detect_command` returns the command that starts a worker with a detector."""
        self._settings = settings
        self._directory = directory
        self._bucket = bus.key_value(TRIAL_BUCKET, CanaryTrial) if settings.canary else None
        self._clock = clock
        self._status_file = status_file
        self._detect_command = detect_command
        self._current: ModelManifest | None = None
        self._candidate: ModelManifest | None = None
        self._trials: BusTrialStore | None = None
        self._trial: CanaryTrial | None = None
        self._problem = ""
        self.accelerator = settings.accelerator
        """The accelerator in use; the CPU after the configured one has failed."""
        self._accelerator_problem = ""
        self.decoders = HardwareDecoders()
        self._written_devices: list[str] = []
        self.start_error = ""
        """Why no detector could be started, for the user; empty if one was."""
        self._pools: list[tuple[_DetectingPool, Callable[[str], tuple[str, ...]]]] = []
        """The pools that run the detector in use, with their commands."""
        self._fallback = ""
        """Why the default detector does not run; empty if it does, or another one is configured."""
        self._files: object = None
        """The state of the default detector's files when it was last tried, to notice changes."""
        self._retry_us: int | None = None
        self._switching = asyncio.Lock()
        self._switched = asyncio.Event()
        self._footage: PieceSource | None = None
        self._active: ModelManifest | None = None
        self.canary: CanaryService | None = None
        self._canary_pool: ComparisonPool | None = None

    async def start(self, options: PoolOptions) -> AnalysisPool:
        """Start workers with the selected detector.

        Raises:
            ModelError, WorkerError: The detector does not work. The model status shows it, too.
            BusError: The verdict on the canary cannot be read.
        """
        try:
            pool = await self._start(options)
        except (ModelError, WorkerError) as error:
            self.start_error = f"nothing is analysed: {error}"
            await self._write_status("")
            raise
        self.start_error = ""
        return pool

    async def _start(self, options: PoolOptions) -> AnalysisPool:
        self._fallback = ""
        if self._settings.detector != YOLOX_MODEL:
            return await self._start_model(self._settings.detector, options)
        self._files = await asyncio.to_thread(model_files_state, self._directory)
        reason = await asyncio.to_thread(missing_reason, self._directory)
        if not reason:
            try:
                return await self._start_model(YOLOX_MODEL, options)
            except (ModelError, WorkerError) as error:
                reason = self._failed(error)
        pool = await self._start_model(DETECTOR_MODEL, options)
        self._note_fallback(reason)
        return pool

    async def _start_model(self, reference: str, options: PoolOptions) -> AnalysisPool:
        current = self._current = load_manifest(reference, self._directory)
        check_detector(current)
        await self._load_canary(current)
        if self._promoted is not None:
            try:
                return await self._start_pool(self._promoted, options)
            except (ModelError, WorkerError) as error:
                self._disable_canary(f"{current.reference} runs instead: {error}")
        return await self._start_pool(current, options)

    def follow(self, footage: PieceSource) -> None:
        """Begin the canary's trial on this footage, if there is an undecided one."""
        self._footage, self.canary, self._canary_pool = footage, None, None
        undecided = self._trial is not None and self._trial.verdict is CanaryVerdict.UNDECIDED
        if not undecided or not (self._current and self._candidate and self._trials):
            return
        names = (self._current.reference, self._candidate.reference)
        command = worker_command(self._directory, "compare", *names)
        self._canary_pool = ComparisonPool(
            with_accelerator(command, self.accelerator), _COMPARISON_OPTIONS
        )
        self.canary = CanaryService(
            footage=footage,
            workers=self._canary_pool,
            trials=self._trials,
            clock=self._clock,
            options=CanaryOptions(camera_share=self._settings.canary_share),
            on_decision=self._apply_verdict,
        )

    def on_analysed(self, summary: AnalysisSummary) -> None:
        """Pass an analysed window to the canary."""
        if self.canary is not None:
            self.canary.on_analysed(summary)

    def dropped(self, partition: int) -> None:
        """Tell the canary that the lease of a partition has ended."""
        if self.canary is not None:
            self.canary.dropped(partition)

    def add_pool(self, pool: _DetectingPool, command: Callable[[str], tuple[str, ...]]) -> None:
        """Make a further pool run the detector in use, now and after each change."""
        self._pools.append((pool, command))
        if self._active is not None:
            self._use(self._active)

    def guard(self, workers: _Workers) -> _Workers:
        """Wrap workers: if the model or device fails, their windows wait for the fall-back."""
        return _GuardedWorkers(workers, self)

    async def run(self, likeness_problem: Callable[[], str] = str) -> None:
        """Run the canary, follow the default detector's files and write the status until cancelled.

        Args:
            likeness_problem: Returns why no embeddings are stored; empty if they are.
        """
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self._write_status_regularly(likeness_problem))
            while True:
                trial = tasks.create_task(self._run_canary())
                await self._switched.wait()
                self._switched.clear()
                trial.cancel()
                await asyncio.wait([trial])
                if self._footage is not None:
                    self.follow(self._footage)

    async def _run_canary(self) -> None:
        if (canary := self.canary) is not None and (pool := self._canary_pool) is not None:
            try:
                await canary.run()
            finally:
                await pool.__aexit__()

    async def check_default(self) -> None:
        """Change to or from the fall-back if the files of the default detector have changed."""
        if self._settings.detector != YOLOX_MODEL:
            return
        async with self._switching:
            files = await asyncio.to_thread(model_files_state, self._directory)
            is_due = self._retry_us is not None and self._clock.monotonic_us() >= self._retry_us
            if files == self._files and not is_due:
                return
            self._retry_us = None
            reason = await asyncio.to_thread(missing_reason, self._directory) or await self._try()
            try:
                await self._switch(DETECTOR_MODEL if reason else YOLOX_MODEL)
            except (ModelError, BusError) as error:  # tried again at the next check
                self._note_fallback(f"{reason}; {error}" if reason else str(error))
            else:
                self._files = files
                self._note_fallback(reason)

    async def _try(self) -> str:
        """Start a worker with the default detector; returns why it does not start."""
        command = with_accelerator(self._detect_command(YOLOX_MODEL), self.accelerator)
        try:
            async with AnalysisPool(command, _COMPARISON_OPTIONS):
                return ""
        except (ModelError, WorkerError) as error:
            return self._failed(error)

    def _failed(self, error: Exception) -> str:
        if isinstance(error, WorkerError):
            self._retry_us = self._clock.monotonic_us() + _RETRY_US
        return str(error)

    async def _switch(self, reference: str) -> None:
        """Make all pools use another detector, and compare the canary with that one."""
        current = load_manifest(reference, self._directory)
        if current != self._current:
            await self._load_canary(current)
            self._current = current
            self._use(self._promoted or current)
            self._switched.set()
            _log.info("%s detects objects from now on", self.looking)

    def _note_fallback(self, reason: str) -> None:
        if reason and reason != self._fallback:
            _log.info("%s", fallback_notice(reason))
        self._fallback = reason

    @property
    def looking(self) -> str:
        """Reference of the detector in use; empty before `start`."""
        return self._active.reference if self._active is not None else ""

    @property
    def problem(self) -> str:
        """Why accelerator, default detector or canary do not run; analysis works all the same."""
        canary = self._problem or (self.canary.problem if self.canary is not None else "")
        return "; ".join(filter(None, [self._accelerator_problem, self.fallback, canary]))

    @property
    def fallback(self) -> str:
        """The notice that SSDLite runs in place of the default detector; empty if it does not."""
        return fallback_notice(self._fallback) if self._fallback and not self._promoted else ""

    async def _load_canary(self, current: ModelManifest) -> None:
        """Load the canary's model and the state of its trial."""
        self._candidate = self._trials = self._trial = None
        self._problem = ""
        if self._bucket is None:
            return
        try:
            candidate = load_model(self._settings.canary, self._directory).manifest
            check_detector(candidate)
            if candidate.reference == current.reference:
                raise ModelError(
                    f"{current.reference} is the detector in use; choose another model"
                )
        except ModelError as error:
            self._disable_canary(str(error))
            return
        self._candidate = candidate
        self._trials = BusTrialStore(
            self._bucket,
            current,
            candidate,
            limits=CanaryLimits(promoting_us=self._settings.canary_least),
            clock=self._clock,
        )
        self._trial = await self._trials.add(CanaryCounts())

    def _disable_canary(self, why: str) -> None:
        self._problem = f"the canary {self._settings.canary} is not used: {why}"
        _log.warning("%s", self._problem)

    @property
    def _promoted(self) -> ModelManifest | None:
        promoted = self._trial is not None and self._trial.verdict is CanaryVerdict.PROMOTED
        return self._candidate if promoted else None

    async def _start_pool(self, manifest: ModelManifest, options: PoolOptions) -> AnalysisPool:
        async def start(accelerator: Accelerator) -> AnalysisPool:
            command = with_accelerator(self._detect_command(manifest.reference), accelerator)
            _widen_limits(pool := AnalysisPool(command, options), manifest)
            return await pool.__aenter__()

        try:
            pool = await start(self.accelerator)
        except (ModelError, WorkerError) as error:
            if self.accelerator == "cpu":
                raise
            pool = await start("cpu")  # if this fails too, the fault is the model's
            self.give_up_accelerator(error)
        self._pools, self._active = [(pool, self._detect_command)], manifest
        return pool

    def give_up_accelerator(self, error: Exception) -> None:
        """Detect on the CPU from now on."""
        if self.accelerator != "cpu":
            self._accelerator_problem = f"the CPU detects objects until the next start: {error}"
            _log.warning("%s", self._accelerator_problem)
            self.accelerator = "cpu"
            if self._active is not None:
                self._use(self._active)

    def _use(self, manifest: ModelManifest) -> None:
        self._active = manifest
        for pool, command in self._pools:
            _widen_limits(pool, manifest)
            pool.change_command(with_accelerator(command(manifest.reference), self.accelerator))

    def _apply_verdict(self, trial: CanaryTrial) -> None:
        self._trial = trial
        if self._promoted is not None:
            self._use(self._promoted)

    @property
    def trial(self) -> CanaryTrial | None:
        """The newest state of the canary's trial."""
        return (self.canary and self.canary.trial) or self._trial

    async def _write_status_regularly(self, likeness_problem: Callable[[], str]) -> None:
        while True:
            await self._write_status(likeness_problem())
            await asyncio.sleep(_STATUS_INTERVAL_S)
            await self.check_default()

    async def _write_status(self, likeness_problem: str) -> None:
        known, likeness, speech_model = await asyncio.to_thread(self._installed)
        problem = "; ".join(filter(None, [self.start_error, self.problem]))
        unreadable = [str(each) for each in known if isinstance(each, ModelError)]
        # Not in a thread, because the event loop changes these attributes.
        status = model_list(
            [each for each in known if isinstance(each, ModelManifest)],
            configured=self._current,
            looking=self._active,
            candidate=self._candidate,
            trial=self.trial,
            likeness=likeness,
            problem="; ".join(
                filter(None, [problem, *(e for e in unreadable if e not in problem)])
            ),
            likeness_problem=likeness_problem,
            speech_model=speech_model,
        )
        failure = task_failure("writing the status of models", "disks")
        try:
            await asyncio.to_thread(
                write_atomic, self._status_file, json.dumps(status), durable=False
            )
            if (devices := [self.accelerator, self.decoders.summary]) != self._written_devices:
                file = self._status_file.with_name(DEVICES_FILE)
                await asyncio.to_thread(write_atomic, file, json.dumps(devices), durable=False)
                self._written_devices = devices
        except OSError as error:
            _log.warning("the model status cannot be written: %s", error)
            failure.report(str(error))
        else:
            failure.clear()

    def _installed(self) -> tuple[list[ModelManifest | ModelError], ModelManifest | None, str]:
        speech = SpeechModelChoice(self._directory, self._settings.speech_model)
        likeness = self._settings.likeness
        embedding = find_manifest(likeness, self._directory) if likeness else None
        return list(list_manifests(self._directory)), embedding, speech.name


def _widen_limits(pool: _DetectingPool, manifest: ModelManifest) -> None:
    """Raise the time and memory limits for a large detector, whose workers would be killed."""
    if manifest.runtime in (YOLOX_RUNTIME, *ONNX_RUNTIMES) and manifest.name != YOLOX_MODEL:
        pool.options = replace(
            pool.options,
            task_s=max(pool.options.task_s, _LARGE_TASK_S),
            max_rss_bytes=max(pool.options.max_rss_bytes, _LARGE_RSS_BYTES),
        )


_Workers = TaskWorkers[AnalysisTask, AnalysisOutcome]


@dataclass(frozen=True, slots=True)
class _GuardedWorkers:
    workers: _Workers
    selection: DetectorSelection

    async def do(self, task: AnalysisTask) -> AnalysisOutcome:
        selection = self.selection
        before = selection.looking, selection.accelerator
        try:
            return await self.workers.do(task)
        except (ModelError, WorkerError) as error:
            if isinstance(error, ModelError):
                await selection.check_default()
            # After a crash, the runner first repeats the task without its hardware decoders.
            is_at_start = isinstance(error, ModelError | WorkerStartError)
            if selection.looking == before[0] and (is_at_start or not task.decoder_devices):
                selection.give_up_accelerator(error)
            if (selection.looking, selection.accelerator) == before:
                raise
            raise WorkerStartError(str(error)) from error
