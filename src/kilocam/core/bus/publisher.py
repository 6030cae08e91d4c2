"""Publishes messages with acknowledgements, without waiting for each one."""

import asyncio
import json
import logging
from collections import deque
from collections.abc import Mapping
from dataclasses import dataclass

from nats.aio.msg import Msg

from kilocam.core.bus.connection import BusConnection, BusSession, map_nats_errors
from kilocam.core.bus.errors import (
    BusBusy,
    BusError,
    BusUnavailable,
    RevisionConflict,
    UnencodableMessage,
)
from kilocam.core.bus.jetstream_config import is_in_cluster

ID_HEADER = "Nats-Msg-Id"
EXPECTED_REVISION_HEADER = "Nats-Expected-Last-Subject-Sequence"
EXPECTED_ID_HEADER = "Nats-Expected-Last-Msg-Id"

_SWEEP_S = 0.25
_WRONG_REVISION = (10070, 10071, 10164)
"""JetStream's error codes for a failed compare-and-set: wrong last message id, wrong last sequence,
and (in a cluster) another write of the key in progress."""
_HEADERS_ALLOWANCE = 4096

_REMEDY = (
    "free space on its disk, then restart nats-server, which refuses all writes after a failed one"
)
_CLUSTER_REMEDY = (
    "this takes seconds after a server has failed; if it lasts, check that two of three servers "
    "run and have free space"
)

_log = logging.getLogger(__name__)


@dataclass(slots=True)
class _Message:
    token: str
    subject: str
    headers: dict[str, str]
    body: bytes
    deadline: float
    stored: asyncio.Future[int]


class Publisher:
    """Sends messages in order; each is acknowledged or failed within `ack_s`.

    A failed message may still have been stored. So the sender repeats it with the same id.
    """

    def __init__(self, connection: BusConnection, *, window: int, ack_s: float) -> None:
        self._connection = connection
        self._window = window
        self._ack_s = ack_s
        self._outgoing: deque[_Message] = deque()
        self._wake, self._published = asyncio.Event(), asyncio.Event()
        self._waiting: dict[str, _Message] = {}
        self._next_token = 0
        self._session: BusSession | None = None
        self._inbox = ""
        self._refused: dict[str, str] = {}
        """The reason for each stream that did not store its last message. A new connection clears
        it."""
        self.sent = 0
        self.stored = 0
        self.duplicates = 0
        self.failed = 0

    @property
    def pending(self) -> int:
        """Number of messages that are neither acknowledged nor failed."""
        return len(self._waiting)

    @property
    def problem(self) -> str:
        """Why a connected server does not store messages; empty if it does."""
        return next(iter(self._refused.values()), "")

    async def attach(self, session: BusSession) -> None:
        """Use a new connection; called before any other user gets it."""
        self._refused.clear()
        inbox = session.client.new_inbox()
        await session.client.subscribe(f"{inbox}.*", cb=self._take_ack)
        self._session, self._inbox = session, inbox

    def publish(self, subject: str, headers: Mapping[str, str], body: bytes) -> asyncio.Future[int]:
        """Queue a message; the future returns its sequence in the stream.

        Raises:
            BusUnavailable: there is no connection.
            BusBusy: too many messages are not acknowledged yet.
            UnencodableMessage: the message is larger than the server allows.
        """
        session = self._connection.session()
        if len(self._waiting) >= self._window:
            raise BusBusy(
                f"{self._window} messages wait for {self._connection.target.redacted_url}"
            )
        if len(body) > session.client.max_payload - _HEADERS_ALLOWANCE:
            raise UnencodableMessage(f"message of {len(body)} bytes for {subject} is too large")
        loop = asyncio.get_running_loop()
        self._next_token += 1
        message = _Message(
            token=str(self._next_token),
            subject=subject,
            headers=dict(headers),
            body=body,
            deadline=loop.time() + self._ack_s,
            stored=loop.create_future(),
        )
        message.stored.add_done_callback(_retrieve_exception)
        self._waiting[message.token] = message
        self._outgoing.append(message)
        self._wake.set()
        self._published.set()
        return message.stored

    async def run(self) -> None:
        """Send queued messages and fail late ones, without end."""
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self._send())
            tasks.create_task(self._sweep())

    async def _send(self) -> None:
        while True:
            await self._wake.wait()
            self._wake.clear()
            while self._outgoing:
                message = self._outgoing.popleft()
                if not message.stored.done():
                    await self._send_one(message)

    async def _send_one(self, message: _Message) -> None:
        session = self._session
        if session is None or session.lost.is_set():
            self._fail(message, self._lost())
            return
        try:
            with map_nats_errors(self._connection.target.redacted_url):
                await session.client.publish(
                    message.subject,
                    message.body,
                    reply=f"{self._inbox}.{message.token}",
                    headers=message.headers,
                )
            self.sent += 1
        except BusUnavailable as error:
            self._fail(message, error)

    async def _sweep(self) -> None:
        """Fail messages that are late or whose connection was lost.

        Messages are sorted by deadline.
        """
        now = woke_at = asyncio.get_running_loop().time()
        while True:
            if not self._waiting:
                self._published.clear()
                await self._published.wait()
                now = next((each.deadline - self._ack_s for each in self._waiting.values()), now)
            await asyncio.sleep(_SWEEP_S)
            lost = self._session is None or self._session.lost.is_set()
            before, now = now, asyncio.get_running_loop().time()
            if now - before > _SWEEP_S + self._ack_s / 2:
                woke_at = now  # this process stood still, so it could not read answers
            for message in list(self._waiting.values()):
                if lost:
                    self._fail(message, self._lost())
                elif message.deadline <= now:
                    late = f"the bus did not acknowledge {message.subject} in {self._ack_s:g} s"
                    if message.deadline - self._ack_s >= woke_at:
                        self._refuse(message, late)
                    self._fail(message, BusUnavailable(late))
                elif not message.stored.cancelled():
                    break

    def _lost(self) -> BusUnavailable:
        return BusUnavailable(f"the connection to {self._connection.target.redacted_url} was lost")

    async def _take_ack(self, msg: Msg) -> None:
        message = self._waiting.get(msg.subject.rpartition(".")[2])
        if message is None:
            return
        result = _read_ack(message.subject, msg)
        if isinstance(result, BusUnavailable):
            self._refuse(message, str(result))
        if isinstance(result, BusError):
            self._fail(message, result)
            return
        self._refused.pop(_kind(message.subject), None)
        sequence, duplicate = result
        self._waiting.pop(message.token, None)
        self.stored += 1
        self.duplicates += duplicate
        if not message.stored.done():
            message.stored.set_result(sequence)

    def _refuse(self, message: _Message, why: str) -> None:
        """Remember and log once that a connected server does not store messages."""
        kind = _kind(message.subject)
        if kind not in self._refused:
            target = self._connection.target
            remedy = "it is restarted once its disk has room" if target.ours else _REMEDY
            if self._session is not None and is_in_cluster(self._session.client):
                remedy = _CLUSTER_REMEDY
            self._refused[kind] = (
                f"the bus {target.redacted_url} answers but stores no messages ({why}): {remedy}"
            )
            _log.warning("%s", self._refused[kind])

    def _fail(self, message: _Message, error: BusError) -> None:
        self._waiting.pop(message.token, None)
        self.failed += 1
        if not message.stored.done():
            message.stored.set_exception(error)


def _kind(subject: str) -> str:
    """The common prefix of a stream's subjects: `gops`, `$KV.leases_analyse`."""
    parts = subject.split(".")
    return ".".join(parts[: 2 if parts[0] == "$KV" else 1])


def _read_ack(subject: str, msg: Msg) -> tuple[int, bool] | BusError:
    if msg.headers and msg.headers.get("Status") == "503":
        return BusUnavailable(f"no stream takes {subject}")
    try:
        answer = json.loads(msg.data)
        if error := answer.get("error"):
            text = f"{subject}: {error.get('description')}"
            wrong_revision = error.get("err_code") in _WRONG_REVISION
            return RevisionConflict(text) if wrong_revision else BusUnavailable(text)
        return int(answer["seq"]), bool(answer.get("duplicate"))
    except (ValueError, KeyError, TypeError, AttributeError) as error:
        return BusUnavailable(f"{subject}: the server's answer is unreadable: {error}")


def _retrieve_exception(stored: asyncio.Future[int]) -> None:
    """Retrieve a future's exception, so that asyncio does not log it as never retrieved.

    Some senders ignore the future, and repeat from a checkpoint instead.
    """
    if not stored.cancelled():
        stored.exception()
