"""The queue of picture checks: matches that wait for a vision model to test their description.

The queue is the table `alert_check`.
"""

from collections.abc import Sequence
from dataclasses import dataclass

from kilocam.alerts.match import Match
from kilocam.core.database import Row, TenantDatabase, Transaction
from kilocam.core.database.named_queries import load_queries
from kilocam.events.transactions import fetch_event_rows
from kilocam.events.types import Event

_SQL = load_queries("kilocam.alerts")

MAX_WAIT_S = 30
"""If a match's picture check has not begun within this time, it is reported as "not checked"."""
MAX_CHECK_S = 20
_CLAIM_S = MAX_CHECK_S + 2
_PAUSES_S = (0, 8)
"""The pauses before the second and third check of a rejected event. An object that comes nearer
gets a better picture in every window, so the last check waits for a good one."""
_UNCLEAR_S = 10
"""If the model cannot tell, the event waits this long for a better picture: the object may still be
tiny."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ClaimedCheck:
    """A picture check that one process has taken from the queue."""

    search: str
    description: str
    event: str
    camera: str
    best_us: int
    attempts: int
    """Number of checks of this event so far, including this one."""


async def queue_checks(transaction: Transaction, tenant: str, matches: Sequence[Match]) -> None:
    """Queue picture checks for new matches, and for rejected ones with a better picture now."""
    rows = [
        (e.watch.name, e.event.id, e.event.start_us, e.event.camera, e.event.best_us, {**e.detail})
        for e in matches
    ]
    columns = map(list, zip(*rows, strict=True))
    await transaction.execute(_SQL["queue"], tenant, MAX_WAIT_S, list(_PAUSES_S), *columns)


async def release_checks(transaction: Transaction, tenant: str, limit: int) -> bool:
    """Store confirmed and overdue checks as saved-search matches; return whether more may wait."""
    return bool(await transaction.fetchval(_SQL["release"], tenant, limit) == limit)


class CheckQueue:
    """Hands each picture check to one process at a time; methods raise `EventsUnavailable`."""

    def __init__(self, database: TenantDatabase) -> None:
        self._database = database

    async def has_waiting(self, tenant: str) -> bool:
        """Whether the tenant has a picture check waiting, so that it needs a turn at the model."""
        return bool(await self._run("has_waiting", tenant))

    async def claim(self, tenant: str, served: Sequence[str] = ()) -> ClaimedCheck | None:
        """Take the next check; `served` are cameras that had a turn, the most recent one last."""
        rows = await self._run("claim", tenant, list(served), _CLAIM_S, len(_PAUSES_S) + 1)
        return ClaimedCheck(**rows[0]) if rows else None

    async def settle(
        self, tenant: str, check: ClaimedCheck, event: Event, *, fits: bool | None
    ) -> None:
        """Store the model's answer for a check, unless another process has claimed it meanwhile."""
        pause_s = _PAUSES_S[check.attempts - 1] if check.attempts <= len(_PAUSES_S) else None
        await self._run(
            "settle",
            tenant,
            check.search,
            check.event,
            check.attempts,
            check.description,
            fits,
            list(event.box),
            [check.best_us, event.best_us],
            pause_s,
            0 if pause_s is None else _UNCLEAR_S,
        )

    async def _run(self, query: str, tenant: str, *values: object) -> list[Row]:
        return await fetch_event_rows(self._database, _SQL[query], tenant, *values)
