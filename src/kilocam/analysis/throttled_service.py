"""Base of the services that run beside detection for a limited share of one core."""

import asyncio
import logging
from abc import ABC, abstractmethod
from typing import ClassVar, Generic, TypeVar

from kilocam.core import Clock, KilocamError
from kilocam.core.failures import LastingFailure, task_failure

_log = logging.getLogger(__name__)
RequestT = TypeVar("RequestT")
RETRY_S = 15.0
"""Pause while no request can be processed, for example because the model is missing."""
_FAILURE_VALID_S = 3600.0
"""Only the next request shows whether a problem is over, and requests may be rare."""


class ThrottledService(ABC, Generic[RequestT]):
    """Processes requests one after the other. After each it waits, to keep its CPU share."""

    name: ClassVar[str]
    """In messages, such as "OCR"."""
    clock: Clock
    problem: str
    """Why the service does not work; empty if it does."""
    _wake: asyncio.Event
    """Set when there may be a new request."""

    async def run(self) -> None:
        """Process requests until cancelled."""
        while True:
            self._wake.clear()
            request = await self._next_request()
            if request is None:
                await self._wait_for_request()
                continue
            begun_us = self.clock.monotonic_us()
            spent_us = await self._process(request)
            if not self.problem:
                self._lasting_failure.clear()
            if spent_us is None:  # the CPU time of a failure is unknown: use elapsed time
                spent_us = self.clock.monotonic_us() - begun_us
            await throttle(spent_us, self._core_share)

    @property
    def problem_report(self) -> str:
        """The problem with the name of the service; empty without one."""
        return f"{self.name} stopped: {self.problem}" if self.problem else ""

    @property
    def _lasting_failure(self) -> LastingFailure:
        return task_failure(self.name, "models")

    @property
    @abstractmethod
    def _core_share(self) -> float:
        """Share of one core that the service may use now."""

    @abstractmethod
    async def _next_request(self) -> RequestT | None:
        """Take the next request from the queue."""

    @abstractmethod
    async def _process(self, request: RequestT) -> int | None:
        """Process a request. Returns the CPU time in µs, or None after a failure."""

    async def _wait_for_request(self) -> None:
        await self._wake.wait()

    async def _pause(self, error: KilocamError, delay_s: float | None = None) -> None:
        """Report a problem that affects all requests, and wait. Repetitions are not logged."""
        delay_s = RETRY_S if delay_s is None else delay_s
        if str(error) != self.problem:
            _log.warning("%s stopped, trying again every %g s: %s", self.name, delay_s, error)
        self.problem = str(error)
        self._lasting_failure.report(self.problem, valid_s=_FAILURE_VALID_S)
        await asyncio.sleep(delay_s)


async def throttle(spent_us: int, core_share: float) -> None:
    """Wait until the CPU time just spent is no more than a share of one core."""
    await asyncio.sleep(spent_us / 1e6 * (1 / core_share - 1))
