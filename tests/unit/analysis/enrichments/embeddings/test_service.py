"""The embedding service with typed fakes around it."""

import asyncio
from collections import Counter
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from dataclasses import replace

import pytest
from tests.fakes import pieces as made
from tests.fakes.enrichments import runner_of

from kilocam.analysis.enrichments.best_pictures import MIN_SCORE_GAIN, BestPicture, BestPictureQueue
from kilocam.analysis.enrichments.embeddings.service import EmbeddingService
from kilocam.analysis.enrichments.embeddings.types import ObjectEmbeddingTask
from kilocam.analysis.errors import FootageError, ModelError, WorkerError
from kilocam.analysis.pictures import StoredPieces
from kilocam.analysis.types import event_id
from kilocam.core import CameraKey, SystemClock, Window
from kilocam.events.kinds.analysis_results import (
    Contribution,
    EmbeddingOutcome,
    ObjectEmbedding,
    ResultDeferred,
    ResultRejected,
    TimedBox,
)

S = 1_000_000
GATE = CameraKey("default", "gate")
BOX = (0.3, 0.3, 0.1, 0.4)


def _seen(number: int, score: float = 0.6, *, at_us: int = 0) -> Contribution:
    return Contribution(
        event_id=event_id(GATE, 0, number),
        opens=True,
        label="person",
        still=False,
        boxes=(
            TimedBox(at_us=at_us, box=BOX, score=score),
            TimedBox(at_us=at_us + S, box=(0.0, 0.0, 0.5, 0.5), score=score / 2),
        ),
    )


def _window(start_us: int = 0) -> Window:
    return Window(
        tenant=GATE.tenant, camera=GATE.camera, start_us=start_us, end_us=start_us + 2 * S
    )


def _request(number: int, score: float = 0.6) -> BestPicture:
    return BestPicture(window=_window(), contribution=_seen(number, score))


class QueueWithSavedRequests:
    """An embedding queue whose requests are stored as soon as they are taken."""

    def __init__(self, most: int = 10) -> None:
        self.counts: Counter[str] = Counter()
        self.queue = BestPictureQueue(self.counts, most)

    def take_all(self) -> list[float]:
        """Take all requests. Returns their scores."""
        scores = []
        while (request := self.queue.take()) is not None:
            self.queue.mark_saved(request)
            scores.append(request.score)
        return scores


def test_event_is_embedded_again_after_a_much_higher_score() -> None:
    saving = QueueWithSavedRequests()
    scores = []
    for score in (0.5, 0.55, 0.59, 0.5 + MIN_SCORE_GAIN, 0.65, 0.4, 0.9, 0.9):
        saving.queue.add(_request(0, score))
        scores += saving.take_all()
    assert scores == [0.5, 0.6, 0.9]


def test_event_is_embedded_again_after_a_much_better_picture() -> None:
    saving = QueueWithSavedRequests()
    scores = []
    for quality, score in ((0.1, 0.5), (0.14, 0.9), (0.16, 0.41), (0.2, 0.95), (0.0, 0.99)):
        box = TimedBox(at_us=0, box=BOX, score=score, quality=quality)
        saving.queue.add(replace(_request(0), contribution=replace(_seen(0), boxes=(box,))))
        scores += saving.take_all()
    assert scores == [0.5, 0.41]


def test_waiting_request_is_replaced_by_a_better_picture() -> None:
    saving = QueueWithSavedRequests()
    for number, score in ((0, 0.5), (1, 0.7), (0, 0.51), (0, 0.45)):
        saving.queue.add(_request(number, score))
    assert saving.take_all() == [0.51, 0.7]  # the replacement keeps its place
    assert saving.counts == {"wished": 3, "replaced": 1}


def test_event_is_requested_again_if_its_embedding_was_not_stored() -> None:
    saving = QueueWithSavedRequests()
    saving.queue.add(_request(0))
    assert saving.queue.take() is not None
    saving.queue.add(_request(0))
    assert saving.take_all() == [0.6]


def test_full_queue_drops_the_oldest_request() -> None:
    saving = QueueWithSavedRequests(most=3)
    for number in range(5):
        saving.queue.add(_request(number, 0.5 + number / 100))
    assert saving.take_all() == [0.52, 0.53, 0.54]
    assert saving.counts == {"wished": 5, "crowded_out": 2}


class FakeFootage:
    def __init__(self) -> None:
        self.asked: list[tuple[int, int]] = []

    async def read(self, key: CameraKey, from_us: int, to_us: int) -> StoredPieces:
        self.asked.append((from_us, to_us))
        return ((made.session(key), made.piece(key, wall_us=from_us, keyed=True)),)


class FakeWorkers:
    def __init__(self) -> None:
        self.errors: list[Exception] = []
        self.tasks: list[ObjectEmbeddingTask] = []

    async def do(self, task: ObjectEmbeddingTask) -> EmbeddingOutcome:
        self.tasks.append(task)
        if self.errors:
            raise self.errors.pop()
        return EmbeddingOutcome(vector=(0.6, 0.8), model="eye@1", cost_us=10)


class MemoryStorage:
    def __init__(self) -> None:
        self.errors: list[Exception] = []
        self.saved: list[ObjectEmbedding] = []

    async def save(self, embedding: ObjectEmbedding) -> None:
        if self.errors:
            raise self.errors.pop()
        self.saved.append(embedding)


class RunningService:
    def __init__(self) -> None:
        self.footage, self.workers, self.storage = FakeFootage(), FakeWorkers(), MemoryStorage()
        self.service = EmbeddingService(self.footage, SystemClock(), self.workers, self.storage)

    def add_object(self, number: int, at_us: int = 4 * S) -> None:
        self.service.add_objects(_window(at_us), [_seen(number, at_us=at_us)])

    async def until(self, condition: Callable[[], bool]) -> None:
        async with asyncio.timeout(5):
            while not condition():
                await asyncio.sleep(0.002)

    async def counted(self, **counts: int) -> None:
        await self.until(lambda: self.service.counts["wished"] == counts["wished"])
        ends = {what: count for what, count in counts.items() if count}
        await self.until(lambda: all(self.service.counts[what] == n for what, n in ends.items()))
        del self.service.counts["cost_us"]
        assert +self.service.counts == ends


@asynccontextmanager
async def _running() -> AsyncIterator[RunningService]:
    scenario = RunningService()
    task = asyncio.create_task(runner_of(scenario.service).run())
    yield scenario
    task.cancel()
    await asyncio.wait([task])
    if not task.cancelled() and (error := task.exception()) is not None:
        raise error


@pytest.mark.asyncio
async def test_best_picture_of_each_object_is_embedded() -> None:
    async with _running() as scenario:
        scenario.add_object(0)
        scenario.add_object(1, at_us=6 * S)
        await scenario.counted(wished=2, kept=2)
        first, second = scenario.storage.saved
        assert first == ObjectEmbedding(
            window=_window(4 * S),
            event_id=event_id(GATE, 0, 0),
            label="person",
            at_us=4 * S,
            model="eye@1",
            vector=(0.6, 0.8),
        )
        assert second.at_us == 6 * S
        task = scenario.workers.tasks[0]
        assert (task.key, task.at_us, task.box) == (GATE, 4 * S, BOX)
        assert scenario.footage.asked[0] == (4 * S, 4 * S + 600_000)


@pytest.mark.asyncio
@pytest.mark.parametrize(
    ("error", "count"),
    [(FootageError("gone"), "unreadable"), (WorkerError("died"), "failed")],
)
async def test_failures_are_counted_and_do_not_stop_the_service(
    error: Exception, count: str
) -> None:
    async with _running() as scenario:
        scenario.workers.errors.append(error)
        scenario.add_object(0)
        scenario.add_object(1)
        await scenario.counted(wished=2, kept=1, **{count: 1})


@pytest.mark.asyncio
async def test_storing_is_retried_after_a_database_error() -> None:
    async with _running() as scenario:
        scenario.storage.errors.append(ConnectionRefusedError("the database is away"))
        scenario.add_object(0)
        await scenario.counted(wished=1, kept=1)


@pytest.mark.asyncio
async def test_rejected_result_is_counted() -> None:
    async with _running() as scenario:
        scenario.storage.errors.append(ResultRejected("no such tenant"))
        scenario.add_object(0)
        scenario.add_object(1)
        await scenario.counted(wished=2, refused=1, kept=1)


@pytest.mark.asyncio
async def test_database_without_vector_support_is_reported() -> None:
    async with _running() as scenario:
        scenario.storage.errors.append(ResultDeferred("this database keeps no vectors"))
        scenario.add_object(0)
        await scenario.until(lambda: scenario.service.problem == "this database keeps no vectors")
        await scenario.counted(wished=1, unkept=1)


@pytest.mark.asyncio
async def test_missing_model_is_reported() -> None:
    async with _running() as scenario:
        scenario.workers.errors.append(ModelError("model eye: missing"))
        scenario.add_object(0)
        await scenario.until(lambda: scenario.service.problem == "model eye: missing")
        await scenario.counted(wished=1, failed=1)


def test_unknown_thing_is_embedded_again_when_it_gets_a_class() -> None:
    saving = QueueWithSavedRequests()
    scores = []
    for label, score in (("unknown", 0.4), ("dog", 0.35), ("unknown", 0.9), ("dog", 0.36)):
        seen = replace(_seen(0, score), label=label)
        saving.queue.add(BestPicture(window=_window(), contribution=seen))
        scores += saving.take_all()
    assert scores == [0.4, 0.35]
