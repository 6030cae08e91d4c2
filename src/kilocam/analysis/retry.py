"""Retries of calls to the queue, the database and recorders while these are unavailable."""

import asyncio
import logging
import math
import time
from collections import Counter
from collections.abc import Awaitable, Callable
from contextvars import ContextVar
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
"""The wait after a failure of only one shard. It is short, because the work of other tenants waits
behind it."""
_FOOTAGE_GRACE_EVERY_S = 60.0
SLOW_S = 0.05
"""An attempt that takes longer counts as a wait."""
report_wait: ContextVar[Callable[[], None] | None] = ContextVar("report_wait", default=None)
"""A task may set it to a function that `Retry` calls when the task begins to wait."""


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
        self._footage_away_since_s = -math.inf
        self.retries: Counter[str] = Counter()
        """Number of repeated calls, by operation."""

    async def attempt[T](self, operation: str, call: Awaitable[T]) -> T | AttemptOutcome:
        """Await the call; after a temporary failure wait and return `FAILED`.

        Raises:
            ResultDeferred, ResultRejected: the storage works, but cannot take this result.
        """
        on_wait = report_wait.get()
        timer = asyncio.get_running_loop().call_later(SLOW_S, on_wait) if on_wait else None
        try:
            async with asyncio.timeout(self._timeout_s):
                result = await call
        except ResultDeferred, ResultRejected:
            raise
        except TEMPORARY_ERRORS as error:
            await self.wait_after_failure(operation, error)
            return FAILED
        finally:
            if timer:
                timer.cancel()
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

    async def attempt_while_footage_is_away[T](
        self, call: Callable[[], Awaitable[T]], *, every_s: float = 1.0, grace_s: float = 5.0
    ) -> T:
        """Give a machine that has just come back `grace_s` to serve its footage.

        Its windows may arrive through the queue a moment earlier. This time is given once a minute,
        so the backlog of a dead machine does not hold up other cameras.

        Raises:
            FootageAwayError: the footage stays away.
        """
        while True:
            try:
                return await call()
            except FootageAwayError:
                if time.monotonic() - self._footage_away_since_s >= _FOOTAGE_GRACE_EVERY_S:
                    self._footage_away_since_s = time.monotonic()
                if time.monotonic() - self._footage_away_since_s >= grace_s:
                    raise
            await asyncio.sleep(every_s)

    async def wait_after_failure(self, operation: str, error: Exception) -> None:
        """Count and log a failure, then wait."""
        self.retries[operation] += 1
        if on_wait := report_wait.get():
            on_wait()
        if is_partial_outage(error):
            await asyncio.sleep(_PARTIAL_WAIT_S)
            return
        delay = self._delays.get(operation)
        if delay is None:
            delay = self._delays[operation] = RetryDelay(
                _log, f"analysis: {operation}", first_s=0.5, longest_s=self._longest_s
            )
        await delay.wait(error)
