"""Errors of requests to a language model.

    KilocamError
    └── LlmError        there is no usable answer; `trouble` is the reason

The text has the endpoint's own reason, if it gave one, on one line and without the key.
"""

import re
from enum import StrEnum

from kilocam.core import KilocamError


class LlmFailure(StrEnum):
    """Why there is no usable answer; the values are labels of metrics."""

    UNREACHABLE = "unreachable"
    """There is no connection, so the request was not sent."""
    LATE = "late"
    CUT_OFF = "cut_off"
    """The connection was closed, or the response was not HTTP."""
    BUSY = "busy"
    """Too many requests (429) or overload (503, 529)."""
    REFUSED = "refused"
    """Another status of 3xx or 4xx: the key, the model or the request is not accepted."""
    BROKEN = "broken"
    """Another status of 5xx."""
    MALFORMED = "malformed"
    """The answer is not JSON, or does not have the structure of the API."""
    TOO_LONG = "too_long"
    TRUNCATED = "truncated"
    """The turn of a conversation ended early: at its maximum length, or by a filter."""
    EMPTY = "empty"
    DECLINED = "declined"
    """The model or a filter will not say what a picture shows."""
    THINKING = "thinking"
    """The model used the whole length of its answer for reasoning."""


_NOT_ASKED = {LlmFailure.UNREACHABLE, LlmFailure.BUSY, LlmFailure.REFUSED, LlmFailure.BROKEN}
_KEY_WORDS = re.compile("api.?key", re.IGNORECASE)
_NO_TOOLS = re.compile(
    r"--enable-auto-tool-choice"  # vLLM
    r"|requires --jinja|unsupported param: tools"  # llama.cpp
    r"|(?:not|n't|no endpoints found that) support (?:tool|function)"  # Ollama, OpenRouter
    r"|(?:tools|tool.(?:use|calling)|function.calling)\W{1,2}(?:is|are) "  # OpenAI, Gemini
    r"(?:not (?:supported|enabled)|unsupported)"
    r"|argument supplied: tools",  # Azure
    re.IGNORECASE,
)


class LlmError(KilocamError):
    """There is no usable answer."""

    def __init__(
        self, text: str, trouble: LlmFailure, *, wait_us: int = 0, status: int = 0
    ) -> None:
        super().__init__(text)
        self.trouble = trouble
        self.wait_us = wait_us
        """How long the endpoint wants no request; 0 if it does not say."""
        self.status = status
        """The HTTP status of a refusal; 0 for other failures."""

    @property
    def is_charged(self) -> bool:
        """Whether the model may have worked on the request, so that it may cost money."""
        return self.trouble not in _NOT_ASKED

    @property
    def refuses_key(self) -> bool:
        """Whether the endpoint does not accept the key. Gemini says so with status 400."""
        reason = str(self).partition(" refused (")[2].partition("; check")[0]
        return self.status in (401, 403) or bool(_KEY_WORDS.search(reason))

    @property
    def refuses_tools(self) -> bool:
        """Whether the server or its model cannot call tools. Other requests may still work."""
        return self.status >= 400 and bool(_NO_TOOLS.search(str(self)))
