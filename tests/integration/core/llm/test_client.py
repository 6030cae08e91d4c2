"""The client for language models against a fake endpoint that misbehaves."""

import asyncio
import json
import logging
from collections.abc import AsyncIterator

import pytest
import pytest_asyncio
from testlib.clock import FakeClock
from tests.fakes.llm_server import (
    Act,
    ModelServer,
    answers,
    hangs_up,
    keeps_silent,
    model_server,
    never_ends,
    refuses,
    says,
)

from kilocam.core.failures import current_failures
from kilocam.core.llm import LlmEndpoint, LlmError, LlmFailure, PictureQuestion, TextPrompt
from kilocam.core.llm.client import LanguageModel

pytestmark = pytest.mark.asyncio
KEY = "sk-nobody-may-see-this"
PROMPT = TextPrompt(instructions="Be brief.", max_tokens=50)
QUESTION = PictureQuestion(text="What is it?", jpeg=b"\xff\xd8", most_tokens=9)
MINUTE_US = 60_000_000


@pytest_asyncio.fixture
async def server() -> AsyncIterator[ModelServer]:
    async with model_server() as server:
        yield server


async def ask(server: ModelServer, *, key: str = KEY, limit_s: float = 20.0) -> str:
    endpoint = LlmEndpoint(base_url=server.base_url, model="eye-1", api_key=key)
    async with LanguageModel(endpoint, limit_s=limit_s, clock=FakeClock(0)) as model:
        return await model.ask(QUESTION)


async def test_picture_question_follows_the_api(server: ModelServer) -> None:
    assert await ask(server) == "A person walks by."
    [asked] = server.asked
    assert asked.path == "/v1/chat/completions"
    assert asked.headers["authorization"] == f"Bearer {KEY}"
    assert asked.jpeg == b"\xff\xd8"
    assert asked.body == {
        "model": "eye-1",
        "max_tokens": 9,
        "temperature": 0,
        "messages": [
            {
                "role": "user",
                "content": [
                    {"type": "image_url", "image_url": {"url": "data:image/jpeg;base64,/9g="}},
                    {"type": "text", "text": "What is it?"},
                ],
            },
        ],
    }


async def test_no_authorization_header_without_a_key(server: ModelServer) -> None:
    await ask(server, key="")
    assert "authorization" not in server.asked[0].headers


@pytest.mark.parametrize(
    ("act", "trouble", "costs"),
    [
        (keeps_silent, LlmFailure.LATE, True),
        (hangs_up, LlmFailure.CUT_OFF, True),
        (answers(b'{"choices": [', of=500), LlmFailure.LATE, True),
        (never_ends, LlmFailure.TOO_LONG, True),
        (answers(b'{"x": "' + b"x" * 300_000 + b'"}'), LlmFailure.TOO_LONG, True),
        (answers(b"slow down", 429), LlmFailure.BUSY, False),
        (answers(b"", 503), LlmFailure.BUSY, False),
        (answers(b"<h1>oops</h1>", 500), LlmFailure.BROKEN, False),
        (answers(KEY.encode(), 401), LlmFailure.REFUSED, False),
        (answers(b"", 302, "Location: http://127.0.0.1:1/\r\n"), LlmFailure.REFUSED, False),
        (answers(b"<html>welcome to the hotel</html>"), LlmFailure.MALFORMED, True),
        (answers(b'{"choices": [{"message": {"cont'), LlmFailure.MALFORMED, True),
        (answers(b'{"choices": []}'), LlmFailure.MALFORMED, True),
        (answers(b'["choices"]'), LlmFailure.MALFORMED, True),
        (answers(b"[" * 200_000), LlmFailure.MALFORMED, True),
        (says([{"type": "text", "text": "a list"}]), LlmFailure.MALFORMED, True),
        (says(None), LlmFailure.EMPTY, True),
        (says(" \n"), LlmFailure.EMPTY, True),
    ],
)
async def test_failures_have_a_reason_and_hide_the_key(
    server: ModelServer,
    act: Act,
    trouble: LlmFailure,
    costs: bool,
    caplog: pytest.LogCaptureFixture,
) -> None:
    caplog.set_level(logging.DEBUG)
    server.will(act)
    limit_s = 0.5 if trouble is LlmFailure.LATE else 20.0
    with pytest.raises(LlmError) as caught:
        await ask(server, limit_s=limit_s)
    error = caught.value
    assert (error.trouble, error.is_charged) == (trouble, costs)
    assert "eye-1" in str(error)
    assert f"127.0.0.1:{server.port}" in str(error)
    assert KEY not in str(error)
    assert KEY not in caplog.text
    assert len(server.asked) == 1  # once, and of nobody else


async def test_unreachable_endpoint_is_not_charged(server: ModelServer) -> None:
    server.port = 1
    with pytest.raises(LlmError) as caught:
        await ask(server)
    assert caught.value.trouble is LlmFailure.UNREACHABLE
    assert not caught.value.is_charged


@pytest.mark.parametrize(
    ("header", "wait_us"),
    [
        ("7", 7_000_000),
        ("Thu, 01 Jan 1970 00:01:00 GMT", MINUTE_US),
        ("Wed, 31 Dec 1969 00:00:00 GMT", 0),
        ("999999999", 60 * MINUTE_US),
        ("99999999999999999999", 0),
        ("-5", 0),
        ("soon", 0),
    ],
)
async def test_retry_after_header(server: ModelServer, header: str, wait_us: int) -> None:
    server.will(answers(b"", 429, f"Retry-After: {header}\r\n"))
    with pytest.raises(LlmError) as caught:
        await ask(server)
    assert caught.value.wait_us == wait_us


async def test_endpoint_text_hides_the_key(server: ModelServer) -> None:
    endpoint = LlmEndpoint(base_url=server.base_url, model="eye-1", api_key=KEY)
    assert KEY not in f"{endpoint!r} {endpoint.label}"


@pytest.mark.parametrize(
    ("url", "exposed"),
    [
        ("https://models.example/v1", False),
        ("http://127.0.0.1:8080/v1", False),
        ("http://[::1]:8080/v1", False),
        ("http://localhost/v1", False),
        ("http://192.168.0.7:11434/v1", True),
        ("http://models.example/v1", True),
    ],
)
async def test_unencrypted_endpoints_are_recognised(url: str, exposed: bool) -> None:
    assert LlmEndpoint(base_url=url, model="m").is_unencrypted is exposed


async def complete(server: ModelServer) -> str:
    async with LanguageModel(LlmEndpoint(base_url=server.base_url, model="m-1")) as model:
        return await model.complete(PROMPT, "What is there?")


async def test_refused_schema_is_left_out_from_then_on(server: ModelServer) -> None:
    server.will(refuses("unknown field"), says("Cars."))
    async with LanguageModel(LlmEndpoint(base_url=server.base_url, model="m")) as model:
        assert [await model.complete(PROMPT, "") for _ in range(2)] == ["Cars."] * 2
    assert ["response_format" in each.body for each in server.asked] == [True, False, False]


async def test_text_request_follows_the_api(server: ModelServer) -> None:
    assert await complete(server) == "A person walks by."
    body = dict(server.asked[0].body)
    assert body.pop("response_format")["json_schema"]["schema"]["required"] == ["sentence"]
    assert body == {
        "model": "m-1",
        "max_tokens": 50,
        "temperature": 0,
        "messages": [
            {"role": "system", "content": "Be brief."},
            {"role": "user", "content": "What is there?"},
        ],
    }


@pytest.mark.parametrize("message", ['{"content": 7}', '{"tool_calls": []}', "[]", "null", "{}"])
async def test_malformed_messages(server: ModelServer, message: str) -> None:
    server.will(answers(b'{"choices": [{"message": ' + message.encode() + b"}]}"))
    with pytest.raises(LlmError) as caught:
        await complete(server)
    assert caught.value.trouble is LlmFailure.MALFORMED


@pytest.mark.parametrize("status", [400, 403, 422])
async def test_endpoint_without_probabilities_answers_in_words(
    server: ModelServer, status: int
) -> None:
    server.will(refuses("not allowed for this model", status), says("Yes."), says("no"))
    async with LanguageModel(LlmEndpoint(base_url=server.base_url, model="m")) as model:
        assert [await model.ask_yes_no(b"", "A hat?") for _ in range(2)] == [1, 0]
    assert [b"logprobs" in each.raw for each in server.asked] == [True, False, False]


async def test_refused_picture_does_not_switch_probabilities_off(server: ModelServer) -> None:
    server.will(refuses("bad image"), refuses("bad image"), says("Yes."))
    async with LanguageModel(LlmEndpoint(base_url=server.base_url, model="m")) as model:
        with pytest.raises(LlmError):
            await model.ask_yes_no(b"", "A hat?")
        await model.ask_yes_no(b"", "A hat?")
    assert [b"logprobs" in each.raw for each in server.asked] == [True, False, True]


NEWER_LENGTH = (
    "Unsupported parameter: 'max_tokens' is not supported with this model. "
    "Use 'max_completion_tokens' instead."
)
NO_TEMPERATURE = "Unsupported value: 'temperature' does not support 0 with this model."


async def test_request_form_is_adapted_after_refusals(
    server: ModelServer,
) -> None:
    server.will(refuses(NEWER_LENGTH), refuses(NO_TEMPERATURE), says("Yes."))
    async with LanguageModel(LlmEndpoint(base_url=server.base_url, model="m"), limit_s=20) as model:
        assert await model.complete(PROMPT, "") == "Yes."
        assert await model.ask(QUESTION) == "Yes."
    *_, third, fourth = (each.body for each in server.asked)
    assert len(server.asked) == 4
    assert (third["max_completion_tokens"], fourth["max_completion_tokens"]) == (50, 9)
    assert not {"max_tokens", "temperature"} & {*third, *fourth}


async def test_parallel_refused_requests_are_adapted(
    server: ModelServer,
) -> None:
    async def refuse_old_names(writer: asyncio.StreamWriter) -> None:
        is_old = "max_tokens" in server.asked[-1].body
        await (refuses(NEWER_LENGTH) if is_old else says("Yes."))(writer)

    server.will(refuse_old_names)
    async with LanguageModel(LlmEndpoint(base_url=server.base_url, model="m"), limit_s=20) as model:
        assert await asyncio.gather(model.ask(QUESTION), model.ask(QUESTION)) == ["Yes.", "Yes."]


@pytest.mark.parametrize(
    "body",
    [
        '{"error": {"message": "no model \\"eye-1\\"\\nhere, KEY"}}',
        '{"error": "no model eye-1, KEY"}',
        '{"object": "error", "message": "no model eye-1, KEY"}',
        '{"detail": "no model eye-1, KEY"}',
    ],
)
async def test_error_has_the_reason_of_the_endpoint_without_the_key(
    server: ModelServer, body: str
) -> None:
    server.will(answers(body.replace("KEY", KEY).encode(), 404))
    with pytest.raises(LlmError, match=r"404.*no model .*eye-1.*…") as caught:
        await ask(server)
    assert KEY not in str(caught.value)
    assert "\n" not in str(caught.value)


@pytest.mark.parametrize(
    "text",
    [
        "<think>A door? A gate.</think>\n\nA person walks by.",
        "A door? A gate.</think>A person walks by.",
        "[THINK]A gate.[/THINK]A person walks by.",
    ],
)
async def test_reasoning_is_removed_from_answers(server: ModelServer, text: str) -> None:
    server.will(says(text))
    assert (await ask(server)).strip() == "A person walks by."
    assert (await complete(server)).strip() == "A person walks by."


@pytest.mark.parametrize("thoughts", ["<think>Hm, what could", "", None])
async def test_reasoning_model_gets_longer_answers(
    server: ModelServer, thoughts: str | None
) -> None:
    server.will(says(thoughts, "length"), says("A person walks by."))
    assert await ask(server) == "A person walks by."
    assert server.asked[0].body["max_tokens"] == 9
    assert server.asked[1].body["max_tokens"] > 1000

    server.will(says(thoughts, "length"))
    with pytest.raises(LlmError) as caught:
        await ask(server)
    assert caught.value.trouble is LlmFailure.THINKING


LENGTH_REACHED = (
    "Could not finish the message because max_tokens or model output limit was reached. "
    "Please try again with higher max_tokens."
)


def choice(**fields: object) -> Act:
    return answers(json.dumps({"choices": [fields]}).encode())


async def ask_yes_no(server: ModelServer, patience_s: float = 0) -> float | None:
    endpoint = LlmEndpoint(base_url=server.base_url, model="m")
    async with LanguageModel(endpoint, patience_s=patience_s) as model:
        return await model.ask_yes_no(b"", "A hat?")


@pytest.mark.parametrize(
    "out_of_tokens",
    [
        choice(message={"role": "assistant"}, finish_reason="length"),
        choice(finish_reason="MAX_TOKENS"),
        says([{"type": "thinking", "thinking": []}], "length"),
        refuses(LENGTH_REACHED),
        says("", "length"),
    ],
)
async def test_reasoning_model_is_asked_again_without_probabilities(
    server: ModelServer, out_of_tokens: Act
) -> None:
    server.will(out_of_tokens, says([{"type": "thinking"}, {"type": "text", "text": "Yes"}]))
    assert await ask_yes_no(server) == 1
    first, second = (each.body for each in server.asked)
    assert (first["max_tokens"], first["logprobs"]) == (16, True)
    assert second["max_tokens"] > 1000
    assert not {"logprobs", "top_logprobs"} & set(second)

    server.will(out_of_tokens)
    with pytest.raises(LlmError) as caught:
        await ask_yes_no(server)
    assert caught.value.trouble is LlmFailure.THINKING


def cut_off(text: object, usage: object = None, **message: str) -> Act:
    choices = [{"message": {"content": text, **message}, "finish_reason": "length"}]
    return answers(json.dumps({"choices": choices, "usage": usage}).encode())


@pytest.mark.parametrize(
    "fragment",
    [
        cut_off("A person wa", {"prompt_tokens": 30, "completion_tokens": 3, "total_tokens": 39}),
        cut_off("A person wa", {"completion_tokens_details": {"reasoning_tokens": 6}}),
        cut_off("A person wa", reasoning_content="Hm."),
        cut_off("<think>Hm.</think>A person wa"),
        cut_off([{"type": "thinking"}, {"type": "text", "text": "A person wa"}]),
        cut_off("A"),
    ],
)
async def test_fragment_after_reasoning_is_never_the_answer(
    server: ModelServer, fragment: Act
) -> None:
    server.will(fragment, says("A person walks by."))
    assert await ask(server) == "A person walks by."
    assert server.asked[1].body["max_tokens"] > 1000

    server.will(fragment)
    with pytest.raises(LlmError) as caught:
        await ask(server)
    assert caught.value.trouble is LlmFailure.THINKING


async def test_model_that_only_talks_long_is_asked_once(server: ModelServer) -> None:
    usage = {"prompt_tokens": 30, "completion_tokens": 9, "total_tokens": 39}
    server.will(cut_off("A person walks by, and then a dog", usage))
    assert await ask(server) == "A person walks by, and then a dog"
    assert len(server.asked) == 1


async def test_least_length_is_learnt_from_a_refusal(server: ModelServer) -> None:
    low = "Invalid 'max_output_tokens': integer below minimum value. Expected a value >= 32, but"
    server.will(refuses(low), says("No"))
    assert await ask_yes_no(server) == 0
    assert [each.body["max_tokens"] for each in server.asked] == [16, 32]


@pytest.mark.parametrize("status", [200, 400, 429])
async def test_reason_is_read_from_a_list(server: ModelServer, status: int) -> None:
    server.will(answers(b'[{"error": {"code": 400, "message": "key expired"}}]', status))
    with pytest.raises(LlmError, match="key expired"):
        await ask(server)


@pytest.mark.parametrize("header", ["Retry-After: 1\r\n", ""])
async def test_busy_endpoint_is_asked_again(server: ModelServer, header: str) -> None:
    server.will(answers(b"", 429, header), says("Yes"))
    assert await ask_yes_no(server, patience_s=60) == 1
    assert len(server.asked) == 2


async def test_no_request_is_sent_before_retry_after(server: ModelServer) -> None:
    server.will(answers(b'{"error": "slow down"}', 429, "Retry-After: 30\r\n"), says("Yes"))
    endpoint, clock = LlmEndpoint(base_url=server.base_url, model="m"), FakeClock(0)
    async with LanguageModel(endpoint, patience_s=18, clock=clock) as model:
        for _ in range(3):
            with pytest.raises(LlmError, match="slow down"):
                await model.ask_yes_no(b"", "A hat?")
        assert len(server.asked) == 1
        clock.advance(30_000_000)
        assert await model.ask_yes_no(b"", "A hat?") == 1


def in_health() -> list[str]:
    return [each.detail for each in current_failures() if each.kind == "endpoint_failing"]


@pytest.mark.parametrize("status", [402, 429, 500])
async def test_failing_endpoint_is_in_health_until_it_answers(
    server: ModelServer, status: int
) -> None:
    async with LanguageModel(LlmEndpoint(base_url=server.base_url, model="m")) as model:
        for use in (
            lambda: model.ask(QUESTION),
            lambda: model.ask_yes_no(b"", "A hat?"),
            lambda: model.complete(PROMPT, ""),
        ):
            server.will(refuses("no credit", status))
            with pytest.raises(LlmError):
                await use()
            [detail] = in_health()
            assert "no credit" in detail
            server.will(says("Yes"))
            await use()
            assert in_health() == []


async def test_endpoint_that_outlasts_its_caller_is_in_health(server: ModelServer) -> None:
    server.will(keeps_silent)
    endpoint, clock = LlmEndpoint(base_url=server.base_url, model="m"), FakeClock(0)
    async with LanguageModel(endpoint, clock=clock) as model:
        asking = asyncio.create_task(model.ask(QUESTION))
        await asyncio.sleep(0)
        clock.advance(20_000_000)
        asking.cancel()
        await asyncio.wait([asking])
        assert "no answer in 20 s" in in_health()[0]
    assert in_health() == []
