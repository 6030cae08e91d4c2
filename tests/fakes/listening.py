"""A server on a free port, for the length of a block."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from kilocam.core.network.stream_server import Serve, StreamServer


@asynccontextmanager
async def listening(serve: Serve, host="127.0.0.1", port=0, **options) -> AsyncIterator[int]:
    """Gives the port. No connection outlives the block."""
    server = StreamServer(serve)
    try:
        yield await server.listen(host, port, **options)
    finally:
        await server.close()
