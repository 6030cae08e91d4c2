"""Translates between chat completions and OpenAI's Responses API.

Some of OpenAI's models call tools, or answer at all, only at `POST BASE_URL/responses`.
"""

import json
from collections.abc import Iterator, Mapping
from typing import Any

REASONING_ITEMS = "reasoning_items"
"""The field of a turn with its encrypted reasoning, from which the model goes on."""
_Json = Mapping[str, Any]  # Any: JSON
_FINISHES = {"max_output_tokens": "length"}


def to_responses_request(request: _Json) -> dict[str, object]:
    """The same request for the Responses API, which would store it unless told not to."""
    translated: dict[str, object] = {
        "model": request["model"],
        "input": [item for message in request["messages"] for item in _to_items(message)],
        "max_output_tokens": request.get("max_tokens") or request["max_completion_tokens"],
        "store": False,
        "include": ["reasoning.encrypted_content"],
    }
    if "temperature" in request:
        translated["temperature"] = request["temperature"]
    if tools := request.get("tools"):  # a strict schema may have no optional field
        translated["tools"] = [
            {"type": "function", **each["function"], "strict": False} for each in tools
        ]
    if form := request.get("response_format"):
        translated["text"] = {"format": {"type": form["type"], **form["json_schema"]}}
    return translated


def to_completion_body(body: bytes) -> bytes:
    """The same answer as a chat completion. A body that is no response stays as it is."""
    try:
        response = json.loads(body)
        if response.get("error"):
            return body
        reason = (response.get("incomplete_details") or {}).get("reason", "stop")
        choice = {
            "message": _to_message(response["output"]),
            "finish_reason": _FINISHES.get(reason, reason),
        }
        usage = response.get("usage") or {}
        counts = {
            "prompt_tokens": usage.get("input_tokens"),
            "completion_tokens": usage.get("output_tokens"),
            "total_tokens": usage.get("total_tokens"),
            "completion_tokens_details": usage.get("output_tokens_details"),
        }
        return json.dumps({"choices": [choice], "usage": counts}).encode()
    except ValueError, RecursionError, LookupError, TypeError, AttributeError:
        return body


def _to_items(message: _Json) -> Iterator[_Json]:
    content = message.get("content")
    if message["role"] == "tool":
        call_id = message["tool_call_id"]
        yield {"type": "function_call_output", "call_id": call_id, "output": content}
        return
    yield from message.get(REASONING_ITEMS, ())
    if content:
        parts = content if isinstance(content, str) else [*map(_to_part, content)]
        yield {"role": message["role"], "content": parts}
    for call in message.get("tool_calls", ()):
        yield {"type": "function_call", "call_id": call["id"], **call["function"]}


def _to_part(part: _Json) -> _Json:
    if part["type"] == "text":
        return {"type": "input_text", "text": part["text"]}
    return {"type": "input_image", "image_url": part["image_url"]["url"], "detail": "auto"}


def _to_message(output: list[_Json]) -> _Json:
    parts = [part for each in output if each["type"] == "message" for part in each["content"]]
    return {
        "content": "".join(each.get("text", "") for each in parts),
        "refusal": "".join(each.get("refusal", "") for each in parts),
        "tool_calls": [
            {"id": e["call_id"], "function": {"name": e["name"], "arguments": e["arguments"]}}
            for e in output
            if e["type"] == "function_call"
        ],
        REASONING_ITEMS: [each for each in output if each.get("encrypted_content")],
    }
