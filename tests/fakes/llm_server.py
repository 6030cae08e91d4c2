"""An OpenAI-compatible endpoint on a real socket that follows a script, good or bad.

server.will(calls("count", what="car"), reacts(lambda asked: says(asked.results[-1])))
"""

import asyncio
import base64
import json
from collections import deque
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field
from typing import Any

from tests.fakes.listening import listening

Act = Callable[[asyncio.StreamWriter], Awaitable[None]]


@dataclass(frozen=True, slots=True)
class Asked:
    """One request."""

    path: str
    headers: dict[str, str]
    body: dict[str, Any]
    raw: bytes
    """The body as it came."""

    @property
    def jpeg(self) -> bytes:
        """The picture it brought."""
        url = self.body["messages"][0]["content"][0]["image_url"]["url"]
        kind, _, data = url.partition(",")
        assert kind == "data:image/jpeg;base64"
        return base64.b64decode(data, validate=True)

    @property
    def picture_count(self) -> int:
        return self.raw.count(b"data:image/jpeg")

    @property
    def results(self) -> list[str]:
        """What the tools have returned so far."""
        return [each["content"] for each in self.body["messages"] if each["role"] == "tool"]

    @property
    def tools(self) -> list[str]:
        """The names of the tools on offer."""
        return [each["function"]["name"] for each in self.body.get("tools", ())]


_ASKED: ContextVar[Asked] = ContextVar("asked")


def answers(body: bytes, status: int = 200, headers: str = "", *, of: int | None = None) -> Act:
    """These bytes; `of`: it is promised to be so many."""

    async def act(writer: asyncio.StreamWriter) -> None:
        length = len(body) if of is None else of
        head = f"HTTP/1.1 {status} X\r\nContent-Length: {length}\r\n{headers}\r\n"
        writer.write(head.encode() + body)
        await writer.drain()

    return act


def says(text: object, finish: str = "stop", read_tokens: int | None = None) -> Act:
    """A chat completion."""
    message = {"role": "assistant", "content": text}
    body: dict[str, object] = {"choices": [{"message": message, "finish_reason": finish}]}
    if read_tokens is not None:
        body["usage"] = {"prompt_tokens": read_tokens}
    return answers(json.dumps(body).encode())


def calls(name: str, /, **arguments: object) -> Act:
    """A turn that calls one tool."""
    return calls_all((name, arguments))


def calls_all(*wishes: tuple[str, object], tokens: int | None = None) -> Act:
    """A turn with these names and arguments. A text is sent as it is, so it can be broken JSON."""

    def turn(asked: Asked) -> Act:
        listed = [
            {
                "id": f"call_{len(asked.body['messages'])}_{number}",
                "type": "function",
                "function": {"name": name, "arguments": a if isinstance(a, str) else json.dumps(a)},
            }
            for number, (name, a) in enumerate(wishes)
        ]
        message = {"role": "assistant", "content": None, "tool_calls": listed}
        choice = {"message": message, "finish_reason": "tool_calls"}
        usage = {"total_tokens": tokens} if tokens else None
        return answers(json.dumps({"choices": [choice], "usage": usage}).encode())

    return reacts(turn)


def reacts(choose: Callable[[Asked], Act | str]) -> Act:
    """Whatever a function makes of the request: an act, or a text to say."""

    async def act(writer: asyncio.StreamWriter) -> None:
        chosen = choose(_ASKED.get())
        await (says(chosen) if isinstance(chosen, str) else chosen)(writer)

    return act


def breaks_off(text: str) -> Act:
    """A completion whose connection is cut in the middle of its body, after this text."""
    body = json.dumps({"choices": [{"message": {"content": text}}]}).encode()

    async def act(writer: asyncio.StreamWriter) -> None:
        await answers(body.removesuffix(b'"}}]}'), of=len(body) + 100)(writer)
        await hangs_up(writer)

    return act


def refuses(why: str, status: int = 400) -> Act:
    """An error as OpenAI words it."""
    return answers(json.dumps({"error": {"message": why, "type": "x"}}).encode(), status)


async def hangs_up(writer: asyncio.StreamWriter) -> None:
    """Nothing but the end."""
    writer.close()


async def keeps_silent(writer: asyncio.StreamWriter) -> None:
    """Nothing, for longer than anybody waits."""
    await asyncio.sleep(3600)


async def never_ends(writer: asyncio.StreamWriter) -> None:
    """Ever more, in chunks."""
    writer.write(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n")
    while True:
        writer.write(b"10000\r\n" + b"x" * 0x10000 + b"\r\n")
        await writer.drain()


@dataclass
class ModelServer:
    """Acts as `script` says, the last act for ever."""

    script: deque[Act] = field(default_factory=lambda: deque([says("A person walks by.")]))
    asked: list[Asked] = field(default_factory=list)
    port: int = 0
    other_paths: Act | None = None
    """For requests outside `/v1`, in place of the script."""
    list_headers: dict[str, str] = field(default_factory=dict)
    """Those of the last request for the list of models."""

    @property
    def base_url(self) -> str:
        return f"http://127.0.0.1:{self.port}/v1"

    def will(self, *acts: Act) -> None:
        """Replace the script."""
        self.script = deque(acts)

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            while not writer.is_closing():
                head = (await reader.readuntil(b"\r\n\r\n")).decode()
                first, *lines = head.split("\r\n")
                pairs = (line.partition(": ") for line in lines if line)
                headers = {name.lower(): value for name, _, value in pairs}
                body = await reader.readexactly(int(headers.get("content-length", 0)))
                if self.other_paths and " /v1/" not in first:
                    await self.other_paths(writer)
                    continue
                if first.startswith("GET /v1/models "):
                    self.list_headers = headers
                    await answers(b'{"data": [{"id": "small"}, {"id": "large"}]}')(writer)
                    continue
                self.asked.append(Asked(first.split(" ")[1], headers, json.loads(body), body))
                act = self.script[0] if len(self.script) == 1 else self.script.popleft()
                _ASKED.set(self.asked[-1])
                await act(writer)
        except asyncio.IncompleteReadError, ConnectionError:
            pass


@asynccontextmanager
async def model_server() -> AsyncIterator[ModelServer]:
    """One, and the end of all it was doing."""
    server = ModelServer()
    async with listening(server.serve) as server.port:
        yield server
