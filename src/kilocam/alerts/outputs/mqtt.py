"""MQTT output with quality of service 1, and entities that Home Assistant discovers.

kilocam/<tenant>/<camera>/event      each version of an event, JSON
kilocam/<tenant>/<camera>/…          states and pictures (retained; see `home_assistant/`)
kilocam/<tenant>/<stream>/status     online, offline (retained; offline is our last will)
"""

import asyncio
import json
import logging
import secrets
import ssl
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import asynccontextmanager, suppress
from itertools import batched
from typing import Any, Self, override
from urllib.parse import urlsplit

import aiomqtt

from kilocam.alerts.outputs.errors import OutputRefused, OutputUnavailable
from kilocam.alerts.outputs.home_assistant.bridge import HomeBridge
from kilocam.alerts.outputs.home_assistant.devices import MAX_TAKEN_OVER
from kilocam.alerts.outputs.home_assistant.discovery import EntityDiscovery
from kilocam.alerts.outputs.home_assistant.entities import (
    PROBLEM,
    HomeDevice,
    may_be_retained,
    parse_config,
)
from kilocam.alerts.outputs.home_assistant.interfaces import Home
from kilocam.alerts.outputs.interfaces import OpenAddress, OutgoingEvent
from kilocam.alerts.outputs.mqtt_connection import ConnectionLost, MqttConnection
from kilocam.alerts.outputs.mqtt_limits import BrokerSizeLimit, IncomingLimit
from kilocam.core import HOUR_US, Clock
from kilocam.core.failures import LastingFailure
from kilocam.core.settings import StreamSettings

ACKNOWLEDGED_S = 20.0
_REMOVAL_S = 120.0
_RETAINED_S = 1.0
"""After this time without a message, all retained ones count as received: MQTT does not mark the
last."""
_PROBLEM_VALID_S = 30.0
"""How long Health shows a problem of this output. Each turn reports it again while it lasts."""
_PORTS = {"mqtt": 1883, "mqtts": 8883}
_log = logging.getLogger(__name__)


class _BrokerTls(ssl.SSLContext):
    """Checks the certificate against `host`, also if the client was given a numeric address."""

    host = ""

    @override
    def wrap_socket(self, *args: Any, **options: Any) -> ssl.SSLSocket:  # passed on as they are
        # If its own handshake fails, paho leaves the socket open.
        options |= {"server_hostname": self.host, "do_handshake_on_connect": True}
        return super().wrap_socket(*args, **options)


def _broker_tls(host: str) -> ssl.SSLContext:
    context = _BrokerTls(ssl.PROTOCOL_TLS_CLIENT)
    context.load_default_certs()
    context.host = host
    return context


class MqttOutput:
    """Delivers to an MQTT broker.

    Args:
        stream: the output's settings.
        clock: decides which events are recent.
        home: the tenant, for Home Assistant. None: only events are published.
        acknowledged_s: time limit for the broker's answers.
        open_address: keeps the connection within a tenant's networks.
        is_second: it sends beside the running output, so it has another client id and no status.
        has_output: whether the tenant has an output of a name. Default: it has only this one.
    """

    max_batch = 100
    poll_s = 1.0

    def __init__(
        self,
        stream: StreamSettings,
        clock: Clock,
        home: Home | None = None,
        *,
        acknowledged_s: float = ACKNOWLEDGED_S,
        open_address: OpenAddress | None = None,
        is_second: bool = False,
        has_output: Callable[[str], bool] | None = None,
    ) -> None:
        parts = urlsplit(stream.url)
        self._stream = stream
        self._open_address = open_address
        self._host = parts.hostname or ""
        self._port = parts.port or _PORTS[parts.scheme]
        self._tls = _broker_tls(self._host) if parts.scheme == "mqtts" else None
        self._shown = f"MQTT broker at {parts.netloc}"
        self._status = f"kilocam/{stream.tenant}/{stream.name}/status"
        self._acknowledged_s = acknowledged_s
        self._clock = clock
        self._is_second = is_second
        self._incomplete = LastingFailure(
            "task_failing",
            "outputs",
            f"Home Assistant at output {stream.name}",
            tenant=stream.tenant,
            after_s=0,
            clock=clock,
        )
        self._connection: MqttConnection | None = None
        self._incoming = IncomingLimit(clock)
        self._overrun = ""
        """The last limit on incoming traffic that the broker has exceeded; empty if none."""
        self._commands_paused_until_us: int | None = None
        self._sizes = BrokerSizeLimit(clock)
        self._retaining: list[int] = []
        """Sizes of the retained messages that this connection has not had acknowledged."""
        self._tasks: list[asyncio.Task[None]] = []
        """The tasks that listen and publish pictures; they end with the connection."""
        self._bridge = HomeBridge(stream, home, clock, self._status) if home else None
        self._has_output = has_output or (lambda name: name == stream.name)
        self._discovery = EntityDiscovery(stream, self._has_output)
        self._retained: set[str] = set()
        """The topics at which this output has left a message."""
        self._subscribes = True
        """False if the broker disconnects clients that subscribe; retained sensors are then
        unknown."""

    async def __aenter__(self) -> Self:
        """Do nothing yet: the connection is made with the first batch."""
        return self

    async def __aexit__(self, *_: object) -> None:
        """Publish the status `offline`, remove the pictures, and disconnect quickly."""
        await self._end_tasks()
        is_removed = not self._has_output(self._stream.name)
        with suppress(aiomqtt.MqttError, TimeoutError):  # then the broker publishes our last will
            async with asyncio.timeout(_REMOVAL_S if is_removed else 2):
                if self._connection is not None and is_removed and not self._is_second:
                    await self._remove_entities()
                elif self._connection is not None and not self._is_second:
                    await self._connection.publish(self._status, b"offline", retain=True)
                    if self._bridge and self._bridge.pictures:
                        await self._bridge.pictures.remove_all()
        await self._leave()

    async def remove_leftovers(self) -> None:
        """Remove what earlier runs have retained; for an output without `home`."""
        async with self._acknowledged():
            connection = await self._connected()
        filters, count = self._discovery.first_filters, 0
        while filters or count < len(self._retained) < 2 * MAX_TAKEN_OVER:
            count = len(self._retained)
            async with self._acknowledged():
                for topic in filters:
                    await connection.subscribe(topic, qos=0)
            await asyncio.sleep(_RETAINED_S)
            filters = self._discovery.take_filters()
        if not self._discovery.is_shared:
            device = HomeDevice(self._stream.tenant)
            config = device.config_topic(PROBLEM, self._stream.home_assistant_prefix)
            self._retained |= {config, device.topic(PROBLEM), device.problems_topic}
        async with self._acknowledged(_REMOVAL_S):
            await self._remove_entities()

    async def _remove_entities(self) -> None:
        """Remove this output's retained messages from the broker, the states first.

        Another output republishes an entity when it sees it removed, and its new state must not be
        deleted.
        """
        topics = sorted({*self._retained, self._status}, key=lambda each: each.endswith("/config"))
        for batch in batched(topics, self.max_batch, strict=False):
            await asyncio.gather(*(self._retain(topic, b"") for topic in batch))

    @property
    def problem(self) -> str:
        """What is left out although events are delivered; empty if all works."""
        problems = []
        if (max_bytes := self._sizes.max_bytes) is not None:
            problems.append(
                f"pictures and entities of over {max_bytes} bytes are left out, because it closes "
                "the connection at large messages: raise its limit"
            )
        if self._overrun:
            is_deaf = self._stream.switches and self._commands_paused_until_us is not None
            lost = "switches do not work" if is_deaf else "entities of earlier runs are not removed"
            problems.append(f"{lost}, because {self._overrun}")
        return f"{self._shown}: {'; '.join(problems)}" if problems else ""

    async def probe(self) -> str:
        """Test the login, with another client id so that the running client is not disconnected."""
        connection = await self._new_connection(is_second=True)
        try:
            async with self._acknowledged():
                await connection.open()
        finally:
            await connection.close()
        return f"{self._shown} accepts this client"

    async def idle(self) -> None:
        """Stay connected, or Home Assistant shows all sensors as unavailable."""
        await self.deliver((), "")

    async def deliver(self, items: Sequence[OutgoingEvent], after: str) -> None:
        """Publish events and changed sensors; return once the broker has acknowledged all."""
        del after
        await self._deliver_events(items)
        if self._bridge:
            if problem := self.problem:
                self._incomplete.report(problem, valid_s=_PROBLEM_VALID_S)
            changes = await self._bridge.update(items)
            async with self._acknowledged():
                if self._connection and self._subscribes and not self._overrun:
                    for topic in self._discovery.take_filters():
                        await self._connection.subscribe(topic, qos=0)
                await asyncio.gather(*(self._retain(t, text.encode()) for t, text in changes))

    async def _deliver_events(self, items: Sequence[OutgoingEvent]) -> None:
        async with self._acknowledged():
            connection = await self._connected()
            with suppress(ConnectionLost):
                # Sent in this order; the acknowledgements are waited for together.
                await asyncio.gather(
                    *(
                        connection.publish(
                            f"kilocam/{each.tenant}/{each.camera}/event",
                            json.dumps(dict(each.body)).encode(),
                            retain=False,
                        )
                        for each in items
                    )
                )
                return
        is_alone = not self._retaining
        async with self._acknowledged():
            await self._connected()  # a broker that is down has refused nothing
        if not is_alone:
            raise OutputUnavailable(f"{self._shown} has closed the connection")
        raise OutputRefused(
            f"{self._shown} closes the connection at this message: check its limit for the size "
            "of messages, and the rights of the user"
        )

    async def _retain(self, topic: str, payload: bytes) -> None:
        """Publish a retained message; in place of one that is too large, remove the old one."""
        assert self._connection is not None
        max_bytes = self._sizes.max_bytes
        if max_bytes is not None and len(payload) > max_bytes:
            payload = b""
        (self._retained.add if payload else self._retained.discard)(topic)
        retaining = self._retaining
        retaining.append(len(payload))
        await self._connection.publish(topic, payload, retain=may_be_retained(topic))
        retaining.remove(len(payload))
        self._sizes.note_taken(len(payload))

    @asynccontextmanager
    async def _acknowledged(self, extra_s: float = 0) -> AsyncIterator[None]:
        """Disconnect and raise `OutputUnavailable` if the broker does not acknowledge in time."""
        try:
            async with asyncio.timeout(self._acknowledged_s + extra_s):
                yield
        except (TimeoutError, aiomqtt.MqttError) as error:
            overrun = self._connection.overrun if self._connection else ""
            await self._leave()
            if cause := overrun or str(error)[:200]:
                raise OutputUnavailable(f"{self._shown}: {cause}") from None
            raise OutputUnavailable(
                f"{self._shown} did not acknowledge within {self._acknowledged_s:g} s"
            ) from None

    async def _new_connection(self, *, is_second: bool) -> MqttConnection:
        suffix = f"-{secrets.token_hex(2)}" if is_second else ""
        client = aiomqtt.Client(
            await self._open_address(self._host) if self._open_address else self._host,
            self._port,
            username=self._stream.user or None,
            password=self._stream.secret or None,
            identifier=f"kilocam-{self._stream.tenant}-{self._stream.name}{suffix}",
            tls_context=self._tls,
            will=None if is_second else aiomqtt.Will(self._status, "offline", 1, retain=True),
        )
        return MqttConnection(client, self._incoming)

    async def _connected(self) -> MqttConnection:
        has_ended = self._connection is not None and self._connection.has_ended
        if has_ended or any(task.done() for task in self._tasks):
            await self._leave()
        until_us = self._commands_paused_until_us
        if until_us is not None and self._clock.monotonic_us() >= until_us:
            await self._leave()
            self._commands_paused_until_us = None
        if self._connection is None:
            connection = self._connection = await self._new_connection(is_second=self._is_second)
            await connection.open()
            self._tasks.append(asyncio.create_task(self._listen(connection)))
            if self._bridge:
                await self._subscribe(connection, self._bridge)
            if not self._is_second:
                await connection.publish(self._status, b"online", retain=True)
            pictures = (self._bridge.pictures, self._bridge.live) if self._bridge else ()
            self._tasks += [asyncio.create_task(each.run()) for each in pictures if each]
        return self._connection

    async def _subscribe(self, connection: MqttConnection, bridge: HomeBridge) -> None:
        bridge.connect(self._retain)
        self._discovery.reset()
        if self._subscribes and not self._overrun:
            self._subscribes = False
            for topic in self._discovery.first_filters:
                await connection.subscribe(topic, qos=0)
            self._subscribes = True
        if self._commands_paused_until_us is None:
            for topic in bridge.command_topics:
                await connection.subscribe(topic)

    async def _end_tasks(self) -> None:
        tasks, self._tasks = self._tasks, []
        for task in tasks:
            task.cancel()
        for result in await asyncio.gather(*tasks, return_exceptions=True):
            if isinstance(result, Exception) and not isinstance(result, ConnectionLost):
                _log.warning("%s: the connection ends: %r", self._shown, result)

    async def _leave(self) -> None:
        await self._end_tasks()
        connection, self._connection = self._connection, None
        retaining, self._retaining = self._retaining, []
        if connection is None:
            return
        if connection.overrun:
            self._note_overrun(connection.overrun)
        elif connection.has_ended and any(retaining):
            self._sizes.note_lost(max(retaining))
        await connection.close()

    def _note_overrun(self, overrun: str) -> None:
        """React to a broker that sends too much: stop reading entities, and next time commands too.

        Subscribing again would only bring the same retained messages again.
        """
        _log.warning("%s was disconnected: %s", self._shown, overrun)
        if self._overrun:
            self._commands_paused_until_us = self._clock.monotonic_us() + HOUR_US
        self._overrun = overrun

    async def _listen(self, connection: MqttConnection) -> None:
        """Read retained entities and commands."""
        async for topic, payload, is_retained in connection.messages():
            is_entity = topic.endswith("/config")
            if is_entity and not payload and self._discovery.is_shared and topic in self._retained:
                return  # another output has removed it; the next connection publishes all again
            if is_entity and not self._discovery.may_take_over(topic, payload):
                continue
            if self._bridge:
                await self._bridge.receive(topic, payload, is_retained=is_retained)
            elif is_entity and (found := parse_config(self._stream, topic, payload)):
                self._retained |= {topic, HomeDevice(self._stream.tenant, found[0]).topic(found[1])}
