"""Retries of calls to the queue, the database and recorders while these are unavailable."""

import asyncio
import logging
import math
import time
from collections import Counter
from collections.abc import Awaitable, Callable
from enum import Enum, auto
from typing import Final

from kilocam.analysis.errors import FootageAwayError, FootageError
from kilocam.analysis.pictures import PieceSource, StoredPieces
from kilocam.core import CameraKey, KilocamError, RetryDelay, is_partial_outage
from kilocam.events.kinds.analysis_results import ResultDeferred, ResultRejected

_log = logging.getLogger(__name__)

TEMPORARY_ERRORS = (KilocamError, OSError, TimeoutError)
"""Errors of an unavailable queue, database or recorder; the call is repeated."""
MAX_ATTEMPTS = 5
"""Attempts to store optional results, which are lost after that."""
_PARTIAL_WAIT_S = 0.02
"""The wait if only one shard is away: the work of other tenants stands in the same queues."""


class AttemptOutcome(Enum):
    """Result of a failed attempt."""

    FAILED = auto()


FAILED: Final = AttemptOutcome.FAILED


async def read_footage(
    source: PieceSource, key: CameraKey, from_us: int, to_us: int, limit_s: float
) -> StoredPieces:
    """Read stored footage.

    Raises:
        FootageError: reading took longer than `limit_s`, or the recorder is unavailable.
    """
    try:
        async with asyncio.timeout(limit_s):
            return await source.read(key, from_us, to_us)
    except TEMPORARY_ERRORS as error:
        raise FootageError(f"camera {key}: footage cannot be read: {error}") from error


class AwayRetry:
    """Gives a machine that has just come back the time to answer.

    Its windows may arrive through the queue a moment before its footage can be read. Analysis waits
    at most once in `every_s`, so the backlog of a dead machine does not hold up other cameras.
    """

    def __init__(self, wait_s: float = 1.0, longest_s: float = 5.0, every_s: float = 60.0) -> None:
        self._wait_s, self._longest_s, self._every_s = wait_s, longest_s, every_s
        self._began_s = -math.inf

    async def run[T](self, call: Callable[[], Awaitable[T]]) -> T:
        """Call until the footage is there; raises the last `FootageAwayError` if it stays away."""
        while True:
            try:
                return await call()
            except FootageAwayError:
                if time.monotonic() - self._began_s >= self._every_s:
                    self._began_s = time.monotonic()
                if time.monotonic() - self._began_s >= self._longest_s:
                    raise
            await asyncio.sleep(self._wait_s)


class Retry:
    """Attempts calls, and waits after each failure (`RetryDelay`), for each operation by itself.

    Args:
        timeout_s: of one attempt.
        longest_s: the longest wait.
    """

    def __init__(self, timeout_s: float, *, longest_s: float = 5.0) -> None:
        self._timeout_s = timeout_s
        self._longest_s = longest_s
        self._delays: dict[str, RetryDelay] = {}
        self.retries: Counter[str] = Counter()
        """Number of repeated calls, by operation."""

    async def attempt[T](self, operation: str, call: Awaitable[T]) -> T | AttemptOutcome:
        """Await the call; after a temporary failure wait and return `FAILED`.

        Raises:
            ResultDeferred, ResultRejected: the storage works, but cannot take this result.
        """
        try:
            async with asyncio.timeout(self._timeout_s):
                result = await call
        except ResultDeferred, ResultRejected:
            raise
        except TEMPORARY_ERRORS as error:
            await self.wait_after_failure(operation, error)
            return FAILED
        if delay := self._delays.pop(operation, None):
            delay.succeeded()
        return result

    async def attempt_repeatedly[T](
        self, operation: str, call: Callable[[], Awaitable[T]]
    ) -> T | AttemptOutcome:
        """Call up to `MAX_ATTEMPTS` times; `FAILED` if every attempt failed.

        Raises:
            ResultDeferred, ResultRejected: as in `attempt`.
        """
        for _ in range(MAX_ATTEMPTS):
            result = await self.attempt(operation, call())
            if not isinstance(result, AttemptOutcome):
                return result
        return FAILED

    async def attempt_until_done[T](self, operation: str, call: Callable[[], Awaitable[T]]) -> T:
        """Call until an attempt succeeds; it raises as `attempt` does."""
        while True:
            result = await self.attempt(operation, call())
            if not isinstance(result, AttemptOutcome):
                return result

    async def wait_after_failure(self, operation: str, error: Exception) -> None:
        """Count and log a failure, then wait."""
        self.retries[operation] += 1
        if is_partial_outage(error):
            await asyncio.sleep(_PARTIAL_WAIT_S)
            return
        delay = self._delays.get(operation)
        if delay is None:
            delay = self._delays[operation] = RetryDelay(
                _log, f"analysis: {operation}", first_s=0.5, longest_s=self._longest_s
            )
        await delay.wait(error)
