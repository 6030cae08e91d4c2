"""Workers for which a user waits run after recording, and before analysis."""

import asyncio
from types import SimpleNamespace

import pytest

from kilocam.analysis import WorkerPool
from kilocam.analysis.enrichments import worker
from kilocam.analysis.on_demand.embedding_workers import embedding_workers
from kilocam.cli.startup import _ANALYST_NICE
from kilocam.core import SystemClock
from kilocam.core.background import cancel_tasks


@pytest.mark.parametrize(
    ("kind", "is_awaited"),
    [("vision", True), ("embed_asked", True), ("embed_text", True), ("embed", False)],
)
def test_awaited_worker_comes_between_recorder_and_analyst(monkeypatch, kind, is_awaited):
    added = []
    monkeypatch.setattr("sys.argv", ["worker", kind, "models"])
    monkeypatch.setattr(worker, "prepare_process", lambda _, niceness: added.append(niceness) or ())
    monkeypatch.setattr(worker, "serve_tasks", lambda _: None)
    worker.main()
    assert added[0] > 0
    assert (added[0] < _ANALYST_NICE) is is_awaited


@pytest.mark.asyncio
async def test_text_worker_goes_on_starting_when_a_question_gives_up(tmp_path, monkeypatch):
    starting, ready, ended = asyncio.Event(), asyncio.Event(), asyncio.Event()

    async def start_slowly(_pool, _task):
        starting.set()
        await ready.wait()
        ended.set()
        return SimpleNamespace(vector=(1.0,))

    monkeypatch.setattr(WorkerPool, "do", start_slowly)
    async with embedding_workers(tmp_path, "", None, SystemClock()) as workers:
        question = asyncio.create_task(workers.encode("model", "a hat"))
        await starting.wait()
        await cancel_tasks([question])
        ready.set()
        await asyncio.wait_for(ended.wait(), 60)
