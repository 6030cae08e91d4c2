"""Reads a model's calls of tools, and writes its turn so that every server takes it back."""

import itertools
import json
import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress

from kilocam.core.llm.chat import ChatAnswer, Message, ToolCall
from kilocam.core.llm.completion import Completion, clean_json
from kilocam.core.llm.markup import extract_answer
from kilocam.core.llm.refusals import drop_apology
from kilocam.core.llm.responses import REASONING_ITEMS

MAX_CALLS = 16
"""Of one turn. A small model may repeat a call until its answer ends."""
UNKNOWN_TOOL = "unknown"
"""The name of a call that has no readable name."""
_MAX_OBJECTS = 64
_RETURNED_FIELDS = (
    "extra_content",  # Gemini's thought signature, also in a call
    "reasoning",  # Ollama, vLLM
    "reasoning_content",  # DeepSeek, llama.cpp
    "reasoning_details",  # OpenRouter
    REASONING_ITEMS,
)
"""A model goes on from its reasoning, and some servers refuse a turn without it."""
_NO_SIGNATURE = {"google": {"thought_signature": "skip_thought_signature_validator"}}
"""Gemini takes this for a call that it has not signed."""
_CALL_START = re.compile(
    r"<\|?(?:tool_call|python_tag)|\[TOOL_CALLS\]|<function="
    r'|\{\s*"name"\s*:\s*"[^"]{1,64}"\s*,\s*"(?:arguments|parameters)"'
)
_NAME_IN_TEXT = re.compile(r'(?:"name"\s*:\s*"|<function=|\[TOOL_CALLS\])([\w.:-]+)')
_NAME = re.compile(r"(?:\w+[.:])?([\w-]{1,64})", re.ASCII)
"""OpenAI takes no other names back. Models put `functions.` or `default_api:` before them."""


def parse_turn(completion: Completion, earlier: Sequence[Message], token_count: int) -> ChatAnswer:
    """Return the calls or the text of a completion that follows the `earlier` messages.

    Only the calls count, not the finish reason: some servers say `stop` with calls.
    """
    content = completion.content if isinstance(completion.content, str) else ""
    text = drop_apology(extract_answer(content))
    entries = _entries(completion.message)
    if "malformed_function_call" in completion.finish and not entries:
        entries = [{"extra_content": _NO_SIGNATURE}]
    if not entries and (entries := _entries_in_text(extract_answer(content, keeps_calls=True))):
        text = ""
    message = {"role": "assistant", "content": text or None, **_returned(completion.message)}
    used_ids = [each.get("id") for turn in earlier for each in _entries(turn)]
    calls, written = [], []
    for entry in entries[:MAX_CALLS]:
        call = _parse_call(entry, used_ids)
        used_ids.append(call.id)
        calls.append(call)
        # Ollama, vLLM and llama.cpp refuse a conversation with arguments that are no object.
        arguments = json.dumps(call.arguments or {}, ensure_ascii=False)
        function = {"name": call.name, "arguments": arguments}
        written.append({"id": call.id, "type": "function", "function": function} | _returned(entry))
    if calls:
        text, message["tool_calls"] = "", written
    return ChatAnswer(
        text=text,
        calls=tuple(calls),
        message=message,
        token_count=token_count,
        read_tokens=completion.prompt_tokens,
    )


def _returned(fields: Mapping[str, object]) -> dict[str, object]:
    return {key: fields[key] for key in _RETURNED_FIELDS if fields.get(key)}


def _entries(message: Message) -> list[Mapping[str, object]]:
    calls = message.get("tool_calls") or ()
    listed = calls if isinstance(calls, list | tuple) else [calls]
    return [each if isinstance(each, dict) else {} for each in listed]


def _entries_in_text(text: str) -> list[Mapping[str, object]]:
    """Calls that a server has left in the text, because it does not know the model's form."""
    found = [each for each in _objects_in_text(text) if _is_call(_function(each))]
    if found or not (start := _CALL_START.search(text)):
        return found
    name = _NAME_IN_TEXT.search(text, start.start())
    return [{"name": name[1], "arguments": False} if name else {}]


def _objects_in_text(text: str) -> Iterator[Mapping[str, object]]:
    end = 0
    for _ in range(_MAX_OBJECTS):
        if (start := text.find("{", end)) < 0:
            return
        try:
            value, end = json.JSONDecoder(strict=False).raw_decode(text, start)
        except ValueError, RecursionError:
            end = start + 1
        else:
            yield from _entries(value) or [value]


def _function(entry: Mapping[str, object]) -> Mapping[str, object]:
    function = entry.get("function")
    if isinstance(function, str):  # Granite names it so in a text
        return {"name": function, **entry}
    return function if isinstance(function, dict) else entry


def _is_call(function: Mapping[str, object]) -> bool:
    has_arguments = "arguments" in function or "parameters" in function
    return has_arguments and isinstance(function.get("name"), str)


def _parse_call(entry: Mapping[str, object], used_ids: Sequence[object]) -> ToolCall:
    function, call_id = _function(entry), clean_json(entry.get("id"))
    # The server's id stays if it can: Kimi's has the tool's name, and LiteLLM's a signature.
    if not isinstance(call_id, str) or not call_id or call_id in used_ids:
        own_ids = (f"call{each:05}" for each in itertools.count(1))  # Mistral: 9 letters or digits
        call_id = next(each for each in own_ids if each not in used_ids)
    written = function.get("name")
    if not isinstance(written, str) or not (name := _NAME.match(written.strip())):
        return ToolCall(call_id, UNKNOWN_TOOL, None)
    arguments = function.get("arguments", function.get("parameters"))
    return ToolCall(call_id, name[1], _parse_arguments(arguments))


def _parse_arguments(value: object) -> Mapping[str, object] | None:
    """They come as an object, as its JSON, or as the JSON of that; nothing means no arguments."""
    with suppress(ValueError, RecursionError):
        while isinstance(value, str):
            value = json.loads(value.strip() or "null", strict=False)
    if value is None:
        return {}
    return dict(clean_json(value)) if isinstance(value, dict) else None
