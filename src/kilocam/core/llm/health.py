"""Shows in Health that an endpoint fails, from its first failure to its next answer."""

import asyncio
from collections.abc import Iterator
from contextlib import contextmanager

from kilocam.core import Clock
from kilocam.core.failures import LastingFailure
from kilocam.core.llm.context import CONTEXT_REMEDY
from kilocam.core.llm.errors import LlmError, LlmFailure

_VALID_S, _REFUSAL_VALID_S = 3600.0, 86_400.0
"""Requests may be rare, so a failure ends by itself; a wrong key or name rarely does."""
_MAX_EMPTY_COUNT = 3
_EMPTY_FAILURES = (LlmFailure.EMPTY, LlmFailure.TRUNCATED, LlmFailure.DECLINED)
"""One such answer is about one picture or question."""
_LATE_US = 10_000_000
"""A caller that gives up after this time has waited for an endpoint that is too slow."""


class EndpointHealth:
    """The state of one use of an endpoint: a model may reword questions, but see no pictures."""

    def __init__(self, label: str, use: str, clock: Clock) -> None:
        self._label = label
        self._clock = clock
        subject = f"{label} ({use})" if use else label
        self._failure = LastingFailure(
            "endpoint_failing", "models", subject, after_s=0, clock=clock
        )
        self._short_context = LastingFailure(
            "endpoint_failing", "models", f"{label} (context)", after_s=0, clock=clock
        )
        self._empty_count = 0
        self._reported_us: int | None = None

    @contextmanager
    def watching(self) -> Iterator[None]:
        """Note how the request in the block ends."""
        begun_us = self._clock.monotonic_us()
        try:
            yield
        except LlmError as error:
            self.report(error)
            raise
        except asyncio.CancelledError:
            waited_us = self._clock.monotonic_us() - begun_us
            has_reason = self._reported_us is not None and self._reported_us >= begun_us
            if waited_us >= _LATE_US and not has_reason:
                text = f"{self._label} gave no answer in {waited_us / 1e6:.0f} s"
                self.report(LlmError(text, LlmFailure.LATE))
            raise
        self.clear()

    def report(self, error: LlmError) -> None:
        """Show a failure with the endpoint's reason. A model without tools still rewords."""
        if error.refuses_tools:
            return
        is_empty = error.trouble in _EMPTY_FAILURES
        self._empty_count += is_empty
        if not is_empty or self._empty_count >= _MAX_EMPTY_COUNT:
            valid_s = _REFUSAL_VALID_S if 401 <= error.status <= 404 else _VALID_S
            self._failure.report(f"{error}; kilocam doctor names the remedy", valid_s=valid_s)
            self._reported_us = self._clock.monotonic_us()

    def report_short_context(self, read_tokens: int) -> None:
        """Show that a part of a conversation was dropped. Answers to short ones do not end that."""
        text = f"{self._label} read only {read_tokens} tokens of a longer question"
        self._short_context.report(f"{text}; {CONTEXT_REMEDY}", valid_s=_REFUSAL_VALID_S)

    def close(self) -> None:
        """The endpoint is no longer used."""
        self.clear()
        self._short_context.clear()

    def clear(self) -> None:
        """The endpoint has answered."""
        self._empty_count = 0
        self._failure.clear()
