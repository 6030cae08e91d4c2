"""Gives unknown things and motion without an object to the strong models, and stores their results.

The models run in workers with a low priority, for a share of one core. Their objects continue the
events that live analysis knows, and live analysis continues theirs (`state_store.py`).
"""

import asyncio
import itertools
import logging
from collections import Counter
from collections.abc import Awaitable, Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import ClassVar, Protocol

from kilocam.analysis.detection.corrections import NO_CORRECTIONS, CameraCorrections
from kilocam.analysis.detection.state_store import DetectionStateStore
from kilocam.analysis.errors import FootageError, ModelError, WorkerError
from kilocam.analysis.interfaces import AnalysisSummary, TaskWorkers
from kilocam.analysis.pictures import PieceSource, StoredPieces
from kilocam.analysis.retry import FAILED, Retry, read_footage
from kilocam.analysis.throttled_service import ThrottledService
from kilocam.core import CameraKey, Clock, Detection, Window
from kilocam.core.types.analysis_results import (
    Contribution,
    EmbeddingOutcome,
    ResultDeferred,
    ResultRejected,
    TimedBox,
)
from kilocam.core.types.object_classes import kind_of_label
from kilocam.enrichments.embeddings.types import ObjectEmbeddingTask
from kilocam.enrichments.strong_look.camera_queue import StrongLookQueue, StrongLookRequest
from kilocam.enrichments.strong_look.class_votes import (
    Opinion,
    contradicts,
    detector_opinion,
    is_undecided,
)
from kilocam.enrichments.strong_look.crop_classifier import CropClassifier
from kilocam.enrichments.strong_look.engine import StrongLookOutcome, StrongLookTask
from kilocam.enrichments.strong_look.missed_objects import is_confirmed, track_missed
from kilocam.enrichments.strong_look.neighbours import events_beside
from kilocam.enrichments.strong_look.unknown_queue import OpinionRequest, UnknownQueue

_log = logging.getLogger(__name__)
_READ_US = 600_000
_TIMEOUT_S = 10.0
_CHECK_S = 5.0
"""Interval in which an idle service looks whether its models were added or removed."""
_ADVANCE_US = 20_000_000
"""Opinions may use the CPU share of so much time in advance, because a visit is soon over."""
_CROP_MARGIN = 0.25
"""A model sees so much beside a box, and may name what is there."""
_MAX_SHIFT_US = 900


class StrongLookWorkers(
    TaskWorkers[StrongLookTask | ObjectEmbeddingTask, StrongLookOutcome], Protocol
):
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


async def _no_corrections(_key: CameraKey) -> CameraCorrections:
    return NO_CORRECTIONS


@dataclass(slots=True, kw_only=True)
class StrongLookService(ThrottledService[StrongLookRequest | OpinionRequest]):
    """An `AnalysisObserver` that runs the strong look while one of its models is installed."""

    name: ClassVar[str] = "strong look"
    footage: PieceSource
    workers: StrongLookWorkers
    sink: ObjectStorage
    states: DetectionStateStore
    """That of live analysis."""
    clock: Clock
    core_share: float
    is_installed: Callable[[], bool]
    """Whether the strong detector is."""
    find_embedder: Callable[[], TaskWorkers[ObjectEmbeddingTask, EmbeddingOutcome] | None] = (
        lambda: None
    )
    """Gives the worker that embeds objects for search by description, if its model is installed."""
    labels: Callable[[CameraKey], frozenset[str] | None] = lambda _: None
    """Gives the labels to detect for a camera; None: all."""
    corrections: Callable[[CameraKey], Awaitable[CameraCorrections]] = _no_corrections
    counts: Counter[str] = field(default_factory=Counter)
    """Requests for motion (`wished`) end as `replaced`, `expired`, `unreadable`, `failed` or
    `looked`. Objects are `found`, or `unkept` if they cannot be stored. Pictures of unknown things
    are `examined`, `unreadable` or `failed`, and their events `named`. `cost_us` is a total."""
    problem: str = ""
    is_on: bool = field(init=False, default=False)
    """One of its models is installed."""
    _has_detector: bool = field(init=False, default=False)
    _embedder: TaskWorkers[ObjectEmbeddingTask, EmbeddingOutcome] | None = field(
        init=False, default=None
    )
    _classifier: CropClassifier = field(init=False, default_factory=CropClassifier.load)
    _queue: StrongLookQueue = field(init=False)
    _unknown: UnknownQueue = field(init=False, default_factory=UnknownQueue)
    _paid_us: int = field(init=False, default=0)
    """When the CPU time that was used will be within the share, on the monotonic clock."""
    _shifts_us: Iterator[int] = field(
        init=False, default_factory=lambda: itertools.cycle(range(1, _MAX_SHIFT_US))
    )
    """For the window of each opinion, because a stored window replaces one with the same start."""
    _retry: Retry = field(init=False, default_factory=lambda: Retry(_TIMEOUT_S))
    _wake: asyncio.Event = field(init=False, default_factory=asyncio.Event)

    def __post_init__(self) -> None:
        self._queue = StrongLookQueue(self.counts)

    def looked(self, summary: AnalysisSummary) -> None:
        """Request looks at unknown things and unexplained motion, except under overload."""
        if not self.is_on or summary.key_frames_only:
            return
        now_us = self.clock.monotonic_us()
        if self._unknown.add(summary.window, summary.objects, now_us):
            self._wake.set()
        if self._has_detector and (motion := summary.unexplained) is not None:
            request = StrongLookRequest(window=summary.window, motion=motion, requested_us=now_us)
            self._queue.add(request)
            self._wake.set()

    def dropped(self, partition: int) -> None:
        """Forget the cameras of a partition whose lease has ended."""
        self._queue.drop_partition(partition)
        self._unknown.drop_partition(partition)

    @property
    def _core_share(self) -> float:
        return 1.0  # `_paid_us` keeps the share, so that no opinion waits for a look's pause

    async def _next_request(self) -> StrongLookRequest | OpinionRequest | None:
        is_wanted = self.core_share > 0
        self._has_detector = is_wanted and await asyncio.to_thread(self.is_installed)
        self._embedder = await asyncio.to_thread(self.find_embedder) if is_wanted else None
        self.is_on = self._has_detector or self._embedder is not None
        if not self._has_detector:
            self.problem = ""
            await self.workers.stop_idle()
        now_us = self.clock.monotonic_us()
        if not self.is_on or self._paid_us > now_us + _ADVANCE_US:
            return None
        if request := self._unknown.take(now_us):
            return request
        return self._queue.take(now_us) if self._has_detector and self._paid_us <= now_us else None

    async def _wait_for_request(self) -> None:
        debt_us = self._paid_us - self.clock.monotonic_us()
        waits_s = (each / 1e6 for each in (debt_us, debt_us - _ADVANCE_US) if each > 0)
        with suppress(TimeoutError):
            async with asyncio.timeout(min([_CHECK_S, *waits_s])):
                await self._wake.wait()

    async def _process(self, request: StrongLookRequest | OpinionRequest) -> int:
        """Look and store; the CPU time is paid for as it is used."""
        begun_us = self.clock.monotonic_us()
        try:
            if isinstance(request, OpinionRequest):
                await self._name_unknown(request)
            else:
                await self._search_motion(request)
        except FootageError:
            self.counts["unreadable"] += 1
            self._pay(self.clock.monotonic_us() - begun_us)
        except (ModelError, WorkerError) as error:
            self.counts["failed"] += 1
            self._pay(self.clock.monotonic_us() - begun_us)
            await self._pause(error)
        return 0

    def _pay(self, cost_us: int) -> None:
        begun_us = self.clock.monotonic_us() - cost_us
        if self.core_share > 0:
            self._paid_us = max(self._paid_us, begun_us) + int(cost_us / self.core_share)

    async def _search_motion(self, request: StrongLookRequest) -> None:
        window, key, at_us = request.window, request.window.key, request.motion.at_us
        footage, corrections = await self._read(key, at_us), await self.corrections(key)
        outcome = await self._detect(
            StrongLookTask(key=key, motion=request.motion, footage=footage, corrections=corrections)
        )
        self.counts["looked"] += 1
        labels = self.labels(key)
        found = [each for each in outcome.found if labels is None or each.label in labels]

        def track() -> list[Contribution]:
            return track_missed(found, self.states.objects_near(key, at_us), window, outcome.aspect)

        for each in [each for each in track() if each.opens]:
            opinion = await self._classify(_crop_task(key, each.best, footage))
            if opinion is not None and contradicts(opinion, each.label):
                found = [other for other in found if other.box != each.best.box]
        if not self._queue.knows(key):
            return  # another analyst has the camera now
        objects, earlier = track(), self._queue.doubtful(key)  # with the events of the meantime
        doubtful = [e for e in objects if e.opens and not is_confirmed(e, earlier, outcome.aspect)]
        objects = [each for each in objects if each not in doubtful]
        self._queue.note_result(key, has_found=bool(objects), doubtful=doubtful)
        if objects:
            self.counts["found" if await self._store(window, objects) else "unkept"] += len(objects)

    async def _name_unknown(self, request: OpinionRequest) -> None:
        event, box, key = request.event, request.box, request.event.window.key
        event_id = event.contribution.event_id
        opinions = await self._ask(_crop_task(key, box, await self._read(key, box.at_us)))
        corrections = await self.corrections(key)
        self.counts["examined"] += 1
        # The thing may be the shadow of an object with an event, or leaves before a parked car.
        others = (e for e in self.states.objects_near(key, box.at_us) if e.event_id != event_id)
        beside = events_beside(others, box.box, box.at_us, _CROP_MARGIN)
        event.votes.add(opinions, without={kind_of_label(each.label) for each in beside})
        label = event.votes.label(self.labels(key))
        if label is None or not self._unknown.is_unknown(event_id):
            return
        found = Detection(label=label, score=event.votes.score, box=box.box, at_us=box.at_us)
        if corrections.ignores(found):
            return
        event.is_named = True
        box = replace(box, at_us=box.at_us + 1, score=found.score)  # one box for each time
        named = replace(event.contribution, label=label, opens=False, boxes=(box,))
        window = replace(event.window, start_us=event.window.start_us + next(self._shifts_us))
        self.counts["named" if await self._store(window, [named]) else "unkept"] += 1

    async def _ask(self, task: ObjectEmbeddingTask) -> list[Opinion]:
        """The opinions on a crop; the detector takes longer, and knows fewer things."""
        first = await self._classify(task)
        opinions = [] if first is None else [first]
        if self._has_detector and (first is None or is_undecided(first)):
            opinions.append(detector_opinion((await self._detect(task)).found))
        return opinions

    async def _classify(self, task: ObjectEmbeddingTask) -> Opinion | None:
        if self._embedder is None:
            return None
        begun_us = self.clock.monotonic_us()
        try:
            outcome = await self._embedder.do(task)
        except (ModelError, WorkerError) as error:
            # The service that owns this worker gets the same object, and reports the problem.
            _log.warning("camera %s: a crop was not classified: %s", task.key, error)
            self.counts["failed"] += 1
            self._pay(self.clock.monotonic_us() - begun_us)
            return None
        self.counts["cost_us"] += outcome.cost_us
        self._pay(outcome.cost_us)
        return self._classifier.classify(outcome)

    async def _detect(self, task: StrongLookTask | ObjectEmbeddingTask) -> StrongLookOutcome:
        outcome = await self.workers.do(task)
        self.problem = ""
        self.counts["cost_us"] += outcome.cost_us
        self._pay(outcome.cost_us)
        return outcome

    async def _read(self, key: CameraKey, at_us: int) -> StoredPieces:
        return await read_footage(self.footage, key, at_us, at_us + _READ_US, _TIMEOUT_S)

    async def _store(self, window: Window, objects: Sequence[Contribution]) -> bool:
        self.states.add_objects(window.key, objects)  # at once, before the next live analysis
        try:
            stored = await self._retry.attempt_repeatedly(
                "storing a strong look", lambda: self.sink.add_objects(window, objects)
            )
        except (ResultDeferred, ResultRejected) as error:
            _log.warning("camera %s: a strong look was not stored: %s", window.key, error)
            return False
        return stored is not FAILED


def _crop_task(key: CameraKey, box: TimedBox, footage: StoredPieces) -> ObjectEmbeddingTask:
    return ObjectEmbeddingTask(key=key, at_us=box.at_us, box=box.box, footage=footage)
