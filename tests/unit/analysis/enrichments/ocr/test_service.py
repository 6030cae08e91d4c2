"""The OCR service with typed fakes around it."""

import asyncio
from collections import Counter
from collections.abc import AsyncIterator, Callable, Mapping, Sequence
from contextlib import asynccontextmanager
from dataclasses import replace
from unittest.mock import AsyncMock

import numpy as np
import pytest
from tests.fakes import pieces as made
from tests.fakes.enrichments import runner_of

from kilocam.analysis.detection.motion.motion_detection import HEIGHT, WIDTH, Grey
from kilocam.analysis.enrichments.ocr.request_queue import OcrOptions, OcrQueue
from kilocam.analysis.enrichments.ocr.service import OcrService
from kilocam.analysis.enrichments.ocr.types import OcrOutcome, OcrTask, TextLine
from kilocam.analysis.errors import FootageError, ModelError, WorkerError
from kilocam.analysis.interfaces import AnalysisSummary
from kilocam.analysis.pictures import StoredPieces
from kilocam.core import CameraKey, SystemClock, Window, now_us
from kilocam.core.types.geometry import WHOLE_PICTURE
from kilocam.events.kinds.analysis_results import Contribution, ResultRejected

S = 1_000_000
GATE, YARD = CameraKey("default", "gate"), CameraKey("default", "yard")
SIGN = (0.3, 0.3, 0.2, 0.1)
EXIT = TextLine(text="EXIT", score=0.9, box=SIGN)
OPTIONS = OcrOptions()


def _summary(
    second: float = 0,
    key: CameraKey = GATE,
    *,
    changed: tuple[float, float, float, float] | None = SIGN,
    moving: bool = False,
    grey: Grey | None = None,
) -> AnalysisSummary:
    start = int(second * S)
    return AnalysisSummary(
        key=key,
        window=Window(tenant=key.tenant, camera=key.camera, start_us=start, end_us=start + 2 * S),
        gop_us=start,
        changed=changed,
        has_moving_object=moving,
        grey=grey,
        has_audio=False,
    )


class QueueInSeconds:
    """An OCR queue with times in seconds."""

    def __init__(self) -> None:
        self.counts: Counter[str] = Counter()
        self.queue = OcrQueue(OPTIONS, self.counts)

    def on_analysed(self, second: float, key: CameraKey = GATE, **more: object) -> None:
        self.queue.add_summary(_summary(second, key, **more), int(second * S) + 1000 * S)  # type: ignore[arg-type] # the test's own

    def read(self, second: float, *lines: TextLine) -> str:
        """Take and complete the next request. Returns its camera."""
        now = int(second * S) + 1000 * S
        request = self.queue.take(now)
        if request is None:
            return ""
        at_us = request.summary.window.start_us
        self.queue.complete(request, OcrOutcome(at_us=at_us, lines=lines, cost_us=300_000), now)
        return request.summary.key.camera


def test_request_has_a_margin_around_the_change() -> None:
    timed = QueueInSeconds()
    timed.on_analysed(0)
    request = timed.queue.take(1000 * S)
    assert request is not None
    assert request.region == pytest.approx((0.26, 0.26, 0.28, 0.18))


def test_large_change_requests_the_whole_picture() -> None:
    timed = QueueInSeconds()
    timed.on_analysed(0, changed=(0.1, 0.0, 0.9, 0.9))
    request = timed.queue.take(1000 * S)
    assert request is not None
    assert request.region == WHOLE_PICTURE


def test_picture_without_change_is_due_every_ten_minutes() -> None:
    timed = QueueInSeconds()
    reads = []
    for second in range(0, 1300, 2):
        timed.on_analysed(second, changed=None)
        if timed.read(second):
            reads.append(second)
    assert reads == [0, 600, 1200]


def _seconds_read(timed: QueueInSeconds, greys: Mapping[int, Grey]) -> list[int]:
    """Return when OCR runs on a camera whose picture changes at the given seconds."""
    reads = []
    for second in range(0, 200, 2):
        grey = greys[max(each for each in greys if each <= second)]
        timed.on_analysed(second, grey=grey)
        if timed.read(second, EXIT):
            reads.append(second)
    return reads


def _grey(level: int, *, sign: int = 0) -> Grey:
    grey = np.full((HEIGHT, WIDTH), level, np.uint8)
    grey[18:22, 32:40] += np.uint8(sign)
    return grey


def test_unchanged_region_is_due_after_a_minute() -> None:
    assert _seconds_read(QueueInSeconds(), {0: _grey(100)}) == [0, 60, 120, 180]
    darker = {0: _grey(100), 30: _grey(60)}
    assert _seconds_read(QueueInSeconds(), darker) == [0, 60, 120, 180]


def test_region_that_looks_different_is_due_at_once() -> None:
    greys = {0: _grey(100), 10: _grey(100, sign=40), 12: _grey(100, sign=80), 50: _grey(100)}
    assert _seconds_read(QueueInSeconds(), greys) == [0, 10, 14, 50, 110, 170]


@pytest.mark.parametrize(("last_text", "seconds"), [("EXIT", [0, 28]), ("WAIT HERE", [0])])
def test_last_picture_of_a_sign_is_read_when_it_goes(last_text: str, seconds: list[int]) -> None:
    queue, found = OcrQueue(OPTIONS, Counter()), []
    for second in range(0, 50, 2):
        queue.add_summary(_summary(second, grey=_grey(100, sign=40 * (second < 30))), second * S)
        while request := queue.take(second * S):
            at_us = request.summary.window.start_us
            lines = (replace(EXIT, text=last_text) if at_us else EXIT,) if at_us < 30 * S else ()
            outcome = OcrOutcome(at_us=at_us, lines=lines, cost_us=1)
            found += queue.complete(request, outcome, second * S)
    assert [each.best.at_us // S for each in found] == seconds
    assert len({each.event_id for each in found}) == sum(each.opens for each in found) == 1


def _read_sign(summaries, since: int) -> tuple[list[int], dict[int, tuple[Contribution, ...]]]:
    """Read a sign that is there from a second on. Returns the seconds read, and what is stored."""
    queue, seconds, stored = OcrQueue(OPTIONS, Counter()), [], {}
    for summary in summaries:
        queue.add_summary(summary, now := summary.window.start_us)
        while request := queue.take(now):
            window_us = request.summary.window.start_us
            at_us = request.starting.next_us if request.starting else window_us
            seconds.append(at_us // S)
            outcome = OcrOutcome(at_us=at_us, lines=(EXIT,) * (at_us >= since * S), cost_us=1)
            if texts := queue.complete(request, outcome, now):
                stored[window_us // S] = texts
    return seconds, stored


@pytest.mark.parametrize(("pause", "most_reads"), [(2, 0), (6, 2), (18, 4), (60, 5)])
def test_sign_that_comes_between_two_analyses_starts_when_it_came(pause, most_reads) -> None:
    empty = [_summary(second, changed=None, grey=_grey(100)) for second in (0, 100 - pause)]
    for since in range(102 - pause, 102, 2):
        seconds, stored = _read_sign([*empty, _summary(100, grey=_grey(100, sign=40))], since)
        [(text,)] = stored.values()
        assert (text.first_us, text.last_us, text.opens) == (since * S, 100 * S, True)
        assert len(seconds) <= 2 + most_reads


def test_window_without_a_key_frame_does_not_limit_the_search_for_a_start() -> None:
    quiet = [_summary(0, changed=None, grey=_grey(100)), _summary(298, changed=None)]
    _, stored = _read_sign([*quiet, _summary(300)], since=10)
    assert stored[300][0].first_us == 238 * S  # as far as a search goes


@pytest.mark.parametrize("reason", ["has_moving_object", "key_frames_only"])
def test_busy_camera_or_machine_does_not_search_for_a_start(reason) -> None:
    summaries = [_summary(0, changed=None), replace(_summary(20), **{reason: True})]
    assert _read_sign(summaries, since=10)[0] == [0, 20]


@pytest.mark.parametrize(("later_sign", "second"), [(40, 0), (90, 2)])
def test_waiting_request_keeps_the_first_picture_of_a_sign(later_sign: int, second: int) -> None:
    timed = QueueInSeconds()
    timed.on_analysed(0, grey=_grey(100, sign=40))
    timed.on_analysed(2, grey=_grey(100, sign=later_sign))
    assert timed.queue.take(1002 * S).summary.window.start_us == second * S
    assert timed.counts == {"wished": 2, "replaced": 1}


def test_difference_outside_the_region_is_ignored() -> None:
    other = _grey(100)
    other[40:50, 80:90] = 200
    assert _seconds_read(QueueInSeconds(), {0: _grey(100), 10: other}) == [0, 60, 120, 180]


def test_constant_movement_is_due_every_interval() -> None:
    greys = {second: _grey(100, sign=second // 4 % 2 * 90) for second in range(0, 200, 2)}
    assert _seconds_read(QueueInSeconds(), greys) == list(range(0, 200, 4))


def test_change_without_a_moving_object_comes_first() -> None:
    timed = QueueInSeconds()
    timed.on_analysed(0, GATE, moving=True)
    timed.on_analysed(0, YARD)
    assert [timed.read(1), timed.read(1), timed.read(1)] == ["yard", "gate", ""]


def test_most_overdue_camera_comes_first() -> None:
    timed = QueueInSeconds()
    for second in range(0, 400, 40):
        timed.on_analysed(second, GATE)
        timed.on_analysed(second, YARD)
        assert timed.read(second) == ("gate", "yard")[second // 40 % 2]


def test_failing_camera_does_not_block_others() -> None:
    timed = QueueInSeconds()
    turns = {"gate": 0, "yard": 0}
    for second in range(0, 600, 4):
        timed.on_analysed(second, GATE)
        timed.on_analysed(second, YARD)
        now = second * S + 1000 * S
        if (request := timed.queue.take(now)) is None:
            continue
        turns[request.summary.key.camera] += 1
        if request.summary.key == GATE:
            timed.queue.failed(request, now)
        else:
            outcome = OcrOutcome(at_us=second * S, lines=(EXIT,), cost_us=1)
            timed.queue.complete(request, outcome, now)
    assert turns["yard"] > 50
    assert turns["gate"] < 10


def test_old_requests_expire() -> None:
    timed = QueueInSeconds()
    timed.on_analysed(0)
    timed.on_analysed(4)  # replaces the first
    timed.on_analysed(4, YARD)
    assert timed.read(70) == ""  # both have expired
    assert timed.counts == {"wished": 3, "replaced": 1, "expired": 2}


def test_requests_for_different_regions_coexist() -> None:
    timed = QueueInSeconds()
    timed.on_analysed(0)
    timed.on_analysed(2, changed=(0.8, 0.8, 0.1, 0.1))
    timed.on_analysed(4)
    regions = []
    while (request := timed.queue.take(1005 * S)) is not None:
        regions.append((request.summary.window.start_us // S, round(request.region[0], 2)))
    assert regions == [(2, 0.76), (4, 0.26)]
    assert timed.counts == {"wished": 3, "replaced": 1}


def test_requests_per_camera_are_limited() -> None:
    timed = QueueInSeconds()
    for place in range(8):
        timed.on_analysed(place, changed=(place / 10, 0.1, 0.02, 0.02))
    taken = 0
    while timed.queue.take(1010 * S) is not None:
        taken += 1
    assert taken == 4
    assert timed.counts == {"wished": 8, "replaced": 4}


def test_drop_removes_the_cameras_of_a_partition() -> None:
    timed = QueueInSeconds()
    timed.on_analysed(0)
    request = timed.queue.take(1000 * S)
    assert request is not None
    timed.queue.drop(GATE.partition)
    outcome = OcrOutcome(at_us=0, lines=(EXIT,), cost_us=1)
    assert timed.queue.complete(request, outcome, 1001 * S) == ()
    timed.on_analysed(1)
    timed.queue.drop(GATE.partition)
    assert timed.read(1) == ""


class FakeFootage:
    failures = 0

    async def read(self, key: CameraKey, from_us: int, to_us: int) -> StoredPieces:
        del to_us
        if self.failures:
            self.failures -= 1
            raise ConnectionRefusedError("the recorder is away")
        return ((made.session(key), made.piece(key, wall_us=from_us, keyed=True)),)


class FakeWorkers:
    def __init__(self) -> None:
        self.errors: list[Exception] = []
        self.lines: tuple[TextLine, ...] = (EXIT,)
        self.tasks: list[OcrTask] = []

    async def do(self, task: OcrTask) -> OcrOutcome:
        self.tasks.append(task)
        if self.errors:
            raise self.errors.pop()
        return OcrOutcome(at_us=task.window.start_us, lines=self.lines, cost_us=10)


class MemoryStorage:
    def __init__(self) -> None:
        self.errors: list[Exception] = []
        self.saved: list[tuple[Window, tuple[Contribution, ...]]] = []

    async def save_ocr_text(self, window: Window, texts: Sequence[Contribution]) -> None:
        if self.errors:
            raise self.errors.pop()
        self.saved.append((window, tuple(texts)))


class RunningService:
    def __init__(self) -> None:
        self.footage, self.workers, self.storage = FakeFootage(), FakeWorkers(), MemoryStorage()
        self.service = OcrService(self.footage, SystemClock(), self.workers, self.storage)

    def on_analysed(self, key: CameraKey = GATE) -> None:
        self.service.on_analysed(_summary(now_us() / S, key))

    async def until(self, condition: Callable[[], bool]) -> None:
        async with asyncio.timeout(5):
            while not condition():
                await asyncio.sleep(0.002)


@asynccontextmanager
async def _running(**declared: object) -> AsyncIterator[RunningService]:
    scenario = RunningService()
    task = asyncio.create_task(runner_of(scenario.service, **declared).run())
    yield scenario
    task.cancel()
    await asyncio.wait([task])
    if not task.cancelled() and (error := task.exception()) is not None:
        raise error


@pytest.mark.asyncio
async def test_text_is_stored_with_its_window() -> None:
    async with _running() as scenario:
        scenario.on_analysed()
        await scenario.until(lambda: bool(scenario.storage.saved))
        [(window, (seen,))] = scenario.storage.saved
        [task] = scenario.workers.tasks
        assert task.window == window
        assert (seen.label, seen.text, seen.best.box) == ("text", "EXIT", SIGN)
        await scenario.until(lambda: scenario.service.counts["read"] == 1)


@pytest.mark.asyncio
async def test_stored_event_is_continued_once_the_database_answers() -> None:
    async with _running() as first:
        first.on_analysed()
        await first.until(lambda: bool(first.storage.saved))
    [(_, stored)] = first.storage.saved
    async with _running() as second:
        second.service.stored_texts = AsyncMock(side_effect=[ConnectionRefusedError(), stored])
        second.on_analysed()
        await second.until(lambda: second.service.counts["failed"] == 1)
        second.service.on_analysed(_summary(now_us() / S + 40))
        await second.until(lambda: bool(second.storage.saved))
    [(_, (continued,))] = second.storage.saved
    assert (continued.event_id, continued.opens) == (stored[0].event_id, False)


@pytest.mark.asyncio
async def test_earlier_start_is_stored_with_all_texts_of_the_window() -> None:
    async with _running() as scenario:
        scenario.service.on_analysed(_summary(94, changed=None, grey=_grey(100)))
        scenario.service.on_analysed(_summary(100))
        stop = TextLine(text="STOP", score=0.9, box=(0.3, 0.41, 0.2, 0.03))
        lines = {94: (), 96: (), 98: (EXIT,), 100: (EXIT, stop)}

        async def read(task: OcrTask) -> OcrOutcome:
            at_us = task.window.start_us
            assert task.footage[0][1].wall_us == at_us
            return OcrOutcome(at_us=at_us, lines=lines.pop(at_us // S), cost_us=1)

        scenario.workers.do = read
        await scenario.until(lambda: scenario.service.counts["read"] == 4)
        window, texts = scenario.storage.saved[-1]
        assert window.start_us == 100 * S
        assert {each.text: each.first_us // S for each in texts} == {"EXIT": 98, "STOP": 100}


@pytest.mark.asyncio
async def test_camera_that_is_switched_off_is_not_read() -> None:
    other = CameraKey("default", "other")

    async def is_on(key: CameraKey) -> bool:
        return key == other

    async with _running(switch=is_on) as scenario:
        scenario.on_analysed()
        await scenario.until(lambda: scenario.service.counts["off"] == 1)
        scenario.on_analysed()
        scenario.on_analysed(other)
        await scenario.until(lambda: bool(scenario.storage.saved))
        assert [task.key for task in scenario.workers.tasks] == [other]
        assert scenario.service.counts["wished"] == 2


@pytest.mark.asyncio
async def test_camera_that_is_known_to_be_off_makes_no_request() -> None:
    scenario = RunningService()
    scenario.on_analysed()
    scenario.service.is_known_off = lambda _: True
    scenario.on_analysed()
    assert await scenario.service.take() is None
    assert scenario.service.counts == {"wished": 1, "off": 1}


@pytest.mark.asyncio
async def test_picture_without_text_stores_nothing() -> None:
    async with _running() as scenario:
        scenario.workers.lines = ()
        scenario.on_analysed()
        await scenario.until(lambda: scenario.service.counts["read"] == 1)
        assert scenario.storage.saved == []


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
        scenario.on_analysed()
        await scenario.until(lambda: scenario.service.counts[count] == 1)
        scenario.on_analysed(YARD)
        await scenario.until(lambda: bool(scenario.storage.saved))


@pytest.mark.asyncio
async def test_unreadable_footage_is_counted() -> None:
    async with _running() as scenario:
        scenario.footage.failures = 1
        scenario.on_analysed()
        await scenario.until(lambda: scenario.service.counts["unreadable"] == 1)


@pytest.mark.asyncio
async def test_storing_is_retried_after_a_database_error() -> None:
    async with _running() as scenario:
        scenario.storage.errors.append(ConnectionRefusedError("the database is away"))
        scenario.on_analysed()
        await scenario.until(lambda: bool(scenario.storage.saved))


@pytest.mark.asyncio
async def test_rejected_result_is_counted() -> None:
    async with _running() as scenario:
        scenario.storage.errors.append(ResultRejected("no such tenant"))
        scenario.on_analysed()
        await scenario.until(lambda: scenario.service.counts["refused"] == 1)


@pytest.mark.asyncio
async def test_missing_model_is_reported() -> None:
    async with _running() as scenario:
        scenario.workers.errors.append(ModelError("model eye: missing"))
        scenario.on_analysed()
        await scenario.until(lambda: scenario.service.problem == "model eye: missing")
