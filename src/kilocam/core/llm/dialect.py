"""Differences between endpoints, learnt from their refusals; reasoning in answers.

OpenAI's newer models take `max_completion_tokens` instead of `max_tokens`, and no `temperature`.
Other servers know only the older names. Some models reason before they answer: in the text
(`markup.py`), in a field of its own, or hidden. Some servers know only a part of JSON Schema.
"""

import re
from collections.abc import Mapping
from typing import Any

_REASONING_TOKENS = 4000
"""Added to the maximum length of an answer if the model reasons first."""
_MIN_LENGTH = re.compile(r"max\w*_tokens.*?(?:>=|at least|or equal to) (\d{1,4})\b", re.IGNORECASE)
_LENGTH_REACHED = re.compile(r"(?:max\w*_tokens|output limit).{0,40} reached", re.IGNORECASE)
_SCHEMA_REFUSED = re.compile(r"function_?declarations|schema|\btools[.\[]", re.IGNORECASE)
_PLAIN_KEYWORDS = ("type", "description", "enum", "required")
_CALL_UNREADABLE = re.compile(
    r"error parsing tool call"  # Ollama
    r"|Failed to parse (?:input at pos|tool call arguments)"  # llama.cpp
    r"|Failed to call a function"  # Groq
)


class RequestDialect:
    """The form of request that one endpoint and model accept."""

    def __init__(self) -> None:
        self._renames_length = False
        self._drops_temperature = False
        self._min_length = 0
        self._simplifies_tools = self._stops_reasoning = False
        self._needs_responses = self._tools_need_responses = False
        self.drops_logprobs = self.drops_schema = False
        """Not every endpoint names these reasons, so they are learnt by a trial."""
        self.uses_reasoning = False
        """Reasoning counts towards the length of an answer, so answers need more room."""

    def adapt_request(self, request: Mapping[str, object]) -> dict[str, object]:
        """Return the request in the form that this endpoint accepts."""
        adapted = dict(request)
        if self._drops_temperature:
            adapted.pop("temperature", None)
        if self.uses_reasoning:  # Ollama sends them for each token of the reasoning
            adapted.pop("logprobs", None)
            adapted.pop("top_logprobs", None)
        if isinstance(tools := adapted.get("tools"), list):
            if self._simplifies_tools:
                adapted["tools"] = [_simplify_tool(each["function"]) for each in tools]
            if self._stops_reasoning:
                adapted["reasoning_effort"] = "none"
        length = adapted.pop("max_tokens")
        assert isinstance(length, int)
        name = "max_completion_tokens" if self._renames_length else "max_tokens"
        adapted[name] = max(length, self._min_length) + _REASONING_TOKENS * self.uses_reasoning
        return adapted

    def uses_responses(self, request: Mapping[str, object]) -> bool:
        """Whether a request must go to the Responses API."""
        return self._needs_responses or (self._tools_need_responses and "tools" in request)

    def learn_from_refusal(self, status: int, reason: str, request: Mapping[str, object]) -> None:
        """Learn from the reason for which a request was refused."""
        if "v1/responses" in reason and "tools" not in reason:  # also with status 404
            self._needs_responses = True
        elif status in (400, 422):
            self._learn_form(reason, request)

    def _learn_form(self, reason: str, request: Mapping[str, object]) -> None:
        if least := _MIN_LENGTH.search(reason):
            self._min_length = max(self._min_length, int(least[1]))
        elif "max_completion_tokens" in reason and "max_tokens" in request:
            self._renames_length = True
        elif "temperature" in reason and "temperature" in request:
            self._drops_temperature = True
        elif "reasoning" in reason and "reasoning_effort" in request:  # it always reasons
            self._tools_need_responses = True
        elif "tools with reasoning_effort" in reason:  # OpenAI's newer models
            self._stops_reasoning = True
        elif "v1/responses" in reason:
            self._tools_need_responses = True
        elif _SCHEMA_REFUSED.search(reason) and "tools" in request:
            self._simplifies_tools = True


def _simplify_tool(function: Mapping[str, Any]) -> dict[str, object]:  # Any: JSON
    simple = {**function, "parameters": _simplify_schema(function["parameters"])}
    if not simple["parameters"].get("properties"):  # Gemini refuses an object without them
        del simple["parameters"]
    return {"type": "function", "function": simple}


def _simplify_schema(schema: Mapping[str, Any]) -> dict[str, object]:  # Any: JSON
    """Keep the keywords that every server knows, and the first of several types."""
    choices = schema.get("anyOf") or schema.get("oneOf") or ()
    schema = {**next((each for each in choices if each.get("type") != "null"), {}), **schema}
    simple = {key: schema[key] for key in _PLAIN_KEYWORDS if key in schema}
    if isinstance(types := simple.get("type"), list):
        simple["type"] = next(each for each in types if each != "null")
    if "items" in schema:
        simple["items"] = _simplify_schema(schema["items"])
    if properties := schema.get("properties"):
        simple["properties"] = {key: _simplify_schema(each) for key, each in properties.items()}
    return simple


def is_call_unreadable(reason: str) -> bool:
    """Whether a server has failed because it cannot read the call that its model wrote."""
    return bool(_CALL_UNREADABLE.search(reason))


def is_length_reached(reason: str) -> bool:
    """Whether a refusal stands for an answer that reached its maximum length, as at OpenAI."""
    return bool(_LENGTH_REACHED.search(reason))


def has_reasoned(message: Mapping[str, object], usage: object) -> bool:
    """Whether an answer tells of reasoning outside its text. Gemini's is only in the total."""
    match usage:
        case {"completion_tokens_details": {"reasoning_tokens": int(count)}} if count > 0:
            return True
        case {
            "prompt_tokens": int(read),
            "completion_tokens": int(shown),
            "total_tokens": int(total),
        } if total > read + shown:
            return True
    has_parts = message_content(message) is not message.get("content")
    return has_parts or bool(message.get("reasoning") or message.get("reasoning_content"))


def message_content(message: Mapping[str, object]) -> object:
    """The content of a message. Mistral's is a list of parts if the model reasons."""
    content = message.get("content")
    parts = [e for e in content if isinstance(e, dict)] if isinstance(content, list) else []
    if not any(each.get("type") == "thinking" for each in parts):
        return content
    return "".join(str(each.get("text", "")) for each in parts if each.get("type") == "text")
