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
import sys
from collections.abc import AsyncIterator, Iterable, Sequence
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from functools import partial
from typing import Any, Self
from urllib.parse import urlsplit

import aiomqtt
from typing_extensions import override

from kilocam.core import Clock
from kilocam.core.settings import StreamSettings
from kilocam.outputs.errors import OutputUnavailable
from kilocam.outputs.home_assistant.bridge import HomeBridge
from kilocam.outputs.home_assistant.entities import CONFIG_TOPICS
from kilocam.outputs.home_assistant.interfaces import Home
from kilocam.outputs.interfaces import OpenAddress, OutgoingEvent

ACKNOWLEDGED_S = 20.0
_MAX_INCOMING = 100_000
"""Further messages are dropped. The retained entities of all cameras arrive at once."""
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
        self._connection = AsyncExitStack()
        self._client: aiomqtt.Client | None = None
        self._tasks: list[asyncio.Task[None]] = []
        """They last as long as the connection."""
        self._bridge = HomeBridge(stream, home, clock, self._status) if home else None
        self._subscribes = True
        """False if the broker disconnects clients that subscribe; retained sensors are then
        unknown."""

    async def __aenter__(self) -> Self:
        """The connection is made with the first batch."""
        return self

    async def __aexit__(self, *_: object) -> None:
        """Publish the status `offline`, remove the pictures, and disconnect quickly."""
        await self._end_tasks()
        try:
            async with asyncio.timeout(2):
                if self._client is not None:
                    await self._client.publish(self._status, "offline", qos=1, retain=True)
                    if self._bridge and self._bridge.pictures:
                        await self._bridge.pictures.remove_all()
        except (aiomqtt.MqttError, TimeoutError):
            pass  # the broker publishes our last will
        await self._leave()

    async def probe(self) -> str:
        """Log in under another id: a broker disconnects the running client with the same one."""
        async with self._acknowledged(), await self._new_client(f"-{secrets.token_hex(2)}"):
            return f"{self._shown} accepts this client"

    async def idle(self) -> None:
        """Stay connected, or Home Assistant shows all sensors as unavailable."""
        await self.deliver((), "")

    async def deliver(self, items: Sequence[OutgoingEvent], after: str) -> None:
        """Return once the broker has acknowledged all."""
        del after
        async with self._acknowledged():
            client = await self._connected()
            await self._publish(client, [
                (f"kilocam/{each.tenant}/{each.camera}/event", json.dumps(dict(each.body)), False)
                for each in items
            ])  # fmt: skip
        if self._bridge:
            changes = await self._bridge.update(items)
            async with self._acknowledged():
                await self._publish(client, [(topic, text, True) for topic, text in changes])

    @asynccontextmanager
    async def _acknowledged(self) -> AsyncIterator[None]:
        """Disconnect and raise `OutputUnavailable` if the broker does not acknowledge in time."""
        try:
            async with asyncio.timeout(self._acknowledged_s):
                yield
        except TimeoutError:
            await self._leave()
            raise OutputUnavailable(
                f"{self._shown} did not acknowledge within {self._acknowledged_s:g} s"
            ) from None
        except aiomqtt.MqttError as error:
            await self._leave()
            raise OutputUnavailable(f"{self._shown}: {str(error)[:200]}") from None

    async def _publish(
        self, client: aiomqtt.Client, messages: Iterable[tuple[str, str, bool]]
    ) -> None:
        """Publish messages (topic, payload, retain) and wait until all are acknowledged."""
        # Sent in this order; the acknowledgements are waited for together.
        await asyncio.gather(*(
            client.publish(topic, payload, qos=1, retain=retain)
            for topic, payload, retain in messages
        ))  # fmt: skip

    async def _new_client(
        self, suffix: str = "", will: aiomqtt.Will | None = None
    ) -> aiomqtt.Client:
        return aiomqtt.Client(
            await self._open_address(self._host) if self._open_address else self._host,
            self._port,
            username=self._stream.user or None,
            password=self._stream.secret or None,
            identifier=f"kilocam-{self._stream.tenant}-{self._stream.name}{suffix}",
            tls_context=self._tls,
            will=will,
            max_queued_incoming_messages=_MAX_INCOMING,
        )

    async def _connected(self) -> aiomqtt.Client:
        if any(task.done() for task in self._tasks):
            await self._leave()
        if self._client is None:
            client = await self._new_client(
                will=aiomqtt.Will(self._status, "offline", 1, retain=True)
            )
            # A whole batch is sent at once; the library would log a warning each time.
            client.pending_calls_threshold = sys.maxsize
            await self._connection.enter_async_context(client)
            self._client = client
            self._tasks.append(asyncio.create_task(self._listen(client)))
            if self._bridge:
                await self._connect_bridge(client, self._bridge)
            await client.publish(self._status, "online", qos=1, retain=True)
        return self._client

    async def _connect_bridge(self, client: aiomqtt.Client, bridge: HomeBridge) -> None:
        bridge.connect(partial(client.publish, qos=1, retain=True))
        if self._subscribes:
            self._subscribes = False
            await client.subscribe(CONFIG_TOPICS, qos=1)
            self._subscribes = True
        for topic in bridge.command_topics:
            await client.subscribe(topic, qos=1)
        if bridge.pictures:
            self._tasks.append(asyncio.create_task(bridge.pictures.run()))

    async def _end_tasks(self) -> None:
        tasks, self._tasks = self._tasks, []
        for task in tasks:
            task.cancel()
        for result in await asyncio.gather(*tasks, return_exceptions=True):
            if isinstance(result, Exception):
                _log.warning("%s: the connection ends: %r", self._shown, result)

    async def _leave(self) -> None:
        connection, self._connection = self._connection, AsyncExitStack()
        self._client = None
        await self._end_tasks()
        try:
            async with asyncio.timeout(2):
                await connection.aclose()
        except (aiomqtt.MqttError, TimeoutError):
            pass  # the connection is closed already

    async def _listen(self, client: aiomqtt.Client) -> None:
        """Read retained entities and commands until the connection ends."""
        with suppress(aiomqtt.MqttError):
            async for message in client.messages:
                if self._bridge and isinstance(message.payload, bytes):
                    topic = str(message.topic)
                    await self._bridge.receive(topic, message.payload, is_retained=message.retain)
