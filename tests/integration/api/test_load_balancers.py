"""The configurations in deploy/, before two servers of the real application."""

import asyncio
import json
import ssl
from collections import Counter
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager
from pathlib import Path

import httpx
import pytest
import uvicorn
from starlette.responses import StreamingResponse
from testlib.clock import FakeClock
from testlib.load_balancer import load_balancer
from tests.integration.api import test_proxies
from tests.integration.api.conftest import GatewayFixture
from websockets.asyncio.client import connect
from websockets.exceptions import ConnectionClosed

from kilocam.api.authentication import SESSION_COOKIE
from kilocam.api.draining import Drain
from kilocam.api.middleware import DrainMiddleware
from kilocam.api.sse import sse_response

pytestmark = pytest.mark.asyncio
certificate = test_proxies.certificate
EVENTS = {"Accept": "text/event-stream"}


class Backend:
    """The application on a port; it can drop requests like a process that dies."""

    def __init__(self, gateway: GatewayFixture) -> None:
        self.gateway = gateway
        self.drain = Drain(0, FakeClock())
        self.seen = Counter[str]()
        self.drops = False
        self.go_on = asyncio.Event()

    async def __call__(self, scope, receive, send) -> None:
        path = scope["path"]
        self.seen[path] += 1
        if path == "/servingz" and self.drain.is_draining:
            await StreamingResponse(iter(()), 503)(scope, receive, send)
        elif self.drops and path == "/v1/session":
            for connection in list(self.server.server_state.connections):
                if connection.client == scope["client"]:
                    connection.transport.abort()
        elif path == "/events":
            await sse_response(self._parts(), lambda: asyncio.sleep(0))(scope, receive, send)
        elif path == "/download":
            answer = StreamingResponse(self._parts(), headers={"X-Accel-Buffering": "no"})
            await answer(scope, receive, send)
        else:
            await self.gateway.app(scope, receive, send)

    async def _parts(self) -> AsyncIterator[str]:
        yield "first\n"
        await self.go_on.wait()
        yield "last\n"

    @asynccontextmanager
    async def serving(self) -> AsyncIterator[str]:
        config = uvicorn.Config(
            DrainMiddleware(self, self.drain),
            port=0,
            log_config=None,
            ws="websockets-sansio",
            lifespan="off",
            timeout_graceful_shutdown=1,
            timeout_keep_alive=75,
            proxy_headers=False,
        )
        self.server = uvicorn.Server(config)
        running = asyncio.create_task(self.server._serve())
        while not self.server.started:
            await asyncio.sleep(0.01)
        try:
            yield f"127.0.0.1:{self.server.servers[0].sockets[0].getsockname()[1]}"
        finally:
            self.server.should_exit = True
            await running


@asynccontextmanager
async def balanced(gateway: GatewayFixture, folder: Path, kind: str, balance="", tls=None):
    backends = [Backend(gateway), Backend(gateway)]
    async with AsyncExitStack() as stack:
        addresses = [await stack.enter_async_context(each.serving()) for each in backends]
        url = stack.enter_context(load_balancer(kind, folder, addresses, balance, tls))
        trust = ssl.create_default_context(cafile=tls)
        trust.check_hostname = False
        client = httpx.AsyncClient(
            base_url=url, cookies={SESSION_COOKIE: gateway.cookie()}, timeout=60, verify=trust
        )
        yield await stack.enter_async_context(client), backends


async def shares(client: httpx.AsyncClient, backends: list[Backend]) -> list[int]:
    """How many of ten requests each server gets."""
    before = [each.seen["/v1/session"] for each in backends]
    for _ in range(10):
        assert (await client.get("/v1/session")).status_code == 200
    return [each.seen["/v1/session"] - n for each, n in zip(backends, before, strict=True)]


async def post(client: httpx.AsyncClient) -> int:
    """It has no body: HAProxy never repeats a request whose body came after its headers."""
    try:
        return (await client.post("/v1/session")).status_code
    except httpx.RemoteProtocolError:  # HAProxy closes a connection that was used before
        return 502


async def until_shares(client, backends, *wanted: list[int]) -> None:
    while await shares(client, backends) not in wanted:
        await asyncio.sleep(0.2)


@pytest.mark.parametrize("kind", ["haproxy", "nginx"])
async def test_round_robin_repeats_only_what_may_be_repeated(
    gateway: GatewayFixture,
    tmp_path: Path,
    certificate: Path,
    kind: str,
) -> None:
    async with balanced(gateway, tmp_path, kind, tls=certificate) as (client, backends):
        await until_shares(client, backends, [5, 5])
        backends[0].drops = True
        before = sum(each.seen["/v1/session"] for each in backends)
        posts = [await post(client) for _ in "ab"]
        assert sorted(posts) == [422, 502]
        assert sum(each.seen["/v1/session"] for each in backends) == before + 2
        assert (await shares(client, backends))[1] == 10


async def test_nginx_repeats_a_dropped_get(gateway: GatewayFixture, tmp_path: Path) -> None:
    async with balanced(gateway, tmp_path, "nginx") as (client, backends):
        backends[0].drops = True
        dropped, answered = await shares(client, backends)
        assert (dropped > 0, answered) == (True, 10)


@pytest.mark.parametrize(
    ("kind", "balance"),
    [
        ("haproxy", "balance source"),
        ("haproxy", "balance leastconn"),
        ("nginx", "hash $remote_addr consistent"),
        ("nginx", "least_conn"),
    ],
)
async def test_other_ways_to_balance(
    gateway: GatewayFixture, tmp_path: Path, kind: str, balance: str
) -> None:
    async with (
        balanced(gateway, tmp_path, kind, balance) as (client, backends),
        client.stream("GET", "/download"),
    ):
        busy = [each.seen["/download"] for each in backends]
        wanted = [10 * (1 - n if "least" in balance else n) for n in busy]
        await until_shares(client, backends, wanted)


@pytest.mark.parametrize("kind", ["haproxy", "nginx"])
async def test_drain_ends_streams_and_lets_downloads_finish(
    gateway: GatewayFixture, tmp_path: Path, kind: str
) -> None:
    async with balanced(gateway, tmp_path, kind) as (client, backends):
        url = f"{client.base_url}/v1/cameras/gate/live".replace("http", "ws", 1)
        cookie = {"Cookie": f"{SESSION_COOKIE}={gateway.cookie()}"}
        async with (
            connect(url, additional_headers=cookie, open_timeout=60) as live,
            client.stream("GET", "/events", headers=EVENTS) as events,
            client.stream("GET", "/download") as download,
        ):
            assert "mime" in json.loads(await live.recv())
            lines = events.aiter_lines()
            assert await anext(lines) == "first"
            for each in backends:
                each.drain.begin()
            assert [line async for line in lines] == []
            with pytest.raises(ConnectionClosed) as closed:  # noqa: PT012
                while True:
                    await live.recv()
            assert closed.value.rcvd.code == 1012
            free = next(each for each in backends if not each.seen["/download"])
            free.drain.resume()
            if kind == "haproxy":
                await until_shares(client, backends, [10 * (each is free) for each in backends])
            for each in backends:
                each.go_on.set()
            assert await download.aread() == b"first\nlast\n"
