"""Gives motion without an object to the strong detector, and turns what it finds into events.

One worker with a low priority runs the model, for a share of one core. Its objects continue the
events that live analysis knows, and live analysis continues theirs (`state_store.py`).
"""

import asyncio
import logging
from collections import Counter
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import ClassVar, Protocol

from kilocam.analysis.detection.detector import THRESHOLD
from kilocam.analysis.detection.object_tracker import Tracker
from kilocam.analysis.detection.state_store import DetectionStateStore
from kilocam.analysis.detection.tiling import is_same_object
from kilocam.analysis.errors import FootageError, ModelError, WorkerError
from kilocam.analysis.interfaces import AnalysisSummary, TaskWorkers
from kilocam.analysis.pictures import TOLERANCE_US, PieceSource
from kilocam.analysis.retry import FAILED, Retry, read_footage
from kilocam.analysis.strong_look.camera_queue import StrongLookQueue, StrongLookRequest
from kilocam.analysis.strong_look.engine import StrongLookOutcome, StrongLookTask
from kilocam.analysis.throttled_service import ThrottledService
from kilocam.core import CameraKey, Clock, Detection, Window
from kilocam.core.types.analysis_results import Contribution, ResultDeferred, ResultRejected
from kilocam.core.types.object_classes import KIND_OF, THING_KINDS

_log = logging.getLogger(__name__)
_EVENT_KIND = "strong"
_READ_US = 600_000
_TIMEOUT_S = 10.0
_CHECK_S = 5.0
"""Interval in which an idle service looks whether its model was added or removed."""


class StrongLookWorkers(TaskWorkers[StrongLookTask, StrongLookOutcome], Protocol):
    """The worker with the strong detector (`WorkerPool`)."""

    async def stop_idle(self) -> None:
        """Stop the worker, which frees the model's memory."""
        ...


class ObjectStorage(Protocol):
    """Stores objects beside those of a window's analysis (`events.WindowWriter`)."""

    async def add_objects(self, window: Window, objects: Sequence[Contribution]) -> None:
        """Store the objects of a second look at a window; the call can be repeated.

        Raises:
            ResultDeferred, ResultRejected: they cannot be stored.
        """
        ...


@dataclass(slots=True, kw_only=True)
class StrongLookService(ThrottledService[StrongLookRequest]):
    """An `AnalysisObserver` that runs the strong look while its model is installed."""

    name: ClassVar[str] = "strong look"
    footage: PieceSource
    workers: StrongLookWorkers
    sink: ObjectStorage
    states: DetectionStateStore
    """That of live analysis."""
    clock: Clock
    core_share: float
    is_installed: Callable[[], bool]
    labels: Callable[[CameraKey], frozenset[str] | None] = lambda _: None
    """Gives the labels to detect for a camera; None: all."""
    counts: Counter[str] = field(default_factory=Counter)
    """Requests (`wished`) end as `replaced`, `expired`, `unreadable`, `failed` or `looked`. Objects
    are `found`, or `unkept` if they cannot be stored. `cost_us` is a total."""
    problem: str = ""
    is_on: bool = field(init=False, default=False)
    """Its model is installed."""
    _queue: StrongLookQueue = field(init=False)
    _retry: Retry = field(init=False, default_factory=lambda: Retry(_TIMEOUT_S))
    _wake: asyncio.Event = field(init=False, default_factory=asyncio.Event)

    def __post_init__(self) -> None:
        self._queue = StrongLookQueue(self.counts)

    def looked(self, summary: AnalysisSummary) -> None:
        """Request a look at unexplained motion, unless detection is overloaded."""
        if self.is_on and summary.unexplained is not None and not summary.key_frames_only:
            now_us = self.clock.monotonic_us()
            self._queue.add(
                StrongLookRequest(
                    window=summary.window, motion=summary.unexplained, requested_us=now_us
                )
            )
            self._wake.set()

    def dropped(self, partition: int) -> None:
        """Forget the cameras of a partition whose lease has ended."""
        self._queue.drop_partition(partition)

    @property
    def _core_share(self) -> float:
        return self.core_share

    async def _next_request(self) -> StrongLookRequest | None:
        self.is_on = self.core_share > 0 and await asyncio.to_thread(self.is_installed)
        if self.is_on:
            return self._queue.take(self.clock.monotonic_us())
        self.problem = ""
        await self.workers.stop_idle()
        return None

    async def _wait_for_request(self) -> None:
        with suppress(TimeoutError):
            async with asyncio.timeout(_CHECK_S):
                await self._wake.wait()

    async def _process(self, request: StrongLookRequest) -> int | None:
        """Look and store. Returns the CPU time, or None after a failure."""
        key, at_us = request.window.key, request.motion.at_us
        try:
            footage = await read_footage(self.footage, key, at_us, at_us + _READ_US, _TIMEOUT_S)
            task = StrongLookTask(key=key, motion=request.motion, footage=footage)
            outcome = await self.workers.do(task)
        except FootageError:
            self.counts["unreadable"] += 1
            return None
        except (ModelError, WorkerError) as error:
            self.counts["failed"] += 1
            await self._pause(error)
            return None
        self.problem = ""
        self.counts.update(looked=1, cost_us=outcome.cost_us)
        if self._queue.knows(key):  # else another analyst has the camera now
            objects = self._track(request, outcome)
            self._queue.note_result(key, has_found=bool(objects))
            if objects:
                await self._store(request.window, objects)
        return outcome.cost_us

    def _track(self, request: StrongLookRequest, outcome: StrongLookOutcome) -> list[Contribution]:
        """Give each object the event that it continues, or a new one."""
        key, at_us = request.window.key, request.motion.at_us
        labels, known = self.labels(key), self.states.objects_near(key, at_us)
        # A doubtful box of the first detector may have continued an event in this very picture.
        seen = {
            each.event_id: Detection(label=each.label, score=box.score, box=box.box, at_us=at_us)
            for each in known
            for box in each.boxes
            if abs(box.at_us - at_us) <= TOLERANCE_US
        }
        found = [
            each
            for each in outcome.found
            if (labels is None or each.label in labels)
            and not any(is_same_object(each, other) for other in seen.values())
        ]
        tracker = Tracker(key, _EVENT_KIND, confident_score=THRESHOLD)
        tracker.begin_window(request.window.start_us)
        tracker.adopt((each for each in known if each.event_id not in seen), at_us)
        tracker.update(found, at_us, outcome.aspect)
        return [  # a new thing lies in motion, so it is not parked
            replace(each, still=False)
            if each.opens and KIND_OF[each.label] in THING_KINDS
            else each
            for each in tracker.findings()
        ]

    async def _store(self, window: Window, objects: Sequence[Contribution]) -> None:
        self.states.add_objects(window.key, objects)  # at once, before the next live analysis
        try:
            stored = await self._retry.attempt_repeatedly(
                "storing a strong look", lambda: self.sink.add_objects(window, objects)
            )
        except (ResultDeferred, ResultRejected) as error:
            _log.warning("camera %s: a strong look was not stored: %s", window.key, error)
            stored = FAILED
        self.counts["unkept" if stored is FAILED else "found"] += len(objects)
