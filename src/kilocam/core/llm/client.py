"""HTTP client for `POST BASE_URL/chat/completions`, as in OpenAI's API.

It works with OpenAI, llama.cpp, vLLM, Ollama and others, without streaming. A request is sent once,
unless the endpoint wants it in another form (`dialect.py`) or later. Redirects are not followed, so
the key reaches no other host.
"""

import asyncio
import json
import logging
import ssl
from collections.abc import Awaitable, Mapping, Sequence
from contextlib import nullcontext, suppress
from dataclasses import replace
from functools import partial
from typing import Self

import httpx2

from kilocam.core import Clock, SystemClock, parse_retry_after
from kilocam.core.llm.chat import ChatAnswer, Message, ToolSpec
from kilocam.core.llm.completion import Completion, parse_completion
from kilocam.core.llm.dialect import (
    RequestDialect,
    is_call_unreadable,
    is_length_reached,
    refusal_reason,
    strip_reasoning,
)
from kilocam.core.llm.endpoint import LlmEndpoint
from kilocam.core.llm.errors import LlmError, LlmFailure
from kilocam.core.llm.health import EndpointHealth
from kilocam.core.llm.requests import (
    PictureQuestion,
    TextPrompt,
    build_chat_request,
    build_picture_request,
    build_text_request,
    estimate_tokens,
    parse_sentence,
)
from kilocam.core.llm.tool_calls import parse_turn
from kilocam.core.llm.yes_no import ANSWER_TOKENS, TOP_TOKENS, parse_yes_no
from kilocam.core.network.outgoing import (
    create_client_context,
    describe_proxy,
    find_cause,
)
from kilocam.core.tracing import child_span, describe_span

_log = logging.getLogger(__name__)

CONNECT_S = 10.0
MAX_ANSWER_BYTES = 256 * 1024
"""An answer of a few sentences has some KB, its JSON included."""
_MAX_LIST_BYTES = 8 << 20
"""OpenRouter describes hundreds of models."""
_MAX_REASON_BYTES = 16 * 1024
_BUSY_WAITS_US = (500_000, 1_500_000)
"""Before each repetition, if a busy endpoint names no time. Used-up credit looks the same."""
_BROKEN_FINISHES = ("content_filter", "refusal", "abort", "error")


class _Rejected(LlmError):
    """The endpoint refused the content of a request."""

    def __init__(self, text: str, *, wait_us: int, status: int, reason: str) -> None:
        super().__init__(text, LlmFailure.REFUSED, wait_us=wait_us, status=status)
        self.reason = reason


class LanguageModel:
    """A model at an endpoint; an async context manager.

    Args:
        endpoint: address, model and key.
        limit_s: seconds for one request, from the first byte to the last.
        use: what it is asked for, in Health.
        patience_s: for so long, a request waits for a busy endpoint and is repeated. Without it,
            the caller has to wait as `LlmError.wait_us` says.
        clock: for `Retry-After`.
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
        self._client: httpx2.AsyncClient | None = None
        self._dialect = RequestDialect()
        self._health = EndpointHealth(endpoint.label, use, self._clock)
        self._patience_us = round(patience_s * 1e6)
        self._not_before_us = 0
        """No request is sent before the time that the endpoint has asked for."""
        self._busy_text = ""

    async def __aenter__(self) -> Self:
        """Create the HTTP client; it does not connect yet."""
        logging.getLogger("httpx2").setLevel(logging.WARNING)  # INFO has a line for each request
        self._context = create_client_context()
        self._client = self._open_client()
        return self

    def _open_client(self) -> httpx2.AsyncClient:
        key, proxy, context = self.endpoint.api_key, self.endpoint.proxy, self._context
        to_proxy = context if proxy.startswith("https:") else None
        return httpx2.AsyncClient(
            headers={
                "Accept-Encoding": "identity",  # a small response cannot grow when decompressed
                **({"Authorization": f"Bearer {key}"} if key else {}),
            },
            timeout=httpx2.Timeout(self._limit_s, connect=CONNECT_S),
            trust_env=False,  # no proxy of the environment gets pictures or the key
            verify=context,
            proxy=httpx2.Proxy(proxy, ssl_context=to_proxy) if proxy else None,
        )

    async def __aexit__(self, *_: object) -> None:
        """Close the connections."""
        self._health.clear()
        if self._client is not None:
            await self._client.aclose()

    async def ask(self, question: PictureQuestion) -> str:
        """Ask about a picture and return the text of the answer.

        Raises:
            LlmError: there is no usable answer.
        """
        request = build_picture_request(self.endpoint.model, question)
        with self._health.watching():
            return self._text(await self._complete(request))

    async def ask_yes_no(self, jpeg: bytes, text: str) -> float | None:
        """Ask about a picture; returns the probability of "yes", or None for another answer.

        Raises:
            LlmError: there is no usable answer.
        """
        question = PictureQuestion(text=text, jpeg=jpeg, most_tokens=ANSWER_TOKENS)
        request = build_picture_request(self.endpoint.model, question)
        with self._health.watching():
            completion = await self._complete_with_logprobs(request)
            return parse_yes_no(self._text(completion), completion.logprobs)

    async def list_models(self) -> list[str]:
        """The names in `GET BASE_URL/models`; raises `LlmError`."""
        body = await self._reach(self._exchange("GET", "models", None, _MAX_LIST_BYTES))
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
        answer = strip_reasoning(content or "")
        if not answer.strip():
            raise self._no_answer_error(completion)
        return answer

    async def _complete_with_logprobs(self, request: Mapping[str, object]) -> Completion:
        """They are given up only if the same request then succeeds: a bad picture fails twice."""
        if not (self._dialect.drops_logprobs or self._dialect.uses_reasoning):
            with suppress(_Rejected):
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
                completion = self._completion(await self._reach(self._post(request)))
            except _Rejected as error:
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
        while True:
            adapted = self._dialect.adapt_request(request)
            try:
                return await self._exchange("POST", "chat/completions", adapted, MAX_ANSWER_BYTES)
            except _Rejected as error:
                if is_length_reached(error.reason):
                    raise
                self._dialect.learn_from_refusal(error.reason, adapted)
                if self._dialect.adapt_request(request) == adapted:
                    raise

    async def _reach(self, exchange: Awaitable[bytes]) -> bytes:
        try:
            async with asyncio.timeout(self._limit_s):
                return await exchange
        except (TimeoutError, httpx2.TimeoutException) as error:
            if isinstance(error, httpx2.ConnectTimeout):
                raise self._unreachable_error("does not answer", error) from None
            text = f"gave no answer in {self._limit_s:g} s"
            raise self._error(LlmFailure.LATE, text) from None
        except (httpx2.ConnectError, httpx2.ProxyError) as error:
            raise self._unreachable_error("cannot be reached", error) from None
        except httpx2.HTTPError as error:
            text = f"closed the connection or sent invalid HTTP ({type(error).__name__})"
            raise self._error(LlmFailure.CUT_OFF, text) from None

    async def _exchange(self, method: str, path: str, request: object, max_bytes: int) -> bytes:
        assert self._client is not None
        url = f"{self.endpoint.base_url.rstrip('/')}/{path}"
        # Behind a proxy, a pool keeps each connection whose handshake has failed, until it is full.
        async with (
            self._open_client() if self.endpoint.proxy else nullcontext(self._client) as client,
            client.stream(method, url, json=request) as response,
        ):
            if response.status_code != 200:
                start = await _read_start(response)
                raise self._refusal(response.status_code, response.headers, start)
            body = bytearray()
            async for chunk in response.aiter_raw():
                body += chunk
                if len(body) > max_bytes:
                    text = f"answered with more than {max_bytes} bytes"
                    raise self._error(LlmFailure.TOO_LONG, text)
        return bytes(body)

    def _refusal(self, status: int, headers: Mapping[str, str], body: bytes) -> LlmError:
        wait_us = parse_retry_after(headers.get("retry-after", ""), self._clock.wall_us())
        # Some endpoints repeat a part of a key that they refuse.
        reason = "" if status in (401, 403) else refusal_reason(body, self.endpoint.api_key)
        status_text = f"status {status}: {reason}" if reason else f"status {status}"
        if status in (429, 503):
            return self._error(LlmFailure.BUSY, f"is too busy ({status_text})", wait_us, status)
        if status >= 500:
            return self._error(LlmFailure.BROKEN, f"failed ({status_text})", wait_us, status)
        text = f"{self.endpoint.label} refused ({status_text})"
        if not reason:
            text += "; check llm.base_url, llm.model and llm.api_key"
        learnable = reason if status in (400, 422) else ""
        return _Rejected(text, wait_us=wait_us, status=status, reason=learnable)

    def _completion(self, body: bytes) -> Completion:
        if completion := parse_completion(body):
            return completion
        # OpenRouter sends some errors with status 200.
        if b'"error"' in body and (reason := refusal_reason(body, self.endpoint.api_key)):
            raise self._error(LlmFailure.BROKEN, f"failed ({reason})")
        text = "does not answer like a chat completions API; check llm.base_url"
        raise self._error(LlmFailure.MALFORMED, text)

    def _unreachable_error(self, text: str, error: Exception) -> LlmError:
        text += describe_proxy(self.endpoint.proxy)
        if refused := find_cause(error, ssl.SSLCertVerificationError):
            text += f" ({refused.verify_message}); for an own authority, set SSL_CERT_FILE"
        elif isinstance(error, httpx2.ProxyError):
            text += f", which has refused ({str(error)[:80]}); check llm.proxy and its login"
        else:
            text += f"; check llm.base_url{' and llm.proxy' if self.endpoint.proxy else ''}"
        return self._error(LlmFailure.UNREACHABLE, text)

    def _error(self, trouble: LlmFailure, text: str, wait_us: int = 0, status: int = 0) -> LlmError:
        return LlmError(f"{self.endpoint.label} {text}", trouble, wait_us=wait_us, status=status)


async def _read_start(response: httpx2.Response) -> bytes:
    """Read the start of an error response, which holds the reason."""
    body = bytearray()
    async for chunk in response.aiter_raw():
        body += chunk
        if len(body) > _MAX_REASON_BYTES:
            break
    return bytes(body)
