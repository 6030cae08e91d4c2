"""Pulls the messages of one consumer, one batch at a time, and continues after reconnections."""

import asyncio
import json
import logging
from collections.abc import AsyncGenerator, Callable
from contextlib import aclosing, suppress
from datetime import datetime

import nats.errors
from nats.aio.msg import Msg

from kilocam.core import RetryDelay
from kilocam.core.bus.connection import BusConnection, BusSession, BusTarget, map_nats_errors
from kilocam.core.bus.errors import BusError, BusUnavailable

_BATCH = 256
_EXPIRES_S = 30
_HEARTBEAT_S = 2
_SILENCE_S = 5.0
_QUIET_EXPIRES_S = 60
"""Lifetime of a pull request without heartbeats. It is long, because the requests for 64 partitions
are most of the messages in a small installation."""
_PROMPT_S = 10.0
"""If the last pull request ended less than this long ago, the server still has the consumer, and
the next request needs no heartbeats."""
_NS = 1_000_000_000
RETRY_S = 0.5

_log = logging.getLogger(__name__)


async def read_sessions[T](
    connection: BusConnection, subject: str, read: Callable[[BusSession], AsyncGenerator[T]]
) -> AsyncGenerator[T]:
    """Yield the items of `read` without end; it is called again for each new connection."""
    retry = RetryDelay(_log, f"reading {subject}", first_s=RETRY_S, longest_s=RETRY_S)
    while True:
        try:
            session = await connection.wait(None)
            async with aclosing(read(session)) as items:
                async for item in items:
                    retry.succeeded()
                    yield item
        except BusError as error:
            if connection.problem:  # `BusConnection` logs it
                await asyncio.sleep(retry.next_s())
            else:
                await retry.wait(error)


async def pull_messages(
    session: BusSession, target: BusTarget, stream: str, consumer: str
) -> AsyncGenerator[Msg]:
    """Yield the messages of a new consumer until the connection ends.

    The embedded server loses a consumer only with the connection, with notice, or after a pause of
    the reader. So it sends heartbeats only after such a pause.

    Raises:
        BusUnavailable: the connection, stream or consumer is lost; continue with a new session.
    """
    client, server, now_s = session.client, target.redacted_url, asyncio.get_running_loop().time
    queue = _AnswerQueue(server)
    lost = asyncio.ensure_future(session.lost.wait())
    lost.add_done_callback(lambda _: queue.fail("was lost"))
    with map_nats_errors(server):
        inbox = client.new_inbox()
        subscription = await client.subscribe(inbox, cb=queue.put)
    try:
        asked_until_s = now_s()
        while True:
            is_quiet = target.ours and now_s() - asked_until_s < _PROMPT_S
            asked_until_s, left = now_s(), _BATCH
            queue.expect_within(_SILENCE_S + _QUIET_EXPIRES_S * is_quiet)
            with map_nats_errors(server):
                await client.publish(
                    f"$JS.API.CONSUMER.MSG.NEXT.{stream}.{consumer}",
                    _request(is_quiet=is_quiet),
                    reply=inbox,
                )
            while left and (msg := await _next_message(server, queue)):
                left -= 1
                yield msg
            if left and is_quiet:  # the request has waited until its end
                asked_until_s += _QUIET_EXPIRES_S
    finally:
        lost.cancel()
        queue.close()
        if not session.lost.is_set():
            with suppress(OSError, nats.errors.Error):
                await subscription.unsubscribe()


def _request(*, is_quiet: bool) -> bytes:
    expires_s, heartbeat_s = (_QUIET_EXPIRES_S, 0) if is_quiet else (_EXPIRES_S, _HEARTBEAT_S)
    return json.dumps(
        {"batch": _BATCH, "expires": expires_s * _NS, "idle_heartbeat": heartbeat_s * _NS}
    ).encode()


class _AnswerQueue:
    """The server's answers to a consumer; their number is limited by the batch size of requests.

    One timer watches for silence, because a timeout for each message costs as much as reading it.
    """

    def __init__(self, server: str) -> None:
        self._server = server
        self._loop = asyncio.get_running_loop()
        self._queue: asyncio.Queue[Msg | str] = asyncio.Queue()
        self._waiting_since_s: float | None = None
        self._limit_s = _SILENCE_S
        self._timer = self._loop.call_later(_SILENCE_S, self._check_silence)

    def expect_within(self, limit_s: float) -> None:
        self._limit_s = limit_s
        self._timer.cancel()
        self._check_silence()

    async def put(self, msg: Msg) -> None:
        self._queue.put_nowait(msg)

    def fail(self, problem: str) -> None:
        self._queue.put_nowait(problem)

    def close(self) -> None:
        self._timer.cancel()

    async def get(self) -> Msg:
        self._waiting_since_s = self._loop.time()
        answer = await self._queue.get()
        self._waiting_since_s = None
        if isinstance(answer, str):
            raise BusUnavailable(f"the connection to {self._server} {answer}")
        return answer

    def _check_silence(self) -> None:
        since_s = self._waiting_since_s
        silent_s = 0.0 if since_s is None else self._loop.time() - since_s
        if silent_s >= self._limit_s:
            self.fail("is silent")
        else:
            self._timer = self._loop.call_later(self._limit_s - silent_s, self._check_silence)


async def _next_message(server: str, queue: _AnswerQueue) -> Msg | None:
    """Wait for the next message of a pull request; None when the request has ended.

    The server answers a request with messages and heartbeats, and finally a status (ADR-13).
    """
    while True:
        msg = await queue.get()
        status = msg.headers.get("Status") if msg.headers and not msg.data else None
        if status is None:
            return msg
        if status in ("404", "408"):
            return None
        if status != "100":
            text = (msg.headers or {}).get("Description", status)
            raise BusUnavailable(f"the bus {server} ended a consumer: {text}")


def to_microseconds(moment: datetime) -> int:
    """Microseconds since 1970 UTC, exactly."""
    whole = int(moment.replace(microsecond=0).timestamp())
    return whole * 1_000_000 + moment.microsecond
