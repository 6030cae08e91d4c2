"""Host names: a lookup that hangs delays no other one."""

import asyncio
import socket
import threading
from collections import Counter
from collections.abc import Iterator, Sequence

import pytest

from kilocam.cameras.ingest.transport.dns import Address, DnsResolver, system_lookup

HERE: Sequence[Address] = [(socket.AF_INET, ("127.0.0.1", 0))]


class FakeNameServers:
    """Name servers that answer names with `dead` only when the test says so."""

    def __init__(self) -> None:
        self.back = threading.Event()
        self.failure: socket.gaierror | None = None
        self.hangs = False
        self.asked: Counter[str] = Counter()

    def __call__(self, host: str) -> Sequence[Address]:
        self.asked[host] += 1
        if self.hangs or host.startswith("dead"):
            self.back.wait(20)
        if self.failure is not None:
            raise self.failure
        return HERE


@pytest.fixture
def servers() -> Iterator[FakeNameServers]:
    servers = FakeNameServers()
    yield servers
    servers.back.set()
    for thread in threading.enumerate():
        if thread.name.startswith("name "):
            thread.join(5)


@pytest.mark.asyncio
async def test_hanging_lookups_do_not_delay_others(servers: FakeNameServers) -> None:
    names = DnsResolver(servers)
    async with asyncio.TaskGroup() as group:
        dead = [group.create_task(names.addresses(f"dead-{n}")) for n in range(100)]
        await asyncio.sleep(0.05)
        assert await names.addresses("live") == HERE
        assert not any(task.done() for task in dead)
        servers.back.set()
    assert all(task.result() == HERE for task in dead)


@pytest.mark.asyncio
async def test_name_is_looked_up_once_at_a_time(servers: FakeNameServers) -> None:
    names = DnsResolver(servers, new_name_timeout_s=0.05)
    for _ in range(3):
        asked = [names.addresses("dead-nvr") for _ in range(50)]
        for outcome in await asyncio.gather(*asked, return_exceptions=True):
            assert isinstance(outcome, socket.gaierror)
            assert "answer" in str(outcome.strerror)
    assert servers.asked == {"dead-nvr": 1}
    servers.back.set()
    async with asyncio.timeout(5):
        while not await asyncio.gather(names.addresses("dead-nvr"), return_exceptions=True):
            await asyncio.sleep(0.01)


@pytest.mark.asyncio
async def test_known_address_is_used_without_name_server(servers: FakeNameServers) -> None:
    names = DnsResolver(servers, known_name_timeout_s=0.05)
    assert await names.addresses("camera") == HERE
    servers.failure = socket.gaierror(socket.EAI_AGAIN, "temporary failure")
    assert await names.addresses("camera") == HERE
    servers.hangs = True
    assert await names.addresses("camera") == HERE
    assert servers.asked == {"camera": 3}


@pytest.mark.parametrize("code", [socket.EAI_FAIL, socket.EAI_SYSTEM, socket.EAI_MEMORY])
@pytest.mark.asyncio
async def test_known_address_is_used_after_a_temporary_error(
    servers: FakeNameServers, code: int
) -> None:
    names = DnsResolver(servers)
    await names.addresses("camera")
    servers.failure = socket.gaierror(code, "so")
    assert await names.addresses("camera") == HERE


@pytest.mark.parametrize("gone", [socket.EAI_NONAME, socket.EAI_NODATA])
@pytest.mark.asyncio
async def test_deleted_name_is_forgotten(servers: FakeNameServers, gone: int) -> None:
    names = DnsResolver(servers)
    await names.addresses("camera")
    for code in (gone, socket.EAI_AGAIN):
        servers.failure = socket.gaierror(code, "so")
        with pytest.raises(socket.gaierror):
            await names.addresses("camera")


@pytest.mark.asyncio
async def test_lookups_above_the_limit_wait(
    servers: FakeNameServers,
) -> None:
    names = DnsResolver(servers, max_lookups=2, new_name_timeout_s=0.05)
    for name in ("dead-1", "dead-2", "live"):
        with pytest.raises(socket.gaierror, match="answer"):
            await names.addresses(name)
    assert "live" not in servers.asked
    servers.back.set()
    async with asyncio.timeout(5):
        while servers.asked != {"dead-1": 1, "dead-2": 1, "live": 1}:
            await asyncio.sleep(0.01)
    assert await names.addresses("live") == HERE


@pytest.mark.asyncio
async def test_cancelled_caller_does_not_cancel_the_lookup(servers: FakeNameServers) -> None:
    names = DnsResolver(servers)
    gone, stays = (asyncio.create_task(names.addresses("dead")) for _ in range(2))
    await asyncio.sleep(0.01)
    gone.cancel()
    await asyncio.sleep(0.01)
    servers.back.set()
    assert await stays == HERE
    assert gone.cancelled()


@pytest.mark.parametrize("host", ["a..b", "x" * 64 + ".example", "\N{SNOWMAN}" * 80])
def test_invalid_name_is_unknown(host: str) -> None:
    for numeric in (False, True):
        with pytest.raises(socket.gaierror):
            system_lookup(host, numeric=numeric)


def test_ip_address_needs_no_lookup() -> None:
    assert system_lookup("127.0.0.1", numeric=True) == [(socket.AF_INET, ("127.0.0.1", 0))]
    with pytest.raises(socket.gaierror):
        system_lookup("localhost", numeric=True)
