"""Gives each receiver of notifications its own queue, so that a slow one delays no other."""

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from weakref import WeakValueDictionary

from kilocam.alerts.notifications.message import NotificationMessage

_MAX_WAIT_S = 30.0
"""How long a message waits for its turn at a receiver. After that it is retried from the database,
which keeps the queue in memory short."""


@dataclass(frozen=True, slots=True)
class Receiver:
    """A device, service, webhook or camera; `send` returns the problem, or an empty text."""

    name: str
    address: str = field(repr=False)
    """The receiver's URL or name. Messages of all rules to the same address share one queue."""
    send: Callable[[NotificationMessage], Awaitable[str]]
    at_once: int = 8


class ReceiverQueues:
    """Limits how many messages are under way to each receiver; there is no shared limit."""

    def __init__(self) -> None:
        self._queues = WeakValueDictionary[tuple[str, str], asyncio.Semaphore]()

    async def send(self, tenant: str, receiver: Receiver, message: NotificationMessage) -> str:
        """Send when it is the message's turn; return the problem, or an empty text."""
        key = tenant, receiver.address
        line = self._queues.setdefault(key, asyncio.Semaphore(receiver.at_once))
        try:
            async with asyncio.timeout(_MAX_WAIT_S):
                await line.acquire()
        except TimeoutError:
            return f"{receiver.name} has not answered earlier messages: check that it works"
        try:
            return await receiver.send(message)
        finally:
            line.release()
