"""A conversation in which a model may call tools."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Protocol

Message = Mapping[str, object]


@dataclass(frozen=True, slots=True)
class ToolSpec:
    """A tool as a model gets it; `parameters` is the JSON schema of an object."""

    name: str
    description: str
    parameters: Mapping[str, object]


@dataclass(frozen=True, slots=True)
class ToolCall:
    """A model's wish to use a tool."""

    id: str
    name: str
    arguments: Mapping[str, object] | None
    """None if they are no JSON object."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ChatAnswer:
    """A model's turn: calls of tools, or else its text."""

    text: str
    calls: Sequence[ToolCall]
    message: Message
    """The turn as the next request must repeat it."""
    token_count: int
    """Of the request and the answer; an estimate if the endpoint tells none."""
    read_tokens: int | None = None
    """Of the request, if the endpoint tells them."""


class ChatModel(Protocol):
    """A model that can call tools."""

    def name(self) -> str:
        """For users."""

    async def chat(
        self, messages: Sequence[Message], tools: Sequence[ToolSpec], max_tokens: int
    ) -> ChatAnswer:
        """Return the next turn; raises `LlmError`, also for a text that was cut off."""


def text_message(role: str, text: str) -> Message:
    """A turn of `system`, `user` or `assistant`."""
    return {"role": role, "content": text}


def tool_message(call: ToolCall, text: str) -> Message:
    """The result of a call."""
    return {"role": "tool", "tool_call_id": call.id, "content": text}
