"""Tests the language models: a known picture, a call of a tool, and a known question."""

import re
import time
from collections.abc import AsyncIterator
from dataclasses import replace

from kilocam.analysis.errors import AnalysisError
from kilocam.analysis.model_catalogue.trial import known_picture
from kilocam.analysis.models.manifest import models_directory
from kilocam.analysis.on_demand.vision_worker import LocalVisionModel
from kilocam.ask.reading.rewording import TextModel, try_rewording
from kilocam.cli.check_result import CheckResult
from kilocam.core.llm import LlmError, LlmFailure, llm_endpoint
from kilocam.core.llm.chat import ChatModel, ToolSpec, text_message, tool_message
from kilocam.core.llm.client import LanguageModel
from kilocam.core.machine.resources import machine_memory
from kilocam.core.settings import LlmSettings
from kilocam.events.kinds.model_states import VISION_MODEL
from kilocam.events.visual_search.picture_checks.endpoint_model import EndpointVisionModel
from kilocam.events.visual_search.picture_checks.interfaces import VisionModel
from kilocam.events.visual_search.picture_checks.questions import PictureConditions
from kilocam.media.codecs import encode_jpeg
from kilocam.run.roles.api.question_answering import LocalLanguageModel

_PICTURES = "model and pictures"
_KNOWN = {"a camera": True, "a dog": False}
_SIDE = 416
_ADD = f"run kilocam models add {VISION_MODEL}"
_START = "start the server there, or correct llm.base_url"
_VISION = (
    "name a model that sees pictures in llm.model (llama.cpp needs its --mmproj, too), or set "
    "llm.descriptions_per_day and llm.looks_per_question to 0"
)
_TOOLS = (
    "name a model that calls tools in llm.model; vLLM needs --enable-auto-tool-choice and "
    "--tool-call-parser, llama.cpp needs --jinja, and `ollama show MODEL` must list tools"
)
_COUNT = ToolSpec(
    "count",
    "Count the objects that the cameras saw today.",
    {"type": "object", "properties": {"what": {"type": "string"}}, "required": ["what"]},
)
_KNOWN_COUNT, _TRIAL_TOKENS = "47", 200
_PLANS = "name a larger model in llm.model; until then only Kilocam's grammar reads questions"
_CONTEXT = (
    "give it 16384 tokens of context or more (OLLAMA_CONTEXT_LENGTH for Ollama, --ctx-size for "
    "llama.cpp, --max-model-len for vLLM)"
)
_SPEED = "name a smaller model, give it a faster machine, or raise llm.seconds_per_question"
_KEY = "correct llm.api_key, and check that the key may use this model"
_BUSY = "try again later, and check the credit and the rate limits of your account"
_SERVER = "look into the log of that server, or try again later"
_PICTURE_WORDS = re.compile("image|vision|modal|mmproj", re.IGNORECASE)
_REMEDIES = {
    LlmFailure.UNREACHABLE: _START,
    LlmFailure.LATE: _SPEED,
    LlmFailure.CUT_OFF: f"check http or https in llm.base_url; {_SERVER}",
    LlmFailure.BUSY: _BUSY,
    LlmFailure.REFUSED: "remove the cause that the server names, or name another model",
    LlmFailure.BROKEN: _SERVER,
    LlmFailure.MALFORMED: "correct llm.base_url: it ends before /chat/completions, often with /v1",
    LlmFailure.TOO_LONG: "name a server that keeps to max_tokens in llm.base_url",
    LlmFailure.THINKING: "switch its thinking off, or name another model in llm.model",
}


async def try_model(settings: LlmSettings) -> AsyncIterator[CheckResult]:
    """Test each use of a model that is switched on."""
    endpoint, local = llm_endpoint(settings), LocalVisionModel(models_directory())
    if local.name() and not settings.checks_pictures:
        async with local.serving():
            yield await try_picture_check(local, f"check the free memory, and {_ADD}")
    elif settings.is_local:
        remedy = f"start Kilocam, which downloads it, or {_ADD}"
        text = f"{VISION_MODEL} is not installed yet"
        yield CheckResult(name=_PICTURES, ok=False, text=text, remedy=remedy)
    if settings.describes or settings.checks_pictures:
        async with LanguageModel(endpoint, limit_s=settings.seconds_per_question) as model:
            yield await try_picture_check(EndpointVisionModel(model, settings), _VISION)
    if settings.answers:
        async with LanguageModel(endpoint, limit_s=settings.seconds_per_question) as model:
            result, refuses_tools = await _try_tools(model)
            yield result
            if refuses_tools:
                yield await _try_plan(model)
    elif (built_in := LocalLanguageModel(models_directory(), machine_memory())).name():
        async with built_in.worker.serving():
            remedy = f"check the free memory, and run kilocam models add {built_in.name()}"
            yield replace(await _try_plan(built_in), remedy=remedy)


async def try_picture_check(model: VisionModel, remedy: str) -> CheckResult:
    """Ask for one thing that a known picture shows, and for one that it does not."""
    jpeg, parts, is_right = encode_jpeg(known_picture(_SIDE, _SIDE)), [], True
    for description, is_shown in _KNOWN.items():
        conditions, begun_s = PictureConditions.parse(description), time.monotonic()
        try:
            verdict = conditions.verdict(await model.ask(jpeg, conditions.questions))
        except (LlmError, AnalysisError) as error:
            remedy = _remedy(error, remedy) if isinstance(error, LlmError) else remedy
            return CheckResult(name=_PICTURES, ok=False, text=str(error), remedy=remedy)
        is_right &= verdict is is_shown
        outcome = {is_shown: "right", None: "not answered with yes or no"}.get(verdict, "wrong")
        seconds = time.monotonic() - begun_s
        parts.append(f"a known {'yes' if is_shown else 'no'} is {outcome} in {seconds:.1f} s")
    text = f"{model.name()}: {', '.join(parts)}"
    return CheckResult(name=_PICTURES, ok=is_right, text=text, remedy=remedy)


async def _try_tools(model: ChatModel) -> tuple[CheckResult, bool]:
    """Also returns whether the endpoint refuses tools, so that questions are only reworded."""
    name, begun_s = "model and tools", time.monotonic()
    try:
        fault = await _converse(model)
    except LlmError as error:
        remedy = _TOOLS if error.refuses_tools else _remedy(error, _TOOLS)
        return CheckResult(name=name, ok=False, text=str(error), remedy=remedy), error.refuses_tools
    text = fault or f"it calls a tool and answers in {time.monotonic() - begun_s:.1f} s"
    return CheckResult(name=name, ok=not fault, text=text, remedy=_TOOLS), False


async def _converse(model: ChatModel) -> str:
    """Return what is wrong, or an empty text. Some servers fail only when a result comes back."""
    messages = [
        text_message("system", "Use the tools. Answer in one short sentence, with digits."),
        text_message("user", "How many cars did the cameras see today?"),
    ]
    turn = await model.chat(messages, [_COUNT], _TRIAL_TOKENS)
    if not any(each.name == _COUNT.name and each.arguments for each in turn.calls):
        return "its call of a tool is wrong" if turn.calls else "it answers without calling a tool"
    messages += [turn.message, *(tool_message(each, f"{_KNOWN_COUNT} cars") for each in turn.calls)]
    turn = await model.chat(messages, [_COUNT], _TRIAL_TOKENS)
    return "" if _KNOWN_COUNT in turn.text else "its answer lacks the result of the tool"


async def _try_plan(model: TextModel) -> CheckResult:
    name, begun_s = "model and plans", time.monotonic()
    try:
        fault = await try_rewording(model)
    except LlmError as error:
        return CheckResult(name=name, ok=False, text=str(error), remedy=_remedy(error, _PLANS))
    text = fault or f"it rewords a known question in {time.monotonic() - begun_s:.1f} s"
    return CheckResult(name=name, ok=not fault, text=text, remedy=_PLANS)


def _remedy(error: LlmError, otherwise: str) -> str:
    """What to do about a failure; `otherwise` if it may be one of the model's abilities."""
    text = str(error).partition(" refused (")[2].lower()
    if error.status in (401, 403) or re.search("api.?key", text.partition("; check")[0]):
        return _KEY
    if error.status == 402 or re.search("credit|billing|quota", text):
        return _BUSY
    if "context" in str(error):
        return _CONTEXT
    if _PICTURE_WORDS.search(str(error).partition("(")[2]):  # llama.cpp says it with status 500
        return otherwise
    if error.status in (404, 405) or 300 <= error.status < 400:
        return "correct llm.base_url and llm.model; the server must have a model of that name"
    return _REMEDIES.get(error.trouble, otherwise)
