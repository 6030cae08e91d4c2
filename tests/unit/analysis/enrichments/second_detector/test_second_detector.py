"""Which pictures the second detector gets, and the events that it makes."""

import asyncio
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field

import numpy as np
import pytest
from tests.fakes.enrichments import runner_of

from kilocam.analysis import AnalysisSummary, ModelError
from kilocam.analysis.detection.motion.motion_detection import cells_under
from kilocam.analysis.detection.state_store import DetectionStateStore
from kilocam.analysis.detection.unexplained_motion import UnexplainedMotion, find_unexplained_motion
from kilocam.analysis.enrichments.second_detector.camera_queue import (
    SecondDetectorQueue,
    SecondDetectorRequest,
)
from kilocam.analysis.enrichments.second_detector.engine import (
    SecondDetectorOutcome,
    SecondDetectorTask,
)
from kilocam.analysis.enrichments.second_detector.service import SecondDetectorService
from kilocam.core import Detection, SystemClock, Window
from kilocam.events.kinds.analysis_results import Contribution

S = 1_000_000
DAY, NIGHT = (np.full((32, 32, 3), rgb, np.uint8) for rgb in ((90, 160, 90), (30, 20, 10)))
LEFT, RIGHT = (0.2, 0.4, 0.05, 0.2), (0.7, 0.4, 0.05, 0.2)


def _motion(pixels: np.ndarray, *explained: tuple, at: int = 0) -> UnexplainedMotion | None:
    found = [Detection(label="person", score=0.8, box=box, at_us=at * S) for box in explained]
    return find_unexplained_motion(cells_under([LEFT, RIGHT]), found, pixels, at * S)


def _window(camera: str, at: int = 0) -> Window:
    return Window(tenant="default", camera=camera, start_us=at * S, end_us=(at + 2) * S)


def test_partly_explained_motion_counts_at_night_only() -> None:
    assert _motion(NIGHT, LEFT, RIGHT) is None
    assert _motion(DAY, LEFT) is None
    assert (_motion(NIGHT, LEFT).cells == cells_under([RIGHT])).all()
    assert not _motion(DAY).is_night


def test_night_comes_first_and_old_requests_expire() -> None:
    counts = Counter[str]()
    queue = SecondDetectorQueue(counts)
    for camera, motion in (
        ("day", _motion(DAY)),
        ("part", _motion(NIGHT, LEFT)),
        ("dark", _motion(NIGHT)),
    ):
        queue.add(SecondDetectorRequest(window=_window(camera), motion=motion, requested_us=0))
    assert [queue.take(S).window.camera for _ in range(2)] == ["dark", "part"]
    assert queue.take(60 * S) is None
    assert counts["expired"] == 1


@dataclass
class Parts:
    """Footage, worker and storage. The worker finds a walking person and a dog."""

    stored: asyncio.Queue[Sequence[Contribution]] = field(default_factory=asyncio.Queue)
    error: Exception | None = None

    async def read(self, *_: object) -> tuple[()]:
        return ()

    async def do(self, task: SecondDetectorTask) -> SecondDetectorOutcome:
        if self.error:
            raise self.error
        at_us, look = task.motion.at_us, bytes([20] * 18)
        box = (0.2 + 0.05 * at_us / S, 0.4, 0.05, 0.2)
        found = [
            Detection(label="person", score=0.95, box=box, at_us=at_us, appearance=look),
            Detection(label="dog", score=0.9, box=RIGHT, at_us=at_us),
        ]
        return SecondDetectorOutcome(found=found, aspect=16 / 9, cost_us=1)

    async def add_objects(self, _: Window, objects: Sequence[Contribution]) -> None:
        self.stored.put_nowait(objects)


@pytest.mark.asyncio
async def test_looks_at_one_walk_make_one_event_of_an_enabled_class() -> None:
    parts, states = Parts(), DetectionStateStore()
    service = SecondDetectorService(
        footage=parts,
        workers=parts,
        sink=parts,
        states=states,
        clock=SystemClock(),
        is_installed=lambda: True,
        labels=lambda _: frozenset({"person"}),
    )

    def offer(at: int) -> None:
        window = _window("gate", at)
        service.on_analysed(
            AnalysisSummary(
                key=window.key,
                window=window,
                gop_us=0,
                changed=None,
                has_moving_object=False,
                grey=None,
                has_audio=False,
                unexplained=_motion(NIGHT, at=at),
            )
        )

    async with asyncio.timeout(30), asyncio.TaskGroup() as tasks:
        runner = runner_of(service)
        running = tasks.create_task(runner.run())
        offer(2)
        [first] = await parts.stored.get()
        offer(8)
        [second] = await parts.stored.get()
        parts.error = ModelError("model detr-resnet-50: damaged")
        offer(10)
        while not service.problem:
            await asyncio.sleep(0.01)
        running.cancel()
    assert (first.label, first.event_id, second.opens) == ("person", second.event_id, False)
    [known] = states.load(_window("gate").key, 10 * S).known  # for live analysis
    assert known.event_id == first.event_id
    assert "damaged" in runner.problem
