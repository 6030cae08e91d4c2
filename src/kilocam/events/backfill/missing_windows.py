"""Finds the times of a camera for which no window is stored, neither analysed nor skipped."""

from collections.abc import Sequence

from kilocam.core import HOUR_US, CameraKey, Span, group_values
from kilocam.core.database import Transaction
from kilocam.core.database.named_queries import load_queries

_SQL = load_queries("kilocam.events.backfill")
MAX_WAIT_US = 3_900_000_000
"""Windows wait for an hour at most; then they are stored as skipped."""
MAX_CAMERAS = 20
"""Each costs the rows of an hour."""
_BEFORE_US = 300_000_000
"""Earlier windows show the usual distance between the camera's windows."""
EXACT_HOURS = 6
"""Of a longer time, a timeline reads the sums of hours, and then the hours that lack most."""


async def find_missing_windows(
    transaction: Transaction, tenant: str, cameras: Sequence[str], from_us: int, now_us: int
) -> dict[str, list[Span]]:
    """The times without any window, from `from_us` on, of the first `MAX_CAMERAS` cameras.

    A window that waits for analysis has no row, so footage of such a time is not analysed. Recent
    times are found to the second. Older ones come from the counts of each hour.
    """
    return await read_missing_times(
        transaction, tenant, cameras[:MAX_CAMERAS], from_us, now_us - MAX_WAIT_US
    )


async def find_missing_within_hours(
    transaction: Transaction, key: CameraKey, from_us: int, to_us: int
) -> list[Span]:
    """The sum of an hour shows that windows are missing, but not when."""
    if from_us >= to_us:
        return []
    found = []
    for hour in await transaction.fetch(
        _SQL["sparse_hours"], *key, from_us, to_us, 2 * EXACT_HOURS
    ):
        times = max(from_us, hour["start_us"]), min(to_us, hour["start_us"] + HOUR_US)
        rows = await transaction.fetch(
            _SQL["times_without_windows"], key.tenant, [key.camera], *times
        )
        found += [Span(start_us=row["start_us"], end_us=row["end_us"]) for row in rows]
    return found


async def read_missing_times(
    transaction: Transaction,
    tenant: str,
    cameras: Sequence[str],
    from_us: int,
    recent_us: int,
    *,
    to_us: int | None = None,
) -> dict[str, list[Span]]:
    """With `to_us`, the time from the last window up to then is missing too."""
    rows, first_us = [], max(from_us - _BEFORE_US, recent_us - (_BEFORE_US if to_us else 0))
    if from_us < recent_us:
        rows += await transaction.fetch(
            _SQL["hours_without_windows"], tenant, cameras, from_us, recent_us, bool(to_us)
        )
    rows += await transaction.fetch(_SQL["times_without_windows"], tenant, cameras, first_us, to_us)
    spans = (
        (row["camera"], Span(start_us=max(row["start_us"], from_us), end_us=row["end_us"]))
        for row in rows
        if row["end_us"] > from_us
    )
    return dict(group_values(spans))
