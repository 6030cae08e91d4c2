"""Checks of the language model by `kilocam doctor`."""

from collections.abc import Sequence
from pathlib import Path

import pytest
from testlib.large_models import link_model
from tests.fakes.llm_server import (
    Act,
    Asked,
    answers,
    calls,
    calls_all,
    keeps_silent,
    model_server,
    reacts,
    refuses,
    says,
)

from kilocam.ask.tools import TOOLS
from kilocam.cli.check_result import CheckResult
from kilocam.cli.doctor_llm import try_key, try_model
from kilocam.core.settings import LlmSettings
from kilocam.events.kinds.model_states import VISION_MODEL

pytestmark = pytest.mark.asyncio
PLAN = says('{"sentence": "how many cars at the gate?"}')
TOOL_TURNS = calls("count", what="car"), says("They saw 47 cars.")
NO_TOOLS = refuses("library/gemma3:4b does not support tools")


@pytest.fixture(autouse=True)
def empty_cache(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("KILOCAM_CACHE", str(tmp_path))


async def tried(*acts: Act, **settings: int) -> Sequence[CheckResult]:
    async with model_server() as server:
        server.will(*acts)
        there = {"base_url": server.base_url, "model": "m", **settings}
        return [each async for each in try_model(LlmSettings.model_validate(there))]


def suitable(asked: Asked) -> Act | str:
    if asked.tools:
        return "They saw 47 cars [r1]." if asked.results else calls("count", what="car")
    return "No." if b"dog" in asked.raw else "Yes." if asked.picture_count == 1 else "A man films."


async def test_trials_are_as_large_as_the_real_work() -> None:
    async with model_server() as server:
        server.will(reacts(suitable))
        found = [e async for e in try_model(LlmSettings(base_url=server.base_url, model="m"))]
    assert [each.ok for each in found] == [True] * 4
    assert [each.picture_count for each in server.asked] == [1, 1, 4, 0, 0, 0]
    assert server.asked[-1].tools == server.asked[-2].tools == [each.name for each in TOOLS]
    assert len(server.asked[-1].raw.split()) > 10_000


async def test_only_configured_uses_are_tested() -> None:
    assert "tools" not in str(await tried(reacts(suitable), tokens_per_question=0))
    tools, context = await tried(*TOOL_TURNS, descriptions_per_day=0)
    assert (tools.name, context.name) == ("model and tools", "model and context")


async def test_server_for_one_picture_is_named_and_passes() -> None:
    act = reacts(lambda asked: refuses("no") if asked.picture_count > 1 else suitable(asked))
    _, describes = await tried(act, tokens_per_question=0)
    assert (describes.ok, "one at a time" in describes.text) == (True, True)


async def test_model_that_declines_people_fails() -> None:
    _, describes = await tried(says("Yes"), says("No"), says("Sorry, no."), tokens_per_question=0)
    assert (describes.ok, "declined" in describes.text) == (False, True)


@pytest.mark.parametrize(
    ("act", "is_ok"),
    [
        (says("47", read_tokens=12_500), True),
        (says("47", read_tokens=8192), False),
        (says("47", read_tokens=4096), False),
        (refuses("the prompt is too long"), False),
    ],
)
async def test_short_context_fails(act: Act, is_ok: bool) -> None:
    _, context = await tried(*TOOL_TURNS, act, descriptions_per_day=0)
    assert (context.ok, "OLLAMA_CONTEXT_LENGTH" in context.remedy) == (is_ok, not is_ok)


@pytest.mark.parametrize(
    ("act", "is_ok"),
    [(refuses("no", 401), False), (refuses("API key not valid"), False), (answers(b"", 404), True)],
)
async def test_only_a_refused_key_fails_the_trial_of_the_key(act: Act, is_ok: bool) -> None:
    async with model_server() as server:
        server.will(act)
        assert (await try_key(LlmSettings(base_url=server.base_url, model="m"))).ok is is_ok


async def test_model_without_tools_is_reported_and_tested_for_rewording() -> None:
    tools, plans = await tried(NO_TOOLS, PLAN, descriptions_per_day=0)
    assert (tools.ok, plans.ok) == (False, True)
    for remedy in ("--enable-auto-tool-choice", "--jinja", "ollama show"):
        assert remedy in tools.remedy


@pytest.mark.parametrize(
    ("acts", "text", "remedy"),
    [
        ([says("47, I guess.")], "without calling", "calls tools"),
        ([calls_all(("count", '{"what": '))], "wrong", "calls tools"),
        ([TOOL_TURNS[0], says("Many.")], "lacks the result", "calls tools"),
        ([TOOL_TURNS[0], refuses("maximum context length is 512")], "512", "--max-model-len"),
        ([refuses("no", 401)], "401", "llm.api_key"),
    ],
)
async def test_problems_with_tools_are_named(acts: list[Act], text: str, remedy: str) -> None:
    [tools] = await tried(*acts, descriptions_per_day=0)
    assert not tools.ok
    assert text in tools.text
    assert remedy in tools.remedy


async def test_text_only_model_passes_the_check_of_tools() -> None:
    no_pictures = refuses("this model is missing data required for image input", 500)
    sees, tools, _ = await tried(no_pictures, *TOOL_TURNS)
    assert (sees.ok, tools.ok) == (False, True)
    assert "descriptions_per_day" in sees.remedy


@pytest.mark.parametrize(
    ("act", "text", "remedy"),
    [
        (refuses("maximum context length is 512 tokens"), "512", "--max-model-len"),
        (says("7"), "no sentence", "larger model"),
    ],
)
async def test_problems_with_plans_and_context_are_named(act: Act, text: str, remedy: str) -> None:
    _, plans = await tried(NO_TOOLS, act, descriptions_per_day=0)
    assert not plans.ok
    assert text in plans.text
    assert remedy in plans.remedy


@pytest.mark.parametrize(
    ("answer", "text"),
    [("I cannot see pictures.", "not answered"), ("Yes.", "no is wrong"), ("No.", "yes is wrong")],
)
async def test_model_without_vision_is_reported(answer: str, text: str) -> None:
    [sees] = await tried(says(answer), tokens_per_question=0)
    assert not sees.ok
    assert text in sees.text
    assert "pictures" in sees.remedy


async def test_picture_check_waits_as_long_as_the_setting_that_it_names() -> None:
    [sees] = await tried(keeps_silent, tokens_per_question=0, seconds_per_question=5)
    assert "no answer in 5 s" in sees.text
    assert "llm.seconds_per_question" in sees.remedy


async def test_local_model_is_missing_and_then_passes(tmp_path: Path) -> None:
    assert not [each async for each in try_model(LlmSettings())]
    [missing] = [each async for each in try_model(LlmSettings(model="local"))]
    assert not missing.ok
    assert f"models add {VISION_MODEL}" in missing.remedy

    link_model(VISION_MODEL, tmp_path / "models")
    [sees] = [each async for each in try_model(LlmSettings())]
    assert sees.ok, sees.text


@pytest.mark.parametrize(
    ("act", "remedy"),
    [
        (refuses("no", 401), "llm.api_key"),
        (refuses("API key not valid"), "llm.api_key"),
        (refuses("You exceeded your current quota", 429), "credit"),
        (refuses("Your credit balance is too low"), "credit"),
        (answers(b"", 404), "llm.base_url"),
        (answers(b"<html>"), "llm.base_url"),
        (refuses("out of memory", 500), "log"),
        (refuses("max_tokens or model output limit was reached"), "thinking"),
        (refuses("image input is not supported", 500), "sees pictures"),
    ],
)
async def test_remedy_fits_the_failure(act: Act, remedy: str) -> None:
    [sees] = await tried(act, tokens_per_question=0)
    assert not sees.ok
    assert remedy in sees.remedy
