"""Windows that cannot be stored: the tenant or the partition is missing, or the write fails.

The cause may disappear soon, so callers get `ResultDeferred` for a minute and continue with
other windows. After that a missing tenant counts as deleted, and other windows are refused.
"""

from collections import OrderedDict
from collections.abc import Iterable
from datetime import date, timedelta
from typing import NoReturn

from kilocam.core import Clock, Window
from kilocam.core.database import DatabaseError, TenantDatabase
from kilocam.events.kinds.analysis_results import ResultAway, ResultDeferred, ResultRejected
from kilocam.events.partitions import day_of, request_partitions

_MAX_FAILED_WINDOWS = 10_000
_MAX_WAIT_US = 60_000_000
"""How long a window is retried before it is refused. A camera may be added moments before its
tenant has a schema, and partitions take seconds to create."""
_MAX_AWAY_US = 300_000_000
"""How long windows wait for a shard that is down. They hold back the checkpoint, which all tenants
share."""


class UnstorableWindows:
    """Decides whether an unstorable window is retried, by how long the cause has lasted."""

    def __init__(self, database: TenantDatabase, clock: Clock) -> None:
        self._database = database
        self._clock = clock
        self._tenants: dict[str, int] = {}
        self._away: dict[str, int] = {}
        self._days: dict[date, int] = {}
        self._asked: dict[date, int] = {}
        self._failed_windows: OrderedDict[Window, int] = OrderedDict()

    def clear(self, tenant: str, day: date, window: Window | None = None) -> None:
        """Forget earlier failures of a tenant, a day and a window, after a successful write."""
        self._tenants.pop(tenant, None)
        self._away.pop(tenant, None)
        self._days.pop(day, None)
        self._asked.pop(day, None)
        if window is not None:
            self._failed_windows.pop(window, None)

    def tenant_missing(self, tenant: str) -> None:
        """Handle a write for an unknown tenant. After a minute it counts as deleted: this returns.

        The time counts from the first window that failed, not from the windows' own time. The
        recorder may still record a deleted tenant's camera, and analysis may be late.

        Raises:
            ResultDeferred: the tenant may be created soon.
        """
        now_us = self._clock.monotonic_us()
        first_us = self._tenants.setdefault(tenant, now_us)
        if now_us - first_us < _MAX_WAIT_US:
            raise ResultDeferred(f"tenant {tenant!r} does not exist yet, or was deleted")

    def tenant_away(self, tenant: str, error: DatabaseError) -> ResultDeferred | ResultAway:
        """The error for a window whose shard is down: retry for five minutes, then skip it."""
        now_us = self._clock.monotonic_us()
        waits = now_us - self._away.setdefault(tenant, now_us) < _MAX_AWAY_US
        return ResultDeferred(str(error)) if waits else ResultAway(str(error))

    async def days_missing(self, days: Iterable[date]) -> NoReturn:
        """Request the partitions of some days from the control process.

        Raises:
            ResultDeferred: the partitions may come soon. Without those of yesterday, today
                and tomorrow nothing can be stored, so they have no time limit.
            ResultRejected: a partition of another day was not created within a minute.
        """
        wanted = sorted(days)
        for day in wanted:
            await self._ask(day)
        now_us = self._clock.monotonic_us()
        today = day_of(self._clock.wall_us()).date()
        for day in wanted:
            far = abs(day - today) > timedelta(days=1)
            if far and now_us - self._days.get(day, now_us) >= _MAX_WAIT_US:
                raise ResultRejected(
                    f"there is no partition for {day}: check that the control role runs"
                )
        raise ResultDeferred(
            f"there is no partition for {wanted[0]} yet: the control role was asked to create it"
        )

    def write_failed(self, window: Window, error: DatabaseError) -> NoReturn:
        """Report a failed write, whose cause may be the window or the database.

        Raises:
            ResultDeferred: in the first minute.
            ResultRejected: after it.
        """
        now_us = self._clock.monotonic_us()
        first_us = self._failed_windows.setdefault(window, now_us)
        if now_us - first_us < _MAX_WAIT_US:
            while len(self._failed_windows) > _MAX_FAILED_WINDOWS:
                self._failed_windows.popitem(last=False)
            raise ResultDeferred(str(error)) from error
        del self._failed_windows[window]
        raise ResultRejected(str(error)) from error

    async def _ask(self, day: date) -> None:
        now_us = self._clock.monotonic_us()
        asked_us = self._asked.get(day)
        if asked_us is None or now_us - asked_us >= _MAX_WAIT_US:
            await request_partitions(self._database, day)
            self._asked[day] = now_us
            self._days.setdefault(day, now_us)
