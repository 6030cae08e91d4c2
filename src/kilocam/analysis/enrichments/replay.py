"""Runs an enrichment over stored footage, in a new instance of its service.

The instance has a clock that follows the footage, and each request runs before that clock goes on.
So no request expires or is pushed out, and the same footage gives the same requests.
"""

import asyncio
import logging
import time
from collections import Counter
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field, replace
from itertools import groupby
from typing import Any

from kilocam.analysis.enrichments.declaration import DatabaseAway, EnrichmentService, PastWindows
from kilocam.analysis.enrichments.enrichment_loop import EnrichmentLoop, failure_of
from kilocam.analysis.enrichments.work_queue import CameraRequest
from kilocam.analysis.errors import FootageAwayError, FootageError, format_error
from kilocam.core import SECOND_US, Clock, KilocamError
from kilocam.events.kinds.stored_analysis import StoredAnalysis, StoredEvent

_log = logging.getLogger(__name__)
MAX_ATTEMPTS, RETRY_S = 3, 1.0
_SETTLE_S = 60
"""Of footage time. Every vote and delay of a service ends within it."""
_WINDOW_US = 2 * SECOND_US
_OVERLOAD_PAUSE, _MAX_PAUSE_S = 9, 30.0
"""While detection is overloaded, a pause of so many times its length follows each request."""


@dataclass(slots=True)
class ReplayState:
    """What one enrichment carries from a step of an operation to the next. All of it is JSON."""

    memory: dict[str, Any] = field(default_factory=dict)
    """`Any`: each service has its own values."""
    problem: str = ""
    """Why results are missing."""
    failure_count: int = 0
    """In a row."""
    is_stopped: bool = False


@dataclass(slots=True)
class _FootageClock:
    """Its wall time is the true one, because budgets belong to the present day."""

    real: Clock
    at_us: int = 0

    def wall_us(self) -> int:
        return self.real.wall_us()

    def monotonic_us(self) -> int:
        return self.at_us


class _Outage(KilocamError):
    """The database or the footage did not answer, so a result may be lost."""


class Replay:
    """One enrichment in one step of an operation.

    Args:
        loop: that of live footage; it has the declaration and the workers.
        state: is updated.
        turn: shared by all replays with these workers, so that live work waits for one task.
        check_database: raises while the database is away. That ends the step, which is repeated.
    """

    def __init__(
        self,
        loop: EnrichmentLoop,
        state: ReplayState,
        turn: asyncio.Lock,
        check_database: Callable[[], Awaitable[object]],
    ) -> None:
        self.enrichment, self.state = loop.enrichment, state
        self._loop, self._turn, self._check_database = loop, turn, check_database
        self._clock = _FootageClock(loop.service.clock)
        self.service: EnrichmentService[Any]
        """The instance of the present attempt."""

    async def run_windows(self, past: PastWindows) -> None:
        """Offer analysed windows, as live analysis does."""

        async def feed() -> None:
            memory = dict(self.state.memory)
            for summary in self.service.replay_windows(past, memory):
                self._clock.at_us = summary.window.start_us
                self.service.on_analysed(summary)
                await self._drain()
            await self._settle()
            self.state.memory = memory

        await self.attempt(feed)

    async def run_event(self, event: StoredEvent) -> None:
        """Offer a whole event, or its track window by window."""
        whole = event.contribution
        self._clock.at_us = whole.first_us
        if self.enrichment.feed != "tracks":
            await self.catch_up(StoredAnalysis(event.window.key, events=[event]))
            return

        async def feed() -> None:
            for _, boxes in groupby(whole.boxes, lambda each: each.at_us // _WINDOW_US):
                part = replace(whole, boxes=tuple(boxes), still=False)
                self._clock.at_us = part.last_us
                self.service.add_objects(event.window, [part])
                await self._drain()
            await self._settle()

        await self.attempt(feed)

    async def catch_up(self, stored: StoredAnalysis) -> None:
        """Offer stored results, as after a crash."""

        async def feed() -> None:
            for _ in self.service.catch_up(stored):
                await self._drain()
            await self._settle()

        await self.attempt(feed)

    async def attempt(self, feed: Callable[[], Awaitable[None]]) -> None:
        """Feed a new instance of the service; after an outage, feed another one."""
        for number in range(1, MAX_ATTEMPTS + 1):
            if self.state.is_stopped:
                return
            template = self.enrichment.stored_service or self.enrichment.service
            self.service = replace(template, clock=self._clock, counts=Counter())
            try:
                await self.service.prepare()
                if await asyncio.to_thread(self.service.is_available):
                    await feed()
            except Exception as error:  # noqa: BLE001 - an enrichment must not stop an import
                await self._check_database()
                if number < MAX_ATTEMPTS and failure_of(error) != "no_model":
                    await asyncio.sleep(RETRY_S * number)
                    continue
                self._count_error(error)
            finally:
                self._loop.service.counts["stored_cost_us"] += self.service.counts["cost_us"]
            return

    async def process(self, request: CameraRequest) -> bool:
        """Run a request, and return whether it has run to its end."""
        service, cost_us = self.service, self.service.counts["cost_us"]
        try:
            if not await service.load("reading options", self.enrichment.switch(request.key)):
                service.fail(request, "off")
                return False
            await self.in_turn(lambda: service.run(request))
        except Exception as error:
            if _is_outage(error):
                raise
            service.fail(request, failure_of(error))
            if not isinstance(error, FootageError):  # beyond the end of a film, or erased
                self._count_error(error)
            return False
        if service.has_lost_database:
            raise _Outage("the database does not answer")
        if service.problem:
            raise _Outage(service.problem)
        if service.counts["cost_us"] > cost_us:
            self.state.failure_count = 0
        return True

    async def in_turn[T](self, call: Callable[[], Awaitable[T]]) -> T:
        """Use the workers, which serve live requests in between."""
        async with self._turn:
            begun_s = time.monotonic()
            result = await call()
            if self._loop.is_overloaded:
                pause_s = (time.monotonic() - begun_s) * _OVERLOAD_PAUSE
                await asyncio.sleep(min(pause_s, _MAX_PAUSE_S))
        return result

    async def _drain(self) -> None:
        await asyncio.sleep(0)  # live analysis runs in this process
        while not self.state.is_stopped:
            request = self.service.take_urgent() or await self.service.take()
            if request is None:
                return
            await self.process(request)

    async def _settle(self) -> None:
        """Let time pass for requests that wait for further pictures."""
        for _ in range(_SETTLE_S):
            if not any(any(queue.unfinished()) for queue in self.service.queues):
                return
            self._clock.at_us += SECOND_US
            await self._drain()

    def _count_error(self, error: Exception) -> None:
        state, title = self.state, self.enrichment.title
        is_known = isinstance(error, KilocamError | DatabaseAway)
        cause = str(error) if is_known else format_error(error)
        _log.warning("%s of stored footage failed: %s", title, cause, exc_info=not is_known)
        state.failure_count += 1
        state.is_stopped = state.failure_count >= MAX_ATTEMPTS or failure_of(error) == "no_model"
        state.problem = f"{title} {'stopped' if state.is_stopped else 'is incomplete'}: {cause}"


def _is_outage(error: Exception) -> bool:
    """Footage that cannot be fetched has a cause; a worker's error in decoding has none."""
    is_unfetched = isinstance(error, FootageError) and error.__cause__ is not None
    return is_unfetched or isinstance(error, DatabaseAway | FootageAwayError)
