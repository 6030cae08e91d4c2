"""Requests for chat completions: about a picture, about a text, or with tools."""

import base64
import json
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass, replace
from itertools import chain
from typing import Self

from kilocam.core.llm.chat import Message, ToolSpec

_BYTES_PER_TOKEN = 3
"""Of JSON and of most languages; English prose has 4."""
_KEY = "sentence"
_SENTENCE_FORMAT = {"type": "json_schema", "json_schema": {"name": _KEY, "strict": True, "schema": {
    "type": "object", "properties": {_KEY: {"type": "string"}}, "required": [_KEY],
    "additionalProperties": False,
}}}  # fmt: skip


@dataclass(frozen=True, slots=True, kw_only=True)
class PictureQuestion:
    """A question about a picture, or about several together."""

    text: str
    jpeg: bytes
    further_jpegs: Sequence[bytes] = ()
    most_tokens: int
    """Maximum length of the answer."""

    def with_one_picture(self) -> Self:
        """The same question about its first picture."""
        if not self.further_jpegs:
            return self
        return replace(self, text=f"{self.text} You get only the first picture.", further_jpegs=())


@dataclass(frozen=True, slots=True, kw_only=True)
class TextPrompt:
    """What a model shall make of a text: one sentence."""

    instructions: str
    examples: tuple[tuple[str, str], ...] = ()
    """Texts with their answers."""
    max_tokens: int
    """Maximum length of an endpoint's answer."""

    def messages(self) -> list[tuple[str, str]]:
        """The roles and texts of the conversation before the text."""
        turns = (zip(("user", "assistant"), each, strict=True) for each in self.examples)
        return [("system", self.instructions), *chain(*turns)]


def build_picture_request(model: str, question: PictureQuestion) -> dict[str, object]:
    """The picture comes first, as models were trained; servers then reuse it for a next question.

    There is no system message, because small models repeat its words.
    """
    jpegs = question.jpeg, *question.further_jpegs
    urls = (f"data:image/jpeg;base64,{base64.b64encode(each).decode()}" for each in jpegs)
    content = [
        *({"type": "image_url", "image_url": {"url": each}} for each in urls),
        {"type": "text", "text": question.text},
    ]
    return _request(model, question.most_tokens, {"role": "user", "content": content})


def build_text_request(
    model: str, prompt: TextPrompt, text: str, *, has_schema: bool
) -> dict[str, object]:
    """A prompt and its text. A schema keeps a model from explaining its sentence."""
    messages = [
        {"role": role, "content": json.dumps({_KEY: each})}
        if has_schema and role == "assistant"
        else {"role": role, "content": each}
        for role, each in (*prompt.messages(), ("user", text))
    ]
    request = _request(model, prompt.max_tokens, *messages)
    return request | {"response_format": _SENTENCE_FORMAT} if has_schema else request


def build_chat_request(
    model: str, messages: Sequence[Message], tools: Sequence[ToolSpec], max_tokens: int
) -> dict[str, object]:
    """A conversation. OpenAI refuses an empty list of tools; `auto` is everybody's default."""
    request = _request(model, max_tokens, *map(dict, messages))
    offered = [{"type": "function", "function": asdict(each)} for each in tools]
    return request | {"tools": offered} if tools else request


def estimate_tokens(*values: object) -> int:
    """The tokens of requests and answers without pictures, for endpoints that tell no usage."""
    return len(json.dumps(values, ensure_ascii=False).encode()) // _BYTES_PER_TOKEN


def parse_sentence(answer: str) -> str:
    """The sentence in the answer to `build_text_request`; some endpoints ignore the schema."""
    with suppress(ValueError, LookupError, RecursionError):
        return str(json.JSONDecoder().raw_decode(answer, answer.index("{"))[0][_KEY])
    return answer


def _request(model: str, max_tokens: int, *messages: object) -> dict[str, object]:
    return {"model": model, "max_tokens": max_tokens, "temperature": 0, "messages": list(messages)}
