"""Runs disk calls that may hang in their own threads, so that callers can give up on them."""

from collections.abc import Callable
from concurrent.futures import Future, wait
from typing import Any

from kilocam.core.background import start_in_thread


class DiskTimeout(OSError):
    """The disk did not answer in time. The call continues and its result is ignored."""

    def __init__(self) -> None:
        super().__init__("the disk hangs")


class TimeoutExecutor:
    """Runs one call at a time for one thread; while a call hangs, others are refused."""

    def __init__(self, limit_s: float, name: str) -> None:
        self._limit_s = limit_s
        self._name = name
        self._last: Future[Any] | None = None  # Any: whatever the last call gives

    @property
    def is_busy(self) -> bool:
        """Whether the last call still runs."""
        return self._last is not None and not self._last.done()

    def run[T](self, work: Callable[[], T], is_computing: Callable[[], bool] = lambda: False) -> T:
        """Return the result of `work` or raise its exception.

        While `is_computing` is true, the call does not wait for the disk and gets more time.

        Raises:
            DiskTimeout: this call takes too long, or an earlier one still runs.
        """
        if self.is_busy:
            raise DiskTimeout
        future = start_in_thread(work, self._name)
        self._last = future
        while not wait([future], self._limit_s).done:
            if not (is_computing() or future.done()):
                raise DiskTimeout
        return future.result()
