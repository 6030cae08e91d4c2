"""Reads the body of a chat completion."""

import json
import math
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from kilocam.core.llm.dialect import has_reasoned, message_content
from kilocam.core.llm.markup import extract_answer

_MAX_DEPTH = 16
_LENGTH_FINISHES = ("length", "max_tokens", "model_length")
"""The reasons that servers give for an answer that was cut off."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Completion:
    """One completion of an endpoint; its content is not checked yet."""

    finish: str
    """Why it ended, in small letters."""
    content: object = None
    message: Mapping[str, object] = field(default_factory=dict)
    logprobs: object = None
    prompt_tokens: int | None = None
    token_count: int = 0
    """Of the request and the answer; 0 if the endpoint does not say."""
    has_reasoned: bool = False
    """The endpoint tells of reasoning beside the content."""

    @property
    def is_truncated(self) -> bool:
        """Whether the answer reached its maximum length."""
        return self.finish in _LENGTH_FINISHES

    @property
    def is_declined(self) -> bool:
        """Whether the endpoint marks the answer as a refusal, or a filter has ended it."""
        is_filtered = self.finish.startswith(("content_filter", "refusal"))
        return is_filtered or bool(self.message.get("refusal"))

    @property
    def is_only_reasoning(self) -> bool:
        """Whether the answer reached its maximum length before its text began."""
        content = self.content or ""
        has_text = isinstance(content, str) and extract_answer(content)
        return self.is_truncated and not has_text and not self.message.get("tool_calls")

    def is_cut_by_reasoning(self, max_tokens: int) -> bool:
        """Whether reasoning took the answer's room. A model that only talks long is left alone."""
        content = self.content or ""
        if not self.is_truncated or not isinstance(content, str):
            return self.is_truncated
        if self.message.get("tool_calls") and not content:
            return self.has_reasoned
        text = extract_answer(content)
        # Each token has at least one byte, so a shorter text shows reasoning that nothing names.
        is_short = len(content.encode()) < max_tokens
        return self.has_reasoned or is_short or len(text) <= len(content) / 2


def parse_completion(body: bytes) -> Completion | None:
    """Return the first choice of a response; None if the body is no chat completion."""
    try:
        response = clean_json(json.loads(body))
        choice = response["choices"][0]
        message, finish = choice.get("message") or {}, choice.get("finish_reason")
        usage = response.get("usage") or {}
        counts = [usage.get(f"{each}_tokens") for each in ("prompt", "completion", "total")]
    except ValueError, RecursionError, LookupError, TypeError, AttributeError:
        return None
    if not isinstance(message, dict):
        return None
    # Gemini leaves the content out if the answer ends before its text.
    if not (finish or "content" in message or message.get("tool_calls")):
        return None
    read, written, total = (max(each, 0) if isinstance(each, int) else 0 for each in counts)
    return Completion(
        finish=str(finish or "").lower(),
        content=message_content(message),
        message=message,
        logprobs=choice.get("logprobs"),
        prompt_tokens=read or None,
        token_count=max(total, read + written) if total or (read and written) else 0,
        has_reasoned=has_reasoned(message, usage),
    )


def clean_json(value: object, depth: int = 0) -> Any:  # Any: JSON
    """Remove what Python reads but nobody can send or store: NaN, NUL, half a surrogate pair."""
    match value:
        case str():
            return value.replace("\0", "").encode(errors="replace").decode()
        case float() if not math.isfinite(value):
            return None
        case list() | dict() if depth >= _MAX_DEPTH:
            return None
        case list():
            return [clean_json(each, depth + 1) for each in value]
        case dict():
            return {clean_json(key): clean_json(each, depth + 1) for key, each in value.items()}
    return value
