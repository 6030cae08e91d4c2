"""A new analyst reads the footage of a change that has waited for a long time."""

import asyncio
from unittest.mock import AsyncMock, Mock

import pytest
from testlib.clock import FakeClock
from testlib.sample_windows import GATE, window_at
from tests.unit.analysis.enrichments.test_runner import until

from kilocam.analysis import AnalysisSummary
from kilocam.analysis.analyst.enrichments import parcel_enrichment
from kilocam.analysis.enrichments.runner import EnrichmentRunner
from kilocam.core.background import in_background

CHANGED_US, NOW = window_at(0).start_us, window_at(600)
LIVE = AnalysisSummary(
    key=GATE,
    window=NOW,
    gop_us=0,
    changed=None,
    has_moving_object=False,
    grey=None,
    has_audio=False,
)


def analyst(folder):
    clock, area = FakeClock(CHANGED_US), Mock(since_us=0)
    clock.advance(NOW.start_us - CHANGED_US)
    parcels = parcel_enrichment(
        Mock(), Mock(), clock, Mock(), areas_of=lambda _: [area], corrections_of=Mock()
    )
    parcels.service.is_installed = lambda: True
    return EnrichmentRunner([parcels], folder, clock), parcels


@pytest.mark.asyncio
async def test_waiting_change_holds_the_checkpoint(tmp_path):
    runner, parcels = analyst(tmp_path)
    runner.on_analysed(LIVE)
    watch, loop = await parcels.service.take(), runner.loops[parcels.name]
    watch.replay_us, watch.waiting = None, [Mock(before_us=CHANGED_US)]
    await loop._check()
    waited_us = parcels.service.clock.monotonic_us() - loop.finished_us(GATE.partition)
    assert waited_us == NOW.start_us - CHANGED_US


@pytest.mark.asyncio
@pytest.mark.parametrize("has_looked", [False, True])
async def test_new_owner_reads_from_the_checkpoint(tmp_path, has_looked):
    (runner, parcels), progress = analyst(tmp_path), AsyncMock()
    progress.load.return_value, progress.load_analysis.return_value = {parcels.name: CHANGED_US}, []
    if has_looked:
        runner.on_analysed(LIVE)
    following = runner.follow_partitions(progress, lambda: [GATE.partition])
    async with asyncio.timeout(30), in_background(following):
        await until(lambda: progress.save.await_count)
    runner.on_analysed(LIVE)
    assert (await parcels.service.take()).replay_us < CHANGED_US
