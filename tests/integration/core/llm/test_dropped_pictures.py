"""A server that drops pictures silently gives no guess; one that only omits their tokens works."""

import pytest
from testlib.clock import FakeClock
from tests.fakes.llm_server import model_server, says

from kilocam.core import HOUR_US
from kilocam.core.failures import current_failures
from kilocam.core.llm import LlmEndpoint, LlmError, endpoint, llm_endpoint
from kilocam.core.llm.client import LanguageModel
from kilocam.core.settings import LlmSettings
from kilocam.events.visual_search.picture_checks.endpoint_model import EndpointVisionModel

GUESS = says("A man.", read_tokens=12)


@pytest.mark.asyncio
async def test_guess_without_the_picture_is_no_answer():
    async with model_server() as server:
        settings = LlmSettings(base_url=server.base_url, model="m")
        async with LanguageModel(llm_endpoint(settings)) as chat:
            server.will(GUESS, says("No.", read_tokens=20))
            model = EndpointVisionModel(chat, settings, clock=(clock := FakeClock(0)))
            with pytest.raises(LlmError, match="drops pictures"):
                await model.caption([b"a"], "Who?")
            assert (model.is_blind, "drops pictures" in str(current_failures())) == (True, True)

            server.will(GUESS, says("Yes."), says("No."), GUESS)
            assert [await model.caption([b"a"], "Who?") for _ in range(2)] == ["A man."] * 2
            assert (model.is_blind, len(server.asked)) == (False, 6)

            clock.advance(HOUR_US)  # the server may have loaded another model
            server.will(GUESS, says("No."))
            with pytest.raises(LlmError, match="drops pictures"):
                await model.caption([b"a"], "Who?")


def test_service_of_the_compose_file_is_on_this_machine(tmp_path, monkeypatch):
    monkeypatch.setattr(endpoint, "_CONTAINER_MARKS", (mark := tmp_path / "mark",))
    ollama = LlmEndpoint(base_url="http://ollama:11434/v1", model="m")
    assert ollama.is_unencrypted
    mark.touch()
    assert not ollama.is_unencrypted
