"""Counts events by camera, class and time, from sums where a day has them.

After a tenant's busy day has ended, the control process stores sums for each quarter of an hour,
which fits all time zones. From then on, triggers on `event` keep these sums exact. Other days, and
quarters that are only partly in a counted interval, are counted from their events.
"""

import asyncio
from collections.abc import AsyncIterator, Iterable, Sequence
from typing import TYPE_CHECKING

from kilocam.core import DAY_US, MINUTE_US, group_values
from kilocam.core.database import (
    ControlDatabase,
    Row,
    SchemaLocation,
    Transaction,
    load_fenced_tenants,
)
from kilocam.events.columns import load_event_queries
from kilocam.events.search.query_parser import filter_parameters
from kilocam.events.types import EventFilter

if TYPE_CHECKING:
    import numpy as np
    from numpy.typing import NDArray

_SQL = load_event_queries("kilocam.events.store", "event_counts.sql")

MIN_SUMMED_EVENTS = 1_000
"""Minimum number of events of one tenant and day for sums. Fewer are counted in a millisecond."""
_QUARTER_US = 15 * MINUTE_US
PartCounts = dict[tuple[str, str], dict[int, int]]
"""Event counts by camera and class, and then by the index of the interval in which they began."""


async def load_event_counts(
    transaction: Transaction,
    tenant: str,
    wanted: EventFilter,
    bounds: Sequence[int],
    *,
    without: Sequence[str],
) -> PartCounts:
    """Count events by camera and class, for each interval between two successive `bounds`.

    If both a camera's own detector and Kilocam found a class, the greater of the two counts is
    used. The classes in `without` are left out.
    """
    import numpy as np  # control only sums up, and saves its memory

    cameras, labels, _, _ = filter_parameters(wanted)
    scope = tenant, without, cameras, labels, list(wanted.zones) or None
    part_count = len(bounds) - 1
    days = await transaction.fetchval(_SQL["counted_days"], tenant, bounds[0], bounds[-1])
    starts = np.arange(min(days, default=0), max(days, default=0) + DAY_US, _QUARTER_US)
    parts, last_parts = np.searchsorted(bounds, [starts, starts + _QUARTER_US - 1], "right") - 1
    is_summed = (parts == last_parts) & (parts >= 0) & (parts < part_count)
    is_summed &= np.isin(starts - starts % DAY_US, days)
    summed = starts[is_summed].tolist()
    rows: list[Row] = []
    if summed:
        first = days[0] // _QUARTER_US - part_count  # the places of quarters follow those of parts
        rows += await transaction.fetch(_SQL["read_sums"], *scope, days, first)
    ends = [start_us + _QUARTER_US for start_us in summed]
    for from_us, to_us in zip([bounds[0], *ends], [*summed, bounds[-1]], strict=True):
        if from_us < to_us:
            rows += await transaction.fetch(_SQL["count_range"], *scope, from_us, to_us, bounds)
    place_parts = np.append(np.arange(part_count), np.where(is_summed, parts, part_count))
    return await asyncio.to_thread(_add_up, rows, place_parts, part_count)


def _add_up(rows: Iterable[Row], place_parts: NDArray[np.int64], part_count: int) -> PartCounts:
    """Add up the packed counts in the rows for each camera, class and interval.

    Rows count by place, which is an interval or a quarter of an hour. `place_parts` maps each place
    to its interval, or to `part_count` to leave it out.
    """
    import numpy as np

    groups = group_values(((row["camera"], row["class"]), row) for row in rows)
    counts: PartCounts = {}
    for key, group in sorted(groups.items()):
        totals = np.zeros((2, part_count + 1), np.int64)
        for row in group:
            places, events = np.frombuffer(row["sums"], ">i4").astype(np.int64).reshape(-1, 2).T
            np.add.at(totals[int(row["of_camera"])], place_parts[places - row["first"]], events)
        greater = totals[:, :part_count].max(axis=0)
        if found := np.flatnonzero(greater).tolist():
            counts[key] = dict(zip(found, greater[found].tolist(), strict=True))
    return counts


async def sum_up_day(
    control: ControlDatabase, location: SchemaLocation, session: Transaction, day_us: int
) -> AsyncIterator[None]:
    """Store the missing sums of a day, one camera at a time, and yield after each.

    Writers of that day's events wait while a camera is summed up.
    """

    async def change(tenant: str, queries: Sequence[str], *more: str) -> bool:
        async with control.all_tenants(location) as transaction:
            if tenant in await load_fenced_tenants(transaction):
                return False
            await transaction.execute(_SQL["lock_day"], tenant, day_us)
            for query in queries:
                await transaction.execute(_SQL[query], tenant, day_us, *more)
            return True

    for busy in await session.fetch(_SQL["tenants_to_count"], day_us, MIN_SUMMED_EVENTS):
        tenant = busy["tenant"]
        if not await change(tenant, ["begin_day"]):
            continue
        for row in await session.fetch(_SQL["cameras_to_count"], tenant, day_us):
            if not await change(tenant, ["drop_sums", "put_sums"], row["camera"]):
                break
            yield
        else:
            await change(tenant, ["finish_day"])
