"""The other API servers of the installation. On a single machine there are none."""

import json
import logging
import zlib
from collections.abc import Awaitable, Callable
from typing import Any

from pydantic import TypeAdapter

from kilocam.core import RetryDelay
from kilocam.core.bus import PeerGroup

_log = logging.getLogger(__name__)


class ApiPeers:
    """Topics on which API servers talk; without a `group`, nothing is sent."""

    def __init__(self, group: PeerGroup | None = None) -> None:
        self.group = group
        self._reloads: list[Callable[[], Awaitable[None]]] = []

    def topic[T](
        self, name: str, kind: type[T], apply: Callable[[T], Awaitable[bool | None]]
    ) -> PeerTopic[T]:
        """A topic; `apply` gets the messages of other servers, and may answer with true."""
        return PeerTopic(self.group, name, kind, apply)

    def after_missed_change(self, reload: Callable[[], Awaitable[None]]) -> None:
        """Call `reload` whenever a change of another server may have been missed."""
        self._reloads.append(reload)

    async def run(self) -> None:
        """Catch up after missed changes, until cancelled."""
        retry = RetryDelay(_log, "catching up with other API servers", first_s=1, longest_s=5)
        if self.group is not None:
            await retry.repeat(self._catch_up, every_s=1)

    async def _catch_up(self) -> None:
        assert self.group is not None
        await self.group.missed.wait()
        self.group.missed.clear()
        try:
            for reload in self._reloads:
                await reload()
        except Exception:
            self.group.missed.set()
            raise


class PeerTopic[T]:
    """Messages of one type, as compressed JSON. See `PeerGroup` for the ways to send them."""

    def __init__(
        self,
        group: PeerGroup | None,
        name: str,
        kind: type[T],
        apply: Callable[[T], Awaitable[bool | None]],
    ) -> None:
        self._group, self._name, self._apply = group, name, apply
        if group is not None:
            self._type: TypeAdapter[Any] = TypeAdapter(kind)  # `Any`: it has been checked
            group.handle(name, self._receive)

    async def send(self, value: T) -> None:
        """Send a message that may be lost."""
        if self._group is not None:
            await self._group.send(self._name, self._encode(value))

    async def announce(self, value: T) -> None:
        """Report a change, and wait until the others have applied it."""
        if self._group is not None:
            await self._group.announce(self._name, self._encode(value))

    async def ask(self, value: T) -> bool:
        """Wait for the others; whether one of them answered with true."""
        if self._group is None:
            return False
        return bool(await self._group.ask(self._name, self._encode(value)))

    def _encode(self, value: T) -> bytes:
        # Not pydantic's JSON, which refuses half surrogates; clients can send those.
        return zlib.compress(json.dumps(self._type.dump_python(value), default=str).encode(), 1)

    async def _receive(self, body: bytes) -> bytes:
        value = self._type.validate_python(json.loads(zlib.decompress(body)))
        return b"yes" if await self._apply(value) else b""
