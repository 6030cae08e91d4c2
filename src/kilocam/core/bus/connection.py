"""The connection to the NATS server, with its own reconnection.

The client library's reconnection is off. It waits until the old socket is closed, which never
happens with a frozen server and unsent bytes. It also keeps subscriptions that the server may have
lost. So each connection is a `BusSession` that ends for good, and its users continue on the next
one from their last position.
"""

import asyncio
import logging
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from contextlib import asynccontextmanager, contextmanager, suppress
from dataclasses import dataclass, field
from urllib.parse import urlsplit

import nats.errors
import nats.js.errors
from nats.aio.client import Client
from nats.aio.msg import Msg
from nats.aio.transport import TcpTransport

from kilocam.core.background import align_pause, wait_for_event
from kilocam.core.bus.errors import BusConflict, BusError, BusUnavailable
from kilocam.core.retry import backoff

_CONNECT_S = 5
_CONNECT_ONE_S = 2
"""Time limit for connecting to one server of several, so that a dead machine leaves time to try the
next one."""
_PING_EVERY_S = 2.0
_PONG_WITHIN_S = 4
_CONFLICT_RETRY_S = 10.0
_MOMENT_S = 5.0
"""A lost connection is logged only after it has been away for this long."""
_UNSUBSCRIBE_S = 0.5
_PREPARE_S = 20.0
"""Time limit for creating or checking the streams on a new connection."""
_FIRST_RETRY_S, _LONGEST_RETRY_S = 0.2, 2.0
_CLOSE_S = 1.0
_PENDING_BYTES = 8 << 20
"""The client library buffers this much before a publish waits for the socket."""

_log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True, kw_only=True)
class BusTarget:
    """Address and login of the server.

    Attributes:
        url: `nats://host:port`, several separated by commas; may contain a login.
        ours: whether it is the embedded server, whose streams Kilocam may change.
    """

    url: str
    user: str = ""
    password: str = field(default="", repr=False)
    ours: bool = False

    @property
    def redacted_url(self) -> str:
        """The address without the login."""
        hosts = [urlsplit(url.strip()).netloc.rpartition("@")[2] for url in self.url.split(",")]
        return "nats://" + ",".join(hosts)


def _raise_if_cancelled() -> None:
    """Raise a pending cancellation of this task, which nats-py can swallow while it flushes."""
    if (task := asyncio.current_task()) is not None and task.cancelling():
        raise asyncio.CancelledError


@dataclass(eq=False)
class BusSession:
    """One connection; `lost` is set when it has ended."""

    client: Client
    lost: asyncio.Event = field(default_factory=asyncio.Event)

    @asynccontextmanager
    async def subscribed(
        self, subject: str, receive: Callable[[Msg], Awaitable[None]]
    ) -> AsyncIterator[None]:
        """Pass a subject's messages to `receive` during the block.

        The subscription ends with the block, so a task that restarts gets no message twice.
        """
        subscription = await self.client.subscribe(subject, cb=receive)
        try:
            yield
        finally:
            if not self.lost.is_set():
                with suppress(nats.errors.Error, OSError):  # it ends with the connection
                    async with asyncio.timeout(_UNSUBSCRIBE_S):
                        await subscription.unsubscribe()


class BusConnection:
    """The connection of a `Bus`, renewed by `run`."""

    def __init__(
        self, target: BusTarget, name: str, prepare: Callable[[BusSession], Awaitable[None]]
    ) -> None:
        self.target = target
        self.connects = 0
        self.new_streams: dict[str, int] = {}
        """The creation time (epoch) of each stream that was deleted and created again, so that this
        is logged only once."""
        self._name = name
        self._prepare = prepare
        self._session: BusSession | None = None
        self._up = asyncio.Event()
        self._problem: BusError = BusUnavailable(
            f"the bus {target.redacted_url} is not yet connected"
        )
        self._away_since = time.monotonic()
        self._logged = ""

    @property
    def problem(self) -> str:
        """Why there is no connection; empty if there is one."""
        return "" if self._session else str(self._problem)

    def session(self) -> BusSession:
        """The current connection.

        Raises:
            BusUnavailable: there is no connection.
            BusConflict: a stream on the server has a wrong configuration.
        """
        if self._session is None:
            raise type(self._problem)(str(self._problem))
        return self._session

    async def wait(self, deadline_s: float | None) -> BusSession:
        """Wait for a connection; after the deadline raises the same errors as `session`."""
        await wait_for_event(self._up, deadline_s)
        return self.session()

    async def run(self) -> None:
        """Connect, watch the connection and reconnect, without end."""
        failures = 0
        while True:
            try:
                session = await self._open()
            except BusError as error:
                _raise_if_cancelled()
                self._note(error)
                failures += 1
                wait_s = backoff(failures, _FIRST_RETRY_S, _LONGEST_RETRY_S)
                await asyncio.sleep(_CONFLICT_RETRY_S if isinstance(error, BusConflict) else wait_s)
                continue
            except Exception as error:
                self._note(
                    BusUnavailable(
                        f"the bus {self.target.redacted_url} sent an unexpected answer "
                        f"({error!r}); check that bus.url is a NATS server with JetStream"
                    )
                )
                raise
            failures = 0
            await self._live(session)

    async def _live(self, session: BusSession) -> None:
        self._session = session
        self.connects += 1
        self._up.set()
        _log.info("connected to the bus %s", self.target.redacted_url)
        try:
            await self._until_lost(session)
        finally:
            self._session = None
            self._away_since, self._logged = time.monotonic(), ""
            self._up.clear()
            session.lost.set()
            await abort_connection(session.client)
        self._note(BusUnavailable(f"the bus {self.target.redacted_url} does not answer"))

    def _note(self, error: BusError) -> None:
        """Log a problem once it has lasted: short interruptions at start and stop are normal."""
        self._problem = error
        lasts = time.monotonic() - self._away_since >= _MOMENT_S
        if (lasts or isinstance(error, BusConflict)) and self._logged != str(error):
            self._logged = str(error)
            _log.warning("%s", error)

    async def _open(self) -> BusSession:
        client = Client()
        session = BusSession(client)
        try:
            async with asyncio.timeout(_CONNECT_S):
                await self._connect(client, session)
            async with asyncio.timeout(_PREPARE_S):
                with map_nats_errors(self.target.redacted_url):
                    await self._prepare(session)
        except BaseException as error:
            session.lost.set()
            await abort_connection(client)
            if isinstance(error, TimeoutError):
                raise BusUnavailable(
                    f"the bus {self.target.redacted_url} does not answer"
                ) from None
            raise
        return session

    async def _connect(self, client: Client, session: BusSession) -> None:
        async def closed() -> None:
            session.lost.set()

        failed: list[Exception] = []

        async def problem(error: Exception) -> None:
            failed.append(error)
            del failed[:-1]

        target = self.target
        try:
            await client.connect(
                [url.strip() for url in target.url.split(",")],
                user=target.user or None,
                password=target.password or None,
                name=f"kilocam {self._name}",
                allow_reconnect=False,
                max_reconnect_attempts=1,
                reconnect_time_wait=0,
                connect_timeout=_CONNECT_ONE_S if "," in target.url else _CONNECT_S,
                pending_size=_PENDING_BYTES,
                flush_timeout=_PONG_WITHIN_S,
                closed_cb=closed,
                error_cb=problem,
            )
        except (OSError, nats.errors.Error) as error:
            cause = (
                failed[-1] if isinstance(error, nats.errors.NoServersError) and failed else error
            )
            raise BusUnavailable(_explain(target.redacted_url, cause)) from None

    async def _until_lost(self, session: BusSession) -> None:
        while not session.lost.is_set():
            _raise_if_cancelled()
            if await wait_for_event(session.lost, align_pause(_PING_EVERY_S)):
                return
            try:
                with map_nats_errors(self.target.redacted_url):
                    async with asyncio.timeout(_PONG_WITHIN_S + 1):
                        await session.client.flush(_PONG_WITHIN_S)
            except BusUnavailable:
                return


def _explain(server: str, error: Exception) -> str:
    if isinstance(error, nats.errors.AuthorizationError) or "uthorization" in str(error):
        return f"the bus {server} refuses our login; check user and password in bus.url"
    if isinstance(error, ConnectionRefusedError):
        return f"the bus {server} refuses connections; is the server running?"
    if isinstance(error, TimeoutError):
        return f"the bus {server} does not answer"
    return f"the bus {server} cannot be reached: {str(error) or type(error).__name__}"


async def abort_connection(client: Client) -> None:
    """Close a connection without waiting for the server."""
    # close() would first wait for unsent bytes to leave, which a frozen server never takes; there
    # is no public way to abort (nats-py 2.16).
    transport = client._transport
    if isinstance(transport, TcpTransport) and transport._io_writer is not None:
        transport._io_writer.transport.abort()
    # close() would write them, and uvloop's RuntimeError would take the place of a cancellation.
    client._pending, client._pending_data_size = [], 0
    with suppress(OSError, nats.errors.Error, TimeoutError):
        async with asyncio.timeout(_CLOSE_S):
            await client.close()


@contextmanager
def map_nats_errors(server: str) -> Iterator[None]:
    """Convert errors of the client library and restore lost cancellations.

    Flushing (nats-py 2.16) can swallow a cancellation. The task's state still shows it.
    """
    try:
        yield
    except nats.js.errors.APIError as error:
        raise BusUnavailable(f"the bus {server} refused: {error.description}") from None
    except (OSError, nats.errors.Error) as error:
        raise BusUnavailable(_explain(server, error)) from None
    finally:
        _raise_if_cancelled()
