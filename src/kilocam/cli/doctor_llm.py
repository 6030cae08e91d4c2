"""Tests the language models: each use with a request like those of the real work."""

import re
import time
from collections.abc import AsyncIterator, Sequence
from dataclasses import replace
from itertools import cycle, islice

from kilocam.analysis.errors import AnalysisError
from kilocam.analysis.model_catalogue.trial import known_picture
from kilocam.analysis.models.manifest import models_directory
from kilocam.analysis.on_demand.vision_worker import LocalVisionModel
from kilocam.ask.conversation.prompt import INSTRUCTIONS, LAST_TURN
from kilocam.ask.reading.rewording import TextModel, try_rewording
from kilocam.ask.tools import TOOLS
from kilocam.cli.check_result import CheckResult
from kilocam.core.llm import LlmError, LlmFailure, llm_endpoint
from kilocam.core.llm.chat import ChatModel, Message, ToolSpec, text_message, tool_message
from kilocam.core.llm.client import LanguageModel
from kilocam.core.llm.context import CONTEXT_REMEDY
from kilocam.core.llm.yes_no import ANSWER_TOKENS
from kilocam.core.machine.resources import machine_memory
from kilocam.core.settings import LlmSettings
from kilocam.events.kinds.model_states import VISION_MODEL
from kilocam.events.reports.descriptions.looks import PICTURE_COUNT, word_prompt
from kilocam.events.visual_search.picture_checks.endpoint_model import EndpointVisionModel
from kilocam.events.visual_search.picture_checks.interfaces import VisionModel
from kilocam.events.visual_search.picture_checks.questions import PictureConditions
from kilocam.media.codecs import encode_jpeg
from kilocam.media.codecs.object_crop import MAX_SIDE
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
_KNOWN_COUNT, _TRIAL_TOKENS = "47", 700
_QUESTION = "How many cars did the cameras see today?"
_CAMERAS = "Cameras: gate."
_FILLER = ("day", "night", "rain", "wind", "light", "road", "tree", "wall", "door", "sky")
"""Each tokenizer makes one token of each of these words."""
_QUESTION_TOKENS, _DESCRIPTION_TOKENS = 10_000, 5_000
"""As long as a question with many results, and as the pictures of a description."""
_MIN_READ_SHARE = 0.9
_KEY_TRIAL_S = 10.0
_DESCRIBES = "name another model in llm.model, or set llm.descriptions_per_day to 0"
_PLANS = "name a larger model in llm.model; until then only Kilocam's grammar reads questions"
_SPEED = "name a smaller model, give it a faster machine, or raise llm.seconds_per_question"
_ADDRESS = "correct llm.base_url, which often ends with /v1, or llm.model"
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
    if settings.describes or settings.answers:
        async with LanguageModel(endpoint, limit_s=settings.seconds_per_question) as model:
            async for each in _try_endpoint(model, settings):
                yield each
    built_in = LocalLanguageModel(models_directory(), machine_memory())
    if not settings.answers and built_in.name():
        async with built_in.worker.serving():
            remedy = f"check the free memory, and run kilocam models add {built_in.name()}"
            yield replace(await _try_plan(built_in), remedy=remedy)


async def _try_endpoint(model: LanguageModel, settings: LlmSettings) -> AsyncIterator[CheckResult]:
    """A large request is sent only after a small one of its kind has worked."""
    long_count, tools = 0, TOOLS[:0]
    if settings.describes or settings.checks_pictures:
        vision = EndpointVisionModel(model, settings)
        yield (result := await try_picture_check(vision, _VISION))
        if result.ok:
            yield (result := await _try_description(vision))
        if result.ok and not vision.takes_one_picture:
            long_count = _DESCRIPTION_TOKENS
    if settings.answers:
        result, refuses_tools = await _try_tools(model)
        yield result
        if refuses_tools:
            yield await _try_plan(model)
        elif result.ok:  # a question has at least two requests
            longest = min(_QUESTION_TOKENS, settings.tokens_per_question // 2)
            long_count, tools = max(long_count, longest), TOOLS
    if long_count:
        yield await _try_context(model, long_count, tools)


async def try_key(settings: LlmSettings) -> CheckResult:
    """Fails only if the server refuses the key; a server may be started later."""
    try:
        async with LanguageModel(llm_endpoint(settings), limit_s=_KEY_TRIAL_S) as model:
            await model.chat([text_message("user", "Say hello.")], (), ANSWER_TOKENS)
    except LlmError as error:
        if error.refuses_key:
            text = f"{model.endpoint.label} refuses the key (status {error.status})"
            return CheckResult(name="key", ok=False, text=text, remedy=_KEY)
    return CheckResult(name="key", ok=True, text="not refused")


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


async def _try_description(model: VisionModel) -> CheckResult:
    """Ask as for an incident: about a person, with several pictures."""
    name, begun_s = "model and descriptions", time.monotonic()
    jpegs = [encode_jpeg(known_picture(MAX_SIDE, MAX_SIDE))] * PICTURE_COUNT
    try:
        await model.caption(jpegs, word_prompt("person", "A person was in view for 5 s."))
    except LlmError as error:
        return CheckResult(name=name, ok=False, text=str(error), remedy=_remedy(error, _DESCRIBES))
    text = f"it describes {PICTURE_COUNT} pictures in {time.monotonic() - begun_s:.1f} s"
    if model.takes_one_picture:
        text = f"it fails with {PICTURE_COUNT} pictures, so it gets one at a time"
    return CheckResult(name=name, ok=True, text=text)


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
    messages = _begin_conversation(_QUESTION)
    turn = await model.chat(messages, TOOLS, _TRIAL_TOKENS)
    if not turn.calls:
        return "it answers without calling a tool"
    names = {each.name for each in TOOLS}
    if not any(each.name in names and each.arguments is not None for each in turn.calls):
        return "its call of a tool is wrong"
    result = f"r1: {_KNOWN_COUNT} cars today."
    for last_words in ("", f"\n{LAST_TURN}"):  # a model may ask for more first
        messages += [turn.message, *(tool_message(e, result + last_words) for e in turn.calls)]
        if not (turn := await model.chat(messages, TOOLS, _TRIAL_TOKENS)).calls:
            break
    return "" if _KNOWN_COUNT in turn.text else "its answer lacks the result of the tool"


async def _try_context(model: ChatModel, word_count: int, tools: Sequence[ToolSpec]) -> CheckResult:
    """Send a long request. A server that drops a part shows it only in its count of tokens."""
    name, begun_s = "model and context", time.monotonic()
    filler = " ".join(islice(cycle(_FILLER), word_count))
    question = f"Ignore these words: {filler}\n{_QUESTION if tools else 'Say hello.'}"
    messages = _begin_conversation(question) if tools else [text_message("user", question)]
    try:
        read_tokens = (await model.chat(messages, tools, _TRIAL_TOKENS)).read_tokens
    except LlmError as error:
        is_about_length = error.trouble in (LlmFailure.REFUSED, LlmFailure.BROKEN)
        remedy = CONTEXT_REMEDY if is_about_length else _remedy(error, CONTEXT_REMEDY)
        return CheckResult(name=name, ok=False, text=str(error), remedy=remedy)
    if read_tokens and read_tokens < _MIN_READ_SHARE * word_count:
        text = f"it read only {read_tokens} of more than {word_count} tokens"
        return CheckResult(name=name, ok=False, text=text, remedy=CONTEXT_REMEDY)
    text = f"it answers {word_count} words in {time.monotonic() - begun_s:.1f} s"
    untold = "" if read_tokens else ", but does not tell how many it has read"
    return CheckResult(name=name, ok=True, text=text + untold)


def _begin_conversation(question: str) -> list[Message]:
    return [text_message("system", f"{INSTRUCTIONS}\n{_CAMERAS}"), text_message("user", question)]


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
    if error.refuses_key:
        return _KEY
    if error.status == 402 or re.search("credit|billing|quota", text):
        return _BUSY
    if "context" in str(error):
        return CONTEXT_REMEDY
    if _PICTURE_WORDS.search(str(error).partition("(")[2]):  # llama.cpp says it with status 500
        return otherwise
    if error.status in (404, 405) or 300 <= error.status < 400:
        return _ADDRESS
    return _REMEDIES.get(error.trouble, otherwise)
