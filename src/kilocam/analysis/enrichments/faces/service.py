"""Looks at the faces of people in the main stream, and stores who they are."""

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from typing import Protocol, override

from kilocam.analysis.enrichments.declaration import (
    TIMEOUT_S,
    CameraSwitch,
    DatabaseAway,
    EnrichmentService,
    Failure,
    always_on,
)
from kilocam.analysis.enrichments.faces.matching import FaceGallery, FaceVerdict
from kilocam.analysis.enrichments.faces.person_pictures import (
    FOLLOWING_US,
    PERSON,
    STILL_US,
    boxes_of_task,
    may_show_face,
    with_neighbours,
)
from kilocam.analysis.enrichments.faces.types import FaceOutcome, FaceTask
from kilocam.analysis.enrichments.faces.vote import FaceVote
from kilocam.analysis.enrichments.work_queue import WorkQueue
from kilocam.analysis.errors import FootageAwayError, FootageError, WorkerError, WorkerStartError
from kilocam.analysis.interfaces import AnalysisSummary, TaskWorkers
from kilocam.analysis.retry import read_footage
from kilocam.core import SECOND_US, CameraKey, KilocamError, Window
from kilocam.core.cache import Cache
from kilocam.core.failures import TASK_FAILING, LastingFailure
from kilocam.core.types.camera_rules import Redactions
from kilocam.core.types.geometry import Box, intersection
from kilocam.events.kinds.analysis_results import Contribution, TimedBox
from kilocam.events.kinds.event_attributes import FACE_KNOWN, FACE_STRANGER
from kilocam.events.kinds.stored_analysis import StoredAnalysis

TITLE = "recognising faces"
MAX_WAITING = 2_000
MAX_REMEMBERED = 10_000
RETRY_US = 5 * SECOND_US
EXPIRE_US = 600 * SECOND_US
"""An event that still waits so long after its last box is not looked at."""
_SIZE_US = 300 * SECOND_US
"""The size of a camera's pictures is remembered for so long; its owner may raise it."""
_OFF_US = 3 * SECOND_US
"""A camera that is switched off gets no requests for so long."""
_MAX_LAG_US = 5 * SECOND_US
"""People are found in the sub stream, and the main stream may arrive so much later."""
_CHECK_US = 10 * SECOND_US
"""Without the model, the switches of the analysed cameras are read so often."""
_NO_MODEL = (
    "faces are switched on, but their model is missing: add it under Settings, or run "
    "`kilocam models add faces`"
)


class FaceStorage(Protocol):
    """What the service needs of the database; calls may raise `ResultRejected`."""

    async def load_face(self, key: CameraKey, event_id: str) -> str | None:
        """The `face` of an event; None if the event is gone."""

    async def save_face(
        self, key: CameraKey, event_id: str, face: str, person_id: str, *, boxes: Sequence[Box]
    ) -> bool:
        """False if the event or the person is gone, or the event has this result or a better."""

    async def withdraw_name(
        self, key: CameraKey, event_id: str, face: str, *, named: str, boxes: Sequence[Box]
    ) -> bool:
        """Give an event another `face`; False if it no longer has the person `named`."""

    async def load_gallery(self, tenant: str) -> FaceGallery:
        """All enrolled people, or an error: one who is left out would be a stranger."""

    async def load_masks(self, key: CameraKey) -> Redactions:
        """The masks of a camera."""

    async def load_objects(self, key: CameraKey, from_us: int, to_us: int) -> list[Contribution]:
        """The stored detections of the windows in a range."""


@dataclass(eq=False)
class FaceService(EnrichmentService[FaceVote]):
    """A request is one step of a person's vote. Cameras take turns.

    Tasks are counted as `read`, and stored verdicts as `kept`.
    """

    workers: TaskWorkers[FaceTask, FaceOutcome]
    storage: FaceStorage
    switch: CameraSwitch = always_on
    is_installed: Callable[[], bool] = lambda: True

    def __post_init__(self) -> None:
        self._queue = WorkQueue[FaceVote](self.counts, lambda e: e.event_id, max_size=MAX_WAITING)
        self.queues = (self._queue,)
        self._votes = Cache[str, FaceVote](MAX_REMEMBERED)
        self._sizes = Cache[CameraKey, tuple[int, int]](MAX_REMEMBERED, self.clock)
        self._off = Cache[CameraKey, bool](MAX_REMEMBERED, self.clock)
        self._has_model = True
        self._unchecked: set[CameraKey] = set()
        self._reported: set[str] = set()
        self._check_us = 0

    @override
    def is_available(self) -> bool:
        """Also without the model, so that Health tells of it and people wait for it."""
        self._has_model = self.is_installed()
        return True

    @override
    def on_analysed(self, summary: AnalysisSummary) -> None:
        if not self._has_model:
            self._unchecked.add(summary.key)

    @override
    def add_objects(self, window: Window, objects: Sequence[Contribution]) -> None:
        people = [each for each in objects if each.label == PERSON]
        for each in people:
            self._add(window.key, each, others=people)

    @override
    def catch_up(self, stored: StoredAnalysis) -> Iterator[None]:
        for each in stored.events:
            if self._add(stored.key, each.contribution):
                yield

    @override
    async def take(self) -> FaceVote | None:
        while self._has_model and self._reported:
            _model_failure(self._reported.pop()).clear()
        if not self._has_model and self.clock.monotonic_us() >= self._check_us:
            await self._check_switches()
        return self.take_urgent()

    @override
    def take_urgent(self) -> FaceVote | None:
        """An alert may wait for any of them. The request stays queued."""
        now_us = self.clock.monotonic_us()
        for key in self._queue.cameras():
            due = []
            for each in self._queue.of(key):
                if now_us - each.seen_us > EXPIRE_US:
                    self._queue.remove(each, "expired")
                elif now_us >= each.retry_us and (each.wants_task(now_us) or each.news(now_us)):
                    due.append(each)
            if due:
                self._queue.end_turn(key)
                return min(due, key=lambda each: (each.stored == FACE_STRANGER, each.task_count))
        return None

    @override
    async def run(self, request: FaceVote) -> None:
        if not self._has_model:
            self._report_model(request.key.tenant)
            request.retry_us = self.clock.monotonic_us() + RETRY_US
            return
        if request.stored is None:
            loading = self.storage.load_face(request.key, request.event_id)
            request.stored = await self.load("loading a person", loading)
            if request.stored in (None, FACE_KNOWN):
                self._queue.remove(request, "needless")
                return
        request.waiting = self._large_enough(request.key, request.waiting)
        if request.wants_task(self.clock.monotonic_us()):
            await self._read(request)
        request.drop_votes(lambda at_us: self.is_erased(request.key, [at_us]))
        if verdict := request.news(self.clock.monotonic_us()):
            await self._save(request, verdict)
        if request.is_settled or (request.stored and not request.waiting):
            self._queue.remove(request)

    @override
    def fail(self, request: FaceVote, failure: Failure) -> None:
        if failure == "off":
            self._off.put(request.key, True, lifetime_us=_OFF_US)
        if failure in ("off", "refused"):
            self._votes.drop(request.event_id)
            self._queue.remove(request, failure)
            return
        if request.stored and not (request.waiting or request.news(self.clock.monotonic_us())):
            self._queue.remove(request)
        request.retry_us = self.clock.monotonic_us() + RETRY_US
        if failure != "away":
            super().fail(request, failure)

    async def _check_switches(self) -> None:
        keys, self._unchecked = self._unchecked, set()
        self._check_us = self.clock.monotonic_us() + _CHECK_US
        for key in keys:
            try:
                with suppress(KilocamError):  # for example, its tenant is being erased
                    if await self.load("reading options", self.switch(key)):
                        self._report_model(key.tenant)
            except DatabaseAway:
                return

    def _report_model(self, tenant: str) -> None:
        self._reported.add(tenant)
        _model_failure(tenant).report(_NO_MODEL, valid_s=60)

    def _add(
        self, key: CameraKey, person: Contribution, others: Sequence[Contribution] = ()
    ) -> bool:
        if person.label != PERSON or key in self._off:
            return False
        id_, now_us = person.event_id, self.clock.monotonic_us()
        queued = self._queue.get(key, id_)
        vote = queued or self._votes.get(id_) or FaceVote(key=key, event_id=id_, opened_us=now_us)
        self._votes.put(id_, vote)
        if vote.stored and any(_overlap(person, each) for each in others if each is not person):
            vote.meet()
            if vote.stored == FACE_KNOWN:  # its face is checked when they have parted
                return False
        if vote.is_settled:
            return False
        vote.offer(self._large_enough(key, person.boxes), now_us)
        if not queued and (vote.waiting or not vote.stored):
            self._queue.put(vote, now_us)
        if vote.wants_task(now_us):
            self.wake.set()
        return True

    def _large_enough(self, key: CameraKey, boxes: Sequence[TimedBox]) -> list[TimedBox]:
        size = self._sizes.get(key)
        return [each for each in boxes if size is None or may_show_face(each.box, size)]

    async def _read(self, vote: FaceVote) -> None:
        gallery = await self.load("loading faces", self.storage.load_gallery(vote.key.tenant))
        boxes = boxes_of_task(vote.waiting)
        try:
            outcome = await self.compute(self.workers, await self._make_task(vote, boxes))
        except (FootageError, WorkerError) as error:
            is_recent = abs(self.clock.wall_us() - boxes[0].at_us) < _MAX_LAG_US
            if is_recent and isinstance(error, FootageError):
                vote.retry_us = self.clock.monotonic_us() + SECOND_US // 2
                return
            if not isinstance(error, FootageAwayError | WorkerStartError):
                vote.end_task(boxes, self.clock.monotonic_us())  # these pictures are the cause
            raise
        self.counts["read"] += 1
        self._sizes.put(vote.key, outcome.picture_size, lifetime_us=_SIZE_US)
        for reading in outcome.readings:
            vote.add(reading.at_us, gallery.judge(reading), reading.box)
        vote.end_task(boxes, self.clock.monotonic_us())

    async def _make_task(self, vote: FaceVote, boxes: Sequence[TimedBox]) -> FaceTask:
        key, from_us, to_us = vote.key, boxes[0].at_us, boxes[-1].at_us + FOLLOWING_US
        masks = await self.load("loading masks", self.storage.load_masks(key))
        loading = self.storage.load_objects(key, from_us - STILL_US, to_us)
        objects = await self.load("loading neighbours", loading)
        return FaceTask(
            key=key,
            pictures=[with_neighbours(vote.event_id, each, objects) for each in boxes],
            masks=masks,
            footage=await read_footage(self.footage, key, from_us, to_us, TIMEOUT_S),
        )

    async def _save(self, vote: FaceVote, verdict: FaceVerdict) -> None:
        values, boxes = (vote.key, vote.event_id, verdict.face), vote.boxes_for(verdict)
        save = (
            partial(self.storage.withdraw_name, *values, named=vote.named.person_id, boxes=boxes)
            if vote.named
            else partial(self.storage.save_face, *values, verdict.person_id, boxes=boxes)
        )
        if await self.store("storing a face", save):
            vote.note_stored(verdict)
            self.counts["kept"] += 1
        else:
            vote.forget_votes()
            vote.retry_us = self.clock.monotonic_us() + RETRY_US


def _overlap(one: Contribution, other: Contribution) -> bool:
    return any(intersection(a.box, b.box) for a in one.boxes for b in other.boxes)


def _model_failure(tenant: str) -> LastingFailure:
    return LastingFailure(TASK_FAILING, "models", TITLE, tenant=tenant, after_s=0)
