"""Detects long write transactions, which delay live events.

Changes are read up to the oldest open transaction of the server, in any of its databases. So
another application on the same server can delay them.
"""

import logging

from kilocam.core import Clock, SystemClock
from kilocam.core.database.control_database import ControlDatabase
from kilocam.core.database.named_queries import load_queries
from kilocam.core.failures import task_failure

_SQL = load_queries("kilocam.core.database")

_log = logging.getLogger(__name__)
_LONG_US = 15_000_000
_EVERY_US = 5_000_000


class LongTransactionCheck:
    """Checks regularly; `problem` has the result."""

    def __init__(self, control: ControlDatabase, *, clock: Clock | None = None) -> None:
        self._control = control
        self._clock = clock or SystemClock()
        self._oldest = 0
        self._since_us = 0
        self._looked_us = -_EVERY_US
        self.problem = ""
        """Why live events are late, in one line; empty if they are not."""

    async def check(self) -> None:
        """Query the database, at most once every 5 s.

        Raises:
            DatabaseUnavailable: the database does not answer.
        """
        now_us = self._clock.monotonic_us()
        if now_us - self._looked_us < _EVERY_US:
            return
        self._looked_us, had_problem = now_us, bool(self.problem)
        async with self._control.all_tenants() as transaction:
            row = await transaction.fetchrow(_SQL["open_transactions"])
        if row is None or row["oldest"] != self._oldest or row["oldest"] == row["next"]:
            self._oldest = row["oldest"] if row else 0
            self._since_us, self.problem = now_us, ""
        elif now_us - self._since_us >= _LONG_US:
            seconds, known = (now_us - self._since_us) // 1_000_000, self.problem
            self.problem = (
                f"live events wait: {row['who'] or 'a program'} has had a write transaction open "
                f"on the database server for over {seconds} s; end it there"
            )
            if not known:
                _log.warning("%s", self.problem)
        if self.problem or had_problem:  # each shard has its own watcher
            task_failure("passing on live events", "database").update(self.problem)
