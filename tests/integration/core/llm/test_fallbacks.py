"""The client finds the form that a server takes, and notices what a server drops."""

import json

import pytest
import pytest_asyncio
from testlib.clock import FakeClock
from tests.fakes.llm_server import answers, hangs_up, model_server, reacts, refuses, says

from kilocam.core import HOUR_US, MINUTE_US
from kilocam.core.failures import current_failures
from kilocam.core.llm import LlmEndpoint, LlmError, LlmFailure, PictureQuestion
from kilocam.core.llm.chat import ToolCall, ToolSpec, text_message, tool_message
from kilocam.core.llm.client import LanguageModel

pytestmark = pytest.mark.asyncio
FOUR = PictureQuestion(text="What?", jpeg=b"a", further_jpegs=[b"b"] * 3, most_tokens=9)
ONE = FOUR.with_one_picture()
QUESTION = [text_message("user", "How many cars?")]
TOOLS = [ToolSpec("count", "Counts.", {"type": "object"})]
ONLY_RESPONSES = (
    "Function tools with reasoning_effort are not supported for m in /v1/chat/completions. "
    "To use function tools, use /v1/responses or set reasoning_effort to 'none'."
)
NO_NONE = "Unsupported value: 'reasoning_effort' does not support 'none' with this model."
REASONING = {"type": "reasoning", "id": "rs_1", "summary": [], "encrypted_content": "gAAA"}
CALL = {"type": "function_call", "call_id": "call_1", "name": "count", "arguments": "{}"}


@pytest_asyncio.fixture
async def server():
    async with model_server() as made:
        yield made


@pytest.fixture
def clock():
    return FakeClock(0)


@pytest_asyncio.fixture
async def model(server, clock):
    async with LanguageModel(LlmEndpoint(base_url=server.base_url, model="m"), clock=clock) as made:
        yield made


def sends(status=200, **body):
    return answers(json.dumps(body).encode(), status)


def responds(text):
    message = {"type": "message", "content": [{"type": "output_text", "text": text}]}
    return sends(output=[message], error=None, usage={"input_tokens": 30, "total_tokens": 34})


def in_health():
    return " ".join(each.detail for each in current_failures() if each.kind == "endpoint_failing")


@pytest.mark.parametrize("failure", [
    refuses("At most 1 image(s) may be provided in one request."),
    answers(b"<html>", 413), answers(b"", 500), refuses("too large", 429), hangs_up, says(""),
    sends(error={"message": "no"}),
])  # fmt: skip
async def test_one_picture_is_sent_after_several_have_failed(server, model, clock, failure):
    server.will(reacts(lambda asked: failure if asked.picture_count > 1 else "A man."))
    assert [await model.ask(FOUR), await model.ask(FOUR), in_health()] == ["A man.", "A man.", ""]
    clock.advance(HOUR_US)
    await model.ask(FOUR)
    assert [each.picture_count for each in server.asked] == [4, 1, 1, 4, 1]


async def test_decline_or_busy_moment_does_not_take_the_scenes_away(server, model, clock):
    server.will(says("-"), refuses("slow down", 429), says("A man."))
    with pytest.raises(LlmError, match="declined"):
        await model.ask(FOUR)
    await model.ask(FOUR)
    clock.advance(MINUTE_US)
    await model.ask(FOUR)
    assert [each.picture_count for each in server.asked] == [4, 4, 1, 4]


async def test_failure_of_any_request_is_not_blamed_on_the_pictures(server, model):
    server.will(answers(b"", 500))
    with pytest.raises(LlmError):
        await model.ask(FOUR)
    assert not model.takes_one_picture


@pytest.mark.parametrize("act", [
    says("-"), says("Sorry, I can't."), says("A man", "content_filter"),
    sends(choices=[{"message": {"content": None, "refusal": "Nein."}}]),
])  # fmt: skip
async def test_model_that_keeps_declining_is_in_health(server, model, act):
    server.will(act)
    for _ in range(3):
        assert not in_health()
        with pytest.raises(LlmError) as caught:
            await model.ask(ONE)
        assert caught.value.trouble is LlmFailure.DECLINED
    assert "declined" in in_health()


@pytest.mark.parametrize(
    "elsewhere", [answers(b"", 404), answers(b"", 405), answers(b"<html>"), sends(error="unknown")]
)
async def test_address_without_version_works(server, elsewhere):
    endpoint = LlmEndpoint(base_url=f"http://127.0.0.1:{server.port}/", model="m")
    server.other_paths = elsewhere
    async with LanguageModel(endpoint) as model:
        assert await model.list_models() == ["large", "small"]
    assert server.list_headers["anthropic-version"]
    async with LanguageModel(endpoint) as model:
        server.will(refuses("model 'm' not found", 404), says("A man."))
        with pytest.raises(LlmError, match="'m' not found"):
            await model.ask(ONE)
        assert await model.ask(ONE) == "A man."
        server.other_paths = hangs_up
        assert await model.ask(ONE) == "A man."


async def test_wait_in_the_body_and_overload_are_understood(server, model):
    retry = {"@type": "type.googleapis.com/google.rpc.RetryInfo", "retryDelay": "4.2s"}
    server.will(answers(json.dumps([{"error": {"details": [retry]}}]).encode(), 429))
    with pytest.raises(LlmError) as caught:
        await model.ask(FOUR)
    assert (caught.value.wait_us, len(server.asked)) == (5_000_000, 1)
    server.will(refuses("Overloaded", 529), says("A man."))
    async with LanguageModel(model.endpoint, patience_s=60) as patient:
        assert await patient.ask(ONE) == "A man."


async def test_reason_of_a_provider_behind_openrouter_is_read(server, model):
    def passes_on(raw):
        return sends(400, error={"message": "Provider returned error", "metadata": {"raw": raw}})

    server.will(passes_on('{"error": {"message": "no temperature"}}'), passes_on("no credit"))
    with pytest.raises(LlmError, match="no credit"):
        await model.ask(ONE)
    assert ["temperature" in each.body for each in server.asked] == [True, False]


@pytest.mark.parametrize(("result", "read_tokens", "has_dropped"), [
    ("e1 car at gate\n" * 400, 5500, False),
    ("e1 car at gate\n" * 400, 3200, True),
    ("e1 car at gate\n" * 4000, 4096, True),
    ("none", 2990, False),
], ids=["whole", "not grown", "far too few", "short"])  # fmt: skip
async def test_dropped_context_stays_in_health(server, model, result, read_tokens, has_dropped):
    server.will(says("Hm.", read_tokens=3000), says("Many.", read_tokens=read_tokens), says("3."))
    turn = await model.chat(QUESTION, TOOLS, 99)
    results = tool_message(ToolCall("1", "count", {}), result)
    await model.chat([*QUESTION, turn.message, results], TOOLS, 99)
    await model.chat(QUESTION, TOOLS, 99)
    assert ("OLLAMA_CONTEXT_LENGTH" in in_health()) is has_dropped


async def test_tools_go_to_the_responses_api_if_they_must(server, model):
    first = sends(output=[REASONING, CALL])
    server.will(refuses(ONLY_RESPONSES), refuses(NO_NONE), first, responds("3 cars."), says("Hi."))
    turn = await model.chat(QUESTION, TOOLS, 99)
    last = await model.chat([*QUESTION, turn.message, tool_message(turn.calls[0], "3")], TOOLS, 99)
    assert (last.text, last.token_count) == ("3 cars.", 34)
    result = {"type": "function_call_output", "call_id": "call_1", "output": "3"}
    sent = server.asked[-1].body
    assert (sent["input"], sent["store"]) == ([*QUESTION, REASONING, CALL, result], False)
    assert (sent["tools"][0]["name"], sent["tools"][0]["strict"]) == ("count", False)
    await model.ask(ONE)
    assert [each.path == "/v1/responses" for each in server.asked] == [0, 0, 1, 1, 0]


async def test_server_without_the_responses_api_refuses_tools(server, model):
    server.will(refuses(ONLY_RESPONSES), refuses(NO_NONE), answers(b"", 404))
    with pytest.raises(LlmError) as caught:
        await model.chat(QUESTION, TOOLS, 99)
    assert caught.value.refuses_tools


async def test_model_of_the_responses_api_gets_pictures_and_room_to_reason(server, model):
    cut_off = sends(output=[REASONING], incomplete_details={"reason": "max_output_tokens"})
    server.will(
        refuses("This model is only supported in v1/responses", 404), cut_off, responds("A")
    )
    assert await model.ask(ONE) == "A"
    sent = server.asked[-1].body
    assert [each["type"] for each in sent["input"][0]["content"]] == ["input_image", "input_text"]
    assert sent["max_output_tokens"] > 1000
