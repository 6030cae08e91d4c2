"""Tests the configured language model with a picture and a tool call.

By default, servers for local models have a short context and no tools. They cut long questions
without an error, so the number of tokens is checked, too.
"""

from collections.abc import AsyncIterator

import numpy as np

from kilocam.cli.check_result import CheckResult
from kilocam.core.settings import LlmSettings
from kilocam.llm import LlmError, LlmFailure, PictureQuestion, llm_endpoint
from kilocam.llm.client import LanguageModel
from kilocam.llm.conversation import Conversation, Tool
from kilocam.media import encode_jpeg
from kilocam.roles.api.question_answering import MAX_TURN_S

_WORDS = 6000
"""Length of the test question. Real questions are as long, and Ollama keeps only 4096 tokens."""
_TOOL = Tool(
    name="report",
    summary="Report a number.",
    schema={
        "type": "object",
        "properties": {"number": {"type": "integer"}},
        "required": ["number"],
    },
)
_START = "start the server there, or correct llm.base_url"
_VISION = "name a model that sees pictures in llm.model (llama.cpp needs its --mmproj, too)"
_TOOLS = (
    "name a model that calls tools in llm.model (vLLM needs --enable-auto-tool-choice and "
    "--tool-call-parser, llama.cpp --jinja); until then the built-in planner answers questions"
)
_CONTEXT = (
    "give it 16384 tokens of context or more (OLLAMA_CONTEXT_LENGTH for Ollama, --ctx-size for "
    "llama.cpp, --max-model-len for vLLM), or it loses a part of the question"
)
_SPEED = "name a smaller model, or give it a faster machine"


async def try_model(settings: LlmSettings) -> AsyncIterator[CheckResult]:
    """Test each use of the model that the settings switch on."""
    endpoint = llm_endpoint(settings)
    if settings.describes or (settings.answers and settings.looks):
        async with LanguageModel(endpoint) as model:
            yield await _test_picture(model)
    if settings.answers:
        async with LanguageModel(endpoint, limit_s=MAX_TURN_S) as model:
            yield await _test_tools(model, min(_WORDS, settings.tokens_per_question // 2))


async def _test_picture(model: LanguageModel) -> CheckResult:
    name = "model and pictures"
    red = np.zeros((240, 320, 3), np.uint8)
    red[..., 0] = 255
    question = PictureQuestion(
        instructions="Answer with one word.",
        text="Which colour is this picture?",
        jpeg=encode_jpeg(red),
        most_tokens=20,
    )
    try:
        answer = " ".join((await model.ask(question)).split())[:60]
    except LlmError as error:
        return CheckResult(name=name, ok=False, text=str(error), remedy=_remedy(error, _VISION))
    seen = "red" in answer.lower()
    return CheckResult(
        name=name,
        ok=seen,
        text="it sees pictures" if seen else f"it got a red picture and answers {answer!r}",
        remedy=_VISION,
    )


async def _test_tools(model: LanguageModel, words: int) -> CheckResult:
    name = "model and tools"
    text = f"{'door gate street yard ' * (words // 4)}\nCall `report` with the number 7."
    conversation = Conversation(
        messages=[{"role": "user", "content": text}], tools=[_TOOL], most_tokens=200
    )
    try:
        turn = await model.go_on(conversation)
    except LlmError as error:
        remedy = _CONTEXT if "context" in str(error) else _remedy(error, _TOOLS)
        return CheckResult(name=name, ok=False, text=str(error), remedy=remedy)
    if turn.read_tokens is not None and turn.read_tokens < words * 3 // 4:
        text = f"it read {turn.read_tokens} tokens of over {words}"
        return CheckResult(name=name, ok=False, text=text, remedy=_CONTEXT)
    called = any(call.name == _TOOL.name for call in turn.calls)
    text = "it calls tools" if called else "it was asked to call a tool and did not"
    return CheckResult(name=name, ok=called, text=text, remedy=_TOOLS)


def _remedy(error: LlmError, otherwise: str) -> str:
    match error.trouble:
        case LlmFailure.UNREACHABLE:
            return _START
        case LlmFailure.LATE:
            return _SPEED
        case LlmFailure.THINKING:
            return "switch its thinking off, or name another model in llm.model"
        case _:
            return otherwise
