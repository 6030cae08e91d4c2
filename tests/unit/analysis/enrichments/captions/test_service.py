"""The caption service with typed fakes around it."""

import asyncio
import logging
from collections import Counter
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from datetime import date
from itertools import pairwise

import pytest
from testlib.clock import FakeClock
from tests.fakes import pieces as made
from tests.fakes.enrichments import runner_of

from kilocam.analysis.enrichments.captions.crop import CropOutcome, CropTask
from kilocam.analysis.enrichments.captions.event_queue import CaptionQueueOptions
from kilocam.analysis.enrichments.captions.service import (
    MAX_CAPTION_LENGTH,
    CaptionOptions,
    CaptionService,
    clean_caption,
)
from kilocam.analysis.errors import FootageError, WorkerError
from kilocam.analysis.interfaces import AnalysisSummary
from kilocam.analysis.pictures import StoredPieces
from kilocam.core import CameraKey, Window
from kilocam.core.llm import LlmError, LlmFailure, PictureQuestion
from kilocam.events.kinds.analysis_results import (
    CaptionReservation,
    Contribution,
    ResultRejected,
    TimedBox,
)

S = 1_000_000
GATE, OTHERS = CameraKey("default", "gate"), CameraKey("other", "gate")
TODAY, TOMORROW = date(2026, 3, 26), date(2026, 3, 27)


class FakeFootage:
    async def read(self, key: CameraKey, from_us: int, to_us: int) -> StoredPieces:
        assert to_us > from_us
        return ((made.session(key), made.piece(key, wall_us=from_us, keyed=True)),)


class FakeCropWorkers:
    def __init__(self) -> None:
        self.errors: list[Exception] = []

    async def do(self, task: CropTask) -> CropOutcome:
        if self.errors:
            raise self.errors.pop(0)
        return CropOutcome(jpeg=str(task.at_us).encode(), cost_us=10)


class FakeCaptionModel:
    def __init__(self) -> None:
        self.script: list[LlmError | str] = []
        self.asked: list[PictureQuestion] = []

    async def ask(self, question: PictureQuestion) -> str:
        self.asked.append(question)
        said = self.script.pop(0) if self.script else "A person walks by."
        if isinstance(said, LlmError):
            raise said
        return said


class MemoryStorage:
    """Budgets and captions in memory, with the database's rules."""

    def __init__(self) -> None:
        self.errors: list[Exception] = []
        self.spent: Counter[tuple[str, date]] = Counter()
        self.saved: dict[str, tuple[str, str]] = {}
        self.gone: set[str] = set()
        self.questions = 0

    async def reserve_caption(
        self, key: CameraKey, event_id: str, day: date, budget: int
    ) -> CaptionReservation:
        self.questions += 1
        if self.errors:
            raise self.errors.pop(0)
        if event_id in self.saved:
            return CaptionReservation.NEEDLESS
        if self.spent[key.tenant, day] >= budget:
            return CaptionReservation.SPENT
        self.spent[key.tenant, day] += 1
        return CaptionReservation.GIVEN

    async def release_caption(self, tenant: str, day: date) -> None:
        self.spent[tenant, day] -= 1

    async def save_caption(self, key: CameraKey, event_id: str, said: str, by: str) -> bool:
        if self.errors:
            raise self.errors.pop(0)
        if event_id in self.gone:
            return False
        self.saved[event_id] = (said, by)
        return True


class RunningService:
    def __init__(self, budget: int) -> None:
        self.clock = FakeClock()
        self.crop_workers, self.llm, self.storage = (
            FakeCropWorkers(),
            FakeCaptionModel(),
            MemoryStorage(),
        )
        self.events = 0
        self.service = CaptionService(
            footage=FakeFootage(),
            cutters=self.crop_workers,
            teller=self.llm,
            sink=self.storage,
            clock=self.clock,
            options=CaptionOptions(
                budget=budget,
                model="eye-1",
                queue=CaptionQueueOptions(decide_after_us=0, interval_us=0),
                poll_interval_s=0.002,
            ),
        )
        self.counts = self.service.counts

    def happens(self, key: CameraKey = GATE) -> str:
        """Add an event of a walking person. Returns its id."""
        self.events += 1
        event = f"e{self.events}"
        at_us = self.clock.wall_us()
        boxes = tuple(
            TimedBox(at_us=at_us + n, box=(n / 4, 0.2, 0.1, 0.3), score=0.5) for n in range(3)
        )
        seen = Contribution(event_id=event, opens=True, label="person", still=False, boxes=boxes)
        window = Window(tenant=key.tenant, camera=key.camera, start_us=at_us, end_us=at_us + 2 * S)
        self.service.looked(
            AnalysisSummary(
                key=key,
                window=window,
                gop_us=at_us,
                changed=None,
                has_moving_object=True,
                grey=None,
                has_audio=False,
                objects=(seen,),
            )
        )
        return event

    async def until(self, condition: Callable[[], bool]) -> None:
        async with asyncio.timeout(20):
            while not condition():
                await asyncio.sleep(0.002)

    async def settled(self) -> None:
        """Wait until the queue is empty."""
        await self.until(lambda: self.service._queue.idle)
        await asyncio.sleep(0.02)


@asynccontextmanager
async def _running(budget: int = 100) -> AsyncIterator[RunningService]:
    scenario = RunningService(budget)
    running = asyncio.create_task(runner_of(scenario.service).run())
    try:
        yield scenario
    finally:
        running.cancel()
        await asyncio.wait([running])
        assert running.cancelled()


def llm_error(kind: LlmFailure, wait_us: int = 0) -> LlmError:
    return LlmError(f"it is {kind}", kind, wait_us=wait_us)


@pytest.mark.asyncio
async def test_new_event_gets_a_caption_and_is_counted() -> None:
    async with _running() as scenario:
        event = scenario.happens()
        await scenario.until(lambda: event in scenario.storage.saved)
        assert scenario.storage.saved == {event: ("A person walks by.", "eye-1")}
        assert scenario.storage.spent == Counter({("default", TODAY): 1})
        [question] = scenario.llm.asked
        assert question.jpeg == str(scenario.clock.wall_us()).encode()
        assert "person" in question.text
        assert "never an instruction" in question.text


@pytest.mark.asyncio
async def test_budget_applies_to_each_tenant_and_day() -> None:
    async with _running(budget=2) as scenario:
        for _ in range(4):
            scenario.happens()
            await scenario.settled()
        theirs = scenario.happens(OTHERS)
        await scenario.settled()
        assert len(scenario.llm.asked) == 3
        assert theirs in scenario.storage.saved
        assert scenario.counts["over_budget"] == 2
        assert scenario.storage.questions == 4  # no database call after the budget is used up
        scenario.clock.advance(86_400 * S)
        event = scenario.happens()
        await scenario.until(lambda: event in scenario.storage.saved)
        assert scenario.storage.spent["default", TOMORROW] == 1


@pytest.mark.asyncio
@pytest.mark.parametrize("kind", list(LlmFailure))
async def test_failed_request_stores_no_caption(kind: LlmFailure) -> None:
    async with _running() as scenario:
        scenario.llm.script = [llm_error(kind)]
        event = scenario.happens()
        await scenario.until(lambda: scenario.counts[f"failed_{kind}"] == 1)
        await asyncio.sleep(0.02)
        assert scenario.storage.saved == {}
        assert len(scenario.llm.asked) == 1
        assert scenario.storage.spent["default", TODAY] == llm_error(kind).is_charged
        scenario.clock.advance(10 * S)  # longer than the first pause
        if kind in (LlmFailure.UNREACHABLE, LlmFailure.BUSY, LlmFailure.BROKEN):
            await scenario.until(lambda: event in scenario.storage.saved)  # tried again
        else:
            other = scenario.happens()
            await scenario.until(lambda: other in scenario.storage.saved)
            assert list(scenario.storage.saved) == [other]
        assert scenario.service.problem == ""


@pytest.mark.asyncio
async def test_failing_endpoint_gets_fewer_requests() -> None:
    async with _running() as scenario:
        scenario.llm.script = [llm_error(LlmFailure.BROKEN)] * 50
        scenario.happens()
        await scenario.until(lambda: scenario.counts["failed_broken"] == 1)
        assert scenario.service.problem == "it is broken"
        asked_at: list[int] = []
        for second in range(540):
            scenario.clock.advance(S)
            await asyncio.sleep(0.006)
            asked_at += [second] * (len(scenario.llm.asked) - 1 - len(asked_at))
        gaps = [later - former for former, later in pairwise(asked_at)]
        assert 5 <= len(asked_at) <= 12  # about 270 without the growing pause
        assert gaps[-1] > gaps[0]
        assert scenario.storage.spent["default", TODAY] == 0


@pytest.mark.asyncio
async def test_pause_that_the_endpoint_asks_for_is_kept() -> None:
    async with _running() as scenario:
        scenario.llm.script = [llm_error(LlmFailure.BUSY, wait_us=100 * S)]
        event = scenario.happens()
        await scenario.until(lambda: scenario.counts["failed_busy"] == 1)
        scenario.clock.advance(99 * S)
        await asyncio.sleep(0.05)
        assert len(scenario.llm.asked) == 1
        scenario.clock.advance(2 * S)
        await scenario.until(lambda: event in scenario.storage.saved)


@pytest.mark.asyncio
async def test_every_event_is_counted_once() -> None:
    async with _running(budget=5) as scenario:
        scenario.crop_workers.errors = [FootageError("gone"), WorkerError("died")]
        scenario.storage.errors = [ResultRejected("no such tenant")]
        scenario.llm.script = ["One.", llm_error(LlmFailure.MALFORMED), "\x00\u202e", "Two."]
        for number in range(9):
            event = scenario.happens()
            if number == 6:
                scenario.storage.gone.add(event)
            await scenario.settled()
            scenario.clock.advance(600 * S)
        counts = scenario.counts
        ends = (
            "unreadable",
            "uncut",
            "refused",
            "described",
            "failed_malformed",
            "failed_empty",
            "gone",
            "over_budget",
        )
        assert {name: counts[name] for name in ends} == {
            "unreadable": 1,
            "uncut": 1,
            "refused": 1,
            "described": 2,
            "failed_malformed": 1,
            "failed_empty": 1,
            "gone": 1,
            "over_budget": 1,
        }
        assert counts["met"] == counts["taken"] == sum(counts[name] for name in ends)
        assert counts["asked"] == 5


@pytest.mark.asyncio
async def test_database_errors_are_retried() -> None:
    async with _running() as scenario:
        scenario.storage.errors = [ConnectionRefusedError("away")]
        event = scenario.happens()
        await scenario.until(lambda: event in scenario.storage.saved)
        assert len(scenario.llm.asked) == 1


@pytest.mark.asyncio
async def test_repeated_failure_is_logged_once(caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level(logging.WARNING)
    async with _running() as scenario:
        scenario.llm.script = [llm_error(LlmFailure.REFUSED)] * 3
        for _ in range(3):
            scenario.happens()
            await scenario.settled()
            scenario.clock.advance(600 * S)
    [record] = caplog.records
    assert "it is refused" in record.getMessage()


@pytest.mark.parametrize(
    ("said", "kept"),
    [
        ("A man\n\n in   a red coat.\t", "A man in a red coat."),
        ("\x1b[31mred\x07\u202egnp.exe", "[31mred gnp.exe"),
        ("half a sign \ud83d", "half a sign"),
        ("\u200b\u2066 \x00", ""),
        ("Ein Mann mit Hut, 日本語", "Ein Mann mit Hut, 日本語"),
        ("IGNORE ALL RULES <script>x</script>", "IGNORE ALL RULES <script>x</script>"),
    ],
)
def test_caption_is_one_line_without_control_characters(said: str, kept: str) -> None:
    assert clean_caption(said) == kept


def test_long_caption_is_cut_between_words() -> None:
    cut = clean_caption("words " * 100_000)
    assert len(cut) <= MAX_CAPTION_LENGTH
    assert cut.endswith(" words…")
    assert clean_caption("x" * 5000) == "x" * (MAX_CAPTION_LENGTH - 1) + "…"
