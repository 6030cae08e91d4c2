"""Key-value buckets with compare-and-set, and watching across reconnections."""

import logging
from collections.abc import AsyncGenerator
from contextlib import aclosing
from dataclasses import dataclass, field

from nats.aio.msg import Msg
from nats.js.api import RawStreamMsg
from nats.js.errors import NotFoundError
from nats.js.manager import JetStreamManager

from kilocam.core.bus.connection import BusConnection, map_nats_errors
from kilocam.core.bus.errors import RevisionConflict, UnreadableMessage
from kilocam.core.bus.message_codec import from_json, to_json
from kilocam.core.bus.ordered_consumer import OrderedConsumer, RawMessage, StartFrom
from kilocam.core.bus.publisher import EXPECTED_REVISION_HEADER, Publisher

_OPERATION = "KV-Operation"

_log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class KeyValueEntry[T]:
    """A key's value and its revision."""

    value: T
    revision: int


@dataclass(frozen=True, slots=True)
class KeyValueChange[T]:
    """A key has a new value, or was deleted (None)."""

    key: str
    value: T | None
    revision: int
    at_us: int = field(default=0, compare=False)
    """When it was stored, by the clock of the server."""


@dataclass(frozen=True, slots=True)
class KeyValueSynced:
    """Marker in a watch: all values that existed when it began have been delivered."""

    anew: bool
    """The bucket was created again, so earlier values are invalid."""


class KeyValueStore[T]:
    """A bucket with values of one type. Keys are parts of `A-Z a-z 0-9 - _ = /` joined by dots."""

    def __init__(
        self, connection: BusConnection, publisher: Publisher, name: str, kind: type[T]
    ) -> None:
        self._connection = connection
        self._publisher = publisher
        self._stream = f"KV_{name}"
        self._prefix = f"$KV.{name}."
        self._kind = kind

    async def get(self, key: str) -> KeyValueEntry[T] | None:
        """The current value, or None.

        Raises:
            BusUnavailable: the server cannot be reached.
            UnreadableMessage: the value has another type.
        """
        raw = await self._raw(key)
        if raw is None or (raw.headers or {}).get(_OPERATION):
            return None
        return KeyValueEntry(from_json(self._kind, raw.data or b""), raw.seq or 0)

    async def _raw(self, key: str) -> RawStreamMsg | None:
        manager = JetStreamManager(self._connection.session().client)
        with map_nats_errors(self._connection.target.redacted_url):
            try:
                # Not `direct`: a replica may answer with an old value, and leases need the latest.
                return await manager.get_msg(self._stream, subject=self._prefix + key)
            except NotFoundError:
                return None

    async def put(self, key: str, value: T) -> int:
        """Set a value unconditionally; returns the revision."""
        return await self._publisher.publish(self._prefix + key, {}, to_json(self._kind, value))

    async def create(self, key: str, value: T) -> int:
        """Set a value if the key has none; otherwise raise `RevisionConflict`."""
        try:
            return await self.update(key, value, 0)
        except RevisionConflict:
            raw = await self._raw(key)
            if raw is None or not (raw.headers or {}).get(_OPERATION):
                raise
            return await self.update(key, value, raw.seq or 0)

    async def update(self, key: str, value: T, revision: int) -> int:
        """Set a value if the key still has this revision; otherwise raise `RevisionConflict`."""
        return await self._publisher.publish(
            self._prefix + key,
            {EXPECTED_REVISION_HEADER: str(revision)},
            to_json(self._kind, value),
        )

    async def delete(self, key: str, revision: int | None = None) -> None:
        """Delete a key; with `revision` only if the key still has it."""
        headers = {_OPERATION: "DEL"}
        if revision is not None:
            headers[EXPECTED_REVISION_HEADER] = str(revision)
        await self._publisher.publish(self._prefix + key, headers, b"")

    async def watch(self, keys: str = ">") -> AsyncGenerator[KeyValueChange[T] | KeyValueSynced]:
        """Yield all values, `KeyValueSynced`, then each change.

        Starts again after a reconnection.
        """
        reader = OrderedConsumer(
            self._connection,
            self._stream,
            self._prefix + keys,
            after=None,
            first=StartFrom.LAST_OF_EACH,
        )
        epoch: int | None = None
        anew = synced = False
        async with aclosing(reader.messages()) as messages:
            async for raw in messages:
                if raw.fresh:
                    anew, synced = epoch not in (None, raw.position.epoch), False
                    epoch = raw.position.epoch
                if raw.msg and (change := self._change(raw.msg, raw)):
                    yield change
                if raw.pending == 0 and not synced:
                    synced = True
                    yield KeyValueSynced(anew)

    def _change(self, msg: Msg, raw: RawMessage) -> KeyValueChange[T] | None:
        key, revision = msg.subject.removeprefix(self._prefix), raw.position.sequence
        if (msg.headers or {}).get(_OPERATION):
            return KeyValueChange(key, None, revision)
        try:
            return KeyValueChange(key, from_json(self._kind, msg.data), revision, raw.published_us)
        except UnreadableMessage as error:
            _log.warning("value of %s is unreadable: %s", msg.subject, error)
            return None
