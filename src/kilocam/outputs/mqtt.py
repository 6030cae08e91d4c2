"""MQTT output with quality of service 1, and sensors that Home Assistant discovers.

kilocam/<tenant>/<camera>/event      each version of an event, JSON
kilocam/<tenant>/<camera>/person     ON, OFF (retained); also `vehicle` (`home_assistant.py`)
kilocam/<tenant>/<stream>/status     online, offline (retained; offline is our last will)
"""

import asyncio
import json
import secrets
import ssl
import sys
from collections.abc import AsyncIterator, Awaitable, Callable, Collection, Iterable, Sequence
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from itertools import product
from typing import Any, Self
from urllib.parse import urlsplit

import aiomqtt
from typing_extensions import override

from kilocam.core import Clock
from kilocam.core.settings import StreamSettings
from kilocam.outputs.errors import OutputUnavailable
from kilocam.outputs.home_assistant import (
    PREFIX,
    SENSORS,
    Presence,
    config_topic,
    configured_camera,
    sensor_config,
    state_topic,
)
from kilocam.outputs.interfaces import OpenAddress, OutgoingEvent

ACKNOWLEDGED_S = 20.0
REMOVED_EVERY_US = 30_000_000
"""Interval of checks for deleted cameras."""
_PORTS = {"mqtt": 1883, "mqtts": 8883}

Cameras = Callable[[], Awaitable[Collection[str]]]
"""The tenant's cameras."""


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
        cameras: the existing cameras; sensors of others are removed. None: no sensor is removed.
        acknowledged_s: time limit for the broker's answers.
        open_address: keeps the connection within a tenant's networks.
    """

    max_batch = 100
    poll_s = 1.0

    def __init__(
        self,
        stream: StreamSettings,
        clock: Clock,
        cameras: Cameras | None = None,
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
        self._clock = clock
        self._acknowledged_s = acknowledged_s
        self._connection = AsyncExitStack()
        self._client: aiomqtt.Client | None = None
        self._watching: asyncio.Task[None] | None = None
        self._cameras = cameras
        self._presence = Presence()
        self._configured: set[str] = set()
        """Cameras whose sensors the broker has retained."""
        self._states: dict[tuple[str, str], str] = {}
        """By camera and kind of sensor, as published over this connection."""
        self._subscribes = True
        """False if the broker disconnects clients that subscribe; retained sensors are then
        unknown."""
        self._compared_us: int | None = None
        """When deleted cameras were last checked."""

    async def __aenter__(self) -> Self:
        """The connection is made with the first batch."""
        return self

    async def __aexit__(self, *_: object) -> None:
        """Publish the status `offline` and disconnect quickly."""
        try:
            async with asyncio.timeout(2):
                if self._client is not None:
                    await self._client.publish(self._status, "offline", qos=1, retain=True)
        except (aiomqtt.MqttError, TimeoutError):
            pass  # the broker publishes our last will
        await self._leave()

    async def probe(self) -> str:
        """Log in under another id: a broker disconnects the running client with the same one."""
        async with self._acknowledged(), await self._new_client(f"-{secrets.token_hex(2)}"):
            return f"{self._shown} accepts this client"

    async def idle(self) -> None:
        """Stay connected, or Home Assistant shows all sensors as unavailable."""
        async with self._acknowledged():
            await self._update_sensors(await self._connected())

    async def deliver(self, items: Sequence[OutgoingEvent], after: str) -> None:
        """Return once the broker has acknowledged all."""
        del after
        async with self._acknowledged():
            client = await self._connected()
            await self._publish(client, [
                (f"kilocam/{each.tenant}/{each.camera}/event", json.dumps(dict(each.body)), False)
                for each in items
            ])  # fmt: skip
            for item in items:
                self._presence.update(item, self._clock.wall_us())
                self._configured.add(item.camera)
            await self._update_sensors(client)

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

    async def _update_sensors(self, client: aiomqtt.Client) -> None:
        """Publish new sensors and changed states; remove sensors of deleted cameras."""
        await self._remove_sensors(client)
        tenant, now_us = self._stream.tenant, self._clock.wall_us()
        messages: list[tuple[str, str, bool]] = []
        states: dict[tuple[str, str], str] = {}
        for camera, sensor in product(sorted(self._configured), SENSORS):
            at = camera, sensor.kind
            state = "ON" if self._presence.is_on(*at, now_us) else "OFF"
            if at not in self._states:
                config = sensor_config(tenant, camera, sensor, self._status)
                messages.append((config_topic(tenant, camera, sensor), config, True))
            if self._states.get(at) != state:
                messages.append((state_topic(tenant, camera, sensor), state, True))
                states[at] = state
        await self._publish(client, messages)
        self._states |= states

    async def _remove_sensors(self, client: aiomqtt.Client) -> None:
        now_us = self._clock.monotonic_us()
        waits = self._compared_us is not None and now_us - self._compared_us < REMOVED_EVERY_US
        if self._cameras is None or not self._configured or waits:
            return
        removed = self._configured.difference(await self._cameras())
        await self._publish(client, [
            (topic(self._stream.tenant, camera, sensor), "", True)
            for camera, sensor in product(removed, SENSORS)
            for topic in (config_topic, state_topic)
        ])  # fmt: skip
        for camera in removed:
            self._presence.forget(camera)
        self._states = {at: state for at, state in self._states.items() if at[0] not in removed}
        self._configured -= removed
        self._compared_us = now_us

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
        )

    async def _connected(self) -> aiomqtt.Client:
        if self._watching is not None and self._watching.done():
            await self._leave()
        if self._client is None:
            client = await self._new_client(
                will=aiomqtt.Will(self._status, "offline", 1, retain=True)
            )
            # A whole batch is sent at once; the library would log a warning each time.
            client.pending_calls_threshold = sys.maxsize
            await self._connection.enter_async_context(client)
            self._client = client
            self._watching = asyncio.create_task(self._listen(client))
            self._states.clear()
            self._compared_us = None
            if self._subscribes:
                self._subscribes = False
                await client.subscribe(f"{PREFIX}/+/+/config", qos=1)
                self._subscribes = True
            await client.publish(self._status, "online", qos=1, retain=True)
        return self._client

    async def _leave(self) -> None:
        connection, self._connection = self._connection, AsyncExitStack()
        watching, self._watching = self._watching, None
        self._client = None
        if watching is not None:
            watching.cancel()
            await asyncio.wait([watching])
        try:
            async with asyncio.timeout(2):
                await connection.aclose()
        except (aiomqtt.MqttError, TimeoutError):
            pass  # the connection is closed already

    async def _listen(self, client: aiomqtt.Client) -> None:
        """Read retained sensors until the connection ends."""
        with suppress(aiomqtt.MqttError):
            async for message in client.messages:
                if isinstance(message.payload, bytes):
                    topic = str(message.topic)
                    camera = configured_camera(self._stream.tenant, topic, message.payload)
                    if camera is not None:
                        self._configured.add(camera)
