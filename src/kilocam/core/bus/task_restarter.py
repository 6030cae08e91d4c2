"""Restarts endless tasks after any exception, which is counted and logged.

Otherwise an unexpected answer of the server could stop the reconnection or the renewal of leases
unnoticed.
"""

import logging
from collections.abc import Awaitable, Callable

from kilocam.core import RetryDelay

_log = logging.getLogger(__name__)


class TaskRestarter:
    """Runs endless tasks; `restart_count` is the number of restarts of all tasks."""

    def __init__(self, wait_s: float = 1.0) -> None:
        self.restart_count = 0
        self._wait_s = wait_s

    async def run_forever(self, what: str, work: Callable[[], Awaitable[None]]) -> None:
        """Run `work`, and start it again whenever it ends."""
        retry = RetryDelay(_log, what, first_s=self._wait_s, longest_s=self._wait_s)
        while True:
            error: Exception = RuntimeError("it ended by itself")
            try:
                await work()
            except Exception as failure:  # noqa: BLE001 - the edge of a task
                error = failure
            self.restart_count += 1
            await retry.wait(error)
