"""A tenant whose database hangs or is away holds up no other tenant, and loses no work."""

import asyncio
from dataclasses import dataclass, field, replace
from unittest.mock import AsyncMock

import pytest
from testlib.clock import FakeClock
from testlib.sample_windows import GATE, make_contribution, window_at
from tests.fakes.enrichments import runner_of

from kilocam.analysis.enrichments.audio.service import AudioService
from kilocam.analysis.enrichments.best_pictures import BestPicture, BestPictureService
from kilocam.analysis.interfaces import AnalysisSummary
from kilocam.core import CameraKey
from kilocam.core.background import in_background
from kilocam.events.kinds.analysis_results import AudioProgress

pytestmark = pytest.mark.asyncio
S = 1_000_000
FROZEN = CameraKey("frozen", "gate")


@pytest.fixture(autouse=True)
def _quick(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("kilocam.analysis.enrichments.enrichment_loop.CHECK_S", 0.0)
    monkeypatch.setattr("kilocam.analysis.enrichments.declaration.TIMEOUT_S", 3600.0)


async def until(condition) -> None:
    async with asyncio.timeout(30):
        while not condition():
            await asyncio.sleep(0.005)


@dataclass(eq=False)
class Storing(BestPictureService):
    thawed: asyncio.Event = field(default_factory=asyncio.Event)
    done: list[CameraKey] = field(default_factory=list)
    wait_s = 0.005

    async def enrich(self, request: BestPicture) -> None:
        if request.key == FROZEN:
            await self.store("storing", self.thawed.wait)
        self.done.append(request.key)


async def test_request_that_waits_for_its_database_holds_only_its_checkpoint() -> None:
    clock = FakeClock()
    service, offered_us = Storing(AsyncMock(), clock), clock.monotonic_us()
    runner = runner_of(service)
    for n, key in enumerate((FROZEN, GATE, GATE)):
        window = replace(window_at(n), tenant=key.tenant)
        runner.add_objects(window, [make_contribution(n, n, key=key)])
    clock.advance(100 * S)
    loop = runner.loops["one"]
    async with in_background(runner.run()):
        await until(lambda: service.done == [GATE, GATE])
        await until(lambda: loop.finished_us(GATE.partition) == offered_us + 100 * S)
        assert loop.finished_us(FROZEN.partition) == offered_us
        runner.add_objects(replace(window, tenant="frozen"), [make_contribution(5, 5, key=FROZEN)])
        service.thawed.set()
        await until(lambda: service.done == [GATE, GATE, FROZEN, FROZEN])


async def test_audio_goes_on_while_the_progress_of_another_tenant_hangs() -> None:
    clock, parts, asked = FakeClock(), AsyncMock(), []

    async def load_progress(key: CameraKey) -> list[AudioProgress]:
        if key == FROZEN:
            await asyncio.Event().wait()
        at_us = clock.wall_us() - 5 * S
        return [AudioProgress(start_us=at_us, until_us=at_us, ends_us=None)]

    async def is_wanted(key: CameraKey) -> bool:
        asked.append(key)
        return False

    parts.audio_progress.side_effect = load_progress
    service = AudioService(parts, clock, parts, parts, is_wanted=is_wanted)
    for key in (GATE, FROZEN):
        summary = AsyncMock(AnalysisSummary, key=key, has_audio=True, since_us=1)
        service.on_analysed(summary)
    async with in_background(runner_of(service).run()):
        await until(lambda: asked == [GATE])
