"""A company's proxy on the loopback: it wants a login, and passes `CONNECT` on."""

import asyncio
import base64
from contextlib import asynccontextmanager, suppress

from tests.fakes.listening import listening

LOGIN = "OFFICE\\anna:p@ss/w#rd"


async def relay(reader, writer, port):
    """Join a connection to a port of the loopback."""

    async def copy(source, target):
        with suppress(OSError):
            while data := await source.read(1 << 16):
                target.write(data)
                await target.drain()
        target.close()

    far_reader, far_writer = await asyncio.open_connection("127.0.0.1", port)
    try:
        await asyncio.gather(copy(reader, far_writer), copy(far_reader, writer))
    finally:
        far_writer.transport.abort()


@asynccontextmanager
async def http_proxy():
    """Gives its address without the login, and the list of the targets that it has joined."""
    targets = []

    async def serve(reader, writer):
        head = await reader.readuntil(b"\r\n\r\n")
        if base64.b64encode(LOGIN.encode()) not in head:
            writer.write(b"HTTP/1.1 407 Proxy Authentication Required\r\nContent-Length: 0\r\n\r\n")
            await writer.drain()
            return
        targets.append(target := head.split()[1].decode())
        writer.write(b"HTTP/1.1 200 OK\r\n\r\n")
        await relay(reader, writer, int(target.rpartition(":")[2]))

    async with listening(serve) as port:
        yield f"127.0.0.1:{port}", targets
