"""Host names whose lookup hangs hold up no other."""

import asyncio
import socket
import threading

import anyio

from kilocam.run.supervisor.event_loop import RoleLoop


def test_hanging_names_take_one_thread_each_and_delay_no_other(monkeypatch):
    asked, end = [], threading.Event()
    found = [(socket.AF_INET, socket.SOCK_STREAM, 6, "", ("127.0.0.1", 80))]

    def look_up(host, _port, **_options):
        asked.append(host)
        if host != b"good.invalid":
            end.wait()
        return found

    async def run():
        names = [f"dead-{number}.invalid" for number in range(50)]
        dead = asyncio.gather(*(anyio.getaddrinfo(each, 80) for each in names * 2))
        async with asyncio.timeout(40):
            while len(asked) < len(names):
                await asyncio.sleep(0.01)
            assert await anyio.getaddrinfo("good.invalid", 80) == found
            assert await asyncio.get_running_loop().getaddrinfo("127.0.0.1", 80)
        end.set()
        await dead

    monkeypatch.setattr(socket, "getaddrinfo", look_up)
    try:
        with asyncio.Runner(loop_factory=RoleLoop) as runner:
            runner.run(run())
    finally:
        end.set()
    assert len(asked) == 51
