"""Stores the state of an output in the database, where all API servers can read it."""

import logging

from kilocam.alerts.outputs.cursors import REPORT_EVERY_S, OutputCursorStore
from kilocam.alerts.outputs.delivery import Delivery
from kilocam.core import Clock, RetryDelay

_log = logging.getLogger(__name__)


class OutputStateWriter:
    """Stores an output's state for Health. It has its own task, as a delivery may pause an hour."""

    def __init__(self, delivery: Delivery, store: OutputCursorStore, clock: Clock) -> None:
        self._delivery = delivery
        self._store = store
        self._clock = clock
        self._stored: tuple[bool, int | None] | None = None
        self._due_us = 0

    async def run(self) -> None:
        """Store the delivery's state at intervals, until cancelled."""
        operation = f"output {self._delivery.name}: storing its state"
        retry = RetryDelay(_log, operation, first_s=1, longest_s=10, tenant=self._store.tenant)
        await retry.repeat(self.write, every_s=1)

    async def write(self) -> None:
        """Store a changed state at once, and an unchanged one now and then as a heartbeat."""
        delivery, now_us = self._delivery, self._clock.monotonic_us()
        state = bool(delivery.problem), delivery.failed_us
        if not delivery.is_sending or (state == self._stored and now_us < self._due_us):
            return
        is_failing, failed_us = state
        if await self._store.report(
            is_failing=is_failing, error=delivery.last_error, failed_us=failed_us
        ):
            self._stored, self._due_us = state, now_us + int(REPORT_EVERY_S * 1e6)
