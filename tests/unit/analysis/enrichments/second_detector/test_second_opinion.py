"""How unknown things get their class, and which objects of the strong detector get an event."""

import asyncio
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, field, replace

import numpy as np
import pytest
from tests.fakes.enrichments import runner_of

from kilocam.analysis import AnalysisSummary, ModelError
from kilocam.analysis.detection.corrections import CameraCorrections
from kilocam.analysis.detection.motion.motion_detection import cells_under
from kilocam.analysis.detection.state_store import DetectionStateStore
from kilocam.analysis.detection.unexplained_motion import find_unexplained_motion
from kilocam.analysis.enrichments.second_detector.class_votes import ClassVotes
from kilocam.analysis.enrichments.second_detector.crop_classifier import CLASS_TEXTS, CropClassifier
from kilocam.analysis.enrichments.second_detector.engine import SecondDetectorOutcome
from kilocam.analysis.enrichments.second_detector.missed_objects import is_confirmed, track_missed
from kilocam.analysis.enrichments.second_detector.service import SecondDetectorService
from kilocam.analysis.enrichments.second_detector.unknown_queue import PAUSES_US, UnknownQueue
from kilocam.analysis.types import event_id
from kilocam.core import CameraKey, Detection, SystemClock, Window
from kilocam.core.types.object_classes import UNKNOWN
from kilocam.core.types.object_filters import ObjectFilters
from kilocam.events.kinds.analysis_results import Contribution, EmbeddingOutcome, TimedBox
from kilocam.events.kinds.corrections import IgnoredArea

S = 1_000_000
KEY = CameraKey("default", "gate")
WINDOW = Window(tenant="default", camera="gate", start_us=10 * S, end_us=12 * S)
LEFT, RIGHT = (0.2, 0.4, 0.1, 0.2), (0.5, 0.4, 0.1, 0.2)
CLASSIFIER = CropClassifier.load()


def event(number: int, label: str = UNKNOWN, box: tuple = LEFT, *times: float) -> Contribution:
    boxes = [TimedBox(at_us=int(at * S), box=box, score=0.4) for at in times or (10,)]
    return Contribution(
        event_id=event_id(KEY, 10 * S, number), opens=True, label=label, still=False, boxes=boxes
    )


def detection(label: str, score: float, box: tuple = LEFT) -> Detection:
    return Detection(label=label, score=score, box=box, at_us=10 * S)


@dataclass
class Embedder:
    """Every crop is exactly what a text says."""

    text: str
    error: Exception | None = None

    async def do(self, _: object) -> EmbeddingOutcome:
        if self.error:
            raise self.error
        vector = CLASSIFIER.vectors[[text for _, text in CLASS_TEXTS].index(self.text)]
        return EmbeddingOutcome(vector=vector.tolist(), model=CLASSIFIER.model, cost_us=1)


@dataclass
class Parts:
    """Footage, detector and storage."""

    found: Sequence[Detection] = ()
    cost_us: int = 1
    look_count: int = 0
    stored: list[tuple[Window, Contribution]] = field(default_factory=list)

    async def read(self, *_: object) -> tuple[()]:
        return ()

    async def do(self, _: object) -> SecondDetectorOutcome:
        self.look_count += 1
        return SecondDetectorOutcome(found=self.found, aspect=16 / 9, cost_us=self.cost_us)

    async def add_objects(self, window: Window, objects: Sequence[Contribution]) -> None:
        self.stored += [(window, each) for each in objects]


async def until(condition: Callable[[], object]) -> None:
    while not condition():
        await asyncio.sleep(0.005)


@asynccontextmanager
async def running(
    parts: Parts, embedder: Embedder | None, *, has_detector: bool = True, **more: object
) -> AsyncIterator[SecondDetectorService]:
    service = SecondDetectorService(
        footage=parts,
        workers=parts,
        sink=parts,
        states=DetectionStateStore(),
        clock=SystemClock(),
        is_installed=lambda: has_detector,
        find_embedder=lambda: embedder,
        **more,
    )
    async with asyncio.timeout(60), asyncio.TaskGroup() as tasks:
        task = tasks.create_task(runner_of(service, 0.25, advance_s=20.0).run())
        yield service
        task.cancel()


def summary(*objects: Contribution, has_motion: bool = False) -> AnalysisSummary:
    night = np.zeros((32, 32, 3), np.uint8)
    motion = find_unexplained_motion(cells_under([LEFT]), [], night, 10 * S)
    return AnalysisSummary(
        key=KEY,
        window=WINDOW,
        gop_us=0,
        changed=None,
        has_moving_object=True,
        grey=None,
        has_audio=False,
        objects=objects,
        unexplained=motion if has_motion else None,
    )


@pytest.mark.asyncio
@pytest.mark.parametrize(
    ("text", "label"), [("a car seen from above", "car"), ("a deer", "animal")]
)
async def test_each_unknown_event_of_a_window_gets_its_class(text: str, label: str) -> None:
    parts, events = Parts(), (event(0), event(1, UNKNOWN, RIGHT))
    async with running(parts, Embedder(text)) as service:
        service.on_analysed(summary(*events))
        await until(lambda: service.counts["named"] == 2)
    assert [(e.event_id, e.label, e.opens) for _, e in parts.stored] == [
        (each.event_id, label, False) for each in events
    ]
    assert len({WINDOW.start_us, *(window.start_us for window, _ in parts.stored)}) == 3
    assert parts.look_count == 0


@pytest.mark.asyncio
@pytest.mark.parametrize("embedder", [None, Embedder("leaves", ModelError("damaged"))])
async def test_the_detector_alone_names_an_animal_by_two_pictures(embedder: Embedder) -> None:
    parts = Parts([detection("cow", 0.85)])
    async with running(parts, embedder) as service:
        service.on_analysed(summary(event(0, UNKNOWN, LEFT, 10, 10.1, 10.5, 11.5)))
        await until(lambda: parts.stored)
    assert (parts.stored[0][1].label, parts.look_count) == ("animal", 2)


async def ignore_cars(_: CameraKey) -> CameraCorrections:
    everywhere = ((0, 0), (1, 0), (1, 1), (0, 1))
    return CameraCorrections(areas=(IgnoredArea(polygon=everywhere, labels=frozenset({"car"})),))


async def want_large(_: CameraKey) -> CameraCorrections:
    return CameraCorrections(filters=ObjectFilters(min_area={"vehicle": 0.03, "person": 0.03}))


@pytest.mark.asyncio
async def test_strong_detector_opens_no_event_below_the_least_size() -> None:
    large = (0.6, 0.2, 0.2, 0.5)
    parts = Parts([detection("person", 0.95), detection("person", 0.95, large)])
    async with running(parts, None, corrections=want_large) as service:
        service.on_analysed(summary(has_motion=True))
        await until(lambda: parts.stored)
    assert [each.best.box for _, each in parts.stored] == [large]


@pytest.mark.asyncio
@pytest.mark.parametrize(
    ("text", "known", "options"),
    [
        ("leaves", [], {}),
        ("a car", [replace(event(1, "truck", LEFT, 1), still=True)], {}),
        ("a person", [event(1, "person", (0.28, 0.4, 0.1, 0.2))], {}),
        ("a deer", [], {"labels": lambda _: frozenset({"person", "dog", UNKNOWN})}),
        ("a car seen from above", [], {"corrections": ignore_cars}),
        ("a car seen from above", [], {"corrections": want_large}),
    ],
    ids=["scenery", "before a parked car", "shadow", "class is off", "ignored area", "small"],
)
async def test_a_thing_stays_unknown(text: str, known: list, options: dict) -> None:
    parts = Parts()
    async with running(parts, Embedder(text), has_detector=False, **options) as service:
        service.states.add_objects(KEY, known)
        service.on_analysed(summary(event(0, UNKNOWN, LEFT, 10, 11, 12)))
        await until(lambda: service.counts["examined"] == 3)
    assert not parts.stored


@pytest.mark.asyncio
async def test_overload_gets_no_opinions() -> None:
    parts = Parts()
    async with running(parts, Embedder("a deer")) as service:
        service.on_analysed(replace(summary(event(0)), key_frames_only=True))
        service.on_analysed(summary(later := event(1, UNKNOWN, RIGHT)))
        await until(lambda: parts.stored)
    assert [each.event_id for _, each in parts.stored] == [later.event_id]


@pytest.mark.asyncio
async def test_an_opinion_does_not_wait_for_the_pause_after_a_look() -> None:
    parts = Parts(cost_us=6 * S)
    async with running(parts, Embedder("a deer")) as service:
        service.on_analysed(summary(has_motion=True))
        await until(lambda: service.counts["looked"])
        service.on_analysed(summary(event(0), has_motion=True))
        await until(lambda: parts.stored)
    assert parts.look_count == 1


@pytest.mark.asyncio
@pytest.mark.parametrize(("text", "labels"), [("a fox", []), ("darkness", ["person"])])
async def test_a_clear_crop_can_refute_the_strong_detector(text: str, labels: list) -> None:
    parts, embedder = Parts([detection("person", 0.95)]), Embedder(text)
    async with running(parts, embedder) as service:
        service.on_analysed(summary(has_motion=True))
        await until(lambda: service.counts["cost_us"] == 2)
        service.on_analysed(summary(event(0, UNKNOWN, RIGHT)))
        await until(lambda: service.counts["examined"])
    assert [each.label for _, each in parts.stored if each.opens] == labels


def test_votes_of_two_kinds_cancel_out() -> None:
    votes = ClassVotes()
    votes.add([{"animal": 0.9}, {"person": 0.96}])
    assert votes.label(None) is None
    for _ in range(2):
        votes.add([{"cat": 0.5, "dog": 0.4}])
    assert votes.label(None) == "animal"


def test_an_event_gets_few_opinions_and_the_first_on_its_best_picture() -> None:
    queue, walk = UnknownQueue(), event(0, UNKNOWN, LEFT, *range(10, 40))
    boxes = [replace(each, quality=0.5 * (each.at_us == 20 * S)) for each in walk.boxes]
    queue.add(WINDOW, [replace(walk, boxes=boxes), event(1, "person")], 0)
    times = [request.box.at_us for request in iter(lambda: queue.take(0), None)]
    assert (times[0], len(set(times))) == (20 * S, len(PAUSES_US))


def test_an_event_that_live_analysis_has_named_gets_no_opinion() -> None:
    queue = UnknownQueue()
    assert queue.add(WINDOW, [event(0)], 0)
    assert not queue.add(WINDOW, [event(0, "person")], 0)
    assert queue.take(0) is None


def test_vectors_of_another_model_get_no_class() -> None:
    assert len(CLASSIFIER.vectors) == len(CLASS_TEXTS)
    assert CLASSIFIER.classify(EmbeddingOutcome(vector=(1.0,), model="own@1", cost_us=0)) is None


@pytest.mark.parametrize(
    ("label", "known", "count"),
    [
        ("person", [], 1),
        ("car", [], 0),
        ("person", [event(0)], 0),
        ("dog", [event(0, "person")], 0),
        ("person", [event(0, "person", RIGHT)], 1),
    ],
)
def test_the_strong_detector_makes_no_second_event(label: str, known: list, count: int) -> None:
    assert len(track_missed([detection(label, 0.99)], known, WINDOW, 16 / 9)) == count


def test_a_doubtful_object_must_walk() -> None:
    first = event(0, "person")
    assert not is_confirmed(first, [], 16 / 9)
    assert not is_confirmed(event(1, "person", LEFT, 14), [first], 16 / 9)
    assert is_confirmed(event(1, "person", RIGHT, 14), [first], 16 / 9)
