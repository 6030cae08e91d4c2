"""Delivers the events of one output in order and at least once.

Each turn does this: 1. load the cursor; 2. read the events after it; 3. pass them to the output; 4.
move the cursor once all are acknowledged. After a crash the cursor has not moved, so the events are
delivered again.

An unavailable receiver is retried without end, at growing intervals. If it refuses a batch, the
batch is halved until one message is left. That message is tried `MAX_TRIES` times and then becomes
a dead letter. After `MAX_REFUSED_IN_A_ROW` dead letters without an accepted message the receiver
counts as unavailable.
"""

import asyncio
import logging
import random
from collections import Counter
from collections.abc import Awaitable, Callable, Coroutine
from typing import Literal

from kilocam.alerts.outputs.cursors import OutputCursorStore, OutputDeadLetter, make_dead_letter
from kilocam.alerts.outputs.errors import (
    CursorConflict,
    OutputError,
    OutputRefused,
    OutputUnavailable,
)
from kilocam.alerts.outputs.interfaces import BEGINNING, ChangeSource, OutgoingBatch, Output
from kilocam.core import Clock, KilocamError, RetryDelay

_log = logging.getLogger(__name__)

_Work = Callable[[], Coroutine[None, None, None]]
MAX_TRIES = 5
"""Number of attempts to deliver a refused message before it becomes a dead letter."""
MAX_REFUSED_IN_A_ROW = 10
FIRST_RETRY_S, LONGEST_RETRY_S = 0.5, 60.0
DELIVER_TIMEOUT_S = 120.0
"""Time limit of a delivery, in case an output's own shorter limits fail."""


class Delivery:
    """Delivers one output; run by one task.

    With `has_stored_state`, Health learns of failures from an `OutputStateWriter`.

    Attributes:
        delivered: acknowledged events since the start of this process.
        letters: dead letters since the output began.
        failures: by kind, since the start of this process.
        behind_since_us: since when undelivered events wait; None if none wait.
        is_sending: false while another machine sends this output.
        last_error: the last failure in this process, for administrators of the tenant.
        failed_us: its time.
    """

    def __init__(
        self,
        name: str,
        source: ChangeSource,
        cursors: OutputCursorStore,
        receiver: Output,
        *,
        begins: Literal["all", "now"],
        clock: Clock,
        rng: random.Random,
        sleep: Callable[[float], Awaitable[None]] = asyncio.sleep,
        hangs_s: float | None = DELIVER_TIMEOUT_S,
        has_stored_state: bool = False,
    ) -> None:
        self.name = name
        self.delivered = 0
        self.letters = 0
        self.failures: Counter[str] = Counter()
        self.behind_since_us: int | None = None
        self.is_sending = False
        self.last_error = ""
        self.failed_us: int | None = None
        self._source = source
        self._cursors = cursors
        self._receiver = receiver
        self._begins = begins
        self._clock = clock
        self._sleep = sleep
        self._hangs_s = hangs_s
        self._size = receiver.max_batch
        self._retry = RetryDelay(
            _log,
            f"output {name}: delivery",
            first_s=FIRST_RETRY_S,
            longest_s=LONGEST_RETRY_S,
            rng=rng,
            is_reported=not has_stored_state,
        )
        self._tries = 0
        """Number of refused attempts to deliver the next message on its own."""
        self._in_a_row = 0
        """Number of dead letters since the last accepted message."""

    @property
    def problem(self) -> str:
        """The current problem; empty if there is none."""
        return self._retry.problem

    async def run(self, guard: Callable[[_Work], Awaitable[None]] = lambda work: work()) -> None:
        """Deliver without end; retry after any failure. `guard` may stop and restart that."""
        async with self._receiver:
            await guard(self._deliver_all)

    async def _deliver_all(self) -> None:
        self.is_sending = True
        try:
            while True:
                await self._sleep(await self.deliver_next())
        finally:
            self.behind_since_us = None  # another machine may send the rest
            self.is_sending, self.last_error, self.failed_us = False, "", None

    async def deliver_next(self) -> float:
        """Deliver the next batch; returns the pause before the next turn in seconds."""
        try:
            more = await self._advance()
        except OutputUnavailable as error:
            return self._wait("away", error, error.wait_us)
        except OutputRefused as error:
            return self._wait("refused", error)
        except CursorConflict as error:
            return self._wait("moved", error)
        except KilocamError as error:
            return self._wait("database", error)
        except Exception as error:  # noqa: BLE001 - the edge of a task
            return self._wait("unforeseen", error)
        if self.problem:
            _log.info("output %s delivers again", self.name)
        self._retry.succeeded()
        return 0.0 if more else self._receiver.poll_s

    async def _advance(self) -> bool:
        """Run one turn; returns whether more events may wait."""
        cursor = await self._cursors.now()
        if cursor is None:
            at = BEGINNING if self._begins == "all" else await self._source.now_at()
            await self._cursors.begin(at)
            return True
        self.letters = cursor.letters
        batch = await self._source.read(cursor.at, self._size)
        if batch.after == cursor.at:
            self.behind_since_us = None
            await self._receiver.idle()
            return False
        if self.behind_since_us is None:
            self.behind_since_us = self._clock.wall_us()
        refused: tuple[OutputDeadLetter, ...] | None = ()
        if batch.items:
            refused = await self._deliver(cursor.at, batch)
        else:
            await self._receiver.idle()
        if refused is None:
            return True
        accepted = len(batch.items) - len(refused)
        await self._cursors.move(cursor.at, batch.after, delivered=accepted, refused=refused)
        self._count(accepted, refused)
        if not batch.more:
            self.behind_since_us = None
        return batch.more

    async def _deliver(
        self, after: str, batch: OutgoingBatch
    ) -> tuple[OutputDeadLetter, ...] | None:
        """Deliver a batch; returns its dead letters, or None to retry with a smaller batch."""
        try:
            async with asyncio.timeout(self._hangs_s):
                await self._receiver.deliver(batch.items, after)
        except TimeoutError:
            raise OutputUnavailable(f"no acknowledgement in {self._hangs_s:g} s") from None
        except OutputRefused as error:
            if self._size > 1:
                self._size //= 2
                return None
            self._tries += 1
            if self._tries < MAX_TRIES:
                raise
            if self._in_a_row >= MAX_REFUSED_IN_A_ROW:
                raise OutputUnavailable(
                    f"{error}; {MAX_REFUSED_IN_A_ROW} messages before were refused, too: retrying"
                ) from None
            return tuple(
                make_dead_letter(each, str(error), self._clock.wall_us()) for each in batch.items
            )
        return ()

    def _count(self, accepted: int, refused: tuple[OutputDeadLetter, ...]) -> None:
        self.delivered += accepted
        self.letters += len(refused)
        self._tries = 0
        for each in refused:
            self._in_a_row += 1
            _log.warning(
                "output %s: event %s of camera %s is a dead letter: %s",
                self.name,
                each.event,
                each.camera,
                each.why,
            )
        if accepted:
            self._in_a_row = 0
        self._size = min(self._size * 2, self._receiver.max_batch)

    def _wait(self, kind: str, error: Exception, least_us: int = 0) -> float:
        self.failures[kind] += 1
        # Other texts can name servers of the installation.
        own = f"an error in Kilocam ({type(error).__name__}): see its log"
        self.last_error = str(error) if isinstance(error, OutputError) else own
        self.failed_us = self._clock.wall_us()
        return max(self._retry.failed(error), least_us / 1e6)
