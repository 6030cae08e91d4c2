"""The runner with a small enrichment of its own: share, failures, models and checkpoints."""

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from pathlib import Path
from unittest.mock import AsyncMock

import pytest
from testlib.clock import FakeClock
from testlib.sample_windows import GATE, make_contribution, window_at

from kilocam.analysis import ModelError, WorkerError
from kilocam.analysis.enrichments.best_pictures import BestPicture, BestPictureService
from kilocam.analysis.enrichments.declaration import Enrichment
from kilocam.analysis.enrichments.runner import EnrichmentRunner
from kilocam.core.background import in_background
from kilocam.core.failures import current_failures
from kilocam.events.kinds.stored_analysis import StoredAnalysis, StoredEvent

pytestmark = pytest.mark.asyncio
S = 1_000_000


@pytest.fixture(autouse=True)
def _quick(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("kilocam.core.failures._episodes", {})
    monkeypatch.setattr("kilocam.analysis.enrichments.enrichment_loop.CHECK_S", 0.0)
    monkeypatch.setattr("kilocam.analysis.enrichments.enrichment_loop.RETRY_S", 3600.0)


@dataclass(eq=False)
class Scripted(BestPictureService):
    model: Path | None = None
    cost_us: int = 1
    errors: list[Exception] = field(default_factory=list)
    done: list[str] = field(default_factory=list)
    wait_s = 0.005

    def is_available(self) -> bool:
        return self.model is None or self.model.exists()

    async def enrich(self, request: BestPicture) -> None:
        if self.errors:
            raise self.errors.pop(0)
        self.counts["cost_us"] += self.cost_us
        self.done.append(request.contribution.event_id)


def scripted(**options: object) -> Scripted:
    return Scripted(AsyncMock(), FakeClock(), **options)


@asynccontextmanager
async def running(folder: Path, *services: Scripted, **more) -> AsyncIterator[EnrichmentRunner]:
    declared = [
        Enrichment(name=f"e{n}", title=f"e{n}", service=each, share=lambda _: 0.5, **more)
        for n, each in enumerate(services)
    ]
    runner = EnrichmentRunner(declared, folder, services[0].clock)
    async with asyncio.timeout(30), in_background(runner.run()):
        yield runner


def offer(runner: EnrichmentRunner, *numbers: int) -> list[str]:
    objects = [make_contribution(n, n) for n in numbers]
    runner.add_objects(window_at(numbers[0]), objects)
    return [each.event_id for each in objects]


async def until(condition: Callable[[], object]) -> None:
    while not condition():
        await asyncio.sleep(0.005)


async def test_enrichment_over_its_share_waits_and_holds_its_checkpoint(tmp_path: Path) -> None:
    dear, cheap = scripted(cost_us=3600 * S), scripted()
    async with running(tmp_path, dear, cheap) as runner:
        offered_us = dear.clock.monotonic_us()
        events = offer(runner, 0, 1, 2)
        dear.clock.advance(100 * S)
        dear_loop, cheap_loop = runner.loops.values()
        await until(lambda: cheap_loop.finished_us(GATE.partition) == offered_us + 100 * S)
        await until(lambda: dear_loop.finished_us(GATE.partition + 1) == offered_us + 100 * S)
        assert (dear.done, cheap.done) == (events[:1], events)
        assert dear_loop.finished_us(GATE.partition) == offered_us


@pytest.mark.parametrize("error", [WorkerError("it died"), KeyError("it died")])
async def test_failures_in_a_row_show_in_health_until_a_success(
    tmp_path: Path, error: Exception
) -> None:
    service = scripted(errors=[error] * 3)
    async with running(tmp_path, service, max_failures=3) as runner:
        offer(runner, 0, 1)
        await until(lambda: service.counts["failed"] == 2)
        assert (current_failures(), runner.problem) == ([], "")
        offer(runner, 2)
        (failure,) = await asyncio.wait_for(_failures(), 30)
        assert (failure.subject, "it died" in failure.detail) == ("e0", True)
        offer(runner, 3)
        await until(lambda: service.done)
        assert (current_failures(), runner.problem) == ([], "")


async def _failures() -> list:
    await until(current_failures)
    return current_failures()


async def test_optional_model_starts_and_stops_its_enrichment(tmp_path: Path) -> None:
    model, workers = tmp_path / "eye.json", AsyncMock()
    service = scripted(model=model)
    async with running(tmp_path, service, models=lambda: ["eye@2"], workers=workers) as runner:
        offer(runner, 0)
        model.touch()
        await until(lambda: runner.loops["e0"].is_on)
        wanted = offer(runner, 1)
        await until(lambda: service.done)
        workers.stop_idle.reset_mock()
        model.unlink()
        await until(lambda: workers.stop_idle.await_count)
        offer(runner, 2)
        assert (service.done, service.counts["wished"], runner.problem) == (wanted, 1, "")


async def test_adding_a_missing_model_ends_the_pause(tmp_path: Path) -> None:
    service = scripted(errors=[ModelError("model eye: missing")])
    async with running(tmp_path, service, models=lambda: ["eye"]) as runner:
        events = offer(runner, 0, 1)
        await until(lambda: runner.problem == "e0 stopped: model eye: missing")
        (tmp_path / "eye.json").touch()
        await until(lambda: service.done)
        assert (service.done, runner.problem) == (events[1:], "")


async def test_missed_work_comes_after_live_work_and_holds_the_checkpoint(tmp_path: Path) -> None:
    service = scripted()
    missed = [
        StoredEvent(window=window_at(n), looked_us=0, contribution=make_contribution(n, n))
        for n in (0, 1)
    ]
    async with running(tmp_path, service) as runner:
        loop = runner.loops["e0"]
        loop.add_missed(GATE.partition, StoredAnalysis(GATE, events=missed))
        live = offer(runner, 5, 6)
        assert loop.finished_us(GATE.partition) is None
        await until(lambda: len(service.done) == 4)
        assert service.done == [*live, *(each.contribution.event_id for each in missed)]
        service.clock.advance(S)
        await until(lambda: loop.finished_us(GATE.partition))
