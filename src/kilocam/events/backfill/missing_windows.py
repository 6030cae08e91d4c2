"""Finds the times of a camera for which no window is stored, neither analysed nor skipped.

A window that waits for analysis has no row. So where such a time has footage, that footage is not
analysed. Recent times are found to the second. Older ones come from the counts of each hour.
"""

from collections.abc import Sequence

from kilocam.core import Span
from kilocam.core.database import Transaction
from kilocam.core.database.named_queries import load_queries

_SQL = load_queries("kilocam.events.backfill")

MAX_WAIT_US = 3_900_000_000
"""Windows wait for an hour at most; then they are stored as skipped."""
MAX_CAMERAS = 20
"""Each costs the rows of an hour."""
_BEFORE_US = 300_000_000
"""Earlier windows show the usual distance between the camera's windows."""


async def find_missing_windows(
    transaction: Transaction, tenant: str, cameras: Sequence[str], from_us: int, now_us: int
) -> dict[str, list[Span]]:
    """The times from `from_us` up to the newest window, of the first `MAX_CAMERAS` cameras."""
    cameras, recent_us = list(cameras[:MAX_CAMERAS]), now_us - MAX_WAIT_US
    rows = []
    if from_us < recent_us:
        rows += await transaction.fetch(
            _SQL["hours_without_windows"], tenant, cameras, from_us, recent_us
        )
    rows += await transaction.fetch(
        _SQL["times_without_windows"], tenant, cameras, max(from_us - _BEFORE_US, recent_us)
    )
    found: dict[str, list[Span]] = {}
    for row in rows:
        if row["end_us"] > from_us:
            span = Span(start_us=max(row["start_us"], from_us), end_us=row["end_us"])
            found.setdefault(row["camera"], []).append(span)
    return found
