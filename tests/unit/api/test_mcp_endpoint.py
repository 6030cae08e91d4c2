"""Tools of the MCP endpoint: roles, sizes, errors and limits."""

import asyncio
import base64
from collections.abc import AsyncIterator, Callable
from pathlib import Path
from typing import Annotated, Any

import httpx
import pytest
from fastapi import FastAPI
from pydantic import Field
from tests.fakes.mounted_routes import mount

from kilocam.api.authentication import SESSION_COOKIE, CallerAuthenticator
from kilocam.api.catalogue import Catalogue, Endpoint
from kilocam.api.mcp_endpoint import MAX_EXCHANGE_S, PATH, McpEndpoint
from kilocam.api.mcp_tools import MAX_FILE_BYTES, MAX_PICTURE_BYTES, MAX_TEXT_BYTES, SCHEME
from kilocam.api.middleware import BodyLimitMiddleware
from kilocam.api.problems import ProblemTranslator, install_error_handlers
from kilocam.core.types.api_model import ApiModel, Nothing
from kilocam.fleet import SYSTEM, Keyring, Principal, Role
from kilocam.fleet.access import BinaryAnswer, Caller, Problem
from kilocam.fleet.access.rate_limit import RateLimit
from kilocam.fleet.accounts.sessions import SessionManager

pytestmark = pytest.mark.asyncio


class Echo(ApiModel):
    """A text, and how often to repeat it."""

    id: str
    word: Annotated[str, Field(alias="from")] = "a"
    times: int = 1
    note: str | None = None


class Echoed(ApiModel):
    said: str
    tenant: str


class McpFixture:
    """An API with a few test operations."""

    def __init__(
        self,
        folder: Path,
        *,
        exchanges: int = 32,
        burst: int = 400,
        within_s: float = MAX_EXCHANGE_S,
    ) -> None:
        self.catalogue = Catalogue()
        self.released = 0
        self.films: list[AsyncIterator[bytes]] = []
        self.waiting = asyncio.Event()
        self.begun = asyncio.Event()
        self.ended = asyncio.Event()
        self._sessions = SessionManager(Keyring.open(folder / "keys.json"))
        self._exchanges, self._burst, self._within_s = exchanges, burst, within_s
        self.add("echo", "/v1/echo/{id}", Echo, Echoed, self.echo)
        self.add("command", "/v1/command", Nothing, Echoed, self.fail, needs=Role.OPERATOR)
        self.add("fail", "/v1/fail", Nothing, Echoed, self.fail)
        self.add("wait", "/v1/wait", Nothing, Echoed, self.wait)
        self.add("hidden", "/v1/hidden", Nothing, Echoed, self.fail, tool=False)
        self.add("film", "/v1/film/{id}.mp4", Echo, BinaryAnswer, self.film, media_type="video/mp4")
        self.add(
            "picture", "/v1/picture/{id}", Echo, BinaryAnswer, self.picture, media_type="image/jpeg"
        )

    def add(
        self,
        name: str,
        path: str,
        takes: Any,
        gives: Any,
        call: Callable[..., Any],
        needs: Role = Role.VIEWER,
        *,
        tool: bool = True,
        media_type: str = "application/json",
    ) -> None:
        self.catalogue.add(
            Endpoint(
                name=name,
                summary=f"Does {name}.",
                method="GET",
                path=path,
                needs=needs,
                takes=takes,
                gives=gives,
                call=call,
                tool=tool,
                media_type=media_type,
            )
        )

    async def echo(self, caller: Caller, given: Echo) -> Echoed:
        return Echoed(said=f"{given.id} " + given.word * given.times, tenant=caller.tenant)

    async def fail(self, _caller: Caller, _given: Nothing) -> Echoed:
        raise RuntimeError("the secret is 42")

    async def wait(self, caller: Caller, _given: Nothing) -> Echoed:
        self.begun.set()
        try:
            await self.waiting.wait()
        finally:
            self.ended.set()
        return Echoed(said="", tenant=caller.tenant)

    async def film(self, _caller: Caller, given: Echo) -> BinaryAnswer:
        async def chunks() -> AsyncIterator[bytes]:
            try:
                for _ in range(given.times):
                    if given.word == "bad":
                        raise Problem(404, "no-footage", "nothing is recorded")
                    yield b"x" * (1 << 20)
            finally:
                self.released += 1

        self.films.append(chunks())  # kept, or whoever forgets one would be helped by the collector
        return BinaryAnswer(content_type="video/mp4; codecs=avc1", body=self.films[-1])

    async def picture(self, _caller: Caller, given: Echo) -> BinaryAnswer:
        body = b"j" * given.times
        return BinaryAnswer(content_type="image/jpeg", body=body, headers={"Kilocam-Taken": "now"})

    def client(self, tenant: str = "default", role: Role = Role.VIEWER) -> httpx.AsyncClient:
        app = FastAPI()
        translator = ProblemTranslator({})
        install_error_handlers(app, translator)
        app.add_middleware(BodyLimitMiddleware, limit=1 << 16)
        identity = CallerAuthenticator(
            None,  # type: ignore[arg-type]  # nobody comes with a token
            self._sessions,
            RateLimit(per_s=0.1, burst=self._burst),
        )
        mount(
            app,
            McpEndpoint(
                self.catalogue,
                identity,
                translator,
                exchanges=self._exchanges,
                within_s=self._within_s,
                question_s=600,
            ),
        )
        who = Principal(tenant=tenant, role=role, subject="user/test")
        return httpx.AsyncClient(
            transport=httpx.ASGITransport(app, raise_app_exceptions=False),
            base_url="http://kilocam.test",
            cookies={SESSION_COOKIE: self._sessions.issue(who)},
            headers={
                "Accept": "application/json, text/event-stream",
                "MCP-Protocol-Version": "2025-06-18",
            },
        )


async def ask(client: httpx.AsyncClient, method: str, **params: Any) -> dict[str, Any]:
    message = {"jsonrpc": "2.0", "id": 1, "method": method, "params": params}
    answer = await client.post(PATH, json=message)
    assert answer.status_code == 200, answer.text
    body: dict[str, Any] = answer.json()
    return body


async def call(client: httpx.AsyncClient, tool: str, **arguments: Any) -> dict[str, Any]:
    result: dict[str, Any] = (await ask(client, "tools/call", name=tool, arguments=arguments))[
        "result"
    ]
    return result


async def test_tool_calls_its_operation_in_the_callers_tenant(tmp_path: Path) -> None:
    async with McpFixture(tmp_path).client("shop") as client:
        listed = (await ask(client, "tools/list"))["result"]["tools"]
        done = await call(client, "echo", id="a", **{"from": "bc"})
    assert [tool["name"] for tool in listed] == [
        "echo",
        "command",
        "fail",
        "wait",
        "film",
        "picture",
    ]
    assert set(listed[0]["inputSchema"]["properties"]) == {"id", "from", "times", "note"}
    assert set(listed[0]["outputSchema"]["properties"]) == {"said", "tenant"}
    assert "outputSchema" not in listed[4]
    assert done["structuredContent"] == {"said": "a bc", "tenant": "shop"}
    assert done["content"][0]["text"] == '{"said":"a bc","tenant":"shop"}'
    assert not done.get("isError")


async def test_tool_checks_role_and_tenant(tmp_path: Path) -> None:
    face = McpFixture(tmp_path)
    async with face.client() as viewer, face.client(role=Role.OPERATOR) as operator:
        refused = await call(viewer, "command")
        done = await call(operator, "command")
        hidden = await ask(operator, "tools/call", name="hidden")
    async with face.client(SYSTEM, Role.ADMIN) as system:
        system.params = {"tenant": SYSTEM}  # of those whose tokens are for all tenants
        nowhere = await call(system, "echo", id="a")
    assert refused["isError"]
    assert "operator" in refused["content"][0]["text"]
    assert "internal error" in done["content"][0]["text"]  # it came through, and failed
    assert "'hidden'" in hidden["error"]["message"]
    assert SYSTEM in nowhere["content"][0]["text"]


async def test_unexpected_error_is_not_shown(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    async with McpFixture(tmp_path).client() as client:
        failed = await call(client, "fail")
        read = await ask(client, "resources/read", uri=f"{SCHEME}/v1/fail")
    for told in (failed["content"][0]["text"], read["error"]["message"]):
        assert "internal error" in told
        assert "42" not in told
    assert read["error"]["data"]["type"] == "urn:kilocam:problem:internal"
    assert "the secret is 42" in caplog.text


async def test_large_answer_is_refused(tmp_path: Path) -> None:
    face = McpFixture(tmp_path)
    megabytes = MAX_FILE_BYTES >> 20
    async with face.client() as client:
        enough = await call(client, "echo", id="a", times=MAX_TEXT_BYTES - 100)
        text = await call(client, "echo", id="a", times=MAX_TEXT_BYTES)
        picture = await call(client, "picture", id="a", times=MAX_PICTURE_BYTES + 1)
        film = [
            await ask(client, "resources/read", uri=f"{SCHEME}/v1/film/a.mp4?times={many}")
            for many in (megabytes, megabytes + 1)
        ]
    assert not enough.get("isError")
    for answer in (text, picture):
        assert answer["isError"]
        assert "larger" in answer["content"][0]["text"]
    [content] = film[0]["result"]["contents"]
    assert len(base64.b64decode(content["blob"])) == MAX_FILE_BYTES
    assert "4096 KiB" in film[1]["error"]["message"]
    assert face.released == 2


async def test_clip_is_a_link_to_a_playable_file(tmp_path: Path) -> None:
    face = McpFixture(tmp_path)
    async with face.client() as client:
        good = await call(client, "film", id="a/b", times=9, note=None, **{"from": "1+1"})
        bad = await call(client, "film", id="a", **{"from": "bad"})
    link = good["content"][0]
    assert link["type"] == "resource_link"
    assert link["uri"] == f"{SCHEME}/v1/film/a%2Fb.mp4?times=9&from=1%2B1"
    assert "http://kilocam.test/v1/film/a%2Fb.mp4?times=9&from=1%2B1 " in link["description"]
    assert (bad["isError"], bad["content"][0]["text"]) == (True, "nothing is recorded")
    assert face.released == 2  # nothing goes on being made


async def test_link_is_read_with_its_parameters(tmp_path: Path) -> None:
    async with McpFixture(tmp_path).client() as client:
        read = await ask(client, "resources/read", uri=f"{SCHEME}/v1/echo/a%2Fb?from=1%2B1&times=2")
        wrong = await ask(client, "resources/read", uri=f"{SCHEME}/v1/echo/a?often=2")
        bare = await ask(client, "resources/read", uri="/v1/echo/a")
        other = await ask(client, "resources/read", uri="file:///v1/echo/a")
    assert '"said":"a/b 1+11+1"' in read["result"]["contents"][0]["text"]
    assert '"said":"a a"' in bare["result"]["contents"][0]["text"]
    assert wrong["error"]["message"].startswith("often: ")
    assert "'file:///v1/echo/a'" in other["error"]["message"]


async def test_messages_at_once_are_limited(tmp_path: Path) -> None:
    face = McpFixture(tmp_path, exchanges=1)
    async with face.client() as client:
        waiting = asyncio.create_task(call(client, "wait"))
        await face.begun.wait()
        refused = await client.post(PATH, json={})
        face.waiting.set()
        await waiting
        again = await call(client, "echo", id="a")
    assert refused.status_code == 503
    assert refused.headers["retry-after"]
    assert not again.get("isError")


async def test_slow_answer_times_out(tmp_path: Path) -> None:
    face = McpFixture(tmp_path, within_s=0.2)
    async with face.client() as client:
        message = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": "wait"}}
        for _ in range(100):  # on a busy machine the time may be over before the tool begins
            late = await client.post(PATH, json=message)
            if face.begun.is_set():
                break
    assert late.status_code == 503
    assert "0.2 s" in late.json()["detail"]
    assert face.ended.is_set()  # what was asked for does not go on


async def test_question_has_more_time_than_other_tools(tmp_path: Path) -> None:
    face = McpFixture(tmp_path, within_s=0.3)
    face.add("ask", "/v1/ask", Nothing, Echoed, face.wait)
    message = {"jsonrpc": "2.0", "id": 1, "method": "tools/call"}
    async with face.client() as client:

        def start(name: str) -> asyncio.Task[httpx.Response]:
            return asyncio.create_task(client.post(PATH, json=message | {"params": {"name": name}}))

        begun = asyncio.create_task(face.begun.wait())
        while not begun.done():  # on a busy machine the time may be over before the tool begins
            await asyncio.wait({asking := start("ask"), begun}, return_when="FIRST_COMPLETED")
        assert (await start("wait")).status_code == 503
        face.waiting.set()
        assert (await asking).status_code == 200


async def test_rate_limit_applies(tmp_path: Path) -> None:
    async with McpFixture(tmp_path, burst=2).client() as client:

        async def endless() -> AsyncIterator[bytes]:
            for _ in range(3):
                yield b" " * (1 << 15)

        large = await client.post(PATH, content=endless())
        await call(client, "echo", id="a")
        often = await client.post(PATH, json={})
    assert large.status_code == 413
    assert large.json()["type"] == "urn:kilocam:problem:too-large"
    assert often.status_code == 429
    assert often.headers["retry-after"]
