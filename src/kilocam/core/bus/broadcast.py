"""Messages to all processes that listen now. The server does not store them: they may be lost."""

import asyncio
from collections.abc import AsyncGenerator, Callable
from contextlib import suppress

import nats.errors
from nats.aio.msg import Msg

from kilocam.core.bus.connection import BusConnection, map_nats_errors
from kilocam.core.bus.errors import BusError

_WAIT_S = 1.0


class Broadcast:
    """Sends and receives the messages of one topic.

    Listening causes no traffic. No method raises while there is no connection.
    """

    def __init__(self, connection: BusConnection, topic: str) -> None:
        self._connection = connection
        self._subject = f"broadcast.{topic}"

    async def send(self, body: bytes) -> None:
        """Send a message, if there is a connection."""
        with suppress(BusError, TimeoutError):
            async with asyncio.timeout(_WAIT_S):
                with map_nats_errors(self._connection.target.redacted_url):
                    await self._connection.session().client.publish(self._subject, body)

    async def listen(self, handler: Callable[[bytes], None]) -> None:
        """Pass each message to `handler`, until cancelled."""

        async def receive(message: Msg) -> None:
            handler(message.data)

        while True:
            with suppress(BusError):  # the connection logs it
                session = await self._connection.wait(None)
                with map_nats_errors(self._connection.target.redacted_url):
                    async with session.subscribed(self._subject, receive):
                        await session.lost.wait()
            await asyncio.sleep(_WAIT_S)


async def watch_subject(connection: BusConnection, subject: str) -> AsyncGenerator[None]:
    """Yield whenever a subject may have news: after new messages, and after each reconnection.

    This needs no consumer and decodes nothing, and a stream need not have stored the message yet.
    """
    news = asyncio.Event()

    async def receive(_: Msg) -> None:
        news.set()

    while True:
        try:
            session = await connection.wait(None)
            with map_nats_errors(connection.target.redacted_url):
                subscription = await session.client.subscribe(subject, cb=receive)
        except BusError:  # the connection logs it
            await asyncio.sleep(_WAIT_S)
            continue
        lost = asyncio.ensure_future(session.lost.wait())
        lost.add_done_callback(lambda _: news.set())
        try:
            while not lost.done():
                news.clear()
                yield
                await news.wait()
        finally:
            lost.cancel()
            if not session.lost.is_set():
                with suppress(OSError, nats.errors.Error):
                    await subscription.unsubscribe()
