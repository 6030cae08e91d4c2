"""Messages between the running processes of a group. The server does not store them.

Each process sends a heartbeat, so all know whose answers to wait for. Each also counts its changes.
A process that sees a hole in that count has missed one, and reads the shared state again.
"""

import asyncio
import logging
import secrets
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import dataclass, field

from nats.aio.msg import Msg

from kilocam.core import Clock, KilocamError
from kilocam.core.background import wait_for_event
from kilocam.core.bus.connection import BusConnection, BusSession, map_nats_errors
from kilocam.core.bus.errors import BusError

_SENDER, _CHANGES = "Kilocam-Peer", "Kilocam-Changes"
_HEARTBEAT, _GOODBYE = "heartbeat", "goodbye"
_HEARTBEAT_S = 1.0
_GONE_US = 3_500_000
_ANSWER_S = 1.0
_MAX_HANDLERS = 256
"""The most messages that are handled at once. Further ones are dropped, and set `missed`."""

PeerHandler = Callable[[bytes], Awaitable[bytes | None]]
"""Applies a message of another process; the result is the answer."""
_log = logging.getLogger(__name__)


@dataclass(slots=True)
class _Peer:
    heard_us: int
    changes: int = 0
    state: bytes = b""


@dataclass(slots=True)
class _Question:
    waiting_for: set[str]
    answers: list[bytes] = field(default_factory=list)
    complete: asyncio.Event = field(default_factory=asyncio.Event)


class PeerGroup:
    """This process's membership in a group. Without a connection it is alone, and nothing raises.

    Attributes:
        state: what heartbeats say about this process.
        missed: set when a change of another process may have been missed.
        joined: set once the others have had the chance to hear of this process.
    """

    def __init__(self, connection: BusConnection, group: str, clock: Clock) -> None:
        self.state = b""
        self.missed = asyncio.Event()
        self.joined = asyncio.Event()
        self._connection = connection
        self._prefix = f"peers.{group}."
        self._clock = clock
        self._id = secrets.token_hex(8)
        self._inbox = f"_INBOX.{self._id}."
        self._changes = 0
        self._peers: dict[str, _Peer] = {}
        self._handlers: dict[str, PeerHandler] = {}
        self._questions: dict[str, _Question] = {}
        self._tasks: set[asyncio.Task[None]] = set()

    def handle(self, topic: str, handler: PeerHandler) -> None:
        """Pass the messages of a topic to `handler`."""
        self._handlers[topic] = handler

    def others(self) -> dict[str, bytes]:
        """The state of each other process, by its id."""
        oldest_us = self._clock.monotonic_us() - _GONE_US
        self._peers = {id_: e for id_, e in self._peers.items() if e.heard_us > oldest_us}
        return {id_: peer.state for id_, peer in self._peers.items()}

    async def send(self, topic: str, body: bytes) -> None:
        """Send a message that may be lost."""
        await self._publish(self._prefix + topic, body)

    async def announce(self, topic: str, body: bytes) -> None:
        """Report a change, and wait until the others have applied it, for a second at most."""
        self._changes += 1
        await self._ask(topic, body, is_change=True)

    async def ask(self, topic: str, body: bytes) -> list[bytes]:
        """Ask the other processes; return the non-empty answers that come within a second."""
        return await self._ask(topic, body, is_change=False)

    async def _ask(self, topic: str, body: bytes, *, is_change: bool) -> list[bytes]:
        token = ("change-" if is_change else "") + secrets.token_hex(8)
        question = self._questions[token] = _Question(set(self.others()))
        try:
            sent = await self._publish(self._prefix + topic, body, self._inbox + token)
            if sent and question.waiting_for:
                await wait_for_event(question.complete, _ANSWER_S)
            return question.answers
        finally:
            del self._questions[token]

    async def run(self) -> None:
        """Take part in the group until cancelled."""
        try:
            while True:
                try:
                    await self._take_part(await self._connection.wait(None))
                except BusError:  # the connection logs it
                    await asyncio.sleep(_HEARTBEAT_S)
        finally:
            for task in self._tasks:
                task.cancel()

    async def leave(self) -> None:
        """Tell the others not to wait for this process any more."""
        await self.send(_GOODBYE, b"")
        with suppress(BusError, TimeoutError):
            async with asyncio.timeout(_ANSWER_S):
                with map_nats_errors(self._connection.target.redacted_url):
                    await self._connection.session().client.flush()

    async def _take_part(self, session: BusSession) -> None:
        with map_nats_errors(self._connection.target.redacted_url):
            async with (
                session.subscribed(self._prefix + "*", self._receive),
                session.subscribed(self._inbox + "*", self._receive_answer),
            ):
                await self._send_heartbeats(session)

    async def _send_heartbeats(self, session: BusSession) -> None:
        self.missed.set()
        while not session.lost.is_set():
            await self.send(_HEARTBEAT, self.state)
            await wait_for_event(session.lost, _HEARTBEAT_S if self.joined.is_set() else 0.2)
            self.joined.set()

    async def _publish(self, subject: str, body: bytes, reply: str = "") -> bool:
        headers = {_SENDER: self._id, _CHANGES: str(self._changes)}
        try:
            client = self._connection.session().client
            async with asyncio.timeout(_ANSWER_S):
                with map_nats_errors(self._connection.target.redacted_url):
                    await client.publish(subject, body, reply=reply, headers=headers)
        except BusError, TimeoutError:
            return False
        return True

    async def _receive(self, msg: Msg) -> None:
        headers, topic = msg.headers or {}, msg.subject.removeprefix(self._prefix)
        sender, changes = headers.get(_SENDER, self._id), headers.get(_CHANGES, "")
        if sender == self._id or not changes.isdecimal():
            return
        is_new = sender not in self._peers
        peer = self._peers.setdefault(sender, _Peer(0))
        if int(changes) != peer.changes + (".change-" in msg.reply):
            self.missed.set()
        peer.heard_us, peer.changes = self._clock.monotonic_us(), int(changes)
        if is_new:
            await self.send(_HEARTBEAT, self.state)
        if topic == _HEARTBEAT:
            peer.state = msg.data
        elif topic == _GOODBYE:
            self._peers.pop(sender, None)
        elif len(self._tasks) >= _MAX_HANDLERS:
            self.missed.set()
        else:
            task = asyncio.create_task(self._apply(topic, msg))
            self._tasks.add(task)
            task.add_done_callback(self._tasks.discard)

    async def _apply(self, topic: str, msg: Msg) -> None:
        answer = None
        try:
            if handler := self._handlers.get(topic):  # a later release has more topics
                answer = await handler(msg.data)
        except Exception as error:  # noqa: BLE001 - the edge of a task
            self.missed.set()
            details = None if isinstance(error, KilocamError) else error
            _log.warning("%s of another server: %s", msg.subject, error, exc_info=details)
        if msg.reply:
            await self._publish(msg.reply, answer or b"")

    async def _receive_answer(self, msg: Msg) -> None:
        question = self._questions.get(msg.subject.removeprefix(self._inbox))
        if question is None:
            return
        if msg.data:
            question.answers.append(msg.data)
        question.waiting_for.discard((msg.headers or {}).get(_SENDER, ""))
        if not question.waiting_for:
            question.complete.set()
