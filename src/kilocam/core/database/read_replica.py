"""Reads from a streaming replica, but only if it has all that the primary has committed."""

import asyncio
import logging
import time

from kilocam.core.database.errors import DatabaseError
from kilocam.core.database.named_queries import load_queries
from kilocam.core.database.pool import Pool
from kilocam.core.database.transaction import Transaction
from kilocam.core.failures import task_failure

_SQL = load_queries("kilocam.core.database")
_log = logging.getLogger(__name__)
_REST_S = 30.0
_CATCH_UP_WAITS_S = (0, 0.005, 0.02)


class ReadReplica:
    """The replica of one shard."""

    def __init__(self, shard: str, pool: Pool) -> None:
        self.pool = pool
        self._shard = shard
        self._rests_until_s = 0.0

    @property
    def is_resting(self) -> bool:
        """Whether it has failed lately."""
        return time.monotonic() < self._rests_until_s

    def rest(self, error: DatabaseError) -> None:
        """Leave it alone for a while."""
        if not self.is_resting:
            _log.warning("shard %r reads from its primary, not read_url: %s", self._shard, error)
        self._rests_until_s = time.monotonic() + _REST_S
        failure = task_failure(f"reading the replica of shard {self._shard}", "database")
        failure.report(f"{error}; the primary answers instead: check read_url", valid_s=2 * _REST_S)

    async def has_replayed(self, transaction: Transaction, position: int) -> bool:
        """Whether it reaches a position in the primary's log within a moment."""
        for wait_s in _CATCH_UP_WAITS_S:
            await asyncio.sleep(wait_s)
            replayed = await transaction.fetchval(_SQL["replayed_position"], self._shard)
            if replayed is None:
                raise DatabaseError(f"{self.pool.where} is no streaming replica of this shard")
            if replayed >= position:
                return True
        return False
