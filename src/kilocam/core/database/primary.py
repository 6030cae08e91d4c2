"""Connects to the primary among the hosts of an address.

The driver tries hosts one after the other and accepts a standby. So one dead machine would use up
the whole time limit, and a standby would refuse every change. Here all hosts are tried at once.
"""

import asyncio
from typing import Any
from urllib.parse import urlsplit

import asyncpg
from asyncpg import exceptions as pg

_REFUSALS = (pg.InvalidCatalogNameError, pg.InvalidAuthorizationSpecificationError)
"""Answers that a standby shares with its primary, and that say more than "unreachable"."""
_AFTER_REFUSAL_S = 1.0


def host_urls(url: str) -> list[str]:
    """One address for each host of `url`."""
    parts = urlsplit(url)
    login, at, hosts = parts.netloc.rpartition("@")
    if "," not in hosts:
        return [url]
    return [parts._replace(netloc=login + at + host).geturl() for host in hosts.split(",")]


async def connect_to_primary(url: str, **options: Any) -> asyncpg.Connection[Any]:
    """Open a connection; `options` and errors are the driver's. The caller sets the time limit."""
    urls = host_urls(url)
    if len(urls) == 1:
        return await _connect(url, options)
    options["target_session_attrs"] = "primary"
    attempts = [asyncio.create_task(_connect(each, options)) for each in urls]
    chosen = None
    try:
        chosen = await _first_success(attempts)
        connection: asyncpg.Connection[Any] = chosen.result()
        return connection
    finally:
        for attempt in attempts:
            if attempt is not chosen:
                attempt.add_done_callback(_discard)
                attempt.cancel()


async def _connect(url: str, options: dict[str, Any]) -> asyncpg.Connection[Any]:
    connection: asyncpg.Connection[Any] = await asyncpg.connect(url, **options)
    return connection


async def _first_success(attempts: list[asyncio.Task[Any]]) -> asyncio.Task[Any]:
    pending, refusal = set(attempts), None
    while pending:
        done, pending = await asyncio.wait(
            pending,
            timeout=_AFTER_REFUSAL_S if refusal else None,
            return_when=asyncio.FIRST_COMPLETED,
        )
        if not done:
            break
        for attempt in done:
            if (error := attempt.exception()) is None:
                return attempt
            if isinstance(error, _REFUSALS):
                refusal = error
    if refusal:
        raise refusal
    reasons = "; ".join(_reason(attempt.exception()) for attempt in attempts)
    raise ConnectionError(f"none of its hosts is the primary: {reasons}")


def _reason(error: BaseException | None) -> str:
    if isinstance(error, pg.TargetServerAttributeNotMatched):
        return "a standby"
    return str(error).partition("\n")[0] or "no answer"


def _discard(attempt: asyncio.Task[Any]) -> None:
    if not attempt.cancelled() and attempt.exception() is None:
        attempt.result().terminate()
