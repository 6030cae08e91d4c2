"""Stores many events with tracks by SQL, much faster than the writer of windows.

    seed_installation(kilocam.data, EventSeed(cameras=ids, count=10**6, from_us=a, to_us=b))

Each camera gets visits at irregular times. Its hours count as analysed. No change is announced, and
no rule is applied. Add the cameras to the fleet yourself if they need names or groups.
"""

import asyncio
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from kilocam.core.data_dir import DataDir
from kilocam.core.database import ControlDatabase, PoolLimits, SchemaLocation, TenantDatabase
from kilocam.core.settings import Settings
from kilocam.core.units import DAY_US
from kilocam.events import EventQueries
from kilocam.events.partitions import create_partitions
from kilocam.run.installation.installation import MIGRATION_PACKAGES, Installation

_BATCH = 5000
_EVENTS = """
with timed as (
  select n, camera, ($7::text[])[1 + (hashint8(visit) & 65535) % cardinality($7)] as label,
    ($3::bigint + (visit / cardinality($2) + (hashint8(-visit) & 1023) / 2048.0) * $4::bigint
      + n % $8 * least(6000000, $4 / 2 / $8))::bigint as us,
    0.2 + (hashint8(n) & 255) * 0.002 as x, 0.2 + (hashint8(n) >> 8 & 255) * 0.0015 as y
  from generate_series($5::bigint, $6::bigint - 1) n,
    lateral (select n / $8::int as visit) visits,
    lateral (select ($2::text[])[1 + visit % cardinality($2)] as camera) cameras
), made as (
  select *, timestamptz 'epoch' + us * interval '1 microsecond' as at,
    jsonb_build_array(x, y, 0.08, 0.3) as box, 0.6 + n % 37 / 100.0 as score,
    (lpad(to_hex(us / 1000), 12, '0') || '8b1ca5e7' || left(md5(camera || label || n), 12))::uuid
      as id
  from timed
), tracks as (
  insert into contribution (tenant, camera, start, event, label, still, first, last, best, score,
    box, sights)
  select $1::text, camera, at, id, label, false, at, at + interval '8 s', at + interval '4 s',
    score, box, jsonb_build_array(
      jsonb_build_array(us, score, jsonb_build_array(x - 0.18, y + 0.1, 0.08, 0.3)),
      jsonb_build_array(us + 4000000, score, box),
      jsonb_build_array(us + 8000000, score, jsonb_build_array(x + 0.18, y - 0.03, 0.08, 0.3)))
  from made where $10
)
insert into event (tenant, id, start, ends, camera, class, still, score, box, best, words, zones)
select $1, id, at, at + interval '8 s', camera, label, false, score, box, at + interval '4 s',
  label || ' ' || camera, $9::text[]
from made
"""
_HOURS = """
with offered as (
  insert into offered_camera (tenant, camera, last)
  select $1::text, unnest($2::text[]), $4::timestamptz
  on conflict (tenant, camera) do update set last = greatest(offered_camera.last, excluded.last)
)
insert into window_count (tenant, camera, hour, version, outcome, partition, windows, last)
select $1, camera, hour, 'seeded', 'looked', 0, 1800, least($4, hour + interval '3598 s')
from unnest($2) camera,
  generate_series(date_trunc('hour', $3::timestamptz, 'UTC'), $4 - interval '1 us', '1 hour') hour
on conflict do nothing
"""


@dataclass(frozen=True, slots=True, kw_only=True)
class EventSeed:
    """Events of 8 s that begin between two times."""

    cameras: Sequence[str]
    count: int
    from_us: int
    to_us: int
    tenant: str = "default"
    per_visit: int = 4
    """So many events follow each other, 6 s apart."""
    labels: Sequence[str] = ("person",) * 6 + ("car",) * 3 + ("dog",)
    """Each visit has one of them."""
    zones: Sequence[str] = ()
    with_tracks: bool = True


async def seed_events(database: TenantDatabase, seed: EventSeed) -> None:
    """Store the events, and wait until lists show them. Their days' partitions must exist."""
    visits = -(-seed.count // (seed.per_visit * len(seed.cameras)))
    every_us = (seed.to_us - seed.from_us) // max(1, visits)
    for first in range(0, seed.count, _BATCH):
        async with database.for_tenant(seed.tenant) as transaction:
            await transaction.execute(
                _EVENTS,
                seed.tenant,
                seed.cameras,
                seed.from_us,
                every_us,
                first,
                min(seed.count, first + _BATCH),
                seed.labels,
                seed.per_visit,
                seed.zones,
                seed.with_tracks,
            )
    async with database.for_tenant(seed.tenant) as transaction:
        await transaction.execute(_HOURS, seed.tenant, seed.cameras, seed.from_us, seed.to_us)
        last = await transaction.fetchval("select txid_current() + changes_ahead()")
    async with asyncio.timeout(120):  # changes wait until older transactions have ended
        while (await EventQueries(database).latest_cursor(seed.tenant)).transaction <= last:
            await asyncio.sleep(0.02)


async def seed_with_partitions(
    database: TenantDatabase, control: ControlDatabase, *seeds: EventSeed
) -> None:
    """Also create the days, and give the planner the statistics that autovacuum would collect."""
    days = {day for e in seeds for day in range(e.from_us // DAY_US, e.to_us // DAY_US + 1)}
    for day in sorted(days):
        await create_partitions(control, day * DAY_US)
    for seed in seeds:
        await seed_events(database, seed)
    if sum(seed.count for seed in seeds) > _BATCH:
        async with control.session(SchemaLocation(), statement_s=600) as session:
            await session.execute("vacuum (analyze) event, contribution, window_count")


def seed_installation(data: Path, *seeds: EventSeed) -> None:
    """The same for the running Kilocam with this data directory; also beside Playwright."""
    installation = Installation(DataDir(data), Settings())
    login = installation.shards, installation.database_secrets

    async def run() -> None:
        async with (
            TenantDatabase(*login, limits=PoolLimits(statement_s=120)) as database,
            ControlDatabase(*login, MIGRATION_PACKAGES) as control,
        ):
            await seed_with_partitions(database, control, *seeds)

    with ThreadPoolExecutor(1) as apart:
        apart.submit(asyncio.run, run()).result()
