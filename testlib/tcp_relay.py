"""A poor link in user space: a TCP relay that is slow, stalls, breaks off and counts.

with link(port) as it:
    ... it.port ...
    it.down = True          # nobody gets through, connections break off
    it.bytes_per_s = 32_000
    it.stalled = True       # all is kept and nothing moves
    it.passed               # (second, bytes) that went up
"""

import asyncio
import threading
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager, suppress

from kilocam.core.network.stream_server import StreamServer

_PIECE = 2048


class TcpRelay:
    """The relay; its attributes may be set from any thread at any time."""

    def __init__(self, port: int) -> None:
        self.port = 0
        self.down = False
        self.stalled = False
        self.bytes_per_s = 0
        """Upwards; 0: as fast as it goes."""
        self.passed: Counter[int] = Counter()
        """Bytes that went up, by seconds of the loop's clock."""
        self._to = port
        self._free_s = 0.0

    async def run(self, ready: threading.Event, ended: asyncio.Event) -> None:
        """Relay until `ended`."""
        server = StreamServer(self._accept)
        self.port = await server.listen("127.0.0.1")
        ready.set()
        try:
            await ended.wait()
        finally:
            await server.close()

    async def _accept(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        if self.down:
            writer.transport.abort()
            return
        try:
            onwards = await asyncio.open_connection("127.0.0.1", self._to)
        except ConnectionError:
            writer.transport.abort()
            return
        ways = [
            asyncio.create_task(self._relay(reader, onwards[1], up=True)),
            asyncio.create_task(self._relay(onwards[0], writer, up=False)),
            asyncio.create_task(self._watch()),
        ]
        try:
            await asyncio.wait(ways, return_when=asyncio.FIRST_COMPLETED)
        finally:
            for way in ways:
                way.cancel()
            for each in (writer, onwards[1]):
                each.transport.abort()
            await asyncio.gather(*ways, return_exceptions=True)

    async def _watch(self) -> None:
        while not self.down:
            await asyncio.sleep(0.05)

    async def _relay(
        self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, *, up: bool
    ) -> None:
        with suppress(ConnectionError):
            while data := await reader.read(_PIECE):
                while self.stalled:
                    await asyncio.sleep(0.05)
                if up:
                    await self._pace(len(data))
                writer.write(data)
                await writer.drain()

    async def _pace(self, size: int) -> None:
        loop = asyncio.get_running_loop()
        if self.bytes_per_s:
            self._free_s = max(self._free_s, loop.time()) + size / self.bytes_per_s
            await asyncio.sleep(self._free_s - loop.time())
        self.passed[int(loop.time())] += size


@contextmanager
def tcp_relay(port: int) -> Iterator[TcpRelay]:
    """A relay to a port of this machine, in a thread of its own."""
    it, ready = TcpRelay(port), threading.Event()
    loop = asyncio.new_event_loop()
    ended = asyncio.Event()

    async def run() -> None:
        await it.run(ready, ended)
        left = asyncio.all_tasks() - {asyncio.current_task()}  # connections that are still open
        for task in left:
            task.cancel()
        await asyncio.gather(*left, return_exceptions=True)
        await asyncio.sleep(0)  # transports close in the loop's next turn

    thread = threading.Thread(target=lambda: loop.run_until_complete(run()))
    thread.start()
    ready.wait()
    try:
        yield it
    finally:
        loop.call_soon_threadsafe(ended.set)
        thread.join()
        loop.close()
