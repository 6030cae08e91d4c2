"""HTTP client for `POST BASE_URL/chat/completions`, as in OpenAI's API.

It works with OpenAI, llama.cpp, vLLM, Ollama and others, without streaming. A request is sent once,
unless the endpoint wants it in another form (`dialect.py`), with one picture, or later.
"""

import asyncio
import json
import logging
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import Self

from kilocam.core import HOUR_US, MINUTE_US, Clock, SystemClock
from kilocam.core.llm.chat import ChatAnswer, Message, ToolSpec
from kilocam.core.llm.completion import Completion, parse_completion
from kilocam.core.llm.context import ContextWatch, lacks_picture
from kilocam.core.llm.dialect import RequestDialect, is_call_unreadable, is_length_reached
from kilocam.core.llm.endpoint import LlmEndpoint
from kilocam.core.llm.error_body import refusal_reason
from kilocam.core.llm.errors import LlmError, LlmFailure
from kilocam.core.llm.health import EndpointHealth
from kilocam.core.llm.markup import extract_answer
from kilocam.core.llm.refusals import drop_asides
from kilocam.core.llm.requests import (
    PictureQuestion,
    TextPrompt,
    build_chat_request,
    build_picture_request,
    build_text_request,
    estimate_tokens,
    parse_sentence,
)
from kilocam.core.llm.responses import to_completion_body, to_responses_request
from kilocam.core.llm.tool_calls import parse_turn
from kilocam.core.llm.transport import NO_SUCH_PATH, EndpointTransport, RequestRejected
from kilocam.core.llm.yes_no import ANSWER_TOKENS, TOP_TOKENS, parse_yes_no
from kilocam.core.tracing import child_span, describe_span

_log = logging.getLogger(__name__)

MAX_ANSWER_BYTES = 256 * 1024
"""An answer of a few sentences has some KB, its JSON included."""
_MAX_LIST_BYTES = 8 << 20
"""OpenRouter describes hundreds of models."""
_BUSY_WAITS_US = (500_000, 1_500_000)
"""Before each repetition, if a busy endpoint names no time. Used-up credit looks the same."""
_BROKEN_FINISHES = ("content_filter", "refusal", "abort", "error")
_ONE_PICTURE_US = HOUR_US
"""Then several are tried again: the failure may have had another cause."""
_ONE_PICTURE_WHILE_BUSY_US = MINUTE_US
"""A busy endpoint may refuse large requests, but more often it was busy for a moment."""


class LanguageModel:
    """A model at an endpoint; an async context manager.

    Args:
        endpoint: address, model and key.
        limit_s: seconds for one request, from the first byte to the last.
        use: what it is asked for, in Health.
        patience_s: seconds for which a request waits for a busy endpoint and is repeated. Without
            it, the caller has to wait as `LlmError.wait_us` says.
        clock: for `Retry-After`.

    Attributes:
        may_drop_pictures: the tokens of the last question about pictures did not include them.
    """

    def __init__(
        self,
        endpoint: LlmEndpoint,
        *,
        limit_s: float = 60.0,
        use: str = "",
        patience_s: float = 0.0,
        clock: Clock | None = None,
    ) -> None:
        self.endpoint = endpoint
        self._limit_s = limit_s
        self._clock = clock or SystemClock()
        self._dialect = RequestDialect()
        self._context = ContextWatch()
        self._one_picture_until_us = 0
        self.may_drop_pictures = False
        self._health = EndpointHealth(endpoint.label, use, self._clock)
        self._patience_us = round(patience_s * 1e6)
        self._not_before_us = 0
        """No request is sent before the time that the endpoint has asked for."""
        self._busy_text = ""

    async def __aenter__(self) -> Self:
        """Create the HTTP client; it does not connect yet."""
        self._transport = EndpointTransport(self.endpoint, self._limit_s, self._clock)
        return self

    async def __aexit__(self, *_: object) -> None:
        """Close the connections."""
        self._health.close()
        await self._transport.close()

    @property
    def takes_one_picture(self) -> bool:
        """The endpoint has lately failed with several pictures, and then answered about one."""
        return self._clock.monotonic_us() < self._one_picture_until_us

    async def ask(self, question: PictureQuestion) -> str:
        """Ask about pictures and return the answer, without thoughts and apologies.

        If the request fails with several pictures, it is repeated with the first. Servers have
        no common words or status for that limit.

        Raises:
            LlmError: there is no usable answer.
        """
        with self._health.watching():
            if not question.further_jpegs or self.takes_one_picture:
                return await self._ask(question.with_one_picture())
            try:
                return await self._ask(question)
            except LlmError as error:
                if error.wait_us or error.trouble in (LlmFailure.UNREACHABLE, LlmFailure.DECLINED):
                    raise
                is_busy = error.trouble is LlmFailure.BUSY
                answer = await self._ask(question.with_one_picture())
                _log.info("only one picture at a time is sent for now, because %s", error)
            for_us = _ONE_PICTURE_WHILE_BUSY_US if is_busy else _ONE_PICTURE_US
            self._one_picture_until_us = self._clock.monotonic_us() + for_us
            return answer

    async def _ask(self, question: PictureQuestion) -> str:
        completion = await self._complete(build_picture_request(self.endpoint.model, question))
        self.may_drop_pictures = lacks_picture(question.text, completion.prompt_tokens)
        if not completion.is_declined and (answer := drop_asides(self._text(completion))):
            return answer
        raise self._error(LlmFailure.DECLINED, "declined to say what pictures show")

    async def ask_yes_no(self, jpeg: bytes, text: str) -> float | None:
        """Ask about a picture; returns the probability of "yes", or None for another answer.

        Raises:
            LlmError: there is no usable answer.
        """
        question = PictureQuestion(text=text, jpeg=jpeg, most_tokens=ANSWER_TOKENS)
        request = build_picture_request(self.endpoint.model, question)
        with self._health.watching():
            completion = await self._complete_with_logprobs(request)
            self.may_drop_pictures = lacks_picture(text, completion.prompt_tokens)
            return parse_yes_no(self._text(completion), completion.logprobs)

    def report(self, error: LlmError) -> None:
        """Show in Health a failure that only the caller can tell."""
        self._health.report(error)

    async def list_models(self) -> list[str]:
        """The names in `GET BASE_URL/models`; raises `LlmError`."""
        body = await self._transport.exchange("models", None, _MAX_LIST_BYTES)
        with suppress(ValueError, TypeError, KeyError, RecursionError):
            return sorted({str(each["id"])[:200] for each in json.loads(body)["data"]})
        raise self._error(LlmFailure.MALFORMED, "gave no list of models; check llm.base_url")

    def name(self) -> str:
        """The name of the model."""
        return self.endpoint.model

    async def complete(self, prompt: TextPrompt, text: str) -> str:
        """Apply a prompt to a text, with a JSON schema unless the endpoint refuses only that.

        Raises:
            LlmError: there is no usable answer.
        """
        build = partial(build_text_request, self.endpoint.model, prompt, text)
        with self._health.watching():
            if not self._dialect.drops_schema:
                try:
                    return parse_sentence(self._text(await self._complete(build(has_schema=True))))
                except LlmError as error:
                    if error.status not in (400, 422) and "response_format" not in str(error):
                        raise
            completion = await self._complete(build(has_schema=False))
            self._dialect.drops_schema = True
            return parse_sentence(self._text(completion))

    async def chat(
        self, messages: Sequence[Message], tools: Sequence[ToolSpec], max_tokens: int
    ) -> ChatAnswer:
        """Return the model's next turn. A call that nobody can read has no arguments.

        Raises:
            LlmError: there is no usable answer, or it was cut off.
        """
        request = build_chat_request(self.endpoint.model, messages, tools, max_tokens)
        with self._health.watching():
            try:
                completion = await self._complete(request)
            except LlmError as error:
                if not is_call_unreadable(str(error)):
                    raise
                completion = Completion(finish="", message={"tool_calls": [{}]})
            read_tokens = completion.prompt_tokens
            if read_tokens and self._context.has_dropped(messages, tools, read_tokens):
                self._health.report_short_context(read_tokens)
            if completion.is_only_reasoning:
                raise self._no_answer_error(completion)
            if completion.is_truncated or completion.finish.startswith(_BROKEN_FINISHES):
                text = f"broke its answer off ({completion.finish[:40]!r})"
                raise self._error(LlmFailure.TRUNCATED, text)
            token_count = completion.token_count or estimate_tokens(request, completion.message)
            answer = parse_turn(completion, messages, token_count)
            if not answer.calls:
                self._text(completion)  # raises if there is none
            return answer

    def _text(self, completion: Completion) -> str:
        content = completion.content
        if content is not None and not isinstance(content, str):
            raise self._error(LlmFailure.MALFORMED, "answered with something other than text")
        if not (answer := extract_answer(content or "")):
            raise self._no_answer_error(completion)
        return answer

    async def _complete_with_logprobs(self, request: Mapping[str, object]) -> Completion:
        """They are given up only if the same request then succeeds: a bad picture fails twice."""
        if not (self._dialect.drops_logprobs or self._dialect.uses_reasoning):
            with suppress(RequestRejected):
                options = {"logprobs": True, "top_logprobs": TOP_TOKENS}
                return await self._complete({**request, **options})
        completion = await self._complete(request)
        self._dialect.drops_logprobs = True
        return completion

    async def _complete(self, request: Mapping[str, object]) -> Completion:
        """Send a request; if reasoning has cut the answer off, send it again with more room."""
        had_extra_tokens, max_tokens = self._dialect.uses_reasoning, request["max_tokens"]
        assert isinstance(max_tokens, int)
        completion = await self._call_patiently(request)
        if completion.is_cut_by_reasoning(max_tokens) and not had_extra_tokens:
            if not self._dialect.uses_reasoning:
                _log.info(
                    "%s reasons before it answers, so answers take longer", self.endpoint.label
                )
            self._dialect.uses_reasoning = True
            spent_tokens, completion = completion.token_count, await self._call_patiently(request)
            completion = replace(completion, token_count=completion.token_count + spent_tokens)
        if completion.is_cut_by_reasoning(max_tokens):
            return replace(completion, content=None)  # a fragment must not pass as an answer
        return completion

    async def _call_patiently(self, request: Mapping[str, object]) -> Completion:
        """Send a request, and again while the endpoint is busy and the patience lasts."""
        until_us, waits_us = self._clock.monotonic_us() + self._patience_us, iter(_BUSY_WAITS_US)
        while True:
            while (wait_us := self._not_before_us - self._clock.monotonic_us()) > 0:
                if self._not_before_us > until_us:
                    raise LlmError(self._busy_text, LlmFailure.BUSY, wait_us=wait_us)
                await asyncio.sleep(wait_us / 1e6)
            try:
                return await self._call(request)
            except LlmError as error:
                if error.trouble not in (LlmFailure.BUSY, LlmFailure.BROKEN):
                    raise
                now_us = self._clock.monotonic_us()
                if error.wait_us and self._patience_us:
                    self._not_before_us = max(self._not_before_us, now_us + error.wait_us)
                    self._busy_text = str(error)
                is_busy = error.trouble is LlmFailure.BUSY
                wait_us = error.wait_us or (next(waits_us, 0) if is_busy else 0)
                if not wait_us or now_us + wait_us > until_us:
                    raise
                self._health.report(error)  # the caller may give up while it waits
            await asyncio.sleep(wait_us / 1e6)

    async def _call(self, request: Mapping[str, object]) -> Completion:
        model = self.endpoint.model
        attributes = {"gen_ai.operation.name": "chat", "gen_ai.request.model": model}
        with child_span(f"chat {model}", attributes, calls_out=True):
            try:
                completion = self._completion(await self._post(request))
            except RequestRejected as error:
                if not is_length_reached(error.reason):
                    raise
                completion = Completion(finish="length")
            if completion.prompt_tokens is not None:
                describe_span({"gen_ai.usage.input_tokens": completion.prompt_tokens})
            return completion

    def _no_answer_error(self, completion: Completion) -> LlmError:
        if not completion.is_only_reasoning:
            return self._error(LlmFailure.EMPTY, "gave an empty answer")
        text = "used its whole answer for reasoning; turn reasoning off, or change llm.model"
        return self._error(LlmFailure.THINKING, text)

    async def _post(self, request: Mapping[str, object]) -> bytes:
        def choose_form() -> tuple[dict[str, object], bool]:
            return self._dialect.adapt_request(request), self._dialect.uses_responses(request)

        while True:
            adapted, uses_responses = form = choose_form()
            try:
                if uses_responses:
                    return await self._post_to_responses(adapted)
                return await self._transport.exchange("chat/completions", adapted, MAX_ANSWER_BYTES)
            except RequestRejected as error:
                if is_length_reached(error.reason):
                    raise
                self._dialect.learn_from_refusal(error.status, error.reason, adapted)
                if choose_form() == form:
                    raise

    async def _post_to_responses(self, request: Mapping[str, object]) -> bytes:
        translated = to_responses_request(request)
        try:
            body = await self._transport.exchange("responses", translated, MAX_ANSWER_BYTES)
        except RequestRejected as error:
            if error.status not in NO_SUCH_PATH or "tools" not in request:
                raise
            text = "does not support tools: the model needs the Responses API, which it lacks"
            raise self._error(LlmFailure.REFUSED, text, error.status) from None
        return to_completion_body(body)

    def _completion(self, body: bytes) -> Completion:
        if completion := parse_completion(body):
            return completion
        # OpenRouter sends some errors with status 200.
        if b'"error"' in body and (reason := refusal_reason(body, self.endpoint.api_key)):
            raise self._error(LlmFailure.BROKEN, f"failed ({reason})")
        text = "does not answer like a chat completions API; check llm.base_url"
        raise self._error(LlmFailure.MALFORMED, text)

    def _error(self, trouble: LlmFailure, text: str, status: int = 0) -> LlmError:
        return LlmError(f"{self.endpoint.label} {text}", trouble, status=status)
