"""Daily partitions of the event tables: created in advance or on request, dropped with the footage.

Only the control process may create tables. It creates partitions `DAYS_AHEAD` days in advance, so
it may be down that long. A camera with a wrong clock can date footage to any day. The writer of
such a window requests the partition through the outbox (`request_partitions`).

An old day with recently imported footage is not dropped. Its rows that are not from the import are
deleted instead.
"""

import logging
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from datetime import UTC, date, datetime, timedelta
from functools import lru_cache, partial

from kilocam.core import DAY_US, HOUR_US, MAX_BEFORE_ID_US, MINUTE_US, SECOND_US, parse_timed_id
from kilocam.core.database import (
    HOME,
    SYSTEM,
    ControlDatabase,
    DatabaseError,
    NoPartition,
    SchemaLocation,
    StatementTimeout,
    TenantDatabase,
    delete_in_batches,
    load_fenced_tenants,
)
from kilocam.events.columns import load_event_queries

_SQL = load_event_queries()
_IMPORT_SQL = load_event_queries(file="imported_days.sql")
_STATE_SQL = load_event_queries(file="state_days.sql")

PARTITIONED_TABLES = (
    "window_state", "window_count", "stage_count", "contribution", "event", "rule_hit", "likeness",
    "withdrawal", "unsought", "window_state_folded", "picture_check", "window_pictures",
    "sent_event", "dismissed_contribution",
)  # fmt: skip
_TIME_COLUMNS = {
    "window_count": "hour", "stage_count": "hour", "window_state_folded": "hour", "rule_hit": "at",
    "picture_check": "at",
}  # fmt: skip
"""The time column by which a table is partitioned, if it is not `start`."""
_LEAD_US = {"event": 0, "unsought": 5 * MINUTE_US}
"""By table: how much earlier than its footage a row's time can be. For tables that are not listed
it is an hour (hourly sums) or one window."""
_WINDOW_LEAD_US = 2 * SECOND_US
ClearedPartitions = dict[tuple[SchemaLocation, str], str]
"""The expired partitions that hold only imported rows now, so that the hourly clean-up need not
read them again."""
KEEP_PICTURES_US = 7 * DAY_US
"""How long the motion and the boxes of analysed pictures are stored at least."""
DAYS_BEHIND = 1
"""Number of past days whose partitions are created too. Windows arrive up to an hour late, and a
tracked object may have begun earlier."""
DAYS_AHEAD = 4
PARTITION_REQUEST_TOPIC = "insight-day"
"""Outbox topic of requests for partitions."""
MAX_REQUESTED_DAYS = 3
"""An import requests partitions for at most this number of days at once, because live events wait
behind the requests in the outbox. Analysis requests the rest when it needs them."""
DROP_WAIT_MS = 200
"""Time limit for the lock to drop a partition. Readers and writers of events wait that long at
most."""
_ROOM_FOR_UPDATES = "set (fillfactor = 45)"
"""Leaves over half of each page free, because one statement updates all its rows. The new row
versions then fit on the same page, and no index has to be written."""
_ANALYZE_RARELY = "set (autovacuum_analyze_scale_factor = 0.5)"
_TUNING = {
    "window_count": _ROOM_FOR_UPDATES,
    "stage_count": _ROOM_FOR_UPDATES,
    # Windows are only read by their key. So ANALYZE samples a tenth of the usual rows, and sorts
    # no JSON.
    "window_state": ", ".join([
        _ANALYZE_RARELY,
        *(f"alter {name} set statistics 10"
          for name in ("tenant", "camera", "start", "version", "outcome")),
        *(f"alter {name} set statistics 0"
          for name in ("ends", "partition", "queue_epoch", "queue_sequence", "looked", "changed",
                       "stages")),
    ]),
    "contribution": f"{_ANALYZE_RARELY}, alter box set statistics 0, alter sights set statistics 0",
}  # fmt: skip
"""Storage and statistics settings for each new partition, which Postgres does not inherit from the
table. A partition that has a storage parameter already is left alone."""
_log = logging.getLogger(__name__)
_FIRST, _LAST = date(1970, 1, 1), date(2999, 12, 31)


def day_of(wall_us: int) -> datetime:
    """The UTC day of a time."""
    moment = datetime.fromtimestamp(wall_us / 1e6, UTC)
    return moment.replace(hour=0, minute=0, second=0, microsecond=0)


def day_start_us(day: date) -> int:
    """The start of a UTC day, in microseconds."""
    return (day - _FIRST).days * DAY_US


def valid_day(wall_us: int) -> date | None:
    """The UTC day of a time; None before 1970 or after 2999."""
    return _valid_day(wall_us // DAY_US)


def valid_days(times_us: Iterable[int]) -> list[date]:
    """The UTC days of some times in order, as far as they are valid."""
    return sorted({day for day in map(valid_day, times_us) if day})


@lru_cache(maxsize=64)
def _valid_day(since_1970: int) -> date | None:
    """The date of a day number. It is cached, because nearly all windows are of the same day."""
    if not 0 <= since_1970 <= (_LAST - _FIRST).days:
        return None
    return _FIRST + timedelta(days=since_1970)


def earliest_row_us(events: Iterable[str], *others_us: int) -> int | None:
    """The earliest time of any row of some events, so that older partitions can be skipped.

    `others_us` are start times of windows that add to the events. Returns None if an id contains no
    time.
    """
    times = [parse_timed_id(id_) for id_ in events]
    known = [at_us for at_us in times if at_us is not None]
    return (
        None if len(known) < len(times) else min((*known, *others_us), default=0) - MAX_BEFORE_ID_US
    )


async def create_partitions(
    control: ControlDatabase, now_us: int, days_ahead: int = DAYS_AHEAD
) -> None:
    """Create missing partitions for the days around now, in every shard."""
    today = day_of(now_us).date()
    for offset in range(-DAYS_BEHIND, days_ahead + 1):
        await _create_partitions_of_day(control, today + timedelta(days=offset))


async def request_partitions(database: TenantDatabase, day: date) -> None:
    """Request the partitions of a day; a running control process creates them within seconds."""
    async with database.for_tenant(SYSTEM) as transaction:
        await transaction.execute(
            _SQL["add_to_outbox"], SYSTEM, PARTITION_REQUEST_TOPIC, [{"day": day.isoformat()}]
        )


async def create_requested_partitions(
    control: ControlDatabase, tenant: str, topic: str, body: Mapping[str, object]
) -> bool:
    """Create the partitions that an outbox message requests; False if it is another message.

    Only messages of the system tenant count, so that tenants cannot create tables.
    """
    if (tenant, topic) != (SYSTEM, PARTITION_REQUEST_TOPIC):
        return False
    day = date.fromisoformat(str(body["day"]))
    for shard in control.shard_names:
        # A dead shard must not block the outbox; writers ask again when it is back.
        with suppress(*(() if shard == HOME else (DatabaseError,))):
            await _create_partitions_of_day(control.only(shard), day)
    return True


async def drop_partitions(
    control: ControlDatabase, before_us: int, cleared: ClearedPartitions | None = None
) -> list[str]:
    """Drop partitions that end before a time, with the marks of their events; return their names.

    A table is dropped only if it can be locked at once. Waiting for a `pg_dump` would block all
    readers and writers of events.

    Raises:
        StatementTimeout: some tables are in use. The others are dropped; try again later.
    """
    await _cut_states(control, before_us)
    dropped = await _drop_days(
        control, PARTITIONED_TABLES, before_us, {} if cleared is None else cleared
    )
    for location in await control.schema_locations():
        for query in (
            _IMPORT_SQL["drop_old_ranges"],
            _SQL["drop_old_marks"],
            _SQL["drop_old_corrections"],
            _SQL["drop_old_sums"],
        ):
            await delete_in_batches(
                partial(control.all_tenants, location), query, before_us // DAY_US * DAY_US
            )
    return dropped


async def drop_old_pictures(control: ControlDatabase, now_us: int) -> None:
    """Drop the days of `window_pictures` that are no longer kept; raises like `drop_partitions`."""
    # Writers go by the database's clock, which may be a little behind.
    await _drop_days(control, ["window_pictures"], max(0, now_us - KEEP_PICTURES_US - HOUR_US), {})


async def _cut_states(control: ControlDatabase, before_us: int) -> None:
    """Before old days are dropped, let state events that outlast them begin on the next day."""
    for location in await control.schema_locations():
        with suppress(NoPartition):  # the database was off on that day
            async with control.all_tenants(location) as transaction:
                fenced = sorted(await load_fenced_tenants(transaction))
                await transaction.execute(
                    _STATE_SQL["cut_states"], before_us // DAY_US * DAY_US, fenced
                )


async def _drop_days(
    control: ControlDatabase, tables: Sequence[str], before_us: int, cleared: ClearedPartitions
) -> list[str]:
    before_us = before_us // DAY_US * DAY_US
    before = day_of(before_us).date().isoformat()
    dropped: list[str] = []
    busy: StatementTimeout | None = None
    for location in await control.schema_locations():
        async with control.all_tenants(location) as transaction:
            rows = await transaction.fetch(_SQL["old_days"], list(tables), before)
            days = await transaction.fetch(_IMPORT_SQL["held_days"], before_us)
        held = {row["day"]: row["ranges"] for row in days}
        for name in [row["name"] for row in rows]:
            if ranges := held.get(name[-8:]):
                if cleared.get((location, name)) != ranges:
                    await _drop_other_rows(control, location, name, before_us)
                    cleared[location, name] = ranges
                continue
            cleared.pop((location, name), None)
            try:
                async with control.all_tenants(location) as transaction:
                    await transaction.execute(_SQL["wait_briefly"], f"{DROP_WAIT_MS}ms")
                    await transaction.execute(f"drop table if exists {name}")
                    await transaction.execute(_SQL["drop_counted_day"], name)
            except StatementTimeout as error:
                busy = error
                break
            _log.info("%s is past its retention and was dropped", name)
            dropped.append(name)
    if busy is not None:
        raise busy
    return dropped


async def _drop_other_rows(
    control: ControlDatabase, location: SchemaLocation, partition: str, before_us: int
) -> None:
    table = partition.rpartition(".")[2].rpartition("_")[0]
    column = _TIME_COLUMNS.get(table, "start")
    lead_us = _LEAD_US.get(table, HOUR_US if column == "hour" else _WINDOW_LEAD_US)
    sql = _IMPORT_SQL["drop_other_rows"].replace("@partition", partition).replace("@time", column)
    sql = sql.replace("@table", table).replace("@day", f"timestamptz '{partition[-8:]} 00:00Z'")
    is_packed = table == "dismissed_contribution"
    sql = sql.replace("@camera", "content ->> 'camera'" if is_packed else "camera")
    await delete_in_batches(partial(control.all_tenants, location), sql, before_us, lead_us)


async def _create_partitions_of_day(control: ControlDatabase, day: date) -> None:
    for location in await control.schema_locations():
        for table in PARTITIONED_TABLES:
            name = await control.make_partition(location, table, day.isoformat())
            if table in _TUNING:
                await _tune(control, location, name, _TUNING[table])


async def _tune(control: ControlDatabase, location: SchemaLocation, name: str, how: str) -> None:
    with suppress(StatementTimeout):  # it is being vacuumed; the next round tries again
        async with control.all_tenants(location) as transaction:
            if not await transaction.fetchval(_SQL["is_tuned"], name):
                await transaction.execute(_SQL["wait_briefly"], f"{DROP_WAIT_MS}ms")
                await transaction.execute(f"alter table {name} {how}")
