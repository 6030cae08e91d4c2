"""Processes of a group tell each other things."""

import asyncio
from contextlib import asynccontextmanager

import pytest
from testlib.clock import FakeClock
from testlib.nats import Server
from tests.integration.core.bus.conftest import connected, until

pytestmark = pytest.mark.asyncio


@pytest.fixture(autouse=True)
def patient(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("kilocam.core.bus.peers._ANSWER_S", 60)


@asynccontextmanager
async def member(server: Server, state: bytes, clock=None):
    async with connected(server.target) as bus:
        group = bus.peers("test", clock or FakeClock())
        group.state = state
        running = asyncio.create_task(group.run())
        try:
            await group.joined.wait()
            yield bus, group, running
        finally:
            running.cancel()
            await asyncio.wait([running])


async def test_others_answer_and_leave(server: Server) -> None:
    async def shout(body: bytes) -> bytes:
        return body.upper()

    async with member(server, b"a") as (_, first, _), member(server, b"b") as (_, second, running):
        second.handle("shout", shout)
        await until(lambda: list(first.others().values()) == [b"b"])
        assert await first.ask("shout", b"hello") == [b"HELLO"]
        assert await first.ask("of-a-later-release", b"") == []
        running.cancel()
        await second.leave()
        await until(lambda: not first.others())


async def test_silent_process_is_forgotten(server: Server) -> None:
    clock = FakeClock()
    async with member(server, b"a", clock) as (_, first, _):
        async with member(server, b"b"):
            await until(lambda: bool(first.others()))
        while first.others():
            clock.advance(10_000_000)
            await asyncio.sleep(0)


async def test_lost_change_is_noticed(server: Server, monkeypatch: pytest.MonkeyPatch) -> None:
    async def lose(*_: object) -> bool:
        return False

    async with member(server, b"a") as (_, first, _), member(server, b"b") as (_, second, _):
        await until(lambda: bool(first.others() and second.others()))
        second.missed.clear()
        await first.announce("change", b"")
        await first.ask("anything", b"")
        assert not second.missed.is_set()
        with monkeypatch.context() as patch:
            patch.setattr(first, "_publish", lose)
            await first.announce("change", b"")
        await second.missed.wait()
