"""Reads a stream in order and without end, from a position that the caller saves."""

import logging
from collections.abc import AsyncGenerator, Iterator
from contextlib import aclosing
from dataclasses import dataclass
from enum import Enum

from nats.aio.msg import Msg
from nats.js.api import AckPolicy, ConsumerConfig, DeliverPolicy
from nats.js.errors import NotFoundError
from nats.js.manager import JetStreamManager

from kilocam.core import RetryDelay, StreamPosition
from kilocam.core.bus.connection import BusConnection, BusSession, map_nats_errors
from kilocam.core.bus.dead_letters import DeadLetterQueue
from kilocam.core.bus.errors import BusUnavailable, UnreadableMessage
from kilocam.core.bus.message_codec import SCHEMA_HEADER, MessageCodec
from kilocam.core.bus.pull_consumer import (
    RETRY_S,
    pull_messages,
    read_sessions,
    to_microseconds,
)

_UNREAD_S = 5.0
_SHORT_REPLY_TOKENS = 9
_FORGOTTEN_AFTER_S = 30.0
"""The server deletes a consumer that has had no pull request for this long."""

_log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True, kw_only=True)
class DeliveredMessage:
    """One value from a stream."""

    value: object
    subject: str
    position: StreamPosition
    published_us: int
    pending: int
    """Number of messages of the subject that wait to be read after this one."""


@dataclass(frozen=True, slots=True)
class RawMessage:
    """One message before decoding; `msg` is None if no message is waiting."""

    msg: Msg | None
    position: StreamPosition
    published_us: int
    pending: int
    fresh: bool
    """True for the first item after each connection or reconnection."""


class StartFrom(Enum):
    """Where a consumer without a position begins."""

    OLDEST = "oldest"
    NEW = "new"
    LAST_OF_EACH = "last of each subject"


class OrderedConsumer:
    """Reads the messages of one subject in order."""

    def __init__(
        self,
        connection: BusConnection,
        stream: str,
        subject: str,
        *,
        after: StreamPosition | None,
        first: StartFrom = StartFrom.OLDEST,
    ) -> None:
        self._connection = connection
        self._stream = stream
        self._subject = subject
        self._after = after
        self._first = first

    def messages(self) -> AsyncGenerator[RawMessage]:
        """Yield the subject's messages without end.

        If nothing waits after a connection is made, one item without a `msg` says so.
        """
        return read_sessions(self._connection, self._subject, self._one_session)

    async def _one_session(self, session: BusSession) -> AsyncGenerator[RawMessage]:
        target = self._connection.target
        config, start = await self._consumer(session)
        with map_nats_errors(target.redacted_url):
            info = await JetStreamManager(session.client).add_consumer(self._stream, config)
        waiting = info.num_pending or 0
        if waiting == 0:
            self._after = start
            yield RawMessage(None, start, 0, 0, fresh=True)
        count = 0
        async with aclosing(pull_messages(session, target, self._stream, info.name)) as msgs:
            async for msg in msgs:
                count += 1
                sequence, number, published_ns, pending = _metadata(msg)
                if number != count:
                    raise BusUnavailable(f"a message of {self._subject} was lost on the way")
                self._after = StreamPosition(start.epoch, sequence)
                is_fresh = count == 1 and waiting > 0
                yield RawMessage(msg, self._after, published_ns // 1000, pending, is_fresh)

    async def _consumer(self, session: BusSession) -> tuple[ConsumerConfig, StreamPosition]:
        with map_nats_errors(self._connection.target.redacted_url):
            info = await JetStreamManager(session.client).stream_info(self._stream)
        epoch = to_microseconds(info.created) if info.created else 0
        newest = StreamPosition(epoch, info.state.last_seq)
        after = self._after or (newest if self._first is StartFrom.NEW else None)
        if after and (after.epoch != epoch or after.sequence > info.state.last_seq):
            if self._connection.new_streams.get(self._stream) != epoch:
                self._connection.new_streams[self._stream] = epoch
                _log.info(
                    "stream %s is new, as after a change of bus.url: reading it from its start",
                    self._stream,
                )
            after = None
        config = ConsumerConfig(
            deliver_policy=DeliverPolicy.BY_START_SEQUENCE if after else self._first_policy(),
            opt_start_seq=after.sequence + 1 if after else None,
            ack_policy=AckPolicy.NONE,
            filter_subject=self._subject,
            inactive_threshold=_FORGOTTEN_AFTER_S,
            mem_storage=True,
            num_replicas=1,
            max_deliver=1,
        )
        return config, after or StreamPosition(epoch, 0)

    def _first_policy(self) -> DeliverPolicy:
        last_only = self._first is StartFrom.LAST_OF_EACH
        return DeliverPolicy.LAST_PER_SUBJECT if last_only else DeliverPolicy.ALL


def _metadata(msg: Msg) -> Iterator[int]:
    """Parse a message's stream sequence, consumer sequence, time in ns and number pending.

    They stand in the reply subject, in one of two forms (ADR-15). `Msg.metadata` is much slower.
    """
    tokens = msg.reply.split(".")
    first = 5 if len(tokens) == _SHORT_REPLY_TOKENS else 7
    return map(int, tokens[first : first + 4])


@dataclass(frozen=True, slots=True)
class StreamBacklog:
    """The unread messages of a subject."""

    since_us: int
    """When the oldest unread message was published."""
    upto: StreamPosition
    """Position of the newest unread message."""


async def read_backlog(
    connection: BusConnection, stream: str, subject: str, after: StreamPosition | None
) -> StreamBacklog | None:
    """The messages of a subject after a position; None if there are none.

    Raises:
        BusUnavailable: the server cannot be reached.
    """
    session = await connection.wait(_UNREAD_S)
    manager = JetStreamManager(session.client)
    with map_nats_errors(connection.target.redacted_url):
        info = await manager.stream_info(stream)
        epoch = to_microseconds(info.created) if info.created else 0
        begin = after.sequence + 1 if after is not None and after.epoch == epoch else 1
        try:
            oldest = await manager.get_msg(stream, seq=begin, subject=subject, next=True)
            newest = await manager.get_last_msg(stream, subject)
        except NotFoundError:
            return None
    if oldest.time is None or newest.seq is None:
        return None
    return StreamBacklog(to_microseconds(oldest.time), StreamPosition(epoch, newest.seq))


async def read_values(
    reader: OrderedConsumer, codec: MessageCodec, dead: DeadLetterQueue, stream: str
) -> AsyncGenerator[DeliveredMessage]:
    """Yield decoded values; unreadable messages become dead letters."""
    async with aclosing(reader.messages()) as messages:
        async for raw in messages:
            if raw.msg is None:
                continue
            headers = raw.msg.headers or {}
            try:
                value = codec.decode(headers.get(SCHEMA_HEADER), raw.msg.data)
            except UnreadableMessage as error:
                await _add_dead_letter(dead, f"{stream}:{raw.position}", raw.msg, str(error))
                continue
            yield DeliveredMessage(
                value=value,
                subject=raw.msg.subject,
                position=raw.position,
                published_us=raw.published_us,
                pending=raw.pending,
            )


async def _add_dead_letter(dead: DeadLetterQueue, origin: str, msg: Msg, reason: str) -> None:
    retry = RetryDelay(_log, "storing a dead letter", first_s=RETRY_S, longest_s=RETRY_S)
    while True:
        try:
            await dead.add(
                origin=origin,
                subject=msg.subject,
                headers=msg.headers or {},
                body=msg.data,
                reason=reason,
            )
        except BusUnavailable as error:
            await retry.wait(error)
        else:
            return
