"""Notices that a server has dropped a part of a conversation, as Ollama does without a word.

The only sign is `usage.prompt_tokens`: it is less than any tokenizer would count.
"""

import json
from collections.abc import Sequence

from kilocam.core.cache import Cache
from kilocam.core.llm.chat import Message, ToolSpec
from kilocam.core.llm.requests import estimate_tokens

MIN_CONTEXT_TOKENS = 16_384
CONTEXT_REMEDY = (
    f"give it {MIN_CONTEXT_TOKENS} tokens of context or more (OLLAMA_CONTEXT_LENGTH for Ollama, "
    "--ctx-size for llama.cpp, --max-model-len for vLLM)"
)
_MAX_CHARACTERS_PER_TOKEN = 6
"""English prose has about 4, and the results of tools fewer."""
_SMALLEST_CONTEXT_TOKENS = 2048
_MIN_GROWTH_TOKENS = 100
"""A template may change a few tokens of earlier turns."""
_TEMPLATE_TOKENS = 40
"""Around a question. A picture takes 64 or more with most models."""
_MAX_CONVERSATIONS = 64


class ContextWatch:
    """Compares what an endpoint has read with what it was sent."""

    def __init__(self) -> None:
        self._read_tokens = Cache[int, int](_MAX_CONVERSATIONS)
        """By the hash of a request's messages."""

    def has_dropped(
        self, messages: Sequence[Message], tools: Sequence[ToolSpec], read_tokens: int
    ) -> bool:
        """Note a request, and return whether the model has read less than all of it.

        A request repeats the one before, so it must also have grown by the new results.
        """
        self._read_tokens.put(_hash(messages), read_tokens)
        offered = sum(len(json.dumps([e.name, e.description, e.parameters])) for e in tools)
        least = _count_least(messages) + offered // _MAX_CHARACTERS_PER_TOKEN
        if least > max(read_tokens, _SMALLEST_CONTEXT_TOKENS):
            return True
        turns = [at for at, each in enumerate(messages) if each["role"] == "assistant"]
        if not turns or not (before := self._read_tokens.get(_hash(messages[: turns[-1]]))):
            return False
        return read_tokens + _MIN_GROWTH_TOKENS < before + _count_least(messages[turns[-1] + 1 :])


def lacks_picture(text: str, read_tokens: int | None) -> bool:
    """Whether a question about pictures has no more tokens than its text alone may have."""
    return read_tokens is not None and read_tokens < estimate_tokens(text) + _TEMPLATE_TOKENS


def _count_least(messages: Sequence[Message]) -> int:
    length = sum(len(str(each.get("content") or "")) for each in messages)
    return length // _MAX_CHARACTERS_PER_TOKEN


def _hash(messages: Sequence[Message]) -> int:
    return hash(tuple(str(each.get("content")) for each in messages))
