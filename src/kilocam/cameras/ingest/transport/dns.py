"""Resolves host names of cameras, so that a name server that hangs delays only its own names.

The system's lookup blocks as long as its name servers do. So each name is looked up in a thread of
its own, and only once at a time. The thread pool of the event loop is not used: a few dead names
would fill it, delay all other work there, and delay the end of the process.
"""

import asyncio
import socket
import threading
from collections import deque
from collections.abc import Callable, Sequence
from contextlib import suppress

from kilocam.core.cache import Cache

NEW_NAME_TIMEOUT_S = 5.0
"""Timeout for a new name. Its lookup continues, and the next attempt uses the result."""
KNOWN_NAME_TIMEOUT_S = 1.0
"""Timeout for a known name. After it the last known address is used."""
MAX_LOOKUPS = 256
"""Maximum number of DNS lookups at the same time; further names wait."""
MAX_KNOWN_NAMES = 10_000
_NO_SUCH_NAME = (socket.EAI_NONAME, socket.EAI_NODATA)
"""The resolver's error codes that mean "this name does not exist". All others are problems of the
network or the name server."""

Address = tuple[int, tuple[str | int | bytes, ...]]
"""Address family, and the address for `connect`."""
Lookup = Callable[[str], Sequence[Address]]


def system_lookup(host: str, *, numeric: bool = False) -> list[Address]:
    """Look up `host` with the system's resolver. Blocks, unless `numeric` is set.

    Raises:
        socket.gaierror: the name cannot be resolved.
    """
    flags = socket.AI_NUMERICHOST if numeric else 0
    try:
        found = socket.getaddrinfo(host, None, type=socket.SOCK_STREAM, flags=flags)
    except UnicodeError:  # an empty label, or one of over 63 bytes
        raise socket.gaierror(socket.EAI_NONAME, "not a valid name") from None
    return [(family, target) for family, _, _, _, target in found]


class DnsResolver:
    """Resolves host names and remembers the last addresses.

    Args:
        lookup: resolves a name; runs in a thread.
        max_lookups: lookups at the same time.
        new_name_timeout_s: timeout for a new name.
        known_name_timeout_s: timeout for a known name.
    """

    def __init__(
        self,
        lookup: Lookup = system_lookup,
        *,
        max_lookups: int = MAX_LOOKUPS,
        new_name_timeout_s: float = NEW_NAME_TIMEOUT_S,
        known_name_timeout_s: float = KNOWN_NAME_TIMEOUT_S,
    ) -> None:
        self._lookup = lookup
        self._max_lookups = max_lookups
        self._new_name_timeout_s = new_name_timeout_s
        self._known_name_timeout_s = known_name_timeout_s
        self._known = Cache[str, Sequence[Address]](MAX_KNOWN_NAMES)
        self._pending: dict[str, asyncio.Future[Sequence[Address] | socket.gaierror]] = {}
        self._waiting: deque[str] = deque()
        self._threads = 0

    async def addresses(self, host: str) -> Sequence[Address]:
        """Resolve `host`; without an answer from the name server its last known address is used.

        Raises:
            socket.gaierror: the name does not exist, or there was no answer in time.
        """
        known = self._known.get(host)
        try:
            async with asyncio.timeout(
                self._known_name_timeout_s if known else self._new_name_timeout_s
            ):
                answer = await asyncio.shield(self._start_lookup(host))
        except TimeoutError:
            text = f"its name server did not answer within {self._new_name_timeout_s:g} s"
            answer = socket.gaierror(socket.EAI_AGAIN, text)
        if not isinstance(answer, socket.gaierror):
            return answer
        if known and answer.errno not in _NO_SUCH_NAME:
            return known
        self._known.drop(host)
        raise answer

    def _start_lookup(self, host: str) -> asyncio.Future[Sequence[Address] | socket.gaierror]:
        pending = self._pending.get(host)
        if pending is None:
            pending = self._pending[host] = asyncio.get_running_loop().create_future()
            self._waiting.append(host)
            self._start_next()
        return pending

    def _start_next(self) -> None:
        while self._waiting and self._threads < self._max_lookups:
            self._threads += 1
            host = self._waiting.popleft()
            loop = asyncio.get_running_loop()
            thread = threading.Thread(
                target=self._work, args=(loop, host), name=f"name {host}", daemon=True
            )
            try:
                thread.start()
            except RuntimeError:  # the system allows no more threads
                failure = socket.gaierror(socket.EAI_AGAIN, "no thread could be started")
                loop.call_soon(self._finish_lookup, host, failure)

    def _work(self, loop: asyncio.AbstractEventLoop, host: str) -> None:
        answer: Sequence[Address] | socket.gaierror
        try:
            answer = self._lookup(host)
        except socket.gaierror as error:
            answer = error
        except OSError as error:
            answer = socket.gaierror(socket.EAI_AGAIN, str(error))
        with suppress(RuntimeError):  # the loop was closed meanwhile
            loop.call_soon_threadsafe(self._finish_lookup, host, answer)

    def _finish_lookup(self, host: str, answer: Sequence[Address] | socket.gaierror) -> None:
        self._threads -= 1
        if not isinstance(answer, socket.gaierror):
            self._known.put(host, answer)
        self._pending.pop(host).set_result(answer)
        self._start_next()
