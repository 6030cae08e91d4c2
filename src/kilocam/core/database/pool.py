"""A connection pool for one login on one server, limited in size and time.

A transaction has these steps, each with a time limit (`PoolLimits`): 1. wait for a free connection
slot, and up to `grow_after_s` for an open connection; 2. check the circuit breaker; 3. take or open
a connection; 4. BEGIN and set the context; 5. run the caller's statements; 6. COMMIT, or ROLLBACK
after an exception; 7. return the connection. A connection that did not answer in time is closed,
never reused.
"""

import asyncio
import json
import random
from collections.abc import AsyncIterator, Iterator, Mapping
from contextlib import asynccontextmanager, contextmanager, suppress
from dataclasses import dataclass
from typing import Any, cast
from weakref import WeakSet

import asyncpg

from kilocam.core import CircuitBreaker, SystemClock
from kilocam.core.database.credentials import redact_url
from kilocam.core.database.error_mapping import (
    CONNECTION_ERRORS,
    connection_error,
    map_driver_errors,
)
from kilocam.core.database.errors import DatabaseBusy, DatabaseError, DatabaseUnavailable
from kilocam.core.database.primary import connect_to_primary
from kilocam.core.database.transaction import Transaction
from kilocam.core.errors import undo_on_error

_PG_EPOCH_US = 946_684_800_000_000
_IDLE_IN_TRANSACTION_MS = 60_000
_KEEP_IDLE_S = 20.0
"""Each connection is a process of some megabytes in the server, and a burst opens many."""
_PROMPT_CONNECTIONS = 2
"""Up to this number of connections are opened at once, without waiting for `grow_after_s`."""
_ROLLBACK_S = 1.0
_PROBE_EVERY_S = 0.5
"""Interval between attempts to connect while the database is unavailable."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PoolLimits:
    """Number of connections of a process to one server, and time limits."""

    connections: int = 8
    grow_after_s: float = 0.0
    """How long a caller waits for a connection in use to become free, before it opens another
    one."""
    free_place_s: float = 5.0
    connect_s: float = 3.0
    begin_s: float = 3.0
    statement_s: float = 10.0
    """The server cancels a statement then; the client closes the connection 1 s later."""


class Pool:
    """Transactions for one login on one server.

    With `probes`, a task tests a failed server, and callers are refused at once until it answers.
    So a frozen server does not slow down loops that also serve others.
    """

    def __init__(
        self, url: str, *, application: str, limits: PoolLimits, probes: bool = False
    ) -> None:
        self.where = redact_url(url)
        self._url = url
        self._application = application
        self._limits = limits
        self._free = asyncio.Semaphore(limits.connections)
        self._breaker = CircuitBreaker(SystemClock(), random.Random())  # noqa: S311 - jitter
        self._pool: asyncpg.Pool[asyncpg.Record] | None = None
        self._opening = asyncio.Lock()
        self._is_closed = False
        self._connections: WeakSet[asyncpg.Connection[Any]] = WeakSet()
        self._user_count = 0
        self._returned: asyncio.Future[None] | None = None
        """Done when the next user leaves its connection."""
        self._probes = probes
        self._probe: asyncio.Task[None] | None = None
        self._problem = ""
        """Why callers are refused while the probe runs."""

    async def close(self) -> None:
        """Close all connections, including those in use."""
        self._probes, self._is_closed = False, True
        if self._probe is not None:
            self._probe.cancel()
            await asyncio.wait([self._probe])
        if self._pool is not None:
            self._pool.terminate()

    @asynccontextmanager
    async def transaction(
        self, context: Mapping[str, str], first: str = "", *args: object
    ) -> AsyncIterator[Transaction]:
        """One transaction, with the constant settings in `context`.

        The statement `first` runs within the time limit of BEGIN, and gives `first_value`.
        """
        try:
            async with self._connection() as connection:
                transaction = Transaction(connection, self.where, self._limits.statement_s + 1)
                transaction.first_value = await self._begin(connection, context, first, args)
                try:
                    yield transaction
                except BaseException as error:
                    await self._undo(connection, error)
                    raise
                await self._commit(connection)
        except DatabaseUnavailable as error:
            error.is_counted = True
            raise

    def _record_failure(self, error: Exception) -> None:
        if not self._probes:
            self._breaker.record_failure()
        elif not self._problem:
            self._problem = str(error)
            self._probe = asyncio.create_task(self._probe_until_answered())

    async def _probe_until_answered(self) -> None:
        while self._problem:
            try:
                (await connect(self._url, self._application, self._limits)).terminate()
                self._problem = ""
            except DatabaseError as error:
                self._problem = str(error)
                await asyncio.sleep(_PROBE_EVERY_S)

    @asynccontextmanager
    async def _connection(self) -> AsyncIterator[asyncpg.Connection[Any]]:
        if self._problem:
            raise DatabaseUnavailable(self._problem)
        grows_at_s = asyncio.get_running_loop().time() + self._limits.grow_after_s
        try:
            async with asyncio.timeout(self._limits.free_place_s):
                await self._free.acquire()
        except TimeoutError:
            raise DatabaseBusy(
                f"all {self._limits.connections} connections to the database {self.where} were "
                f"in use for {self._limits.free_place_s:g} s: ask for less at a time"
            ) from None
        try:
            await self._wait_for_open_connection(grows_at_s)
            with self._counting_user():
                pool, connection = await self._acquire()
                try:
                    yield connection
                finally:
                    await self._give_back(pool, connection)
        finally:
            self._free.release()

    async def _wait_for_open_connection(self, ends_s: float) -> None:
        loop = asyncio.get_running_loop()
        while (left_s := ends_s - loop.time()) > 0:
            open_count = self._pool.get_size() if self._pool else 0
            if self._user_count < max(_PROMPT_CONNECTIONS, open_count):
                return
            self._returned = self._returned or loop.create_future()
            await asyncio.wait([self._returned], timeout=left_s)

    @contextmanager
    def _counting_user(self) -> Iterator[None]:
        self._user_count += 1
        try:
            yield
        finally:
            self._user_count -= 1
            if self._returned is not None:
                self._returned.set_result(None)
                self._returned = None

    async def _acquire(self) -> tuple[asyncpg.Pool[asyncpg.Record], Any]:
        if self._problem or not self._breaker.allow_call():
            raise DatabaseUnavailable(
                f"database {self.where} did not answer a moment ago; "
                "it is tried again within seconds"
            )
        try:
            with map_driver_errors(self.where):
                async with asyncio.timeout(self._limits.connect_s):
                    pool = await self._opened()
                    return pool, await pool.acquire()
        except DatabaseError as error:
            self._record_failure(error)
            raise

    async def _give_back(self, pool: asyncpg.Pool[asyncpg.Record], connection: Any) -> None:
        # `Any`: the driver's proxy type is private to it.
        try:
            await pool.release(connection, timeout=self._limits.begin_s)
        except CONNECTION_ERRORS as error:  # the driver has closed it
            self._record_failure(connection_error(self.where, error))

    async def _begin(
        self,
        connection: asyncpg.Connection[Any],
        context: Mapping[str, str],
        first: str,
        args: tuple[object, ...],
    ) -> object:
        settings = "".join(f"; set local {name} = {value}" for name, value in context.items())
        try:
            with map_driver_errors(self.where):
                async with asyncio.timeout(self._limits.begin_s):
                    await connection.execute("begin" + settings)
                    value = await connection.fetchval(first, *args) if first else None
        except BaseException as error:
            await self._undo(connection, error)
            raise
        self._breaker.record_success()
        return value

    async def _commit(self, connection: asyncpg.Connection[Any]) -> None:
        try:
            with map_driver_errors(self.where):
                status = await connection.execute("commit", timeout=self._limits.statement_s)
        except BaseException as error:
            await self._undo(connection, error)
            raise
        if status != "COMMIT":
            raise DatabaseError(
                f"database {self.where}: an error inside the transaction was ignored, "
                "so nothing was stored"
            )

    async def _undo(self, connection: asyncpg.Connection[Any], error: BaseException) -> None:
        if isinstance(error, DatabaseUnavailable) and not error.is_counted:
            self._record_failure(error)
            _cut(connection)
            # After a failover the idle ones are dead too, and each would cost a deadline.
            for other in list(self._connections):
                if not (other.is_closed() or other.is_in_transaction()):
                    other.terminate()
            return
        try:
            async with asyncio.timeout(_ROLLBACK_S):
                await connection.execute("rollback")
        except (*CONNECTION_ERRORS, asyncpg.PostgresError):
            _cut(connection)
        except asyncio.CancelledError:
            _cut(connection)
            raise

    async def _prepare(self, connection: asyncpg.Connection[Any]) -> None:
        await prepare_connection(connection, limits=self._limits)
        self._connections.add(connection)

    async def _opened(self) -> asyncpg.Pool[asyncpg.Record]:
        async with self._opening:
            if self._is_closed:
                raise asyncpg.InterfaceError("pool is closed")
            if self._pool is None:
                self._pool = await asyncpg.create_pool(
                    self._url,
                    min_size=0,
                    max_size=self._limits.connections,
                    timeout=self._limits.connect_s,
                    command_timeout=self._limits.statement_s + 1,
                    max_inactive_connection_lifetime=_KEEP_IDLE_S,
                    init=self._prepare,
                    reset=_leave,
                    connect=cast("Any", connect_to_primary),  # the stubs want all its options
                    server_settings=_startup(self._application),
                )
            return self._pool


def _cut(connection: asyncpg.Connection[Any]) -> None:
    with suppress(asyncpg.InterfaceError):  # the driver has released it already
        connection.terminate()


def _startup(application: str) -> dict[str, str]:
    """Startup parameters; PgBouncer refuses all others."""
    return {"application_name": application, "timezone": "UTC"}


async def _leave(_connection: asyncpg.Connection[Any]) -> None:
    """Skip the driver's reset, which costs a round trip.

    All settings are local to a transaction.
    """


async def prepare_connection(connection: asyncpg.Connection[Any], *, limits: PoolLimits) -> None:
    """Set session limits; convert times to microseconds since 1970 UTC, and JSON to values."""
    await _set_limits(connection, limits)
    await _set_codecs(connection)


async def _set_limits(connection: asyncpg.Connection[Any], limits: PoolLimits) -> None:
    await connection.execute(
        f"set statement_timeout = {int(limits.statement_s * 1000)};"
        f"set lock_timeout = {int(limits.statement_s * 1000)};"
        f"set idle_in_transaction_session_timeout = {_IDLE_IN_TRANSACTION_MS};"
        "set jit = off"  # our statements are short
    )
    # Without it a tenant with 1 % of the rows gets 9 of 20 nearest rows. A server without pgvector
    # ignores the setting; an old pgvector refuses it.
    with suppress(asyncpg.PostgresError):
        await connection.execute("set hnsw.iterative_scan = 'strict_order'")


async def _set_codecs(connection: asyncpg.Connection[Any]) -> None:
    await connection.set_type_codec(
        "timestamptz",
        schema="pg_catalog",
        encoder=lambda wall_us: (wall_us - _PG_EPOCH_US,),
        decoder=lambda value: value[0] + _PG_EPOCH_US,
        format="tuple",
    )
    for name in ("json", "jsonb"):
        await connection.set_type_codec(
            name, schema="pg_catalog", encoder=json.dumps, decoder=json.loads
        )


async def connect(url: str, application: str, limits: PoolLimits) -> asyncpg.Connection[Any]:
    """Open one connection outside any pool, for work that needs its own session.

    Raises:
        DatabaseUnavailable: the connection failed or took too long.
    """
    with map_driver_errors(redact_url(url)):
        async with asyncio.timeout(limits.connect_s):
            connection = await connect_to_primary(
                url, command_timeout=limits.statement_s + 1, server_settings=_startup(application)
            )
            with undo_on_error(connection.terminate):
                await prepare_connection(connection, limits=limits)
    return connection


@contextmanager
def using_connection(connection: asyncpg.Connection[Any], url: str) -> Iterator[None]:
    """Raise Kilocam's errors for those of the driver, and end the connection after the block."""
    try:
        with map_driver_errors(redact_url(url)):
            yield
    finally:
        connection.terminate()


async def ping(url: str, timeout_s: float = 2.0) -> bool:
    """Whether the server accepts logins; False while it starts or recovers.

    Raises:
        DatabaseUnavailable: no answer within `timeout_s`, for example from a frozen server.
    """
    try:
        async with asyncio.timeout(timeout_s):
            connection = await connect_to_primary(url)
            try:
                return bool(await connection.fetchval("select true"))
            finally:
                connection.terminate()
    except asyncpg.CannotConnectNowError:
        return False
    except CONNECTION_ERRORS as error:
        raise connection_error(redact_url(url), error) from error
