"""Gives each receiver a line of its own."""

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from weakref import WeakValueDictionary

from kilocam.alerts.notifications.message import NotificationMessage

_MAX_WAIT_S = 30.0
"""For a turn. This limits the length of a line; the message then waits in the database."""


@dataclass(frozen=True, slots=True)
class Receiver:
    """A device, service, webhook or camera; `send` returns the problem, or an empty text."""

    name: str
    address: str = field(repr=False)
    """Equal for all rules that send to it."""
    send: Callable[[NotificationMessage], Awaitable[str]]
    at_once: int = 8


class ReceiverLines:
    """Limits the messages that are under way to each receiver, and to no two together."""

    def __init__(self) -> None:
        self._lines = WeakValueDictionary[tuple[str, str], asyncio.Semaphore]()

    async def send(self, tenant: str, receiver: Receiver, message: NotificationMessage) -> str:
        """Send when it is the message's turn; return the problem, or an empty text."""
        key = tenant, receiver.address
        line = self._lines.setdefault(key, asyncio.Semaphore(receiver.at_once))
        try:
            async with asyncio.timeout(_MAX_WAIT_S):
                await line.acquire()
        except TimeoutError:
            return f"{receiver.name} has not answered earlier messages: check that it works"
        try:
            return await receiver.send(message)
        finally:
            line.release()
