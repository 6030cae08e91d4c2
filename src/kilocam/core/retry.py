"""Waits between failed attempts: longer after each one, with jitter, and with few log lines."""

import asyncio
import logging
import random
from collections.abc import Awaitable, Callable

from kilocam.core.background import align_pause
from kilocam.core.errors import KilocamError
from kilocam.core.failures import describe_error, task_failure

_ATTEMPT_S = 75.0
"""An attempt that has not failed by then counts as a success: some run for ever."""


def backoff(
    failures: int,
    first: float,
    longest: float,
    rng: random.Random | None = None,
    *,
    jitter: float = 0.5,
) -> float:
    """The wait after the last of `failures` failures in a row.

    It doubles from `first` up to `longest`. A random share of up to `jitter` is subtracted, which
    keeps clients apart that lost the same server at the same moment.
    """
    full = min(longest, first * 2.0 ** min(failures - 1, 30))
    return full * (rng or random).uniform(1 - jitter, 1)


class RetryDelay:
    """The waits of one operation that is repeated until it succeeds.

    Health shows the operation when it has failed for a minute.

    Args:
        logger: gets the first failure in a row, the tenth, the hundredth and so on, and each new
            reason. Unexpected errors have a traceback.
        operation: the operation in log lines, such as "reading event changes".
        first_s: the wait after the first failure; it doubles with each further one.
        longest_s: the longest wait.
        rng: the source of jitter.
        tenant: the tenant that the operation is for, if any.
        is_reported: false if Health learns of its failures in another way.

    Attributes:
        failures: failures in a row.
        problem: the reason of the last failure; empty after a success.
    """

    def __init__(
        self,
        logger: logging.Logger,
        operation: str,
        *,
        first_s: float,
        longest_s: float,
        rng: random.Random | None = None,
        tenant: str = "",
        is_reported: bool = True,
    ) -> None:
        self._log = logger
        self._operation = operation
        self._first_s = first_s
        self._longest_s = longest_s
        self._rng = rng
        self._lasting = task_failure(operation, tenant=tenant) if is_reported else None
        self.failures = 0
        self.problem = ""

    def succeeded(self) -> None:
        """Start again with the shortest wait."""
        self._withdraw_report()
        self.failures, self.problem = 0, ""

    def _withdraw_report(self) -> None:
        if self.problem and self._lasting:  # others with the same name may still fail
            self._lasting.clear()

    async def wait(self, error: BaseException) -> None:
        """Count and log a failure, then wait."""
        try:
            await asyncio.sleep(self.failed(error))
        except asyncio.CancelledError:
            self._withdraw_report()
            raise

    async def repeat(self, step: Callable[[], Awaitable[object]], *, every_s: float) -> None:
        """Run `step` again and again until cancelled; the pause is longer after failures."""
        while True:
            try:
                await step()
            except Exception as error:  # noqa: BLE001 - the edge of a task; `failed` logs it
                await self.wait(error)
            else:
                self.succeeded()
                await asyncio.sleep(align_pause(every_s))

    def failed(self, error: BaseException) -> float:
        """Count and log a failure; return the time to wait in seconds."""
        reason = str(error) or type(error).__name__
        wait_s = self.next_s()
        expected = isinstance(error, KilocamError | OSError)
        if self._lasting:
            self._lasting.report(describe_error(error), valid_s=wait_s + _ATTEMPT_S)
        if reason != self.problem or str(self.failures).rstrip("0") == "1":
            self._log.warning(
                "%s failed, trying again: %s",
                self._operation,
                reason,
                exc_info=None if expected else error,
            )
        self.problem = reason
        return wait_s

    def next_s(self) -> float:
        """Count a failure; return the time to wait in seconds."""
        self.failures += 1
        return backoff(self.failures, self._first_s, self._longest_s, self._rng)
