"""The client of the message queue; a process has one."""

import asyncio
import json
import logging
from collections.abc import AsyncGenerator, Callable, Iterable
from contextlib import suppress
from functools import partial

import nats.errors

from kilocam.core import PARTITIONS, Clock, StreamPosition, SystemClock
from kilocam.core.bus.broadcast import Broadcast, watch_subject
from kilocam.core.bus.connection import BusConnection, BusSession, BusTarget, map_nats_errors
from kilocam.core.bus.dead_letters import DeadLetterQueue
from kilocam.core.bus.errors import BusBusy, BusError, BusUnavailable
from kilocam.core.bus.jetstream_config import (
    DEAD_LETTERS_STREAM,
    STREAMS,
    WINDOWS_STREAM,
    StreamSpec,
    add_replicas,
    ensure_stream,
    is_in_cluster,
    key_value_stream,
)
from kilocam.core.bus.key_value import KeyValueStore
from kilocam.core.bus.lease_table import LeaseValue
from kilocam.core.bus.leases import LeaseSet
from kilocam.core.bus.message_codec import SCHEMA_HEADER, MessageCodec, Schema
from kilocam.core.bus.message_erasure import erase_stored_messages, purge_old_messages
from kilocam.core.bus.ordered_consumer import (
    DeliveredMessage,
    OrderedConsumer,
    StartFrom,
    StreamBacklog,
    read_backlog,
    read_values,
)
from kilocam.core.bus.partition_division import DIVIDE_ABOVE
from kilocam.core.bus.peers import PeerGroup
from kilocam.core.bus.publisher import EXPECTED_ID_HEADER, ID_HEADER, Publisher
from kilocam.core.failures import task_failure
from kilocam.core.metrics import Metrics
from kilocam.core.tasks import supervise

_BUSY_S = 0.05
_CHECK_SUBJECT = "gops.probe"
"""Subject of the test messages that show whether the server can store. They go to the stream of
windows, and no consumer reads them."""
_MAX_UNACKNOWLEDGED = 512
"""The most messages that may wait for the server's acknowledgement."""
_ACK_S = 5.0
"""A message fails if the server has not acknowledged it in this time."""
_CHECK_EVERY_S = 10.0
"""Interval of the test messages to an external server."""
_ASK_SYNC_S = 1.0
"""The wait for the server's configuration; most logins get no answer at all."""

_log = logging.getLogger(__name__)


class Bus:
    """Client for streams, key-value buckets and leases. Use it as an async context.

    Entering returns at once. The connection is made in the background, and renewed after failures.
    """

    def __init__(
        self,
        target: BusTarget,
        schemas: Iterable[Schema],
        *,
        name: str,
        window: int = _MAX_UNACKNOWLEDGED,
        ack_s: float = _ACK_S,
        check_every_s: float = _CHECK_EVERY_S,
    ) -> None:
        self._codec = MessageCodec(schemas)
        self._connection = BusConnection(target, name, self._prepare)
        self._publisher = Publisher(self._connection, window=window, ack_s=ack_s)
        self._buckets: dict[str, StreamSpec] = {}
        self._sync = ""
        self._check_every_s = check_every_s
        self.restart_count = 0
        """Restarts of the client's tasks after unexpected errors."""
        self._running: asyncio.Task[None] | None = None
        self.dead_letters = DeadLetterQueue(self._connection, self._publisher)

    # Life

    async def __aenter__(self) -> Bus:
        self._running = asyncio.create_task(self._run(), name="bus")
        return self

    async def __aexit__(self, *_: object) -> None:
        if self._running is not None:
            self._running.cancel()
            await asyncio.wait([self._running])

    def _count_restart(self) -> None:
        self.restart_count += 1

    async def _run(self) -> None:
        run = partial(supervise, is_endless=True, on_restart=self._count_restart)
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(run("connecting to the bus", self._connection.run))
            tasks.create_task(run("publishing on the bus", self._publisher.run))
            if not self._connection.target.ours:
                tasks.create_task(run("checking the bus", self._check_storing))
                tasks.create_task(run("replicating streams", self._replicate_streams))

    async def _check_storing(self) -> None:
        """Store a test message regularly, so that `problem` is right in processes that only read.

        Only for an external server: the supervisor checks the embedded one.
        """
        while True:
            with suppress(BusError):
                await self._publisher.publish(_CHECK_SUBJECT, {}, b"")
            await asyncio.sleep(self._check_every_s)

    async def _replicate_streams(self) -> None:
        """In a cluster, give replicas to streams that were made while it had fewer servers."""
        server, reported = self._connection.target.redacted_url, ""
        while True:
            with suppress(BusError):
                session, refusal = await self._connection.wait(None), ""
                if is_in_cluster(session.client):
                    with map_nats_errors(server):
                        for spec in (*STREAMS, *self._buckets.values()):
                            refusal = await add_replicas(session.client, spec.name) or refusal
                if refusal and refusal != reported:
                    _log.warning(
                        "the bus %s keeps messages on one server only (%s): run three servers "
                        "with JetStream and enough space in its cluster",
                        server,
                        refusal,
                    )
                reported = refusal
                task_failure("replicating the queue").update(
                    refusal and f"{refusal}: run three servers with JetStream and enough space"
                )
            await asyncio.sleep(6 * self._check_every_s)

    async def _prepare(self, session: BusSession) -> None:
        target = self._connection.target
        for spec in (*STREAMS, *self._buckets.values()):
            await ensure_stream(session.client, spec, ours=target.ours, server=target.redacted_url)
        await self._ask_sync(session)
        await self._publisher.attach(session)

    async def _ask_sync(self, session: BusSession) -> None:
        """Find out whether the server writes a message to disk before it acknowledges it.

        Only a login of the server's system account gets an answer.
        """
        try:
            msg = await session.client.request(
                "$SYS.REQ.SERVER.PING.JSZ", b'{"config":true}', timeout=_ASK_SYNC_S
            )
            config = json.loads(msg.data)["data"]["config"]
            found = "always" if config.get("sync_always") is True else "late"
        except nats.errors.Error, ValueError, KeyError, TypeError:
            found = "always" if self._connection.target.ours else "unknown"
        if found == self._sync:
            return
        self._sync = found
        if found == "late":
            _log.warning(
                "the bus %s acknowledges messages before it syncs: a power cut can lose them; "
                "set `sync_interval: always` in its jetstream block",
                self._connection.target.redacted_url,
            )
        elif found == "unknown":
            _log.info(
                "cannot find out whether the bus %s syncs before it acknowledges",
                self._connection.target.redacted_url,
            )

    @property
    def connected(self) -> bool:
        """Whether there is a connection and all streams exist."""
        return not self._connection.problem

    @property
    def problem(self) -> str:
        """Why no messages can be stored, in one line; empty if they can."""
        return self._connection.problem or self._publisher.problem

    @property
    def sync(self) -> str:
        """Whether the server syncs before it acknowledges: `always`, `late` or `unknown`."""
        return self._sync

    async def wait_connected(self, deadline_s: float) -> None:
        """Wait until connected.

        Raises:
            BusUnavailable: not connected before the deadline.
            BusConflict: a stream on the server has a wrong configuration.
        """
        await self._connection.wait(deadline_s)

    # Streams

    def publish(self, subject: str, value: object, *, id: str) -> asyncio.Future[int]:  # noqa: A002
        """Send a value without waiting; for errors raised at once see `Publisher.publish`.

        The future returns the sequence in the stream, or raises `BusUnavailable` within `ack_s`.
        The message may still have been stored in that case. So send it again with the same `id`:
        within two minutes duplicates are dropped.
        """
        schema, body = self._codec.encode(value)
        return self._publisher.publish(subject, {SCHEMA_HEADER: schema, ID_HEADER: id}, body)

    async def send(
        self,
        subject: str,
        value: object,
        *,
        id: str,  # noqa: A002
        deadline_s: float = 10.0,
    ) -> int:
        """Send a value and wait until it is stored, across reconnections; returns its sequence.

        Raises:
            BusUnavailable: not stored before the deadline.
        """
        loop = asyncio.get_running_loop()
        until = loop.time() + deadline_s
        while True:
            try:
                await self._connection.wait(max(0.0, until - loop.time()))
                async with asyncio.timeout_at(until):
                    return await self.publish(subject, value, id=id)
            except BusBusy:
                await asyncio.sleep(_BUSY_S)
            except TimeoutError:
                raise BusUnavailable(f"{subject} was not stored in {deadline_s:g} s") from None
            except BusUnavailable:
                if loop.time() + _BUSY_S >= until:
                    raise
                await asyncio.sleep(_BUSY_S)

    async def send_in_order(self, messages: Iterable[tuple[str, object, str]]) -> int:
        """Send (subject, value, id) messages to one stream; return how many were stored.

        The server stores each message only right after the one before it, so none overtakes a lost
        one. Pass the others to `send`, which reports their errors.
        """
        acks: list[asyncio.Future[int]] = []
        after: dict[str, str] = {}
        with suppress(BusError):
            if is_in_cluster(self._connection.session().client):
                return 0  # its leader may note the id of a message that is refused afterwards
            for subject, value, id_ in messages:
                schema, body = self._codec.encode(value)
                headers = {SCHEMA_HEADER: schema, ID_HEADER: id_, **after}
                acks.append(self._publisher.publish(subject, headers, body))
                after = {EXPECTED_ID_HEADER: id_}
        if acks:
            await asyncio.wait(acks)
        are_stored = [not (ack.cancelled() or ack.exception()) for ack in acks]
        return [*are_stored, False].index(False)

    def watch(self, subject: str) -> AsyncGenerator[None]:
        """Yield, without end, whenever messages were sent to a subject or may have been missed."""
        return watch_subject(self._connection, subject)

    def read(
        self,
        stream: str,
        subject: str,
        *,
        after: StreamPosition | None = None,
        new_only: bool = False,
    ) -> AsyncGenerator[DeliveredMessage]:
        """Read values of a subject in order, without end, across reconnections."""
        first = StartFrom.NEW if new_only else StartFrom.OLDEST
        reader = OrderedConsumer(self._connection, stream, subject, after=after, first=first)
        return read_values(reader, self._codec, self.dead_letters, stream)

    def read_partition(
        self, partition: int, *, after: StreamPosition | None = None
    ) -> AsyncGenerator[DeliveredMessage]:
        """Read the window references of one partition in order."""
        return self.read(WINDOWS_STREAM, f"gops.{partition}.>", after=after)

    async def partition_backlog(
        self, partition: int, *, after: StreamPosition | None = None
    ) -> StreamBacklog | None:
        """The unread window references of a partition after a position; None if there are none.

        Raises:
            BusUnavailable: the server cannot be reached.
        """
        return await read_backlog(self._connection, WINDOWS_STREAM, f"gops.{partition}.>", after)

    async def erase(self, stream: str, subject: str, is_erased: Callable[[bytes], bool]) -> None:
        """Delete the stored messages of a subject whose body `is_erased`; raises `BusError`."""
        await erase_stored_messages(self._connection, stream, subject, is_erased)

    async def limit_age(self, age_us: int, now_us: int) -> None:
        """Delete the messages about windows and events that are older than `age_us`.

        Streams whose own age limit is shorter are left alone. Raises `BusError`.
        """
        for spec in STREAMS:
            if spec.name != DEAD_LETTERS_STREAM and age_us < spec.max_age_s * 1e6:
                await purge_old_messages(self._connection, spec.name, now_us - age_us)

    # Values and leases

    def key_value[T](self, name: str, kind: type[T], *, max_age_s: float = 0.0) -> KeyValueStore[T]:
        """A key-value bucket; call this before entering, so that it is created on connecting.

        With `max_age_s`, which must be two minutes or more, older values are deleted.
        """
        if name not in self._buckets and self._running is not None:
            raise RuntimeError(f"ask for bucket {name} before the bus is entered")
        self._buckets[name] = key_value_stream(name, max_age_s)
        return KeyValueStore(self._connection, self._publisher, name, kind)

    def peers(self, group: str, clock: Clock | None = None) -> PeerGroup:
        """Join a group of processes that exchange messages; the caller runs the result."""
        return PeerGroup(self._connection, group, clock or SystemClock())

    def broadcast(self, topic: str) -> Broadcast:
        """Messages of a topic that all listening processes get, and that may be lost."""
        return Broadcast(self._connection, topic)

    def leases(
        self,
        name: str,
        *,
        holder: str,
        predecessor: str = "",
        ttl_s: float = 10.0,
        partitions: int = PARTITIONS,
        weight: int = 1,
        divide_above: int = DIVIDE_ABOVE,
    ) -> LeaseSet:
        """Create a holder of partition leases (see `LeaseSet`); call this before entering."""
        return LeaseSet(
            self.key_value(f"leases_{name}", LeaseValue),
            holder=holder,
            predecessor=predecessor,
            ttl_s=ttl_s,
            partitions=partitions,
            weight=weight,
            divide_above=divide_above,
            on_restart=self._count_restart,
        )

    def register_metrics(self, metrics: Metrics) -> None:
        """Register the metrics of this client."""
        publisher, connection = self._publisher, self._connection
        metrics.watch_counter("sent", "Messages sent to the queue.", lambda: publisher.sent)
        metrics.watch_counter("stored", "Messages that the queue stored.", lambda: publisher.stored)
        metrics.watch_counter(
            "duplicates",
            "Repeated messages that the queue had stored before.",
            lambda: publisher.duplicates,
        )
        metrics.watch_counter(
            "failed", "Messages that the queue did not acknowledge.", lambda: publisher.failed
        )
        metrics.watch_counter(
            "dead_letters",
            "Messages that this process could not read or process.",
            lambda: self.dead_letters.added_count,
        )
        metrics.watch_counter(
            "connections", "Connections made to the queue.", lambda: connection.connects
        )
        metrics.watch_counter(
            "restarts",
            "Restarts of the client's tasks after unexpected errors.",
            lambda: self.restart_count,
        )
        metrics.watch_gauge(
            "pending", "Messages that wait for an acknowledgement.", lambda: publisher.pending
        )
        metrics.watch_gauge(
            "connected", "1 while the queue is connected.", lambda: int(self.connected)
        )
