"""Workers that take turns in memory."""

import asyncio

import pytest

from kilocam.analysis.enrichments.worker_turns import WorkerTurns

pytestmark = pytest.mark.asyncio


class Pool:
    def __init__(self, loaded):
        self.loaded, self.tasks = loaded, 0

    async def stop_idle(self):
        await asyncio.sleep(0)
        self.loaded.discard(self)

    async def do(self, turns):
        async with turns.turn_of(self):
            self.loaded.add(self)
            await asyncio.sleep(0.001)
            assert self.loaded == {self}
            self.tasks += 1


async def test_pools_that_always_have_work_alternate():
    turns, loaded = WorkerTurns(0.005), set()
    pools = [Pool(loaded) for _ in range(3)]

    async def work(pool):
        while min(each.tasks for each in pools) < 20:
            await pool.do(turns)

    await asyncio.gather(work(pools[0]), *map(work, pools))
    assert len(loaded) == 1


async def test_pool_keeps_its_worker_for_a_whole_turn():
    turns, loaded = WorkerTurns(3600), set()
    text, speech = Pool(loaded), Pool(loaded)
    await text.do(turns)
    waiting = asyncio.create_task(speech.do(turns))
    await text.do(turns)
    await text.do(turns)
    waiting.cancel()
    await asyncio.wait([waiting])
    assert (text.tasks, speech.tasks) == (3, 0)
