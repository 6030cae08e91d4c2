"""The event loop of all roles."""

import asyncio
import socket
from contextlib import suppress
from functools import partial
from ipaddress import ip_address
from typing import Any

import uvloop

from kilocam.core.background import share_calls, start_in_thread


class RoleLoop(uvloop.Loop):
    """Looks up each host name of an HTTP client in a thread of its own, and once at a time.

    libuv runs two lookups at once. Two webhooks whose name servers hang would hold up all other
    receivers, and new connections to the database.
    """

    def __init__(self) -> None:
        super().__init__()
        self._look_up = share_calls(_look_up)

    async def getaddrinfo(
        self, host: str | bytes | None, port: str | bytes | int | None, **options: int
    ) -> Any:  # `Any`: addresses differ by family
        """As that of asyncio."""
        if not host or _is_address(host):
            return await super().getaddrinfo(host, port, **options)
        return await self._look_up(host, port, tuple(options.items()))


async def _look_up(
    host: str | bytes, port: str | bytes | int | None, options: tuple[tuple[str, int], ...]
) -> Any:
    work = partial(socket.getaddrinfo, host, port, **dict(options))
    return await asyncio.wrap_future(start_in_thread(work, "name lookup"))


def _is_address(host: str | bytes) -> bool:
    with suppress(ValueError):
        return isinstance(host, str) and ip_address(host) is not None
    return False
