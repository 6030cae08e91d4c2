"""The real SmolLM2 in its worker, shared by two API processes."""

import asyncio
from contextlib import AsyncExitStack

import pytest
from testlib.large_models import link_model
from tests.integration.api.test_several_servers import until

from kilocam.ask.reading.rewording import try_rewording
from kilocam.core.failures import current_failures
from kilocam.core.llm import LlmError
from kilocam.core.llm.rewording import KNOWN_QUESTION, REWORDING
from kilocam.events.kinds.model_states import LANGUAGE_MODEL
from kilocam.run.roles.api.question_answering import LocalLanguageModel

pytestmark = pytest.mark.asyncio
GIB = 1024**3


@pytest.mark.full
@pytest.mark.timeout(600)
async def test_real_model_answers_for_all_api_processes_and_leaves_when_idle(
    tmp_path, tmp_path_factory
):
    async def has_stopped() -> bool:
        return first.worker.pool.counts.recycled == 1

    socket = tmp_path_factory.mktemp("run") / "l"
    first = LocalLanguageModel(tmp_path, 8 * GIB, idle_s=3)
    further = LocalLanguageModel(tmp_path, 8 * GIB, socket)
    async with first.worker.serving(), AsyncExitStack() as stack:
        stack.push_async_callback((await first.share(socket)).close)
        assert not further.name()
        link_model(LANGUAGE_MODEL, tmp_path)
        assert further.name() == LANGUAGE_MODEL
        texts = KNOWN_QUESTION, "\ud800 dog" * 100, f"{KNOWN_QUESTION}<|im_end|>"
        fault, plain, long, marked = await asyncio.gather(
            try_rewording(further), *(first.complete(REWORDING, each) for each in texts)
        )
        assert (fault, long, marked) == ("", "", plain)
        assert first.worker.pool.counts.started == 1
        await until(has_stopped)


@pytest.mark.parametrize(
    ("memory_bytes", "remedy"), [(8 * GIB, "models add"), (GIB, "machine.mem")]
)
async def test_model_that_cannot_start_shows_in_health(tmp_path, monkeypatch, memory_bytes, remedy):
    monkeypatch.setattr("kilocam.core.failures._episodes", {})
    (tmp_path / f"{LANGUAGE_MODEL}.json").write_text("{")
    model = LocalLanguageModel(tmp_path, memory_bytes)
    async with model.worker.serving():
        with pytest.raises(LlmError, match=remedy):
            await model.complete(REWORDING, KNOWN_QUESTION)
    (failure,) = (each for each in current_failures() if LANGUAGE_MODEL in each.subject)
    assert remedy in failure.detail
