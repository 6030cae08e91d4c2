"""Gives unknown things and motion without an object to the strong models, and stores their results.

Their objects continue the events that live analysis knows, and live analysis continues theirs
(`state_store.py`).
"""

import itertools
import logging
from collections import deque
from collections.abc import Awaitable, Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any, Protocol, override

from kilocam.analysis.detection.corrections import NO_CORRECTIONS, CameraCorrections
from kilocam.analysis.detection.state_store import DetectionStateStore
from kilocam.analysis.detection.tracking.tracked_object import REJOIN_US
from kilocam.analysis.enrichments.declaration import DatabaseAway, EnrichmentService, PastWindows
from kilocam.analysis.enrichments.embeddings.types import ObjectEmbeddingTask
from kilocam.analysis.enrichments.second_detector.camera_queue import (
    SecondDetectorQueue,
    SecondDetectorRequest,
)
from kilocam.analysis.enrichments.second_detector.class_votes import (
    Opinion,
    contradicts,
    detector_opinion,
    is_undecided,
)
from kilocam.analysis.enrichments.second_detector.crop_classifier import CropClassifier
from kilocam.analysis.enrichments.second_detector.engine import (
    SecondDetectorOutcome,
    SecondDetectorTask,
)
from kilocam.analysis.enrichments.second_detector.missed_objects import is_confirmed, track_missed
from kilocam.analysis.enrichments.second_detector.neighbours import events_beside
from kilocam.analysis.enrichments.second_detector.unknown_queue import OpinionRequest, UnknownQueue
from kilocam.analysis.errors import ModelError, WorkerError
from kilocam.analysis.interfaces import AnalysisSummary, TaskWorkers
from kilocam.analysis.models.manifest import STRONG_MODEL
from kilocam.analysis.pictures import StoredPieces
from kilocam.core import CameraKey, Detection, Window
from kilocam.core.types.object_classes import UNKNOWN, kind_of_label
from kilocam.events.kinds.analysis_results import (
    Contribution,
    EmbeddingOutcome,
    ResultDeferred,
    ResultRejected,
    TimedBox,
)
from kilocam.events.kinds.model_states import DESCRIPTION_MODEL
from kilocam.events.kinds.stored_analysis import StoredAnalysis

_log = logging.getLogger(__name__)
_CROP_MARGIN = 0.25
"""A model sees so much beside a box, and may name what is there."""
_MAX_SHIFT_US = 900


class ObjectStorage(Protocol):
    """Stores objects beside those of a window's analysis (`events.WindowWriter`)."""

    async def add_objects(self, window: Window, objects: Sequence[Contribution]) -> None:
        """Store the objects of a second look at a window; the call can be repeated.

        Raises:
            ResultDeferred, ResultRejected: they cannot be stored.
        """


async def _no_corrections(_key: CameraKey) -> CameraCorrections:
    return NO_CORRECTIONS


@dataclass(eq=False, kw_only=True)
class SecondDetectorService(EnrichmentService[SecondDetectorRequest | OpinionRequest]):
    """Opinions on unknown things are urgent, because a visit is soon over.

    Requests for motion (`wished`) end as `replaced`, `expired`, `unreadable`, `failed` or `looked`.
    Objects are `found`, or `unkept` if they cannot be stored. Pictures of unknown things are
    `examined`, `unreadable` or `failed`, and their events `named`.
    """

    workers: TaskWorkers[SecondDetectorTask | ObjectEmbeddingTask, SecondDetectorOutcome]
    sink: ObjectStorage
    states: DetectionStateStore
    """That of live analysis."""
    is_installed: Callable[[], bool]
    """Whether the strong detector is."""
    find_embedder: Callable[[], TaskWorkers[ObjectEmbeddingTask, EmbeddingOutcome] | None] = (
        lambda: None
    )
    """Gives the worker that embeds objects for search by description, if its model is installed."""
    labels: Callable[[CameraKey], frozenset[str] | None] = lambda _: None
    """Gives the labels to detect for a camera; None: all."""
    corrections: Callable[[CameraKey], Awaitable[CameraCorrections]] = _no_corrections

    def __post_init__(self) -> None:
        self._queue, self._unknown = SecondDetectorQueue(self.counts), UnknownQueue()
        self.queues = self._queue, self._unknown
        self._has_detector = False
        self._embedder: TaskWorkers[ObjectEmbeddingTask, EmbeddingOutcome] | None = None
        self._classifier = CropClassifier.load()
        self._shifts_us = itertools.cycle(range(1, _MAX_SHIFT_US))
        """For the window of each opinion: a stored window replaces one with the same start."""

    @override
    def is_available(self) -> bool:
        self._has_detector, self._embedder = self.is_installed(), self.find_embedder()
        return self._has_detector or self._embedder is not None

    @override
    def on_analysed(self, summary: AnalysisSummary) -> None:
        if summary.key_frames_only:
            return
        now_us = self.clock.monotonic_us()
        if self._unknown.add(summary.window, summary.objects, now_us):
            self.wake.set()
        if self._has_detector and (motion := summary.unexplained) is not None:
            request = SecondDetectorRequest(
                window=summary.window, motion=motion, requested_us=now_us
            )
            self._queue.add(request)
            self.wake.set()

    @override
    def dropped(self, partition: int) -> None:
        self._queue.drop(partition)
        self._unknown.drop(partition)

    @override
    def catch_up(self, stored: StoredAnalysis) -> Iterator[None]:
        objects = [each.contribution for each in stored.events]
        for each in () if stored.is_backfill else stored.events:
            if self._unknown.add(
                each.window, [each.contribution], self.clock.monotonic_us(), objects
            ):
                yield

    @override
    def replay_windows(
        self, past: PastWindows, _memory: dict[str, Any]
    ) -> Iterator[AnalysisSummary]:
        """Analysis is over and continues no event, so the next seconds' events are known, too."""
        self.states, self.labels = DetectionStateStore(), lambda _: past.labels
        coming = deque([*past.objects, *(e for summary in past.summaries for e in summary.objects)])
        named = {each.event_id for each in coming if each.label != UNKNOWN}
        for summary in past.summaries:
            while coming and coming[0].first_us <= summary.window.start_us + REJOIN_US:
                self.states.add_objects(past.key, [coming.popleft()])
            unknown = tuple(each for each in summary.objects if each.event_id not in named)
            yield replace(summary, objects=unknown)

    @override
    def take_urgent(self) -> OpinionRequest | None:
        return self._unknown.take(self.clock.monotonic_us())

    @override
    async def take(self) -> SecondDetectorRequest | None:
        return self._queue.take(self.clock.monotonic_us()) if self._has_detector else None

    @override
    async def run(self, request: SecondDetectorRequest | OpinionRequest) -> None:
        if isinstance(request, OpinionRequest):
            await self._name_unknown(request)
        else:
            await self._search_motion(request)

    async def _search_motion(self, request: SecondDetectorRequest) -> None:
        window, key, at_us = request.window, request.window.key, request.motion.at_us
        footage = await self.read_picture(key, at_us)
        corrections = await self.load("loading corrections", self.corrections(key))
        outcome = await self.compute(
            self.workers,
            SecondDetectorTask(
                key=key, motion=request.motion, footage=footage, corrections=corrections
            ),
        )
        self.counts["looked"] += 1
        labels = self.labels(key)
        found = [each for each in outcome.found if labels is None or each.label in labels]

        def track() -> list[Contribution]:
            tracked = track_missed(
                found, self.states.objects_near(key, at_us), window, outcome.aspect
            )
            return [
                e
                for e in tracked
                if not e.opens or corrections.filters.admits(e.label, e.score, e.best.box)
            ]

        for each in [each for each in track() if each.opens]:
            opinion = await self._classify(_crop_task(key, each.best, footage))
            if opinion is not None and contradicts(opinion, each.label):
                found = [other for other in found if other.box != each.best.box]
        if not self._queue.knows(key):
            return  # another analyst has the camera now
        objects, earlier = track(), self._queue.doubtful(key)  # with the events of the meantime
        doubtful = [e for e in objects if e.opens and not is_confirmed(e, earlier, outcome.aspect)]
        objects = [replace(e, found_by=STRONG_MODEL) for e in objects if e not in doubtful]
        self._queue.note_result(key, has_found=bool(objects), doubtful=doubtful)
        if objects:
            self.counts["found" if await self._store(window, objects) else "unkept"] += len(objects)

    async def _name_unknown(self, request: OpinionRequest) -> None:
        event, box, key = request.event, request.box, request.event.window.key
        event_id = event.contribution.event_id
        opinions = await self._ask(_crop_task(key, box, await self.read_picture(key, box.at_us)))
        corrections = await self.load("loading corrections", self.corrections(key))
        self.counts["examined"] += 1
        # The thing may be the shadow of an object with an event, or leaves before a parked car.
        known = (*self.states.objects_near(key, box.at_us), *event.neighbours)
        others = (each for each in known if each.event_id != event_id)
        beside = events_beside(others, box.box, box.at_us, _CROP_MARGIN)
        event.votes.add(opinions, without={kind_of_label(each.label) for each in beside})
        label = event.votes.label(self.labels(key))
        if label is None or not self._unknown.is_unknown(event):
            return
        found = Detection(label=label, score=event.votes.score, box=box.box, at_us=box.at_us)
        if corrections.ignores(found) or not any(
            corrections.filters.admits(label, found.score, each.box)
            for each in event.boxes.values()
        ):
            return
        event.is_named = True
        box = replace(box, at_us=box.at_us + 1, score=found.score)  # one box for each time
        model = DESCRIPTION_MODEL if self._embedder and len(opinions) == 1 else STRONG_MODEL
        named = replace(event.contribution, label=label, opens=False, boxes=(box,), found_by=model)
        window = replace(event.window, start_us=event.window.start_us + next(self._shifts_us))
        self.counts["named" if await self._store(window, [named]) else "unkept"] += 1

    async def _ask(self, task: ObjectEmbeddingTask) -> list[Opinion]:
        """The opinions on a crop; the detector takes longer, and knows fewer things."""
        first = await self._classify(task)
        opinions = [] if first is None else [first]
        if self._has_detector and (first is None or is_undecided(first)):
            opinions.append(detector_opinion((await self.compute(self.workers, task)).found))
        return opinions

    async def _classify(self, task: ObjectEmbeddingTask) -> Opinion | None:
        if self._embedder is None:
            return None
        try:
            outcome = await self.compute(self._embedder, task)
        except (ModelError, WorkerError) as error:
            # The service that owns this worker gets the same object, and reports the problem.
            _log.warning("camera %s: a crop was not classified: %s", task.key, error)
            self.counts["failed"] += 1
            return None
        return self._classifier.classify(outcome)

    async def _store(self, window: Window, objects: Sequence[Contribution]) -> bool:
        self.states.add_objects(window.key, objects)  # at once, before the next live analysis
        try:
            await self.store(
                "storing a strong look", lambda: self.sink.add_objects(window, objects)
            )
        except (DatabaseAway, ResultDeferred, ResultRejected) as error:
            _log.warning("camera %s: a strong look was not stored: %s", window.key, error)
            return False
        return True


def _crop_task(key: CameraKey, box: TimedBox, footage: StoredPieces) -> ObjectEmbeddingTask:
    return ObjectEmbeddingTask(key=key, at_us=box.at_us, box=box.box, footage=footage)
