"""Lets one of several machines do a piece of work, by an advisory lock of the database."""

import asyncio
import logging
from collections.abc import Callable, Coroutine

from blake3 import blake3

from kilocam.core import RetryDelay
from kilocam.core.database.credentials import APP, DatabaseSecrets, redact_url, with_login
from kilocam.core.database.error_mapping import map_driver_errors
from kilocam.core.database.errors import DatabaseError
from kilocam.core.database.pool import PoolLimits, connect

_SILENCE = "15s"
"""The server ends the session of a holder that is silent. A holder notices its own loss sooner."""
_LIMITS = PoolLimits(statement_s=5.0)

_log = logging.getLogger(__name__)


async def run_exclusively(
    url: str,
    secrets: DatabaseSecrets,
    name: str,
    work: Callable[[], Coroutine[None, None, None]],
    *,
    every_s: float = 2.0,
) -> None:
    """Run `work` whenever this process holds the lock `name`, until cancelled.

    The work is cancelled when the database does not confirm the lock, and is started again later.
    """
    url = with_login(url, APP, secrets.password(APP))
    key = int.from_bytes(blake3(name.encode()).digest(8), "big", signed=True)
    retry = RetryDelay(_log, f"{name}: taking its lock", first_s=every_s, longest_s=5 * every_s)
    while True:
        try:
            await _hold(url, key, work, every_s, retry)
        except DatabaseError as error:
            await retry.wait(error)


class ExclusiveLock:
    """For work that runs on each machine, and has steps that only one of them may do."""

    def __init__(self, url: str, secrets: DatabaseSecrets, name: str) -> None:
        self._url, self._secrets, self._name = url, secrets, name
        self.is_held = False

    async def run(self) -> None:
        """Take the lock when it is free, and keep it until cancelled."""
        await run_exclusively(self._url, self._secrets, self._name, self._keep)

    async def _keep(self) -> None:
        self.is_held = True
        try:
            await asyncio.Event().wait()
        finally:
            self.is_held = False


async def _hold(
    url: str,
    key: int,
    work: Callable[[], Coroutine[None, None, None]],
    every_s: float,
    retry: RetryDelay,
) -> None:
    connection = await connect(url, "kilocam-lock", _LIMITS)
    working: asyncio.Task[None] | None = None
    try:
        with map_driver_errors(redact_url(url)):
            await connection.execute(f"set idle_session_timeout = '{_SILENCE}'")
            while not await connection.fetchval("select pg_try_advisory_lock($1)", key):  # noqa: ASYNC110
                await asyncio.sleep(every_s)
        retry.succeeded()
        working = asyncio.create_task(work())
        while not (await asyncio.wait([working], timeout=every_s))[0]:
            with map_driver_errors(redact_url(url)):
                await connection.execute("select 1")
        working.result()
    finally:
        try:
            if working is not None:
                working.cancel()
                await asyncio.wait([working])
        finally:
            connection.terminate()
