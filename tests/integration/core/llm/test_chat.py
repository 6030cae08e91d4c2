"""Conversations with tools, against answers in the forms that the servers publish."""

import json
import re
from collections.abc import AsyncIterator

import pytest
import pytest_asyncio
from tests.fakes.llm_server import (
    Act,
    ModelServer,
    answers,
    breaks_off,
    calls,
    calls_all,
    model_server,
    reacts,
    refuses,
    says,
)

from kilocam.core.failures import current_failures
from kilocam.core.llm import LlmEndpoint, LlmError, LlmFailure, PictureQuestion
from kilocam.core.llm.chat import ChatAnswer, ToolSpec, text_message, tool_message
from kilocam.core.llm.client import LanguageModel

pytestmark = pytest.mark.asyncio
SCHEMA = {"type": "object", "properties": {"what": {"type": "string"}}}
TOOLS = [ToolSpec("count", "Counts.", SCHEMA)]
QUESTION = [text_message("user", "How many cars?")]
CAR = {"name": "count", "arguments": '{"what": "car"}'}
SIGNATURE = {"google": {"thought_signature": "EjQKMgEM"}}


@pytest_asyncio.fixture
async def server() -> AsyncIterator[ModelServer]:
    async with model_server() as server:
        yield server


@pytest_asyncio.fixture
async def model(server: ModelServer) -> AsyncIterator[LanguageModel]:
    async with LanguageModel(
        LlmEndpoint(base_url=server.base_url, model="m"), patience_s=9
    ) as model:
        yield model


def completion(finish: str, usage: object = None, **message: object) -> Act:
    choice = {"index": 0, "message": {"role": "assistant", **message}, "finish_reason": finish}
    return answers(json.dumps({"choices": [choice], "usage": usage}).encode())


def call(call_id: str, function: object = CAR, **further: object) -> dict:
    return {"id": call_id, "type": "function", "function": function, **further}


def usage(read: int, written: int, hidden: int = 0) -> dict:
    total = read + written + hidden
    return {"prompt_tokens": read, "completion_tokens": written, "total_tokens": total}


async def repeated_turn(
    server: ModelServer, model: LanguageModel, act: Act
) -> tuple[ChatAnswer, dict]:
    """The model's first turn, and how the next request repeats it."""
    server.will(act, reacts(lambda asked: f"{asked.results[-1]}."))
    turn = await model.chat(QUESTION, TOOLS, 100)
    results = [tool_message(each, "3 cars") for each in turn.calls]
    last = await model.chat([*QUESTION, turn.message, *results], TOOLS, 100)
    assert (turn.text, last.text, last.calls) == ("", "3 cars.", ())
    _, repeated, *sent = server.asked[-1].body["messages"]
    assert [each["tool_call_id"] for each in sent] == [e["id"] for e in repeated["tool_calls"]]
    return turn, repeated


async def test_request_follows_the_api(server: ModelServer, model: LanguageModel) -> None:
    await model.chat(QUESTION, TOOLS, 100)
    await model.chat(QUESTION, [], 100)
    plain = {"model": "m", "max_tokens": 100, "temperature": 0, "messages": QUESTION}
    function = {"name": "count", "description": "Counts.", "parameters": SCHEMA}
    tools = [{"type": "function", "function": function}]
    assert [each.body for each in server.asked] == [plain | {"tools": tools}, plain]


SERVERS = {
    "openai": (
        completion(
            "tool_calls",
            usage(80, 20),
            content=None,
            refusal=None,
            annotations=[],
            tool_calls=[call("call_Ab12")],
        ),
        {"content": None, "tool_calls": [call("call_Ab12")]},
    ),
    "anthropic": (
        completion(
            "tool_calls", usage(80, 20), content="I'll count.", tool_calls=[call("toolu_1")]
        ),
        {"content": "I'll count.", "tool_calls": [call("toolu_1")]},
    ),
    "gemini": (
        completion(
            "stop", usage(50, 20, 30), tool_calls=[call("", extra_content=SIGNATURE), call("")]
        ),
        {
            "content": None,
            "tool_calls": [call("call00001", extra_content=SIGNATURE), call("call00002")],
        },
    ),
    "ollama": (
        completion(
            "tool_calls",
            usage(80, 20),
            content="",
            reasoning="Count.",
            tool_calls=[call("call_x1", index=0)],
        ),
        {"content": None, "reasoning": "Count.", "tool_calls": [call("call_x1")]},
    ),
    "vllm": (
        completion(
            "tool_calls",
            usage(80, 20) | {"prompt_tokens_details": None},
            content="\n\n",
            function_call=None,
            reasoning=None,
            tool_calls=[call("chatcmpl-tool-9f")],
        ),
        {"content": None, "tool_calls": [call("chatcmpl-tool-9f")]},
    ),
    "llama.cpp": (
        completion(
            "tool_calls",
            usage(80, 20),
            content="",
            reasoning_content="Count.",
            tool_calls=[call("Zq7", {"name": "count", "arguments": {"what": "car"}})],
        ),
        {"content": None, "reasoning_content": "Count.", "tool_calls": [call("Zq7")]},
    ),
}


@pytest.mark.parametrize("name", SERVERS)
async def test_calls_of_each_server(server: ModelServer, model: LanguageModel, name: str) -> None:
    act, expected = SERVERS[name]
    turn, repeated = await repeated_turn(server, model, act)
    assert all((each.name, each.arguments) == ("count", {"what": "car"}) for each in turn.calls)
    assert turn.token_count == 100
    assert repeated == {"role": "assistant", **expected}


@pytest.mark.parametrize(
    "act",
    [
        calls_all(("count", '{"what": "ca')),
        calls_all(("count", "[1]")),
        says('<tool_call>{"name": "count", "arguments": {"what": car}}</tool_call>'),
        says("<tool_call><function=count><parameter=what>car</parameter></function></tool_call>"),
        says("<|tool_call|>count(car)"),
        completion("function_call_filter: MALFORMED_FUNCTION_CALL"),
        refuses("error parsing tool call: raw='{', err=unexpected end of JSON input", 500),
        refuses("Failed to parse input at pos 13: <tool_call>", 500),
    ],
)
async def test_broken_call_has_no_arguments_and_is_repeated_as_valid_json(
    server: ModelServer, model: LanguageModel, act: Act
) -> None:
    turn, repeated = await repeated_turn(server, model, act)
    assert [each.arguments for each in turn.calls] == [None]
    assert repeated["tool_calls"][0]["function"]["arguments"] == "{}"


async def test_id_of_an_earlier_turn_is_replaced(server: ModelServer, model: LanguageModel) -> None:
    server.will(completion("tool_calls", tool_calls=[call("call_0")]))
    first = await model.chat(QUESTION, TOOLS, 100)
    second = await model.chat([*QUESTION, first.message], TOOLS, 100)
    assert first.calls[0].id == "call_0"
    assert re.fullmatch("[a-zA-Z0-9]{9}", second.calls[0].id)  # as Mistral's templates demand


@pytest.mark.parametrize(
    ("act", "trouble"),
    [
        (says("There were 3 cars at the gate and " * 5, "length"), LlmFailure.TRUNCATED),
        (says("There were 3", "content_filter"), LlmFailure.TRUNCATED),
        (completion("length", content=None, tool_calls=[call("a")]), LlmFailure.TRUNCATED),
        (says("<think>Cars", "length"), LlmFailure.THINKING),
        (breaks_off("There were 3"), LlmFailure.CUT_OFF),
        (completion("tool_calls", content="", tool_calls=[]), LlmFailure.EMPTY),
        (says({"text": "3"}), LlmFailure.MALFORMED),
    ],
)
async def test_fragment_is_never_a_turn(
    server: ModelServer, model: LanguageModel, act: Act, trouble: LlmFailure
) -> None:
    server.will(act)
    with pytest.raises(LlmError) as caught:
        await model.chat(QUESTION, TOOLS, 100)
    assert (caught.value.trouble, caught.value.refuses_tools) == (trouble, False)


async def test_reasoning_gets_room_and_is_counted(
    server: ModelServer, model: LanguageModel
) -> None:
    server.will(completion("length", usage(50, 0, 100)), calls_all(("count", ""), tokens=700))
    turn = await model.chat(QUESTION, TOOLS, 100)
    assert (turn.calls[0].arguments, turn.token_count) == ({}, 850)
    assert server.asked[1].body["max_tokens"] > 1000


async def test_missing_usage_is_estimated(server: ModelServer, model: LanguageModel) -> None:
    server.will(says("word " * 200))
    turn = await model.chat([text_message("user", "word " * 800)], TOOLS, 500)
    assert 1000 < turn.token_count < 2000


@pytest.mark.parametrize(
    ("status", "reason", "refuses_tools"),
    [
        (400, "library/gemma3:4b does not support tools", True),
        (400, '"auto" tool choice requires --enable-auto-tool-choice and --tool-call-parser', True),
        (500, "tools param requires --jinja flag", True),
        (500, "Unsupported param: tools", True),
        (400, "Function calling is not enabled for models/gemma-3-27b-it", True),
        (400, "Unsupported parameter: 'tools' is not supported with this model.", True),
        (404, "No endpoints found that support tool use.", True),
        (400, "Function call is missing a thought_signature. It is required for tools.", False),
        (404, "model 'm' not found", False),
    ],
)
async def test_refusal_of_tools_is_recognised_and_stays_out_of_health(
    server: ModelServer, model: LanguageModel, status: int, reason: str, refuses_tools: bool
) -> None:
    server.will(refuses(reason, status))
    with pytest.raises(LlmError) as caught:
        await model.chat(QUESTION, TOOLS, 100)
    assert caught.value.refuses_tools is refuses_tools
    assert (model.endpoint.label in str(current_failures())) is not refuses_tools


async def test_refused_schema_is_simplified(server: ModelServer, model: LanguageModel) -> None:
    cameras = {"type": "array", "items": {"type": ["null", "string"], "maxLength": 9}}
    properties = {"title": {"anyOf": [{"type": "null"}, cameras], "description": "Where."}}
    closed = {"type": "object", "additionalProperties": False}
    tools = [ToolSpec("find", "", closed | {"properties": properties}), ToolSpec("now", "", closed)]
    reason = "Unknown name \"maxLength\" at 'tools[0].function_declarations[0].parameters'"
    server.will(refuses(reason), calls("now"))
    await model.chat(QUESTION, tools, 100)
    find, now = (each["function"] for each in server.asked[1].body["tools"])
    simple = {"type": "array", "description": "Where.", "items": {"type": "string"}}
    assert find["parameters"] == {"type": "object", "properties": {"title": simple}}
    assert "parameters" not in now


async def test_busy_or_reasoning_openai_is_asked_again(
    server: ModelServer, model: LanguageModel
) -> None:
    reason = "Function tools with reasoning_effort are not supported for m in /v1/chat/completions."
    server.will(refuses("slow down", 429), refuses(reason), calls("count", what="car"))
    assert (await model.chat(QUESTION, TOOLS, 100)).calls
    assert [each.body.get("reasoning_effort") for each in server.asked] == [None, None, "none"]


async def test_refused_picture_leaves_conversations_alone(
    server: ModelServer, model: LanguageModel
) -> None:
    server.will(refuses("image input is not supported", 500), says("3 cars."))
    with pytest.raises(LlmError) as caught:
        await model.ask(PictureQuestion(text="What?", jpeg=b"\xff\xd8", most_tokens=9))
    assert not caught.value.refuses_tools
    assert (await model.chat(QUESTION, TOOLS, 100)).text == "3 cars."
