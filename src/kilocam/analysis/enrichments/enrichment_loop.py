"""Runs the requests of one enrichment in turn: within its share, and with its failures counted."""

import asyncio
import logging
import time
from collections import deque
from collections.abc import Iterator
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import NamedTuple

from kilocam.analysis.enrichments.database_waits import TenantTurns
from kilocam.analysis.enrichments.declaration import DatabaseAway, Enrichment, Failure
from kilocam.analysis.enrichments.work_queue import CameraRequest
from kilocam.analysis.errors import (
    FootageError,
    ModelError,
    WorkerError,
    WorkerStartError,
    format_error,
)
from kilocam.core import CameraKey, Clock, whole_partition
from kilocam.core.background import wait_for_event
from kilocam.core.failures import TASK_FAILING, LastingFailure, task_failure
from kilocam.core.machine.limits import CoreShares
from kilocam.events.kinds.analysis_results import ResultDeferred, ResultRejected
from kilocam.events.kinds.stored_analysis import MAX_AGE_US, StoredAnalysis

_log = logging.getLogger(__name__)
RETRY_S = 15.0
"""Pause while no request can succeed, for example because the model is damaged."""
CHECK_S = 2.0
"""Between two checks of the models and of what waits."""
_FAILURE_VALID_S = 3600.0
"""Only the next request shows whether a problem is over, and requests may be rare."""
_START_ERRORS = (ModelError, WorkerStartError)


def failure_of(error: Exception) -> Failure:
    """What the error of a request counts as."""
    if isinstance(error, DatabaseAway):
        return error.failure
    if isinstance(error, ResultRejected | ResultDeferred):
        return "refused" if isinstance(error, ResultRejected) else "unkept"
    if isinstance(error, FootageError):
        return "unreadable"
    return "no_model" if isinstance(error, _START_ERRORS) else "failed"


class _MissedWork(NamedTuple):
    """What an earlier analyst has left undone of one camera."""

    partition: int
    steps: Iterator[None]
    expires_us: int


class EnrichmentLoop:
    """One enrichment in an `EnrichmentRunner`. Times in µs are those of the monotonic clock."""

    def __init__(self, enrichment: Enrichment, models: Path, clock: Clock) -> None:
        self.enrichment = enrichment
        self.service = enrichment.service
        self.shares = CoreShares()
        self.is_overloaded = False
        self._models = models
        self._clock = clock
        self._is_available, self._model_files = self._find_models()
        self._paid_s = 0.0
        """When the CPU time that was used will be within the share."""
        self._paused_s = self._next_check_s = 0.0
        self._failure_count = 0
        self._is_prepared = False
        self._missed: deque[_MissedWork] = deque()
        self._caught_up_us: dict[int, int] = {}
        """By partition: when missed work last entered the queue."""
        self._checked_us = clock.monotonic_us()
        self._oldest_us: dict[int, int] = {}
        """By whole partition: since when a request had waited at the last check."""
        self._running_us: dict[CameraKey, int] = {}
        """The same for requests that have left their queue."""
        self._paid_cost_us = 0
        for queue in self.service.queues:
            queue.is_ready = self.service.is_ready

    @property
    def is_on(self) -> bool:
        """Whether it has its model and a share."""
        return self._is_available and self.enrichment.share(self.shares) > 0

    def add_missed(self, partition: int, stored: StoredAnalysis) -> None:
        """Make up the work of a camera, whenever nothing else is due."""
        expires_us = self._clock.monotonic_us() + MAX_AGE_US
        self._missed.append(_MissedWork(partition, self.service.catch_up(stored), expires_us))

    def drop(self, partition: int) -> None:
        """Forget a partition whose lease has ended."""
        self.service.dropped(partition)
        self._missed = deque(each for each in self._missed if each.partition != partition)

    def finished_us(self, partition: int) -> int | None:
        """No window that was analysed before this time waits; None while work is made up."""
        oldest_us = self._oldest_us.get(whole_partition(partition), self._checked_us)
        is_missed = any(each.partition == partition for each in self._missed)
        return (
            None if is_missed or oldest_us <= self._caught_up_us.get(partition, -1) else oldest_us
        )

    async def run(self) -> None:
        """Run requests until cancelled."""
        async with asyncio.TaskGroup() as tasks:
            self.service.turns = TenantTurns(tasks)
            await self._run_requests(self.service.turns)

    async def _run_requests(self, turns: TenantTurns) -> None:
        has_added = False  # missed work that is not due at once must not fill the queue
        while True:
            if time.monotonic() >= self._next_check_s:
                await self._check()
            self.service.wake.clear()
            request = await self._take()
            has_added = request is None and not has_added and self._catch_up()
            if request is not None:
                await turns.run(request.key.tenant, partial(self._run_request, request))
            elif not has_added:
                delays_s = [each for each in self._delays_s() if each > 0]
                await wait_for_event(self.service.wake, min([self.service.wait_s, *delays_s]))
            await asyncio.sleep(0)

    def _find_models(self) -> tuple[bool, dict[Path, int]]:
        """Whether it can run, and when the manifests of its models were written."""
        written_ns = {}
        for reference in self.enrichment.models():
            for name in (reference, reference.partition("@")[0]):
                with suppress(OSError):
                    file = self._models / f"{name}.json"
                    written_ns[file] = file.stat().st_mtime_ns
        return self.service.is_available(), written_ns

    async def _check(self) -> None:
        """Follow the models, and note what waits or still runs."""
        self._is_available, files = await asyncio.to_thread(self._find_models)
        if files != self._model_files:
            self._model_files, self._paused_s = files, 0.0
            self._clear_failures()
            for pool in filter(None, (self.enrichment.workers, self.enrichment.stored_workers)):
                await pool.stop_idle()
        now_us = self._checked_us = self._clock.monotonic_us()
        self._missed = deque(e for e in self._missed if self.is_on and e.expires_us > now_us)
        oldest = self._oldest_us = dict[int, int]()
        unfinished = [*self._running_us.items(), *self.service.unfinished()]
        for queue in self.service.queues:
            if not self.is_on:
                queue.remove_where(lambda _: True, "off")
            unfinished += queue.unfinished()
        for key, since_us in unfinished:
            oldest[key.partition] = min(since_us, oldest.get(key.partition, now_us))
        self._next_check_s = time.monotonic() + CHECK_S

    def _delays_s(self) -> tuple[float, float]:
        """The time until urgent requests may run, and until all may."""
        now_s, urgent_s = time.monotonic(), self._paid_s - self.enrichment.advance_s
        return max(self._paused_s, urgent_s) - now_s, max(self._paused_s, self._paid_s) - now_s

    async def _take(self) -> CameraRequest | None:
        urgent_s, all_s = self._delays_s()
        if not self.is_on or urgent_s > 0 or not (self._is_prepared or await self._prepare()):
            return None
        request: CameraRequest | None = self.service.take_urgent()
        return await self.service.take() if request is None and all_s <= 0 else request

    async def _prepare(self) -> bool:
        begun_s = time.monotonic()
        try:
            await self.service.prepare()
        except (ModelError, WorkerError) as error:
            self._pay(time.monotonic() - begun_s)
            self._count_failure(error)
            return False
        self._is_prepared = True
        self._clear_failures()
        await self._check()  # it may know its model only now
        return self.is_on

    def _catch_up(self) -> bool:
        """Queue one missed request if there is time; cameras take turns."""
        while self._missed and self.is_on and not self.is_overloaded and self._delays_s()[1] <= 0:
            missed = self._missed.popleft()
            for _ in missed.steps:
                self._missed.append(missed)
                self._caught_up_us[missed.partition] = self._clock.monotonic_us()
                self.service.counts["made_up"] += 1
                return True
        return False

    async def _run_request(self, request: CameraRequest) -> bool:
        key = request.key
        self._running_us[key] = self._oldest_us.get(key.partition, self._checked_us)
        try:
            return await self._process(request)
        finally:
            del self._running_us[key]
            self.service.wake.set()  # its tenant may have further requests

    async def _process(self, request: CameraRequest) -> bool:
        """Returns whether the database was away."""
        service, title = self.service, self.enrichment.title
        begun_s, before_us = time.monotonic(), service.counts["cost_us"]
        try:
            if not await service.load("reading options", self.enrichment.switch(request.key)):
                service.fail(request, "off")
                return False
            await service.run(request)
        except DatabaseAway as error:
            service.fail(request, error.failure)
            return True
        except ResultRejected as error:
            service.fail(request, "refused")
            _log.warning("camera %s: %s: a result was not stored: %s", request.key, title, error)
        except ResultDeferred as error:
            service.fail(request, "unkept")
            self._count_failure(error)
        except Exception as error:  # noqa: BLE001 - an enrichment must not stop the analyst
            self._pay(time.monotonic() - begun_s)  # the CPU time of a failure is unknown
            self._paid_cost_us = service.counts["cost_us"]
            service.fail(request, failure_of(error))
            if not isinstance(error, FootageError):
                self._count_failure(error, str(request.key))
            return False
        else:
            if self._failure_count and service.counts["cost_us"] > before_us:
                self._clear_failures()
        self._pay((service.counts["cost_us"] - self._paid_cost_us) / 1e6)
        self._paid_cost_us = service.counts["cost_us"]
        return False

    def _pay(self, cost_s: float) -> None:
        share = self.enrichment.share(self.shares)
        if self.is_overloaded:
            share = min(share, self.enrichment.overload_share)
        if cost_s > 0 and share > 0:
            self._paid_s = max(self._paid_s, time.monotonic() - cost_s) + cost_s / share

    def _count_failure(self, error: Exception, camera: str = "") -> None:
        """A failure of one picture is logged. One that affects all of them, or repeats, is told."""
        title, affects_all = self.enrichment.title, (*_START_ERRORS, ResultDeferred)
        is_known = isinstance(error, (*affects_all, WorkerError))
        problem = str(error) if is_known else format_error(error)
        if problem != self.service.problem:
            _log.warning("%s failed: %s", title, problem, exc_info=not is_known)
        self._failure_count += 1
        is_lasting = self._failure_count >= self.enrichment.max_failures
        if isinstance(error, affects_all):
            self._paused_s = time.monotonic() + RETRY_S
        elif not is_lasting:
            return
        # The failure belongs to no tenant, so it names no camera.
        self.service.problem = problem = problem.replace(f" {camera}", "") if camera else problem
        failure = LastingFailure(TASK_FAILING, "models", title, after_s=0 if is_lasting else 60)
        failure.report(problem, valid_s=_FAILURE_VALID_S)

    def _clear_failures(self) -> None:
        self._failure_count, self.service.problem = 0, ""
        task_failure(self.enrichment.title, "models").clear()
