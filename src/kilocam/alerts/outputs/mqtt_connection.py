"""One connection to an MQTT broker, which may belong to a tenant and send anything.

aiomqtt and paho take packets of up to 256 MB, and keep any number of them. They have no option
against that, so this module judges each packet where paho reads its body from the socket.
"""

import asyncio
import sys
from collections import deque
from collections.abc import AsyncIterator
from contextlib import suppress
from typing import Any, NamedTuple, cast

import aiomqtt

from kilocam.alerts.outputs.mqtt_limits import (
    MAX_WAITING_BYTES,
    MAX_WAITING_PACKETS,
    IncomingLimit,
    packet_problem,
)

_PUBACK = 0x40
_LAST_ANSWER_S = 0.1
_MESSAGE_OVERHEAD_BYTES = 200


class ConnectionLost(aiomqtt.MqttError):
    """The broker has closed a connection that worked."""


class IncomingMessage(NamedTuple):
    """A message of a subscription."""

    topic: str
    payload: bytes
    is_retained: bool


class MqttConnection:
    """A connection to an MQTT broker that limits what the broker may send.

    Methods raise `aiomqtt.MqttError`. Call `close` at the end, also if `open` has failed.

    Attributes:
        overrun: the limit that the broker has broken, which ended the connection; else empty.
    """

    def __init__(self, client: aiomqtt.Client, limit: IncomingLimit) -> None:
        self.overrun = ""
        self._client = client
        self._limit = limit
        self._is_open = False
        self._ended = asyncio.get_running_loop().create_future()
        self._waiting = deque[IncomingMessage]()
        self._waiting_bytes = 0
        self._has_message = asyncio.Event()
        # A whole batch is sent at once; the library would log a warning each time.
        client.pending_calls_threshold = sys.maxsize
        self._paho = cast("Any", client._client)  # private names of the library follow
        self._read_socket, self._paho._sock_recv = self._paho._sock_recv, self._read
        self._note_close, self._paho.on_socket_close = self._paho.on_socket_close, self._on_close
        self._paho.on_message = self._on_message
        self._paho.disable_logger()  # it has a line for each packet that a broker makes up

    @property
    def has_ended(self) -> bool:
        """Whether the socket is closed."""
        return self._ended.done()

    async def open(self) -> None:
        """Connect and log in."""
        await self._while_connected(asyncio.create_task(self._client.__aenter__()))
        self._is_open = True

    async def close(self) -> None:
        """Disconnect quickly. The library leaves its socket open if a broker does not answer."""
        try:
            with suppress(aiomqtt.MqttError, TimeoutError):
                async with asyncio.timeout(2):
                    if self._is_open:
                        await self._client.__aexit__(None, None, None)
        finally:
            self._paho._sock_close()
            if self._client._disconnected.done() and not self._client._disconnected.cancelled():
                self._client._disconnected.exception()  # else asyncio logs it

    async def subscribe(self, topic: str, qos: int = 1) -> None:
        """Subscribe. With quality of service 0, a broker sends its retained messages at once."""
        await self._while_connected(asyncio.create_task(self._client.subscribe(topic, qos=qos)))

    async def publish(self, topic: str, payload: bytes, *, retain: bool) -> None:
        """Return once the broker has acknowledged the message."""
        publishing = self._client.publish(topic, payload, qos=1, retain=retain)
        await self._while_connected(asyncio.create_task(publishing))

    async def messages(self) -> AsyncIterator[IncomingMessage]:
        """The messages of all subscriptions, without end."""
        while True:
            await self._has_message.wait()
            self._has_message.clear()
            while self._waiting:
                self._waiting_bytes -= _size(self._waiting[0])
                yield self._waiting.popleft()

    async def _while_connected(self, call: asyncio.Task[Any]) -> None:
        """Await a call of the library, but raise as soon as the connection ends.

        The call itself would wait for its time limit.
        """
        try:
            await asyncio.wait([call, self._ended], return_when=asyncio.FIRST_COMPLETED)
            if not call.done():  # the last packet may be its answer, such as a refused login
                await asyncio.wait([call], timeout=_LAST_ANSWER_S)
        finally:
            call.cancel()
        if self.has_ended and (not call.done() or (call.exception() and self._is_open)):
            if self.overrun:
                raise aiomqtt.MqttError(self.overrun)
            raise ConnectionLost("it has closed the connection")
        call.result()

    def _read(self, size: int) -> bytes:
        """Read for paho, which ends the connection after an `OSError`."""
        packet = self._paho._in_packet
        is_first_byte = not packet["command"]
        if packet["have_remaining"]:
            self._refuse(packet_problem(packet["command"], packet["remaining_length"]))
        elif is_first_byte and self._is_congested():
            self._refuse("it sends messages faster than they can be handled")
        data: bytes = self._read_socket(size)
        # Acknowledgements come as fast as Kilocam publishes.
        command = data[0] if is_first_byte and data else packet["command"]
        if command != _PUBACK or not self._paho._out_messages:
            self._refuse(self._limit.count(len(data), is_new_packet=is_first_byte))
        return data

    def _is_congested(self) -> bool:
        unsent_count = len(self._paho._out_packet)  # of a broker that does not read our answers
        return self._waiting_bytes > MAX_WAITING_BYTES or unsent_count > MAX_WAITING_PACKETS

    def _refuse(self, problem: str) -> None:
        if problem:
            self.overrun = problem
            raise ConnectionAbortedError(problem)

    def _on_message(self, _client: object, _data: object, message: Any) -> None:
        with suppress(UnicodeDecodeError):
            self._waiting.append(IncomingMessage(message.topic, message.payload, message.retain))
            self._waiting_bytes += _size(self._waiting[-1])
            self._has_message.set()

    def _on_close(self, *arguments: object) -> None:
        self._note_close(*arguments)
        if not self._ended.done():
            self._ended.set_result(None)


def _size(message: IncomingMessage) -> int:
    return len(message.topic) + len(message.payload) + _MESSAGE_OVERHEAD_BYTES
