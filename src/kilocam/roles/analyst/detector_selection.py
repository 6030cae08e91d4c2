"""Selects the detector of the analysis process, and runs the canary beside it.

The settings name both models. After a decided trial, the verdict selects the detector. Problems
with the canary never stop the configured detector.
"""

import asyncio
import logging
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path

from kilocam.analysis import (
    TRIAL_BUCKET,
    AnalysisObserver,
    AnalysisPool,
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
    WorkerError,
    check_detector,
    list_manifests,
    load_manifest,
    load_model,
    worker_command,
)
from kilocam.bus import Bus
from kilocam.core import Clock
from kilocam.core.metrics import counts_by_label
from kilocam.core.settings import AnalysisSettings
from kilocam.core.types.accelerators import with_accelerator
from kilocam.roles.analyst.model_status_file import model_list, write_model_status
from kilocam.supervisor.role_process import RoleProcess

_log = logging.getLogger(__name__)
_STATUS_INTERVAL_S = 5.0
_COMPARISON_OPTIONS = PoolOptions(workers=1, start_s=180.0)
"""Long timeout, because a busy machine starts slowly and three failures end a trial."""


class DetectorSelection:
    """The detection models of one analysis process. Create it before the bus is connected."""

    def __init__(
        self,
        settings: AnalysisSettings,
        directory: Path,
        bus: Bus,
        clock: Clock,
        status_file: Path,
        *,
        look_command: Callable[[str], tuple[str, ...]],
    ) -> None:
        """`look_command` returns the command that starts a worker with a detector."""
        self._settings = settings
        self._directory = directory
        self._bucket = bus.key_value(TRIAL_BUCKET, CanaryTrial) if settings.canary else None
        self._clock = clock
        self._status_file = status_file
        self._look_command = look_command
        self._current: ModelManifest | None = None
        self._candidate: ModelManifest | None = None
        self._trials: BusTrialStore | None = None
        self._trial: CanaryTrial | None = None
        self._problem = ""
        self.start_error = ""
        """Why no detector could be started, for the user; empty if one was."""
        self._pool: AnalysisPool | None = None
        self._active: ModelManifest | None = None
        self._canary: CanaryService | None = None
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
        current = self._current = load_manifest(self._settings.detector, self._directory)
        check_detector(current)
        await self._load_canary(current)
        if self._promoted is not None:
            try:
                return await self._start_pool(self._promoted, options)
            except (ModelError, WorkerError) as error:
                self._disable_canary(f"{current.reference} runs instead: {error}")
        return await self._start_pool(current, options)

    def follow(self, footage: PieceSource) -> Sequence[AnalysisObserver]:
        """Return the canary service as an observer, or nothing without a trial."""
        undecided = self._trial is not None and self._trial.verdict is CanaryVerdict.UNDECIDED
        if not undecided or not (self._current and self._candidate and self._trials):
            return ()
        names = (self._current.reference, self._candidate.reference)
        command = worker_command(self._directory, "compare", *names)
        self._canary_pool = ComparisonPool(
            with_accelerator(command, self._settings.accelerator), _COMPARISON_OPTIONS
        )
        self._canary = CanaryService(
            footage=footage,
            workers=self._canary_pool,
            trials=self._trials,
            clock=self._clock,
            options=CanaryOptions(camera_share=self._settings.canary_share),
            on_decision=self._apply_verdict,
        )
        return (self._canary,)

    async def run(self, likeness_problem: Callable[[], str] = str) -> None:
        """Run the canary until it is decided, and write the model status until cancelled.

        Args:
            likeness_problem: Returns why no embeddings are stored; empty if they are.
        """
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self._write_status_regularly(likeness_problem))
            if self._canary is not None and self._canary_pool is not None:
                try:
                    await self._canary.run()
                finally:
                    await self._canary_pool.__aexit__()

    @property
    def looking(self) -> str:
        """Reference of the detector in use; empty before `start`."""
        return self._active.reference if self._active is not None else ""

    @property
    def problem(self) -> str:
        """Why the canary does not run; empty if it does, or if there is none."""
        return self._problem or (self._canary.problem if self._canary is not None else "")

    def show_metrics(self, child: RoleProcess) -> None:
        """Publish the counters of the canary and its trial."""
        metrics = child.metrics("analyse")

        def requests() -> Iterable[tuple[tuple[str], float]]:
            counts = self._canary.counts if self._canary is not None else {}
            return counts_by_label(counts)

        def tally() -> Iterable[tuple[tuple[str, str], float]]:
            trial = self._trial_now()
            if trial is None:
                return
            yield ("", "looks"), trial.tally.looks
            yield ("", "failed"), trial.tally.failed
            yield ("", "cost_us"), trial.tally.cost_us
            yield ("", "candidate_cost_us"), trial.tally.candidate_cost_us
            for kind, count in trial.tally.kinds.items():
                yield (kind, "known"), count.known
                yield (kind, "missed"), count.missed
                yield (kind, "found"), count.found
                yield (kind, "extra"), count.extra

        def verdict() -> Iterable[tuple[tuple[str, str], float]]:
            trial = self._trial_now()
            return [((trial.candidate, str(trial.verdict)), 1)] if trial is not None else []

        metrics.watch_counters(
            "canary", "Pictures to compare with the canary, by result.", ("what",), requests
        )
        metrics.watch_gauges(
            "trial",
            "Counts of the canary's trial, of all analysis processes.",
            ("kind", "what"),
            tally,
        )
        metrics.watch_gauges(
            "trial_verdict",
            "1 for the present verdict on the canary.",
            ("candidate", "verdict"),
            verdict,
        )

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
        self._pool = await AnalysisPool(
            self._worker_command(manifest.reference), options
        ).__aenter__()
        self._active = manifest
        return self._pool

    def _worker_command(self, detector: str) -> tuple[str, ...]:
        return with_accelerator(self._look_command(detector), self._settings.accelerator)

    def _apply_verdict(self, trial: CanaryTrial) -> None:
        self._trial = trial
        if self._promoted is not None and self._pool is not None:
            self._pool.change_command(self._worker_command(self._promoted.reference))
            self._active = self._promoted

    def _trial_now(self) -> CanaryTrial | None:
        return (self._canary and self._canary.trial) or self._trial

    async def _write_status_regularly(self, likeness_problem: Callable[[], str]) -> None:
        while True:
            await self._write_status(likeness_problem())
            await asyncio.sleep(_STATUS_INTERVAL_S)

    async def _write_status(self, likeness_problem: str) -> None:
        known, likeness = await asyncio.to_thread(self._installed)
        problem = "; ".join(filter(None, [self.start_error, self.problem]))
        unreadable = [str(each) for each in known if isinstance(each, ModelError)]
        # Not in a thread, because the event loop changes these attributes.
        status = model_list(
            [each for each in known if isinstance(each, ModelManifest)],
            configured=self._current,
            looking=self._active,
            candidate=self._candidate,
            trial=self._trial_now(),
            likeness=likeness,
            problem="; ".join(
                filter(None, [problem, *(e for e in unreadable if e not in problem)])
            ),
            likeness_problem=likeness_problem,
        )
        try:
            await asyncio.to_thread(write_model_status, self._status_file, status)
        except OSError as error:
            _log.warning("the model status cannot be written: %s", error)

    def _installed(self) -> tuple[list[ModelManifest | ModelError], ModelManifest | None]:
        return list(list_manifests(self._directory)), self._embedding_model()

    def _embedding_model(self) -> ModelManifest | None:
        if not self._settings.likeness:
            return None
        try:
            return load_manifest(self._settings.likeness, self._directory)
        except ModelError:
            return None  # the embedding service reports it
